//! `outrigger demo`: each of its incidents is found by the commands that it prints, run as printed.

use crate::counted::api;
use crate::endings::{balanced, balanced_spans, stopped_cleanly};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Stdio};
use testkit::DEADLINE;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

/// Runs a line in a shell that knows the binary, and gives what it printed.
#[track_caller]
pub(crate) fn run(line: &str) -> String {
    let binary = binary_path();
    let dir = binary.parent().unwrap().display().to_string();
    let path = format!("{dir}:{}", std::env::var("PATH").unwrap_or_default());
    let mut command = Command::new("sh");
    command.args(["-eu", "-c", line]).env("PATH", path).stdin(Stdio::null());
    for name in &["OUTRIGGER_URL", "OUTRIGGER_TOKEN_FILE", "OUTRIGGER_TENANT"] {
        command.env_remove(name);
    }
    let output = command.output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    let complaints = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{line}\nended with {}\n{printed}{complaints}", output.status);
    printed
}

/// What each incident is called, what `outrigger findings` says of it (ongoing or ended), and a message of it.
const INCIDENTS: [(&str, [&str; 2], &str); 3] = [
    (
        "Pages load slowly",
        ["stock: calls to postgresql/stock have been slow since ", "stock: calls to postgresql/stock were slow from "],
        " ms, more than 500",
    ),
    ("Orders fail", ["payment has been failing since ", "payment failed from "], "no rounding rule for KRW"),
    (
        "Carts fail to load",
        ["cart: calls to redis have been failing since ", "cart: calls to redis failed from "],
        "all 64 are in use",
    ),
];

/// Sends an hour with some incidents to an empty server, and checks that exactly these faults are found. Each is found
/// again in the minutes around it, and in a range that ends a day later. Returns the faults in the order of `ids`.
#[track_caller]
fn check_found(process: &OutriggerProcess, options: &str, ids: &[&str]) -> Vec<Value> {
    let otlp = process.otlp_http;
    let web = process.web;
    let printed =
        run(&format!("outrigger demo --once --seed 7 --rate 2 --otlp http://{otlp} --url http://{web} {options}"));
    assert!(!printed.contains("refused"), "{printed}");
    balanced_spans(process);
    let faults = |range: &str| api(process, &format!("/api/v1/findings?{range}"))["faults"].as_array().unwrap().clone();
    let seconds = |time: &Value| Some(basics::Timestamp::parse_rfc3339(time.as_str()?)?.0 / 1_000_000_000);
    // A full memory, and the kills that follow, belong to an incident that has failures too. The episodes of the first depend on
    // the steps of the range.
    let (full, found): (Vec<Value>, Vec<Value>) =
        faults("since=1h").into_iter().partition(|fault| fault["kind"] == "memory" || fault["kind"] == "out_of_memory");
    let causes: BTreeSet<&str> = full.iter().map(|cause| cause["id"].as_str().unwrap()).collect();
    let wanted =
        if options.contains("memory-leak") { vec!["memory:thumbs", "out_of_memory:shop/thumbs"] } else { Vec::new() };
    assert_eq!(Vec::from_iter(causes), wanted, "{full:#?}");
    assert!(full.iter().all(|cause| found.iter().any(|fault| fault["incident"] == cause["incident"])), "{full:#?}");
    assert_eq!(found.len(), ids.len(), "{found:#?}");
    let commands: Vec<&str> = printed.lines().map(str::trim).filter(|line| line.starts_with("outrigger ")).collect();
    assert_eq!(commands.len(), 3 * ids.len(), "{printed}");
    for command in &commands {
        assert!(!run(command).is_empty(), "{command}");
    }
    ids.iter()
        .map(|id| {
            let fault =
                found.iter().find(|fault| fault["id"] == *id).unwrap_or_else(|| panic!("{id} is not in {found:#?}"));
            let since = seconds(&fault["since"]).unwrap();
            let around = seconds(&fault["until"]).map_or_else(String::new, |until| format!("&end={}", until + 300));
            for end in [around, format!("&end={}", since + 25 * 3_600)] {
                let again = faults(&format!("start={}{end}", since - 300));
                let is_it =
                    |other: &Value| other["id"] == *id && (seconds(&other["since"]).unwrap() - since).abs() < 60;
                assert!(again.iter().any(is_it), "{id}{end}: {again:#?}");
            }
            fault.clone()
        })
        .collect()
}

#[test]
fn a_demo_without_a_server_says_what_to_start() {
    let output = Command::new(binary_path()).args(["demo", "--once", "--otlp", "http://127.0.0.1:9"]).output().unwrap();
    let complaints = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(69), "{complaints}");
    assert!(complaints.contains("start one with `outrigger`, or set its address with --otlp"), "{complaints}");
}

/// Reads one request of HTTP: its path and its body.
fn read_request(stream: &mut TcpStream) -> (String, Vec<u8>) {
    let mut reader = BufReader::new(stream);
    let mut path = String::new();
    let mut length = 0;
    for line in reader.by_ref().lines() {
        let line = line.unwrap().to_ascii_lowercase();
        if line.is_empty() {
            break;
        }
        if let Some(number) = line.strip_prefix("content-length:") {
            length = number.trim().parse().unwrap();
        }
        if let Some(target) = line.strip_prefix("post ") {
            path = target.split(' ').next().unwrap().to_owned();
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body).unwrap();
    (path, body)
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn each_incident_is_found_by_the_commands_that_the_demo_prints() {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        let otlp = process.otlp_http;
        let web = process.web;
        let printed = run(&format!("outrigger demo --once --seed 7 --otlp http://{otlp} --url http://{web}"));
        balanced_spans(&process);
        let account = balanced(&process);
        assert!(printed.starts_with("14400 requests: "), "{printed}");
        assert!(printed.contains(&format!(", {} log records\n", account.stored)), "{printed}\n{account:?}");
        for (title, finding, message) in INCIDENTS {
            let part = printed.split("\n\n").find(|part| part.trim_start().starts_with(title));
            let part = part.unwrap_or_else(|| panic!("{title} is not in:\n{printed}"));
            let line = |begin: &str| {
                let found = part.lines().map(str::trim).find(|line| line.starts_with(begin));
                found.unwrap_or_else(|| panic!("{begin} is not in:\n{part}"))
            };
            let findings = run(line("outrigger findings "));
            assert!(
                finding.iter().any(|start| findings.starts_with(start)),
                "the first finding is another:\n{findings}"
            );
            // Each finding has the command for its own records.
            let shown = findings.lines().map(str::trim).find(|line| line.starts_with("outrigger traces ")).unwrap();
            assert!(run(shown).lines().count() > 5, "{shown}");
            assert!(run(line("outrigger traces ")).lines().count() > 5, "{part}");
            assert!(run(line("outrigger logs ")).contains(message), "{part}");
            assert!(line("http").starts_with(&format!("http://{web}/ui/services?start=")), "{part}");
        }
        let listed = run(&format!("outrigger incident list --url http://{web}"));
        let ids: Vec<&str> = listed.lines().skip(1).filter_map(|line| line.split(' ').next()).collect();
        let services: BTreeSet<&str> = ids.iter().filter_map(|id| id.split('-').next()).collect();
        assert_eq!((ids.len(), services), (3, BTreeSet::from(["cart", "payment", "stock"])), "{listed}");
        for line in listed.lines().skip(1) {
            let minutes: u32 = line.split_whitespace().nth(4).unwrap().trim_end_matches('m').parse().unwrap();
            assert!(minutes < 12, "an incident outlasts its fault:\n{listed}");
        }
        for id in &ids {
            let shown = run(&format!("outrigger incident show {id} --url http://{web}"));
            assert!(shown.contains(" ended "), "{shown}");
            assert!(run(shown.lines().last().unwrap()).contains(id.split('-').next().unwrap()), "{shown}");
        }
        // No incident of the last hour has this id, as when the range of the list was another.
        let (service, second) = ids[0].split_once('-').unwrap();
        let moved = second.parse::<i64>().unwrap() + 5;
        assert!(run(&format!("outrigger incident show {service}-{moved} --url http://{web}")).contains(service));
        let mut ack = std::process::Command::new(testkit::outrigger_process::binary_path());
        let refused = ack.args(["incident", "ack", ids[0], "--url", &format!("http://{web}")]).output().unwrap();
        assert!(String::from_utf8_lossy(&refused.stderr).contains("never opened"), "{refused:?}");
        let findings = run(&format!("outrigger findings --url http://{web}"));
        assert_eq!(findings.matches("\n  outrigger ").count(), 3, "{findings}");
        crate::counted::check_past_hour(&process);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite properties"]
    fn the_end_of_the_demo_is_no_finding() {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        run(&format!(
            "outrigger demo --once --calm --seed 7 --otlp http://{} --url http://{}",
            process.otlp_http, process.web
        ));
        // Findings end with the newest record, so one from the future stands for the minutes that pass.
        let later = crate::calls::now_ns() + 240_000_000_000;
        crate::calls::send_json(&process, "/v1/logs", &crate::calls::logs_at([(later, "later")]));
        balanced(&process);
        balanced_spans(&process);
        let findings = api(&process, &format!("/api/v1/findings?start=-30m&end={}", later + 1));
        assert_eq!(findings["incidents"], json!([]));
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite properties"]
    fn the_usual_incidents_are_found_again_in_other_ranges() {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        let ids = ["delay:stock:to:postgresql/stock", "failure:payment", "failure:cart:to:redis"];
        let faults = check_found(&process, "", &ids);
        assert!(faults.iter().all(|fault| !fault["until"].is_null()), "{faults:#?}");
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite properties"]
    fn incidents_that_last_are_found_in_the_first_hour_of_a_store() {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        let options = "--incident slow-tenant --incident memory-leak --incident poison-message";
        let ids = ["delay:checkout:tenant.id=coral", "failure:thumbs:from:gateway", "failure:mail"];
        let faults = check_found(&process, options, &ids);
        assert!(faults.iter().all(|fault| fault["until"].is_null()), "{faults:#?}");
        let leak = &faults[1];
        let poison = &faults[2];
        assert_eq!((&leak["release"]["version"], &leak["episodes"]), (&json!("3.3.0"), &json!(4)), "{leak:#}");
        let findings = api(&process, "/api/v1/findings");
        let incident = findings["incidents"].as_array().unwrap().iter().find(|one| one["id"] == leak["incident"]);
        assert_eq!(incident.unwrap()["finding"], "out_of_memory:shop/thumbs", "{findings:#}");
        let infrastructure = api(&process, "/api/v1/infrastructure");
        let worst = &infrastructure["workloads"][0];
        let figures = ["name", "service", "desired", "restarts", "restart_reason"].map(|field| &worst[field]);
        assert_eq!(json!(figures), json!(["thumbs", "thumbs", 2, 8, "OOMKilled"]), "{worst:#}");
        assert_eq!(json!([infrastructure["host_count"], infrastructure["pod_count"]]), json!([5, 14]));
        let events = api(&process, "/api/v1/logs/search?q=service=thumbs%20k8s.event.reason=BackOff");
        assert_eq!(events["records"].as_array().unwrap().len(), 8, "{events:#}");
        let runtime = api(&process, "/api/v1/services/runtime?service=thumbs");
        let leaking = &runtime["instances"][0];
        let limits = [&leaking["heap"]["limit"], &leaking["memory"]["limit"]].map(Value::as_f64);
        assert_eq!(limits, [Some(448.0 * 1_048_576.0), Some(512.0 * 1_048_576.0)], "{leaking:#}");
        assert_eq!(leaking["restarts"][3]["reason"], "OOMKilled", "{leaking:#}");
        let listed = run(&format!("outrigger services stock --runtime --url http://{}", process.web));
        assert_eq!(
            listed.lines().filter(|line| line.starts_with("stock-") && line.contains("/10 ")).count(),
            2,
            "{listed}"
        );
        let shared: Vec<&Value> = poison["shared"].as_array().unwrap().iter().map(|entry| &entry["value"]).collect();
        assert!(shared.contains(&&json!("88421")) && shared.contains(&&json!("hanul")), "{poison:#}");
        let compared = run(&format!("outrigger compare traces --slowest --url http://{}", process.web));
        let first = compared.lines().skip_while(|line| !line.starts_with("attribute ")).nth(1);
        assert!(first.is_some_and(|line| line.starts_with("tenant.id=coral ")), "{compared}");
        // The whole hour of samples is there, with every kill.
        let number = |query: &str| {
            let response = api(&process, &format!("/api/v1/query?query={}", percent_encoded(query)));
            response["data"]["result"][0]["value"][1]
                .as_str()
                .unwrap_or_else(|| panic!("{query}: {response}"))
                .to_owned()
        };
        assert_eq!(number("max(count_over_time(process_memory_usage_bytes[2h]))"), "240");
        assert_eq!(number("max(k8s_container_restarts)"), "4");
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite properties"]
    fn what_is_refused_for_now_is_sent_again_and_what_is_rejected_is_reported() {
        const BUSY: &str =
            "HTTP/1.1 503 Service Unavailable\r\nretry-after: 1\r\nconnection: close\r\ncontent-length: 2\r\n\r\n{}";
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let demo = std::thread::spawn(move || {
            run(&format!("outrigger demo --once --seed 7 --rate 1 --otlp http://{address}"))
        });
        let mut busy_with = None;
        let mut rejected = 0;
        // An hour of one request a second: 26,417 spans and 12,192 records, at most 2,000 in each request.
        while !demo.is_finished() {
            listener.set_nonblocking(true).unwrap();
            let Ok((mut stream, _)) = listener.accept() else {
                std::thread::sleep(std::time::Duration::from_millis(5));
                continue;
            };
            stream.set_nonblocking(false).unwrap();
            let (path, body) = read_request(&mut stream);
            let Some(first) = &busy_with else {
                busy_with = Some(body);
                stream.write_all(BUSY.as_bytes()).unwrap();
                continue;
            };
            if rejected == 0 {
                assert_eq!((path.as_str(), &body), ("/v1/traces", first), "the same is sent again");
            }
            let response = match path.as_str() {
                "/v1/traces" => {
                    rejected += 1;
                    // A partial success with one rejected span, in protobuf.
                    "\x0a\x02\x08\x01"
                }
                _ => "",
            };
            let head = format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n", response.len());
            stream.write_all(format!("{head}{response}").as_bytes()).unwrap();
        }
        let printed = demo.join().unwrap();
        assert!(rejected > 10, "{rejected}");
        assert!(printed.contains(&format!("; the server refused {rejected} spans and 0 log records")), "{printed}");
    }
}
