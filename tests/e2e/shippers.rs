//! Real programs deliver, unmodified: syslog daemons, proxies, exporters, and client libraries (tests/real-input/shippers).

use crate::endings::{all_spans, balanced, balanced_spans, start_ready, stopped_cleanly};
use crate::ways_in::{TRACE, exporter, found, now, replace, start, syslog_addresses};
use basics::Timestamp;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use testkit::http_client::get;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually, real_input_dir, reserve_address};
use tests::certificates::Authority;
use tests::environment::repository;
use tests::prometheus::Prometheus;
use tests::real_input::ExternalProcess;

const UDP_AND_TCP: &str =
    "syslog: [{ protocol: udp, listen: '127.0.0.1:0' }, { protocol: tcp, listen: '127.0.0.1:0' }]";

fn source(name: &str) -> PathBuf {
    repository().join("tests/real-input/shippers").join(name)
}

/// Copies a configuration into the folder, with each `@NAME@` replaced.
fn configured(dir: &Path, name: &str, values: &[(&str, &dyn ToString)]) -> PathBuf {
    let text = fs::read_to_string(source(name)).unwrap().replace("@DIR@", dir.to_str().unwrap());
    let text = values.iter().fold(text, |text, (name, value)| text.replace(&format!("@{name}@"), &value.to_string()));
    fs::write(dir.join(name), text).unwrap();
    dir.join(name)
}

fn unpacked(path: &str) -> PathBuf {
    real_input_dir().join("debian").join(path)
}

#[track_caller]
fn run(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(
        output.status.success() && output.stderr.is_empty(),
        "{}",
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
    );
}

/// Waits for the records of a query, and checks that their times are within a span.
#[track_caller]
fn check_found(process: &OutriggerProcess, query: &str, count: usize, times: (Timestamp, Timestamp)) {
    let (from, to) = times;
    for record in found(process, query, count) {
        let time = Timestamp::parse_rfc3339(record["time"].as_str().unwrap()).unwrap();
        assert!((from.saturating_sub(Duration::from_secs(1))..=to).contains(&time), "{query}: {record}");
    }
}

/// Starts a relay that sends each message on in `ways` ways: over UDP, TCP and TLS, in both formats, and as a document.
fn check_relay(name: &'static str, ways: usize, command: impl FnOnce(&Path, PathBuf) -> Command) {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new(dir.path());
    authority.issue("server", "IP:127.0.0.1");
    // The section `tls` applies to all ports, so the listener for TLS is another collector's.
    let secure_dir = tempfile::tempdir().unwrap();
    let secure_plan = ProcessPlan {
        collector_yaml: "  syslog: [{ protocol: tls, listen: '127.0.0.1:0' }]\n".into(),
        ..ProcessPlan::in_dir(secure_dir.path())
    };
    let more_yaml = format!(
        "tls: {{ certificate_file: {}, key_file: {} }}\n",
        authority.path("server.pem"),
        authority.path("server.key")
    );
    let secure = OutriggerProcess::start(&ProcessPlan { more_yaml, ..secure_plan }).unwrap();
    let process = start(dir.path(), UDP_AND_TCP);
    let input = reserve_address().unwrap();
    let ports = [syslog_addresses(&process), syslog_addresses(&secure)].concat();
    let [udp, tcp, tls, http, input_port] =
        [ports[0], ports[1], ports[2], process.otlp_http, input].map(|address| address.port());
    let values: [(&str, &dyn ToString); 5] =
        [("INPUT", &input_port), ("UDP", &udp), ("TCP", &tcp), ("TLS", &tls), ("HTTP", &http)];
    let mut command = command(dir.path(), configured(dir.path(), &format!("{name}.conf"), &values));
    command.env("TZ", "UTC");
    let relay = ExternalProcess::start(name, command, input, dir.path());

    let time = now().saturating_sub(Duration::from_secs(600));
    let text = format!("payment failed trace_id={TRACE}\njava.io.IOException: no card\n\tat a.Pay(Pay.java:1)");
    let message =
        format!("<11>1 {time:.22}Z web-1 cart 7 - [a@1 x=\"1\" http.status=\"500\"] {text}", time = time.to_string());
    write!(TcpStream::connect(input).unwrap(), "{} {message}", message.len()).unwrap();
    let query = format!("level=error trace_id={TRACE} exception.type=java.io.IOException");
    check_found(&process, &query, ways, (time, time));
    // rsyslog's own template for documents names no program.
    found(&process, "service=cart host.name=web-1", ways - usize::from(name == "rsyslog"));
    found(&process, "\"a@1.http.status\"=500", 2);
    let ca = authority.path("authority.pem");
    let search =
        ["logs", &format!("service=cart {query}"), "--url", &format!("https://{}", secure.web), "--ca-file", &ca];
    eventually("the message has arrived over TLS", || {
        let output = Command::new(testkit::outrigger_process::binary_path()).args(search).output().unwrap();
        String::from_utf8_lossy(&output.stdout).contains("payment failed")
    });
    relay.stop();
    assert_eq!(balanced(&process).stored, ways as u64);
    stopped_cleanly(process);
}

#[test]
#[ignore = "suite shippers"]
fn rsyslog_delivers() {
    check_relay("rsyslog", 5, |dir, config| {
        let mut command = Command::new(unpacked("usr/sbin/rsyslogd"));
        let modules = unpacked(&format!("usr/lib/{}-linux-gnu/rsyslog/", std::env::consts::ARCH));
        command.arg("-n").arg("-M").arg(modules).arg("-f").arg(config).arg("-i").arg(dir.join("pid"));
        command
    });
}

#[test]
#[ignore = "suite shippers"]
fn syslog_ng_delivers() {
    check_relay("syslog-ng", 5, |dir, config| {
        let mut command = Command::new(unpacked("usr/sbin/syslog-ng"));
        let modules = unpacked("usr/lib/syslog-ng")
            .read_dir()
            .unwrap()
            .map(|entry| entry.unwrap().path())
            .find(|path| path.is_dir());
        command.env(
            "LD_LIBRARY_PATH",
            format!(
                "{}:{}",
                unpacked("usr/lib/syslog-ng").display(),
                std::env::var("LD_LIBRARY_PATH").unwrap_or_default()
            ),
        );
        command
            .args(["--foreground", "--no-caps", "--stderr", "--module-path"])
            .arg(modules.unwrap())
            .arg("--cfgfile")
            .arg(config);
        for (option, file) in [("--persist-file", "persist"), ("--pidfile", "pid"), ("--control", "control")] {
            command.arg(option).arg(dir.join(file));
        }
        command
    });
}

#[test]
#[ignore = "suite shippers"]
fn nginx_and_haproxy_log_their_requests() {
    let dir = tempfile::tempdir().unwrap();
    let begun = now();
    let process = start(dir.path(), UDP_AND_TCP);
    let [udp, tcp] = syslog_addresses(&process)[..] else { panic!("two listeners") };
    let [nginx, haproxy, nothing] = [(); 3].map(|()| reserve_address().unwrap());
    let values: [(&str, &dyn ToString); 5] =
        [("UDP", &udp), ("TCP", &tcp), ("NGINX", &nginx), ("HAPROXY", &haproxy), ("NOTHING", &nothing)];
    let mut command = Command::new("nginx");
    command.args(["-e", "stderr", "-c"]).arg(configured(dir.path(), "nginx.conf", &values)).env("TZ", "Asia/Seoul");
    let _nginx = ExternalProcess::start("nginx", command, nginx, dir.path());
    let mut command = Command::new("haproxy");
    command.arg("-f").arg(configured(dir.path(), "haproxy.cfg", &values)).env("TZ", "America/Los_Angeles");
    let _haproxy = ExternalProcess::start("haproxy", command, haproxy, dir.path());

    assert_eq!(["/", "/pay?order=7"].map(|path| get(haproxy, path, DEADLINE).unwrap().status), [200, 502]);
    // HAProxy logs a request after it has responded.
    found(&process, "service=haproxy status>=500", 2);
    let span = (begun, now());
    check_found(&process, "service=nginx status>=500 level=error path=\"/pay\"", 1, span);
    check_found(&process, "service=nginx level=error \"connect() failed\"", 1, span);
    check_found(&process, "service=haproxy status>=500 level=error backend=web", 2, span);
    check_found(&process, "status=200 level=info", 3, span);

    let mut send = Command::new(testkit::outrigger_process::binary_path());
    run(send.args(["send", "--service", "file", "--url", &process.web.to_string()]).arg(dir.path().join("access.log")));
    check_found(&process, "service=file status>=500 level=error", 1, span);
    stopped_cleanly(process);
}

#[test]
#[ignore = "suite shippers"]
fn client_libraries_deliver() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start(dir.path(), UDP_AND_TCP);
    let begun = now();
    let installed = real_input_dir().join("shippers");
    let web = format!("http://{}", process.web);
    let otlp = format!("http://{}", process.otlp_http);
    let syslog: Vec<String> = syslog_addresses(&process).iter().map(|address| address.port().to_string()).collect();
    run(Command::new(installed.join("venv/bin/python"))
        .arg(source("clients.py"))
        .args([&web, &otlp, TRACE])
        .args(syslog));
    run(Command::new("node")
        .arg(source("clients.cjs"))
        .args([&web, &otlp, TRACE])
        .env("NODE_PATH", installed.join("node_modules")));
    let class_path = format!("{}/*:{}", installed.join("lib").display(), source("java").display());
    run(Command::new("java")
        .args(["-cp", &class_path, &format!("-Dloki={web}")])
        .arg(source("java/Clients.java"))
        .args([&otlp, TRACE])
        .env_remove("JAVA_TOOL_OPTIONS"));

    let services =
        "python-loki elasticsearch-py opensearch-py winston-loki winston-loki-json pino-loki winston-es pino-es loki4j";
    for service in services.split(' ') {
        check_found(
            &process,
            &format!("service={service} level=error trace_id={TRACE} \"payment failed\""),
            1,
            (begun, now()),
        );
    }
    found(&process, "service=elasticsearch-py level=info single", 1);
    found(&process, "service=loki4j exception.type=java.lang.IllegalStateException", 1);
    found(&process, &format!("service=syslog level=error trace_id={TRACE} exception.type=KeyError"), 2);

    balanced_spans(&process);
    let spans = all_spans(&mut process);
    let shown = |span: &Value| format!("{} {} {} {}", span["service"], span["name"], span["kind"], span["status"]);
    let mut shown: Vec<String> = spans.iter().map(shown).collect();
    shown.sort();
    assert_eq!(shown, [r#""bank" "charge" "server" "error""#, r#""cart" "pay" "client" null"#]);
    let trace = get(process.web, &format!("/api/v1/traces/{}", spans[0]["trace_id"].as_str().unwrap()), DEADLINE)
        .unwrap()
        .json()
        .unwrap();
    let client = &trace["spans"][0];
    let server = &trace["spans"][1];
    assert_eq!(
        (&server["parent_span_id"], &server["status_message"]),
        (&client["span_id"], &"no card".into()),
        "{trace}"
    );
    assert_eq!(balanced(&process).refused_requests, 0);
    stopped_cleanly(process);
}

/// The series of a server, with their values if they do not depend on the moment.
fn server_series(server: &Prometheus) -> BTreeMap<BTreeMap<String, String>, String> {
    server
        .now(r#"{job=~".+",job!="outrigger"}"#)
        .into_iter()
        .map(|series| {
            let name = series.labels["__name__"].as_str();
            let is_steady = ["up", "scrape_samples_scraped", "scrape_samples_post_metric_relabeling"].contains(&name)
                || series.labels["job"].starts_with("odd") && !name.starts_with("scrape_");
            let value = if is_steady { format!("{:?}", series.values) } else { String::new() };
            (series.labels, value)
        })
        .collect()
}

#[test]
#[ignore = "suite shippers"]
fn the_stored_series_equal_those_of_prometheus() {
    let dir = tempfile::tempdir().unwrap();
    let authority = Authority::new(dir.path());
    authority.issue("server", "IP:127.0.0.1");
    let [node, haproxy, nothing] = [(); 3].map(|()| reserve_address().unwrap());
    let odd: SocketAddr = exporter(dir.path());
    let values: [(&str, &dyn ToString); 6] = [
        ("NODE", &node),
        ("HAPROXY", &haproxy),
        ("NGINX", &nothing),
        ("ODD", &odd),
        ("UDP", &nothing),
        ("TCP", &nothing),
    ];
    fs::write(dir.path().join("web.yml"), "tls_server_config: {cert_file: server.pem, key_file: server.key}").unwrap();
    let mut command = Command::new("prometheus-node-exporter");
    command
        .arg(format!("--web.listen-address={node}"))
        .arg("--web.config.file")
        .arg(dir.path().join("web.yml"))
        .arg("--collector.disable-defaults");
    command.args(
        ["cpu", "meminfo", "loadavg", "stat", "uname", "vmstat", "time"].map(|name| format!("--collector.{name}")),
    );
    let _node = ExternalProcess::start("node_exporter", command, node, dir.path());
    let mut command = Command::new("haproxy");
    command.arg("-f").arg(configured(dir.path(), "haproxy.cfg", &values));
    let _haproxy = ExternalProcess::start("haproxy", command, haproxy, dir.path());
    let now_ms = now().0 / 1_000_000;
    let page =
        fs::read_to_string(configured(dir.path(), "odd.prom", &[("NOW", &now_ms), ("AHEAD", &(now_ms + 3_600_000))]))
            .unwrap();
    replace(&dir.path().join("page"), &page);

    let config = configured(dir.path(), "prometheus.yml", &values);
    let prometheus = Prometheus::with_config(dir.path(), &fs::read_to_string(&config).unwrap(), "exemplar-storage");
    let plan = ProcessPlan {
        collector_yaml: format!("  scrape: {{ files: [{}] }}\n", config.display()),
        ..ProcessPlan::in_dir(dir.path())
    };
    let process = start_ready(&plan);
    let ours = Prometheus::at(process.web, None);
    let check_equal = |present: &str| {
        eventually("both have the same series", || {
            let theirs = server_series(&prometheus);
            let our_series = server_series(&ours);
            let only = |left: &BTreeMap<_, _>, right: &BTreeMap<_, _>| {
                format!(
                    "{:?}",
                    left.iter()
                        .filter(|(labels, value)| right.get(*labels) != Some(*value))
                        .take(5)
                        .collect::<Vec<_>>()
                )
            };
            let is_equal = theirs == our_series && our_series.len() > 300 && !ours.now(present).is_empty();
            if is_equal {
                Ok(())
            } else {
                Err(format!(
                    "{} series; only theirs: {}; only ours: {}",
                    our_series.len(),
                    only(&theirs, &our_series),
                    only(&our_series, &theirs)
                ))
            }
        });
    };
    check_equal("twice");
    for (page, present) in [
        ("up 0\nnew 1", "new"),
        ("fine 1\nnot-fine 1\n", "up{job=\"odd\"} == 0 unless on () new"),
        ("", "up{job=\"odd\"} == 1"),
    ] {
        replace(&dir.path().join("page"), page);
        check_equal(present);
    }
    stopped_cleanly(process);
}
