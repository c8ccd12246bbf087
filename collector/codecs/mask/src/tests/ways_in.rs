//! One document goes in by every protocol, nested and flattened, and loses the same values each time.

use crate::fuzz::RECEIVED;
use crate::{MaskJob, MaskRule, Preset, RequestForm, mask_request};
use basics::Timestamp;
use codecs::log_file::{FileSettings, LogFile, Origin};
use codecs::normalize::normalize_unmasked;
use codecs::otlp::records::{RecordLimits, validate};
use codecs::syslog::{MessageBatch, SenderZone, SenderZones};
use codecs::translation::RequestBuilder;
use codecs::{elasticsearch, loki, zipkin};
use model::{Telemetry, Zone};
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue, KeyValueList, any_value};
use opentelemetry_proto::tonic::logs::v1::{LogRecord, ResourceLogs, ScopeLogs};
use proptest::prelude::*;
use prost::Message;
use serde_json::{Value, json};
use std::sync::LazyLock;

pub(super) const LOGS: RequestForm = RequestForm::Otlp(Telemetry::Logs);

static RULE: LazyLock<MaskRule> =
    LazyLock::new(|| MaskRule::new(&[Preset::Tokens, Preset::Passwords], &["address", "user.email"], &[]).unwrap());

const HARMLESS_KEYS: [&str; 7] = ["order", "street", "user", "email", "shelf", "api", "addressee"];
const SECRET_KEYS: [&str; 5] = ["address", "credentials", "password", "api_key", "refreshToken"];

/// A value, and the keys that lead to it.
#[derive(Debug)]
struct Leaf {
    path: Vec<&'static str>,
    value: String,
    is_secret: bool,
}

fn any_leaves() -> impl Strategy<Value = Vec<Leaf>> {
    let key = prop_oneof![3 => prop::sample::select(&HARMLESS_KEYS[..]), 1 => prop::sample::select(&SECRET_KEYS[..])];
    let paths = prop::collection::vec(prop::collection::vec(key, 1..5), 1..6);
    (paths, any::<Option<bool>>()).prop_map(|(paths, names_a_secret)| {
        let mut leaves: Vec<Leaf> = Vec::new();
        for path in paths {
            if leaves.iter().any(|leaf| leaf.path.starts_with(&path) || path.starts_with(&leaf.path)) {
                continue;
            }
            let is_secret = path.iter().any(|key| SECRET_KEYS.contains(key))
                || path.windows(2).any(|keys| keys == ["user", "email"]);
            leaves.push(Leaf { path, value: format!("v{}x", leaves.len()), is_secret });
        }
        if let Some(is_secret) = names_a_secret {
            let name = if is_secret { "DB_PASSWORD" } else { "DB_HOST" };
            leaves.push(Leaf { path: vec!["setting", "name"], value: name.to_owned(), is_secret: false });
            leaves.push(Leaf { path: vec!["setting", "value"], value: "v9x".to_owned(), is_secret });
        }
        leaves
    })
}

/// An object that nests the first `depth` keys of each path, and joins the others.
fn document(leaves: &[Leaf], depth: usize, separator: &str) -> Value {
    let mut document = json!({});
    for leaf in leaves {
        let (nested, joined) = leaf.path.split_at(depth.min(leaf.path.len() - 1));
        let parent = nested.iter().fold(&mut document, |parent, key| &mut parent[key]);
        parent[joined.join(separator)] = json!(leaf.value);
    }
    document
}

fn to_any_value(value: &Value) -> AnyValue {
    let value = match value.as_str() {
        Some(text) => any_value::Value::StringValue(text.to_owned()),
        None => any_value::Value::KvlistValue(KeyValueList { values: object_attributes(value) }),
    };
    AnyValue { value: Some(value) }
}

fn object_attributes(object: &Value) -> Vec<KeyValue> {
    let members = object.as_object().unwrap().iter();
    members
        .map(|(key, value)| KeyValue { key: key.clone(), value: Some(to_any_value(value)), ..KeyValue::default() })
        .collect()
}

pub(super) fn otlp(record: LogRecord) -> Vec<u8> {
    let scope = ScopeLogs { log_records: vec![record], ..ScopeLogs::default() };
    let resource = ResourceLogs { scope_logs: vec![scope], ..ResourceLogs::default() };
    ExportLogsServiceRequest { resource_logs: vec![resource] }.encode_to_vec()
}

pub(super) fn attribute(key: &str, text: &str) -> KeyValue {
    KeyValue { key: key.into(), value: Some(to_any_value(&json!(text))), ..KeyValue::default() }
}

pub(super) fn record_with(body: &str, attributes: Vec<KeyValue>) -> LogRecord {
    LogRecord { body: Some(to_any_value(&json!(body))), attributes, ..LogRecord::default() }
}

fn otlp_body(body: &Value) -> Vec<u8> {
    otlp(LogRecord { body: Some(to_any_value(body)), ..LogRecord::default() })
}

fn translated(translate: impl FnOnce(&mut RequestBuilder)) -> Vec<u8> {
    let mut out = RequestBuilder::new(RECEIVED);
    translate(&mut out);
    let request = out.finish();
    let limits = RecordLimits {
        signal: Telemetry::Logs,
        records_max: u32::MAX,
        record_bytes_max: 1 << 20,
        attributes_max: 128,
        depth_max: 16,
        oldest: Timestamp(1),
        newest: Timestamp(i64::MAX),
    };
    // Spans are not normalized.
    let validation = validate(&request, &limits, RECEIVED).unwrap_or_default();
    normalize_unmasked(&request, &validation, &limits, RECEIVED).map_or(request, |(normalized, _)| normalized)
}

pub(super) fn bulk(document: &Value) -> Vec<u8> {
    let body = format!("{{\"create\":{{}}}}\n{document}\n");
    translated(|out| drop(elasticsearch::from_bulk(body.as_bytes(), "shop", out).unwrap()))
}

pub(super) fn file(line: &str) -> Vec<u8> {
    translated(|out| {
        let mut file =
            LogFile::new(Origin::new("shop.log", None, Vec::new()), FileSettings::in_zone(Zone::Utc), None, 0);
        file.push(format!("{line}\n").as_bytes(), out);
        file.finish(out);
    })
}

pub(super) fn loki_push(labels: &Value, metadata: &Value) -> Vec<u8> {
    let push = json!({ "streams": [{ "stream": labels, "values": [["1800000000000000001", "paid", metadata]] }] });
    translated(|out| loki::from_json(push.to_string().as_bytes(), out).unwrap())
}

pub(super) fn zipkin_span(key: &str, value: Value) -> Vec<u8> {
    let spans = json!([{ "traceId": "1".repeat(32), "id": "1".repeat(16), "name": "pay", "timestamp": 1, key: value }]);
    translated(|out| zipkin::from_json(spans.to_string().as_bytes(), out).unwrap())
}

/// The first key of each path names an element, with the suffix of a private one.
fn syslog_message(leaves: &[Leaf], suffix: &str) -> Vec<u8> {
    let element = |leaf: &Leaf| match &leaf.path[..] {
        [first, rest @ ..] if !rest.is_empty() => format!("[{first}{suffix} {}=\"{}\"]", rest.join("."), leaf.value),
        path => format!("[fields{suffix} {}=\"{}\"]", path.concat(), leaf.value),
    };
    syslog_frame(&format!("<14>1 - web-1 shop - - {} paid", leaves.iter().map(element).collect::<String>()))
}

pub(super) fn syslog_frame(frame: &str) -> Vec<u8> {
    let mut batch = MessageBatch::default();
    batch.push(frame.as_bytes(), [10, 0, 0, 9].into());
    translated(|out| batch.translate(&SenderZones::new(SenderZone::Detected(Zone::Utc)), out).unwrap())
}

/// The name, the form and the request of each way in.
fn requests(leaves: &[Leaf], depth: usize) -> Vec<(&'static str, RequestForm, Vec<u8>)> {
    let mixed = document(leaves, depth, ".");
    let underscored = document(leaves, 0, "_");
    let pairs: Vec<String> = leaves.iter().map(|leaf| format!("{}={}", leaf.path.join("."), leaf.value)).collect();
    let logfmt = pairs.join(" ");
    let mut enveloped = mixed.clone();
    enveloped["message"] = json!("paid");
    enveloped["agent"] = json!({ "ephemeral_id": "1" });
    let annotations = mixed.as_object().unwrap().iter().map(|(key, value)| json!({ key: value }).to_string());
    let mut annotations: Vec<Value> = annotations.map(|text| json!({ "timestamp": 1, "value": text })).collect();
    if depth == 0 {
        annotations = vec![json!({ "timestamp": 1, "value": json!({ "paid": mixed }).to_string() })];
    }
    vec![
        ("attributes", LOGS, otlp(LogRecord { attributes: object_attributes(&mixed), ..LogRecord::default() })),
        ("map as body", LOGS, otlp_body(&mixed)),
        ("JSON body", LOGS, otlp_body(&json!(mixed.to_string()))),
        ("JSON after a prefix", LOGS, otlp_body(&json!(format!("INFO paid {}", document(leaves, 0, "."))))),
        ("nested JSON after a prefix", LOGS, otlp_body(&json!(format!("INFO paid {mixed}")))),
        ("JSON in a message", LOGS, otlp_body(&json!(json!({ "msg": format!("got {mixed}") }).to_string()))),
        (
            "a dictionary of Python",
            LOGS,
            otlp_body(&json!(format!("got {mixed}").replace('"', "'").replace(':', ": "))),
        ),
        ("logfmt body", LOGS, otlp_body(&json!(logfmt))),
        ("_bulk", LOGS, bulk(&mixed)),
        ("_bulk of a shipper", LOGS, bulk(&enveloped)),
        ("file of JSON", LOGS, file(&mixed.to_string())),
        ("file of a shipper", LOGS, file(&enveloped.to_string())),
        ("file of logfmt", LOGS, file(&logfmt)),
        ("Loki's labels", RequestForm::Loki, loki_push(&underscored, &json!({}))),
        ("Loki's metadata", RequestForm::Loki, loki_push(&json!({ "app": "shop" }), &underscored)),
        ("Loki's nested metadata", RequestForm::Loki, loki_push(&json!({ "app": "shop" }), &mixed)),
        ("Zipkin's tags", RequestForm::Zipkin, zipkin_span("tags", document(leaves, 0, "."))),
        ("Zipkin's annotations", RequestForm::Zipkin, zipkin_span("annotations", annotations.into())),
        ("syslog", LOGS, syslog_message(leaves, "")),
        ("syslog with private elements", LOGS, syslog_message(leaves, "@32473")),
    ]
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(128))]

    #[test]
    fn every_way_in_masks_the_same_values(leaves in any_leaves(), depth in 0..4_usize) {
        let wanted: Vec<&str> = leaves.iter().filter(|leaf| !leaf.is_secret).map(|leaf| &*leaf.value).collect();
        for (way, form, request) in requests(&leaves, depth) {
            let masked = masked_text(&RULE, form, &request);
            let kept: Vec<&str> = leaves.iter().map(|leaf| &*leaf.value).filter(|value| masked.contains(value)).collect();
            prop_assert_eq!(&kept, &wanted, "{}: {:?}", way, masked);
        }
    }
}

#[test]
fn a_label_of_loki_that_describes_a_secret_is_kept_unless_the_operator_named_it() {
    let kept = ["pass_rate", "cookie_consent", "secret_name", "auth_token_expires_at", "llm_token_count_prompt"];
    for key in kept.into_iter().chain(["address_name", "credentials_street", "token_count_password"]) {
        let request = loki_push(&json!({ "app": "shop" }), &json!({ key: "v1x" }));
        assert_eq!(masked_text(&RULE, RequestForm::Loki, &request).contains("v1x"), kept.contains(&key), "{key}");
    }
}

fn masked_text(rule: &MaskRule, form: RequestForm, request: &[u8]) -> String {
    let masked = mask_request(request, &MaskJob::new(form, &[rule], 1 << 16)).unwrap();
    String::from_utf8_lossy(&masked.message).into_owned()
}

#[test]
fn a_label_of_loki_that_only_begins_like_a_secret_is_kept() {
    let is_kept = |key: &str, value: &str| {
        masked_text(&RULE, RequestForm::Loki, &loki_push(&json!({ key: value }), &json!({}))).contains(value)
    };
    assert!(
        is_kept("token_kind", "oauth2") && is_kept("token_source", "header") && is_kept("secret_namespace", "shop-2")
    );
    assert!(!is_kept("password_old", "letmein") && !is_kept("token_source", "a1B2c3"));
}

#[test]
fn the_default_holds_on_every_way_in() {
    let leaf =
        |path: &[&'static str], value: &str, is_secret| Leaf { path: path.to_vec(), value: value.into(), is_secret };
    let leaves = [
        leaf(&["db", "password"], "v1x", true),
        leaf(&["request", "headers", "authorization"], "v2x", true),
        leaf(&["db", "url"], "redis://:v3x@cache", true),
        leaf(&["secret", "name"], "v4x", false),
        leaf(&["page", "token"], "aB3dE6gH9jK2mN5pQ8sT", false),
        leaf(&["setting", "name"], "DB_PASSWORD", false),
        leaf(&["setting", "value"], "v5x", true),
    ];
    for depth in 0..3 {
        for (way, form, request) in requests(&leaves, depth) {
            let masked = super::credentials::by_default(form, &request).unwrap();
            for leaf in &leaves {
                assert_eq!(masked.contains(&leaf.value), !leaf.is_secret, "{way}, {}: {masked:?}", leaf.value);
            }
        }
    }
}

#[test]
fn an_exception_holds_within_a_map_of_attributes() {
    let rule = MaskRule::new(&[Preset::Tokens], &[], &[]).unwrap().except(&["token.type"], &[]).unwrap();
    let attributes = object_attributes(&json!({ "token": { "id": "v1x", "type": "v2x" }, "zone": "v3x" }));
    let masked = masked_text(&rule, LOGS, &otlp(record_with("paid", attributes)));
    assert_eq!(["v1x", "v2x", "v3x"].map(|value| masked.contains(value)), [false, true, true]);
}

#[test]
fn a_resident_number_that_reads_as_a_time_is_masked_unless_it_is_near_or_named_one() {
    let rule = MaskRule::new(&[Preset::KoreanResidentNumbers], &[], &[]).unwrap();
    let is_kept = |body: &str| {
        let record = LogRecord { time_unix_nano: 1_801_013_000_000_000_000, ..record_with(body, Vec::new()) };
        masked_text(&rule, LOGS, &otlp(record)).contains(body)
    };
    assert!(!is_kept(r#"{"child":"1703153123450"}"#) && !is_kept("enrolled 1703153123450"));
    assert!(
        is_kept(r#"{"createdAt":1703153123450}"#) && is_kept("since=1703153123450") && is_kept("seen 1801013234567")
    );
}
