//! What a person hears when a collector starts, and when it refuses to.

use crate::endings::stopped_cleanly;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

fn outrigger(dir: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(binary_path());
    command.args(arguments).current_dir(dir).stdin(Stdio::null()).env_remove("OUTRIGGER_TEST_MISSING");
    command.output().unwrap()
}

fn all_printed(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// The exit code and the output of `outrigger ready`.
pub(crate) fn ask_ready(address: SocketAddr) -> (Option<i32>, String) {
    let output = outrigger(&std::env::temp_dir(), &["ready", "--url", &address.to_string()]);
    (output.status.code(), all_printed(&output))
}

/// Starts a collector that must refuse, with `exit_code` and all of `words`.
#[track_caller]
fn check_refusal(plan: &ProcessPlan, exit_code: i32, words: &[&str]) {
    let mut process = OutriggerProcess::start(plan).unwrap();
    let status = process.wait_end(DEADLINE).unwrap_or_else(|error| panic!("{error}"));
    let printed = process.printed();
    assert_eq!(status.code(), Some(exit_code), "{printed}");
    for word in words {
        assert!(printed.contains(word), "{word:?} is not in:\n{printed}");
    }
}

#[test]
fn the_start_up_text_says_what_is_where_and_what_to_try() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path());
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let printed = process.printed();
    let data_dir = plan.data_dir.display().to_string();
    for word in [
        &process.otlp_grpc.to_string(),
        &process.otlp_http.to_string(),
        &process.web.to_string(),
        &data_dir,
        "outrigger logs",
        "Ctrl-C",
    ] {
        assert!(printed.contains(word), "{word:?} is not in:\n{printed}");
    }
    stopped_cleanly(process);
}

#[test]
fn shortened_timers_are_logged_and_an_invalid_factor_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path());
    check_refusal(&ProcessPlan { timer_speedup: 0, ..plan.clone() }, 78, &["OUTRIGGER_TIMER_SPEEDUP", "from 1 to 100"]);
    for (plan, is_logged) in [(plan.clone(), false), (plan.with_fast_timers(), true)] {
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        assert_eq!(process.printed().contains("timers are shortened"), is_logged, "{}", process.printed());
    }
}

#[test]
fn the_health_check_passes_only_while_the_service_runs() {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let (code, printed) = ask_ready(process.web);
    assert!(code == Some(0) && (printed == "ready\n" || printed.starts_with("degraded\n  ")), "{code:?}: {printed}");
    stopped_cleanly(process);
    // Another test may take the port that has become free, but none can listen on this one.
    let (code, printed) = ask_ready(SocketAddr::from(([127, 0, 0, 1], 1)));
    assert!(code == Some(69) && printed.contains("cannot connect to a service at 127.0.0.1:1"), "{code:?}: {printed}");
}

#[test]
fn a_taken_port_names_itself_its_owner_and_the_key_to_change() {
    let dir = tempfile::tempdir().unwrap();
    let holder = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = holder.local_addr().unwrap();
    let mut plan = ProcessPlan::in_dir(dir.path());
    plan.otlp_http = Some(taken);
    // Only /proc tells who listens on a port.
    let owner = if cfg!(target_os = "linux") { std::process::id().to_string() } else { String::new() };
    check_refusal(&plan, 69, &[&taken.to_string(), "in use", &owner, "collector.otlp.http.listen"]);
    drop(holder);
}

#[test]
fn a_data_directory_has_one_process() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path());
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let work_dir = tempfile::tempdir().unwrap();
    let second = ProcessPlan { work_dir: work_dir.path().to_owned(), ..plan.clone() };
    let data_dir = plan.data_dir.display().to_string();
    let owner = process.id().to_string();
    check_refusal(&second, 69, &[&data_dir, "in use", &owner, "data_dir"]);
    stopped_cleanly(process);
}

#[test]
fn a_listener_open_to_the_network_is_refused_with_the_line_to_add() {
    let dir = tempfile::tempdir().unwrap();
    let mut plan = ProcessPlan::in_dir(dir.path());
    plan.otlp_http = Some("0.0.0.0:0".parse().unwrap());
    check_refusal(&plan, 78, &["collector.otlp.http.listen", "token_file"]);
}

const INVALID_CONFIG: &str = "\
data_dir: ${env:OUTRIGGER_TEST_MISSING}
colector: {}
collector:
  otlp:
    request_size: 64XB
    grpc: { listen: 4317 }
    http: { listen: \"127.0.0.1:99999\" }
  http:
    listen: \"127.0.0.1:7070\"
    listen: \"127.0.0.1:7071\"
  wal: { segment_size: 1GiB, budget: 2GiB }
  logs: { retention: 1s }
  query: { timeout: soon, concurrency: 0, memory: [] }
telemetry: { log: { level: loud } }
";

/// Where each error is, and a word of what is allowed or meant.
const ERRORS: [(&str, &str); 12] = [
    ("1:11", "OUTRIGGER_TEST_MISSING"),
    ("2:1", "collector"),
    ("5:19", "MiB"),
    ("6:21", "127.0.0.1:4317"),
    ("7:21", "127.0.0.1:4317"),
    ("10:5", "line 9"),
    ("11:", "four segments"),
    ("12:22", "1h"),
    ("13:21", "10s"),
    ("13:40", "1 to 64"),
    ("13:51", "MiB"),
    ("14:28", "warn"),
];

#[test]
fn all_errors_of_a_configuration_are_named_at_once_with_their_places() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("mistaken.yaml"), INVALID_CONFIG).unwrap();
    let output = outrigger(dir.path(), &["check", "--config", "mistaken.yaml"]);
    let printed = all_printed(&output);
    assert_eq!(output.status.code(), Some(78), "{printed}");
    for (index, word) in ERRORS {
        let location = format!("mistaken.yaml:{index}");
        let line = printed.lines().find(|line| line.contains(&location));
        let line = line.unwrap_or_else(|| panic!("nothing at {location} in:\n{printed}"));
        assert!(line.contains(word) && line.contains("allowed"), "{word:?} is not in {line:?}");
    }
}

#[test]
fn a_backend_that_cannot_work_is_refused_without_showing_its_password() {
    let dir = tempfile::tempdir().unwrap();
    for (queue, word) in [
        ("backend: { url: 'nats://me:s3cret@nats' }", "kafka://HOST"),
        ("backend: { url: 'amqp://me:s3cret@rabbit:port' }", "queue.backend.url"),
        ("backend: { url: 'kafka://me:s3cret@kafka', kafka: { properties: { acks: '0' } } }", "acks"),
        ("backend: { url: 'amqp://me:s3cret@rabbit', kafka: { partitions: 3 } }", "do not apply to RabbitMQ"),
        ("backend: { spool: true }", "needs a broker"),
        ("rabbitmq: { url: 'amqp://me:s3cret@rabbit' }", "queue.rabbitmq: unknown key"),
    ] {
        fs::write(dir.path().join("queue.yaml"), format!("queue: {{ {queue} }}")).unwrap();
        let output = outrigger(dir.path(), &["check", "--config", "queue.yaml"]);
        let printed = all_printed(&output);
        assert_eq!(output.status.code(), Some(78), "{queue}: {printed}");
        assert!(printed.contains(word) && !printed.contains("s3cret"), "{queue}: {printed}");
    }
}

#[test]
fn the_printed_defaults_are_a_configuration_without_errors() {
    let dir = tempfile::tempdir().unwrap();
    let defaults = outrigger(dir.path(), &["config", "default"]);
    assert_eq!(defaults.status.code(), Some(0), "{}", all_printed(&defaults));
    fs::write(dir.path().join("outrigger.yaml"), &defaults.stdout).unwrap();
    let check = outrigger(dir.path(), &["check", "--config", "outrigger.yaml"]);
    assert_eq!(check.status.code(), Some(0), "{}", all_printed(&check));
    assert!(!dir.path().join("outrigger-data").exists(), "a check makes nothing");
    let schema = outrigger(dir.path(), &["config", "schema"]);
    assert_eq!(schema.status.code(), Some(0), "{}", all_printed(&schema));
    let schema: serde_json::Value = serde_json::from_slice(&schema.stdout).unwrap();
    assert!(schema["properties"]["collector"].is_object(), "{schema}");
}

#[test]
fn a_wrong_command_line_ends_with_64() {
    let dir = tempfile::tempdir().unwrap();
    let output = outrigger(dir.path(), &["colect"]);
    assert_eq!(output.status.code(), Some(64), "{}", all_printed(&output));
}

#[test]
fn a_data_directory_whose_restore_was_interrupted_takes_no_data() {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path());
    fs::create_dir_all(&plan.data_dir).unwrap();
    fs::write(plan.data_dir.join("restoring"), "").unwrap();
    check_refusal(&plan, 78, &["was interrupted", "start with the same bucket and name"]);
}

#[test]
fn a_check_of_a_directory_with_other_files_does_not_pass() {
    let dir = tempfile::tempdir().unwrap();
    fs::create_dir(dir.path().join("photos")).unwrap();
    let output = outrigger(dir.path(), &["data", "check", "."]);
    assert_eq!(output.status.code(), Some(64), "{}", all_printed(&output));
}

mod suite_properties {
    use super::*;

    /// This suite runs the binary of `cargo run --release`, which has no Kafka client.
    #[test]
    #[ignore = "suite properties"]
    fn a_build_without_the_kafka_client_says_how_to_get_it() {
        let dir = tempfile::tempdir().unwrap();
        let more_yaml = "queue: { backend: { url: \"kafka://127.0.0.1:1\" } }\n".to_string();
        let plan = ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir.path()) };
        check_refusal(&plan, 78, &["`cargo build --release --features kafka`"]);
    }
}
