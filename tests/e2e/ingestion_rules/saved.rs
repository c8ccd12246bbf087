//! Ingestion rules that tenants save through the API.

use super::*;
use crate::tokens::{Token, new_token, write_tokens};
use tests::environment::repository;

const SAVED: &str = "/api/v1/ingest/rules/saved";
const DROP_NOISE: &str = "rules: [{ name: noise, query: heartbeat, steps: [drop] }]";

/// Sends a POST, or a GET if the body is null.
fn call(process: &OutriggerProcess, token: &Token, path: &str, body: &Value) -> (u16, Value) {
    let bearer = format!("Bearer {}", token.secret);
    let headers = [("content-type", "application/json"), ("authorization", &bearer)];
    let (method, body) = if body.is_null() { ("GET", String::new()) } else { ("POST", body.to_string()) };
    let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
    let response = connection.request(method, path, &headers, body.as_bytes()).unwrap();
    (response.status, response.json().unwrap())
}

fn save(process: &OutriggerProcess, body: &Value) -> HttpResponse {
    post(process, &format!("{SAVED}/add"), &body.to_string())
}

fn since_startup(process: &OutriggerProcess) -> Value {
    balanced(process);
    let accounts = read(process, "/api/v1/ingest")["accounts"].take();
    let is_wanted = |account: &&Value| account["tenant"] == "default" && account["signal"] == "logs";
    accounts.as_array().unwrap().iter().find(is_wanted).unwrap()["since_startup"].clone()
}

#[test]
fn a_previewed_rule_is_saved_changed_and_removed_without_a_file_and_survives_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path());
    let lines = ["heartbeat", "heartbeat", "heartbeat", "paid"].map(String::from);
    let process = start_ready(&plan);
    send_lines(&process, "first", &lines);
    found(&process, "*", 4);
    let draft = json!({ "rules": DROP_NOISE });
    let preview = post(&process, "/api/v1/ingest/preview", &draft.to_string()).json().unwrap();
    assert_eq!(preview["shares"], json!([{ "signal": "logs", "stored": 4, "dropped": 3 }]));

    let id = save(&process, &draft).json().unwrap()["id"].take();
    assert!(save(&process, &draft).text().contains("already exists"));
    send_lines(&process, "second", &lines);
    found(&process, "service=second", 1);
    assert!(process.printed().contains("ingestion rules saved"), "{}", process.printed());

    process.kill().unwrap();
    let process = start_ready(&plan);
    send_lines(&process, "third", &lines);
    found(&process, "service=third", 1);
    assert_eq!(since_startup(&process), json!({ "received": 4, "stored": 1, "rejected": 0, "dropped": 3 }));

    let change = json!({ "rules": DROP_NOISE.replace("heartbeat", "paid"), "replaces": id });
    let id = save(&process, &change).json().unwrap()["id"].take();
    assert_eq!(save(&process, &change).status, 404, "a colleague who saw the first version changes nothing");
    send_lines(&process, "fourth", &lines);
    found(&process, "service=fourth", 3);
    assert_eq!(post(&process, &format!("{SAVED}/remove"), &json!({ "id": id }).to_string()).status, 200);
    send_lines(&process, "fifth", &lines);
    found(&process, "service=fifth", 4);
    assert_eq!(read(&process, SAVED)["saved"], json!([]));
    stopped_cleanly(process);
}

#[test]
fn saved_rules_run_after_those_of_the_file_and_the_sample_of_their_format_opens() {
    let dir = tempfile::tempdir().unwrap();
    let data = ProcessPlan::in_dir(dir.path()).data_dir;
    fs::create_dir_all(&data).unwrap();
    fs::copy(repository().join("tests/formats/ingestion-rules-1/ingestion-rules"), data.join("ingestion-rules"))
        .unwrap();
    let process = start(dir.path(), "rules: [{ name: mark, query: ping, steps: [{ set: { kind: heartbeat } }] }]", "");
    assert_eq!(read(&process, SAVED)["saved"][0]["rules"], DROP_NOISE);
    send_lines(&process, "shop", &["ping", "paid"].map(String::from));
    assert_eq!(found(&process, "*", 1)[0]["body"], "paid");
    assert!(save(&process, &json!({ "rules": DROP_NOISE.replace("noise", "mark") })).text().contains("already exists"));
    stopped_cleanly(process);
}

#[test]
fn only_an_admin_saves_rules_and_they_apply_to_one_tenant() {
    let dir = tempfile::tempdir().unwrap();
    let admin = new_token("admin", "ingest,query,admin", &["shop"]);
    let member = new_token("member", "query,edit,alerts", &["shop"]);
    let stranger = new_token("stranger", "ingest,query,admin", &["bank"]);
    let file = dir.path().join("tokens.yaml");
    write_tokens(&file, &[&admin, &member, &stranger]);
    let more_yaml = format!("security: {{ token_file: {} }}\n", json!(file));
    let process = start_ready(&ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir.path()) });
    let add = format!("{SAVED}/add");
    assert_eq!(call(&process, &member, &add, &json!({ "rules": DROP_NOISE })).0, 403);
    let of_two_tenants = DROP_NOISE.replace("steps", "tenants: [shop, bank], steps");
    let never_matching = DROP_NOISE.replace("heartbeat", "level=error level=info");
    for refused in [&of_two_tenants, &never_matching, "rules: []", "rules: ["] {
        assert_eq!(call(&process, &admin, &add, &json!({ "rules": refused })).0, 400, "{refused}");
    }
    let (_, saved) = call(&process, &admin, &add, &json!({ "rules": DROP_NOISE }));
    assert_eq!(saved["by"], "admin");
    assert_eq!(call(&process, &stranger, &format!("{SAVED}/remove"), &json!({ "id": saved["id"] })).0, 404);
    assert_eq!(call(&process, &stranger, SAVED, &Value::Null).1["saved"], json!([]));
    let listed = json!({ "tenant": "shop", "may_change": false, "saved": [saved] });
    assert_eq!(call(&process, &member, SAVED, &Value::Null).1, listed);

    let records = ["heartbeat", "paid"].map(|line| json!({ "body": { "stringValue": line } }));
    let logs = json!({ "resourceLogs": [{ "resource": resource("web"), "scopeLogs": [{ "logRecords": records }] }] });
    for (token, kept) in [(&admin, 1), (&stranger, 2)] {
        assert_eq!(call(&process, token, "/v1/logs", &logs).0, 200);
        eventually("the records are stored", || {
            let response = call(&process, token, "/api/v1/logs/search", &Value::Null).1;
            if response["records"].as_array().unwrap().len() == kept { Ok(()) } else { Err(response.to_string()) }
        });
    }
    let offered = call(&process, &stranger, "/api/v1/ingest/usage", &Value::Null).1["services"][0]["rule"].take();
    assert!(offered.as_str().unwrap().contains("tenants: ['bank']"), "{offered}");
    assert_eq!(call(&process, &stranger, &add, &json!({ "rules": offered })).0, 200);
    assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
}

#[test]
fn the_preview_of_a_changed_share_counts_the_records_that_arrive_and_not_the_stored_sample() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&ProcessPlan::in_dir(dir.path()));
    let keep = |share: &str| json!({ "rules": DROP_NOISE.replace("drop", &format!("{{ keep: {share} }}")) });
    assert_eq!(save(&process, &keep("10%")).status, 200);
    let record = |number: u32| json!({ "body": { "stringValue": "heartbeat" }, "traceId": format!("{number:032x}") });
    let records: Vec<Value> = (1..=4_000).map(record).collect();
    let logs = json!({ "resourceLogs": [{ "resource": resource("web"), "scopeLogs": [{ "logRecords": records }] }] });
    assert_eq!(post(&process, "/v1/logs", &logs.to_string()).status, 200);
    balanced(&process);
    for (share, want) in [("20%", 0.8), ("5%", 0.95)] {
        let shares =
            post(&process, "/api/v1/ingest/preview", &keep(share).to_string()).json().unwrap()["shares"].take();
        let arrived = shares[0]["stored"].as_f64().unwrap();
        let dropped = shares[0]["dropped"].as_f64().unwrap();
        assert!((arrived - 4_000.0).abs() < 600.0 && (dropped / arrived - want).abs() < 0.07, "{share}: {shares}");
    }
    stopped_cleanly(process);
}

#[test]
fn saved_rules_reach_neither_the_audit_records_nor_unlimited_memory() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&ProcessPlan::in_dir(dir.path()));
    let headers = [("content-type", "application/json"), ("x-scope-orgid", "_self")];
    let body = json!({ "rules": DROP_NOISE }).to_string();
    let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
    let response = connection.request("POST", &format!("{SAVED}/add"), &headers, body.as_bytes()).unwrap();
    assert!(response.status == 403 && response.text().contains("audit records"), "{}", response.text());

    // Each expression is estimated at a little over 256 KiB.
    let steps = vec!["{ parse: 'regex /(?<a>x)/' }"; 70].join(", ");
    let costly = |name: &str| json!({ "rules": format!("rules: [{{ name: {name}, query: x, steps: [{steps}] }}]") });
    assert_eq!(save(&process, &costly("first")).status, 200);
    let refusal = save(&process, &costly("second")).json().unwrap()["error"].take();
    assert_eq!(refusal["wording"]["code"], "ingestion.saved_regexes_too_large");
    assert!(refusal["wording"]["ko"].as_str().unwrap().contains("32 MiB까지"), "{refusal}");
    assert_eq!(read(&process, SAVED)["saved"].as_array().unwrap().len(), 1);
    stopped_cleanly(process);
}
