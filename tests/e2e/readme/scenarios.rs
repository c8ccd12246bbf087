//! Runs the blocks of the documentation that are marked `sh scenario`, and does what the text around them asks of a reader.
//!
//! A test names every line of its page, so a new line fails it, and the compiler reports a line that is not run.

use super::documentation;
use super::machines::{A, B, Machines, RunningCommand};
use rustix::process::Signal;
use std::fs;
use testkit::s3::LyingBucket;
use tests::certificates::Authority;
use tests::environment::{faketime_library, repository, run};
use tests::network::HUB;
use tests::pages::{blocks_marked, first_missing_sample};

const RUNNING: &str = "is running";
const PUBLISHING: &str = "publishing to the bucket";
const JSON: &str = "curl -sS --fail-with-body -H 'content-type: application/json'";
/// A collector that other machines reach over TLS.
const ENCRYPTED: &str = "security: { token_file: tokens.yaml }
tls: { certificate_file: server.pem, key_file: server.key }
collector: { http: { listen: '0.0.0.0:7070' } }";

fn blocks(page: &str, mark: &str) -> Vec<String> {
    blocks_marked(&fs::read_to_string(repository().join(page)).unwrap(), mark)
}

#[track_caller]
fn lines<const N: usize>(page: &str) -> [String; N] {
    let lines: Vec<String> = blocks(page, "sh scenario").concat().lines().map(|line| line.trim().to_owned()).collect();
    lines.try_into().unwrap_or_else(|lines| panic!("the test knows {N} commands of {page}, which has {lines:#?}"))
}

/// The first configuration of a page that contains `part`.
fn yaml(page: &str, part: &str) -> String {
    blocks(page, "yaml").into_iter().find(|block| block.contains(part)).expect(part)
}

/// Starts a server without TLS, and waits until it is ready.
#[track_caller]
fn serve(machines: &Machines, machine: usize, line: &str) -> RunningCommand {
    let server = machines.start(machine, line, RUNNING);
    machines.repeat(machine, "curl -sS --fail http://127.0.0.1:7070/readyz", "ready");
    server
}

/// A command that sends a warning. `target` is the address for OTLP, after any options of curl.
fn send_log(target: &str, text: &str) -> String {
    let record = format!(r#"{{"severityNumber": 13, "body": {{"stringValue": "{text}"}}}}"#);
    format!(r#"{JSON} {target}/v1/logs -d '{{"resourceLogs": [{{"scopeLogs": [{{"logRecords": [{record}]}}]}}]}}'"#)
}

/// A command that sends a span of `payment` from some minutes ago.
fn send_span(target: &str, minutes: u32) -> String {
    format!(
        r#"time=$(($(date +%s) - {minutes} * 60)); {JSON} {target}/v1/traces -d '{{"resourceSpans": [{{
        "resource": {{"attributes": [{{"key": "service.name", "value": {{"stringValue": "payment"}}}}]}},
        "scopeSpans": [{{"spans": [{{"traceId": "4bf92f3577b34da6a3ce929d0e0e4736", "spanId": "00f067aa0ba902b7", "kind": 2,
        "name": "POST /charges", "startTimeUnixNano": "'$time'000000000", "endTimeUnixNano": "'$time'250000000"}}]}}]}}]}}'"#
    )
}

/// Makes `authority.pem`, `server.pem` and a certificate for a client on machine A.
fn certify(machines: &Machines, client: &str) {
    let authority = Authority::new(&machines.home(A));
    authority.issue("server", "DNS:collector.fleet,DNS:outrigger.example,IP:127.0.0.1");
    authority.issue(client, &format!("DNS:{client}.internal"));
}

#[test]
fn every_page_with_a_scenario_has_a_test() {
    for page in documentation() {
        let has_test = include_str!("scenarios.rs").contains(&format!("lines({page:?})"));
        assert!(has_test || blocks(&page, "sh scenario").is_empty(), "no test runs the scenario of {page}");
    }
}

mod suite_network {
    use super::*;

    #[test]
    #[ignore = "suite network"]
    fn a_flask_application_is_instrumented_searched_and_alerted_on() {
        let page = "docs/getting-started.md";
        let [
            start,
            venv,
            activate,
            pip,
            name,
            endpoint,
            protocol,
            console,
            flask,
            tea,
            juice,
            services,
            traces,
            trace,
            check,
            restart,
            alerts,
        ] = lines("docs/getting-started.md");
        // The machines cannot reach the package index.
        let project = tempfile::tempdir().unwrap();
        let enter = format!("cd '{}'", project.path().display());
        run("sh", &["-ec", &[&*enter, &venv, &activate, &pip].join("\n")]).unwrap();
        let save = |file, text: &str| fs::write(project.path().join(file), text).unwrap();
        save("app.py", &blocks(page, "python")[0]);

        let mut machines = Machines::new();
        machines.exports = vec![enter, activate, name, endpoint, protocol, console];
        let server = serve(&machines, A, &start);
        let _application = machines.start(A, &flask, "");
        machines.repeat(A, &tea, r#""price":4"#);
        machines.run(A, &juice, "Internal Server Error");
        let trace = trace.replace("TRACE_ID", &format!("$({traces} | awk 'NR == 2 {{ print $1 }}')"));
        for (line, sample) in [services, traces, trace].iter().zip(blocks(page, "text sample")) {
            let sample: Vec<String> = sample.lines().map(str::to_owned).collect();
            machines.repeat_until(A, line, |printed| first_missing_sample(&sample, printed).is_none());
        }

        save("alerts.yml", &yaml(page, "groups:"));
        save("outrigger.yaml", &yaml(page, "collector:"));
        server.interrupt();
        machines.run(A, &check, "");
        let _server = serve(&machines, A, &restart);
        machines.repeat(A, &alerts, "Failed requests in the last 5 minutes: 1");
    }

    #[test]
    #[ignore = "suite network"]
    fn a_lost_machine_is_replaced_from_the_bucket_and_the_bucket_is_left_again() {
        let mut machines = Machines::new();
        let [keys, start, restore, restart, fetch] = lines("docs/operations/high-availability.md");
        let [resend] = lines("docs/operations/forwarding.md");
        let _bucket = LyingBucket::start_on(&format!("{HUB}:9000"));
        machines.write(A, "outrigger.yaml", "collector: { logs: { head_age: 1s } }");
        let alone = serve(&machines, A, "outrigger collector");
        machines.repeat(A, &send_log("http://127.0.0.1:4318", "hello from before"), "");
        machines.repeat(A, "ls outrigger-data/logs/parts/*/records.parquet", "");
        alone.interrupt();
        machines.exports.push(keys);
        let configuration = yaml("docs/operations/high-availability.md", "name: a");
        for machine in [A, B] {
            machines.write(machine, "outrigger.yaml", &configuration);
        }
        let first = machines.start(A, &start, PUBLISHING);
        machines.repeat(A, &send_log("http://127.0.0.1:4318", "hello from later"), "");
        let finds = |machine, text: &str| machines.repeat(machine, "outrigger logs hello", text);
        first.stop(Signal::TERM);

        machines.run(B, &restore, "");
        let second = machines.start(B, &restart, PUBLISHING);
        for text in ["before", "later"] {
            finds(B, text);
        }
        second.stop(Signal::TERM);
        machines.run(B, &fetch, "");
        let forwarding = yaml("docs/operations/forwarding.md", "forward:").replace("/run/secrets/central.", "");
        machines.write(B, "outrigger.yaml", &forwarding);
        machines.write(B, "token", "unused");
        let _guard = serve(&machines, B, "outrigger collector");
        for text in ["before", "later"] {
            finds(B, text);
        }
        machines.run(B, &format!("{resend} --fail-with-body"), "");
    }

    #[test]
    #[ignore = "suite network"]
    fn the_demo_goes_on_until_it_is_stopped() {
        let machines = Machines::new();
        let [demo] = lines("docs/sending-data.md");
        let [leak] = lines("docs/findings.md");
        for (machine, line) in [(A, demo), (B, leak)] {
            let _server = serve(&machines, machine, "outrigger");
            machines.start(machine, &line, "sending live traffic").interrupt();
        }
    }

    #[test]
    #[ignore = "suite network"]
    fn the_gate_judges_the_demo_and_diff_compares_it() {
        let mut machines = Machines::new();
        let [gate, by_time, by_field, versions, days, collectors] = lines("docs/deployment-gates.md");
        let _laptop = serve(&machines, B, "outrigger");
        machines.run(B, "outrigger demo --once --seed 7 --rate 1", "");
        machines.repeat(B, &format!("{gate} || echo exit code $?"), "is worse\nexit code 1");
        // Their verdicts would take ten minutes.
        for line in [by_time, by_field] {
            machines.start(B, &line, "is still being watched").interrupt();
        }
        machines.repeat(B, &versions, "worse     POST /charges");
        machines.run(B, &send_span("http://127.0.0.1:4318", 24 * 60 + 30), "");
        machines.repeat(B, &days, "old: service=payment");

        certify(&machines, "kim");
        machines.write(A, "outrigger.yaml", ENCRYPTED);
        machines.run(A, "outrigger token new kim --scope ingest,query > fleet.token 2> tokens.yaml", "");
        machines.run(A, "cp fleet.token authority.pem ../1", "");
        let _fleet = machines.start(A, "outrigger", RUNNING);
        let target = "--cacert authority.pem -H \"authorization: Bearer $(cat fleet.token)\" https://127.0.0.1:4318";
        machines.repeat(A, &send_span(target, 1), "");
        machines.exports.push("export SSL_CERT_FILE=authority.pem OUTRIGGER_CA_FILE=authority.pem".to_owned());
        machines.repeat(B, &collectors, ", sample size 1\n");
    }

    #[test]
    #[ignore = "suite network"]
    fn tails_show_what_arrives_and_a_backup_starts() {
        let machines = Machines::new();
        let [queue] = lines("docs/queue.md");
        let repair = lines("docs/operations/troubleshooting.md");
        let [backup, restore, restart, snapshot, verify, copy, start_copy] = lines("docs/operations/backup.md");
        let server = serve(&machines, A, "outrigger");
        machines.repeat(A, "outrigger queue publish orders first-order", "");
        machines.start(A, &queue, "first-order").interrupt();
        let tails: [String; 2] = lines("docs/searching.md");
        for line in tails {
            machines
                .start_while(A, &line, "disk is slow", || {
                    machines.run(A, &send_log("http://127.0.0.1:4318", "disk is slow"), "")
                })
                .interrupt();
        }
        machines.run(A, &backup, "");
        machines.run(A, &snapshot, "");
        machines.run(A, "outrigger delete logs disk --yes", "");
        server.interrupt();
        let [check, rebuild] = repair;
        for line in [restore, verify, copy, check, rebuild] {
            machines.run(A, &line, "");
        }
        for line in [restart, start_copy] {
            let _restored = serve(&machines, A, &line);
            machines.repeat(A, "outrigger logs disk", "disk is slow");
        }
    }

    #[test]
    #[ignore = "suite network"]
    fn an_incident_opens_and_noon_is_saved() {
        let machines = Machines::new();
        let [save, open] = lines("docs/incident-files.md");
        let sample = repository().join("tests/formats/incident-1/orders.incident");
        fs::copy(sample, machines.home(A).join("orders.incident")).unwrap();
        machines.start(A, &open, "Press Ctrl-C to stop").interrupt();
        // Noon must be over in Seoul.
        let clock = "TZ=UTC FAKETIME='@2027-01-01 04:00:00' FAKETIME_DONT_FAKE_MONOTONIC=1";
        let clock = format!("{clock} LD_PRELOAD='{}'", faketime_library().display());
        let server = serve(&machines, A, &format!("{clock} outrigger"));
        machines.run(A, &format!("{clock} {save}"), "2027-01-01T12:00:00+09:00 to 2027-01-01T12:30:00+09:00");
        server.interrupt();
    }

    #[test]
    #[ignore = "suite network"]
    fn the_cache_is_followed_and_takes_a_token_or_a_certificate() {
        let machines = Machines::new();
        let [new_token, with_token, with_certificate, tail] = lines("docs/cache.md");
        let server = serve(&machines, A, "outrigger");
        machines
            .start_while(A, &tail, "user:7", || {
                machines.repeat(A, "printf 'client setname shop\\nget user:7\\n' | redis-cli -p 6380", "OK")
            })
            .interrupt();
        drop(server);

        machines.run(A, &new_token, "");
        machines.write(A, "outrigger.yaml", "security: { token_file: tokens.yaml }");
        let server = serve(&machines, A, "outrigger");
        machines.repeat(A, &with_token, "PONG");
        drop(server);

        certify(&machines, "shop");
        machines.run(A, "cp authority.pem fleet-ca.pem", "");
        machines.write(A, "outrigger.yaml", &yaml("docs/cache.md", "fleet-ca.pem").replace("/etc/outrigger/", ""));
        let _server = machines.start(A, "outrigger", RUNNING);
        machines.repeat(A, &with_certificate, "PONG");
    }

    #[test]
    #[ignore = "suite network"]
    fn a_terminal_presents_a_token_and_a_certificate() {
        let mut machines = Machines::new();
        let [exports, search] = lines("docs/operations/security.md");
        certify(&machines, "kim");
        let configuration = ENCRYPTED.replace("server.key", "server.key, client_authority_file: authority.pem");
        machines.write(A, "outrigger.yaml", &configuration);
        machines.run(A, "outrigger token new kim --scope ingest,query > kim.token 2> tokens.yaml", "");
        let _server = machines.start(A, "outrigger", RUNNING);
        let target = "--cacert authority.pem --cert kim.pem --key kim.key -H \"authorization: Bearer $(cat kim.token)\" https://127.0.0.1:4318";
        machines.repeat(A, &send_log(target, "disk is slow"), "");
        machines.exports.push(exports);
        machines.repeat(A, &search, "disk is slow");
    }
}
