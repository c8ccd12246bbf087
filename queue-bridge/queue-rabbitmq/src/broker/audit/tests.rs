use super::*;

const NAME: &str = "orders.billing";
const PREFETCH: u16 = 100;

/// A queue that is sampled every ten seconds.
struct Model {
    audits: Audits,
    queue: Queue,
    now: Instant,
    reading: Reading,
    reported: u64,
}

impl Model {
    fn new() -> Model {
        let topic = Some("orders".to_owned());
        let queue =
            Queue { name: NAME.to_owned(), topic, binding_keys: vec!["order.*".to_owned()], ..Queue::default() };
        let reading = Reading { waiting: 0, consumer_count: 0, dead_records: 0 };
        let mut model = Model { audits: Audits::default(), queue, now: Instant::now(), reading, reported: 0 };
        model.sample();
        model
    }

    /// A queue of ours, which is bound with `#` and consumed.
    fn managed() -> Model {
        let mut model = Model::new();
        model.queue.is_managed = true;
        model.queue.binding_keys.clear();
        model.audits.begin_consuming(&model.queue, PREFETCH, model.now);
        model.reading.consumer_count = 1;
        model.sample();
        model
    }

    fn sample(&mut self) {
        self.now += Duration::from_secs(10);
        let period = self.audits.begin_sample(&self.queue, self.now).unwrap();
        self.reported += self.audits.end_sample(NAME, period, self.reading);
    }

    fn publish(&mut self, count: usize) {
        let periods = self.audits.periods("orders");
        self.audits.note_confirmed(&periods, &vec!["order.paid"; count]);
        if !self.queue.is_managed {
            self.audits.note_confirmed(&periods, &["cart.left"]);
        }
        self.reading.waiting += count as u64;
    }

    fn total(mut self) -> u64 {
        for _ in 0..4 {
            self.sample();
        }
        self.reported
    }
}

#[test]
fn messages_that_leave_without_a_consumer_or_a_dead_letter_are_counted_once() {
    let mut model = Model::new();
    for _ in 0..3 {
        model.publish(100);
        model.reading.waiting = 5;
        model.reading.dead_records += 10;
        model.sample();
        model.sample();
    }
    assert_eq!(model.total(), 300 - 5 - 30);
}

#[test]
fn random_traffic_never_reports_more_than_was_dropped() {
    for seed in 0..500 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut model = Model::managed();
        let mut dropped = 0;
        let mut in_transit = 0;
        for _ in 0..60 {
            let some = random.u64(..=model.reading.waiting);
            match random.u8(..8) {
                0 => model.publish(random.usize(..50)),
                1 => model.reading.waiting += random.u64(..50),
                2 => {
                    let sent = some.min(u64::from(PREFETCH) - in_transit);
                    model.reading.waiting -= sent;
                    in_transit += sent;
                }
                3 => {
                    model.reading.waiting -= some;
                    model.reading.dead_records += some;
                }
                4 if seed % 2 == 0 => {
                    model.reading.waiting -= some;
                    dropped += some;
                }
                5 => {
                    model.audits.reset(NAME);
                    model.reading.waiting = 0;
                }
                _ => {
                    model.sample();
                    // Deliveries arrive after the sample that no longer counted them.
                    model.audits.note_fetched(NAME, std::mem::take(&mut in_transit));
                }
            }
        }
        model.audits.note_fetched(NAME, in_transit);
        assert!(model.total() <= dropped, "seed {seed}");
    }
}

#[test]
fn nothing_is_counted_beside_another_consumer() {
    for (is_consumed, consumer_count, wanted) in [(false, 1, 0), (true, 2, 0), (true, 1, 40)] {
        let mut model = Model::new();
        if is_consumed {
            model.audits.begin_consuming(&model.queue, PREFETCH, model.now);
        }
        model.publish(40);
        model.reading = Reading { waiting: 0, consumer_count, dead_records: 0 };
        assert_eq!(model.total(), wanted);
    }
}

#[test]
fn a_publish_across_a_sample_and_a_long_gap_count_nothing() {
    let mut model = Model::new();
    let periods = model.audits.periods("orders");
    model.reading.waiting = 1;
    model.sample();
    model.audits.note_confirmed(&periods, &["order.paid"]);
    model.sample();
    model.sample();
    model.now += SAMPLE_INTERVAL_MAX;
    model.reading.waiting = 0;
    assert_eq!(model.total(), 0);
}

#[test]
fn binding_keys_match_as_on_a_topic_exchange() {
    for (pattern, key) in [("#", ""), ("a.#", "a"), ("a.#.c", "a.b.b.c"), ("*.b", "a.b"), ("#.#", "a")] {
        assert!(is_routed(pattern, key), "{pattern} {key}");
    }
    for (pattern, key) in [("*", ""), ("*", "a.b"), ("a.*", "a"), ("a.#.c", "a.c.d"), ("a", "ab")] {
        assert!(!is_routed(pattern, key), "{pattern} {key}");
    }
}

#[test]
fn a_purge_of_our_own_queue_is_counted_only_if_we_consumed_it_throughout() {
    for (is_interrupted, wanted) in [(false, 40), (true, 0)] {
        let mut model = Model::managed();
        model.publish(40);
        model.reading.waiting = 0;
        if is_interrupted {
            model.audits.end_consuming(NAME);
            model.audits.begin_consuming(&model.queue, PREFETCH, model.now);
        }
        assert_eq!(model.total(), wanted);
    }
}

#[test]
fn a_backlog_that_the_broker_is_still_moving_to_the_dead_letters_is_no_loss() {
    let mut model = Model::managed();
    model.reading.waiting = 100_000;
    model.sample();
    model.reading.waiting = 0;
    for _ in 0..200 {
        model.reading.dead_records += 500;
        model.sample();
    }
    assert_eq!(model.total(), 0);
}

#[test]
fn a_queue_without_a_leader_has_lost_nothing() {
    let mut model = Model::managed();
    model.publish(500);
    model.sample();
    let healthy = model.reading;
    model.reading = Reading { waiting: 0, consumer_count: 0, dead_records: 0 };
    for _ in 0..6 {
        model.sample();
    }
    model.reading = healthy;
    assert_eq!(model.total(), 0);
}

#[test]
fn deliveries_on_a_silent_or_slow_connection_are_no_loss() {
    let mut model = Model::managed();
    model.publish(90);
    model.reading.waiting = 0;
    model.sample();
    model.sample();
    for _ in 0..9 {
        model.audits.note_fetched(NAME, 10);
        model.sample();
    }
    assert_eq!(model.total(), 0);
}

#[test]
fn what_a_busy_queue_has_missed_is_counted_beyond_the_prefetch_and_in_full_at_the_next_pause() {
    let mut model = Model::managed();
    for round in 0..8 {
        model.publish(300);
        model.reading.waiting = 0;
        model.audits.note_fetched(NAME, if round == 2 { 50 } else { 300 });
        model.sample();
    }
    assert_eq!(model.reported, 250 - u64::from(PREFETCH));
    assert_eq!(model.total(), 250);
}

#[test]
fn without_binding_keys_the_keys_of_deliveries_tell_what_the_queue_misses() {
    for (delivered_key, wanted) in [("order.paid", 30), ("order.sent", 0)] {
        let mut model = Model::new();
        model.queue.binding_keys.clear();
        model.sample();
        model.audits.note_routed(NAME, [delivered_key].into_iter());
        model.publish(30);
        model.reading.waiting = 0;
        assert_eq!(model.total(), wanted);
    }
}
