//! The requests of each service over time, or those of one service and its operations.
//!
//! Spans are not paired here. Where a service and its proxy both report requests, each bucket shows the one that saw more:
//! the proxy when it refused requests or the service was down, else the service.

use super::ServicesRequest;
use crate::traffic::{CountScope, count};
use basics::Timestamp;
use executor::{CutShort, QueryError, QueryGuard, Work};
use model::ProxyRole;
use record_store::Snapshot;
use record_store::traffic::{AdjustedCount, Slot, SpanClass, Weight, duration_step, nanos_of_step};
use std::collections::BTreeMap;
use std::time::Duration;

/// How requests are divided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeriesShape<'a> {
    /// The width of a bucket. Multiples of a minute are computed from summaries.
    pub width: Duration,
    /// Only this service, and each of its operations too.
    pub service: Option<&'a str>,
}

impl SeriesShape<'_> {
    /// All services, in buckets of this width.
    pub fn every(width: Duration) -> SeriesShape<'static> {
        SeriesShape { width, service: None }
    }
}

/// The requests of a service that began in one bucket of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ServiceBucket {
    /// When the bucket begins: at a multiple of its width since 1970.
    pub start: Timestamp,
    /// How many there were.
    pub requests: u64,
    /// How many of them failed.
    pub errors: u64,
    /// How many of them did not fail and took about three times as long as the 99th percentile of their operation in
    /// the calmest stretch of the range.
    pub slow: u64,
    /// An estimate of the median in nanoseconds, interpolated between four steps for each doubling.
    pub p50_nanos: i64,
    /// The same for the 95th percentile.
    pub p95_nanos: i64,
    /// The same for the 99th percentile.
    pub p99_nanos: i64,
}

/// What was found.
#[derive(Debug, Default)]
pub struct SeriesResult {
    /// For each service the buckets that have requests, oldest first.
    pub services: BTreeMap<Box<str>, Vec<ServiceBucket>>,
    /// The same for each operation that serves requests, when one service was requested.
    pub operations: BTreeMap<Box<str>, Vec<ServiceBucket>>,
    /// How many spans were looked at.
    pub scanned: u64,
    /// Why not all spans were read.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// The layers that report the requests of a service.
const OWN: usize = 0;
const SIDECAR: usize = 1;
const ATTEMPTS: usize = 2;

/// The requests that one layer of a service saw in a bucket.
#[derive(Debug, Default)]
struct LayerRequests {
    all: AdjustedCount,
    errors: AdjustedCount,
    slow: AdjustedCount,
    /// By the step of their duration.
    steps: BTreeMap<u8, AdjustedCount>,
}

/// The buckets of each name, by their start.
type BucketsByName = BTreeMap<Box<str>, BTreeMap<i64, [LayerRequests; 3]>>;

/// Counts requests in buckets of time.
pub fn service_series(
    snapshot: &Snapshot,
    request: &ServicesRequest,
    shape: SeriesShape<'_>,
    guard: &QueryGuard,
) -> Result<SeriesResult, QueryError> {
    let width = i64::try_from(shape.width.as_nanos()).unwrap_or(i64::MAX).max(1);
    let traffic = count(request.for_snapshot(snapshot), CountScope::TimeSeriesSet(width), guard)?;
    let names = traffic.names(request.for_snapshot(snapshot), guard);
    let classes = traffic.counts.classes();
    let slots: Vec<(u32, i64, &Slot)> = traffic.counts.time_series.iter().collect();
    let mut by_operation = BTreeMap::<_, Vec<(i64, &Slot)>>::new();
    let operation_of = |class: &SpanClass| {
        (names.label(&class.service), class.operation().map(Box::<str>::from), class.proxy.is_some())
    };
    for of_class in slots.chunk_by(|left, right| left.0 == right.0) {
        let class = &classes[of_class[0].0];
        if !class.is_error && !class.kind.is_call() {
            by_operation.entry(operation_of(class)).or_default().extend(of_class.iter().map(|slot| (slot.1, slot.2)));
        }
    }
    let slow_steps: BTreeMap<_, _> = by_operation.into_iter().map(|(key, slots)| (key, slow_step(slots))).collect();
    let mut services = BucketsByName::new();
    let mut operations = BucketsByName::new();
    for of_class in slots.chunk_by(|left, right| left.0 == right.0) {
        let class = &classes[of_class[0].0];
        let layer = match (class.proxy, class.kind.is_call()) {
            _ if class.is_logged() => continue,
            _ if class.is_request() => OWN,
            (Some(ProxyRole::Inbound), false) => SIDECAR,
            (Some(ProxyRole::Gateway), true) => ATTEMPTS,
            _ => continue,
        };
        let label = names.label(&class.service);
        if shape.service.is_some_and(|wanted| wanted != &*label) {
            continue;
        }
        let slow_from = slow_steps.get(&operation_of(class)).copied().flatten();
        let of_operation = shape.service.map(|_| operations.entry(class.operation().unwrap_or("").into()).or_default());
        for buckets in [Some(services.entry(label).or_default()), of_operation].into_iter().flatten() {
            for (_, start, slot) in of_class {
                let seen = &mut buckets.entry(*start).or_default()[layer];
                seen.all += class.weight.times(slot.spans);
                seen.errors += class.weight.times(if class.is_error { slot.spans } else { 0 });
                for (step, count) in &slot.steps {
                    *seen.steps.entry(*step).or_default() += class.weight.times(*count);
                    if !class.is_error && slow_from.is_some_and(|from| *step >= from) {
                        seen.slow += class.weight.times(*count);
                    }
                }
            }
        }
    }
    let scanned = traffic.scanned;
    let cut_short = traffic.cut_short;
    let work = traffic.work;
    Ok(SeriesResult {
        services: finish_series(services),
        operations: finish_series(operations),
        scanned,
        cut_short,
        work,
    })
}

/// Turns the counts of each name into its time series.
fn finish_series(counted: BucketsByName) -> BTreeMap<Box<str>, Vec<ServiceBucket>> {
    counted
        .into_iter()
        .map(|(name, buckets)| (name, buckets.into_iter().map(|(start, layers)| bucket(start, layers)).collect()))
        .collect()
}

/// The range is divided into at most this many stretches, each with at least this many requests.
const STRETCHES_MAX: u64 = 16;
const STRETCH_REQUESTS_MIN: u64 = 50;
/// Six steps are a factor of 2.8.
const SLOWER_BY_STEPS: u8 = 6;
/// A request that is faster than this is never slow.
const SLOW_NANOS_MIN: i64 = 10_000_000;

/// The step from which a request of an operation is slow; `None` when there are too few to tell.
fn slow_step(mut slots: Vec<(i64, &Slot)>) -> Option<u8> {
    slots.sort_by_key(|(start, _)| *start);
    let wanted = (slots.iter().map(|(_, slot)| slot.spans).sum::<u64>() / STRETCHES_MAX).max(STRETCH_REQUESTS_MIN);
    let mut steps = BTreeMap::<u8, AdjustedCount>::new();
    let mut requests = 0;
    let mut calmest = None::<i64>;
    for of_bucket in slots.chunk_by(|left, right| left.0 == right.0) {
        for (step, count) in of_bucket.iter().flat_map(|(_, slot)| &slot.steps) {
            *steps.entry(*step).or_default() += Weight::ONE.times(*count);
            requests += count;
        }
        if requests >= wanted {
            calmest = calmest.into_iter().chain([percentile(&steps, 99)]).min();
            steps = BTreeMap::new();
            requests = 0;
        }
    }
    calmest.map(|nanos| duration_step(nanos).saturating_add(SLOWER_BY_STEPS).max(duration_step(SLOW_NANOS_MIN)))
}

fn bucket(start: i64, layers: [LayerRequests; 3]) -> ServiceBucket {
    let [direct, of_sidecar, attempts] = layers;
    // A gateway may make several attempts for a request, so they count only if it reports nothing else.
    let direct = if direct.steps.is_empty() { attempts } else { direct };
    let LayerRequests { all, errors, slow, steps } = if of_sidecar.all > direct.all { of_sidecar } else { direct };
    ServiceBucket {
        start: Timestamp(start),
        requests: all.rounded(),
        errors: errors.rounded(),
        slow: slow.rounded(),
        p50_nanos: percentile(&steps, 50),
        p95_nanos: percentile(&steps, 95),
        p99_nanos: percentile(&steps, 99),
    }
}

fn percentile(steps: &BTreeMap<u8, AdjustedCount>, percent: u64) -> i64 {
    let all = steps.values().map(|count| count.rounded()).fold(0, u64::saturating_add);
    let mut rank = all.saturating_mul(percent).div_ceil(100);
    for (step, count) in steps.iter().map(|(step, count)| (*step, count.rounded())) {
        if rank <= count {
            let from = nanos_of_step(step);
            let until = nanos_of_step(step.saturating_add(1));
            let within = i128::from(until - from) * (2 * i128::from(rank) - 1) / (2 * i128::from(count).max(1));
            return from.saturating_add(i64::try_from(within).unwrap_or(0));
        }
        rank -= count;
    }
    0
}
