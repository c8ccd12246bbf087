//! Rules in YAML and records in OTLP go in, and the records that would be stored come out.

mod files;
mod order;
mod sampling;
mod secrets;
mod steps;

use crate::{Context, Rule, RuleCount, ShownFields, parse_rules, shown_records};
use mask::MaskRule;
use model::Signal;
use query_testkit::{NOW, standing_guard};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const RETENTION: Duration = Duration::from_secs(30 * 86_400);

/// Compiles the entries of a list of rules.
#[track_caller]
fn compile(list: &str, signal: Signal) -> Vec<Arc<Rule>> {
    let rules = parse_rules(&format!("rules: [{list}]"), &|_| true).unwrap();
    rules.into_iter().filter(|rule| rule.signal == signal).map(Arc::new).collect()
}

/// A log record that was sent at 2026-11-24T10:30:00Z, which is [`NOW`].
fn line(text: &str) -> Value {
    json!({ "timeUnixNano": NOW.0.to_string(), "body": { "stringValue": text } })
}

fn attribute(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}

fn in_context<T>(signal: Signal, work: impl FnOnce(&mut Context<'_>) -> T) -> T {
    with_masks(signal, &[], work)
}

fn with_masks<T>(signal: Signal, masks: &[&MaskRule], work: impl FnOnce(&mut Context<'_>) -> T) -> T {
    let guard = &standing_guard();
    let oldest = NOW.saturating_sub(RETENTION);
    work(&mut Context { signal, received: NOW, oldest, bytes_max: usize::MAX, masks, guard, reserve: &mut |_| true })
}

/// A request of the service `shop`, in protobuf.
fn request(signal: Signal, records: &[Value]) -> Vec<u8> {
    let resource = json!({ "attributes": [attribute("service.name", "shop")] });
    let request = match signal {
        Signal::Logs => json!({ "resourceLogs": [{ "resource": resource, "scopeLogs": [{ "logRecords": records }] }] }),
        Signal::Spans => json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": records }] }] }),
    };
    in_context(signal, |context| context.translate_json(&request.to_string()).unwrap())
}

#[track_caller]
fn run(list: &str, signal: Signal, records: &[Value]) -> (Vec<ShownFields>, Vec<RuleCount>) {
    let rules = compile(list, signal);
    let request = request(signal, records);
    in_context(signal, |context| shown_records(&rules, &request, context).unwrap())
}

fn field<'r>(record: &'r ShownFields, wanted: &str) -> &'r str {
    record.iter().find(|(name, _)| name == wanted).map_or("", |(_, value)| value)
}

#[test]
fn a_rule_is_read_as_people_type_it() {
    let name = "결제 서비스의 상태 확인 요청에서 나온 스팬은 모두 버린다";
    let rules =
        compile(&format!("{{ name: {name}, query: health, signal: spans, steps: [drop: TRUE] }}"), Signal::Spans);
    assert_eq!(&*rules[0].name, name);
}
