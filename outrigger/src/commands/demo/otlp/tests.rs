use super::super::shop::{Emitted, Shop};
use super::*;
use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::any_value;
use prost::Message;

#[test]
fn a_body_names_the_sender_and_holds_real_times() {
    let mut shop = Shop::new(1, 4);
    let mut emitted = Emitted::default();
    assert!(shop.open_until(1_000_000_000, &mut emitted));
    let opened = Timestamp(1_700_000_000_000_000_000);
    let request = ExportTraceServiceRequest::decode(&spans(&emitted.spans, opened)[..]).unwrap();
    let resource = &request.resource_spans[0];
    let name = &resource.resource.as_ref().unwrap().attributes[0];
    assert_eq!(name.key, "service.name");
    assert_eq!(name.value.as_ref().unwrap().value, Some(any_value::Value::StringValue("gateway".to_owned())));
    let root = &resource.scope_spans[0].spans[0];
    assert_eq!(root.start_time_unix_nano.cast_signed(), opened.0 + emitted.spans[0].start);
    assert_eq!((root.trace_id.len(), root.parent_span_id.len()), (16, 0));
    let sent: usize = request.resource_spans.iter().map(|resource| resource.scope_spans[0].spans.len()).sum();
    assert_eq!(sent, emitted.spans.len());
    let request = ExportLogsServiceRequest::decode(&records(&emitted.records, opened)[..]).unwrap();
    let record = &request.resource_logs[0].scope_logs[0].log_records[0];
    assert!(record.span_id.len() == 8 && record.body.is_some(), "{record:?}");
}

#[test]
fn numbers_are_texts_as_otlp_has_them() {
    let shown = attributes(&[("http.response.status_code", json!(200)), ("http.route", json!("/cart"))]);
    assert_eq!(shown[0]["value"], json!({ "intValue": "200" }));
    assert_eq!(shown[1]["value"], json!({ "stringValue": "/cart" }));
}
