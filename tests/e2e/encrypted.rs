//! TLS with client certificates and tokens, as a fleet runs it; and what the process says about itself.

use crate::tokens::{Token, new_token, write_tokens};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::certificates::Authority;
use tests::environment::require_program;

/// The clients of a collector, and the authority that has signed for them.
struct Fleet {
    dir: PathBuf,
    authority: Authority,
}

impl Fleet {
    fn new(dir: &Path) -> Fleet {
        require_program("curl");
        Fleet { dir: dir.to_owned(), authority: Authority::new(dir) }
    }

    fn path(&self, file: &str) -> String {
        self.authority.path(file)
    }

    /// Asks as the holder of a certificate, or of none.
    fn curl(&self, certificate: Option<&str>, arguments: &[&str]) -> Output {
        let mut command = Command::new("curl");
        command.args(["--silent", "--show-error", "--cacert", &self.path("authority.pem")]);
        command.args(["--max-time", &DEADLINE.as_secs().to_string(), "--write-out", "\n%{http_code}"]);
        if let Some(name) = certificate {
            command.args(["--cert", &self.path(&format!("{name}.pem")), "--key", &self.path(&format!("{name}.key"))]);
        }
        command.args(arguments).stdin(Stdio::null()).output().unwrap()
    }

    /// The status and the body of a response that comes.
    #[track_caller]
    fn ask(&self, certificate: &str, arguments: &[&str]) -> (String, String) {
        let output = self.curl(Some(certificate), arguments);
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8(output.stdout).unwrap();
        let (body, status) = text.rsplit_once('\n').unwrap();
        (status.to_owned(), body.to_owned())
    }
}

const RECORD: &str =
    r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"through the tunnel"}}]}]}]}"#;

fn started(fleet: &Fleet, reader: &Token) -> OutriggerProcess {
    let token_file = fleet.dir.join("tokens.yaml");
    write_tokens(&token_file, &[reader]);
    let mut plan = ProcessPlan::in_dir(&fleet.dir);
    plan.more_yaml = format!(
        "tls:\n  certificate_file: {}\n  key_file: {}\n  client_authority_file: {}\n\
         security:\n  token_file: {}\n  client_certificates:\n    - subject: \"dns:gateway.test\"\n      scopes: [ingest]\n      \
         tenants: [shop]\n",
        fleet.path("collector.pem"),
        fleet.path("collector.key"),
        fleet.path("authority.pem"),
        token_file.display()
    );
    let mut process = OutriggerProcess::start(&plan).unwrap();
    let health = format!("https://{}/healthz", process.web);
    process.wait_until("listened", DEADLINE, || Ok(fleet.curl(Some("gateway"), &[&health]).status.success())).unwrap();
    process
}

#[test]
#[ignore = "suite sdks"]
fn a_fleet_sends_and_asks_over_mutual_tls_and_finds_what_the_process_says_about_itself() {
    let dir = tempfile::tempdir().unwrap();
    let fleet = Fleet::new(dir.path());
    fleet.authority.issue("collector", "IP:127.0.0.1");
    fleet.authority.issue("gateway", "DNS:gateway.test");
    fleet.authority.issue("stranger", "DNS:stranger.test");
    let reader = new_token("reader", "query", &["shop", "_self"]);
    let process = started(&fleet, &reader);
    let send = format!("https://{}/v1/logs", process.otlp_http);
    let search = format!("https://{}/api/v1/logs/search", process.web);
    let post = ["-H", "content-type: application/json", "--data", RECORD, &send];

    let without = fleet.curl(None, &post);
    assert!(!without.status.success(), "no connection without a certificate: {without:?}");
    let plain = fleet.curl(Some("gateway"), &[&send.replace("https://", "http://")]);
    assert!(!plain.status.success(), "no HTTP without TLS: {plain:?}");
    // By HTTP/1.1: over HTTP/2, curl 7.88 may lose a response that comes before it has sent its body.
    let post_by_http_1 = [&["--http1.1"], &post[..]].concat();
    assert_eq!(fleet.ask("stranger", &post_by_http_1).0, "403", "a certificate that no rule names may do nothing");
    assert_eq!(fleet.ask("gateway", &post), ("200".to_owned(), "{}".to_owned()));
    assert_eq!(fleet.ask("gateway", &[&search]).0, "403", "a sender does not read");

    let bearer = format!("authorization: Bearer {}", reader.secret);
    let found = |more: &[&str]| {
        let mut arguments = vec!["-H", bearer.as_str()];
        arguments.extend(more);
        let (status, body) = fleet.ask("gateway", &arguments);
        assert_eq!(status, "200", "{body}");
        serde_json::from_str::<serde_json::Value>(&body).unwrap()
    };
    let wait_for = |more: &[&str]| {
        eventually(&format!("a record is found by {more:?}"), || {
            let response = found(more);
            if response["records"][0].is_object() { Ok(response["records"][0].clone()) } else { Err(response) }
        })
    };
    assert_eq!(wait_for(&[&format!("{search}?q=tunnel")])["body"], "through the tunnel");
    let self_search = ["-H", "x-scope-orgid: _self", &format!("{search}?q=started")];
    let record = wait_for(&self_search);
    assert_eq!((&record["body"], &record["service"]), (&"started".into(), &"outrigger".into()), "{record}");
    // What was refused above is told to the operator too.
    let self_search = ["-H", "x-scope-orgid: _self", &format!("{search}?q=refused")];
    assert_eq!(wait_for(&self_search)["level"], "warn");

    check_command_line(&fleet, &process, &reader);

    let page = found(&[&format!("https://{}/api/v1/ingest", process.web)]);
    let account = page["accounts"].as_array().unwrap().iter().find(|account| account["tenant"] == "shop").unwrap();
    assert_eq!((&account["stored"], &account["is_balanced"]), (&1.into(), &true.into()), "{page}");
    assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
}

/// The commands of a terminal come through as well, and say what is missing when they do not.
fn check_command_line(fleet: &Fleet, process: &OutriggerProcess, reader: &Token) {
    let token = fleet.path("reader.token");
    fs::write(&token, &reader.secret).unwrap();
    let authority = fleet.path("authority.pem");
    let certificate = fleet.path("gateway.pem");
    let key = fleet.path("gateway.key");
    let run = |scheme: &str, more: &[&str]| {
        let mut command = Command::new(binary_path());
        command.args(["logs", "tunnel", "--token-file", &token, "--url", &format!("{scheme}://{}", process.web)]);
        for variable in ["URL", "TOKEN_FILE", "CA_FILE", "CERTIFICATE_FILE", "KEY_FILE"] {
            command.env_remove(format!("OUTRIGGER_{variable}"));
        }
        let output = command.args(more).stdin(Stdio::null()).output().unwrap();
        (output.status.code(), format!("{}{}", text(&output.stdout), text(&output.stderr)))
    };
    let shown = ["--ca-file", &authority, "--certificate-file", &certificate, "--key-file", &key];
    let (code, told) = run("https", &shown);
    assert!(code == Some(0) && told.contains("through the tunnel"), "{code:?} {told}");
    for (scheme, more, want) in [
        ("https", &shown[2..], "--ca-file FILE, or OUTRIGGER_CA_FILE"),
        ("https", &shown[..2], "--certificate-file FILE --key-file FILE"),
        ("http", &[][..], "if the server uses TLS, use an https:// URL"),
    ] {
        let (code, told) = run(scheme, more);
        let host = format!("request to {} failed: ", process.web);
        assert!(code == Some(69) && told.contains(&host) && told.contains(want), "{want}: {code:?} {told}");
    }
}

fn text(bytes: &[u8]) -> std::borrow::Cow<'_, str> {
    String::from_utf8_lossy(bytes)
}
