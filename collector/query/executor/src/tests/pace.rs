//! How soon a query notices that it must stop, whatever it is doing. Work is counted, not time.

use super::fixture::search_request;
use crate::{QueryGuard, search};
use basics::MemoryBudget;
use model::{Record, Stream, Value};
use query_testkit::{NOW, SteppingClock, build_snapshot, record, record_with, text};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// How often the guard looks while a query that matches nothing runs.
fn checks(query: &str, records: &[Record]) -> u64 {
    let clock = Arc::new(SteppingClock { checks: AtomicU64::new(0), at_check: Box::new(|_| ()) });
    let guard = QueryGuard::new(clock.clone(), Duration::MAX, Arc::default(), MemoryBudget::new(1 << 30));
    let filter = search_lang::parse(query, NOW).unwrap();
    let result = search(&build_snapshot(records), &search_request(filter), &guard).unwrap();
    assert_eq!(result.matched, 0, "{query}");
    clock.checks.load(Ordering::Relaxed)
}

#[test]
fn many_conditions_are_looked_up_from() {
    let records = vec![record_with(&[("a", Value::Int(1)), ("b", Value::Double(0.5)), ("c", text("x"))]); 1_000];
    for condition in ["a=2", "b>1", "a:2", "c=y", "level=error", "trace_id:*", "d:*", "service:x", "event_name:*"] {
        let query = vec![condition; 600].join(" OR ");
        let checks = checks(&query, &records);
        assert!(checks >= 6, "{condition}: {checks} looks for 600,000 comparisons");
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn long_texts_are_looked_up_from_wherever_they_are() {
        let long = "é".repeat(100_000);
        let records = |make: &dyn Fn(&str) -> Record| vec![make(&long); 20];
        let bodies = records(&|long| record(long));
        let attributes = records(&|long| record_with(&[("a", text(long))]));
        let rare = records(&|long| record_with(&[("a", Value::Int(1)), ("a", text(long))]));
        let lists = records(&|long| record_with(&[("a", Value::Array(vec![text(long)]))]));
        for (query, records) in [
            ("à", &bodies),
            ("body:à", &bodies),
            ("à", &attributes),
            ("a:à", &attributes),
            ("à", &rare),
            ("à", &lists),
            ("a:à", &lists),
            ("a=à", &attributes),
            ("a>ü", &attributes),
            ("body<a", &bodies),
        ] {
            let checks = checks(query, records);
            assert!(checks >= 20, "{query}: {checks} looks at 20 long texts");
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn streams_are_looked_up_from() {
        let mut records = vec![record("x"); 8];
        for (index, record) in records.iter_mut().enumerate() {
            let name = format!("{index}{}", "é".repeat(50_000));
            record.stream = Arc::new(Stream {
                resource: vec![("service.name".into(), text(&name)), ("a".into(), Value::Array(vec![text(&name)]))],
                ..Stream::default()
            });
        }
        for query in ["service:à", "a:à", "service.name:à"] {
            assert!(checks(query, &records) >= 8, "{query}");
        }
    }
}
