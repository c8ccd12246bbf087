//! Encodes a batch of generated lines in each protocol.

use super::request_lines::{Line, SERVICES};
use crate::workloads::protobuf::{attribute, put_fixed64, put_message, put_number, put_text, text};
use basics::Timestamp;
use serde_json::json;

const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// Each line is a bare body, as an agent delivers it.
pub(crate) fn otlp(lines: &[Line], render: fn(&Line) -> String) -> Vec<u8> {
    let by_service = SERVICES.map(|service| (service.to_owned(), service_lines(lines, service).collect()));
    otlp_by_service(&by_service, render)
}

/// Like [`otlp`], with the lines spread evenly over so many services, from `service-0` on.
pub(crate) fn otlp_of_many(lines: &[Line], service_count: usize, render: fn(&Line) -> String) -> Vec<u8> {
    let lines_of = |number: usize| lines.iter().skip(number).step_by(service_count).collect();
    let by_service: Vec<_> = (0..service_count).map(|number| (format!("service-{number}"), lines_of(number))).collect();
    otlp_by_service(&by_service, render)
}

fn otlp_by_service(by_service: &[(String, Vec<&Line>)], render: fn(&Line) -> String) -> Vec<u8> {
    let mut request = Vec::new();
    for (service, lines) in by_service.iter().filter(|(_, lines)| !lines.is_empty()) {
        request.extend(otlp_of_lines(service, lines.iter().map(|line| (line.time, render(line)))));
    }
    request
}

/// The lines of one service, each with the time at which an agent has read it.
pub(crate) fn otlp_of_lines(service: &str, lines: impl Iterator<Item = (Timestamp, String)>) -> Vec<u8> {
    let mut request = Vec::new();
    let mut resource = Vec::new();
    let mut records = Vec::new();
    let mut resource_logs = Vec::new();
    for (time, line) in lines {
        let mut record = Vec::new();
        put_message(&mut record, 5, &text(&line));
        put_fixed64(&mut record, 11, time.0.unsigned_abs());
        put_message(&mut records, 2, &record);
    }
    put_message(&mut resource, 1, &attribute("service.name", &text(service)));
    put_message(&mut resource_logs, 1, &resource);
    put_message(&mut resource_logs, 2, &records);
    put_message(&mut request, 1, &resource_logs);
    request
}

pub(crate) fn json_lines(lines: &[Line]) -> Vec<u8> {
    lines.iter().map(document).collect::<String>().into_bytes()
}

pub(crate) fn bulk(lines: &[Line]) -> Vec<u8> {
    lines
        .iter()
        .map(|line| format!("{{\"create\":{{\"_index\":\"logs\"}}}}\n{}", document(line)))
        .collect::<String>()
        .into_bytes()
}

pub(crate) fn loki_json(lines: &[Line]) -> Vec<u8> {
    let streams = SERVICES.map(|service| {
        let values: Vec<_> = service_lines(lines, service).map(|line| [line.time.0.to_string(), line.json()]).collect();
        json!({ "stream": { "service": service }, "values": values })
    });
    json!({ "streams": streams }).to_string().into_bytes()
}

pub(crate) fn loki_protobuf(lines: &[Line]) -> Vec<u8> {
    let mut request = Vec::new();
    for service in SERVICES {
        let mut stream = Vec::new();
        put_text(&mut stream, 1, &format!("{{service=\"{service}\"}}"));
        for line in service_lines(lines, service) {
            let mut entry = Vec::new();
            let mut time = Vec::new();
            let nanos = line.time.0.unsigned_abs();
            put_number(&mut time, 1, nanos / NANOS_PER_SECOND);
            put_number(&mut time, 2, nanos % NANOS_PER_SECOND);
            put_message(&mut entry, 1, &time);
            put_text(&mut entry, 2, &line.json());
            put_message(&mut stream, 2, &entry);
        }
        put_message(&mut request, 1, &stream);
    }
    snap::raw::Encoder::new().compress_vec(&request).expect("a request is far below 4 GiB")
}

fn service_lines<'l>(lines: &'l [Line], service: &'l str) -> impl Iterator<Item = &'l Line> {
    lines.iter().filter(move |line| line.service == service)
}

fn document(line: &Line) -> String {
    format!("{{\"service\":\"{}\",{}\n", line.service, &line.json()[1..])
}
