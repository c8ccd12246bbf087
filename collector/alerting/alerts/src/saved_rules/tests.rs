use super::*;
use crate::silences::tests::{DIR, disk};
use basics::Timestamp;
use rules::{External, RuleFile, RuleSet};
use serde_json::Value;
use std::time::Duration;

/// A valid rule with one field replaced.
fn with(key: &str, value: Value) -> Result<SavedRule, String> {
    let mut body = json!({ "name": "Errors", "signal": "logs", "q": "level:error", "above": 10, "window_minutes": 5 });
    body[key] = value;
    let new: NewRule = serde_json::from_value(body).unwrap();
    new.checked("mina".to_owned(), Timestamp::from_seconds(1_800_000_000)).map_err(|error| error.into_parts().1)
}

#[test]
fn a_caller_adds_no_pipe_template_or_long_window() {
    for (key, value) in [
        ("q", json!("level:error | stats count() by user")),
        ("q", json!("\"open")),
        ("q", json!("x".repeat(3_000))),
        ("service", json!("{{ query \"up\" }}")),
        ("name", json!("a\n    labels: { outrigger_tenant: bank }")),
        ("window_minutes", json!(61)),
        ("signal", json!("metrics")),
    ] {
        assert!(with(key, value.clone()).is_err(), "{key}: {value}");
    }
}

#[test]
fn a_search_in_one_environment_labels_its_alert() {
    let is_labelled =
        |q: &str| SavedRule::file(&[with("q", json!(q)).unwrap()]).contains(r#"labels: { environment: "qa" }"#);
    assert!(is_labelled("level:error (deployment.environment.name=qa OR deployment.environment=qa)"));
    assert!(
        !is_labelled("deployment.environment.name=qa OR level:error") && !is_labelled("NOT deployment.environment=qa")
    );
}

#[test]
fn the_exported_file_has_the_rules_as_they_were_typed() {
    let name = "결제 \"x\": {{ y }} # \\ '";
    let rules = [with("name", json!(name)).unwrap(), with("q", json!("a OR \"{{ b }}: #\"")).unwrap()];
    let file = RuleFile::parse("f", &SavedRule::file(&rules), Duration::from_secs(60));
    assert_eq!(file.problems, []);
    let mut set = RuleSet::default();
    set.replace(vec![file], &External::default());
    let views = set.views();
    assert_eq!(views[0].rules[0].rule.name(), name);
    assert_eq!(
        views[1].rules[0].rule.query_text(),
        "a OR \"{{ b }}: #\" | stats count() as matches | where matches > 10"
    );
}

#[test]
fn rules_are_kept_for_each_tenant_up_to_its_limit() {
    let disk = disk();
    let [shop, bank] = ["shop", "bank"].map(|name| name.parse::<TenantName>().unwrap());
    let open = || SavedRules::open(Arc::new(disk.clone()), Path::new(DIR));
    let saved = open();
    let numbered = |number: usize| with("name", json!(number.to_string())).unwrap();
    for number in 0..SAVED_RULES_PER_TENANT_MAX {
        saved.add(&shop, numbered(number)).unwrap();
    }
    assert_eq!(saved.add(&shop, numbered(999)).unwrap_err().class(), ErrorClass::TooLarge);
    saved.add(&bank, numbered(0)).unwrap();
    assert_eq!(saved.add(&bank, numbered(0)).unwrap_err().class(), ErrorClass::Invalid);
    assert_eq!(saved.remove(&bank, "1").unwrap_err().class(), ErrorClass::NotFound);
    saved.remove(&shop, "0").unwrap();
    assert_eq!(*open().for_tenant(&bank).unwrap(), [numbered(0)]);
    assert_eq!(open().for_tenant(&shop).unwrap()[0], numbered(1));
}
