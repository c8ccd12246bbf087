//! A line has the same level, fields and exception, whichever protocol brings it.

use super::build::{request, string};
use super::translated::{CRASHES, admitted, builder, shown, stored, with_ids};
use crate::log_file::{FileSettings, LogFile, Origin};
use crate::syslog::{MessageBatch, SenderZone, SenderZones};
use crate::{elasticsearch, loki};
use model::{DecodedRecords, Signal, Zone};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use proptest::prelude::*;
use proptest::sample::select;
use prost::Message;
use serde_json::json;

/// Lines with the words `LEVEL`, `NUMBER` and `TEXT`, each with something that must be read from it.
const FORMATS: &[(&str, &str)] = &[
    ("2027-01-15T07:59:00.123Z LEVEL NUMBER --- [nio-8080-exec-1] c.shop.Pay : TEXT", "LEVEL"),
    ("2027-01-15 07:59:00,123 LEVEL [shop,TRACE,SPAN] TEXT NUMBER", "TRACE"),
    ("time=2027-01-15T07:59:00Z level=LEVEL msg=\"TEXT NUMBER\" trace_id=TRACE", "TRACE"),
    (r#"{"time":"2027-01-15T07:59:00Z","level":"LEVEL","msg":"TEXT NUMBER","span_id":"SPAN"}"#, "LEVEL"),
    (r#"10.0.0.7 - kim [15/Jan/2027:07:59:00 +0000] "GET /pay/NUMBER HTTP/1.1" 503 19 "-" "curl/8""#, "status:503"),
    (
        r#"[2027-01-15T07:59:00.409Z] "POST /pay/NUMBER HTTP/2" 503 UH 0 19 0 - "-" "curl/8" "7" "shop" "-""#,
        "method=POST",
    ),
];
/// What a way in says about itself.
const OWN_KEYS: [&str; 4] = ["log.file.", "elasticsearch.", "syslog.", "agent."];

fn by_file(line: &str) -> DecodedRecords {
    let mut out = builder();
    let mut file = LogFile::new(Origin::new("shop.log", None, Vec::new()), FileSettings::in_zone(Zone::Utc), None, 0);
    file.push(format!("{line}\n").as_bytes(), &mut out);
    file.finish(&mut out);
    stored(Signal::Logs, out).0
}

fn by_otlp(line: &str) -> DecodedRecords {
    let record = LogRecord { body: Some(string(line)), ..LogRecord::default() };
    admitted(Signal::Logs, request(vec![record]).encode_to_vec()).0
}

fn by_loki(line: &str) -> DecodedRecords {
    let mut out = builder();
    let push = json!({ "streams": [{ "stream": { "app": "shop" }, "values": [["1799999940000000000", line]] }] });
    loki::from_json(push.to_string().as_bytes(), &mut out).unwrap();
    stored(Signal::Logs, out).0
}

/// As Filebeat sends it.
fn by_bulk(line: &str) -> DecodedRecords {
    let mut out = builder();
    let document = json!({ "@timestamp": "2027-01-15T07:59:00Z", "message": line, "agent": { "ephemeral_id": "a" } });
    elasticsearch::from_bulk(format!("{{\"index\":{{}}}}\n{document}\n").as_bytes(), "shop", &mut out).unwrap();
    stored(Signal::Logs, out).0
}

/// Without a priority, which would be the level.
fn by_syslog(line: &str) -> DecodedRecords {
    let mut out = builder();
    let mut batch = MessageBatch::default();
    batch.push(format!("2027-01-15T07:59:00.000000+00:00 web-1 shop: {line}").as_bytes(), [127, 0, 0, 1].into());
    batch.translate(&SenderZones::new(SenderZone::Detected(Zone::Utc)), &mut out).unwrap();
    stored(Signal::Logs, out).0
}

/// The level, the attributes and the ids of the only record.
fn reading(batch: &DecodedRecords) -> String {
    assert_eq!(batch.len(), 1, "{}", shown(batch, 0));
    let rows = &batch.attributes;
    let field = |entry: usize| match rows.kind[entry] {
        model::ValueKind::Int => format!("{}:{}", rows.keys[rows.key[entry] as usize], rows.bits[entry]),
        _ => format!("{}={}", rows.keys[rows.key[entry] as usize], rows.text.get(entry)),
    };
    let mut fields: Vec<String> = rows.entries(0).map(field).collect();
    fields.retain(|field| !OWN_KEYS.iter().any(|key| field.starts_with(key)));
    fields.sort();
    let level = batch.severity.first().and_then(|number| model::Severity(*number).level());
    let trace = model::TraceId::new(batch.trace_id[0]).map(|id| id.to_string());
    format!("{:?} {fields:?} {trace:?} {:?}", level.map(|level| level.name().to_uppercase()), batch.span_id[0])
}

#[track_caller]
fn check(line: &str, wanted: &str) {
    let want = reading(&by_otlp(line));
    assert!(want.contains(wanted), "{want} from {line}");
    assert_eq!(reading(&by_file(line)), want, "by file: {line}");
    assert_eq!(reading(&by_loki(line)), want, "by Loki: {line}");
    assert_eq!(reading(&by_bulk(line)), want, "by _bulk: {line}");
    assert_eq!(reading(&by_syslog(line)), want, "by syslog: {line}");
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn a_line_is_read_alike_by_every_way_in(
        (format, wanted) in select(FORMATS),
        level in select(&["DEBUG", "INFO", "WARN", "ERROR"][..]),
        text in "[a-z가-힣]{1,8}( [a-z가-힣]{1,8}){0,4}",
        number in 0..100_000u32,
    ) {
        let filled = |format: &str| {
            with_ids(&format.replace("LEVEL", level).replace("TEXT", &text).replace("NUMBER", &number.to_string()))
        };
        check(&filled(format), &filled(wanted));
    }
}

#[test]
fn an_exception_is_read_alike_by_every_way_in() {
    for (crash, kind, _) in CRASHES {
        check(crash.trim_end(), &format!("exception.type={kind}"));
    }
}

#[test]
fn a_byte_that_is_not_utf_8_is_kept_and_leaves_json_readable() {
    let mut out = builder();
    let body = b"{\"index\":{}}\n{\"message\":\"caf\xe9\",\"level\":\"error\",\"service\":\"cart\"}\n";
    elasticsearch::from_bulk(body, "shop", &mut out).unwrap();
    let record = shown(&stored(Signal::Logs, out).0, 0);
    assert!(record.starts_with(r#"error {cart elasticsearch.index=shop} {"message":"caf%E9","#), "{record}");
}
