//! Reads the examples of docs/reference/query-language.md. The tests of ClickHouse include this file too.

use model::{Filter, Level, Record, Severity, Value};
use query_testkit::{NOW, record, record_with};
use std::sync::Arc;

const PAGE: &str = include_str!("../../../../../../docs/reference/query-language.md");

pub(super) fn blocks(name: &str) -> impl Iterator<Item = &'static str> {
    let start = format!("```{name}\n");
    let mut rest = PAGE;
    std::iter::from_fn(move || {
        let (_, behind) = rest.split_once(&start)?;
        let (block, behind) = behind.split_once("```").expect("a block is closed");
        rest = behind;
        Some(block)
    })
}

fn example(text: &str) -> Record {
    let Some((field, rest)) = text.strip_prefix('@').map(|text| text.split_once(' ').unwrap_or((text, ""))) else {
        return content(text);
    };
    let mut record = example(rest);
    let (name, value) = field.split_once('=').unwrap();
    let mut stream = (*record.stream).clone();
    match name {
        "service" => stream.resource.push(("service.name".into(), Value::Str(value.into()))),
        "scope_name" => stream.scope_name = value.into(),
        "level" => record.severity = Level::parse(value).map_or(Severity(0), Level::lowest),
        "severity_text" => record.severity_text = value.into(),
        "event_name" => record.event_name = value.into(),
        "time" => record.position.time = search_lang::parse_time(value, NOW).unwrap(),
        "trace_id" => record.trace_id = Some(value.parse().unwrap()),
        "span_id" => record.span_id = Some(value.parse().unwrap()),
        other => {
            let key = other.strip_prefix("resource.").unwrap_or_else(|| panic!("no field of a record: {other}"));
            stream.resource.push((key.into(), Value::Str(value.into())));
        }
    }
    record.stream = Arc::new(stream);
    record
}

fn content(text: &str) -> Record {
    if !text.starts_with('{') {
        return record(text);
    }
    match Value::parse_text_form(text) {
        Some(Value::Map(entries)) => {
            let attributes: Vec<(&str, Value)> = entries.iter().map(|(key, value)| (&**key, value.clone())).collect();
            record_with(&attributes)
        }
        _ => panic!("these are no attributes: {text}"),
    }
}

/// Each query with its records, and whether it finds them.
pub(super) fn search_examples() -> Vec<(Filter, Vec<(Record, bool)>)> {
    let mut all: Vec<(Filter, Vec<(Record, bool)>)> = Vec::new();
    for line in blocks("search").flat_map(str::lines) {
        let found = line.strip_prefix("  + ").map(|text| (example(text), true));
        match found.or_else(|| line.strip_prefix("  - ").map(|text| (example(text), false))) {
            Some(record) => all.last_mut().expect("a query stands before its records").1.push(record),
            None => {
                all.push((search_lang::parse(line, NOW).unwrap_or_else(|error| panic!("{line}: {error}")), Vec::new()))
            }
        }
    }
    let records: usize = all.iter().map(|(_, records)| records.len()).sum();
    assert!(all.len() > 90 && records > 200, "{} queries and {records} records were read", all.len());
    all
}
