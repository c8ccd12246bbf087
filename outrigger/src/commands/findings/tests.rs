use super::*;
use crate::tests::fixtures::response;
use serde_json::{Value, json};

fn findings() -> Value {
    json!({
        "range": { "start": "2026-12-22T02:46:00Z", "end": "2026-12-22T03:16:00Z" },
        "compared_with": { "start": "2026-12-22T01:46:00Z", "end": "2026-12-22T02:46:00Z" },
        "faults": [{
            "id": "failure:payment", "episodes": 1,
            "kind": "failure", "service": "payment", "calls": null, "operations": ["POST /charges"],
            "since": "2026-12-22T03:07:12.250Z", "until": null,
            "during": { "spans": 400, "errors": 376, "slow": 0, "p95_nano": 1_730_000_000 },
            "before": { "spans": 2_000, "errors": 1, "slow": 0, "p95_nano": 142_000_000 },
            "slow_from_nano": null, "passed_on_by": ["checkout", "gateway"],
            "release": { "service": "payment", "version": "2.14.0", "time": "2026-12-22T03:06:48Z", "q": "" },
            "shared": [{ "field": "host.name", "value": "payment-2", "records": 300, "of": 300 }],
            "q": "service=payment name=\"it's\" status:error",
        }],
        "patterns": [{
            "pattern": "charge of <_> failed",
            "service": "payment", "message": "charge of … failed\u{1b}[31m", "since": "2026-12-22T03:07:12.251Z",
            "until": "2026-12-22T03:10:00Z", "records": 376, "before": 0, "shared": [], "q": "service=payment",
        }],
        "releases": [{ "service": "payment", "version": "2.14.0", "time": "2026-12-22T03:06:48Z", "q": "" }],
    })
}

#[test]
fn a_finding_says_where_since_when_and_what_is_usual_and_ends_with_its_command() {
    let wanted = "\
payment has been failing since 2026-12-22T03:07:12Z
  POST /charges: 376 of 400 failed; previously 1 of 2000 failed
  version 2.14.0 was deployed 24s earlier
  also affects checkout, gateway
  common attributes: host.name=payment-2
  outrigger traces --start 2026-12-22T03:07:12.250Z --end 2026-12-22T03:16:00Z 'service=payment name=\"it'\\''s\" status:error'
";
    let text = shown(&response(findings()), true);
    assert!(text.starts_with(wanted), "{text}");
    assert!(text.ends_with("\npayment 2.14.0 was deployed at 2026-12-22T03:06:48Z\n"), "{text}");
}

#[test]
fn the_command_of_an_ended_finding_includes_its_last_record() {
    let text = shown(&response(findings()), true);
    let wanted = "--end 2026-12-22T03:10:00.000000001Z 'service=payment'";
    assert!(text.contains(wanted), "{text}");
    assert!(!text.contains('\u{1b}'), "{text:?}");
}

#[test]
fn an_ended_fault_is_in_the_past_tense() {
    let mut found = findings();
    found["faults"][0]["until"] = json!("2026-12-22T03:10:00Z");
    let text = shown(&response(found), true);
    assert!(text.starts_with("payment failed from 2026-12-22T03:07:12Z to 2026-12-22T03:10:00Z\n"), "{text}");
}

#[test]
fn slow_calls_name_what_is_called() {
    let mut found = findings();
    let fault = &mut found["faults"][0];
    fault["kind"] = json!("delay");
    fault["calls"] = json!({ "name": "postgresql/stock", "kind": "database" });
    fault["slow_from_nano"] = json!(64_000_000);
    fault["during"]["slow"] = json!(200);
    let text = shown(&response(found.clone()), true);
    assert!(text.starts_with("payment: calls to postgresql/stock have been slow since"), "{text}");
    assert!(text.contains("200 of 400 took 64ms or more; previously 0 of 2000"), "{text}");
    assert!(text.contains("p95 1.73s, was 142ms"), "{text}");
}

#[test]
fn a_fault_of_one_value_names_it_and_says_how_the_others_did() {
    let mut found = findings();
    let fault = &mut found["faults"][0];
    fault["only"] =
        json!({ "field": "tenant.id", "value": "coral", "others": { "spans": 9_000, "errors": 2, "slow": 0 } });
    fault["episodes"] = json!(3);
    fault["before"]["spans"] = json!(0);
    let wanted = "\
payment has been failing for tenant.id=coral since 2026-12-22T03:07:12Z, in 3 bursts
  POST /charges: 376 of 400 failed; no earlier data
  the rest: 2 of 9000 failed
";
    let text = shown(&response(found.clone()), true);
    assert!(text.starts_with(wanted), "{text}");
}

#[test]
fn calls_that_a_breaker_refuses_are_attributed_to_the_service_they_were_meant_for() {
    let mut found = findings();
    let fault = &mut found["faults"][0];
    fault["service"] = json!("stock");
    fault["caller"] = json!({ "name": "checkout", "refused": true });
    let text = shown(&response(found.clone()), true);
    assert!(text.starts_with("stock: calls from checkout have been failing since"), "{text}");
    assert!(text.contains("refused by a proxy with 503: a circuit breaker is open"), "{text}");
    found["faults"][0]["refusal"] = json!("rate_limit");
    let text = shown(&response(found.clone()), true);
    assert!(text.contains("  refused by the proxy: rate limit exceeded\n") && !text.contains("503"), "{text}");
}

#[test]
fn an_incident_is_one_block_unless_its_symptoms_are_requested() {
    let mut found = findings();
    found["faults"][0]["incident"] = json!("payment-1");
    found["patterns"][0]["incident"] = json!("payment-1");
    found["incidents"] = json!([{
        "id": "payment-1", "service": "payment", "severity": "critical", "title": "", "finding": "failure:payment",
        "since": "2026-12-22T03:07:12.250Z", "until": null, "affects": [], "is_open": false,
    }]);
    let brief = shown(&response(found.clone()), false);
    assert!(
        brief.contains("\n  1 symptom not shown; see --all\n  outrigger traces") && !brief.contains("charge of"),
        "{brief}"
    );
    let whole = shown(&response(found), true);
    assert!(whole.contains("failed\n  part of the incident at payment\n") && !whole.contains("--all"), "{whole}");
}
