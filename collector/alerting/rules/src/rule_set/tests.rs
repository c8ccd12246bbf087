use super::*;
use crate::group::tests::FakeSource;

const DOWN: &str = "{ alert: Down, expr: up, for: 3m, labels: { severity: page } }";

#[derive(Default)]
struct Collector {
    rules: RuleSet,
    source: FakeSource,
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
        collector.source.points.replace(vec![("cart", 0.0)]);
        for minute in 1..=minute {
            drop(collector.told(minute));
        }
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
        for index in 0..self.rules.groups().len() {
            let evaluated = self.rules.evaluate(index, minute * 60_000, &self.source, &mut |_| ());
            if evaluated.is_changed {
                self.saved = self.rules.encode();
            }
            told.extend(evaluated.to_send.iter().map(|alert| (alert.state.name(), alert.fired_ms.unwrap() / 60_000)));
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
    let points = collector.source.points.take();
    assert_eq!(collector.told(30), []);
    collector.source.points.replace(points);
    assert_eq!(collector.told(31), [("firing", 4)]);
    collector.source.points.take();
    assert_eq!(collector.told(32), [("inactive", 4)]);
    // The end may not have been delivered before this crash.
    collector.crash(&file("g", DOWN));
    assert_eq!([collector.told(500), collector.told(501)], [vec![("inactive", 4)], vec![]]);
    assert!(collector.saved.is_empty());
}

#[test]
fn an_alert_follows_its_rule_through_edits_and_errors() {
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
fn the_end_of_a_removed_rules_alert_claims_no_recovery() {
    let rule = "{ alert: Down, expr: up, annotations: { summary: 'It is {{ $value }}', runbook_url: wiki } }";
    for change in [Collector::load, Collector::crash] {
        let mut collector = Collector::default();
        collector.load(&file("g", rule));
        collector.source.points.replace(vec![("cart", 95.0)]);
        collector.told(1);
        change(&mut collector, "groups: []");
        let sent = collector.rules.evaluate(0, 120_000, &collector.source, &mut |_| ()).to_send;
        let texts: BTreeMap<&str, &str> = sent[0].annotations.iter().map(|(name, text)| (&**name, &**text)).collect();
        let summary = "The rule was deleted or renamed, so its alert has ended. The problem may go on.";
        assert_eq!(texts, [("runbook_url", "wiki"), ("summary", summary)].into());
    }
}

#[test]
fn a_state_that_is_cut_short_is_refused() {
    let saved = Collector::at(4).saved;
    assert!((1..saved.len()).all(|length| RuleSet::decode(&saved[..length]).is_none()));
}

#[test]
fn an_error_that_hides_a_rule_does_not_resolve_its_alerts() {
    let good = file("g", DOWN);
    for text in [good.replace("rules:", "rule:"), good.replace("alert:", "alerts:"), file("g", "Down")] {
        for change in [Collector::load, Collector::crash] {
            let mut collector = Collector::at(4);
            change(&mut collector, &text);
            assert_eq!(collector.told(5), [("firing", 4)], "{text}");
            collector.load(&text);
            assert_eq!(collector.told(6), [("firing", 4)], "{text}");
            collector.load(&good);
            assert_eq!(collector.told(7), [("firing", 4)], "{text}");
            collector.load(&file("g", ""));
            assert_eq!(collector.told(8), [("inactive", 4)], "{text}");
        }
    }
}

#[test]
fn after_a_restart_an_alert_does_not_pass_to_a_quiet_rule_of_the_same_name() {
    let with_quiet = |down: &str| file("g", &format!("{{ alert: Down, expr: 'up(', labels: {{ a: b }} }}, {down}"));
    let mut collector = Collector::at(4);
    collector.load(&with_quiet(DOWN));
    collector.load(&with_quiet(&DOWN.replace("up", "up +")));
    collector.saved = collector.rules.encode();
    collector.crash(&with_quiet(DOWN));
    assert_eq!([collector.told(5), collector.told(8)], [[("firing", 4)], [("firing", 4)]]);
}

#[test]
fn the_alert_of_a_removed_rule_is_resolved_while_another_rule_has_it_pending() {
    let slow = DOWN.replace("3m", "1d").replace("up", "up < 1");
    let mut collector = Collector::at(4);
    collector.load(&file("g", &format!("{DOWN}, {slow}")));
    collector.told(5);
    collector.load(&file("g", &slow));
    assert_eq!(collector.told(6), [("inactive", 4)]);
}

#[test]
fn a_rule_that_fails_stops_sending_the_end_of_an_alert() {
    let mut collector = Collector::at(4);
    collector.source.points.take();
    assert_eq!(collector.told(5), [("inactive", 4)]);
    collector.load(&file("g", &DOWN.replace("up", "up(")));
    assert_eq!([collector.told(6), collector.told(20)], [vec![("inactive", 4)], vec![]]);
}

#[test]
fn long_annotations_do_not_change_the_labels_of_alerts() {
    let mut collector = Collector::default();
    let long = format!("{}{{{{ 1 }}}}", "x".repeat(65_535));
    let texts = format!(
        "labels: {{ job: 'of {{{{ $labels.job }}}}' }}, annotations: {{ a: '{long}', b: '{{{{ `{}` }}}}' }}",
        "y".repeat(65_530 - 2)
    );
    collector.load(&file("g", &format!("{{ alert: Down, expr: up, {texts} }}")));
    collector.source.points.replace((1_000..1_300).map(|job| (&*format!("j{job}").leak(), 0.0)).collect());
    assert_eq!(collector.told(1).len(), 300);
    assert!(collector.rules.groups[0].alerts().all(|alert| alert.labels.get("job").starts_with("of j")));
}
