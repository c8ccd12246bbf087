use super::*;

const MILLISECOND: Duration = Duration::from_millis(1);

/// A scheduler whose queries have names, and the queries that have a turn.
struct Game {
    scheduler: Scheduler<&'static str>,
    submitted: u64,
}

impl Game {
    fn new(turns: usize) -> Game {
        Game { scheduler: Scheduler::new(turns, 8), submitted: 0 }
    }

    fn asks(&mut self, who: &str, what: &'static str) -> u64 {
        self.submitted += 1;
        let waiting = WaitingQuery {
            number: self.submitted,
            rank: self.submitted,
            worked: Duration::ZERO,
            has_begun: false,
            wake: what,
        };
        self.scheduler.wait(&tenant(who), waiting);
        self.submitted
    }

    fn next(&mut self) -> Option<WaitingQuery<&'static str>> {
        self.scheduler.next()
    }

    fn next_name(&mut self) -> &'static str {
        self.next().map_or("nobody", |next| next.wake)
    }

    /// It has worked for a slice and wants another one; who is next?
    fn goes_on(&mut self, who: &str, job: WaitingQuery<&'static str>) -> WaitingQuery<&'static str> {
        let again = WaitingQuery { worked: job.worked + 25 * MILLISECOND, has_begun: true, ..job };
        self.scheduler.wait_again(&tenant(who), again);
        self.next().expect("somebody waits, and a turn is free")
    }
}

fn tenant(name: &str) -> TenantName {
    name.parse().unwrap()
}

#[test]
fn a_tenant_waits_for_one_slice_however_much_another_one_asks() {
    let mut game = Game::new(1);
    for _ in 0..100 {
        game.asks("greedy", "greedy");
    }
    let running = game.next().unwrap();
    game.asks("modest", "modest");
    let next = game.goes_on("greedy", running);
    assert_eq!(next.wake, "modest");
    // From then on they take turns.
    let next = game.goes_on("modest", next);
    assert_eq!(next.wake, "greedy");
    assert_eq!(game.goes_on("greedy", next).wake, "modest");
}

#[test]
fn a_tenant_that_asks_one_short_query_after_the_other_leaves_turns_to_others() {
    let mut game = Game::new(1);
    game.asks("long", "long");
    let mut running = game.next().unwrap();
    for _ in 0..10 {
        game.asks("short", "short");
        assert_eq!(game.goes_on("long", running).wake, "short");
        game.asks("short", "short");
        game.scheduler.end(&tenant("short"));
        running = game.next().unwrap();
        assert_eq!(running.wake, "long");
        let next = game.goes_on("long", running);
        assert_eq!(next.wake, "short");
        game.scheduler.end(&tenant("short"));
        running = game.next().unwrap();
    }
}

#[test]
fn a_short_query_goes_before_long_ones_of_its_own_tenant() {
    let mut game = Game::new(1);
    for _ in 0..3 {
        game.asks("a", "long");
    }
    let mut running = game.next().unwrap();
    for _ in 0..100 {
        running = game.goes_on("a", running);
    }
    game.asks("a", "short");
    let mut slices = 1;
    while game.goes_on("a", running).wake != "short" {
        slices += 1;
        running = WaitingQuery { number: 1, rank: 1, worked: LONG, has_begun: true, wake: "long" };
    }
    assert!(slices <= 2, "{slices} slices");
}

#[test]
fn long_queries_end_one_after_the_other_in_the_order_they_arrived() {
    let mut game = Game::new(1);
    for name in ["first", "second", "third"] {
        game.asks("a", name);
    }
    let mut running = game.next().unwrap();
    let mut ended = Vec::new();
    while ended.len() < 3 {
        // Each takes two seconds: of one that is done the turn is free.
        if running.worked >= 2_000 * MILLISECOND {
            ended.push((running.wake, game.scheduler.len()));
            game.scheduler.end(&tenant("a"));
            match game.next() {
                Some(next) => running = next,
                None => break,
            }
        } else {
            running = game.goes_on("a", running);
        }
    }
    assert_eq!(ended, [("first", 2), ("second", 1), ("third", 0)]);
}

#[test]
fn an_old_query_goes_on_beside_an_endless_row_of_new_ones() {
    let mut game = Game::new(1);
    game.asks("a", "old");
    let running = game.next().unwrap();
    let old = WaitingQuery { worked: LONG, has_begun: true, ..running };
    game.scheduler.wait_again(&tenant("a"), old);
    let mut turns_of_old = 0;
    for _ in 0..100 {
        game.asks("a", "new");
        game.asks("a", "new");
        let next = game.next().unwrap();
        if next.wake == "old" {
            turns_of_old += 1;
            game.scheduler.wait_again(&tenant("a"), next);
        } else {
            game.scheduler.end(&tenant("a"));
        }
    }
    assert_eq!(turns_of_old, 25);
}

#[test]
fn no_tenant_begins_so_many_that_another_one_cannot_begin() {
    let mut game = Game::new(100);
    for _ in 0..20 {
        game.asks("greedy", "greedy");
    }
    let begun = std::iter::from_fn(|| game.next()).count();
    assert_eq!(begun, 4, "half of the threads");
    game.asks("modest", "modest");
    assert_eq!(game.next_name(), "modest");
    game.scheduler.end(&tenant("greedy"));
    assert_eq!(game.next_name(), "greedy");
}

#[test]
fn what_nobody_waits_for_leaves_the_line_or_goes_next_to_end() {
    let mut game = Game::new(1);
    game.asks("a", "running");
    let running = game.next().unwrap();
    let gone = game.asks("a", "gone");
    assert_eq!(game.scheduler.leave(gone).map(|left| left.wake), Some("gone"));
    assert_eq!(game.scheduler.len(), 0);
    let number = running.number;
    game.scheduler.wait(&tenant("a"), WaitingQuery { worked: LONG, has_begun: true, ..running });
    game.asks("a", "other");
    assert!(game.scheduler.leave(number).is_none());
    game.scheduler.give_back(&tenant("a"));
    assert_eq!(game.next_name(), "running");
}

#[test]
fn a_turn_that_somebody_waits_for_is_lent_to_nobody() {
    let mut game = Game::new(2);
    assert!(game.scheduler.take_free(&tenant("a")));
    game.asks("a", "asked");
    assert!(!game.scheduler.take_free(&tenant("a")));
    assert_eq!(game.next_name(), "asked");
    assert!(!game.scheduler.take_free(&tenant("a")), "none is left");
    game.scheduler.give_back(&tenant("a"));
    assert!(game.scheduler.take_free(&tenant("a")));
}

#[test]
fn work_that_never_pauses_holds_up_no_other_tenant() {
    let mut game = Game::new(2);
    for _ in 0..3 {
        game.asks("stuck", "stuck");
    }
    assert_eq!([(); 3].map(|()| game.next_name()), ["stuck", "stuck", "nobody"]);
    game.asks("a", "first");
    game.asks("b", "second");
    assert_eq!([(); 2].map(|()| game.next_name()), ["first", "nobody"]);
    game.scheduler.end(&tenant("a"));
    assert_eq!(game.next_name(), "second");
}
