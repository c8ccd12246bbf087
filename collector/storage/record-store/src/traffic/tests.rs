use super::*;
use crate::{NewRecords, RecordStore};
use basics::{TenantId, Timestamp};
use model::{Signal, SpanKind};
use proptest::prelude::*;
use testkit::spans::{failed, span, to_span_batch, with, with_kind};

fn tables() -> Vec<Vec<u8>> {
    let spans = [
        span("shop", "GET /", (1, 1, 9), 1, 900_000_000),
        with_kind(SpanKind::Client, span("shop", "pay", (1, 2, 1), 2, 800)),
        failed(with_kind(SpanKind::Server, span("pay", "POST /", (1, 3, 2), 3, 700))),
        with(with_kind(SpanKind::Client, span("pay", "GET", (1, 4, 3), 4, 90)), "url.full", "https://bank.example/a"),
        with_kind(SpanKind::Server, span("mail", "POST /", (1, 5, 8), 5, 70)),
    ];
    build_summarizer(&spans).finish().unwrap()
}

fn build_summarizer(spans: &[model::Record]) -> Box<dyn Summarizer> {
    let store = RecordStore::new(Signal::Spans);
    let tenant = TenantId::DEFAULT;
    let batch = to_span_batch(spans);
    store.append(vec![NewRecords {
        tenant,
        position: 1,
        received: Timestamp(0),
        batch,
        ordinals: None,
        reservation: None,
    }]);
    let mut summarizer = (SUMMARIES.summarizer)();
    for batch in store.snapshot(tenant).batches() {
        summarizer.add(batch);
    }
    summarizer
}

/// Reads all tables as a query does; `None` when one is invalid.
fn read(tables: &[Vec<u8>]) -> Option<u64> {
    let table = |table: Table<'_>| &tables[table.number()];
    let mut classes = Classes::default();
    let mut totals = Totals::default();
    let mut calls = Calls::new(Share::ALL);
    let mut time_series = TimeSeriesSet::new(60_000_000_000);
    totals.absorb_table(table(Table::Requests), &mut classes)?;
    Totals::default().absorb_table(table(Table::Operations("pay")), &mut classes)?;
    time_series.can_absorb(table(Table::TimeSeriesSet)).then_some(())?;
    time_series.absorb_table(table(Table::TimeSeriesSet), &mut classes)?;
    calls.absorb_links(table(Table::Links), &mut classes)?;
    calls.absorb_children(table(Table::OpenChildren), &mut classes)?;
    let mut pairing = ChildrenByParent::begin(&mut calls, &classes);
    pairing.offer_table(table(Table::OpenParents), &mut classes)?;
    pairing.finish(&classes);
    RecordStore::snapshot_from_records(Signal::Spans, classes.as_spans(0));
    for (_, durations) in calls.links() {
        assert!(durations.percentiles([100])[0].is_some());
    }
    Some(totals.iter().map(|(_, total)| total.spans).sum())
}

#[test]
fn a_summary_counts_every_span_and_keeps_no_path_of_a_url() {
    let tables = tables();
    assert_eq!(read(&tables), Some(5));
    let all = String::from_utf8_lossy(&tables.concat()).into_owned();
    assert!(all.contains("https://bank.example") && !all.contains("example/a"));
}

#[test]
fn a_long_service_name_is_not_copied_for_each_of_its_peers() {
    let service = "s".repeat(200_000);
    let call = with_kind(SpanKind::Client, span(&service, "GET", (1, 2, 1), 2, 8));
    let spans: Vec<_> =
        (0..200).map(|number| with(call.clone(), "server.address", &format!("host-{number}"))).collect();
    let summarizer = build_summarizer(&spans);
    assert!(summarizer.memory_bytes() < 1 << 20, "{}", summarizer.memory_bytes());
    assert_eq!(read(&summarizer.finish().unwrap()), Some(200));
}

proptest! {
    #[test]
    fn changed_bytes_in_a_table_never_cause_a_panic(changes in prop::collection::vec(any::<(usize, usize, u8)>(), 1..4)) {
        let mut tables = tables();
        for (table, index, byte) in changes {
            let count = tables.len();
            let table = &mut tables[table % count];
            let index = index % (table.len() + 1);
            table.splice(index..table.len().min(index + 1), vec![byte; 1 + index % 9 / 8 * 9]);
        }
        read(&tables);
    }
}
