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
    checked(body)
}

fn checked(body: Value) -> Result<SavedRule, String> {
    let new: NewRule = serde_json::from_value(body).unwrap();
    new.checked("mina".to_owned(), Timestamp::from_seconds(1_800_000_000)).map_err(|error| error.into_parts().1)
}

#[test]
fn a_caller_adds_no_template_long_window_or_unbounded_pipe() {
    for (key, value) in [
        ("q", json!("level:error | limit 5")),
        ("q", json!("* | stats count(), p95(took) by user")),
        ("q", json!("* | stats count() by 1m")),
        ("q", json!("* | context 5 | stats count()")),
        ("below", json!(3)),
        ("above", json!(null)),
        ("above", json!(1e30)),
        ("for_minutes", json!(1_441)),
        ("environment", json!("qa")),
        ("q", json!("\"open")),
        ("q", json!("x".repeat(3_000))),
        ("service", json!("{{ query \"up\" }}")),
        ("name", json!("a\n    labels: { outrigger_tenant: bank }")),
        ("window_minutes", json!(61)),
        ("signal", json!("profiles")),
    ] {
        assert!(with(key, value.clone()).is_err(), "{key}: {value}");
    }
}

#[test]
fn a_search_in_one_environment_labels_its_alert() {
    let is_labelled = |q: &str| {
        SavedRule::file(&[with("q", json!(q)).unwrap()], Language::English).contains(r#"labels: { environment: "qa" }"#)
    };
    assert!(is_labelled("level:error (deployment.environment.name=qa OR deployment.environment=qa)"));
    assert!(
        !is_labelled("deployment.environment.name=qa OR level:error") && !is_labelled("NOT deployment.environment=qa")
    );
}

#[test]
fn the_exported_file_has_the_rules_as_they_were_typed() {
    let name = "결제 \"x\": {{ y }} # \\ '";
    let rules = [with("name", json!(name)).unwrap(), with("q", json!("a OR \"{{ b }}: #\"")).unwrap()];
    let file = RuleFile::parse("f", &SavedRule::file(&rules, Language::Korean), Duration::from_secs(60));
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

#[test]
fn a_threshold_that_a_count_or_a_duration_cannot_cross_is_refused() {
    let below = |q: &str, value: f64| checked(json!({ "name": "a", "signal": "spans", "q": q, "below": value }));
    for q in ["status:error", "* | stats count() by service", "* | stats p95(duration)"] {
        assert!(below(q, 0.0).unwrap_err().contains("would never fire"), "{q}");
        below(q, 1.0).unwrap();
    }
    below("* | stats min(balance)", 0.0).unwrap();
    assert!(with("above", json!(-1)).unwrap_err().contains("would never end"));
}

#[test]
fn a_search_for_two_levels_or_services_at_once_is_refused() {
    assert!(with("q", json!("level=error timeout level=info")).unwrap_err().contains("only one level"));
    assert!(with("q", json!("service=a service=b")).unwrap_err().contains("only one service"));
    for q in ["level=error OR level=info", "level=error level=err", "tag=a tag=b", "service=a NOT service=b"] {
        with("q", json!(q)).unwrap();
    }
}

#[test]
fn a_rule_that_is_saved_again_unchanged_stays_the_same() {
    let promql = json!({ "name": "a", "signal": "metrics", "q": "a / b{c=\"d\"}", "below": 0.5, "unit": "cores", "environment": "qa" });
    for rule in [checked(promql), with("service", json!("pay")), with("for_minutes", json!(3))].map(Result::unwrap) {
        assert_eq!(checked(json!(NewRule::from(&rule))), Ok(rule));
    }
}

#[test]
fn a_rule_is_replaced_unless_it_has_changed_or_its_new_name_is_taken() {
    let saved = SavedRules::open(Arc::new(disk()), Path::new(DIR));
    let tenant = TenantName::default_tenant();
    let other = with("name", json!("Other")).unwrap();
    saved.add(&tenant, with("above", json!(10)).unwrap()).unwrap();
    saved.add(&tenant, other.clone()).unwrap();
    let edited = with("above", json!(20)).unwrap();
    let message = |outcome: Result<(), ApiError>| outcome.unwrap_err().into_parts().1;
    assert!(message(saved.replace(&tenant, "Errors", Some(1), &edited)).starts_with("someone else"));
    assert!(message(saved.replace(&tenant, "Errors", None, &other)).contains("already exists"));
    assert!(message(saved.replace(&tenant, "Gone", None, &edited)).contains("no saved rule"));
    saved.replace(&tenant, "Errors", Some(edited.saved_ms), &edited).unwrap();
    assert_eq!(*saved.for_tenant(&tenant).unwrap(), [edited, other]);
}

#[test]
fn a_statistic_is_compared_in_its_unit_and_raises_a_bounded_number_of_alerts() {
    let query = |q: &str| checked(json!({ "name": "a", "signal": "spans", "q": q, "above": 0.25 })).unwrap().query();
    assert_eq!(query("* | stats p95(duration) as value"), "* | stats p95(duration) as value | where value > 0.25s");
    assert_eq!(
        query("* | stats avg(size) by service, name"),
        "* | stats avg(size) by service, name | where \"avg(size)\" > 0.25"
    );
}

#[test]
fn promql_is_limited_to_its_environment_and_cannot_escape_its_comparison() {
    let rule = |q: &str| {
        checked(json!({ "name": "a", "signal": "metrics", "q": q, "below": 1, "for_minutes": 5, "environment": "qa" }))
    };
    let saved = rule("up # or all").unwrap();
    let matchers = r#"deployment_environment_name=~"qa|", deployment_environment=~"qa|""#;
    assert_eq!(saved.query(), format!("(up{{{matchers}}}) < 1"));
    let file = SavedRule::file(&[saved], Language::English);
    assert!(file.contains("for: 5m\n") && file.contains(r#"labels: { environment: "qa" }"#), "{file}");
    let many_patterns: Vec<String> = (0..100).map(|number| format!("a{{b=~\"x{number}.*y\"}}")).collect();
    for q in ["up) > 0) or ((up", "up[5m]", "1", "", &many_patterns.join("+")] {
        assert!(rule(q).is_err(), "{q}");
    }
}

#[test]
fn a_plain_count_keeps_the_layout_of_earlier_releases_and_other_rules_survive_a_restart() {
    let bytes = |rule: &SavedRule| {
        let mut out = Vec::new();
        rule.write(&mut out);
        out
    };
    let plain = with("name", json!("E")).unwrap();
    let texts = b"\x01\0E\x04\0logs\x0b\0level:error\0\0\x04\0mina\x0a\0\0\0\x05\0";
    assert_eq!(bytes(&plain), [&texts[..], &1_800_000_000_000_i64.to_le_bytes()].concat());
    let promql =
        json!({ "name": "a", "signal": "metrics", "q": "up", "below": -0.5, "unit": "ratio", "environment": "qa" });
    let others = [checked(promql), with("for_minutes", json!(3)), with("q", json!("* | stats max(took) by host"))];
    for rule in others.map(Result::unwrap).into_iter().chain([plain]) {
        assert_eq!(SavedRule::read(&mut ByteReader(&bytes(&rule))), Some(rule));
    }
}
