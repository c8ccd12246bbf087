use super::*;
use crate::limits::{HISTORY_BYTES_PER_TENANT_MAX, HISTORY_EVENTS_MAX, HISTORY_KEPT};
use crate::locale::Locale;
use crate::silences::tests::{DIR, disk};
use findings::{Finding, NewPattern, Notice, PatternSource, Severity};
use model::{LabelSet, TimeRange, Zone};
use testkit::faulty_disk::FaultyDisk;
use wording::Language;

fn minute(number: i64) -> Timestamp {
    Timestamp::from_seconds(1_800_000_000 + number * 60)
}

fn tenant() -> TenantName {
    TenantName::default_tenant()
}

fn author(name: &str, at: i64) -> Author {
    Author { name: name.to_owned(), now: minute(at) }
}

fn open(disk: &FaultyDisk) -> Incidents {
    Incidents::open(Arc::new(disk.clone()), Path::new(DIR))
}

/// An open incident about an error message, which began a minute before it was opened.
pub(crate) fn incident(id: &str, opened: i64) -> TrackedIncident {
    let counted = TimeRange { start: minute(opened - 1), end: minute(opened) };
    let pattern = NewPattern {
        id: "message:pay:1".to_owned(),
        incident: id.to_owned(),
        is_error: true,
        source: PatternSource::Message,
        service: "pay".into(),
        pattern: "card <_> declined".into(),
        message: "card … declined".to_owned(),
        record: None,
        since: counted.start,
        until: None,
        records: 3,
        counted,
        before: 0,
        baseline: counted,
        shared: Vec::new(),
        query: "service=pay declined".to_owned(),
    };
    TrackedIncident {
        id: id.to_owned(),
        service: "pay".into(),
        environment: None,
        severity: Severity::Warning,
        opened: minute(opened),
        closed: None,
        is_dismissed: false,
        recurrences: 0,
        findings: vec![Finding::Pattern(Box::new(pattern))],
        earlier_notices: Vec::new(),
    }
}

fn escalated(incident: TrackedIncident) -> TrackedIncident {
    let earlier_notices = vec![Notice { service: "pay".into(), severity: Severity::Warning }];
    TrackedIncident { severity: Severity::Critical, earlier_notices, ..incident }
}

fn resolved(incident: TrackedIncident, at: i64) -> TrackedIncident {
    TrackedIncident { closed: Some(minute(at)), ..incident }
}

/// Replaces the tracked incidents as the watcher does, but leaves the history behind as a crash would.
fn track(incidents: &Incidents, tracked: &[TrackedIncident]) {
    let stored = |incident: &TrackedIncident| StoredIncident {
        incident: incident.clone(),
        sender: CollectorId(0),
        renewed: Timestamp(0),
    };
    let replace = |all: &mut Vec<StoredIncident>| {
        *all = tracked.iter().map(stored).collect();
        Ok(())
    };
    incidents.tracked.change(&tenant(), replace).unwrap();
}

fn watch(incidents: &Incidents, tracked: &[TrackedIncident], at: i64) {
    track(incidents, tracked);
    incidents.update_history(&tenant(), minute(at)).unwrap();
}

/// The timeline of the only incident, as `minute kind by text`.
fn timeline(incidents: &Incidents, at: i64) -> Vec<String> {
    let mut records = incidents.records(&tenant(), minute(at));
    records.retain(|record| !record.is_earlier_occurrence_of("pay-1"));
    let [record] = &records[..] else { panic!("expected one incident") };
    let line = |event: &IncidentEvent| {
        let minutes = event.time.since(minute(0)).as_secs() / 60;
        let words = format!("{minutes} {} {} {}", event.kind.name(), event.by, event.text);
        words.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    record.events.iter().map(line).collect()
}

fn owner(incidents: &Incidents) -> Option<String> {
    Some(incidents.records(&tenant(), minute(99))[0].acknowledgement()?.by.clone())
}

#[test]
fn a_timeline_survives_restarts_a_return_and_the_end_of_tracking() {
    let disk = disk();
    let incidents = open(&disk);
    let first = incident("pay-1", 1);
    watch(&incidents, std::slice::from_ref(&first), 1);
    incidents.acknowledge(&tenant(), "pay-1", &author("mina", 2)).unwrap();
    incidents.acknowledge(&tenant(), "pay-1", &author("mina", 3)).unwrap();
    assert_eq!(owner(&open(&disk)).as_deref(), Some("mina"));
    watch(&incidents, &[escalated(first.clone())], 4);
    assert_eq!(owner(&incidents), None);
    watch(&incidents, &[resolved(escalated(first), 9)], 9);
    watch(&incidents, &[incident("pay-1", 20)], 20);
    incidents.dismiss(&tenant(), "pay-1", &author("jun", 21)).unwrap();
    watch(&incidents, &[], 3_000);
    incidents.add_note(&tenant(), "pay-1", " rolled back ", &author("", 3_001)).unwrap();
    let want = [
        "1 opened warning",
        "2 acknowledged mina",
        "4 escalated critical",
        "9 resolved",
        "20 reopened warning",
        "21 closed jun",
        "3001 note rolled back",
    ];
    assert_eq!(timeline(&open(&disk), 4_000), want);
}

#[test]
fn an_outage_that_returns_leaves_both_occurrences_in_the_history() {
    let disk = disk();
    let incidents = open(&disk);
    watch(&incidents, &[incident("pay-1", 1)], 1);
    watch(&incidents, &[resolved(incident("pay-1", 1), 5)], 5);
    let returned = TrackedIncident { recurrences: 1, ..incident("pay-1", 7) };
    watch(&incidents, std::slice::from_ref(&returned), 7);
    watch(&incidents, &[resolved(returned, 12)], 12);
    let records = open(&disk).records(&tenant(), minute(20));
    let rows: Vec<_> =
        records.iter().map(|record| (&*record.incident.id, record.incident.since(), record.incident.until())).collect();
    assert_eq!(rows, [("pay-1~1800000060", minute(0), Some(minute(5))), ("pay-1", minute(6), Some(minute(12)))]);
    let kinds: Vec<_> = records[0].events.iter().map(|event| event.kind).collect();
    assert_eq!(kinds, [EventKind::Opened, EventKind::Resolved]);
    incidents.delete(&tenant(), "pay-1", minute(20)).unwrap();
    assert_eq!(incidents.records(&tenant(), minute(20)), []);
}

#[test]
fn an_incident_that_was_closed_by_hand_is_reopened_even_days_later() {
    for is_still_tracked in [true, false] {
        let incidents = open(&disk());
        watch(&incidents, &[incident("pay-1", 1)], 1);
        incidents.dismiss(&tenant(), "pay-1", &author("jun", 2)).unwrap();
        if !is_still_tracked {
            watch(&incidents, &[], 3_000);
        }
        incidents.reopen(&tenant(), "pay-1", &author("mina", 3_001)).unwrap();
        assert_eq!(timeline(&incidents, 3_002), ["1 opened warning", "2 closed jun", "3001 reopened mina warning"]);
        let [record] = &incidents.records(&tenant(), minute(3_002))[..] else { panic!("expected one incident") };
        assert_eq!((record.incident.since(), record.incident.findings[0].until()), (minute(0), None));
    }
}

#[test]
fn an_incident_is_not_reopened_if_it_is_open_has_recovered_or_has_a_successor() {
    let mut dismissed = incident("pay-1", 1);
    dismissed.dismiss(minute(2));
    let cases = [
        (vec![incident("pay-1", 1)], "already open"),
        (vec![resolved(incident("pay-1", 1), 2)], "has recovered"),
        (vec![dismissed, incident("pay-2", 5)], "open as the incident pay-2"),
        (vec![], "no incident has this id"),
    ];
    for (tracked, want) in cases {
        let incidents = open(&disk());
        watch(&incidents, &tracked, 6);
        let message = incidents.reopen(&tenant(), "pay-1", &author("mina", 7)).unwrap_err().into_parts().1;
        assert!(message.contains(want), "{message}");
        assert_eq!(incidents.for_tenant(&tenant()), tracked);
    }
}

#[test]
fn the_list_agrees_with_the_tracked_incidents_while_the_history_lags() {
    let incidents = open(&disk());
    track(&incidents, &[incident("pay-1", 1)]);
    assert_eq!(timeline(&incidents, 2), ["1 opened warning"]);
    incidents.acknowledge(&tenant(), "pay-1", &author("mina", 2)).unwrap();
    track(&incidents, &[resolved(incident("pay-1", 1), 5)]);
    assert_eq!(timeline(&incidents, 6).last().unwrap(), "5 resolved");
    // The file of tracked incidents was lost.
    watch(&incidents, &[], 7);
    assert_eq!(timeline(&incidents, 7).last().unwrap(), "7 closed");
}

#[test]
fn a_collector_with_an_old_copy_of_the_tracked_incidents_rewinds_no_timeline() {
    let incidents = open(&disk());
    let first = incident("pay-1", 1);
    watch(&incidents, &[escalated(first.clone())], 10);
    incidents.acknowledge(&tenant(), "pay-1", &author("mina", 11)).unwrap();
    for old_copy in [vec![first.clone()], Vec::new()] {
        track(&incidents, &old_copy);
        incidents.add_note(&tenant(), "pay-1", "hm", &author("jun", 12)).unwrap();
    }
    watch(&incidents, &[escalated(first)], 13);
    let want =
        ["1 opened warning", "10 escalated critical", "11 acknowledged mina", "12 note jun hm", "12 note jun hm"];
    assert_eq!(timeline(&incidents, 14), want);
}

#[test]
fn an_incident_that_cannot_be_saved_is_listed_as_it_is_sent() {
    let incidents = open(&disk());
    let stored = StoredIncident { incident: incident("pay-1", 1), sender: CollectorId(0), renewed: minute(1) };
    incidents.set_unsaved(&tenant(), Some(vec![stored]));
    assert_eq!(timeline(&incidents, 2), ["1 opened warning"]);
}

#[test]
fn the_history_of_a_quiet_tenant_expires_too() {
    let incidents = open(&disk());
    watch(&incidents, &[resolved(incident("pay-1", 1), 5)], 5);
    watch(&incidents, &[], 401 * 24 * 60);
    assert_eq!(incidents.records(&tenant(), minute(0)), []);
}

#[test]
fn a_refused_change_says_why_and_changes_nothing() {
    let incidents = open(&disk());
    watch(&incidents, &[resolved(incident("pay-1", 1), 5)], 5);
    let mina = author("mina", 6);
    let refusals = [
        (incidents.acknowledge(&tenant(), "pay-1", &mina), "no open incident"),
        (incidents.dismiss(&tenant(), "pay-1", &mina), "no open incident"),
        (incidents.add_note(&tenant(), "pay-2", "hm", &mina), "no incident has this id"),
        (incidents.add_note(&"other".parse().unwrap(), "pay-1", "hm", &mina), "no incident has this id"),
        (incidents.add_note(&tenant(), "pay-1", " \n", &mina), "a note must have"),
        (incidents.add_note(&tenant(), "pay-1", "\u{1b}[2J", &mina), "a note must have"),
        (incidents.add_note(&tenant(), "pay-1", &"가".repeat(NOTE_CHARS_MAX + 1), &mina), "a note must have"),
    ];
    for (outcome, want) in refusals {
        let message = outcome.unwrap_err().into_parts().1;
        assert!(message.starts_with(want), "{message}");
    }
    assert_eq!(timeline(&incidents, 7), ["1 opened warning", "5 resolved"]);
}

#[test]
fn an_ended_incident_can_be_deleted_and_stays_deleted() {
    let incidents = open(&disk());
    watch(&incidents, &[resolved(incident("pay-1", 1), 5), incident("pay-2", 2)], 5);
    assert!(incidents.delete(&tenant(), "pay-2", minute(7)).is_err());
    let too_early = incidents.delete(&tenant(), "pay-1", minute(6)).unwrap_err().into_parts().1;
    assert!(too_early.starts_with("receivers are still being told"), "{too_early}");
    incidents.delete(&tenant(), "pay-1", minute(7)).unwrap();
    incidents.update_history(&tenant(), minute(8)).unwrap();
    assert_eq!(timeline(&incidents, 8), ["2 opened warning"]);
}

#[test]
fn an_incident_that_is_closed_after_a_failed_save_stays_closed() {
    let incidents = open(&disk());
    watch(&incidents, &[incident("pay-1", 1)], 1);
    let mut unsaved = incidents.stored(&tenant()).to_vec();
    unsaved.push(StoredIncident { incident: incident("pay-2", 2), ..unsaved[0].clone() });
    incidents.set_unsaved(&tenant(), Some(unsaved));
    incidents.dismiss(&tenant(), "pay-1", &author("mina", 3)).unwrap();
    let ends: Vec<_> = incidents.for_tenant(&tenant()).iter().map(|incident| incident.closed).collect();
    assert_eq!(ends, [Some(minute(3)), None]);
}

#[test]
fn an_incident_that_flaps_keeps_its_notes() {
    let incidents = open(&disk());
    watch(&incidents, &[incident("pay-1", 0)], 0);
    incidents.add_note(&tenant(), "pay-1", "known", &author("mina", 0)).unwrap();
    for round in 1..=120 {
        watch(&incidents, &[resolved(incident("pay-1", round), round)], round);
    }
    let timeline = timeline(&incidents, 121);
    assert_eq!(timeline.len(), HISTORY_EVENTS_MAX);
    assert_eq!(timeline[..2], ["0 opened warning", "0 note mina known"]);
    assert_eq!(timeline.last().unwrap(), "120 resolved");
}

#[test]
fn the_history_expires_its_oldest_incidents_and_never_an_open_one() {
    let lasting = incident("lasting", 0);
    let mut tracked: Vec<_> = (1..5_000).map(|at| resolved(incident(&format!("pay-{at}"), at), at)).collect();
    let mut records = Vec::new();
    for batch in tracked.chunks(100) {
        let batch = [std::slice::from_ref(&lasting), batch].concat();
        history::follow(&mut records, &batch, minute(5_000));
    }
    tracked = vec![lasting];
    history::expire(&mut records, &tracked, HISTORY_BYTES_PER_TENANT_MAX, minute(5_000));
    let bytes: usize = records.iter().map(Entry::bytes).sum();
    assert!((HISTORY_BYTES_PER_TENANT_MAX * 9 / 10..=HISTORY_BYTES_PER_TENANT_MAX).contains(&bytes), "{bytes}");
    assert_eq!([records[0].name(), records[records.len() - 1].name()], ["lasting", "pay-4999"]);
    history::expire(&mut records, &tracked, HISTORY_BYTES_PER_TENANT_MAX, minute(4_998).saturating_add(HISTORY_KEPT));
    assert_eq!(records.iter().map(Entry::name).collect::<Vec<_>>(), ["lasting", "pay-4998", "pay-4999"]);
}

#[test]
fn a_damaged_history_hides_no_open_incident() {
    let disk = disk();
    watch(&open(&disk), &[incident("pay-1", 1)], 1);
    IncidentRecord::FORMAT.write(&disk, &Path::new(DIR).join(IncidentRecord::FILE), &[b"no entry"]).unwrap();
    let incidents = open(&disk);
    assert_eq!(timeline(&incidents, 2), ["1 opened warning"]);
    assert_eq!(incidents.damage().len(), 1);
    assert!(incidents.acknowledge(&tenant(), "pay-1", &author("mina", 2)).is_err());
    incidents.dismiss(&tenant(), "pay-1", &author("mina", 3)).unwrap();
}

#[test]
fn the_sample_of_the_first_format_opens() {
    let disk = disk();
    let bytes = include_bytes!("../../../../../tests/formats/incident-history-1/incident-history");
    disk.put(&Path::new(DIR).join(IncidentRecord::FILE), bytes);
    let records = open(&disk).history.for_tenant(&tenant()).unwrap();
    let events = records.iter().flat_map(|record| &record.events);
    let notes: Vec<_> = events.filter(|event| event.kind == EventKind::Note).map(|note| &*note.text).collect();
    assert_eq!(notes, ["Rolling back <b>1.4.0</b>"]);
}

#[track_caller]
fn check_texts(incident: &TrackedIncident, locale: Locale, want: &[(&str, &str)]) {
    let acknowledgement = author("mina", 2).event(EventKind::Acknowledged, "");
    let context = AlertContext { base_url: "", locale, acknowledgement: Some(&acknowledgement), now: minute(3) };
    let alert = build_alert(incident, LabelSet::default(), context);
    let annotations: Vec<(&str, &str)> = alert.annotations.iter().map(|(name, text)| (&**name, &**text)).collect();
    assert_eq!(annotations, want);
}

#[test]
fn a_notification_is_written_in_the_chosen_language_and_zone() {
    let mut incident = incident("pay-1", 1);
    check_texts(
        &incident,
        Locale::default(),
        &[
            ("acknowledged", "mina 2027-01-15T08:02:00Z"),
            ("description", "pay: new error: card … declined, since 2027-01-15T08:00:00Z"),
            ("summary", "pay: new error: card … declined"),
        ],
    );
    incident.dismiss(minute(8 * 60));
    let period = "2027-01-15 17:00:00 (Asia/Seoul) ~ 2027-01-16 01:00:00 (Asia/Seoul)";
    check_texts(
        &incident,
        Locale { language: Language::Korean, zone: Zone::parse("Asia/Seoul") },
        &[
            ("acknowledged", "mina 2027-01-15 17:02:00 (Asia/Seoul)"),
            ("description", &format!("pay: 새 오류 로그: card … declined, {period}")),
            ("summary", "pay: 새 오류 로그: card … declined (복구 확인 없이 종료됨)"),
        ],
    );
}
