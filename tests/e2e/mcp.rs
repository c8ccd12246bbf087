//! `/api/mcp` and `outrigger mcp`, asked by the official clients for Python and Node (`tests/real-input/mcp`).

use crate::endings::start_ready;
use crate::tokens::{new_token, write_tokens};
use serde_json::Value;
use std::io::Write;
use std::process::{Command, Stdio};
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{ProcessPlan, binary_path};
use tests::environment::real_input_dir;

#[track_caller]
fn run(command: &mut Command) {
    let output = command.stdin(Stdio::null()).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?} ended with {}:\n{printed}", output.status);
    println!("{printed}");
}

#[test]
fn an_editor_hears_what_to_do_while_no_collector_runs() {
    let mut command = Command::new(binary_path());
    command.args(["mcp", "--url", "http://127.0.0.1:1"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let lines = "no JSON\n\n{\"jsonrpc\":\"2.0\",\"method\":\"notifications/initialized\"}\n\
                 {\"jsonrpc\":\"2.0\",\"id\":\"a\",\"method\":\"tools/list\"}\n";
    child.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    let responses: Vec<Value> = serde_json::Deserializer::from_slice(&output.stdout).into_iter().flatten().collect();
    assert!(output.status.success() && responses.len() == 2, "{responses:?}");
    assert_eq!((&responses[0]["error"]["code"], &responses[1]["id"]), (&Value::from(-32700), &Value::from("a")));
    assert!(responses[1]["error"]["message"].as_str().unwrap().contains("start one with `outrigger`"), "{responses:?}");
}

mod suite_sdks {
    use super::*;

    #[test]
    #[ignore = "suite sdks"]
    fn an_agent_follows_the_responses_to_each_cause_and_sees_only_its_tenant() {
        let clients = real_input_dir().join("mcp");
        assert!(
            clients.join("prepared").is_file(),
            "the clients of MCP are not installed; run `cargo xtask test sdks`"
        );
        let dir = tempfile::tempdir().unwrap();
        let [shop, mill, bank] = ["shop", "mill", "bank"].map(|tenant| {
            let token = new_token(tenant, "ingest,query", &[tenant]);
            std::fs::write(dir.path().join(tenant), &token.secret).unwrap();
            token
        });
        let sender = new_token("sender", "ingest", &["shop"]);
        let file = dir.path().join("tokens.yaml");
        write_tokens(&file, &[&shop, &mill, &bank, &sender]);
        let mut plan = ProcessPlan::in_dir(dir.path());
        plan.more_yaml = format!("security: {{ token_file: \"{}\" }}\n", file.display());
        let process = start_ready(&plan);
        let address = process.web;

        let web = format!("http://{address}");
        let otlp = format!("http://{}", process.otlp_http);
        let lasting = ["--incident", "slow-tenant", "--incident", "memory-leak", "--incident", "poison-message"];
        for (tenant, incidents) in [("mill", &lasting[..]), ("shop", &[])] {
            let mut demo = Command::new(binary_path());
            demo.args(["demo", "--once", "--seed", "7", "--rate", "2", "--otlp", &otlp, "--url", &web]);
            run(demo.args(incidents).arg("--token-file").arg(dir.path().join(tenant)));
        }
        let mut python = Command::new(clients.join("venv/bin/python"));
        run(python.arg(clients.join("agent.py")).args([&web, &otlp]).arg(binary_path()).arg(dir.path()));
        run(Command::new("node").arg(clients.join("editors.mjs")).arg(&web).arg(binary_path()).arg(dir.path()));

        let status = |method: &str, secret: &str, origin: &str| {
            let bearer = format!("Bearer {secret}");
            let headers = [("content-type", "application/json"), ("authorization", &bearer), ("origin", origin)];
            let body = br#"{"jsonrpc":"2.0","id":1,"method":"tools/call","params":{"name":"search"}}"#;
            let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
            connection.request(method, "/api/mcp", &headers, body).unwrap().status
        };
        assert_eq!(status("POST", &shop.secret, &web), 200);
        assert_eq!(status("GET", &shop.secret, &web), 405);
        assert_eq!(status("POST", "otr_unknown", &web), 401);
        assert_eq!(status("POST", &sender.secret, &web), 403);
        assert_eq!(status("POST", &shop.secret, "http://elsewhere.example"), 403);
        assert!(!process.printed().contains("rmcp"), "the SDK logs each request:\n{}", process.printed());
    }
}
