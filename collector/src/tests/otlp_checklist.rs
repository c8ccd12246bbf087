//! The OTLP specification, point by point, as far as it touches logs. Numbers are those of the checklist in docs/reference/otlp.md. Those
//! that need a connection (21, 24) are in the lifecycle tests.

use super::harness::{EXPORT, Harness, JSON, PROTOBUF, attribute, encoded_request, gzip, post, record, request, text};
use bytes::Bytes;
use http::Request;
use http_body_util::Full;
use opentelemetry_proto::tonic::common::v1::{AnyValue, ArrayValue, KeyValueList, any_value::Value};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use prost::Message;
use serde_json::json;

const ONE_JSON: &str = r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"hello"}}]}]}]}"#;

#[tokio::test(flavor = "multi_thread")]
async fn point_1_logs_are_exported_by_a_unary_grpc_call() {
    let collector = Harness::start();
    let response = collector.export(&encoded_request(vec![record("by grpc")]), None).await;
    assert_eq!((response.status.as_u16(), response.grpc_status()), (200, "0"));
    assert_eq!(response.header("content-type"), "application/grpc");
    assert_eq!(response.body, Bytes::from_static(&[0, 0, 0, 0, 0]), "an empty message in its frame");
    assert_eq!(collector.found("by grpc").await, ["by grpc"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn point_2_logs_are_posted_to_v1_logs_and_its_aliases() {
    let collector = Harness::start();
    for path in ["/v1/logs", "/otlp/v1/logs"] {
        let response = collector.otlp(post(path, &[("content-type", JSON)], ONE_JSON)).await;
        assert_eq!(response.status, 200, "{path}");
    }
    assert_eq!(collector.found("hello").await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn point_3_bodies_are_taken_plain_gzipped_and_zstd_compressed_on_both_transports() {
    let collector = Harness::start();
    let message = encoded_request(vec![record("packed")]);
    let zstd = zstd::encode_all(message.as_slice(), 3).unwrap();
    for (coding, body) in
        [("identity", message.clone()), ("gzip", gzip(&message)), ("zstd", zstd.clone()), ("GZIP", gzip(&message))]
    {
        let response = collector.post(&[("content-type", PROTOBUF), ("content-encoding", coding)], body).await;
        assert_eq!(response.status, 200, "{coding}");
    }
    for (coding, body) in [("gzip", gzip(&message)), ("zstd", zstd)] {
        assert_eq!(collector.export(&body, Some(coding)).await.grpc_status(), "0", "{coding}");
    }
    assert_eq!(collector.found("packed").await.len(), 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn point_4_the_content_type_is_parsed_not_compared() {
    let collector = Harness::start();
    for kind in [JSON, "application/json; charset=utf-8", "APPLICATION/JSON", "application/json;charset=UTF-8 "] {
        let response = collector.post(&[("content-type", kind)], ONE_JSON).await;
        assert_eq!(response.status, 200, "{kind}");
        assert_eq!(response.header("content-type"), JSON);
    }
    let response =
        collector.post(&[("content-type", "Application/X-Protobuf")], encoded_request(vec![record("x")])).await;
    assert_eq!((response.status.as_u16(), response.header("content-type")), (200, PROTOBUF));
}

#[tokio::test(flavor = "multi_thread")]
async fn point_5_grpc_and_http_share_a_port_by_content_type() {
    let collector = Harness::start();
    assert_eq!(collector.post(&[("content-type", JSON)], ONE_JSON).await.status, 200);
    assert_eq!(collector.export(&encoded_request(vec![record("x")]), None).await.grpc_status(), "0");
    let with_suffix =
        post(EXPORT, &[("content-type", "application/grpc+proto")], super::harness::grpc_frame(&[], false));
    assert_eq!(collector.otlp(with_suffix).await.grpc_status(), "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn point_6_a_response_has_the_type_of_its_request_and_json_when_there_is_none() {
    let collector = Harness::start();
    let bad = collector.post(&[("content-type", PROTOBUF)], "not protobuf at all").await;
    assert_eq!((bad.status.as_u16(), bad.header("content-type")), (400, PROTOBUF));
    let bad = collector.post(&[("content-type", JSON)], "{").await;
    assert_eq!((bad.status.as_u16(), bad.header("content-type")), (400, JSON));
    let bad = collector.post(&[], "{").await;
    assert_eq!((bad.status.as_u16(), bad.header("content-type")), (415, JSON));
}

#[tokio::test(flavor = "multi_thread")]
async fn point_7_full_success_has_no_partial_success() {
    let collector = Harness::start();
    let response = collector.post(&[("content-type", PROTOBUF)], encoded_request(vec![record("x")])).await;
    assert_eq!((response.status.as_u16(), response.body.len()), (200, 0));
    let response = collector.post(&[("content-type", JSON)], ONE_JSON).await;
    assert_eq!(response.json(), json!({}));
}

#[tokio::test(flavor = "multi_thread")]
async fn point_8_one_bad_record_is_rejected_alone_with_its_reason() {
    let collector = Harness::start();
    let bad = LogRecord { time_unix_nano: 5, ..record("bad") };
    let message = encoded_request(vec![record("first"), bad, record("third")]);
    let partial =
        collector.post(&[("content-type", PROTOBUF)], message.clone()).await.protobuf().partial_success.unwrap();
    assert_eq!(partial.rejected_log_records, 1);
    assert!(partial.error_message.contains("retention") && partial.error_message.contains("record 1"), "{partial:?}");
    let by_grpc = collector.export(&message, None).await;
    assert_eq!(by_grpc.grpc_status(), "0");
    let json =
        r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"good"}},{"timeUnixNano":"5"}]}]}]}"#;
    let response = collector.post(&[("content-type", JSON)], json).await;
    assert_eq!(response.json()["partialSuccess"]["rejectedLogRecords"], "1");
    assert_eq!(collector.found("first OR third OR bad OR good").await, ["good", "third", "first", "third", "first"]);
    let account = collector.account().await;
    assert_eq!(account["rejected"], json!({ "too_old": 3 }));
}

#[tokio::test(flavor = "multi_thread")]
async fn point_9_an_empty_request_succeeds() {
    let collector = Harness::start();
    assert_eq!(collector.post(&[("content-type", PROTOBUF)], "").await.status, 200);
    for empty in ["{}", r#"{"resourceLogs":[]}"#, r#"{"resourceLogs":[{"scopeLogs":[{}]}]}"#] {
        assert_eq!(collector.post(&[("content-type", JSON)], empty).await.json(), json!({}), "{empty}");
    }
    assert_eq!(collector.export(&[], None).await.grpc_status(), "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn point_10_a_request_over_the_limit_is_too_large_and_not_retried() {
    // A quarter of what is left to requests is the limit: 3 MiB.
    let collector = Harness::with_memory(16 << 20);
    let long = encoded_request((0..6).map(|_| record(&"x".repeat(900_000))).collect());
    let plain = collector.post(&[("content-type", PROTOBUF)], long.clone()).await;
    let packed = collector.post(&[("content-type", PROTOBUF), ("content-encoding", "gzip")], gzip(&long)).await;
    for response in [plain, packed] {
        assert_eq!((response.status.as_u16(), response.header("retry-after")), (413, ""));
    }
    for response in [collector.export(&long, None).await, collector.export(&gzip(&long), Some("gzip")).await] {
        assert_eq!((response.grpc_status(), response.header("grpc-status-details-bin")), ("8", ""));
    }
    assert_eq!(collector.account().await["refused"]["too_large"]["requests"], 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn point_11_a_response_stays_small_however_much_is_rejected() {
    let collector = Harness::start();
    let bad = |index: usize| LogRecord { time_unix_nano: 1 + index as u64, ..record("") };
    let response = collector.post(&[("content-type", PROTOBUF)], encoded_request((0..50_000).map(bad).collect())).await;
    assert_eq!(response.protobuf().partial_success.unwrap().rejected_log_records, 50_000);
    assert!(response.body.len() < 5_000, "{} bytes", response.body.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn point_12_every_error_carries_a_status_in_the_format_of_the_request() {
    let collector = Harness::start();
    let get = Request::get("/v1/logs").header("content-type", JSON).body(Full::default()).unwrap();
    let cases = [
        (collector.otlp(post("/v1/nothing", &[("content-type", JSON)], "{}")).await, 404),
        (collector.otlp(post("/v1development/profiles", &[("content-type", JSON)], "{}")).await, 404),
        (collector.otlp(get).await, 405),
        (collector.post(&[("content-type", "text/plain")], "{}").await, 415),
        (collector.post(&[("content-type", JSON), ("content-encoding", "br")], "{}").await, 415),
        (collector.post(&[("content-type", JSON)], "[").await, 400),
        (collector.post(&[("content-type", JSON)], vec![b' '; 65 << 20]).await, 413),
        (collector.otlp_as(None, post("/v1/logs", &[("content-type", JSON)], "{}")).await, 403),
    ];
    for (response, want) in cases {
        assert_eq!(response.status.as_u16(), want);
        assert!(
            response.json()["message"].as_str().is_some_and(|message| !message.is_empty()),
            "{:?}",
            response.json()
        );
    }
    let bad = collector.post(&[("content-type", PROTOBUF)], vec![0xFF; 20]).await;
    let status = codecs::otlp::response::Status::from_protobuf(&bad.body).unwrap();
    assert!(status.code == 3 && !status.message.is_empty(), "{status:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn point_13_data_that_cannot_be_decoded_is_invalid_and_says_what_is_wrong() {
    let collector = Harness::start();
    let http = collector.post(&[("content-type", JSON)], r#"{"resourceLogs": }"#).await;
    assert_eq!(http.status, 400);
    assert!(http.json()["details"][0]["@type"].as_str().unwrap().ends_with("BadRequest"), "{}", http.json());
    let grpc = collector.export(&[0x0A, 0x7F], None).await;
    assert_eq!(grpc.grpc_status(), "3");
    assert!(!grpc.header("grpc-status-details-bin").is_empty());
    let trailing = collector.post(&[("content-type", JSON)], "{} {}").await;
    assert_eq!(trailing.status, 400);
}

/// Requests that no repetition makes better.
fn hopeless() -> Vec<(&'static str, Vec<u8>)> {
    let bad = encoded_request(vec![LogRecord { time_unix_nano: 5, ..record("bad") }]);
    vec![
        ("undecodable", vec![0x0A, 0x7F]),
        ("too many records", encoded_request(vec![LogRecord::default(); 262_145])),
        ("too long", vec![0; 65 << 20]),
        ("one bad record", bad),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn point_14_no_http_status_asks_for_a_retry_that_cannot_help() {
    let collector = Harness::start();
    let mut responses = Vec::new();
    for (what, body) in hopeless() {
        responses.push((what, collector.post(&[("content-type", PROTOBUF)], body).await));
    }
    let json = [("content-type", JSON)];
    responses.push(("no such path", collector.otlp(post("/v1/nothing", &json, "{}")).await));
    responses.push(("a signal not taken", collector.otlp(post("/v1development/profiles", &json, "{}")).await));
    responses.push(("no content type", collector.post(&[], "{}").await));
    responses
        .push(("an unknown coding", collector.post(&[("content-type", JSON), ("content-encoding", "br")], "{}").await));
    responses.push(("no caller", collector.otlp_as(None, post("/v1/logs", &json, "{}")).await));
    for (what, response) in responses {
        assert!(!matches!(response.status.as_u16(), 429 | 502 | 503 | 504), "{what}: {}", response.status);
        assert_eq!(response.header("retry-after"), "", "{what}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn point_15_no_grpc_code_asks_for_a_retry_that_cannot_help() {
    let collector = Harness::start();
    let mut responses = Vec::new();
    for (what, body) in hopeless() {
        responses.push((what, collector.export(&body, None).await));
    }
    let grpc = [("content-type", "application/grpc")];
    responses.push(("no such call", collector.otlp(post("/x.Y/Z", &grpc, "")).await));
    responses.push(("no message", collector.otlp(post(EXPORT, &grpc, "")).await));
    responses.push(("an unknown coding", collector.export(b"", Some("snappy")).await));
    responses.push(("no caller", collector.otlp_as(None, post(EXPORT, &grpc, "")).await));
    for (what, response) in responses {
        assert!(!matches!(response.grpc_status(), "1" | "4" | "10" | "11" | "14" | "15" | "none"), "{what}");
        if response.grpc_status() == "8" {
            assert_eq!(response.header("grpc-status-details-bin"), "", "{what}: RetryInfo would make it retryable");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn point_16_overload_is_retryable_with_a_hint_of_whole_seconds() {
    let collector = Harness::with_wal_budget(4 << 20);
    let big = encoded_request((0..8).map(|_| record(&"filler ".repeat(10_000))).collect());
    let mut refused = None;
    for _ in 0..40 {
        let response = collector.post(&[("content-type", PROTOBUF)], big.clone()).await;
        if response.status != 200 {
            refused = Some(response);
            break;
        }
    }
    let refused = refused.expect("the log has a budget");
    assert_eq!(refused.status, 503);
    let seconds: u64 = refused.header("retry-after").parse().unwrap();
    assert!((1..=5).contains(&seconds));
    let grpc = collector.export(&big, None).await;
    assert_eq!(grpc.grpc_status(), "14");
    assert!(!grpc.header("grpc-status-details-bin").is_empty(), "RetryInfo");
    assert_eq!(collector.get("/api/v1/logs/search?q=filler&limit=1").await.0, 200, "searches go on");
    assert!(collector.account().await["refused"]["log_full"]["requests"].as_u64() >= Some(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn point_17_unknown_fields_are_ignored() {
    let collector = Harness::start();
    let mut message = encoded_request(vec![record("known")]);
    message.extend_from_slice(&[0xA2, 0x06, 3, b'n', b'e', b'w']);
    assert_eq!(collector.post(&[("content-type", PROTOBUF)], message).await.status, 200);
    let json = r#"{"new":{"deep":[1,{"a":null}]},"resourceLogs":[{"later":1,"scopeLogs":[{"logRecords":[{"body":{"stringValue":"known"},"newer":[[]]}]}]}]}"#;
    assert_eq!(collector.post(&[("content-type", JSON)], json).await.json(), json!({}));
    assert_eq!(collector.found("known").await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn point_18_json_follows_the_mapping_of_otlp() {
    let collector = Harness::start();
    let json = r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{
        "timeUnixNano":"REPLACED","severityNumber":17,"traceId":"5B8EFFF798038103D269B633813FC60C","spanId":"eee19b7ec3c1b174",
        "body":{"stringValue":"mapped"},"flags":"1","attributes":null,
        "attributes":[{"key":"big","value":{"intValue":"9007199254740993"}},{"key":"small","value":{"intValue":7}},
                      {"key":"odd","value":{"doubleValue":"NaN"}},{"key":"raw","value":{"bytesValue":"AQI"}}]}]}]}]}"#;
    let now = basics::Clock::now(&service::SystemClock::new()).0.to_string();
    let response = collector.post(&[("content-type", JSON)], json.replace("REPLACED", &now)).await;
    assert_eq!(response.json(), json!({}));
    let record = collector.record("trace_id:5b8efff798038103d269b633813fc60c").await;
    assert_eq!(record["time_unix_nano"], json!(now));
    assert_eq!((&record["level"], &record["flags"]), (&json!("error"), &json!(1)));
    assert_eq!(
        record["attributes"],
        json!({ "big": 9_007_199_254_740_993i64, "small": 7, "odd": "NaN", "raw": "AQI=" })
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn point_19_every_kind_of_value_is_kept_as_sent() {
    let collector = Harness::start();
    let any = |value| Some(AnyValue { value: Some(value) });
    let list = Value::ArrayValue(ArrayValue {
        values: vec![any(Value::IntValue(1)).unwrap(), text("a").unwrap(), AnyValue::default()],
    });
    let map = Value::KvlistValue(KeyValueList { values: vec![attribute("k", any(Value::BoolValue(true)))] });
    let attributes = vec![
        attribute("empty", None),
        attribute("bytes", any(Value::BytesValue(vec![0, 255]))),
        attribute("list", any(list)),
        attribute("map", any(map)),
        attribute("twice", text("one")),
        attribute("twice", text("two")),
    ];
    let sent = LogRecord { attributes, ..record("kinds") };
    collector.post(&[("content-type", PROTOBUF)], encoded_request(vec![sent])).await;
    let record = collector.record("kinds").await;
    let want = json!({ "empty": null, "bytes": "AP8=", "list": [1, "a", null], "map": { "k": true }, "twice": "one" });
    assert_eq!(record["attributes"], want);
    assert_eq!(record["attributes_repeated"], json!([{ "key": "twice", "value": "two" }]));
}

#[tokio::test(flavor = "multi_thread")]
async fn point_20_string_indexes_outside_of_profiles_are_absent_and_warned_of() {
    let collector = Harness::start();
    // LogRecord { body: AnyValue { string_value_strindex (8): 3 } }
    let any_value = [0x40, 3];
    let record = [&[0x2A, 2][..], &any_value].concat();
    let scope_logs = [&[0x12, 4][..], &record].concat();
    let resource_logs = [&[0x12, 6][..], &scope_logs].concat();
    let message = [&[0x0A, 8][..], &resource_logs].concat();
    let partial = collector.post(&[("content-type", PROTOBUF)], message).await.protobuf().partial_success.unwrap();
    assert_eq!(partial.rejected_log_records, 0);
    assert!(partial.error_message.contains("string index"), "{partial:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn point_22_a_request_repeated_after_a_lost_response_is_stored_once() {
    let collector = Harness::start();
    let now = basics::Clock::now(&service::SystemClock::new()).0.cast_unsigned();
    let timed = |body: &str| LogRecord { time_unix_nano: now, ..record(body) };
    let message = encoded_request(vec![timed("repeated"), LogRecord { span_id: vec![1; 3], ..timed("repeated") }]);
    let responses = [collector.export(&message, None).await, collector.export(&message, None).await];
    assert_eq!(responses[0].grpc_status(), "0");
    assert_eq!(responses[0].body, responses[1].body, "the first verdict");
    // Over HTTP and compressed it is the same request.
    let headers = [("content-type", PROTOBUF), ("content-encoding", "gzip")];
    assert_eq!(collector.post(&headers, gzip(&message)).await.status, 200);
    assert_eq!(collector.found("repeated").await.len(), 2);
    assert_eq!(collector.account().await["retries"], 2);
    let untimed = encoded_request(vec![record("untimed")]);
    for _ in 0..2 {
        assert_eq!(collector.export(&untimed, None).await.grpc_status(), "0");
    }
    assert_eq!(collector.found("untimed").await.len(), 2, "nothing tells a repetition from two equal records");
}

/// Without waiting for anything: a script that sends and asks in its next line.
#[tokio::test(flavor = "multi_thread")]
async fn records_can_be_searched_when_their_sender_hears_yes() {
    let collector = Harness::start();
    collector.wait_until_stored().await;
    for number in 0..200 {
        let json = ONE_JSON.replace("stringValue\":\"", &format!("stringValue\":\"n{number}x "));
        assert_eq!(collector.post(&[("content-type", JSON)], json).await.status, 200);
        let (_, response) = collector.get(&format!("/api/v1/logs/search?start=0&q=n{number}x")).await;
        assert_eq!(response["records"].as_array().map(Vec::len), Some(1), "request {number}: {response}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn point_23_a_response_is_plain_for_clients_that_would_take_it_compressed() {
    let collector = Harness::start();
    let response = collector.post(&[("content-type", JSON), ("accept-encoding", "gzip")], ONE_JSON).await;
    assert_eq!((response.header("content-encoding"), response.json()), ("", json!({})));
    let headers = [("content-type", "application/grpc"), ("grpc-accept-encoding", "gzip")];
    let message = encoded_request(vec![record("x")]);
    let response = collector.otlp(post(EXPORT, &headers, super::harness::grpc_frame(&message, false))).await;
    assert_eq!((response.header("grpc-encoding"), response.body[0]), ("", 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_payload_in_snake_case_is_not_lost_in_silence() {
    let collector = Harness::start();
    let json = r#"{"resource_logs":[{"scope_logs":[{"log_records":[{"body":{"string_value":"lost?"}}]}]}]}"#;
    let response = collector.post(&[("content-type", JSON)], json).await;
    let warning = response.json()["partialSuccess"]["errorMessage"].as_str().unwrap_or_default().to_owned();
    assert!(warning.contains("resource_logs") || warning.contains("resourceLogs"), "{warning:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn newer_fields_of_a_record_are_kept() {
    let collector = Harness::start();
    let sent = LogRecord {
        event_name: "order.paid".to_owned(),
        flags: 1,
        dropped_attributes_count: 4,
        severity_text: "WARN".to_owned(),
        ..record("new fields")
    };
    let mut message = request(vec![sent]);
    message.resource_logs[0].scope_logs[0].schema_url = "https://opentelemetry.io/schemas/1.30.0".to_owned();
    collector.post(&[("content-type", PROTOBUF)], message.encode_to_vec()).await;
    let record = collector.record("\"new fields\"").await;
    assert_eq!(record["event_name"], "order.paid");
    assert_eq!((&record["flags"], &record["dropped_attributes_count"]), (&json!(1), &json!(4)));
    assert_eq!((&record["level"], &record["severity_text"]), (&json!("warn"), &json!("WARN")));
    assert_eq!(record["scope"]["schema_url"], "https://opentelemetry.io/schemas/1.30.0");
}
