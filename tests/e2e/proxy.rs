//! Outgoing requests through a real tinyproxy.
//!
//! Loopback addresses are never proxied, so the tests use host names, which nss_wrapper resolves from a file. When two
//! threads make the first lookups of a process at once, nss_wrapper 1.1.12 can lose a name for good. So each process
//! has one destination.

use crate::forward::send;
use serde_json::json;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually, reserve_address};
use tests::certificates::Authority;
use tests::environment::require_program;
use tests::real_input::ExternalProcess;

const HOSTS: &str = "127.0.0.1 proxy.test\n127.0.0.1 central.test\n127.0.0.1 direct.test\n1.2.3.4 public.test\n";
/// The proxy's password, with one character percent-encoded.
const PASSWORD: &str = "open%2Dsesame";
const ALLOWED_HOSTS: &str = "security: { allowed_hosts: [central.test, direct.test] }\n";

struct Proxy {
    process: ExternalProcess,
    /// The variables that make a program resolve [`HOSTS`].
    resolver: [String; 2],
    dir: tempfile::TempDir,
}

impl Proxy {
    fn start() -> Proxy {
        require_program("tinyproxy");
        let dir = tempfile::tempdir().unwrap();
        let address = reserve_address().unwrap();
        let [hosts, config] = ["hosts", "tinyproxy.conf"].map(|name| dir.path().join(name));
        fs::write(&hosts, HOSTS).unwrap();
        // `Bind` keeps its outgoing connections on this machine.
        let settings = "Listen 127.0.0.1\nBind 127.0.0.1\nBasicAuth me open-sesame\nLogLevel Connect";
        fs::write(&config, format!("Port {}\n{settings}\n", address.port())).unwrap();
        let resolver = ["LD_PRELOAD=libnss_wrapper.so".to_owned(), format!("NSS_WRAPPER_HOSTS={}", hosts.display())];
        let mut command = Command::new("env");
        command.args(&resolver).args(["tinyproxy", "-d", "-c"]).arg(config);
        Proxy { process: ExternalProcess::start("tinyproxy", command, address, dir.path()), resolver, dir }
    }

    fn variable(&self, name: &str, password: &str) -> String {
        format!("{name}=http://me:{password}@proxy.test:{}", self.process.address.port())
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("tinyproxy.log")).unwrap()
    }

    fn new_dir(&self) -> PathBuf {
        tempfile::tempdir_in(&self.dir).unwrap().keep()
    }

    /// Starts a collector that receives forwarded requests.
    fn central(&self, otlp_http: Option<SocketAddr>, yaml: &str) -> OutriggerProcess {
        let more_yaml = format!("{ALLOWED_HOSTS}{yaml}");
        OutriggerProcess::start(&ProcessPlan { more_yaml, otlp_http, ..ProcessPlan::in_dir(&self.new_dir()) }).unwrap()
    }

    /// Starts a process with these variables and forwarding destinations, and sends it a record.
    fn edge(&self, variables: &[String], forward: &serde_json::Value) -> OutriggerProcess {
        // The process's own logs follow after about a second, and would count as further requests.
        let mut forward = forward.clone();
        for destination in forward.as_array_mut().unwrap() {
            destination["tenants"] = json!(["default"]);
        }
        let plan = ProcessPlan {
            wrapper: [&["env".to_owned()][..], &self.resolver, variables].concat(),
            collector_yaml: format!("  forward: {forward}\n"),
            ..ProcessPlan::in_dir(&self.new_dir())
        };
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        send(&process, 0);
        process
    }
}

#[track_caller]
fn wait_for_text(want: &str, read: impl Fn() -> String) -> String {
    eventually(want, || {
        let text = read();
        if text.contains(want) { Ok(text) } else { Err(text) }
    })
}

#[track_caller]
fn wait_forwarded(edge: &OutriggerProcess, destination: &str) {
    // Only the record counts. The empty request of `start_accepting` is not stored, and so not forwarded.
    let sample = format!("{{destination=\"{destination}\",signal=\"logs\",outcome=\"sent\"}} 1\n");
    wait_for_text(&sample, || get(edge.web, "/metrics", DEADLINE).unwrap().text());
}

fn forward_status(edge: &OutriggerProcess) -> String {
    get(edge.web, "/api/v1/forward", DEADLINE).unwrap().text()
}

#[test]
#[ignore = "suite proxy"]
fn https_is_forwarded_through_a_tunnel() {
    let proxy = Proxy::start();
    let authority = Authority::new(proxy.dir.path());
    authority.issue("central", "DNS:central.test");
    let [certificate, key, ca] = ["central.pem", "central.key", "authority.pem"].map(|file| authority.path(file));
    let central = proxy.central(None, &format!("tls: {{ certificate_file: {certificate}, key_file: {key} }}\n"));
    let host = format!("central.test:{}", central.otlp_http.port());
    let forward = json!([{ "name": "central", "endpoint": format!("https://{host}"), "ca_file": ca }]);
    wait_forwarded(&proxy.edge(&[proxy.variable("HTTPS_PROXY", PASSWORD)], &forward), "central");
    wait_for_text(&format!("CONNECT {host}"), || proxy.log());
}

#[test]
#[ignore = "suite proxy"]
fn plain_http_is_proxied_except_for_no_proxy_and_loopback_and_waits_out_an_outage() {
    let proxy = Proxy::start();
    let address = reserve_address().unwrap();
    let hosts = [("central", "central.test"), ("direct", "direct.test"), ("local", "127.0.0.1")];
    let variables = [proxy.variable("http_proxy", PASSWORD), "NO_PROXY=direct.test".to_owned()];
    let edges = hosts.map(|(name, host)| {
        let endpoint = format!("http://{host}:{}", address.port());
        proxy.edge(&variables, &json!([{ "name": name, "endpoint": endpoint }]))
    });
    wait_for_text("500 Internal Server Error", || forward_status(&edges[0]));
    let _central = proxy.central(Some(address), "");
    for ((name, host), edge) in hosts.into_iter().zip(&edges) {
        wait_forwarded(edge, name);
        assert_eq!(proxy.log().contains(&format!("POST http://{host}")), name == "central");
    }
}

#[test]
#[ignore = "suite proxy"]
fn a_wrong_or_invalid_proxy_password_is_reported_and_never_shown() {
    let proxy = Proxy::start();
    let forward = json!([{ "name": "central", "endpoint": "https://central.test:1" }]);
    for (password, want) in [("shut-sesame", "the proxy in ALL_PROXY"), ("a/sesame", "ALL_PROXY must have the form")] {
        let variables = [proxy.variable("ALL_PROXY", password)];
        let edge = proxy.edge(&variables, &forward);
        let status = wait_for_text(want, || forward_status(&edge));
        let mut command = Command::new("env");
        command.args(&proxy.resolver).args(["HTTPS_PROXY=", "https_proxy="]).args(variables).arg(binary_path());
        let output = command.args(["ready", "--url", "https://central.test:1"]).output().unwrap();
        for text in [status, wait_for_text(want, || edge.printed()), String::from_utf8(output.stderr).unwrap()] {
            assert!(text.contains(want) && !text.contains("sesame"), "{text}");
        }
    }
}

#[test]
#[ignore = "suite proxy"]
fn only_allowed_webhook_addresses_reach_the_proxy() {
    let proxy = Proxy::start();
    let edge = proxy.edge(&[proxy.variable("ALL_PROXY", PASSWORD)], &json!([]));
    let request = |method: &str, path: &str, body: serde_json::Value| {
        let mut connection = HttpConnection::connect(edge.queue_http(), DEADLINE).unwrap();
        let path = format!("/api/v1/queue/topics/orders/{path}");
        connection.request(method, &path, &[], body.to_string().as_bytes()).unwrap().status
    };
    let subscribe =
        |name: &str, url: &str| request("PUT", &format!("subscriptions/{name}"), json!({ "push": { "url": url } }));
    assert!(request("POST", "messages", json!(1)) < 300);
    assert_eq!(subscribe("numeric", "http://0xa.1/"), 400);
    for scheme in ["http", "https"] {
        let name = format!("{scheme}-private");
        assert_eq!(subscribe(&name, &format!("{scheme}://central.test/")), 200);
        wait_for_text("are refused", || edge.printed().lines().filter(|line| line.contains(&name)).collect());
        assert_eq!(subscribe(scheme, &format!("{scheme}://me:secret@public.test/hook")), 200);
    }
    wait_for_text("POST http://1.2.3.4/hook", || proxy.log());
    let log = wait_for_text("CONNECT public.test:443", || proxy.log());
    assert!(!log.contains("central.test"), "{log}");
}
