//! Metrics through the real program: sent, killed, restored from a backup, and scraped by a real Prometheus' rules of text.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};
use testkit::http_client::{self, HttpConnection};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};

fn start(dir: &Path) -> OutriggerProcess {
    OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir), DEADLINE).unwrap()
}

/// Sends a step of a counter.
fn send(process: &OutriggerProcess, orders: u64) {
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos();
    let body = format!(
        "{{\"resourceMetrics\":[{{\"resource\":{{\"attributes\":[{{\"key\":\"service.name\",\"value\":{{\"stringValue\":\"shop\"}}}}]}},\
         \"scopeMetrics\":[{{\"metrics\":[{{\"name\":\"orders\",\"description\":\"Orders \\\"so far\\\"\",\"sum\":{{\
         \"aggregationTemporality\":1,\"isMonotonic\":true,\"dataPoints\":[{{\"asInt\":\"{orders}\",\"timeUnixNano\":\"{nanos}\"}}]}}}}]}}]}}]}}"
    );
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    let response = connection.request("POST", "/v1/metrics", &headers, body.as_bytes()).unwrap();
    assert_eq!((response.status, &*response.text()), (200, "{}"));
}

/// Waits until the counter is served with this value, and returns the whole page.
fn see(process: &OutriggerProcess, orders: u64) -> String {
    let sample = format!("orders_total{{job=\"shop\"}} {orders}\n");
    eventually(&format!("the page has {sample}"), || {
        let text = http_client::get(process.web, "/metrics/fleet", DEADLINE).unwrap().text();
        if text.contains(&sample) { Ok(text) } else { Err(text) }
    })
}

#[test]
fn sums_go_on_after_a_kill_and_from_a_backup() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path());
    send(&process, 3);
    see(&process, 3);
    process.kill().unwrap();

    let process = start(dir.path());
    see(&process, 3);
    send(&process, 4);
    let backup = dir.path().join("copy");
    let url = format!("http://{}", process.web);
    let plan = ProcessPlan::in_dir(dir.path());
    let mut command = Command::new(binary_path());
    command.args(["data", "backup"]).arg(&backup).arg("--data-dir").arg(&plan.data_dir).args(["--url", &url]);
    let made = command.output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    assert!(String::from_utf8_lossy(&made.stdout).contains("telemetry, the queue"), "what it holds is named");
    send(&process, 100);
    see(&process, 107);
    process.terminate(DEADLINE).unwrap();

    let restored = tempfile::tempdir().unwrap();
    std::fs::rename(&backup, &ProcessPlan::in_dir(restored.path()).data_dir).unwrap();
    let process = start(restored.path());
    see(&process, 7);
    send(&process, 1);
    see(&process, 8);
    process.terminate(DEADLINE).unwrap();
}

mod suite_prometheus {
    use super::*;

    /// `promtool` comes with Debian's Prometheus and reads what that reads.
    #[test]
    #[ignore = "suite prometheus"]
    fn promtool_can_read_the_page() {
        let dir = tempfile::tempdir().unwrap();
        let process = start(dir.path());
        send(&process, 3);
        let text = see(&process, 3);
        let mut promtool = Command::new("promtool");
        promtool.args(["check", "metrics"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut promtool = promtool.spawn().expect("`cargo xtask test prometheus` installs promtool with Prometheus");
        promtool.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
        let read = promtool.wait_with_output().unwrap();
        let told = format!("{}{}", String::from_utf8_lossy(&read.stdout), String::from_utf8_lossy(&read.stderr));
        assert!(!told.contains("error while linting"), "{told}\n{text}");
        process.terminate(DEADLINE).unwrap();
    }
}
