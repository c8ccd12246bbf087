use super::*;
use crate::silences::tests::{DIR, clock, disk, labels};
use crate::tenant_label::tenant_from_labels;
use rules::Group;
use std::time::Duration;

fn book() -> RuleRegistry {
    let disk: Arc<dyn Disk> = Arc::new(disk());
    RuleRegistry::open(
        "shop".parse().unwrap(),
        labels("region=eu"),
        &disk,
        Path::new(DIR),
        clock(),
        basics::MemoryBudget::new(0),
    )
}

#[test]
fn rules_about_one_tenant_are_shown_to_no_other() {
    let book = book();
    let group = Group::new("all".to_owned(), "f".to_owned(), Duration::from_secs(60), Vec::new());
    book.set(&"shop".parse().unwrap(), vec![group.view()]);
    book.set_saved(&"bank".parse().unwrap(), vec![group.view(), group.view()]);
    assert_eq!(["shop", "bank", "stranger"].map(|name| book.groups(&name.parse().unwrap()).len()), [1, 2, 0]);
}

#[test]
fn no_alert_passes_for_that_of_another_tenant() {
    let forged = labels("job=cart outrigger_tenant=bank");
    for (tenant, label) in [("shop", " outrigger_tenant=shop"), ("default", "")] {
        let sent = book().sent_labels(&tenant.parse().unwrap(), &forged);
        assert_eq!(sent, labels(&format!("job=cart region=eu exported_outrigger_tenant=bank{label}")));
        assert_eq!(tenant_from_labels(&sent).unwrap().as_str(), tenant);
    }
}

#[test]
fn each_kind_of_rules_has_its_own_collector() {
    let view = |file: &str| Group::new("all".to_owned(), file.to_owned(), Duration::from_secs(60), Vec::new()).view();
    let book = book();
    let other = EvaluatedBy::Other(Some(CollectorId(2)));
    book.set_evaluated_by(RuleSource::Saved, other);
    assert_eq!(["f", SAVED_RULES_FILE].map(|file| book.evaluated_by(&view(file))), [EvaluatedBy::Own, other]);
    assert!(!book.silences.is_copied_elsewhere.load(Ordering::Relaxed));
    book.set_evaluated_by(RuleSource::Files, other);
    assert!(book.silences.is_copied_elsewhere.load(Ordering::Relaxed));
}
