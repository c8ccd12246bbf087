//! The seeds of tests/fuzz and their neighbours: no panic, no wrong count, no more memory than was priced.

use super::build::{self, RECEIVED};
use super::memory::is_priced;
use crate::fuzz;
use crate::otlp::records::validate;
use crate::otlp_json::{self, to_protobuf};
use testkit::allocation::measure;
use testkit::fuzz_corpus::{Effort, replay, seeds};

#[test]
fn otlp_logs_protobuf() {
    replay("otlp_logs_protobuf", Effort::default(), fuzz::otlp_logs_protobuf);
}

#[test]
fn otlp_logs_json() {
    replay("otlp_logs_json", Effort::default(), fuzz::otlp_logs_json);
}

#[test]
fn otlp_spans_protobuf() {
    replay("otlp_spans_protobuf", Effort::default(), fuzz::otlp_spans_protobuf);
}

#[test]
fn otlp_spans_json() {
    replay("otlp_spans_json", Effort::default(), fuzz::otlp_spans_json);
}

#[test]
fn otlp_metrics_protobuf() {
    replay("otlp_metrics_protobuf", Effort::default(), fuzz::otlp_metrics_protobuf);
}

#[test]
fn remote_write() {
    replay("remote_write", Effort::default(), fuzz::remote_write);
}

#[test]
fn otlp_metrics_json() {
    replay("otlp_metrics_json", Effort::default(), fuzz::otlp_metrics_json);
}

#[test]
fn log_line() {
    replay("log_line", Effort::default(), fuzz::log_line);
}

#[test]
fn loki() {
    replay("loki", Effort::default(), fuzz::loki);
}

#[test]
fn elasticsearch() {
    replay("elasticsearch", Effort::default(), fuzz::elasticsearch);
}

#[test]
fn zipkin() {
    replay("zipkin", Effort::default(), fuzz::zipkin);
}

#[test]
fn syslog() {
    replay("syslog", Effort::default(), fuzz::syslog);
}

#[test]
fn log_file() {
    replay("log_file", Effort::default(), fuzz::log_file);
}

#[test]
fn exposition() {
    replay("exposition", Effort::default(), fuzz::exposition);
}

#[test]
fn inflate() {
    replay("inflate", Effort::default(), fuzz::inflate);
}

#[test]
fn decoding_takes_no_more_memory_than_validation_priced() {
    replay("otlp_logs_protobuf", Effort::default(), |body| {
        is_priced(body);
    });
}

#[test]
fn json_takes_memory_in_proportion_to_its_length() {
    replay("otlp_logs_json", Effort::default(), |body| {
        let mut message = Vec::new();
        let (transcoded, taken) = measure(|| to_protobuf(body, &build::wide_limits(), &mut message));
        let limit = 16 * 1024 + body.len() as u64 * 2 * (otlp_json::growth_max(model::Telemetry::Spans) as u64 + 8);
        assert!(taken.peak_bytes <= limit, "{} bytes for {}", taken.peak_bytes, body.len());
        if transcoded.is_ok() {
            is_priced(&message);
        }
    });
}

/// A seed that everything refuses at its first byte tests nothing.
#[test]
fn good_seeds_are_taken_and_hostile_ones_are_not() {
    let is_taken = |target: &str, body: &[u8]| match target {
        "otlp_logs_protobuf" => validate(body, &build::wide_limits(), RECEIVED).is_ok(),
        _ => to_protobuf(body, &build::wide_limits(), &mut Vec::new()).is_ok(),
    };
    for target in ["otlp_logs_protobuf", "otlp_logs_json"] {
        let all = seeds(target);
        let taken: Vec<&str> =
            all.iter().filter(|seed| is_taken(target, &seed.bytes)).map(|seed| &*seed.name).collect();
        for good in ["one_record", "every_field", "bad_records_between_good", "empty_records"] {
            assert!(taken.contains(&good), "{target}: {good} is refused");
        }
        assert!(!taken.contains(&"cut_short"), "{target}");
        assert!(taken.len() * 3 >= all.len(), "{target}: {taken:?}");
    }
}
