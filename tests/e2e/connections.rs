//! Idle connections do not lock out other clients, on any port; an event loop that keeps them waiting is named.

use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::prometheus::Prometheus;

/// Nearly as many as the process may have files open.
const SILENT: usize = 970;
/// Far more than a response takes, and far less than the deadlines of silent connections.
const AT_ONCE: Duration = Duration::from_secs(2);

fn response_time(at: SocketAddr, method: &str, path: &str) -> Duration {
    let started = Instant::now();
    let body: &[u8] = if method == "POST" { b"{}" } else { b"" };
    let mut connection = HttpConnection::connect(at, DEADLINE).unwrap();
    let response = connection.request(method, path, &[("content-type", "application/json")], body).unwrap();
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    started.elapsed()
}

#[test]
fn doctor_names_an_event_loop_that_stood_still() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path()).with_fast_timers();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let mut doctor = Command::new(binary_path());
    doctor.args(["doctor", "--url", &format!("http://{}", process.web)]).current_dir(dir.path());
    // A stall shows between two samples of the process's own metrics.
    let self_metrics = Prometheus::at(process.web, Some("_self"));
    eventually("the event loop has a sample", || !self_metrics.now("{__name__=~'outrigger_event_loop.*'}").is_empty());
    process.signal(Signal::STOP).unwrap();
    std::thread::sleep(Duration::from_secs(2));
    process.signal(Signal::CONT).unwrap();
    eventually("doctor names the stall", || {
        String::from_utf8_lossy(&doctor.output().unwrap().stdout).contains("the event loop `main` of outrigger stalled")
    });
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn silent_connections_to_any_port_keep_nobody_out() {
        let limit = getrlimit(Resource::Nofile);
        setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit }).unwrap();
        let dir = tempfile::tempdir().unwrap();
        let mut plan = ProcessPlan::in_dir(dir.path());
        plan.wrapper = ["sh", "-c", "ulimit -n 1024 && exec \"$0\" \"$@\""].map(str::to_owned).to_vec();
        plan.more_yaml = "memory: { budget: 256MiB }\n".to_owned();
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let resp = process.cache_resp();
        let cache = process.cache_http();
        let queue = process.queue_http();
        let web = process.web;
        let otlp = process.otlp_http;
        for port in [resp, cache, queue, web, otlp] {
            let held: Vec<TcpStream> =
                (0..SILENT).map_while(|_| TcpStream::connect_timeout(&port, AT_ONCE).ok()).collect();
            assert_eq!(held.len(), SILENT);
            for (at, method, path) in [
                (otlp, "POST", "/v1/logs"),
                (web, "GET", "/healthz"),
                (web, "GET", "/ui/"),
                (cache, "GET", "/healthz"),
                (queue, "GET", "/healthz"),
            ] {
                let took = response_time(at, method, path);
                assert!(took < AT_ONCE, "{path} at {at} took {took:?} beside silent connections to {port}");
            }
        }
        assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
    }
}
