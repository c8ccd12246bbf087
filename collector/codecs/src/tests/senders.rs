//! Requests as real senders wrote them, and the records that they become. What it means for users stands in
//! docs/reference/senders.md.
//!
//! `senders/` holds one request a file: Go SDK 1.48 with `otelslog` and `otelzap` 0.21; JavaScript SDK 3.1 with winston
//! transport 0.35 and pino instrumentation 0.70, over JSON; Python SDK 1.45 with structlog instrumentation 0.66 and `logging`.

use super::build::{take, wide_limits};
use crate::otlp_json::to_protobuf;
use model::{DecodedRecords, ValueKind};

/// Severity, body and attributes of a record on one line. Stack traces are left out.
fn line(batch: &DecodedRecords, row: usize) -> String {
    let rows = &batch.attributes;
    let mut line = format!("{} {:?}", batch.severity[row], batch.body.get(row));
    for entry in rows.entries(row) {
        let key = &rows.keys[rows.key[entry] as usize];
        let value = match rows.kind[entry] {
            ValueKind::Empty => "none".to_owned(),
            ValueKind::Int => rows.bits[entry].cast_signed().to_string(),
            ValueKind::Double => format!("{:?}", f64::from_bits(rows.bits[entry])),
            _ => rows.text.get(entry).to_owned(),
        };
        if !key.starts_with("code.") && &**key != "exception.stacktrace" {
            line.push_str(&format!(" {key}={value}"));
        }
    }
    line
}

#[track_caller]
fn check(request: &[u8], want: &[&str]) -> DecodedRecords {
    let (validation, batch) = take(request, &wide_limits()).unwrap();
    let lines: Vec<String> = (0..batch.len()).map(|row| line(&batch, row)).collect();
    assert_eq!((lines, validation.rejected.len()), (want.iter().map(|line| (*line).to_owned()).collect(), 0));
    batch
}

#[test]
fn levels_of_go_beyond_error_are_severities_though_they_come_without_a_number() {
    check(
        include_bytes!("senders/go-logs.bin"),
        &[
            "17 \"cannot save order\" took=1500000000 exception.message=quota of tenant exception.type=*errors.errorString",
            "24 \"above fatal\"",
            "24 \"far above fatal\"",
            "17 \"cannot save order\" took=1500000000 exception.message=disk full exception.type=*errors.errorString",
        ],
    );
}

#[test]
fn large_numbers_of_javascript_are_doubles_and_what_is_no_number_is_no_value() {
    let mut message = Vec::new();
    to_protobuf(include_bytes!("senders/javascript-logs.json"), &wide_limits(), &mut message).unwrap();
    check(
        &message,
        &[
            "9 \"a big number\" big=1e20 nan=none inf=none half=1.5 neg=-1e19",
            "9 \"\"",
            "9 \"user signed in\" name=Kim code=7 userId=12 exception.type=7",
            "9 \"user signed in twice\" code=7 exception.type=7 exception.message=twice",
            "17 \"boom\" exception.type=Error exception.message=boom",
            "11 \"a notice\"",
            "24 \"an audit\"",
            "9 \"an info\"",
            "21 \"a fatal\"",
        ],
    );
}

#[test]
fn records_of_structlog_have_only_the_time_at_which_they_were_seen() {
    let batch = check(
        include_bytes!("senders/python-logs.bin"),
        &[
            "13 \"stock is late\" wait=1.5",
            "17 \"cannot read order 7\" exception.type=KeyError exception.message=b",
            "17 \"refused\" exception.type=Refused exception.message=2",
        ],
    );
    assert_eq!((batch.time_unix_nano[0], batch.observed_time_unix_nano[0]), (0, 1_797_958_166_736_797_616));
    assert!(batch.time_unix_nano[1] > 0);
}
