//! The loop of one target: fetches its page on schedule, and admits the samples with `up` and the other series about the scrape.

use crate::Context;
use crate::fetch::fetch;
use crate::limits::{
    ERROR_CHARS_MAX, FIRST_SCRAPE_WITHIN, INLINE_BYTES_MAX, METADATA_INTERVAL, REQUEST_BYTES, SCHEDULE_TOLERANCE,
};
use crate::series::{Sample, Scraped, SeriesCache};
use crate::target::{Outcome, Target};
use basics::Timestamp;
use codecs::remote_write::write::{push_labels, push_sample};
use model::{NAME_LABEL, STALE};
use service::Shutdown;
use service::http_client::HttpClient;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, MissedTickBehavior, interval_at, sleep, timeout};
use xxhash_rust::xxh3::xxh3_64;

/// The series about a scrape. As in Prometheus, a page's own series with the same labels takes the place of one.
const REPORT: [&str; 5] = [
    "up",
    "scrape_duration_seconds",
    "scrape_samples_scraped",
    "scrape_samples_post_metric_relabeling",
    "scrape_series_added",
];

struct Scrapes {
    target: Arc<Target>,
    client: HttpClient,
    context: Arc<Context>,
    cache: SeriesCache,
    /// The labels of each series of [`REPORT`].
    report: [Vec<u8>; REPORT.len()],
    /// The hash of the metadata that was sent last, and when.
    metadata: Option<(u64, Instant)>,
}

/// Scrapes a target until its `removal`, and then marks its series stale.
pub(crate) async fn run(target: Arc<Target>, client: HttpClient, context: Arc<Context>, removal: Shutdown) {
    let report = REPORT.map(|name| {
        let (mut labels, mut written) = (target.labels.clone(), Vec::new());
        labels.insert(NAME_LABEL.to_owned(), name.to_owned());
        push_labels(labels.iter().map(|(name, value)| (&**name, &**value)), &mut written);
        written
    });
    let reservation = context.budget.try_reserve(0).expect("nothing can always be reserved");
    let cache = SeriesCache::new(context.seed, reservation);
    let mut scrapes = Scrapes { target, client, context, cache, report, metadata: None };
    tokio::select! {
        () = scrapes.repeat() => {}
        () = removal.requested() => {}
    }
    if scrapes.target.last.lock().is_some() {
        scrapes.cache.skip_round();
        let ended = scrapes.store(Scraped::default(), scrapes.context.clock.now(), [STALE; REPORT.len()]).await;
        basics::ignore_error(ended, "its series end by themselves after five minutes");
    }
}

impl Scrapes {
    async fn repeat(&mut self) {
        // Each target has its own place in the interval, so that the scrapes are spread over it.
        let (interval, place) = (self.target.interval, xxh3_64(self.target.identity().as_bytes()));
        let within = |span: Duration| span.mul_f64(f64::from(u32::try_from(place % 1_000).unwrap_or(0)) / 1_000.0);
        // The stale markers of a predecessor must be older than the first samples.
        sleep(2 * SCHEDULE_TOLERANCE + within(FIRST_SCRAPE_WITHIN.min(interval))).await;
        let mut last = self.context.clock.now();
        let mut ticks = interval_at(Instant::now() + interval / 2 + within(interval), interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        loop {
            self.scrape(last).await;
            ticks.tick().await;
            let (now, due) = (self.context.clock.now(), last.saturating_add(interval));
            last = if u128::from(now.0.abs_diff(due.0)) <= SCHEDULE_TOLERANCE.as_nanos() { due } else { now };
        }
    }

    async fn scrape(&mut self, time: Timestamp) {
        let (target, context) = (self.target.clone(), self.context.clone());
        let _turn = context.turns.acquire().await;
        let (begun, mut scraped) = (Instant::now(), Scraped::default());
        let fetched = timeout(target.timeout, fetch(&target, &self.client, &context.budget)).await;
        let read = match fetched
            .unwrap_or_else(|_| Err(format!("no complete response within {:?} (scrape_timeout)", target.timeout)))
        {
            Ok(page) => {
                let is_long = page.body.len() > INLINE_BYTES_MAX || self.cache.is_empty();
                let mut read = || {
                    self.cache.read(
                        (&page.body, page.syntax),
                        millis(time),
                        (&target.job, &target.labels),
                        &mut scraped,
                    )
                };
                if is_long { tokio::task::block_in_place(read) } else { read() }
            }
            Err(error) => {
                self.cache.skip_round();
                Err(error)
            }
        };
        let (duration, is_up, samples) = (begun.elapsed(), read.is_ok(), scraped.scraped);
        let left_out = match scraped.out_of_bounds {
            0 => Ok(()),
            count => {
                Err(format!("samples with a timestamp over an hour old or ten minutes ahead are not stored: {count}"))
            }
        };
        let report = [
            f64::from(u8::from(is_up)),
            duration.as_secs_f64(),
            samples as f64,
            scraped.kept as f64,
            scraped.added as f64,
        ];
        let stored = self.store(scraped, time, report).await;
        let error: String =
            read.and(stored).and(left_out).err().unwrap_or_default().chars().take(ERROR_CHARS_MAX).collect();
        let before = target.last.lock().replace(Outcome { time, duration, samples, is_up, error: error.clone() });
        if !error.is_empty() && before.is_none_or(|before| before.error.is_empty()) {
            let instance = target.labels.get("instance");
            tracing::warn!(job = target.job.name, instance, error, "a scrape failed");
        }
    }

    /// Admits the samples, the stale markers and the report of a round. The error says what is not stored.
    async fn store(
        &mut self,
        mut scraped: Scraped,
        time: Timestamp,
        mut report: [f64; REPORT.len()],
    ) -> Result<(), String> {
        let time_ms = millis(time);
        self.cache.end_round(time_ms, &mut scraped.samples);
        let hash = xxh3_64(&scraped.metadata);
        let is_known = self.metadata.is_some_and(|(known, sent)| known == hash && sent.elapsed() < METADATA_INTERVAL);
        let mut request = if is_known { Vec::new() } else { scraped.metadata };
        let (end, mut outcome) = (Instant::now() + self.target.interval, Ok(()));
        let mut samples = scraped.samples.iter();
        loop {
            request.reserve(REQUEST_BYTES.min(256 * (samples.len() + REPORT.len())));
            while request.len() < REQUEST_BYTES
                && let Some(Sample { series, time_ms, value, exemplar, .. }) = samples.next()
            {
                push_sample(self.cache.labels(*series), (*time_ms, *value), exemplar.as_deref(), &mut request);
            }
            let is_last = samples.len() == 0;
            for (labels, value) in
                self.report.iter().zip(report).filter(|(labels, _)| is_last && !self.cache.is_sampled(labels))
            {
                push_sample(labels, (time_ms, value), None, &mut request);
            }
            let submitted = self.submit(std::mem::take(&mut request), end).await;
            if submitted.is_err() && report[0] > 0.0 {
                report[0] = 0.0;
            }
            outcome = outcome.and(submitted.and_then(|rejection| rejection.map_or(Ok(()), Err)));
            if is_last {
                break;
            }
        }
        if !is_known && outcome.is_ok() {
            self.metadata = Some((hash, Instant::now()));
        }
        self.cache.forget_ended();
        outcome
    }

    /// Returns why some samples were rejected, if any were.
    async fn submit(&self, request: Vec<u8>, end: Instant) -> Result<Option<String>, String> {
        let Context { receiver, caller, budget, .. } = &*self.context;
        let limits = service::BodyLimits { budget: budget.clone(), bytes_max: u64::MAX };
        let refused = |error: &dyn std::fmt::Display| format!("samples are not stored: {error}");
        let reservation = limits.reserve(request.len() as u64).await.map_err(|error| refused(&error))?;
        let within = end.saturating_duration_since(Instant::now());
        let receipt = receiver
            .submit_scrape(caller, (request.into(), reservation), within)
            .await
            .map_err(|error| refused(&error))?;
        Ok((receipt.rejected > 0).then_some(receipt.message))
    }
}

fn millis(time: Timestamp) -> i64 {
    time.0.div_euclid(1_000_000)
}
