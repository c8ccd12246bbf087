//! Tokens: who may send, who may ask, for whom; and how one is replaced while everything runs.

mod roles;

use crate::endings::start_ready;
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;
use testkit::api_client::{ledger, ledger_at_rest_as};
use testkit::http_client::{HttpConnection, HttpResponse};
use testkit::log_load::LogLoad;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::senders::start_time;

/// A token, and the entry of the token file that lets it in.
pub(crate) struct Token {
    pub(crate) secret: String,
    entry: String,
}

/// Makes a token as an operator does: the secret is for its holder, the lines below `tokens:` for the file.
pub(crate) fn new_token(name: &str, scope: &str, tenants: &[&str]) -> Token {
    let mut arguments = vec!["token", "new", name, "--scope", scope];
    arguments.extend(tenants.iter().flat_map(|tenant| ["--tenant", *tenant]));
    let output = Command::new(binary_path()).args(arguments).stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let secret = String::from_utf8(output.stdout).unwrap();
    let explanation = String::from_utf8(output.stderr).unwrap();
    assert!(secret.starts_with("otr_") && !explanation.contains(secret.trim()), "{explanation}");
    let below = explanation.lines().skip_while(|line| *line != "tokens:").skip(1);
    let entry: Vec<&str> = below.take_while(|line| line.starts_with(' ')).collect();
    Token { secret: secret.trim().to_owned(), entry: entry.join("\n") + "\n" }
}

pub(crate) fn write_tokens(path: &Path, tokens: &[&Token]) {
    let entries: String = tokens.iter().map(|token| token.entry.as_str()).collect();
    // As an editor does it: the file is whole at any moment.
    let next = path.with_extension("next");
    fs::write(&next, format!("tokens:\n{entries}")).unwrap();
    fs::rename(next, path).unwrap();
}

fn send(process: &OutriggerProcess, token: Option<&Token>, body: &[u8]) -> HttpResponse {
    ask(process.otlp_http, "POST", "/v1/logs", token, body)
}

fn search(process: &OutriggerProcess, token: Option<&Token>) -> HttpResponse {
    ask(process.web, "GET", "/api/v1/logs/search?since=1h", token, &[])
}

fn ask(at: std::net::SocketAddr, method: &str, path: &str, token: Option<&Token>, body: &[u8]) -> HttpResponse {
    let bearer = token.map(|token| format!("Bearer {}", token.secret));
    let mut headers = vec![("content-type", "application/x-protobuf")];
    headers.extend(bearer.as_deref().map(|bearer| ("authorization", bearer)));
    HttpConnection::connect(at, DEADLINE).unwrap().request(method, path, &headers, body).unwrap()
}

#[test]
fn added_tokens_work_and_the_commands_name_refused_senders_and_missing_scopes() {
    let dir = tempfile::tempdir().unwrap();
    let run = |line: &str| {
        let output = Command::new(binary_path()).args(line.split(' ')).current_dir(dir.path()).output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    run("token new shop --add-to tokens.yaml");
    fs::write(dir.path().join("token"), run("token new kim --scope query,admin --add-to tokens.yaml")).unwrap();
    assert!(run("token new kim --add-to tokens.yaml").contains("already exists"));
    let mut plan = ProcessPlan::in_dir(dir.path());
    plan.more_yaml = format!("security: {{ token_file: \"{}\" }}\n", dir.path().join("tokens.yaml").display());
    let process = start_ready(&plan);
    assert_eq!(send(&process, None, &[]).status, 401);
    for (line, wanted) in [
        ("doctor --token-file token", "to /v1/logs refused: a token is required"),
        ("delete logs x --yes", "--scope admin"),
        ("backup", "'data backup'"),
    ] {
        let printed = run(&format!("{line} --url http://{}", process.web));
        assert!(printed.contains(wanted), "{line}: {printed}");
    }
}

#[test]
fn a_token_opens_what_its_scope_and_tenant_say_and_is_replaced_without_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tokens.yaml");
    let shop = new_token("shop-gateway", "ingest", &["shop"]);
    let reader = new_token("shop-reader", "query", &["shop"]);
    let other = new_token("bank-reader", "query", &["bank"]);
    write_tokens(&file, &[&shop, &reader, &other]);
    let mut plan = ProcessPlan::in_dir(dir.path()).with_fast_timers();
    plan.more_yaml = format!("security: {{ token_file: \"{}\" }}\n", file.display());
    let process = start_ready(&plan);
    // The same bytes again would be a retry, which is answered and not stored twice.
    let mut load = LogLoad::new("tokens", 1, start_time());
    let body = load.request(3).body;
    assert_eq!(send(&process, None, &body).status, 401);
    assert_eq!(send(&process, Some(&reader), &body).status, 403, "a reader does not send");
    assert_eq!(send(&process, Some(&shop), &body).status, 200);
    assert_eq!(search(&process, None).status, 401);
    assert_eq!(search(&process, Some(&shop)).status, 403, "a sender does not read");
    let found_count = || search(&process, Some(&reader)).json().unwrap()["records"].as_array().unwrap().len();
    eventually("the records are found", || found_count() == 3);
    let others = search(&process, Some(&other)).json().unwrap();
    assert_eq!(others["records"].as_array().unwrap().len(), 0, "one tenant never sees another's records");

    let renewed = new_token("shop-gateway", "ingest", &["shop"]);
    write_tokens(&file, &[&renewed, &reader, &other]);
    let body = load.request(3).body;
    eventually("the changed file is read", || send(&process, Some(&renewed), &body).status == 200);
    assert_eq!(send(&process, Some(&shop), &body).status, 401, "the old token is out");

    let account = ledger_at_rest_as(process.web, Some(&reader.secret), "shop", DEADLINE).unwrap();
    assert_eq!((account.received, account.stored), (6, 6));
    let seen_by_other = ledger(process.web, Some(&other.secret)).unwrap();
    assert!(seen_by_other.iter().all(|account| account.tenant == "bank"), "{seen_by_other:?}");

    let send_one_more = || assert_eq!(send(&process, Some(&renewed), &load.request(1).body).status, 200);
    check_revoked_tail(&process, dir.path(), &reader, send_one_more, || write_tokens(&file, &[&renewed, &other]));
    assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
}

/// A live tail in a terminal ends when its token goes, and says why.
fn check_revoked_tail(
    process: &OutriggerProcess,
    dir: &Path,
    token: &Token,
    mut send_one_more: impl FnMut(),
    revoke: impl Fn(),
) {
    let token_file = dir.join("follower.token");
    fs::write(&token_file, &token.secret).unwrap();
    let mut command = Command::new(binary_path());
    command.args(["logs", "-f", "-n", "0", "--url", &format!("http://{}", process.web), "--token-file"]);
    command.arg(&token_file).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    for variable in ["CA_FILE", "CERTIFICATE_FILE", "KEY_FILE"] {
        command.env_remove(format!("OUTRIGGER_{variable}"));
    }
    let mut follower = command.spawn().unwrap();
    let mut stdout = BufReader::new(follower.stdout.take().unwrap());
    let (printed, first_line) = mpsc::sync_channel(1);
    std::thread::spawn(move || {
        let read = stdout.read_line(&mut String::new()).map(drop);
        basics::ignore_error(printed.send(read.is_ok()), "the test has failed already");
        basics::ignore_error(io::copy(&mut stdout, &mut io::sink()), "the follower has gone");
    });
    // Records are sent until one comes: then the stream is open.
    eventually("a record is followed", || {
        send_one_more();
        first_line.recv_timeout(Duration::from_millis(200))
    });
    revoke();
    eventually("the follower ends by itself", || follower.try_wait().unwrap());
    let told = follower.wait_with_output().unwrap();
    let text = String::from_utf8_lossy(&told.stderr);
    assert!(text.contains("the token is no longer authorised for this request"), "{told:?}");
    assert!(told.status.code() == Some(64) && text.contains("does not recognise the token in"), "{told:?}");
}
