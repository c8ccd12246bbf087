use super::*;
use basics::{Clock, MemoryBudget, TenantId, Timestamp};
use executor::QueryGuard;
use model::Filter;
use record_store::RecordStore;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

struct StandingClock;

impl Clock for StandingClock {
    fn now(&self) -> Timestamp {
        Timestamp(0)
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
}

/// The text of a response about no records.
fn output(query: &str, as_ndjson: bool) -> String {
    let memory = MemoryBudget::new(1 << 20);
    let guard =
        QueryGuard::new(Arc::new(StandingClock), Duration::MAX, Arc::new(AtomicBool::new(false)), memory.clone());
    let (filter, pipes) = search_lang::parse_pipeline(query, Timestamp(0)).unwrap();
    assert_eq!(filter, Filter::All);
    let range = model::TimeRange::ALL;
    let request = PipelineRequest { filter, pipes, range, rows_max: 10, now: Timestamp(0) };
    let result =
        executor::pipeline(&RecordStore::new(model::Signal::Logs).snapshot(TenantId(0)), &request, &guard).unwrap();
    let text = ResponseWriter::new(memory, &guard);
    let output = SearchOutput {
        result,
        fetches: executor::Fetches::default(),
        nothing: None,
        lacks: DataGaps::default(),
        sampled: false,
    };
    let result = render_result(output, Form { as_ndjson, is_explained: false }, text, || Duration::ZERO).unwrap();
    String::from_utf8(result.chunks.concat()).unwrap()
}

#[test]
fn tables_and_records_are_json_and_lines_of_json() {
    let summary = r#""cut_short":null,"has_more":false,"matched":0,"scanned":0,"took_ms":0.0}"#;
    let table = output("| stats count() as n", false);
    assert_eq!(table, format!("{{\"columns\":[\"n\"],\"rows\":[[0]],{summary}"));
    let lines = output("| stats count() as n", true);
    assert_eq!(lines, format!("{{\"columns\":[\"n\"]}}\n[0]\n{{\"summary\":{{{summary}}}\n"));
    assert_eq!(output("| limit 5", false), format!("{{\"records\":[],{summary}"));
    assert_eq!(output("| limit 5", true), format!("{{\"summary\":{{{summary}}}\n"));
}

#[test]
fn the_number_of_rows_is_bounded() {
    assert_eq!(parse_rows(None).unwrap(), 1_000);
    assert_eq!(parse_rows(Some("10000")).unwrap(), 10_000);
    for wrong in ["0", "10001", "x"] {
        assert!(parse_rows(Some(wrong)).is_err(), "{wrong}");
    }
}
