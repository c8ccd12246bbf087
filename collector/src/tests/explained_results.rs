//! What is in the store, and why a response is what it is: fields, values, patterns, context, `explain` and `why`.

use super::harness::{Harness, PROTOBUF, attribute, caller, encoded, encoded_request, record, text};
use basics::Clock;
use opentelemetry_proto::tonic::common::v1::{AnyValue, any_value};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use serde_json::{Value, json};
use service::{Caller, SystemClock};
use std::collections::BTreeSet;

const SECOND: u64 = 1_000_000_000;

/// An hour ago, on a full second.
fn base() -> u64 {
    (SystemClock::new().now().0.cast_unsigned() / SECOND - 3_600) * SECOND
}

fn at(seconds: u64, body: &str, user: &str) -> LogRecord {
    let code = AnyValue { value: Some(any_value::Value::IntValue(7)) };
    LogRecord {
        time_unix_nano: base() + seconds * SECOND,
        severity_number: 9,
        attributes: vec![attribute("user", text(user)), attribute("code", Some(code))],
        ..record(body)
    }
}

async fn send(collector: &Harness, records: Vec<LogRecord>) {
    assert_eq!(collector.post(&[("content-type", PROTOBUF)], encoded_request(records)).await.status, 200);
    collector.wait_until_stored().await;
}

/// Half of the records in parts, half in the head.
async fn stored() -> Harness {
    let collector = Harness::start();
    send(&collector, vec![at(1, "payment timeout after 5ms", "anna"), at(2, "payment timeout after 7ms", "anna")])
        .await;
    collector.seal_head();
    send(&collector, vec![at(3, "disk full", "bob"), at(4, "payment timeout after 9ms", "carl")]).await;
    collector
}

async fn get(collector: &Harness, path_and_query: &str) -> Value {
    let (status, response) = collector.get(&format!("/api/v1/logs/{path_and_query}")).await;
    assert_eq!(status, 200, "{path_and_query}: {response}");
    assert_eq!(response["cut_short"], Value::Null);
    response
}

#[tokio::test(flavor = "multi_thread")]
async fn fields_and_their_values_are_reported_over_head_and_parts() {
    let collector = stored().await;
    let response = get(&collector, "fields?since=2h").await;
    let field = |name: &str| response["fields"].as_array().unwrap().iter().find(|field| field["name"] == name).cloned();
    assert_eq!(field("user").unwrap(), json!({ "name": "user", "records": 4, "share": 1.0, "types": { "string": 4 } }));
    assert_eq!(field("code").unwrap()["types"], json!({ "int": 4 }));
    assert_eq!(field("service").unwrap()["records"], 4);
    assert_eq!((&response["records"], &response["is_sample"]), (&json!(4), &json!(false)));
    let response = get(&collector, "fields?since=2h&q=disk&limit=2").await;
    assert_eq!((response["fields"].as_array().unwrap().len(), &response["has_more"]), (2, &json!(true)));
    let response = get(&collector, "fields?since=2h&sample=2").await;
    assert_eq!((&response["records"], &response["is_sample"]), (&json!(2), &json!(true)));

    let response = get(&collector, "field-values?since=2h&field=user&limit=2").await;
    assert_eq!(response["values"], json!([{ "value": "anna", "count": 2 }, { "value": "bob", "count": 1 }]));
    assert_eq!((&response["has_more"], &response["matched"]), (&json!(true), &json!(4)));
    let response = get(&collector, "field-values?since=2h&field=code&q=timeout").await;
    assert_eq!((&response["values"], &response["has_more"]), (&json!([{ "value": 7, "count": 3 }]), &json!(false)));
}

#[tokio::test(flavor = "multi_thread")]
async fn patterns_have_counts_records_and_trends() {
    let collector = stored().await;
    let response = get(&collector, "patterns?since=2h&interval=1h").await;
    let patterns = response["patterns"].as_array().unwrap();
    assert_eq!(patterns.len(), 2);
    let first = &patterns[0];
    assert_eq!((&first["pattern"], &first["count"]), (&json!("payment timeout after <_>"), &json!(3)));
    assert_eq!(
        (&first["example"], &first["record"]["attributes"]["user"]),
        (&json!("payment timeout after 9ms"), &json!("carl"))
    );
    let sum = |trend: &Value| trend.as_array().unwrap().iter().map(|count| count.as_u64().unwrap()).sum::<u64>();
    assert_eq!((sum(&first["trend"]), sum(&patterns[1]["trend"])), (3, 1));
    assert_eq!(first["trend"].as_array().unwrap().len(), response["bucket_starts"].as_array().unwrap().len());
    let response = get(&collector, "patterns?since=2h&limit=1").await;
    assert_eq!((response["patterns"].as_array().unwrap().len(), &response["has_more"]), (1, &json!(true)));
}

#[tokio::test(flavor = "multi_thread")]
async fn context_is_around_a_record_that_a_search_gave() {
    let collector = stored().await;
    let found = get(&collector, "search?since=2h&q=disk").await["records"][0].clone();
    let id = found["id"].as_str().unwrap();
    for of in ["stream", "all"] {
        let response = get(&collector, &format!("context?id={id}&before=1&after=5&of={of}")).await;
        assert_eq!(response["record"], found);
        let bodies = |key: &str| -> Vec<String> {
            response[key].as_array().unwrap().iter().map(|record| record["body"].as_str().unwrap().to_owned()).collect()
        };
        assert_eq!(
            (bodies("before"), bodies("after")),
            (vec!["payment timeout after 7ms".to_owned()], vec!["payment timeout after 9ms".to_owned()])
        );
    }
    let mut of_another_collector = model::RecordPosition::parse(id).unwrap();
    of_another_collector.collector.0 ^= 1;
    let (status, response) = collector.get(&format!("/api/v1/logs/context?id={of_another_collector}")).await;
    assert_eq!((status.as_u16(), &response["error"]["class"]), (404, &json!("not_found")));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_explanation_says_what_was_passed_over_and_what_was_read() {
    let collector = stored().await;
    collector.seal_head();
    let explained = |query: &str| format!("search?since=2h&explain=true&q={}", encoded(query));
    let response = get(&collector, &explained("disk")).await;
    let explain = &response["explain"];
    assert_eq!((&explain["parts"]["all"], &explain["batches_in_memory"]), (&json!(2), &json!(0)), "{explain}");
    assert!(explain["bytes_read"]["records"].as_u64().unwrap() > 0, "{explain}");
    assert!(explain["bytes_read"]["index"].as_u64().unwrap() > 0, "{explain}");
    assert_eq!(explain["row_groups"]["read"], 1, "only one part has the word");
    // A word with a digit stands in no shape: the words of the parts tell that nothing has it.
    let response = get(&collector, &explained("trace77xyz")).await;
    let explain = &response["explain"];
    let skipped = explain["row_groups"]["skipped_by_words"].as_u64().unwrap();
    assert_eq!((skipped, &explain["row_groups"]["read"]), (2, &json!(0)), "{explain}");
    // Nor is a row group opened for a word that stands in none of its part's shapes.
    let response = get(&collector, &explained("unheard")).await;
    let groups = &response["explain"]["row_groups"];
    assert_eq!((&groups["skipped_by_words"], &groups["read"]), (&json!(2), &json!(0)), "{response}");
    // A time before all of them.
    let response = get(&collector, "search?start=0&end=1000000000&explain=true").await;
    assert_eq!(response["explain"]["parts"]["skipped_by_time"], 2);
    for path in [
        "histogram?since=2h",
        "fields?since=2h",
        "field-values?since=2h&field=user",
        "patterns?since=2h",
        "query?since=2h&q=%7C+stats+count()",
    ] {
        let response = get(&collector, &format!("{path}&explain=true")).await;
        assert_eq!(response["explain"]["parts"]["all"].as_u64().unwrap() % 2, 0, "{path}");
        let groups = |key: &str| response["explain"]["row_groups"][key].as_u64().unwrap();
        assert!(groups("read") + groups("counted_in_advance") >= 2, "{path}: {response}");
        assert!(get(&collector, path).await.get("explain").is_none(), "{path}: only who asks is told");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn why_nothing_was_found_is_told_to_who_asks() {
    let collector = stored().await;
    let path = "search?since=2h&q=timeuot+user:anna";
    assert!(get(&collector, path).await.get("nothing").is_none());
    let nothing = get(&collector, &format!("{path}&why=true")).await["nothing"].clone();
    let conditions: BTreeSet<(&str, u64)> = nothing["conditions"]
        .as_array()
        .unwrap()
        .iter()
        .map(|counted| (counted["q"].as_str().unwrap(), counted["matched"].as_u64().unwrap()))
        .collect();
    assert_eq!(conditions, BTreeSet::from([("timeuot", 0), ("user:anna", 2)]));
    assert_eq!(nothing["near"][0]["q"], "timeout user:anna", "{nothing}");
    // In another range there is something.
    let nothing = get(&collector, "search?since=10m&q=disk&why=true").await["nothing"].clone();
    assert!(nothing["last_before"].is_string() && nothing["first_after"].is_null(), "{nothing}");
    // Where something is found there is nothing to tell.
    assert!(get(&collector, "search?since=2h&q=disk&why=true").await.get("nothing").is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_field_that_no_record_has_is_named() {
    let collector = stored().await;
    let of = |query: &str| format!("query?since=2h&why=true&q={}", encoded(query));
    let unknown = |response: &Value| response["nothing"]["unknown_fields"].clone();
    // No rows, empty columns, and a count of nothing.
    for query in [
        "| top 10 by usr",
        "| stats count() by usr",
        "timeout | stats avg(usr)",
        "| stats count(usr), count(user)",
        "| fields usr, code",
        "| where usr>5",
        "| sort by user | where usr:x OR usr:y | limit 3",
    ] {
        let response = get(&collector, &of(query)).await;
        assert_eq!(unknown(&response), json!([{ "name": "usr", "near": ["user"] }]), "{query}: {response}");
    }
    let response = get(&collector, &of("| fields foreign, alien, user")).await;
    assert_eq!(unknown(&response), json!([{ "name": "foreign", "near": [] }, { "name": "alien", "near": [] }]));
    // The query found nothing, so it is not the pipe's field that is told.
    let response = get(&collector, &of("usr:anna code:7 | top 10 by code")).await;
    assert_eq!(unknown(&response), json!([{ "name": "usr", "near": ["user"] }]), "{response}");
    assert_eq!(response["nothing"]["conditions"][0]["matched"], 0, "{response}");
    let response = get(&collector, "search?since=2h&why=true&q=usr:anna").await;
    assert_eq!(unknown(&response), json!([{ "name": "usr", "near": ["user"] }]), "{response}");
    let response = get(&collector, "search?since=2h&why=true&q=user:unheard").await;
    assert_eq!(unknown(&response), json!([]), "{response}");
    // Records have the field, or every column has a value, or no explanation was requested.
    for query in
        ["| where code>7", "| stats count() by user", "disk | stats sum(code) as usr", "| parse logfmt | top 5 by usr"]
    {
        let response = get(&collector, &of(query)).await;
        assert!(response.get("nothing").is_none(), "{query}: {response}");
    }
    let response = get(&collector, &format!("query?since=2h&q={}", encoded("| top 10 by usr"))).await;
    assert!(response.get("nothing").is_none(), "{response}");
    let (_, response) = collector
        .get_as(other_caller("stranger", caller().scopes), &format!("/api/v1/logs/{}", of("| top 10 by usr")))
        .await;
    assert_eq!(response["nothing"]["near"], json!([]), "{response}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invalid_parameter_of_these_pages_is_named() {
    let collector = Harness::start();
    for (path, parameter) in [
        ("fields?limit=0", "limit"),
        ("fields?sample=x", "sample"),
        ("fields?explain=1", "explain"),
        ("field-values", "field"),
        ("field-values?field=a%20b", "field"),
        ("field-values?field=user%20%7C%20limit%201", "field"),
        ("field-values?field=user&limit=10001", "limit"),
        ("patterns?limit=501", "limit"),
        ("patterns?since=7d&interval=1m", "interval"),
        ("compare", "selected"),
        ("compare?selected=level:eror", "selected"),
        ("compare?selected=x&q=level:eror", "q"),
        ("compare?selected_start=soon", "selected_start"),
        ("compare?selected_start=-1m&selected_end=-2m", "selected_end"),
        ("compare?slowest=true", "slowest"),
        ("context", "id"),
        ("context?id=5", "id"),
        ("context?id=5_1", "id"),
        ("context?id=5_x_1", "id"),
        ("context?id=5_1_1&before=1001", "before"),
        ("context?id=5_1_1&of=tenant", "of"),
        ("tail?after=x", "after"),
        ("export?format=json", "format"),
        ("export?columns=user", "columns"),
        ("export?format=csv&columns=a,,b", "columns"),
        ("export?limit=0", "limit"),
        ("export?cursor=x", "cursor"),
        ("search?why=1", "why"),
        ("query?q=%7C+limit+1&why=1", "why"),
    ] {
        let (status, response) = collector.get(&format!("/api/v1/logs/{path}")).await;
        assert_eq!((status.as_u16(), &response["error"]["parameter"]), (400, &json!(parameter)), "{path}: {response}");
    }
    for path in ["fields", "field-values", "patterns", "tail", "export"] {
        let field = if path == "field-values" { "&field=x" } else { "" };
        let (status, response) = collector.get(&format!("/api/v1/logs/{path}?q=level:eror{field}")).await;
        assert_eq!((status.as_u16(), &response["error"]["suggestion"]), (400, &json!("error")), "{path}: {response}");
        let (status, _) = collector.get(&format!("/api/v1/logs/{path}?nonsense=1{field}")).await;
        assert_eq!(status, 400, "{path}");
    }
}

/// A caller whose token is for telemetry in, or for another tenant.
fn other_caller(tenant: &str, scopes: service::Scopes) -> Caller {
    Caller { tenant: tenant.parse().unwrap(), scopes, ..caller() }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_tenant_is_told_nothing_of_these_records() {
    let collector = stored().await;
    let found = get(&collector, "search?since=2h&q=disk").await["records"][0].clone();
    let id = found["id"].as_str().unwrap();
    let stranger = || other_caller("stranger", caller().scopes);
    let paths = [
        ("fields?since=2h".to_owned(), json!([]), "fields"),
        ("field-values?since=2h&field=user".to_owned(), json!([]), "values"),
        ("patterns?since=2h".to_owned(), json!([]), "patterns"),
        ("compare?since=2h&selected=disk".to_owned(), json!({ "selected": 0, "others": 0 }), "matched"),
    ];
    for (path, want, key) in paths {
        let (status, response) = collector.get_as(stranger(), &format!("/api/v1/logs/{path}")).await;
        assert_eq!((status.as_u16(), &response[key]), (200, &want), "{path}");
    }
    let (status, _) = collector.get_as(stranger(), &format!("/api/v1/logs/context?id={id}")).await;
    assert_eq!(status, 404);
    let (_, response) = collector.get_as(stranger(), "/api/v1/logs/search?since=2h&q=timeuot&why=true").await;
    assert_eq!(
        (&response["nothing"]["near"], &response["nothing"]["conditions"][0]["matched"]),
        (&json!([]), &json!(0))
    );
    // A caller that may only send is refused.
    for path in ["fields", "field-values?field=x", "patterns", "context?id=1_1_1", "tail", "export"] {
        let sender = other_caller("default", [service::Scope::Ingest].into_iter().collect());
        let (status, _) = collector.get_as(sender, &format!("/api/v1/logs/{path}")).await;
        assert_eq!(status, 403, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_posted_query_may_ask_for_an_explanation_and_why() {
    let collector = stored().await;
    let request = json!({ "q": "unheard", "since": "2h", "explain": true, "why": true });
    let (status, response) = collector.ask_by_post("/api/v1/logs/search", &request).await;
    assert_eq!(status, 200, "{response}");
    assert!(response["explain"].is_object() && response["nothing"].is_object(), "{response}");
}
