//! The tokens of `outrigger token init`: each does what its role needs, and only `admin` deletes anything.

use crate::cache::RespClient;
use crate::endings::start_ready;
use serde_json::json;
use std::fs;
use std::path::Path;
use std::process::{Command, Output};
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{ProcessPlan, binary_path};

fn init(dir: &Path) -> Output {
    Command::new(binary_path()).args(["token", "init"]).arg(dir).output().unwrap()
}

#[test]
fn each_role_can_do_what_it_needs_and_no_more() {
    let dir = tempfile::tempdir().unwrap();
    let secrets = dir.path().join("secrets");
    assert!(init(&secrets).status.success());
    let more_yaml = format!("security: {{ token_file: \"{}\" }}\n", secrets.join("tokens.yaml").display());
    let process = start_ready(&ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir.path()) });
    let token = |role: &str| fs::read_to_string(secrets.join(format!("{role}.token"))).unwrap();
    let panel = json!({ "title": "Errors", "language": "logs", "kind": "patterns", "query": "level>=error" });
    let board = json!({ "name": "Checkout" });
    let web = process.web;
    // `admin` comes last, so the others try to change what exists.
    for (address, method, path, body, allowed) in [
        (process.otlp_http, "POST", "/v1/logs", json!({}), "app agent bridge admin"),
        (process.queue_http(), "POST", "/api/v1/queue/topics/orders/messages", json!({}), "app admin"),
        (web, "GET", "/api/v1/logs/search", json!({}), "grafana admin"),
        (web, "POST", "/api/v1/dashboards/pin", json!({ "name": "Checkout", "panel": panel }), "admin"),
        (web, "GET", "/api/v1/dashboards/show?name=Checkout", json!({}), "grafana admin"),
        (web, "POST", "/api/v1/dashboards/copy", json!({ "name": "Checkout", "to": "Copy" }), "admin"),
        (web, "POST", "/api/v1/dashboards/apply", json!({ "yaml": "name: Empty" }), "admin"),
        (web, "POST", "/api/v1/dashboards/remove", board, "admin"),
        (web, "POST", "/api/v1/views", json!({ "name": "Errors", "path": "/ui/logs" }), "admin"),
        (web, "GET", "/api/v1/views", json!({}), "grafana admin"),
        (web, "DELETE", "/api/v1/views?name=Errors", json!({}), "admin"),
        (web, "POST", "/api/v1/logs/delete", json!({ "q": "*" }), "admin"),
        (web, "POST", "/api/v1/expiry/confirm", json!({}), "admin"),
    ] {
        for role in ["app", "agent", "bridge", "grafana", "admin"] {
            let bearer = format!("Bearer {}", token(role));
            let headers = [("content-type", "application/json"), ("authorization", &bearer)];
            let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
            let body = if method == "POST" { body.to_string() } else { String::new() };
            let response = connection.request(method, path, &headers, body.as_bytes()).unwrap();
            let wanted = if allowed.split(' ').any(|name| name == role) { 200..300 } else { 403..404 };
            assert!(wanted.contains(&response.status), "{role}: {method} {path}: {}", response.text());
        }
    }
    for (role, is_allowed) in [("app", true), ("agent", false), ("grafana", false)] {
        let told = RespClient::to(process.cache_resp()).say(&format!("auth {}", token(role)));
        assert_eq!(told == "OK", is_allowed, "{role}: {told}");
    }
}

#[test]
fn a_second_run_replaces_no_token_and_a_shared_folder_gets_none() {
    let dir = tempfile::tempdir().unwrap();
    let secrets = dir.path().join("secrets");
    assert!(init(&secrets).status.success());
    let contents = || ["admin.token", "tokens.yaml"].map(|name| fs::read(secrets.join(name)).unwrap());
    let first = contents();
    assert!(init(&secrets).status.success());
    assert_eq!(contents(), first);

    fs::set_permissions(dir.path(), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let refused = init(dir.path());
    assert!(String::from_utf8_lossy(&refused.stderr).contains("other users can read this folder"), "{refused:?}");
    assert!(!dir.path().join("admin.token").exists());
}
