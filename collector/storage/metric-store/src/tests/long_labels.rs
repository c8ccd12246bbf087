//! A query can end while an expression reads one long label.

use super::*;

/// Ends a query that has reported more work than the length of the label.
struct Impatient(std::sync::atomic::AtomicUsize);

const LABEL_BYTES: usize = 50_000;

impl QueryWatch for Impatient {
    fn worked(&self, work: usize) -> Result<(), SeriesError> {
        let before = self.0.fetch_add(work, std::sync::atomic::Ordering::Relaxed);
        if before > LABEL_BYTES { Err(SeriesError::Stopped("deadline".to_owned())) } else { Ok(()) }
    }

    fn holds(&self, _: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

#[test]
fn an_expression_reports_its_work_within_a_label_in_memory_and_in_a_part() {
    let store =
        MetricStore::open(Arc::new(FaultyDisk::new(1)), Path::new(DIR), SETTINGS, &MemoryBudget::new(GIB)).unwrap();
    let labels =
        LabelSet::new(vec![(model::NAME_LABEL.into(), "a".into()), ("long".into(), "x".repeat(LABEL_BYTES).into())]);
    store.write(TENANTS[0], |sink| sink.series(&labels).map(|series| sink.append(series, 0, 1.0))).unwrap();
    let test = LabelTest::Pattern(regex::Regex::new("^.*y[xy]{900}$").unwrap().into());
    let matchers = vec![LabelMatcher { name: "long".into(), test, is_negated: false }];
    let selection = SeriesSelection { matchers, first_ms: 0, last_ms: 1 };
    for _ in 0..2 {
        assert!(store.snapshot(TENANTS[0]).find(&selection, &Impatient(0.into())).is_err());
        store.spill(1, Vec::new);
        store.seal().unwrap();
    }
}
