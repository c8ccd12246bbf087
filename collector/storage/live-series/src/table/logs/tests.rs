use crate::tests::{Fleet, TENANT};
use crate::{Arrival, LateService, LiveSeries, LiveSeriesSettings};
use basics::{MIB, MemoryBudget, Timestamp};
use model::{DecodedRecords, Exemplar, LabelSet, Sample, SampleValue, SeriesNumber, SeriesSink, Stream, Value};
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3_600);

/// Sends records, each with its service, severity number and severity text.
fn send(fleet: &Fleet, records: &[(&str, u8, &str)]) {
    let mut batch = DecodedRecords::default();
    for (service, severity, text) in records {
        let resource = vec![("service.name".into(), Value::Str((*service).into()))];
        batch.stream.push(u32::try_from(batch.streams.len()).unwrap());
        batch.streams.push(Stream { resource, ..Stream::default() });
        batch.time_unix_nano.push(0);
        batch.observed_time_unix_nano.push(0);
        batch.severity.push(*severity);
        batch.severity_text.push(text);
    }
    fleet.metrics.count_logs(fleet.arrival(), &batch, &mut |write| write(&mut *fleet.history.borrow_mut()));
}

#[test]
fn log_records_count_by_service_and_by_the_level_that_searches_find() {
    let fleet = Fleet::new();
    send(&fleet, &[("cart", 17, ""), ("cart", 20, "x"), ("cart", 0, "Warning"), ("web", 0, ""), ("", 9, "error")]);
    let mut found = fleet.samples("log_records_total");
    found.sort();
    let want = [
        r#"log_records_total{level="error",service="cart"} 2"#,
        r#"log_records_total{level="info",service="unknown_service"} 1"#,
        r#"log_records_total{level="warn",service="cart"} 1"#,
        r#"log_records_total{service="web"} 1"#,
    ];
    assert_eq!(found, want);
}

#[test]
fn services_beyond_the_share_of_log_records_count_as_other() {
    let fleet = Fleet::with(LiveSeriesSettings { series_max: 100, ..LiveSeriesSettings::default() });
    for id in 0..500 {
        send(&fleet, &[(&format!("job{id}"), 9, "")]);
    }
    let found = fleet.samples("log_records_total");
    assert_eq!((found.len(), &*found[10]), (11, r#"log_records_total{level="info",service="(other)"} 490"#));
    assert_eq!(&*fleet.metrics.overflows(TENANT)[0].example, "job10");
}

/// Records of one service at these times.
fn records_at(times: impl IntoIterator<Item = Timestamp>) -> DecodedRecords {
    let resource = vec![("service.name".into(), Value::Str("cart".into()))];
    let mut batch = DecodedRecords { streams: vec![Stream { resource, ..Stream::default() }], ..Default::default() };
    for time in times {
        batch.stream.push(0);
        batch.time_unix_nano.push(time.0.cast_unsigned());
        batch.observed_time_unix_nano.push(0);
        batch.severity.push(9);
    }
    batch
}

#[test]
fn a_panic_while_counting_costs_only_counts() {
    let fleet = Fleet::new();
    let late = records_at([fleet.arrival().received.saturating_sub(HOUR)]);
    fleet.metrics.advance(7, || fleet.metrics.count_logs(fleet.arrival(), &late, &mut |_| panic!("a bug")));
    assert_eq!((fleet.metrics.next(), fleet.metrics.new_counting_panics()), (8, 1));
    send(&fleet, &[("cart", 9, "")]);
    assert_eq!(fleet.samples("log_records_total"), [r#"log_records_total{level="info",service="cart"} 1"#]);
    assert_eq!(fleet.metrics.new_counting_panics(), 0);
}

/// Counts samples, and adds up the corrections.
#[derive(Default)]
struct CountingSink {
    samples: u32,
    corrected: f64,
}

impl SeriesSink for CountingSink {
    fn series(&mut self, _: &LabelSet) -> Option<SeriesNumber> {
        Some(SeriesNumber(0))
    }

    fn append_sample(&mut self, _: SeriesNumber, sample: Sample<'_>) -> bool {
        self.samples += 1;
        if let SampleValue::Histogram(correction) = sample.value {
            self.corrected += correction.count;
        }
        true
    }

    fn append_exemplar(&mut self, _: SeriesNumber, _: &Exemplar) -> bool {
        true
    }
}

#[test]
fn late_records_that_are_hours_apart_add_few_samples_each() {
    let fleet = LiveSeries::new(LiveSeriesSettings::default(), MemoryBudget::new(64 * MIB), 1);
    let mut sink = CountingSink::default();
    let arrival = Fleet::new().arrival();
    let late = records_at((1..=300).map(|step| arrival.received.saturating_sub(2 * step * HOUR)));
    for _ in 0..200 {
        fleet.count_logs(arrival, &late, &mut |write| write(&mut sink));
    }
    assert_eq!(sink.corrected.to_string(), "60000");
    assert!(sink.samples < 2 * 60_000, "{} samples", sink.samples);
}

#[test]
fn a_service_that_stays_late_is_named_once_and_one_that_catches_up_is_not() {
    let fleet = Fleet::new();
    let behind = Duration::from_secs(300);
    let named: Vec<_> = (0..8)
        .chain(20..60)
        .flat_map(|minute| {
            let arrival =
                Arrival { received: fleet.arrival().received.saturating_add(HOUR / 60 * minute), ..fleet.arrival() };
            let batch = records_at([arrival.received.saturating_sub(behind)]);
            fleet.metrics.count_logs(arrival, &batch, &mut |write| write(&mut CountingSink::default()));
            fleet.metrics.new_late_services().into_iter().map(move |(_, late)| (minute, late))
        })
        .collect();
    assert_eq!(named, [(30, LateService { service: "cart".into(), behind })]);
}
