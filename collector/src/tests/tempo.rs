//! Tempo's API gives the responses of our own.

use super::harness::{encoded, read};
use super::traces_as_sent::{CLIENT, SERVER, Sender, each, trace_id};
use opentelemetry_proto::tonic::trace::v1::TracesData;
use prost::Message;
use serde_json::{Value, json};

fn with(mut span: Value, key: &str, value: &Value) -> Value {
    span[key] = value.clone();
    span
}

/// Forty traces, each 10 ms longer than the one before. `shop` calls `pay` in the even ones and `stock` in the others;
/// every fifth callee fails.
async fn shop() -> Sender {
    let sender = Sender::start();
    let trace = |number: u32| {
        let start = i64::from(number) * 1_000;
        let millis = i64::from(number) * 10;
        let fails = number.is_multiple_of(5);
        let attributes = json!([
            { "key": "http.route", "value": { "stringValue": format!("/Items/{}", number % 3) } },
            { "key": "http.status_code", "value": { "intValue": if fails { "500" } else { "200" } } },
            { "key": "app/cached", "value": { "boolValue": number == 7 } },
        ]);
        let callee = if number.is_multiple_of(2) { "pay" } else { "stock" };
        let mut response =
            with(sender.span(callee, SERVER, (number, 3, 2), start + 2, millis - 4), "attributes", &attributes);
        if fails {
            let kind = json!([{ "key": "exception.type", "value": { "stringValue": "Timeout" } }]);
            response["status"] = json!({ "code": 2, "message": "too late" });
            response["events"] =
                json!([{ "timeUnixNano": response["startTimeUnixNano"], "name": "exception", "attributes": kind }]);
            response["links"] = json!([{ "traceId": trace_id(1), "spanId": "0000000000000001" }]);
        }
        let call = with(sender.span("shop", CLIENT, (number, 2, 1), start + 1, millis - 2), "name", &json!("call"));
        [sender.span("shop", SERVER, (number, 1, 0), start, millis), call, response]
    };
    sender.send(&(1..=40).flat_map(trace).collect::<Vec<_>>()).await;
    sender
}

#[tokio::test(flavor = "multi_thread")]
async fn a_selector_finds_the_traces_of_the_same_search_in_our_language() {
    let shop = shop().await;
    let check = async || {
        for (selector, ours) in [
            ("{}", ""),
            (r#"{resource.service.name="pay" && status=error}"#, "service=pay status:error"),
            ("{ span.http.status_code >= 500 || .app/cached }", "http.status_code>=500 OR app/cached=true"),
            (
                r#"{ span.http.route =~ "/Items/[01]" && resource.region != "us" }"#,
                r#"http.route in ("/Items/0", "/Items/1")"#,
            ),
            (
                r#"{ span.http.route !~ ".*2" && duration < 100ms }"#,
                r#"http.route:* NOT http.route="/Items/2" duration<100ms"#,
            ),
            (
                r#"{ kind = client && name = "call" && span:duration = 48ms }"#,
                "kind:client duration>47ms duration<49ms",
            ),
            (r#"{ event.exception.type = "Timeout" && statusMessage = "too late" }"#, "status:error"),
            (r#"{ trace:id = "1F" && status = unset }"#, &format!("trace_id:{}", trace_id(31))),
            ("{ .app/cached } || { link:traceID != nil }", "app/cached=true OR status:error"),
        ] {
            let tempo = &shop.get(&format!("/tempo/api/search?limit=7&q={}", encoded(selector))).await["traces"];
            let ours = &shop.get(&format!("/api/v1/traces/search?limit=7&q={}", encoded(ours))).await["traces"];
            assert_ne!(ours, &json!([]), "{selector}");
            for (theirs, own_ours) in [
                ("/traceID", "/trace_id"),
                ("/rootServiceName", "/root/service"),
                ("/startTimeUnixNano", "/time_unix_nano"),
                ("/spanSets/0/matched", "/matched"),
            ] {
                assert_eq!(each(tempo, theirs), each(ours, own_ours), "{selector}");
            }
        }
    };
    shop.check(check).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn conditions_on_whole_traces_tags_and_durations_find_the_newest_that_meet_them() {
    let shop = shop().await;
    let q = |text| format!("q={}", encoded(text));
    let tags = |text| format!("tags={}", encoded(text));
    let range = format!("start={}&end={}", shop.base_seconds + 3, shop.base_seconds + 5);
    let check = async || {
        for (parameters, wanted) in [
            (q(r#"{ name = "call" } && { .app/cached }"#), &[7][..]),
            (q(r#"{ name = "call" && .app/cached }"#), &[]),
            (q(r#"{ rootServiceName = "shop" && status = error && traceDuration <= 150ms }"#), &[15, 10]),
            (q(r#"{ rootName = "call" || trace:duration < 20ms }"#), &[1]),
            (q("{ nestedSetParent < 0 && duration > 380ms }"), &[40, 39]),
            (tags(r#"service.name=ay http.route="items/1" error=true"#), &[40, 10]),
            (tags("http.status_code=500 name=call") + "&minDuration=100ms&maxDuration=0.14s", &[10]),
            ("maxDuration=30ms&q=&start=0&end=0".to_owned(), &[3, 2]),
            (range.clone(), &[4, 3]),
        ] {
            let found = shop.get(&format!("/tempo/api/search?limit=2&{parameters}")).await;
            assert_eq!(
                each(&found["traces"], "/traceID"),
                wanted.iter().map(|number| trace_id(*number)).collect::<Value>(),
                "{parameters}"
            );
            assert_eq!(found["metrics"]["completedJobs"], 1);
        }
    };
    shop.check(check).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_shows_the_matching_spans_with_what_the_query_names() {
    let shop = shop().await;
    let check = async || {
        let query = encoded("{ status = error } | select(span.http.status_code, resource.service.name, .absent)");
        let found = &shop.get(&format!("/tempo/api/search?limit=1&q={query}")).await["traces"][0];
        let span = json!({
            "spanID": "0000000000000003", "name": "pay", "durationNanos": "396000000",
            "startTimeUnixNano": format!("{}002000000", shop.base_seconds + 40),
            "attributes": [
                { "key": "status", "value": { "stringValue": "error" } },
                { "key": "http.status_code", "value": { "intValue": "500" } },
                { "key": "service.name", "value": { "stringValue": "pay" } },
            ],
        });
        assert_eq!(
            (&found["spanSets"], &found["durationMs"]),
            (&json!([{ "spans": [span], "matched": 1 }]), &json!(400))
        );
        assert_eq!(found["serviceStats"]["pay"], json!({ "spanCount": 1, "errorCount": 1 }));
        let set = &shop.get("/tempo/api/search?limit=1&spss=2&q=%7B%7D").await["traces"][0]["spanSet"];
        assert_eq!((each(&set["spans"], "/name"), &set["matched"]), (json!(["shop", "call"]), &json!(3)));
    };
    shop.check(check).await;
}

#[derive(Message)]
struct TraceById {
    #[prost(message, optional, tag = "1")]
    trace: Option<TracesData>,
    #[prost(int32, tag = "3")]
    status: i32,
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trace_comes_as_protobuf_and_as_json_in_both_versions() {
    let shop = shop().await;
    let protobuf = async |path: &str| {
        let response = read(shop.collector.get_with(path, "accept", "application/protobuf").await).await;
        assert_eq!((response.status.as_u16(), response.header("content-type")), (200, "application/protobuf"));
        response.body
    };
    let check = async || {
        let ours = shop.get("/api/v1/traces/a").await;
        let trace = TracesData::decode(protobuf("/tempo/api/traces/a?start=1&end=2").await).unwrap();
        let wrapped = TraceById::decode(protobuf("/tempo/api/v2/traces/a").await).unwrap();
        assert_eq!((wrapped.trace.as_ref(), wrapped.status), (Some(&trace), 0));
        let spans: Vec<_> =
            trace.resource_spans.iter().flat_map(|resource_span| &resource_span.scope_spans[0].spans).collect();
        assert_eq!(
            spans.iter().map(|span| span.start_time_unix_nano.to_string()).collect::<Value>(),
            each(&ours["spans"], "/time_unix_nano")
        );
        assert!(spans.iter().all(|span| span.status.is_some() && span.trace_id == 10u128.to_be_bytes()));
        let failed = spans[2];
        assert_eq!(
            (failed.kind, failed.status.as_ref().unwrap().code, &failed.parent_span_id[..]),
            (2, 2, &2u64.to_be_bytes()[..])
        );
        assert_eq!(
            (failed.attributes.len(), &*failed.events[0].name, failed.links[0].trace_id[15]),
            (3, "exception", 1)
        );

        let batches = &shop.get("/tempo/api/traces/a").await["batches"];
        assert_eq!(shop.get("/tempo/api/v2/traces/a").await, json!({ "trace": { "resourceSpans": batches } }));
        let failed = batches.as_array().unwrap().last().unwrap().pointer("/scopeSpans/0/spans/0").unwrap();
        let shown = ["/spanId", "/links/0/traceId", "/kind", "/status/code"].map(|at| failed.pointer(at).unwrap());
        assert_eq!(shown, ["AAAAAAAAAAM=", "AAAAAAAAAAAAAAAAAAAAAQ==", "SPAN_KIND_SERVER", "STATUS_CODE_ERROR"]);
    };
    shop.check(check).await;
    assert_eq!(shop.collector.get("/tempo/api/v2/traces/abc").await.0, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn names_and_values_of_attributes_are_listed_by_scope_and_type() {
    let shop = shop().await;
    let get = async |path: &str| shop.get(&format!("/tempo/api/{path}")).await;
    let check = async || {
        let scopes = &get("v2/search/tags?limit=5000").await["scopes"];
        assert_eq!(each(scopes, "/name"), json!(["resource", "span", "event", "intrinsic"]));
        let of_spans = json!(["app/cached", "http.route", "http.status_code"]);
        assert_eq!(
            each(scopes, "/tags").as_array().unwrap()[..3],
            [json!(["region", "service.name"]), of_spans.clone(), json!(["exception.type"])]
        );
        assert_eq!(get("search/tags?scope=span").await["tagNames"], of_spans);
        assert_eq!(
            get(&format!("v2/search/tags?scope=span&q={}", encoded("{kind=client}"))).await["scopes"],
            json!([])
        );
        for name in scopes[3]["tags"].as_array().unwrap() {
            get(&format!("v2/search/tag/{}/values", name.as_str().unwrap())).await;
        }
        assert_eq!(get("search/tag/service.name/values").await["tagValues"], shop.get("/api/services").await["data"]);
        for (tag, query, kind, wanted) in [
            ("resource.service.name", "{ .app/cached }", "string", &["stock"][..]),
            (".service.name", "{ .http.route = }", "string", &["pay", "shop", "stock"]),
            ("span.http.status_code", "", "int", &["200", "500"]),
            ("span.app%2Fcached", "", "bool", &["false", "true"]),
            ("name", r#"{resource.service.name="shop"}"#, "string", &["call", "shop"]),
            ("rootName", "", "string", &["shop"]),
            ("event.exception.type", "", "string", &["Timeout"]),
            ("status", "", "keyword", &["error", "ok", "unset"]),
            ("span.absent", "", "", &[]),
        ] {
            let found = get(&format!("v2/search/tag/{tag}/values?q={}", encoded(query))).await;
            assert_eq!(
                found["tagValues"],
                wanted.iter().map(|value| json!({ "type": kind, "value": value })).collect::<Value>(),
                "{tag}"
            );
        }
    };
    shop.check(check).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_connection_is_tested_and_what_is_not_understood_leads_to_our_own_search() {
    let sender = Sender::start();
    assert_eq!(sender.collector.get_text("/tempo/api/echo").await, "echo");
    assert_eq!(sender.get("/tempo/api/status/buildinfo").await["version"], "2.8.0");
    assert_eq!(sender.get("/tempo/api/search").await["traces"], json!([]));
    for (target, part) in [
        (format!("search?q={}", encoded("{ parent.a = 1 }")), "outrigger traces"),
        (format!("metrics/query_range?q={}", encoded("{} | compare({})")), "outrigger traces"),
        ("search?tags=a".to_owned(), "name=value"),
        ("search?start=yesterday".to_owned(), "seconds"),
    ] {
        let (status, response) = sender.collector.get(&format!("/tempo/api/{target}")).await;
        assert!(status == 400 && response["error"]["message"].as_str().unwrap().contains(part), "{target}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn search_display_and_metrics_follow_the_status_that_was_sent() {
    let sender = Sender::start();
    let attributes = json!([{ "key": "http.status_code", "value": { "intValue": "500" } }]);
    let span = |trace: u32, code: u8| {
        let span = with(sender.span("shop", SERVER, (trace, 1, 0), trace.into(), 5), "attributes", &attributes);
        with(span, "status", &json!({ "code": code }))
    };
    sender.send(&[span(1, 0), span(2, 1), span(3, 2)]).await;
    let check = async || {
        for (parameter, text, wanted) in [
            ("q", "{ status = error }", &[3][..]),
            ("q", "{ status != error }", &[2, 1]),
            ("q", "{ status = unset }", &[1]),
            ("q", "{ status != unset }", &[3, 2]),
            ("q", r#"{ status =~ "err.*" }"#, &[3]),
            ("q", r#"{ status !~ "err.*" }"#, &[2, 1]),
            ("tags", "error=true", &[3]),
            ("tags", "status=err", &[3]),
            ("tags", "status.code=unset", &[1]),
        ] {
            let found = sender.get(&format!("/tempo/api/search?{parameter}={}", encoded(text))).await;
            let wanted: Value = wanted.iter().map(|number| trace_id(*number)).collect();
            assert_eq!(each(&found["traces"], "/traceID"), wanted, "{text}");
        }
        let found = &sender.get(&format!("/tempo/api/search?q={}", encoded("{} | select(status)"))).await["traces"];
        assert_eq!(each(found, "/spanSet/spans/0/attributes/0/value/stringValue"), json!(["error", "ok", "unset"]));
        assert_eq!(each(found, "/serviceStats/shop/errorCount"), json!([1, 0, 0]));
        let counts = sender.get(&format!("/tempo/api/metrics/query?q={}", encoded("{} | rate() by (status)"))).await;
        assert_eq!(each(&counts["series"], "/labels/0/value/stringValue"), json!(["error", "ok", "unset"]));
        let in_jaeger = sender.get("/api/traces?tag=otel.status_code:ERROR").await;
        assert_eq!(each(&in_jaeger["data"], "/traceID"), json!([trace_id(3)]));
        assert_eq!(sender.get("/api/traces?tag=error:true").await["total"], 2, "Jaeger shows this tag on both");
    };
    sender.check(check).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_negation_needs_its_attribute_and_one_event_that_differs() {
    let sender = Sender::start();
    let span = |trace: u32, flags: &[bool], events: &[&str]| {
        let mut span = sender.span("shop", SERVER, (trace, 1, 0), trace.into(), 5);
        span["attributes"] = flags.iter().map(|flag| json!({ "key": "hit", "value": { "boolValue": flag } })).collect();
        let event = |(number, name): (u8, &&str)| json!({ "name": name, "attributes": [{ "key": "try", "value": { "intValue": number } }] });
        span["events"] = (1..).zip(events).map(event).collect();
        span
    };
    sender.send(&[span(1, &[true], &["retry"]), span(2, &[false], &["retry", "done"]), span(3, &[], &[])]).await;
    sender
        .check(async || {
            for query in ["{ !span.hit }", r#"{ event:name != "retry" }"#, "{ event.try != 1 }"] {
                let found = sender.get(&format!("/tempo/api/search?q={}", encoded(query))).await;
                assert_eq!(each(&found["traces"], "/traceID"), json!([trace_id(2)]), "{query}");
            }
        })
        .await;
}
