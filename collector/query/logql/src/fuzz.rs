//! Entry points for fuzzing: no query and no line may panic, hang, or grow without limit.

use crate::limits::MADE_BYTES_MAX;
use crate::{Entry, Keys, LogQuery, Query, Step};
use basics::Timestamp;
use model::{CollectorId, Record, RecordPosition, Severity, Value};

/// Parses the bytes before the first zero as a query, and applies its stages to the rest as a line.
pub fn logql(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (text, line) = text.split_once('\0').unwrap_or((&text, "a=1 {\"b\":[2]}"));
    match crate::parse(text, |expression| Ok(expression.to_owned())).map(|parsed| parsed.query) {
        Ok(Query::Logs(logs)) => apply(&logs, line),
        Ok(Query::Metric(metric)) => {
            for range in &metric.ranges {
                apply(&range.logs, line);
            }
        }
        Err(error) => assert!(error.line <= text.len() + 1 && !error.message.is_empty(), "{error:?}"),
    }
}

fn apply(logs: &LogQuery, line: &str) {
    let record = record(line);
    let mut entry = Entry::from_record(&record);
    let before = entry.bytes();
    for step in logs.plan(&Keys::from_names(logs.stored_labels())).steps {
        if let Step::Change(change) = step {
            let Ok(()) = change.apply::<std::convert::Infallible>(&mut entry, &|_| Ok(()));
        }
    }
    // The labels of an error are added even without room.
    assert!(entry.bytes() <= before + MADE_BYTES_MAX + 1024, "the stages made {} bytes", entry.bytes());
}

/// A record with nothing but a line.
pub(crate) fn record(line: &str) -> Record {
    Record {
        position: RecordPosition { time: Timestamp(0), sequence: 0, collector: CollectorId(0) },
        observed: Timestamp(0),
        severity: Severity(0),
        severity_text: "".into(),
        body: Value::Str(line.into()),
        trace_id: None,
        span_id: None,
        flags: 0,
        event_name: "".into(),
        dropped_attributes: 0,
        attributes: Vec::new(),
        stream: Default::default(),
        span: None,
    }
}
