use super::*;
use crate::group::tests::Answers;

const DOWN: &str = "{ alert: Down, expr: up, for: 3m, labels: { severity: page } }";

#[derive(Default)]
struct Collector {
    rules: RuleSet,
    answers: Answers,
    saved: Vec<u8>,
}

fn file(group: &str, rules: &str) -> String {
    format!("groups: [{{ name: {group}, rules: [{rules}] }}]")
}

impl Collector {
    /// `Down` is pending from minute 1, and fires from minute 4.
    fn at(minute: i64) -> Collector {
        let mut collector = Collector::default();
        collector.load(&file("g", DOWN));
        collector.answers.points.replace(vec![("cart", 0.0)]);
        (1..=minute).for_each(|minute| drop(collector.told(minute)));
        collector
    }

    fn load(&mut self, text: &str) {
        self.rules.replace(vec![RuleFile::parse("r.yml", text, Duration::from_secs(60))], &External::default());
    }

    fn crash(&mut self, text: &str) {
        self.rules = RuleSet::decode(&self.saved).unwrap();
        self.load(text);
    }

    /// The states of the alerts that are sent, and the minutes at which they fired.
    fn told(&mut self, minute: i64) -> Vec<(&'static str, i64)> {
        let mut told = Vec::new();
        for place in 0..self.rules.groups().len() {
            let evaluated = self.rules.evaluate(place, minute * 60_000, &self.answers, &mut |_| ());
            if evaluated.is_changed {
                self.saved = self.rules.encode();
            }
            told.extend(evaluated.told.iter().map(|alert| (alert.state.name(), alert.fired_ms.unwrap() / 60_000)));
        }
        told
    }
}

#[test]
fn a_pending_alert_keeps_waiting_and_a_firing_one_keeps_its_start_after_a_crash() {
    let mut collector = Collector::at(2);
    collector.crash(&file("g", DOWN));
    assert_eq!([collector.told(3), collector.told(4)], [vec![], vec![("firing", 4)]]);
    collector.crash(&file("g", DOWN));
    assert_eq!(collector.told(500), [("firing", 4)]);
}

#[test]
fn a_pending_alert_starts_over_after_a_long_downtime() {
    let mut collector = Collector::at(2);
    collector.crash(&file("g", DOWN));
    assert_eq!([collector.told(100), collector.told(103)], [vec![], vec![("firing", 103)]]);
}

#[test]
fn after_a_restart_an_alert_waits_for_its_series_and_is_then_resolved() {
    let mut collector = Collector::at(4);
    collector.crash(&file("g", DOWN));
    let points = collector.answers.points.take();
    assert_eq!(collector.told(30), []);
    collector.answers.points.replace(points);
    assert_eq!(collector.told(31), [("firing", 4)]);
    collector.answers.points.take();
    assert_eq!(collector.told(32), [("inactive", 4)]);
    // The end may not have been delivered before this crash.
    collector.crash(&file("g", DOWN));
    assert_eq!([collector.told(500), collector.told(501)], [vec![("inactive", 4)], vec![]]);
    assert!(collector.saved.is_empty());
}

#[test]
fn an_alert_follows_its_rule_through_edits_and_mistakes() {
    let edited = format!("{{ alert: Down, expr: up, for: 1d }}, {}", DOWN.replace("up", "up < 1"));
    for text in [file("moved", DOWN), file("g", &edited), file("g", &DOWN.replace("up", "up(")), "groups: [".to_owned()]
    {
        for change in [Collector::load, Collector::crash] {
            let mut collector = Collector::at(4);
            change(&mut collector, &text);
            assert_eq!(collector.told(5), [("firing", 4)], "{text}");
            collector.load(&file("g", DOWN));
            assert_eq!(collector.told(5), [], "a reload sends nothing again");
            assert_eq!(collector.told(6), [("firing", 4)], "{text}");
        }
    }
}

#[test]
fn the_alert_of_a_removed_rule_is_resolved_unless_another_rule_raises_it() {
    for change in [Collector::load, Collector::crash] {
        let mut collector = Collector::at(4);
        change(&mut collector, &file("g", ""));
        assert_eq!(collector.told(5), [("inactive", 4)]);
    }
    let mut collector = Collector::at(4);
    collector.load(&file("g", &format!("{DOWN}, {DOWN}")));
    assert_eq!([collector.told(5).len(), collector.told(8).len()], [1, 2]);
    collector.load(&file("g", DOWN));
    assert_eq!(collector.told(9), [("firing", 4)]);
}

#[test]
fn a_state_that_is_cut_short_is_refused() {
    let saved = Collector::at(4).saved;
    assert!((1..saved.len()).all(|length| RuleSet::decode(&saved[..length]).is_none()));
}
