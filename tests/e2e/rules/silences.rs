//! Silences and saved rules: at a webhook, in Debian's Alertmanager, across restarts and between tenants.

use super::{alertmanager, alertmanager_at, send_errors, webhook};
use crate::endings::start_ready;
use crate::tokens::{Token, new_token, write_tokens};
use serde_json::{Value, json};
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually, reserve_address};

/// An alert for each `order.type` that has errors.
const RULES: &str =
    "groups: [{ name: g, rules: [{ alert: Fails, search: '* | stats count() by order.type', window: 1h }] }]";

pub(super) fn plan(dir: &Path, mut rules: Value) -> ProcessPlan {
    rules["interval"] = json!("1s");
    ProcessPlan { collector_yaml: format!("  rules: {rules}\n"), ..ProcessPlan::in_dir(dir) }
}

/// Posts a body, or gets the path if the body is `null`.
pub(super) fn call(at: SocketAddr, token: Option<&Token>, path: &str, body: &Value) -> (u16, Value) {
    let bearer = token.map(|token| format!("Bearer {}", token.secret));
    let headers =
        [("content-type", "application/json")].into_iter().chain(bearer.as_deref().map(|it| ("authorization", it)));
    let (method, body) = if body.is_null() { ("GET", String::new()) } else { ("POST", body.to_string()) };
    let mut connection = HttpConnection::connect(at, DEADLINE).unwrap();
    let response = connection.request(method, path, &headers.collect::<Vec<_>>(), body.as_bytes()).unwrap();
    (response.status, response.json().unwrap_or_default())
}

pub(super) fn read(at: SocketAddr, path: &str) -> Value {
    call(at, None, path, &Value::Null).1
}

/// Waits until what is seen is the expected.
#[track_caller]
pub(super) fn wait_for(expected: &Value, mut see: impl FnMut() -> Value) {
    eventually(&format!("{expected} is seen"), || {
        let seen = see();
        if seen == *expected { Ok(()) } else { Err(seen.to_string()) }
    });
}

/// One field of each item of a list, sorted.
pub(super) fn each(list: &Value, field: impl Fn(&Value) -> String) -> Value {
    let mut all: Vec<String> = list.as_array().into_iter().flatten().map(field).collect();
    all.sort();
    json!(all)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The alerts of an Alertmanager: `VALUE OF THE LABEL: STATE`.
fn states(manager: SocketAddr, label: &str) -> Value {
    each(&read(manager, "/api/v2/alerts"), |it| {
        format!("{}: {}", text(&it["labels"][label]), text(&it["status"]["state"]))
    })
}

fn silence_states(manager: SocketAddr) -> Value {
    each(&read(manager, "/api/v2/silences"), |it| text(&it["status"]["state"]).to_owned())
}

pub(super) fn command(process: &OutriggerProcess, args: &[&str]) -> String {
    let output =
        Command::new(binary_path()).args(args).args(["--url", &format!("http://{}", process.web)]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

fn silence(process: &OutriggerProcess, matcher: &str) -> String {
    command(
        process,
        &["silence", "add", "Fails", matcher, "--for", "1h", "--reason", "known, fix is on its way", "--by", "mina"],
    )
}

#[test]
fn a_saved_rule_fires_without_rule_files_and_survives_a_kill_and_a_backup() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let plan = plan(dir.path(), json!({ "webhooks": [format!("http://{hook}")] }));
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let rule = json!({ "name": "Gifts", "signal": "logs", "q": "order.type:gift", "above": 1, "window_minutes": 60, "service": "cart" });
    assert_eq!(call(process.web, None, "/api/v1/rules/saved/add", &rule).0, 200);
    send_errors(&process, &[("gift", Duration::ZERO), ("gift", Duration::ZERO), ("rush", Duration::ZERO)]);
    let next = || received.recv_timeout(DEADLINE).unwrap()["alerts"][0].take();
    let first = next();
    assert_eq!(first["labels"], json!({ "alertname": "Gifts", "service": "cart" }));
    assert_eq!(first["annotations"]["summary"], "Matching log records in 60 min: 2 (threshold 1)");
    let curves = read(process.web, "/api/v1/alerting/curves?q=order.type:gift&window_seconds=600");
    let values = curves["lines"][0]["values"].as_array().unwrap();
    assert_eq!((&values[0], values.last().unwrap()), (&json!(0.0), &json!(2.0)));
    process.kill().unwrap();

    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let restored = || read(process.web, "/api/v1/alerts")["data"]["alerts"].get(0).cloned();
    assert_eq!(eventually("the alert is restored", restored)["state"], "firing");
    let exported = dir.path().join("exported.yml");
    fs::write(&exported, text(&read(process.web, "/api/v1/rules/saved")["yaml"])).unwrap();
    let checked = Command::new(binary_path()).arg("check").arg(&exported).output().unwrap();
    assert!(String::from_utf8_lossy(&checked.stdout).contains("valid rules: 1"), "{checked:?}");
    silence(&process, "service=stock");
    let backup = dir.path().join("backup");
    command(&process, &["data", "backup", backup.to_str().unwrap(), "--data-dir", plan.data_dir.to_str().unwrap()]);
    assert_eq!(call(process.web, None, "/api/v1/rules/saved/remove", &json!({ "name": "Gifts" })).0, 200);
    let last = std::iter::repeat_with(next).find(|alert| alert["status"] == "resolved").unwrap();
    assert_eq!(last["startsAt"], first["startsAt"]);

    let check = || Command::new(binary_path()).args(["data", "check"]).arg(&backup).output().unwrap();
    let report = String::from_utf8(check().stdout).unwrap();
    assert!(report.contains("silences: intact; entries: 1\nsaved-rules: intact; entries: 1\n"), "{report}");
    fs::write(backup.join("silences"), "damaged").unwrap();
    assert_eq!(check().status.code(), Some(65));
}

#[test]
fn a_test_notification_bypasses_silences_resolves_and_reports_each_response() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let (refusing, _) = webhook(usize::MAX);
    let urls = [hook, refusing, reserve_address().unwrap()].map(|address| format!("http://{address}/secret-key"));
    let process = OutriggerProcess::start_accepting(&plan(dir.path(), json!({ "webhooks": urls })), DEADLINE).unwrap();
    command(&process, &["silence", "add", "alertname=~.+", "--for", "1h", "--reason", "all", "--by", "mina"]);
    let test = |body: Value| call(process.web, None, "/api/v1/alerts/test", &body);
    let (status, unknown) = test(json!({ "receiver": "chats[0]" }));
    assert!(status == 400 && unknown.to_string().contains("webhooks[0], webhooks[1]"), "{unknown}");

    let (_, response) = test(json!({}));
    assert_eq!(test(json!({ "receiver": "webhooks[1]" })).0, 429);
    let outcomes = each(&response["results"], |it| format!("{} {} {}", it["is_accepted"], it["status"], it["body"]));
    assert_eq!(outcomes, json!([r#"false 400 "odd""#, "false null null", "true 200 null"]));
    assert!(text(&response["results"][2]["reason"]).contains("refused"), "{response}");
    assert!(!response.to_string().contains("secret-key"), "{response}");
    let [firing, resolved] = [(); 2].map(|()| received.recv_timeout(DEADLINE).unwrap()["alerts"][0].take());
    assert_eq!([&firing["status"], &resolved["status"]], ["firing", "resolved"]);
    assert_eq!(firing["labels"]["alertname"], "TestNotification");
    assert_eq!(firing["fingerprint"], resolved["fingerprint"]);
}

mod suite_prometheus {
    use super::*;

    #[test]
    #[ignore = "suite prometheus"]
    fn alertmanager_gets_the_times_of_later_and_recurring_silences_and_a_test_that_expires() {
        let dir = tempfile::tempdir().unwrap();
        let (_process, manager) = alertmanager(dir.path());
        let plan = plan(dir.path(), json!({ "alertmanagers": [format!("http://{manager}")] }));
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let now = basics::Timestamp::from_seconds(std::time::UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed());
        let date = |days: u64| now.saturating_add(Duration::from_secs(days * 86_400)).to_string()[..10].to_owned();
        let add = |times: &[&str]| {
            let shared = ["silence", "add", "Fails", "--tz", "Asia/Seoul", "--reason", "backup", "--by", "mina"];
            command(&process, &[&shared, times].concat())
        };
        let nightly = add(&["--hours", "23:00-01:00", "--start", &format!("{} 12:00", date(2))]);
        add(&["--start", &format!("{} 10:00", date(9)), "--for", "30m"]);
        let copies = || {
            each(&read(manager, "/api/v2/silences"), |it| {
                let state = text(&it["status"]["state"]);
                if state == "expired" {
                    state.to_owned()
                } else {
                    format!("{} {}", text(&it["startsAt"]), text(&it["endsAt"]))
                }
            })
        };
        let night = |days| format!("{0}T14:00:00.000Z {0}T16:00:00.000Z", date(days));
        let later = format!("{0}T01:00:00.000Z {0}T01:30:00.000Z", date(9));
        wait_for(&json!([night(2), night(3), night(4), later]), copies);
        let listed = command(&process, &["silence", "list"]);
        assert!(listed.contains("every mon,tue,wed,thu,fri,sat,sun 23:00-01:00 Asia/Seoul"), "{listed}");
        command(&process, &["silence", "end", &nightly]);
        wait_for(&json!([later, "expired", "expired", "expired"]), copies);

        assert!(command(&process, &["test-notification"]).ends_with("accepted, 200 OK"));
        let test = read(manager, "/api/v2/alerts")[0].take();
        assert_eq!(test["labels"]["alertname"], "TestNotification");
        let ends = basics::Timestamp::parse_rfc3339(text(&test["endsAt"])).unwrap();
        assert!(ends > now && ends < now.saturating_add(Duration::from_secs(600)), "{test}");
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn a_silence_holds_for_a_webhook_and_in_alertmanager_until_it_is_ended() {
        let dir = tempfile::tempdir().unwrap();
        let (_process, manager) = alertmanager(dir.path());
        let (hook, received) = webhook(0);
        let rules = dir.path().join("rules.yml");
        fs::write(&rules, RULES).unwrap();
        let receivers = [manager, hook].map(|address| [format!("http://{address}")]);
        let plan =
            plan(dir.path(), json!({ "files": [rules], "alertmanagers": receivers[0], "webhooks": receivers[1] }));
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let id = silence(&process, "order_type=~gi.t");
        wait_for(&json!(["active"]), || silence_states(manager));

        // The silence outlives a kill, and is not copied again.
        process.kill().unwrap();
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let fail = |kinds: &[&str]| {
            send_errors(&process, &kinds.iter().map(|kind| (*kind, Duration::ZERO)).collect::<Vec<_>>())
        };
        let next = || {
            each(&received.recv_timeout(DEADLINE).unwrap()["alerts"], |it| text(&it["labels"]["order_type"]).to_owned())
        };
        fail(&["gift", "rush"]);
        assert_eq!(next(), json!(["rush"]));
        wait_for(&json!(["gift: suppressed", "rush: active"]), || states(manager, "order_type"));
        wait_for(&json!([]), || read(process.web, "/api/v1/silences")["silences"][0]["missing_in"].take());
        assert_eq!(silence_states(manager), json!(["active"]));
        wait_for(&json!({ "firing": 1, "pending": 0, "silenced": 1 }), || {
            read(process.web, "/api/v1/alerting")["counts"].take()
        });
        let rush = read(process.web, "/api/v1/alerting")["alerts"][0]["id"].take();
        wait_for(&json!(["sent", "sent"]), || {
            let open = read(process.web, &format!("/api/v1/alerting?open={}", text(&rush)));
            each(&open["alerts"][0]["deliveries"], |it| text(&it["state"]).to_owned())
        });
        let listed = command(&process, &["silence", "list"]);
        assert!(listed.starts_with(&format!("{id}  alertname=\"Fails\" order_type=~\"gi.t\"\n")), "{listed}");
        assert!(listed.contains("by mina: known, fix is on its way\n  alerts that match: 1"), "{listed}");

        // One that is made in the Alertmanager is listed, and holds for the webhook too.
        let matchers = json!([{ "name": "order_type", "value": "rush", "isRegex": false }]);
        let starts = "2020-01-01T00:00:00Z";
        let ends = "9999-01-01T00:00:00Z";
        let theirs = json!({ "matchers": matchers, "startsAt": starts, "endsAt": ends, "createdBy": "jun", "comment": "theirs" });
        assert_eq!(call(manager, None, "/api/v2/silences", &theirs).0, 200);
        command(&process, &["silence", "end", &id]);
        wait_for(&json!(["gift: active", "rush: suppressed"]), || states(manager, "order_type"));
        wait_for(&json!([format!("jun in alertmanagers[0] http://{manager}")]), || {
            let silences = read(process.web, "/api/v1/silences")["silences"].take();
            each(&silences, |it| format!("{} in {}", text(&it["by"]), text(&it["made_in"])))
        });
        fail(&["bulk"]);
        let message = std::iter::repeat_with(next).find(|message| message[0] == "bulk").unwrap();
        assert_eq!(message, json!(["bulk", "gift"]));
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn a_cluster_of_alertmanagers_gets_one_copy_also_after_it_was_away_and_lost_it() {
        let dir = tempfile::tempdir().unwrap();
        let managers = [(); 2].map(|()| reserve_address().unwrap());
        // Peers gossip by UDP too, and a reservation holds that port on 127.0.0.1.
        let peers = [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 2], reserve_address().unwrap().port())));
        let plan = plan(dir.path(), json!({ "alertmanagers": managers.map(|address| format!("http://{address}")) }));
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        silence(&process, "order_type=gift");
        let missing = || read(process.web, "/api/v1/silences")["silences"][0]["missing_in"].take();
        assert_eq!(missing().as_array().unwrap().len(), 2);
        let active = |manager| json!(silence_states(manager).to_string().matches("active").count());
        for _ in 0..2 {
            // Each round has new folders, so the Alertmanagers begin without silences.
            let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
            let _processes = [0, 1].map(|index| {
                let cluster =
                    [format!("--cluster.listen-address={}", peers[index]), format!("--cluster.peer={}", peers[0])];
                alertmanager_at(folders[index].path(), managers[index], &cluster)
            });
            wait_for(&json!([1, 1, []]), || json!([active(managers[0]), active(managers[1]), missing()]));
            // A second copy, such as a split cluster would leave.
            let listed = read(managers[0], "/api/v2/silences");
            let mut copy =
                listed.as_array().unwrap().iter().find(|it| it["status"]["state"] == "active").unwrap().clone();
            copy.as_object_mut().unwrap().remove("id");
            assert_eq!(call(managers[0], None, "/api/v2/silences", &copy).0, 200);
            // Any change begins a round.
            let other = silence(&process, "order_type=other");
            command(&process, &["silence", "end", &other]);
            wait_for(&json!([1, 1]), || json!(managers.map(active)));
        }
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn a_copy_that_is_edited_is_restored_and_one_that_is_refused_does_not_fail_the_alertmanager() {
        let dir = tempfile::tempdir().unwrap();
        let (_process, manager) = alertmanager(dir.path());
        let plan = plan(dir.path(), json!({ "alertmanagers": [format!("http://{manager}")] }));
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        // Alertmanager before 0.27 refuses this name of a label.
        silence(&process, "order.type=odd");
        let copies = || {
            let mut all = read(manager, "/api/v2/silences").as_array().cloned().unwrap_or_default();
            all.retain(|it| it["status"]["state"] == "active" && it["matchers"][1]["name"] == "order_type");
            json!(all)
        };
        let seen = || each(&copies(), |it| format!("{} {}", it["matchers"], it["endsAt"]));
        silence(&process, "order_type=gift");
        wait_for(&json!(1), || json!(copies().as_array().unwrap().len()));
        let original = seen();
        for (field, value) in [("/matchers/1/value", "rush"), ("/endsAt", "2200-01-01T00:00:00Z")] {
            let mut copy = copies()[0].take();
            *copy.pointer_mut(field).unwrap() = json!(value);
            assert_eq!(call(manager, None, "/api/v2/silences", &copy).0, 200);
            // Any change begins a round.
            silence(&process, "job=other");
            wait_for(&original, seen);
        }
        assert_eq!(read(process.web, "/api/v1/alerting")["receivers"][0]["failing"], false);
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn a_tenant_saves_rules_and_silences_only_its_own_alerts_in_a_shared_alertmanager() {
        let dir = tempfile::tempdir().unwrap();
        let (_process, manager) = alertmanager(dir.path());
        let [home, shop, bank] =
            ["default", "shop", "bank"].map(|name| new_token(name, "ingest,query,alerts", &[name]));
        let reader = new_token("reader", "query", &["shop"]);
        let file = dir.path().join("tokens.yaml");
        write_tokens(&file, &[&home, &shop, &bank, &reader]);
        let mut plan = plan(dir.path(), json!({ "alertmanagers": [format!("http://{manager}")] }));
        plan.more_yaml = format!("security: {{ token_file: {} }}\n", json!(file));
        let process = start_ready(&plan);
        let web = process.web;
        let rule = json!({ "name": "Fails", "signal": "logs", "q": "declined", "above": 0, "window_minutes": 60 });
        let record = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [{ "body": { "stringValue": "declined" } }] }] }] });
        for token in [&home, &shop, &bank] {
            assert_eq!(call(process.otlp_http, Some(token), "/v1/logs", &record).0, 200);
            assert_eq!(call(web, Some(token), "/api/v1/rules/saved/add", &rule).0, 200);
        }
        wait_for(&json!([": active", "bank: active", "shop: active"]), || states(manager, "outrigger_tenant"));

        let add = |token, name: &str, value: &str| {
            let body =
                json!({ "matchers": [{ "name": name, "value": value }], "for": "1h", "reason": "why", "by": "forged" });
            call(web, Some(token), "/api/v1/silences/add", &body)
        };
        assert_eq!(add(&reader, "alertname", "Fails").0, 403);
        assert_eq!(call(web, Some(&reader), "/api/v1/rules/saved/remove", &json!({ "name": "Fails" })).0, 403);
        assert_eq!(add(&shop, "outrigger_tenant", "bank").1["alerts"], 0);
        assert_eq!(add(&home, "alertname", "Fails").1["alerts"], 1);
        let id = add(&shop, "alertname", "Fails").1["id"].take();
        wait_for(&json!(["active", "active", "active"]), || silence_states(manager));
        assert_eq!(states(manager, "outrigger_tenant"), json!([": suppressed", "bank: active", "shop: suppressed"]));
        let seen = |token| call(web, Some(token), "/api/v1/alerting", &Value::Null).1;
        assert_eq!((&seen(&bank)["counts"]["firing"], &seen(&bank)["silences"]), (&json!(1), &json!([])));
        assert_eq!(each(&seen(&reader)["silences"], |it| text(&it["by"]).to_owned()), json!(["shop", "shop"]));
        assert_eq!(call(web, Some(&bank), "/api/v1/silences/end", &json!({ "id": id })).0, 404);
    }
}
