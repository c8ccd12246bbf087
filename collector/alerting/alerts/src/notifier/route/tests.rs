use super::*;
use crate::notifier::tests::{evaluated, group, routed};
use crate::notifier::{UnsentAlerts, log};

const HOUR: Duration = Duration::from_secs(3_600);
const MINUTE: Duration = Duration::from_secs(60);

/// Delivers what is due at a minute, and shows each message: `+` is a firing alert, and `-` a resolved one.
fn deliver(unsent: &mut UnsentAlerts, minute: u32, start: Instant, heard: &mut Vec<String>) {
    let now = start + MINUTE * minute;
    while let Ok(alerts) = unsent.next_message(9, now) {
        unsent.note_delivered(&alerts, now);
        let sign = |alert: &Alert| if alert.state == AlertState::Firing { '+' } else { '-' };
        let shown: String = alerts.iter().map(|alert| format!("{}{}", sign(alert), alert.labels.get("job"))).collect();
        heard.push(format!("{minute}{shown}"));
    }
}

/// Runs a rule for 200 minutes. Each entry of `down` names the jobs that are down from its minute on.
#[track_caller]
fn check(route: Route, down: &[(u32, &'static [&'static str])], want: &str) {
    let mut group = group();
    let mut unsent = routed(route);
    let mut heard = Vec::new();
    let start = Instant::now();
    for minute in 1..200 {
        let jobs = down.iter().rfind(|(from, _)| *from <= minute).map_or(&[][..], |(_, jobs)| jobs);
        unsent.add(&evaluated(&mut group, minute.into(), jobs), start + MINUTE * minute);
        deliver(&mut unsent, minute, start, &mut heard);
    }
    assert_eq!(heard.join(" "), want);
}

fn hourly() -> Route {
    Route { repeat_interval: HOUR, ..Route::default() }
}

#[test]
fn a_receiver_hears_of_changes_and_reminders_and_not_of_each_resend() {
    let down: &[(u32, &[&str])] = &[(1, &["a"]), (10, &["a", "b"]), (100, &["b"]), (110, &[])];
    check(hourly(), down, "1+a 10+a+b 70+a+b 100-a+b 110-b");
    check(Route { group_by: vec!["job".to_owned()], ..hourly() }, down, "1+a 10+b 61+a 70+b 100-a 110-b");
    check(Route { group_by: vec!["...".to_owned()], ..hourly() }, down, "1+a 10+b 61+a 70+b 100-a 110-b");
    let labels = LabelSet::new(vec![("job".into(), "b".into())]);
    check(Route { labels, send_resolved: false, ..hourly() }, down, "10+b 70+b");
}

/// Evaluates a rule every `interval` seconds for ten minutes, and returns the seconds at which a message went out.
fn seconds_of_messages(interval: u32, repeat: u32, last_evaluation: u32) -> Vec<u32> {
    let route = Route { repeat_interval: Duration::from_secs(repeat.into()), ..Route::default() };
    let mut unsent = routed(route);
    let mut seconds = Vec::new();
    let start = Instant::now();
    let mut wake = None;
    for second in 0..600 {
        let now = start + Duration::from_secs(second.into());
        let has_updates = second % interval == 0 && second <= last_evaluation;
        if has_updates {
            let alert = Alert::raised(LabelSet::default(), 0, i64::from(second) * 1_000);
            let validity = Duration::from_secs(4 * u64::from(interval));
            unsent.add(&AlertBatch { alerts: vec![alert], validity, external_url: String::new() }, now);
        }
        // Like the receiver's task, this sleeps until there is news, or until the time that it was given.
        while has_updates || wake.is_some_and(|wake| wake <= now) {
            match unsent.next_message(9, now) {
                Ok(alerts) => unsent.note_delivered(&alerts, now),
                Err(due) => {
                    wake = due;
                    break;
                }
            }
            seconds.push(second);
        }
    }
    seconds
}

#[test]
fn a_reminder_goes_out_on_time_whenever_the_rule_is_evaluated() {
    for interval in [60, 75, 119, 300] {
        for repeat in [60, 61, 90, 150, 240] {
            let wanted: Vec<u32> = (0..600).filter(|second| second % repeat == 0).collect();
            assert_eq!(seconds_of_messages(interval, repeat, 600), wanted, "every {interval} s");
        }
    }
}

#[test]
fn reminders_end_when_no_rule_confirms_the_alert() {
    assert_eq!(seconds_of_messages(60, 90, 60), [0, 90, 180, 270]);
}

#[test]
fn a_group_waits_for_its_first_message_and_between_messages() {
    let route = || Route { group_wait: 2 * MINUTE, group_interval: 5 * MINUTE, ..Route::default() };
    check(route(), &[(1, &["a"]), (2, &["a", "b"]), (4, &["a", "b", "c"]), (9, &[])], "3+a+b 8+a+b+c 13-a-b-c");
    check(route(), &[(1, &["a"]), (2, &[]), (50, &["a"]), (53, &[])], "52+a 57-a");
}

#[test]
fn a_message_has_the_firing_alerts_of_other_rules_in_its_group() {
    let mut unsent = routed(hourly());
    let mut heard = Vec::new();
    let start = Instant::now();
    let mut groups = [(group(), &["a"], 1), (group(), &["b"], 5), (group(), &["a"], 9)];
    for minute in 1..30 {
        for (group, jobs, _) in groups.iter_mut().filter(|(.., begin)| minute >= *begin) {
            unsent.add(&evaluated(group, minute.into(), *jobs), start);
            deliver(&mut unsent, minute, start, &mut heard);
        }
    }
    assert_eq!(heard, ["1+a", "5+a+b", "9+a+b"]);
}

#[test]
fn a_restart_repeats_only_what_was_not_delivered() {
    for (delivers_before, want) in [(true, "1+a+b 3+a-b 63+a"), (false, "4+a-b 64+a")] {
        let mut group = group();
        let mut unsent = routed(hourly());
        let mut heard = Vec::new();
        let start = Instant::now();
        for minute in 1..70 {
            if minute == 4 {
                let bytes = log::encode(&[(7, unsent.to_log())].into());
                unsent = UnsentAlerts::restored(Some(&hourly()), &log::decode(&bytes).unwrap()[&7]);
            }
            unsent.add(&evaluated(&mut group, minute.into(), if minute < 3 { &["a", "b"] } else { &["a"] }), start);
            if delivers_before || minute >= 4 {
                deliver(&mut unsent, minute, start, &mut heard);
            }
        }
        assert_eq!(heard.join(" "), want);
    }
}

#[test]
fn after_a_silence_a_receiver_hears_of_an_alert_unless_it_had_heard_of_it_before() {
    for was_delivered in [true, false] {
        let mut group = group();
        let mut unsent = routed(Route::default());
        let now = Instant::now();
        unsent.add(&evaluated(&mut group, 1, &["cart"]), now);
        if was_delivered {
            deliver(&mut unsent, 1, now, &mut Vec::new());
        }
        for minute in 2..120 {
            let batch = evaluated(&mut group, minute, &["cart"]);
            unsent.withhold(&batch.alerts, &batch);
            assert!(unsent.alerts.is_empty());
        }
        unsent.add(&evaluated(&mut group, 120, &["cart"]), now);
        assert_eq!(unsent.alerts.is_empty(), was_delivered);
    }
}

/// Written by the version in its name, and never changed: it must open in every later one.
#[test]
fn the_sample_of_the_notification_log_opens() {
    let bytes = std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/formats/notifications-1/state"));
    let notice = Notice { is_resolved: true, sent_ms: 120_000 };
    let logged = log::decode(&bytes.unwrap()).unwrap();
    assert_eq!(logged.keys().collect::<Vec<_>>(), [&7]);
    assert_eq!(logged[&7].notices, [((9, 60_000), notice)]);
}

#[test]
fn an_acknowledged_incident_brings_no_reminder_until_that_is_withdrawn() {
    let mut unsent = routed(hourly());
    let mut heard = Vec::new();
    let start = Instant::now();
    for minute in 1..300 {
        let labels = crate::silences::tests::labels("alertname=Incident job=a");
        let mut alert = Alert::raised(labels, 0, i64::from(minute) * 60_000);
        if (70..250).contains(&minute) {
            alert.annotations.push(("acknowledged".to_owned(), "mina".to_owned()));
        }
        let batch = AlertBatch { alerts: vec![alert], validity: 4 * MINUTE, external_url: String::new() };
        unsent.add(&batch, start + MINUTE * minute);
        deliver(&mut unsent, minute, start, &mut heard);
    }
    assert_eq!(heard.join(" "), "1+a 61+a 250+a");
}
