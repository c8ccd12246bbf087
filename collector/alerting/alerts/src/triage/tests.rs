use super::*;
use crate::incidents::tests::incident;
use crate::silences::tests::{DIR, disk};
use findings::Finding;
use testkit::faulty_disk::FaultyDisk;

fn tenant() -> TenantName {
    TenantName::default_tenant()
}

fn open(disk: &FaultyDisk) -> ExceptionTriage {
    ExceptionTriage::open(Arc::new(disk.clone()), Path::new(DIR))
}

fn triage(group: u64, decision: Decision, time: Timestamp) -> Triage {
    Triage { group, decision, time, by: "mina".to_owned(), service: "pay".to_owned(), title: "KeyError".to_owned() }
}

fn resolution(old_versions: &[&str]) -> Decision {
    Decision::Resolved {
        old_versions: old_versions.iter().map(|version| Box::from(*version)).collect(),
        returned: None,
    }
}

#[test]
fn the_latest_decision_about_each_group_survives_a_restart() {
    let disk = disk();
    let store = open(&disk);
    let fixed = triage(1, resolution(&["2.13", "2.14"]), Timestamp(20));
    let snoozed = triage(2, Decision::Ignored { until: Some(Timestamp(99)) }, Timestamp(30));
    let ignored = |group| triage(group, Decision::Ignored { until: None }, Timestamp(10));
    for decision in [ignored(1), ignored(3), fixed.clone(), snoozed.clone()] {
        store.decide(&tenant(), decision).unwrap();
    }
    store.reopen(&tenant(), 3).unwrap();
    assert_eq!(open(&disk).for_tenant(&tenant()).unwrap(), [fixed, snoozed]);
    assert_eq!(store.for_tenant(&"other".parse().unwrap()).unwrap(), []);
}

#[test]
fn a_return_is_noted_unless_it_came_before_the_resolution() {
    let mut returned = incident("pay-1", 10);
    let Finding::Pattern(pattern) = &mut returned.findings[0] else { panic!("expected a pattern") };
    pattern.id = format!("returned:{:016x}:in:production", 7);
    let since = pattern.since;
    for (resolved, want) in [(since.0 - 1, TriageState::Returned), (since.0 + 1, TriageState::Resolved)] {
        let store = open(&disk());
        store.decide(&tenant(), triage(7, resolution(&[]), Timestamp(resolved))).unwrap();
        store.note_returns(&tenant(), std::slice::from_ref(&returned)).unwrap();
        assert_eq!(store.for_tenant(&tenant()).unwrap()[0].state(None, since), want);
    }
}

#[test]
fn at_the_limit_the_oldest_resolution_is_forgotten_and_no_ignored_group() {
    let store = open(&disk());
    let ignored = |group| triage(group, Decision::Ignored { until: None }, Timestamp(1));
    let fill = |all: &mut Vec<StoredTriage>| {
        all.extend((1..TRIAGE_PER_TENANT_MAX as u64).map(ignored).map(StoredTriage::new));
        all.push(StoredTriage::new(triage(0, resolution(&[]), Timestamp(1))));
        Ok(())
    };
    store.0.change(&tenant(), fill).unwrap();
    store.decide(&tenant(), ignored(1 << 40)).unwrap();
    assert!(store.for_tenant(&tenant()).unwrap().iter().all(|triage| triage.group != 0));
    assert!(store.decide(&tenant(), ignored(1 << 41)).is_err());
}

#[test]
fn the_sample_of_the_first_format_opens() {
    let disk = disk();
    let bytes = include_bytes!("../../../../../tests/formats/exception-states-1/exception-states");
    disk.put(&Path::new(DIR).join(StoredTriage::FILE), bytes);
    let decisions: Vec<Decision> =
        open(&disk).for_tenant(&tenant()).unwrap().into_iter().map(|one| one.decision).collect();
    assert_eq!(decisions, [Decision::Ignored { until: None }, resolution(&["1.4.0"])]);
}
