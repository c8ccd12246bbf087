use super::*;

const NAME: &str = "orders.billing";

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

    fn sample(&mut self) {
        self.now += Duration::from_secs(10);
        let period = self.audits.begin_sample(&self.queue, self.now).unwrap();
        self.reported += self.audits.end_sample(NAME, period, self.reading);
    }

    fn publish(&mut self, count: usize) {
        let periods = self.audits.periods("orders");
        self.audits.note_confirmed(&periods, &vec!["order.paid"; count]);
        self.audits.note_confirmed(&periods, &["cart.left"]);
        self.reading.waiting += count as u64;
    }

    fn total(mut self) -> u64 {
        self.sample();
        self.sample();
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
        let mut model = Model::new();
        let mut dropped = 0;
        let mut in_transit = 0;
        for _ in 0..60 {
            let some = random.u64(..=model.reading.waiting);
            match random.u8(..8) {
                0 => model.publish(random.usize(..50)),
                1 => model.reading.waiting += random.u64(..50),
                2 => {
                    model.reading.waiting -= some;
                    in_transit += some;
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
            model.audits.begin_consuming(&model.queue, model.now);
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
