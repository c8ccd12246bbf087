//! Parts as others read them: DuckDB, pyarrow, polars and ClickHouse open the files of several parts together, by the names of their columns,
//! and count what our own searches count.

use crate::endings::{balanced, stopped_cleanly};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use testkit::api_client::search_all;
use testkit::http_client::{self, HttpConnection};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};
use tests::environment::{real_input_dir, repository};
use tests::senders::start_time;

/// The word that is counted in messages.
const WORD: &str = "timeout";
/// Records of each request: enough that a key which one of them has is rare, that columns have several pages, and that strings
/// which all differ are stored one by one.
const RECORDS: i64 = 4_500;
/// The records from this one on have lists, which get no column. That gives `rest` several pages, the first nearly empty.
const FIRST_WITH_LISTS: i64 = 2_000;
const LIST_KEYS: [&str; 3] = ["rare.x", "rare.y", "rare.z"];

fn string(text: &str) -> Value {
    json!({ "stringValue": text })
}

fn attribute(key: &str, value: Value) -> Value {
    json!({ "key": key, "value": value })
}

/// What a record has beside what all have. The keys, and the types of one of them, differ from request to request.
fn own_attributes(request: i64, number: i64) -> Vec<Value> {
    let took = number % 50;
    let mut attributes = match request {
        0 => vec![attribute("took", json!({ "intValue": took.to_string() }))],
        1 => vec![attribute("took", string(&format!("{took} ms"))), attribute("done", json!({ "boolValue": true }))],
        _ => vec![
            attribute("took", json!({ "intValue": took.to_string() })),
            attribute("share", json!({ "doubleValue": 0.25 })),
        ],
    };
    attributes.push(attribute("request.id", string(&request_id(request, number))));
    if number % 3 == 0 {
        attributes.push(attribute("part", json!({ "doubleValue": part(number) })));
    }
    if number % 4 != 0 {
        attributes.push(attribute("size", json!({ "intValue": size(request, number).to_string() })));
    }
    if number == 7 {
        attributes.push(attribute("rare.text", string("only once")));
        attributes.push(attribute("rare.number", json!({ "intValue": "-5" })));
        attributes
            .push(attribute("rare.list", json!({ "arrayValue": { "values": [string("a"), { "intValue": "1" }] } })));
    }
    if number >= FIRST_WITH_LISTS {
        let list = json!({ "arrayValue": { "values": [{ "intValue": number.to_string() }] } });
        attributes.extend(LIST_KEYS.map(|key| attribute(key, list.clone())));
    }
    attributes
}

fn request_id(request: i64, number: i64) -> String {
    format!("{request}-{:x}", number * 7_919)
}

/// Numbers that are smallest in another encoding in each part: by their differences, split by byte, and as a dictionary.
fn size(request: i64, number: i64) -> i64 {
    let mixed = number.pow(3) % 65_521;
    match request {
        0 => number * 5 + mixed % 4,
        1 => mixed >> (number % 8),
        _ => mixed % 40 * 1_000_003,
    }
}

/// A number that is exact in binary.
fn part(number: i64) -> f64 {
    number as f64 / 8.0
}

fn body(number: i64) -> String {
    match number % 5 {
        0 => format!("timeout after {number} ms"),
        1 => format!("two timeouts on node-{number}"),
        2 => format!("read_timeout: {number}"),
        _ => format!("request {number} took its time"),
    }
}

fn request(request: i64, time: &dyn Fn(i64) -> i64) -> Value {
    let service = ["shop", "cart", "shop"][usize::try_from(request).unwrap()];
    let records: Vec<Value> = (0..RECORDS)
        .map(|number| {
            let level = [("INFO", 9), ("WARN", 13), ("ERROR", 17)][usize::try_from(number % 3).unwrap()];
            json!({
                "timeUnixNano": time(number).to_string(),
                "severityText": level.0,
                "severityNumber": level.1,
                "body": string(&body(number)),
                "traceId": format!("{:032x}", request * 100_000 + number / 2 + 1),
                "attributes": own_attributes(request, number),
            })
        })
        .collect();
    let resource = [
        attribute("service.name", string(service)),
        attribute("replicas", json!({ "intValue": (request + 1).to_string() })),
    ];
    json!({ "resourceLogs": [{ "resource": { "attributes": resource }, "scopeLogs": [{ "logRecords": records }] }] })
}

fn send(process: &OutriggerProcess, request: &Value) {
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    let response = connection.request("POST", "/v1/logs", &headers, request.to_string().as_bytes()).unwrap();
    assert_eq!((response.status, response.text().as_str()), (200, "{}"));
}

/// The value of a gauge of the logs' store.
fn gauge(process: &OutriggerProcess, name: &str) -> u64 {
    let page = http_client::get(process.web, "/metrics", DEADLINE).unwrap().text();
    let line = page.lines().find(|line| line.starts_with(name)).unwrap_or_else(|| panic!("{name} is not in\n{page}"));
    line.rsplit(' ').next().unwrap().parse().unwrap()
}

fn records_files(dir: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            records_files(&path, found);
        } else if path.ends_with("records.parquet") {
            found.push(path);
        }
    }
}

/// What another program finds in the files.
fn read_with(reader: &str, files: &[PathBuf]) -> Value {
    let python = real_input_dir().join("venv/bin/python");
    let mut command = Command::new(&python);
    command.arg(repository().join("tests/real-input/outside-readers/read_parts.py")).args([reader, WORD, "shop,cart"]);
    command.args(files);
    let output = command.output().unwrap_or_else(|error| panic!("cannot start {} ({error})", python.display()));
    assert!(output.status.success(), "{reader}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
#[ignore = "suite sdks"]
fn other_programs_read_several_parts_together_and_count_the_same() {
    assert!(
        real_input_dir().join("prepared").is_file(),
        "the real readers are not installed; run `cargo xtask test sdks`"
    );
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path()).with_small_heads();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let first = start_time().0;
    let mut times = Vec::new();
    for number in 0..3 {
        // Nanoseconds that no coarser clock could tell.
        let time = |record: i64| first + number * 1_000_000_000 + record * 1_000_001;
        times.extend((0..RECORDS).map(time));
        send(&process, &request(number, &time));
        // Each request becomes a part of its own.
        let sent = u64::try_from((number + 1) * RECORDS).unwrap();
        eventually("the head is sealed", || gauge(&process, "outrigger_part_records{signal=\"logs\"}") >= sent);
    }
    times.sort_unstable();
    balanced(&process);
    let count = |query: &str| search_all(process.web, query).unwrap().records.len();
    let ours = json!({
        "total": count(""),
        "by_level": { "INFO": count("level=info"), "WARN": count("level=warn"), "ERROR": count("level=error") },
        "by_service": { "shop": count("service=\"shop\""), "cart": count("service=\"cart\"") },
        "with_word": count(&format!("body:{WORD}")),
        "times_ns": times,
    });
    assert_eq!((&ours["total"], &ours["with_word"]), (&json!(3 * RECORDS), &json!(3 * RECORDS * 2 / 5)));

    let mut files = Vec::new();
    records_files(&dir.path().join("data"), &mut files);
    assert!(files.len() >= 3, "{files:?}");
    for reader in ["duckdb", "pyarrow", "polars", "chdb"] {
        let theirs = read_with(reader, &files);
        for (what, value) in ours.as_object().unwrap() {
            assert_eq!(theirs[what], *value, "{what} as {reader} finds it");
        }
        let numbers: i64 = (0..RECORDS).map(|number| number % 50).sum();
        assert_eq!(theirs["sum_took"], json!(2 * numbers), "{reader}");
        let texts = theirs["texts_took"].as_array().unwrap();
        assert!(texts.len() == usize::try_from(RECORDS).unwrap() && texts[0] == "0 ms", "{reader}: {texts:?}");
        let rare = |key: &str, kind: u8, bits: u64, text: &str| json!([key, kind, bits, text]);
        let mut of_one = vec![
            rare("rare.list", 6, 0, r#"["a",1]"#),
            rare("rare.number", 3, 5_u64.wrapping_neg(), ""),
            rare("rare.text", 1, 0, "only once"),
        ];
        for key in LIST_KEYS {
            of_one.extend((FIRST_WITH_LISTS..RECORDS).map(|number| rare(key, 6, 0, &format!("[{number}]"))));
        }
        let want: Vec<Value> = of_one.iter().flat_map(|entry| std::iter::repeat_n(entry.clone(), 3)).collect();
        assert_eq!(theirs["rest"], json!(want), "{reader}");
        assert_eq!(theirs["trace_ids"], json!(3 * RECORDS / 2), "{reader}");
        let ids = (0..3).flat_map(|request| (0..RECORDS).map(move |number| request_id(request, number)));
        let mut ids: Vec<String> = ids.collect();
        ids.sort_unstable();
        assert_eq!(theirs["request_ids"], json!(ids), "{reader}");
        let mut parts: Vec<f64> = (0..RECORDS).step_by(3).flat_map(|number| [part(number); 3]).collect();
        parts.sort_by(f64::total_cmp);
        assert_eq!(theirs["parts"], json!(parts), "{reader}");
        let sized = || (0..RECORDS).filter(|number| number % 4 != 0);
        let sizes: Vec<i64> = (0..3).flat_map(|request| sized().map(move |number| size(request, number))).collect();
        assert_eq!(theirs["sizes"], json!(sizes), "{reader}");
        assert_eq!(theirs["resource"], json!([1, 2, 3]), "{reader}");
        if reader == "pyarrow" {
            let all =
                ["BYTE_STREAM_SPLIT", "DELTA_BINARY_PACKED", "DELTA_BYTE_ARRAY", "PLAIN", "RLE", "RLE_DICTIONARY"];
            assert_eq!(theirs["encodings"], json!(all), "the typed columns have every encoding that is written");
        }
        let columns = theirs["columns"].as_object().unwrap();
        for name in ["time", "sequence", "service", "body", "int:took", "str:took", "bool:done", "double:share"] {
            assert!(columns.contains_key(name), "{reader} finds no {name} in {columns:?}");
        }
    }
    stopped_cleanly(process);
}

#[test]
#[ignore = "suite sdks"]
fn duckdb_reads_series_with_the_queries_of_the_format_page() {
    let page = fs::read_to_string(repository().join("docs/formats/series-part.md")).unwrap();
    let queries = page.split("```sql").skip(1).map(|rest| rest.split("```").next().unwrap());
    let script = "import duckdb, json, sys; print(json.dumps(duckdb.sql(sys.argv[1]).fetchall()))";
    let columns = ["value", "side, bucket, count", "value, exemplar_labels"];
    let responses = queries.zip(columns).map(|(query, columns)| {
        let query = format!("SELECT time_ms % 1000, {columns} FROM ({query}) ORDER BY ALL").replace("metrics/", "");
        let mut command = Command::new(real_input_dir().join("venv/bin/python"));
        let output = command.args(["-c", script, &query]).current_dir(repository().join("tests/formats/series-part-2"));
        let output = output.output().expect("`cargo xtask test sdks` installs DuckDB");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    });
    let buckets = "[[1, 1, -2, 1.0], [1, 1, 0, 2.0], [2, 1, -2, 4.0], [2, 1, -1, 1.0], [2, 1, 0, 2.0], [3, -1, 4, 2.0], \
                   [3, 0, 0, 1.0], [3, 1, -2, 5.0], [3, 2, 0, 1.0], [4, 1, -2, 3.0], [4, 1, -1, 1.0], [5, 1, -2, 0.0], \
                   [5, 1, -1, 2.0], [6, 1, -2, 7.0], [7, 1, 0, 0.5], [7, 1, 1, 1.5], [7, 2, 0, 2.0]]";
    let floats = "[[1, 0.30000000000000004], [1, 1.0], [1, 20.25], [2, 20.5], [8, NaN]]";
    assert_eq!(responses.collect::<Vec<_>>(), [floats, buckets, r#"[[0, 0.3, ["trace_id", "4bf92f35"]]]"#]);
}
