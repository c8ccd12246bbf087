use super::*;
use crate::silences::tests::{HOUR_MS, checked, empty};

const DAY_MS: i64 = 24 * HOUR_MS;

/// One silence with these times, as it is seen at `now_ms`.
fn snapshot(mut body: Value, now_ms: i64) -> SilenceSnapshot {
    body["matchers"] = json!([{ "name": "job", "value": "cart" }]);
    body["reason"] = json!("backup");
    body["by"] = json!("mina");
    let silences = empty();
    let silence = Silence { id: "00000000000000aa".to_owned(), ..checked(body).unwrap() };
    silences.add(&TenantName::default_tenant(), silence).unwrap();
    let mut snapshot = silences.in_effect();
    snapshot.now_ms = now_ms;
    snapshot
}

fn nightly(now_ms: i64) -> SilenceSnapshot {
    snapshot(json!({ "repeat": { "days": ["mon-sun"], "from": "23:00", "to": "01:00", "time_zone": "UTC" } }), now_ms)
}

/// Lists created copies as an Alertmanager does.
fn listed(created: &[(String, Value)], state: &str) -> Vec<ListedSilence> {
    let mut all = Vec::new();
    for (index, (_, body)) in created.iter().enumerate() {
        let mut body = body.clone();
        body["id"] = json!(format!("copy-{index}"));
        body["status"] = json!({ "state": state });
        all.push(serde_json::from_value(body).unwrap());
    }
    all
}

fn created_hours(plan: &Plan) -> Vec<[i64; 2]> {
    let hour = |time: &Value| unix_ms(time.as_str().unwrap()).unwrap() / HOUR_MS;
    plan.create.iter().map(|(_, body)| [hour(&body["startsAt"]), hour(&body["endsAt"])]).collect()
}

#[test]
fn a_recurring_silence_is_copied_as_its_next_occurrences() {
    let first = plan(Vec::new(), &nightly(2 * HOUR_MS));
    assert_eq!(created_hours(&first), [[23, 25], [47, 49], [71, 73]]);
    assert!(first.copied.is_empty());

    let settled = plan(listed(&first.create, "pending"), &nightly(3 * HOUR_MS));
    assert!(settled.create.is_empty() && settled.expire.is_empty() && settled.foreign.is_empty());
    assert_eq!(settled.copied.len(), 1);

    let next_day = plan(listed(&first.create, "pending"), &nightly(DAY_MS + 2 * HOUR_MS));
    assert_eq!(created_hours(&next_day), [[95, 97]]);
    assert_eq!(next_day.expire, ["copy-0"]);
}

#[test]
fn a_copy_may_start_late_only_if_its_silence_has_started() {
    let times = json!({ "start": "1970-01-01T05:00:00Z", "for": "2h" });
    let mut created = plan(Vec::new(), &snapshot(times.clone(), 0)).create;
    assert_eq!(created[0].1["startsAt"], json!(Time::from_unix_ms(5 * HOUR_MS)));

    // Somebody has started the copy early.
    created[0].1["startsAt"] = json!("1970-01-01T01:00:00Z");
    let repaired = plan(listed(&created, "active"), &snapshot(times.clone(), HOUR_MS));
    assert_eq!(repaired.expire, ["copy-0"]);
    assert_eq!(created_hours(&repaired), [[5, 7]]);

    // An Alertmanager replaces a start in the past with the time of creation.
    created[0].1["startsAt"] = json!("1970-01-01T06:00:00Z");
    let kept = plan(listed(&created, "active"), &snapshot(times, 6 * HOUR_MS));
    assert!(kept.create.is_empty() && kept.expire.is_empty());
}
