//! `outrigger data sql` with real DuckDB: each field of each record has the value that our own queries show.

use crate::endings::start_ready;
use crate::tokens::{Token, new_token, write_tokens};
use basics::Timestamp;
use serde_json::{Value, json};
use std::fs;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::LazyLock;
use testkit::http_client::{HttpConnection, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::environment::real_input_dir;
use tests::senders::start_time;

/// All records are within microseconds of this time, so that their parts belong to one day.
static START: LazyLock<Timestamp> = LazyLock::new(start_time);
/// Records of a request: enough that a key of one record gets no column.
const RECORDS: usize = 200;
/// Fields that have the same name in a search and in a view.
const SHARED_FIELDS: &str = "service trace_id span_id scope_name took zone user context.id $cost";
const SPAN_FIELDS: &str = "name kind status status_message parent_span_id";
const LOG_FIELDS: &str = "body level severity_number body.time body.trace body.msg body.http.status body.took body.ok body.tags \
                          body.tags.1 body.late body.rare";
/// Other fields, as a search and as SQL name them.
const RENAMED_FIELDS: [(&str, &str); 4] = [
    ("body.Msg", r#""body.Msg_""#),
    ("User", "User_"),
    (r#""service" as own"#, "service_"),
    (r#""it's \"a\"; --""#, r#""it's ""a""; --""#),
];
/// The first lines of each request.
const ODD_LINES: [&str; 10] = [
    r#"{"http.status":1,"http":{"status":2},"msg":"first","msg":"second","rare":"{0}"}"#,
    r#" { "http" : {"status":"teapot"}, "took":null, "Msg":"other", "msg":"\\T \u00e9\n", "r\u0061re":[1, 2] }"#,
    r#"{"msg":"cut off","took":"#,
    r#"{"msg":"long","took":0.30000000000000004,"rare":123456789012345678901234}"#,
    r#"{"msg":"zeros","took":7546716213139.00000000000}"#,
    r#"msg="a \"b\" took=1 \\n \q" rare=C:\new ok took=2"#,
    r#"msg="caf\u00e9 \xc3\xa9 \ud83d\ude00 \U0001f600 \u{e9} \a \033[0m \xff \\n" rare="C:\Users\new""#,
    "msg=zero rare=a\0b took=3",
    "this is prose with msg=1",
    "",
];

fn any_value(value: &Value) -> Value {
    match value {
        Value::Bool(_) => json!({ "boolValue": value }),
        Value::Number(number) if number.is_i64() => json!({ "intValue": value }),
        Value::Object(_) => json!({ "kvlistValue": { "values": attributes(value) } }),
        _ if value.is_number() || value == "NaN" => json!({ "doubleValue": value }),
        _ => json!({ "stringValue": value }),
    }
}

fn attributes(map: &Value) -> Vec<Value> {
    map.as_object().unwrap().iter().map(|(key, value)| json!({ "key": key, "value": any_value(value) })).collect()
}

fn body(request: usize, number: usize, time: Timestamp, trace_id: &str) -> Value {
    let status = 200 + number * 2;
    let late = if request == 8 || number == 12 { r#""late":7,"# } else { "" };
    match number % 4 {
        _ if number < ODD_LINES.len() && (request < 9 || number == 0) => json!(ODD_LINES[number]),
        _ if request == 9 => json!("a part without frequent fields"),
        0 => json!(format!(r#"{{{late}"time":"{time}","http":{{"status":{status}}},"took":{number}.50,"ok":true}}"#)),
        1 => json!(format!(
            r#"{{"Msg":"upper","trace":"{trace_id}","msg":"say \"{number}\"","took":{number},"tags":["a", 1]}}"#
        )),
        2 => json!(format!(r#"time={time} msg="line {number}" http.status={status} took=0.{number}"#)),
        _ => json!({ "msg": "a map", "http": { "status": status } }),
    }
}

/// Serves as a log record and as a span, since OTLP ignores unknown fields.
fn record(request: usize, number: usize) -> Value {
    let ordinal = request * RECORDS + number;
    let time = Timestamp(START.0 + i64::try_from(ordinal).unwrap());
    let trace_id = format!("{:032x}", ordinal + 0xabc);
    let took = [json!(-5), json!(number), json!(number as f64 + 0.5), json!(number.to_string()), json!(true)];
    let extra = match number {
        0..5 => json!({ "took": took[number], "User": "upper", "context": { "id": number } }),
        5 => json!({ "share": "NaN", "zone": "of the record", "": 1, "line\nbreak\0": 1, "\u{1}".repeat(600): 1 }),
        _ => {
            json!({ "took": took[request % 5], "share": 0.5, "user": format!("u{}", number % 7), "context.id": 1, "service": 1,
                     "it's \"a\"; --": number, "zero\0": 1, "c0": 1, "rest": 1, "entry": 1, "found": 1 })
        }
    };
    json!({
        "timeUnixNano": time.0, "severityNumber": number % 25, "body": any_value(&body(request, number, time, &trace_id)),
        "startTimeUnixNano": time.0, "endTimeUnixNano": time.0 + 1_000, "name": "GET /", "kind": number % 6,
        "status": { "code": number % 3, "message": "why" },
        "traceId": trace_id, "spanId": trace_id[16..], "attributes": attributes(&extra),
    })
}

struct Tenant<'p> {
    name: &'static str,
    token: Token,
    plan: &'p ProcessPlan,
    process: &'p OutriggerProcess,
}

impl Tenant<'_> {
    fn request(&self, address: SocketAddr, target: &str, body: Option<Value>) -> Value {
        let bearer = format!("Bearer {}", self.token.secret);
        let headers = [("content-type", "application/json"), ("authorization", &bearer)];
        let (method, body) = body.map_or(("GET", String::new()), |body| ("POST", body.to_string()));
        let response = HttpConnection::connect(address, DEADLINE)
            .unwrap()
            .request(method, target, &headers, body.as_bytes())
            .unwrap();
        assert_eq!(response.status, 200, "{target}: {}", response.text());
        response.json().unwrap()
    }

    /// Sends logs and spans, and waits until both are in parts.
    fn send(&self, request: usize) {
        let records: Vec<Value> = (0..RECORDS).map(|number| record(request, number)).collect();
        let resource =
            json!({ "attributes": attributes(&json!({ "service.name": self.name, "zone": request, "$cost": 1.5 })) });
        let scope = json!({ "name": "http", "attributes": attributes(&json!({ ["zone", "user"][request % 2]: "of the scope" })) });
        let logs = json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "scope": scope, "logRecords": records }] }] });
        let spans = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "scope": scope, "spans": records }] }] });
        self.request(self.process.otlp_http, "/v1/logs", Some(logs));
        self.request(self.process.otlp_http, "/v1/traces", Some(spans));
        let count = (request + 1) * RECORDS;
        eventually("the heads are sealed", || {
            self.duckdb("SELECT count(*) FROM logs UNION ALL SELECT count(*) FROM spans")
                == Ok(json!([[count], [count]]))
        });
    }

    fn views(&self) -> String {
        let mut command = Command::new(binary_path());
        command.args([
            "data",
            "sql",
            "--field=body.rare",
            "--field=body.late",
            "--field=body.tags.1",
            "--tenant",
            self.name,
        ]);
        let output = command.arg(&self.plan.data_dir).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn duckdb(&self, query: &str) -> Result<Value, String> {
        let file = self.plan.work_dir.join("query.sql");
        fs::write(&file, format!("SET enable_progress_bar = false;\n{}{query}", self.views())).unwrap();
        let script = "import duckdb, json, sys; print(json.dumps(duckdb.connect().execute(open(sys.argv[1]).read()).fetchall()))";
        let output = Command::new(real_input_dir().join("venv/bin/python")).args(["-c", script]).arg(file).output();
        let output = output.expect("`cargo xtask test sdks` installs DuckDB");
        serde_json::from_slice(&output.stdout).map_err(|_| String::from_utf8_lossy(&output.stderr).into_owned())
    }

    /// Compares the rows of a search and of an SQL query, as text.
    #[track_caller]
    fn check(&self, signal: &str, search: &str, sql: &str) {
        let texts = |rows: &Value| {
            let text = |cell: &Value| cell.as_str().map_or_else(|| cell.to_string(), str::to_owned);
            rows.as_array()
                .unwrap()
                .iter()
                .map(|row| row.as_array().unwrap().iter().map(text).collect::<Vec<_>>())
                .collect::<Vec<_>>()
        };
        let target = format!("/api/v1/{signal}/query?limit=10000&q={}", percent_encoded(search));
        let ours = texts(&self.request(self.process.web, &target, None)["rows"]);
        let theirs = texts(&self.duckdb(sql).unwrap());
        assert!(!ours.is_empty() && ours.len() == theirs.len(), "{search}: {} and {} rows", ours.len(), theirs.len());
        let differences: Vec<_> = ours.iter().zip(&theirs).filter(|(ours, theirs)| ours != theirs).take(10).collect();
        assert!(differences.is_empty(), "{search}: {differences:?}");
    }

    fn check_all_fields(&self, signal: &str, own_fields: &str) {
        let same = SHARED_FIELDS.split(' ').chain(own_fields.split(' ')).map(|name| (name, format!("\"{name}\"")));
        let renamed = RENAMED_FIELDS.into_iter().filter(|(ours, _)| signal == "logs" || !ours.starts_with("body."));
        let (ours, theirs): (Vec<_>, Vec<_>) =
            same.chain(renamed.map(|(ours, theirs)| (ours, theirs.to_owned()))).unzip();
        let search = format!("* | sort by sequence | fields {}", ours.join(", "));
        self.check(signal, &search, &format!("SELECT {} FROM {signal} ORDER BY sequence", theirs.join(", ")));
    }
}

#[test]
#[ignore = "suite sdks"]
fn duckdb_shows_the_same_fields_as_a_search_after_merges_and_deletes() {
    let dir = tempfile::tempdir().unwrap();
    let tokens = ["red", "blue"].map(|name| (name, new_token(name, "ingest,query,admin", &[name])));
    let token_file = dir.path().join("tokens.yaml");
    write_tokens(&token_file, &[&tokens[0].1, &tokens[1].1]);
    let plan = ProcessPlan {
        data_dir: dir.path().join("service=it's[1]*"),
        collector_yaml: "  logs: { head_age: 1s }\n  traces: { head_age: 1s }\n".to_owned(),
        more_yaml: format!("security: {{ token_file: \"{}\" }}\n", token_file.display()),
        ..ProcessPlan::in_dir(dir.path())
    };
    let process = start_ready(&plan);
    let [red, blue] = tokens.map(|(name, token)| Tenant { name, token, plan: &plan, process: &process });
    blue.send(0);
    for request in 0..8 {
        red.send(request);
    }
    eventually("the parts are merged", || red.views().matches(": 1 in the view").count() == 2);
    for request in 8..10 {
        red.send(request);
    }

    for (signal, own_fields) in [("spans", SPAN_FIELDS), ("logs", LOG_FIELDS)] {
        red.request(process.web, &format!("/api/v1/{signal}/delete"), Some(json!({ "q": "user=u3", "since": "1h" })));
        red.check_all_fields(signal, own_fields);
        blue.check_all_fields(signal, own_fields);
    }
    assert!(red.views().contains("THEN format("), "some lines are shredded");
    for field in ["took", "share", "body.took"] {
        let sql = format!("SELECT count(*) FROM logs WHERE number(\"{field}\") > 0.25");
        red.check("logs", &format!("{field}>0.25 | stats count()"), &sql);
    }
}
