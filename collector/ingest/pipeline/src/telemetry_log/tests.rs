//! All three signals on one log, with real stores on a disk that can fail.

use crate::limits::PINNED_FOR;
use crate::tests::{HandClock, NOW, TENANT, encoded, record};
use crate::{
    Format, Ingest, IngestError, IngestRequest, IngestSettings, Ledger, LogReader, Outbox, Receipt, Signal,
    StoreWriter, Telemetry, TelemetryLog, TenantDirectory, seal_metrics,
};
use basics::{Disk, KIB, MIB, MemoryBudget, Timestamp};
use bytes::Bytes;
use codecs::inflate::Coding;
use live_series::{LiveSeries, LiveSeriesSettings};
use metric_store::{MetricStore, MetricStoreSettings};
use model::{LabelMatcher, LabelTest, NAME_LABEL, QueryWatch, Samples, SeriesError, SeriesSelection, SeriesSource};
use record_store::RecordStore;
use serde_json::json;
use std::error::Error;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};
use wal::{Position, Step, WalSettings, WalWriter};

use Telemetry::{Logs, Metrics, Spans};

const SEGMENT_BYTES: u64 = 32 * KIB;

type Outcome<T> = Result<T, Box<dyn Error>>;
type PendingReceipt = mpsc::Receiver<Result<Receipt, IngestError>>;

struct Patient;

impl QueryWatch for Patient {
    fn worked(&self, _: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

/// A collector without threads.
struct Pipeline {
    log: Arc<TelemetryLog>,
    ingests: [Arc<Ingest>; 3],
    records: [Arc<RecordStore>; 2],
    fleet: Arc<LiveSeries>,
    history: Arc<MetricStore>,
    wal_writer: WalWriter,
    store_writer: StoreWriter,
    clock: Arc<HandClock>,
}

impl Pipeline {
    fn new(log_bytes: u64) -> Pipeline {
        Pipeline::open(&FaultyDisk::new(7), log_bytes).unwrap()
    }

    fn open(disk: &FaultyDisk, log_bytes: u64) -> Outcome<Pipeline> {
        let disk: Arc<dyn Disk> = Arc::new(disk.clone());
        let data = Path::new("/data");
        let clock = Arc::new(HandClock::new());
        let budget = MemoryBudget::new(64 * MIB);
        let settings = WalSettings {
            segment_bytes: SEGMENT_BYTES,
            budget_bytes: log_bytes,
            reserve_bytes: 0,
            ..WalSettings::new(data.join("wal"))
        };
        let opened = wal::open(disk.clone(), settings, 7)?;
        let log = Arc::new(TelemetryLog::new(opened.wal, clock.clone()).remembering_retries(disk.clone(), data));
        let ledger = Arc::new(Ledger::new());
        let tenants = Arc::new(TenantDirectory::open(disk.clone(), data)?);
        let first = Ingest::new(Logs, log.clone(), ledger, tenants, budget.clone(), IngestSettings::default());
        let ingests = Telemetry::ALL.map(|signal| Arc::new(first.sibling(signal, first.retention().clone())));
        let open = |signal: Signal| RecordStore::open(signal, disk.clone(), &data.join(signal.name())).map(Arc::new);
        let records = [open(Signal::Logs)?, open(Signal::Spans)?];
        let history = MetricStore::open(disk.clone(), &data.join("metrics"), MetricStoreSettings::default(), &budget)?;
        let history = Arc::new(history);
        let fleet = Arc::new(LiveSeries::new(LiveSeriesSettings::default(), budget, 7));
        if let Some(newest) = history.read_newest()? {
            fleet.restore(&newest)?;
        }
        let store_writer = StoreWriter::new(log.clone())
            .with_records(ingests[0].clone(), records[0].clone())
            .with_records(ingests[1].clone(), records[1].clone())
            .with_metrics(ingests[2].clone(), fleet.clone(), history.clone());
        let pipeline =
            Pipeline { log, ingests, records, fleet, history, wal_writer: opened.writer, store_writer, clock };
        for signal in Telemetry::ALL {
            pipeline.release(signal)?;
        }
        Ok(pipeline)
    }

    /// Also counts spans and log records as series.
    fn counting(self) -> Pipeline {
        Pipeline { store_writer: self.store_writer.with_counts(self.fleet.clone(), self.history.clone()), ..self }
    }

    /// The last totals of log records and of spans in the history.
    fn counted(&self) -> [f64; 2] {
        self.fleet
            .record_own(NOW.saturating_add(PINNED_FOR), |tenant, write| self.history.write(tenant, |sink| write(sink)));
        ["log_records_total", "traces_spanmetrics_calls_total"].map(|name| {
            let name = LabelMatcher { name: NAME_LABEL.into(), test: LabelTest::Equal(name.into()), is_negated: false };
            let selection = SeriesSelection { matchers: vec![name], first_ms: 0, last_ms: i64::MAX };
            let snapshot = self.history.snapshot(TENANT);
            let mut total = 0.0;
            let found = snapshot.find(&selection, &Patient).unwrap();
            snapshot
                .read(&selection, &found, &Patient, &mut |_, samples: &Samples| {
                    assert!(samples.values.is_sorted(), "{samples:?}");
                    total += samples.values.last().unwrap();
                    Ok(())
                })
                .unwrap();
            total
        })
    }

    fn ingest(&self, signal: Telemetry) -> &Ingest {
        self.ingests.iter().find(|ingest| ingest.signal() == signal).unwrap()
    }

    fn admit(&self, signal: Telemetry, format: Format, body: Vec<u8>) -> PendingReceipt {
        let ingest = self.ingest(signal);
        let plain = Bytes::from(body);
        let reservation = ingest.budget().try_reserve(plain.len() as u64).unwrap();
        let request = IngestRequest {
            tenant: TENANT,
            format,
            coding: Coding::Identity,
            raw: vec![plain.clone()],
            plain,
            reservation,
        };
        let (tx, rx) = mpsc::sync_channel(1);
        ingest.admit(request, move |response| drop(tx.send(response)));
        rx
    }

    /// Hands in one record, span or increment of a counter. Equal numbers make equal requests.
    fn send(&self, signal: Telemetry, number: u64) -> PendingReceipt {
        let time = (NOW.0.cast_unsigned() + number * 1_000_000).to_string();
        let body = match signal {
            Logs => json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [{ "timeUnixNano": time }] }] }] }),
            Spans => json!({ "resourceSpans": [{ "scopeSpans": [{ "spans": [{
                "traceId": "0102030405060708090a0b0c0d0e0f10", "spanId": "0102030405060708", "name": "pay",
                "startTimeUnixNano": time, "endTimeUnixNano": time,
            }] }] }] }),
            Metrics => json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": [{ "name": "orders", "sum": {
                "aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [{ "asInt": "1", "timeUnixNano": time }],
            } }] }] }] }),
        };
        self.admit(signal, Format::Json, body.to_string().into_bytes())
    }

    fn work(&mut self) {
        while self.wal_writer.step() == Step::Worked {}
        while self.log.queued_requests() > 0 {
            self.store_writer.store_queued(self.log.queue.take().unwrap());
        }
    }

    fn deliver(&mut self, signal: Telemetry, number: u64) -> Result<Receipt, IngestError> {
        let response = self.send(signal, number);
        self.work();
        response.try_recv().unwrap()
    }

    /// Delivers requests of logs, each of which takes a page of the log.
    fn fill_with_logs(&mut self, segments: u64) {
        for _ in 0..segments * SEGMENT_BYTES / (4 * KIB) {
            let response = self.admit(Logs, Format::Protobuf, encoded(vec![record("filler")]));
            self.work();
            response.try_recv().unwrap().unwrap();
        }
    }

    fn seal(&self, signal: Telemetry) -> Outcome<()> {
        match signal {
            Logs => self.records[0].seal_all()?,
            Spans => self.records[1].seal_all()?,
            Metrics => {
                seal_metrics(&self.fleet, &self.history)?;
            }
        }
        self.release(signal)
    }

    fn release(&self, signal: Telemetry) -> Outcome<()> {
        let sealed = match signal {
            Logs => self.records[0].sealed(),
            Spans => self.records[1].sealed(),
            Metrics => self.history.sealed(),
        };
        Ok(self.ingest(signal).consumer().release(Position(sealed))?)
    }

    fn is_holding_back(&self, signal: Telemetry) -> bool {
        self.ingest(signal).consumer().is_holding_back(MIB)
    }

    /// Log records, spans, and the value of the counter.
    fn counts(&self) -> [u64; 3] {
        let [logs, spans] = self.records.each_ref().map(|store| store.stats().records + store.part_stats().records);
        let mut scrape = self.fleet.scrape(TENANT, live_series::Format::Text, None, NOW);
        let mut text = Vec::new();
        while scrape.step(&mut text) {}
        let text = String::from_utf8(text).unwrap();
        let counter = text.lines().find(|line| line.starts_with("orders_total"));
        [logs, spans, counter.map_or(0, |line| line.rsplit(' ').next().unwrap().parse().unwrap())]
    }
}

#[test]
fn a_sender_of_all_three_signals_waits_for_one_sync() {
    let mut pipeline = Pipeline::new(MIB);
    let responses = Telemetry::ALL.map(|signal| pipeline.send(signal, 1));
    pipeline.work();
    assert!(responses.iter().all(|response| response.try_recv().unwrap().unwrap().received == 1));
    assert_eq!((pipeline.log.view().syncs, pipeline.counts()), (1, [1, 1, 1]));
}

#[test]
fn the_log_is_kept_for_the_slowest_store_and_not_for_an_idle_one() {
    let mut pipeline = Pipeline::new(MIB);
    pipeline.deliver(Logs, 1).unwrap();
    pipeline.deliver(Metrics, 1).unwrap();
    pipeline.fill_with_logs(3);
    pipeline.seal(Logs).unwrap();
    assert_eq!(pipeline.log.kept().start, 2, "the metrics are not sealed, and no span ever came");
    pipeline.seal(Metrics).unwrap();
    assert!(pipeline.log.kept().is_empty());

    let span_position = pipeline.log.kept().end + 1;
    pipeline.deliver(Logs, 2).unwrap();
    pipeline.deliver(Spans, 1).unwrap();
    pipeline.deliver(Logs, 3).unwrap();
    pipeline.seal(Logs).unwrap();
    assert_eq!(pipeline.log.kept().start, span_position, "a store needs the log from its first unsealed entry on");
}

#[test]
fn an_entry_that_adds_nothing_to_its_store_keeps_no_log() {
    let disk = FaultyDisk::new(7);
    let mut pipeline = Pipeline::open(&disk, MIB).unwrap();
    pipeline.deliver(Logs, 1).unwrap();
    pipeline.deliver(Spans, 1).unwrap();
    pipeline.seal(Spans).unwrap();
    drop(pipeline);
    disk.start_again();
    let mut pipeline = Pipeline::open(&disk, MIB).unwrap();
    // A retry during the replay goes into the log, and only then turns out to be one.
    drop(pipeline.send(Spans, 1));
    pipeline.store_writer.replay().unwrap();
    pipeline.fill_with_logs(1);
    pipeline.seal(Logs).unwrap();
    assert_eq!(pipeline.counts()[1], 1);
    assert!(pipeline.log.kept().is_empty(), "{:?}", pipeline.log.kept());
}

#[test]
fn a_quiet_store_seals_early_when_it_keeps_much_of_what_others_have_sealed() {
    let mut pipeline = Pipeline::new(4 * MIB);
    pipeline.deliver(Spans, 1).unwrap();
    pipeline.fill_with_logs(4);
    for _ in 0..2 {
        assert!(!pipeline.is_holding_back(Spans), "the logs need their entries anyway");
        pipeline.clock.pass(PINNED_FOR);
    }
    pipeline.seal(Logs).unwrap();
    assert!(!pipeline.is_holding_back(Spans));
    assert!(pipeline.ingest(Spans).consumer().is_holding_back(1_000), "a small head is sealed at once");
    pipeline.clock.pass(PINNED_FOR);
    assert_eq!(Telemetry::ALL.map(|signal| pipeline.is_holding_back(signal)), [false, true, false]);
    pipeline.seal(Spans).unwrap();
    assert!(!pipeline.is_holding_back(Spans));
    assert!(pipeline.log.view().used_bytes <= SEGMENT_BYTES);
}

#[test]
fn counts_keep_the_log_until_the_metrics_are_sealed_and_make_them_seal_early() {
    let mut pipeline = Pipeline::new(4 * MIB).counting();
    pipeline.fill_with_logs(4);
    pipeline.seal(Logs).unwrap();
    assert_eq!((pipeline.log.kept().start, pipeline.is_holding_back(Metrics)), (1, false));
    pipeline.clock.pass(PINNED_FOR);
    assert!(pipeline.is_holding_back(Metrics));
    pipeline.seal(Metrics).unwrap();
    assert!(pipeline.log.kept().is_empty());

    let mut pipeline = Pipeline::new(MIB).counting();
    (0..1_000).find_map(|number| pipeline.deliver(Logs, number).err()).unwrap();
    pipeline.deliver(Metrics, 1).expect("the logs have filled the log");
}

#[test]
fn a_signal_that_has_filled_the_log_stays_refused_after_its_seal_until_it_is_published() {
    let mut pipeline = Pipeline::new(MIB);
    let outbox = Outbox::new(pipeline.log.clone(), &MemoryBudget::new(64 * MIB), false, Box::new(|| {}));
    let refused = (0..1_000).find(|number| pipeline.deliver(Logs, *number).is_err()).unwrap();
    pipeline.seal(Logs).unwrap();
    assert!(pipeline.deliver(Logs, refused).is_err(), "the seal has freed nothing");
    pipeline.deliver(Metrics, 1).expect("the rest of the log is for the other signals");
    outbox.confirm(pipeline.log.kept().end);
    pipeline.release(Logs).unwrap();
    pipeline.deliver(Logs, refused).unwrap();
}

#[test]
fn counts_of_sealed_records_are_replayed_and_then_sealed_at_once() {
    let disk = FaultyDisk::new(7);
    let mut pipeline = Pipeline::open(&disk, MIB).unwrap().counting();
    pipeline.deliver(Logs, 1).unwrap();
    pipeline.seal(Logs).unwrap();
    drop(pipeline);
    disk.start_again();
    let pipeline = Pipeline::open(&disk, MIB).unwrap().counting();
    assert_eq!(pipeline.store_writer.replay().unwrap().records, 0);
    assert!(pipeline.is_holding_back(Metrics));
    pipeline.seal(Metrics).unwrap();
    assert!(pipeline.log.kept().is_empty() && !pipeline.is_holding_back(Metrics));
    assert_eq!(pipeline.counted().map(|total| total.to_string()), ["1", "0"]);
}

#[test]
fn stores_with_similar_loads_do_not_make_each_other_seal_before_a_quarter_of_the_log_is_used() {
    let mut pipeline = Pipeline::new(2 * MIB);
    for number in 0..100 {
        pipeline.deliver(Spans, number).unwrap();
        pipeline.deliver(Logs, number).unwrap();
        if number % 20 == 0 {
            pipeline.seal(Logs).unwrap();
        }
        pipeline.clock.pass(PINNED_FOR);
        assert_eq!(pipeline.is_holding_back(Spans), pipeline.log.view().used_bytes >= MIB / 2, "{number}");
    }
    assert!(pipeline.is_holding_back(Spans));
}

#[test]
fn a_signal_that_fills_the_log_leaves_its_last_part_to_the_others() {
    let mut pipeline = Pipeline::new(MIB);
    let error = (0..1_000).find_map(|number| pipeline.deliver(Logs, number).err()).unwrap();
    assert!(error.to_string().contains("log is full"), "{error}");
    for number in 0..10 {
        pipeline.deliver(Spans, number).unwrap();
        pipeline.deliver(Metrics, number).unwrap();
    }
    pipeline.seal(Logs).unwrap();
    pipeline.deliver(Logs, 1_000).unwrap();
}

#[test]
fn a_store_that_does_not_seal_loses_the_last_part_of_the_log_to_busier_signals() {
    let mut pipeline = Pipeline::new(MIB);
    pipeline.deliver(Spans, 0).unwrap();
    while pipeline.log.view().used_bytes < MIB / 8 * 7 {
        pipeline.fill_with_logs(1);
    }
    assert!(pipeline.deliver(Spans, 1).is_err());
    pipeline.deliver(Logs, 1).unwrap();
}

#[test]
fn requests_that_wait_for_a_replay_leave_it_the_memory_for_acknowledged_samples() {
    let disk = FaultyDisk::new(7);
    Pipeline::open(&disk, 64 * MIB).unwrap().deliver(Metrics, 1).unwrap();
    disk.start_again();
    let mut pipeline = Pipeline::open(&disk, 64 * MIB).unwrap();
    let budget = pipeline.ingest(Logs).budget().clone();
    let error = loop {
        let response = pipeline.admit(Logs, Format::Protobuf, encoded(vec![record(&"x".repeat(100_000))]));
        while pipeline.wal_writer.step() == Step::Worked {}
        if let Err(error) = response.try_recv().unwrap() {
            break error;
        }
    };
    assert!(matches!(error, IngestError::Memory { .. }), "{error}");
    assert!(budget.free_bytes() > budget.limit_bytes() / 2, "{} bytes are free", budget.free_bytes());
    pipeline.store_writer.replay().unwrap();
    assert_eq!(pipeline.history.refused_series(), 0);
}

#[test]
fn a_reader_gets_the_requests_of_its_signal_and_counts_exactly_those_that_it_missed() {
    let mut pipeline = Pipeline::new(MIB);
    let mut reader = LogReader::new(pipeline.log.clone(), Spans, 1);
    let mut read_all = |pipeline: &Pipeline| {
        let mut returned = 0;
        let mut skipped = 0;
        loop {
            let read = reader.read(3, usize::MAX).unwrap();
            assert!(read.requests.iter().all(|request| request.body.starts_with(b"{\"resourceSpans\"")));
            for request in &read.requests {
                reader.advance(request);
            }
            returned += read.requests.len() as u64;
            skipped += read.skipped;
            if read.requests.is_empty() {
                assert_eq!((reader.lag(), reader.position()), (0, pipeline.log.kept().end));
                reader.release().unwrap();
                return (returned, skipped);
            }
        }
    };
    let mut numbers = 0..;
    let mut deliver = |pipeline: &mut Pipeline, rounds: usize| {
        for number in numbers.by_ref().take(rounds) {
            for (signal, number) in [Logs, Spans, Logs].into_iter().zip(3 * number..) {
                pipeline.deliver(signal, number).unwrap();
            }
            if number % 10 == 9 {
                for signal in [Logs, Spans] {
                    pipeline.seal(signal).unwrap();
                }
            }
        }
    };
    deliver(&mut pipeline, 20);
    assert_eq!(read_all(&pipeline), (20, 0), "the log is kept for it");
    assert!(pipeline.log.view().used_bytes <= SEGMENT_BYTES, "and trimmed once it has caught up");

    deliver(&mut pipeline, 150);
    assert!(pipeline.log.view().used_bytes <= MIB / 8 * 3);
    let (returned, skipped) = read_all(&pipeline);
    assert!(returned > 20 && skipped > 0 && returned + skipped == 150, "{returned} + {skipped}");
}

/// Sends and seals until the disk stops. Counts the requests that were sent and those that were acknowledged.
fn send_and_seal(disk: &FaultyDisk, sent: &mut Vec<(Telemetry, u64)>, acknowledged: &mut [u64; 3]) -> Outcome<()> {
    let mut pipeline = Pipeline::open(disk, MIB)?.counting();
    // Each signal is sealed once while each of the others has unsealed entries before and behind its own.
    for (round, sealed) in (0..).zip([Spans, Logs, Metrics, Logs, Spans]) {
        for (index, signal) in Telemetry::ALL.into_iter().enumerate() {
            sent.push((signal, round));
            pipeline.deliver(signal, round)?;
            acknowledged[index] += 1;
        }
        pipeline.seal(sealed)?;
    }
    Ok(())
}

#[test]
fn after_a_power_cut_at_any_call_every_acknowledged_request_of_every_signal_is_there_once() {
    let whole = FaultyDisk::new(7);
    send_and_seal(&whole, &mut Vec::new(), &mut [0; 3]).unwrap();
    for call in 0..whole.call_count() {
        let disk = FaultyDisk::new(call as u64);
        disk.fail_at(call, Fault::StopAfter);
        let mut sent = Vec::new();
        let mut acknowledged = [0; 3];
        drop(send_and_seal(&disk, &mut sent, &mut acknowledged));
        disk.cut_power(if call % 2 == 0 { UnsyncedFate::Lost } else { UnsyncedFate::ByLot });

        let mut pipeline = Pipeline::open(&disk, MIB).unwrap().counting();
        assert_eq!(pipeline.store_writer.replay().unwrap().damages, 0, "call {call}");
        let found = pipeline.counts();
        assert!(found.iter().zip(acknowledged).all(|(found, yes)| *found >= yes), "call {call}: {found:?}");
        // Senders repeat what they are unsure of, which adds only what was missing.
        for (signal, number) in &sent {
            pipeline.deliver(*signal, *number).unwrap();
        }
        let wanted = Telemetry::ALL.map(|signal| sent.iter().filter(|(of, _)| *of == signal).count() as u64);
        assert_eq!(pipeline.counts(), wanted, "call {call}");
        assert_eq!(
            pipeline.counted().map(|total| total.to_string()),
            [0, 1].map(|index| wanted[index].to_string()),
            "call {call}"
        );
    }
}

#[test]
fn a_retry_that_comes_before_the_verdict_is_told_of_the_dropped_points() {
    let mut pipeline = Pipeline::new(64 * MIB);
    let settings = LiveSeriesSettings { series_max: 0, ..LiveSeriesSettings::default() };
    let fleet = Arc::new(LiveSeries::new(settings, MemoryBudget::new(64 * MIB), 7));
    let ingest = pipeline.ingest(Metrics).sibling(Metrics, pipeline.ingest(Metrics).retention().clone());
    let ingest = Arc::new(ingest.limited_by(fleet.clone(), pipeline.history.clone()));
    pipeline.ingests[2] = ingest.clone();
    pipeline.store_writer =
        StoreWriter::new(pipeline.log.clone()).with_metrics(ingest, fleet, pipeline.history.clone());

    // One copy comes at each stage: before the sync, before the store writer, before the verdict's sync, and after it.
    let mut responses = vec![pipeline.send(Metrics, 1), pipeline.send(Metrics, 1)];
    while pipeline.wal_writer.step() == Step::Worked {}
    responses.push(pipeline.send(Metrics, 1));
    pipeline.work();
    responses.push(pipeline.send(Metrics, 1));
    pipeline.work();
    responses.push(pipeline.send(Metrics, 1));
    let rejected: Vec<u32> = responses.iter().map(|response| response.try_recv().unwrap().unwrap().rejected).collect();
    assert_eq!(rejected, [1; 5]);
}

impl Pipeline {
    fn record_totals(&self, now: Timestamp) {
        self.fleet.record_own(now, |tenant, write| self.history.write(tenant, |sink| write(sink)));
    }

    /// The total of log records that a query finds at a time.
    fn log_total_at(&self, time: Timestamp) -> f64 {
        let test = LabelTest::Equal("log_records_total".into());
        let matchers = vec![LabelMatcher { name: NAME_LABEL.into(), test, is_negated: false }];
        let last_ms = time.0 / 1_000_000;
        let selection = SeriesSelection { matchers, first_ms: last_ms - 300_000, last_ms };
        let snapshot = self.history.snapshot(TENANT);
        let found = snapshot.find(&selection, &Patient).unwrap();
        let mut total = 0.0;
        snapshot
            .read(&selection, &found, &Patient, &mut |_, samples: &Samples| {
                total += samples.values.last().unwrap_or(&0.0);
                Ok(())
            })
            .unwrap();
        total
    }
}

/// Each seed is a run of bursts and pauses, with seals of either store, and kills that are followed by a short outage.
#[test]
fn the_total_of_log_records_is_at_most_one_step_behind_around_kills() {
    const STEP_S: u64 = 15;
    for seed in 0..5u64 {
        let random =
            |second: u64, range: u64| xxhash_rust::xxh3::xxh3_64_with_seed(&second.to_le_bytes(), seed) % range;
        let at = |second: u64| NOW.saturating_add(Duration::from_secs(second));
        let disk = FaultyDisk::new(seed);
        let mut pipeline = Pipeline::open(&disk, 64 * MIB).unwrap().counting();
        pipeline.store_writer.replay().unwrap();
        let mut sent_at = Vec::new();
        // Each second in which the collector ran, with the time of its start.
        let mut running = Vec::new();
        let mut started = 0;
        let mut second = 0;
        while second < 900 {
            second += 1;
            pipeline.clock.set(at(second));
            if (second - started) % STEP_S == 0 {
                pipeline.record_totals(at(second));
            }
            let is_burst = random(second / 100 + 10_000, 2) == 0;
            if is_burst && random(second, 4) == 0 {
                pipeline.deliver(Logs, second * 1_000).unwrap();
                sent_at.push(second);
            }
            running.push(second);
            match random(second + 20_000, 300) {
                0 => pipeline.seal(Logs).unwrap(),
                1 => pipeline.seal(Metrics).unwrap(),
                2 | 3 => {
                    drop(pipeline);
                    disk.start_again();
                    second += 1 + random(second, 20);
                    started = second;
                    pipeline = Pipeline::open(&disk, 64 * MIB).unwrap().counting();
                    pipeline.clock.set(at(second));
                    pipeline.store_writer.replay().unwrap();
                }
                _ => {}
            }
        }
        for second in running.into_iter().step_by(3) {
            let sent_until = |last: u64| sent_at.iter().filter(|sent| **sent <= last).count() as f64;
            let total = pipeline.log_total_at(at(second).saturating_add(Duration::from_millis(10)));
            let wanted = sent_until(second.saturating_sub(STEP_S))..=sent_until(second);
            assert!(wanted.contains(&total), "seed {seed}, second {second}: {total} is not in {wanted:?}");
        }
    }
}
