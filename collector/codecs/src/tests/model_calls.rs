//! A call counts once, whichever libraries report it, and however their spans are divided among requests.

use super::build::RECEIVED;
use super::spans::{taken, transcoded};
use crate::span_marks::{RecentCalls, ReportedCalls, mark_duplicates};
use basics::TenantId;
use model::{AddedAttribute, AddedAttributes, ModelCallReader, SpanKind, SpanStatus};
use serde_json::{Value as Json, json};
use testkit::faulty_disk::Chance;

const ROOT: u64 = 1;
const API_URL: &str = "https://models.test/v1/chat/completions?version=1";

/// The kind of an instrumentation's spans, their fixed attribute, and their keys for the provider and the input tokens.
const VOCABULARIES: [(SpanKind, [&str; 2], &str, &str); 3] = [
    (SpanKind::Client, ["gen_ai.operation.name", "chat"], "gen_ai.provider.name", "gen_ai.usage.input_tokens"),
    (SpanKind::Client, ["gen_ai.request.model", "m"], "gen_ai.system", "gen_ai.usage.prompt_tokens"),
    (SpanKind::Internal, ["openinference.span.kind", "LLM"], "llm.system", "llm.token_count.prompt"),
];

#[derive(Debug, Clone)]
struct SentSpan {
    library: &'static str,
    id: u64,
    parent: u64,
    kind: SpanKind,
    start: u64,
    end: u64,
    is_failed: bool,
    attributes: Vec<(&'static str, Json)>,
}

#[derive(Debug, Default, PartialEq)]
struct Totals {
    calls: u32,
    failures: u32,
    tokens: u32,
}

fn text(value: &str) -> Json {
    json!({ "stringValue": value })
}

fn http_span(id: u64, parent: u64, url: &str) -> SentSpan {
    let attributes = vec![("url.full", text(url))];
    SentSpan { library: "http", id, parent, kind: SpanKind::Client, start: 0, end: 1, is_failed: false, attributes }
}

fn model_span(id: u64, parent: u64, vocabulary: usize, tokens: u32) -> SentSpan {
    let (kind, [key, value], provider_key, tokens_key) = VOCABULARIES[vocabulary];
    let attributes =
        vec![(key, text(value)), (provider_key, text("openai")), (tokens_key, json!({ "intValue": tokens }))];
    SentSpan { library: "model", id, parent, kind, start: 10, end: 20, is_failed: tokens == 0, attributes }
}

fn root_span() -> SentSpan {
    SentSpan { kind: SpanKind::Server, ..http_span(ROOT, 0, "") }
}

fn scope_spans(span: &SentSpan) -> Json {
    let attributes = Vec::from_iter(span.attributes.iter().map(|(key, value)| json!({ "key": key, "value": value })));
    json!({ "scope": { "name": span.library }, "spans": [{
        "traceId": "07".repeat(16),
        "spanId": format!("{:016x}", span.id),
        "parentSpanId": format!("{:016x}", span.parent),
        "kind": span.kind.number(),
        "name": span.library,
        "startTimeUnixNano": (RECEIVED.0 as u64 + span.start).to_string(),
        "endTimeUnixNano": (RECEIVED.0 as u64 + span.end).to_string(),
        "status": { "code": if span.is_failed { 2 } else { 0 } },
        "attributes": attributes,
    }] })
}

/// Decodes the spans as one request, and adds up those that count as calls.
fn count(spans: &[SentSpan]) -> Totals {
    count_pods(&[spans])
}

/// The same for the spans of several pods of one service, which an agent has joined into one request.
fn count_pods(pods: &[&[SentSpan]]) -> Totals {
    let mut totals = Totals::default();
    add_request(pods, &mut RecentCalls::default(), &mut totals);
    totals
}

/// The same for spans that come in several requests.
fn count_requests<'s>(requests: impl IntoIterator<Item = &'s [SentSpan]>) -> Totals {
    let mut recent = RecentCalls::default();
    let mut totals = Totals::default();
    for spans in requests {
        add_request(&[spans], &mut recent, &mut totals);
    }
    totals
}

fn add_request(pods: &[&[SentSpan]], recent: &mut RecentCalls, totals: &mut Totals) {
    let mut resources = Vec::new();
    for (number, spans) in pods.iter().enumerate() {
        resources.push(json!({
            "resource": { "attributes": [{ "key": "k8s.pod.name", "value": text(&format!("pod-{number}")) }] },
            "scopeSpans": Vec::from_iter(spans.iter().map(scope_spans)),
        }));
    }
    let request = json!({ "resourceSpans": resources });
    let (mut batch, _) = taken(&transcoded(request.to_string().as_bytes()));
    let (repeated, orphans) = recent.pair(ReportedCalls::read(TenantId(16), &batch), RECEIVED);
    recent.remember(orphans, RECEIVED);
    mark_duplicates(&mut batch, &repeated);
    let models = ModelCallReader::new(&batch.attributes);
    for row in 0..batch.spans.kind.len() {
        let is_uncounted = AddedAttributes(batch.spans.added[row]).has(AddedAttribute::Uncounted);
        if batch.spans.kind[row] == SpanKind::Client.number() && !is_uncounted {
            totals.calls += 1;
            totals.failures += u32::from(batch.spans.status[row] == SpanStatus::Error.number());
            totals.tokens += models.as_ref().and_then(|models| models.read(row)).map_or(0, |call| call.tokens[0]);
        }
    }
}

/// Draws the overlapping calls of an application with a random set of libraries.
fn draw_calls(chance: &mut Chance) -> (Vec<SentSpan>, Totals) {
    let vocabulary = chance.index(3);
    let has_children = chance.once_in(2);
    let has_sdk_spans = chance.once_in(2);
    let mut spans = vec![root_span()];
    let mut totals = Totals::default();
    for call in 1..=1 + chance.number() % 5 {
        let id = call * 10;
        let tokens = chance.index(4) as u32 * 100;
        let start = chance.number() % 50 * 100 + call * 10;
        let end = start + 100 + chance.number() % 5_000;
        spans.push(SentSpan { start, end, ..model_span(id, ROOT, vocabulary, tokens) });
        let mut parent = if has_children { id } else { ROOT };
        if has_sdk_spans {
            spans.push(SentSpan {
                library: "sdk",
                start: start + 1,
                end: end - 1,
                ..model_span(id + 1, parent, 0, tokens)
            });
            parent = id + 1;
        }
        let attempts = chance.number() % 4;
        for attempt in 1..=attempts {
            let start = start + 2 * attempt;
            let is_failed = attempt < attempts || tokens == 0;
            spans.push(SentSpan { start, end: start + 1, is_failed, ..http_span(id + 1 + attempt, parent, API_URL) });
        }
        // A call to another server during the model call is a call of its own.
        spans.push(SentSpan { start: start + 1, end: start + 2, ..http_span(id + 9, ROOT, "https://stock.test/") });
        totals.calls += 2;
        totals.failures += u32::from(tokens == 0);
        totals.tokens += tokens;
    }
    spans.sort_by_cached_key(|_| chance.number());
    (spans, totals)
}

#[test]
fn calls_failures_and_tokens_count_once_with_any_libraries_in_any_order() {
    for seed in 0..200 {
        let (spans, totals) = draw_calls(&mut Chance::new(seed));
        assert_eq!(count(&spans), totals, "seed {seed}: {spans:?}");
    }
}

#[test]
fn a_span_that_adds_up_its_children_counts_nothing() {
    for operation in ["LLM", "AGENT"] {
        let mut outer = model_span(2, ROOT, 2, 30);
        outer.attributes[0].1 = text(operation);
        let spans = [outer, model_span(3, 2, 0, 10), model_span(4, 2, 0, 20)];
        assert_eq!(count(&spans), Totals { calls: 2, failures: 0, tokens: 30 });
    }
}

#[test]
fn a_call_that_a_framework_retries_successfully_is_no_failure() {
    let spans = [model_span(2, ROOT, 2, 10), model_span(3, 2, 0, 0), model_span(4, 2, 0, 10)];
    assert_eq!(count(&spans), Totals { calls: 1, failures: 0, tokens: 10 });
}

#[test]
fn the_attempt_of_a_running_stream_is_known_by_the_other_calls_of_its_service() {
    let earlier = model_span(2, ROOT, 0, 10);
    assert_eq!(count(&[earlier.clone(), http_span(4, 3, API_URL)]).calls, 1);
    assert_eq!(count(&[earlier.clone(), http_span(4, 3, "https://sms.test/v1/messages")]).calls, 2);
    assert_eq!(count(&[earlier, root_span(), http_span(4, ROOT, API_URL)]).calls, 2);
    // Its service may have no instrumentation for models.
    assert_eq!(count(&[http_span(4, 3, API_URL)]).calls, 1);
}

#[test]
fn the_calls_of_two_pods_are_two_calls() {
    let within = SentSpan { start: 12, end: 15, ..model_span(3, 0, 0, 5) };
    assert_eq!(count_pods(&[&[model_span(2, 0, 0, 10)], &[within]]), Totals { calls: 2, failures: 0, tokens: 15 });
}

#[test]
fn libraries_may_spell_a_provider_differently() {
    for name in ["OpenAI", "openai.chat"] {
        let mut outer = model_span(2, ROOT, 1, 10);
        outer.attributes[1].1 = text(name);
        let inner = SentSpan { library: "sdk", start: 12, end: 15, ..model_span(3, ROOT, 0, 10) };
        assert_eq!(count(&[outer, inner]), Totals { calls: 1, failures: 0, tokens: 10 }, "{name}");
    }
}

fn stream_without_usage(id: u64, parent: u64) -> SentSpan {
    SentSpan { is_failed: false, ..model_span(id, parent, 0, 0) }
}

#[test]
fn a_stream_without_tokens_fails_only_if_no_attempt_succeeds() {
    let spans = [stream_without_usage(2, ROOT), model_span(3, 2, 0, 0), stream_without_usage(4, 2)];
    assert_eq!(count(&spans), Totals { calls: 1, failures: 0, tokens: 0 });
    assert_eq!(count(&spans[..2]), Totals { calls: 1, failures: 1, tokens: 0 });
}

#[test]
fn the_tokens_of_a_framework_that_names_itself_as_the_provider_count() {
    let mut outer = model_span(2, ROOT, 1, 10);
    outer.attributes[1].1 = text("agents");
    assert_eq!(count(&[outer, stream_without_usage(3, 2)]), Totals { calls: 1, failures: 0, tokens: 10 });
}

#[test]
fn a_tool_that_is_called_within_a_model_call_is_a_call_of_its_own() {
    let spans = [model_span(2, ROOT, 0, 10), http_span(3, 2, API_URL), http_span(4, 2, "https://pay.test/charge")];
    assert_eq!(count(&spans).calls, 2);
}

fn statement(library: &'static str, id: u64, parent: u64, times: [u64; 2]) -> SentSpan {
    let attributes = vec![("db.system", text("postgresql")), ("db.statement", text("select 1"))];
    SentSpan { library, start: times[0], end: times[1], attributes, ..http_span(id, parent, "") }
}

#[test]
fn an_orm_and_its_driver_report_one_call_wherever_their_batches_are_cut() {
    for (orm_parent, is_nested) in [(ROOT, true), (ROOT, false), (0, false)] {
        let mut spans = Vec::new();
        for call in 1..=4 {
            let start = call * 100;
            let parent = if is_nested { start } else { orm_parent };
            spans.push(statement("driver", start + 1, parent, [start + 1, start + 9]));
            spans.push(statement("orm", start, orm_parent, [start, start + 10]));
        }
        spans.push(root_span());
        for size in 1..=spans.len() {
            assert_eq!(count_requests(spans.chunks(size)).calls, 4, "{size} spans a request: {spans:?}");
        }
        assert_eq!(count_requests(spans.chunks(1).rev()).calls, 4, "{spans:?}");
    }
}

#[test]
fn the_statements_of_one_library_are_never_paired() {
    let spans = [statement("driver", 2, ROOT, [2, 8]), statement("driver", 3, ROOT, [1, 9])];
    assert_eq!(count_requests(spans.chunks(1)).calls, 2);
}

#[test]
fn a_model_call_counts_once_wherever_its_batches_are_cut() {
    for has_children in [true, false] {
        // The first call shows that the service reports model calls.
        let first = [http_span(6, 5, API_URL), model_span(5, ROOT, 0, 10)];
        let mut spans = Vec::new();
        for call in 1..=3 {
            let id = call * 100;
            let parent = if has_children { id } else { ROOT };
            spans.push(SentSpan { start: id + 2, end: id + 3, is_failed: true, ..http_span(id + 2, id + 1, API_URL) });
            spans.push(SentSpan { start: id + 4, end: id + 5, ..http_span(id + 3, id + 1, API_URL) });
            spans.push(SentSpan { library: "sdk", start: id + 1, end: id + 9, ..model_span(id + 1, parent, 0, 10) });
            spans.push(SentSpan { start: id, end: id + 10, ..model_span(id, ROOT, 2, 10) });
        }
        spans.push(root_span());
        for size in 1..=spans.len() {
            assert_eq!(
                count_requests([&first[..]].into_iter().chain(spans.chunks(size))),
                Totals { calls: 4, failures: 0, tokens: 40 },
                "{size}"
            );
        }
    }
}

#[test]
fn tokens_that_come_in_a_later_request_are_counted() {
    let spans = [stream_without_usage(3, 2), model_span(2, ROOT, 0, 10)];
    assert_eq!(count_requests(spans.chunks(1)).tokens, 10);
}

#[test]
fn three_layers_and_batches_by_library_report_one_call_each() {
    let layers = [statement("pg", 4, 3, [3, 7]), statement("knex", 3, 2, [2, 8]), statement("orm", 2, ROOT, [1, 9])];
    assert_eq!(count_requests([&layers[..1], &layers[1..]]).calls, 1);
    assert_eq!(count_requests(layers.chunks(1)).calls, 1);
    let library = |name, margin: u64| -> Vec<SentSpan> {
        let starts = (1..=40).map(|call| call * 100 + margin);
        starts.map(|start| statement(name, start, ROOT, [start, start + 50 - 2 * margin])).collect()
    };
    assert_eq!(count_requests([&library("driver", 1)[..], &library("orm", 0)]).calls, 40);
}

#[test]
fn no_failure_is_lost_to_an_earlier_request() {
    let failed_orm = SentSpan { is_failed: true, ..statement("orm", 2, ROOT, [1, 9]) };
    assert_eq!(count_requests([statement("driver", 3, 2, [2, 8]), failed_orm].chunks(1)).failures, 1);
    let other_server = SentSpan { is_failed: true, ..http_span(4, 3, "http://own.test/v1/chat/completions") };
    assert_eq!(count_requests([model_span(2, ROOT, 0, 10), other_server].chunks(1)).failures, 1);
}

#[test]
fn a_statement_within_a_connect_is_a_call_in_any_batch() {
    let spans = [statement("driver", 3, 2, [2, 8]), statement("connect", 2, ROOT, [1, 9])];
    assert_eq!([count(&spans).calls, count_requests(spans.chunks(1)).calls], [1, 1]);
}
