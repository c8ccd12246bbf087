use super::*;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use prost::Message;
use std::collections::HashSet;

fn parse_settings(line: &str) -> FleetPageSettings {
    clap::Parser::parse_from(["fleet"].into_iter().chain(line.split_whitespace()))
}

#[test]
fn the_requests_hold_the_counted_spans_of_61_services_and_every_parent() {
    let end = Timestamp::from_seconds(1_767_225_600);
    for line in ["--spans 50000", "--sidecars --spans 50000"] {
        let traces = FleetTraces::new(&parse_settings(line), TimeRange { start: end.saturating_sub(HOUR), end });
        assert_eq!(traces.known.requests.len(), 61, "{line}");
        assert!(traces.known.spans_in_hour.abs_diff(50_000) < 1_500, "{line}: {}", traces.known.spans_in_hour);
        let requests = (0..traces.batches()).flat_map(|number| traces.batch(number));
        let resources = requests.flat_map(|body| ExportTraceServiceRequest::decode(&*body).unwrap().resource_spans);
        let spans: Vec<_> = resources.flat_map(|resource| resource.scope_spans).flat_map(|scope| scope.spans).collect();
        let ids: HashSet<&[u8]> = spans.iter().map(|span| span.span_id.as_slice()).collect();
        assert_eq!(ids.len() as u64, traces.records(), "{line}");
        assert!(spans.iter().all(|span| span.parent_span_id.is_empty() || ids.contains(&*span.parent_span_id)));
        assert!(spans.iter().all(|span| span.start_time_unix_nano < span.end_time_unix_nano), "{line}");
    }
}
