//! Counts log records by service, environment and level. The records of a request are added up first, so most cost one addition.

use crate::labels::cut;
use crate::limits::LABEL_BYTES_MAX;
use crate::numbers::{from_count, to_count};
use crate::table::counted::{CountedMetric, Measurement, OTHER, Tier, WithHistory};
use crate::table::{FamilyKind, Table};
use crate::timing::Timing;
use basics::Timestamp;
use model::{
    DecodedRecords, ENVIRONMENT_LABELS, Environment, Level, SAMPLE_RATE_KEY, SAMPLING_WEIGHT_MAX, Severity,
    UNNAMED_SERVICE, ValueKind,
};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const RECORDS: CountedMetric = ("log_records_total", FamilyKind::Counter, "Log records by service and level.");

/// The records of one stream and level.
#[derive(Clone, Copy, Default)]
struct Run {
    /// The slot of their series, and the tier that it belongs to, once it was looked up.
    position: Option<(Option<u32>, Tier)>,
    /// Those that are not in the series yet, which have one timing.
    pending: Option<(Timing, u32)>,
}

impl Table {
    /// Counts the log records of a request.
    pub(crate) fn count_logs(&mut self, batch: &DecodedRecords, received: Timestamp, history: WithHistory<'_>) {
        let services: Vec<&str> = batch
            .streams
            .iter()
            .map(|stream| cut(stream.service().unwrap_or(UNNAMED_SERVICE), LABEL_BYTES_MAX))
            .collect();
        let environments = batch.streams.iter().map(|stream| match stream.environment() {
            Environment::NONE => "",
            name => cut(name, LABEL_BYTES_MAX),
        });
        let senders: Vec<(&str, &str)> = services.iter().copied().zip(environments).collect();
        let hashes =
            services.iter().map(|service| (xxh3_64_with_seed(service.as_bytes(), !self.seed), *service)).collect();
        let lags =
            self.counting.lags.for_streams(hashes, &batch.stream, |row| record_time(batch, received, row), received);
        let rate_key = batch.attributes.keys.iter().position(|key| **key == *SAMPLE_RATE_KEY);
        // By stream and level; the last is for records without one.
        let mut runs = vec![[Run::default(); Level::ALL.len() + 1]; services.len()];
        for (row, stream) in batch.stream.iter().map(|stream| *stream as usize).enumerate() {
            let severity = match batch.severity[row] {
                0 => Severity(0).or_from_text(batch.severity_text.get(row)),
                number => Severity(number),
            };
            let level = severity.level();
            let timing = lags[stream].timing(record_time(batch, received, row));
            let weight = rate_key.map_or(1, |key| record_weight(batch, received, row, key));
            let run = &mut runs[stream]
                [Level::ALL.iter().position(|candidate| Some(*candidate) == level).unwrap_or(Level::ALL.len())];
            match &mut run.pending {
                Some((known, count)) if *known == timing => *count = count.saturating_add(weight),
                Some(_) | None => {
                    let (service, environment) = senders[stream];
                    self.count_run(run, service, environment, level, received, history);
                    run.pending = Some((timing, weight));
                }
            }
        }
        for ((service, environment), runs) in senders.into_iter().zip(&mut runs) {
            for (number, run) in runs.iter_mut().enumerate() {
                self.count_run(run, service, environment, Level::ALL.get(number).copied(), received, history);
            }
        }
        self.flush_late(history);
    }

    fn count_run(
        &mut self,
        run: &mut Run,
        service: &str,
        environment: &str,
        level: Option<Level>,
        received: Timestamp,
        history: WithHistory<'_>,
    ) {
        let Some((timing, count)) = run.pending.take() else { return };
        let (index, tier) = *run.position.get_or_insert_with(|| {
            match self.log_series(environment, level, received, service, Tier::Named) {
                (None, _) => self.log_series(environment, level, received, OTHER, Tier::Rest),
                found => found,
            }
        });
        let Some(index) = index else { return };
        if tier == Tier::Rest {
            self.counting.shares.overflow(OTHER, "service", service, count, received);
        }
        self.count_in(index, &Measurement::from_count(count, timing, received));
        if self.has_many_late() {
            self.flush_late(history);
        }
    }

    /// Finds or creates the series that counts log records, if its tier has capacity.
    fn log_series(
        &mut self,
        environment: &str,
        level: Option<Level>,
        received: Timestamp,
        service: &str,
        tier: Tier,
    ) -> (Option<u32>, Tier) {
        let environment = if tier == Tier::Rest { "" } else { environment };
        let labels =
            [(ENVIRONMENT_LABELS[0], environment), ("level", level.map_or("", Level::name)), ("service", service)];
        (self.counted_series([RECORDS], &labels, tier, received).map(|[index]| index), tier)
    }
}

/// How many records one stands for. `key` is the number of [`SAMPLE_RATE_KEY`].
///
/// A fraction is rounded up in that share of the records, so that sums stay right.
fn record_weight(batch: &DecodedRecords, received: Timestamp, row: usize, key: usize) -> u32 {
    let attributes = &batch.attributes;
    let entry = attributes.entries(row).find(|entry| attributes.key[*entry] as usize == key);
    let Some(entry) = entry.filter(|entry| attributes.kind[*entry] == ValueKind::Double) else { return 1 };
    let rate = f64::from_bits(attributes.bits[entry]).clamp(1.0, SAMPLING_WEIGHT_MAX);
    let draw = from_count(xxh3_64_with_seed(&received.0.to_le_bytes(), row as u64) >> 48) / 65_536.0;
    u32::try_from(to_count(rate + draw).max(1)).unwrap_or(1)
}

/// Returns the time of a record, or else when it was observed or received.
fn record_time(batch: &DecodedRecords, received: Timestamp, row: usize) -> Timestamp {
    let sent = [batch.time_unix_nano[row], batch.observed_time_unix_nano[row]].into_iter().find(|time| *time != 0);
    sent.and_then(Timestamp::from_unsigned_nanos).unwrap_or(received)
}

#[cfg(test)]
mod tests;
