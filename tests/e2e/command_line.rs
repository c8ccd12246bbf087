//! The commands as one product: ranges and zones work alike on all, and a command that is printed reaches the same data.

use crate::calls::{now_ns, resource};
use crate::endings::start_ready;
use crate::tokens::{Token, new_token, write_tokens};
use basics::Timestamp;
use serde_json::{Value, json};
use std::process::{Command, Output, Stdio};
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

const HOUR_NS: u128 = 3_600_000_000_000;
const STATEMENT: &str = "select id\n\tfrom invoices where name = 'it''s'";

/// A collector whose tenant `shop` has a failed span and its log record, three hours old.
struct Shop {
    process: OutriggerProcess,
    time: Timestamp,
    token: Token,
    dir: tempfile::TempDir,
}

impl Shop {
    fn start() -> Shop {
        let dir = tempfile::tempdir().unwrap();
        let token = new_token("kim", "ingest,query,admin", &["blog", "shop"]);
        let tokens = dir.path().join("tokens.yaml");
        write_tokens(&tokens, &[&token]);
        std::fs::write(dir.path().join("kim's token"), &token.secret).unwrap();
        let more_yaml = format!("security: {}\n", json!({ "token_file": tokens }));
        let process = start_ready(&ProcessPlan { more_yaml, ..ProcessPlan::in_dir(dir.path()) });
        let time = (now_ns() - 3 * HOUR_NS) / 1_000_000_000 * 1_000_000_000 + 123_456_789;
        let shop = Shop { process, time: Timestamp(time.try_into().unwrap()), token, dir };
        shop.send_span(time, 1);
        let stack = "java.io.IOException: gone\n\tat shop.Pay.charge(Pay.java:7)";
        let mut record = json!({
            "timeUnixNano": time.to_string(), "severityNumber": 17, "body": { "stringValue": "charge failed" },
            "attributes": attributes(&[("exception.type", "java.io.IOException"), ("exception.stacktrace", stack)]),
        });
        let latitude = json!({ "key": "latitude", "value": { "doubleValue": 37.566_535_012_34 } });
        record["attributes"].as_array_mut().unwrap().push(latitude);
        let logs = json!([{ "resource": resource("pay"), "scopeLogs": [{ "logRecords": [record] }] }]);
        shop.send("/v1/logs", &json!({ "resourceLogs": logs }));
        testkit::eventually("the span and the record are stored", || {
            ["logs", "traces"].iter().all(|command| !shop.printed(&format!("{command} --since 4h")).is_empty())
        });
        shop
    }

    fn send_span(&self, time: u128, id: u8) {
        let span = json!({
            "traceId": format!("{id:032}"), "spanId": format!("{id:016}"), "name": "SELECT", "kind": 3,
            "startTimeUnixNano": time.to_string(), "endTimeUnixNano": (time + 43_954_038).to_string(),
            "attributes": attributes(&[("db.system", "postgresql"), ("db.statement", STATEMENT)]),
        });
        let spans = json!([{ "resource": resource("pay"), "scopeSpans": [{ "spans": [span] }] }]);
        self.send("/v1/traces", &json!({ "resourceSpans": spans }));
    }

    fn send(&self, path: &str, request: &Value) {
        let mut connection = HttpConnection::connect(self.process.otlp_http, DEADLINE).unwrap();
        let bearer = format!("Bearer {}", self.token.secret);
        let headers = [("content-type", "application/json"), ("authorization", &bearer), ("x-scope-orgid", "shop")];
        let response = connection.request("POST", path, &headers, request.to_string().as_bytes()).unwrap();
        assert_eq!(response.status, 200, "{}", response.text());
    }

    fn command(&self, words: &str) -> String {
        let dir = self.dir.path().display();
        format!("outrigger {words} --url http://{} --tenant shop --token-file \"{dir}/kim's token\"", self.process.web)
    }

    fn run(&self, words: &str) -> Output {
        paste(&self.command(words))
    }

    #[track_caller]
    fn printed(&self, words: &str) -> String {
        stdout(&self.run(words))
    }

    /// The time of the span and the record on the clocks of Seoul, moved by some minutes.
    fn in_seoul(&self, minutes: i64) -> String {
        format!("{:.19}", Timestamp(self.time.0 + (9 * 60 + minutes) * 60_000_000_000).to_string())
    }
}

fn attributes(pairs: &[(&str, &str)]) -> Value {
    pairs.iter().map(|(key, value)| json!({ "key": key, "value": { "stringValue": value } })).collect()
}

/// Runs a line in a shell that has no variable of Outrigger.
fn paste(line: &str) -> Output {
    let path = format!("{}:{}", binary_path().parent().unwrap().display(), std::env::var("PATH").unwrap());
    Command::new("bash").args(["-c", line]).env_clear().env("PATH", path).stdin(Stdio::null()).output().unwrap()
}

#[track_caller]
fn stdout(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout.clone()).unwrap()
}

#[test]
fn a_range_in_local_time_selects_the_same_data_in_every_command() {
    let shop = Shop::start();
    let around = format!("--since {} --until {} --tz Asia/Seoul", shop.in_seoul(-1), shop.in_seoul(1));
    let later = format!("--start {} --end {} --tz +09:00", shop.in_seoul(1), shop.in_seoul(2));
    for (command, found) in [
        ("logs", "charge failed"),
        ("logs --format csv", "charge failed"),
        ("query 'charge | stats count() by service'", "pay"),
        ("traces", "SELECT"),
        ("exceptions", "IOException"),
        ("statements", "invoices"),
        ("delete traces '*' --dry-run", "1 record matched"),
    ] {
        assert!(shop.printed(&format!("{command} {around}")).contains(found), "{command}");
        assert!(!shop.printed(&format!("{command} {later}")).contains(found), "{command}");
    }
    for command in ["findings", "services", "infrastructure", "metrics up", "incident list", "ingestion usage"] {
        shop.printed(&format!("{command} --since 0:00 --until 23:59:59.999 --tz Asia/Seoul --json"));
    }
}

#[test]
fn a_duration_without_its_unit_deletes_nothing() {
    let shop = Shop::start();
    let refused = shop.run("delete logs '*' --since 30 --dry-run");
    assert_eq!(refused.status.code(), Some(64));
    assert!(String::from_utf8_lossy(&refused.stderr).contains("with its unit"), "{refused:?}");
    let refused = shop.run("silence add Down --start 2h --for 1h --reason work");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("write +2h"), "{refused:?}");
}

#[test]
fn a_mark_has_the_environment_that_is_named() {
    let shop = Shop::start();
    shop.printed("mark retired --service pay --shutdown --environment production");
    let marks = "logs outrigger.shutdown=true --environment production";
    testkit::eventually("the mark is stored", || shop.printed(marks).contains("retired"));
    // A mark does not show that its service runs there.
    let complaints = String::from_utf8(shop.run("logs --since 4h --environment staging").stderr).unwrap();
    assert!(complaints.contains("these have: none\n"), "{complaints}");
}

#[test]
fn times_are_printed_in_the_zone_and_rounded() {
    let shop = Shop::start();
    let second = shop.in_seoul(0);
    for (command, time) in [("logs", ".123+09:00"), ("traces", ".123+09:00"), ("exceptions", "+09:00")] {
        let printed = shop.printed(&format!("{command} --since 4h --tz Asia/Seoul"));
        assert!(printed.contains(&format!("{second}{time} ")), "{printed}");
    }
    let logs = shop.command("logs --since 4h");
    let printed = stdout(&paste(&format!("OUTRIGGER_TZ=Asia/Seoul {logs}")));
    assert!(
        printed.starts_with(&second) && printed.ends_with("\n        at shop.Pay.charge(Pay.java:7)\n"),
        "{printed}"
    );
    assert_eq!(paste(&format!("OUTRIGGER_TZ=Seoul {logs}")).status.code(), Some(64));
    let average = shop.printed("traces '* | stats avg(duration)' --since 4h");
    assert_eq!(average.lines().last(), Some("44ms"));
    let grouped = shop.printed("logs '* | stats avg(latitude) as mean by latitude' --since 4h");
    let row: Vec<&str> = grouped.lines().last().unwrap().split_whitespace().collect();
    assert!(row.contains(&"37.56653501234") && row.contains(&"37.567"), "{grouped}");
}

#[test]
fn logs_takes_pipes_and_promql_is_sent_to_metrics() {
    let shop = Shop::start();
    let table = shop.printed("logs 'charge | stats count() as n by service' --since 4h --json");
    assert_eq!(table, "{\"n\":1,\"service\":\"pay\"}\n");
    let complaints = String::from_utf8(shop.run("query 'rate(up[5m])'").stderr).unwrap();
    assert!(complaints.contains("outrigger metrics --url"), "{complaints}");
}

#[test]
fn a_printed_command_finds_its_records_when_pasted() {
    let shop = Shop::start();
    let first_id = |list: &str| shop.printed(list).lines().nth(1).unwrap().split(' ').next().unwrap().to_owned();
    let exception = format!("exceptions {} --since 4h", first_id("exceptions --since 4h"));
    let statement = format!("statements {} --since 4h", first_id("statements --since 4h"));
    let check = |command: &str| {
        let printed = shop.printed(command);
        let lines: Vec<&str> = printed.lines().filter_map(|line| line.get(line.find("outrigger ")?..)).collect();
        assert!(!lines.is_empty(), "{printed}");
        for line in lines {
            assert!(stdout(&paste(line)).contains("pay"), "{line}");
        }
    };
    check(&exception);
    check(&statement);
    // A name has no time, so its command searches the last hour.
    shop.send_span(now_ns() - 1_000_000_000, 2);
    testkit::eventually("the span is stored", || !shop.printed("traces").is_empty());
    check("find invoices");
}

#[test]
fn the_url_of_another_service_is_named_as_the_mistake() {
    let shop = Shop::start();
    for command in ["cache stats", "queue topics"] {
        let complaints = String::from_utf8(shop.run(command).stderr).unwrap();
        assert!(complaints.contains("is a collector"), "{complaints}");
    }
}
