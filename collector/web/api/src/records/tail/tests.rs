use super::*;
use basics::Timestamp;
use model::{Record, RecordPosition, Severity, Stream, Value};

fn record(sequence: u64, body: &str) -> Record {
    Record {
        position: RecordPosition { time: Timestamp(1), sequence, collector: model::CollectorId(0) },
        observed: Timestamp(1),
        severity: Severity(9),
        severity_text: "".into(),
        body: Value::Str(body.into()),
        trace_id: None,
        span_id: None,
        flags: 0,
        event_name: "".into(),
        dropped_attributes: 0,
        attributes: Vec::new(),
        stream: Arc::new(Stream::default()),
        span: None,
    }
}

fn after(sequence: u64) -> ArrivalCursor {
    ArrivalCursor::after(model::CollectorId(0), sequence)
}

fn result_from_records(records: Vec<Record>) -> TailResult {
    let start = after(records[0].position.sequence - 1);
    let next = after(records.last().unwrap().position.sequence);
    TailResult { records, start, next, ..TailResult::default() }
}

fn render_poll(response: TailResult, memory_bytes: u64) -> (String, Option<u64>, bool) {
    match arrived(after(1), response, CursorCodec::new(model::CollectorId(0), None), MemoryBudget::new(memory_bytes)) {
        TailPoll::Arrived { text, next, has_more } => {
            (String::from_utf8(text.unwrap_or_default().to_vec()).unwrap(), next.after.into_values().next(), has_more)
        }
        TailPoll::Replaying | TailPoll::Begun { .. } => panic!("records are expected"),
    }
}

#[test]
fn a_record_is_an_event_of_one_line_with_its_sequence() {
    let (text, next, has_more) = render_poll(result_from_records(vec![record(7, "two\nlines")]), 1 << 20);
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!((lines[0], lines.len(), next, has_more), ("id: 7", 3, Some(7), false), "{text}");
    assert!(lines[1].starts_with("data: {") && lines[1].contains("two\\nlines"), "{text}");
}

#[test]
fn what_was_missed_stands_before_what_came() {
    let (text, ..) = render_poll(TailResult { missed: 5, ..result_from_records(vec![record(7, "x")]) }, 1 << 20);
    assert!(
        text.starts_with("event: missed\nid: 6\ndata: {\"reason\":\"too_slow\",\"records\":5}\n\nid: 7\n"),
        "{text}"
    );
    let cut = TailResult { cut_short: Some(executor::CutShort::Deadline), next: after(9), ..TailResult::default() };
    let (text, next, _) = render_poll(cut, 1 << 20);
    assert_eq!(
        (text.as_str(), next),
        ("event: missed\nid: 9\ndata: {\"reason\":\"deadline\",\"records\":null}\n\n", Some(9))
    );
}

#[test]
fn a_gap_that_there_is_no_memory_to_report_is_not_passed() {
    let (text, next, _) = render_poll(TailResult { missed: 5, ..result_from_records(vec![record(7, "x")]) }, 10);
    assert_eq!((text.as_str(), next), ("", Some(1)));
}

#[test]
fn a_chunk_ends_behind_the_record_that_fills_it() {
    let long = "x".repeat(TAIL_CHUNK_BYTES);
    let (text, next, has_more) = render_poll(result_from_records(vec![record(7, &long), record(8, "y")]), 1 << 30);
    assert_eq!((text.matches("id: ").count(), next, has_more), (1, Some(7), true));
    // The last one is the end of the look.
    let (_, next, has_more) = render_poll(result_from_records(vec![record(7, &long)]), 1 << 30);
    assert_eq!((next, has_more), (Some(7), false));
}

#[test]
fn what_there_is_no_memory_for_comes_later() {
    let (text, next, has_more) =
        render_poll(result_from_records(vec![record(7, "x"), record(9, &"y".repeat(2_000))]), 1_000);
    assert_eq!((text.matches("id: ").count(), next, has_more), (1, Some(7), false));
    let (text, next, _) = render_poll(result_from_records(vec![record(7, &"y".repeat(2_000))]), 1_000);
    assert_eq!((text.as_str(), next), ("", Some(6)));
}

#[test]
fn with_a_bucket_any_collector_reads_the_id_that_another_wrote() {
    let first = model::CollectorId(0xa);
    let other = model::CollectorId(0xb);
    let now = Some(Timestamp(5_000_000));
    let cursor = ArrivalCursor { after: [(first, 7), (other, 0)].into(), since: now };
    let id = CursorCodec::new(first, now).write(&cursor).unwrap();
    assert_eq!(id, "0000000a.7_0000000b.0_t5");
    let reader = CursorCodec::new(other, Some(Timestamp(9)));
    assert_eq!(reader.read("after", &id).unwrap(), cursor);
    for wrong in ["", "1.5", "0000000a.", "0000000a.7_", "t", "t9223372036854775807", &"t1_".repeat(2_000)] {
        assert!(reader.read("after", wrong).is_err(), "{wrong}");
    }
}

#[test]
fn a_missing_collector_is_named_once_however_its_time_moves() {
    let lacks = |since| DataGaps(vec![record_store::DataGap { collector: "b".into(), since }]);
    assert!(
        lacks(None).names_the_same_as(&lacks(Some(Timestamp(1))))
            && !lacks(None).names_the_same_as(&DataGaps::default())
    );
    let told = EventStream { filter: Filter::All, start: Start::Now }.missing(&lacks(None)).unwrap();
    assert_eq!(told, "event: missing\ndata: {\"missing\":[{\"collector\":\"b\",\"since\":null}]}\n\n");
}
