//! Stores the process's own metrics like those of any sender, under the tenant `_self`, like its own log records.
//!
//! Two kinds of series are copied to other tenants. Each tenant gets those of its own queues and cache. The tenant of the rule
//! files also gets the metrics of the whole process that those files name, so that they can alert on Outrigger itself.
//!
//! These samples are in no write-ahead log, so a crash loses those since the last seal, and older ones become the newest. A start
//! therefore replaces or ends the series of the earlier run before any rule is evaluated.

use alerts::RuleRegistry;
use basics::{Clock, TenantId, TenantName, ignore_error};
use bytes::Bytes;
use codecs::inflate::Coding;
use live_series::LiveSeries;
use metric_store::MetricStore;
use model::{
    LabelMatcher, LabelSet, LabelTest, NAME_LABEL, QueryWatch, STALE, SeriesError, SeriesNumber, SeriesSelection,
    SeriesSource,
};
use pipeline::{Format, Ingest, IngestRequest};
use serde_json::json;
use service::{Registry, Shutdown, timers};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// How often they are sampled: a typical Prometheus scrape interval.
const INTERVAL: Duration = Duration::from_secs(15);
/// The other services of the process register their metrics just after the collector has begun to serve.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
/// How long a query repeats the last sample of a series.
const LOOKBACK_MS: i64 = 300_000;

/// The registry they are read from, and the stores they are written to.
pub(crate) struct OwnMetrics {
    pub(crate) registry: Registry,
    pub(crate) fleet: Arc<LiveSeries>,
    pub(crate) history: Arc<MetricStore>,
    /// The admission of metrics.
    pub(crate) ingest: Arc<Ingest>,
    pub(crate) rules: Arc<RuleRegistry>,
    pub(crate) clock: Arc<dyn Clock>,
    /// Distinguishes this process from others.
    pub(crate) instance: String,
}

impl OwnMetrics {
    /// Writes them until the collector stops.
    pub(crate) async fn run(self, shutdown: Shutdown) {
        let mut positions = HashMap::new();
        tokio::time::sleep(FIRST_PAUSE).await;
        tokio::task::block_in_place(|| self.replace_earlier_run(&mut positions));
        self.rules.awaits_own_metrics.store(false, Ordering::Release);
        loop {
            tokio::select! {
                () = shutdown.requested() => break,
                () = tokio::time::sleep(timers::scaled(INTERVAL)) => {}
            }
            tokio::task::block_in_place(|| {
                self.write(&mut positions);
                self.move_log();
            });
        }
        // The seal at a stop needs a position that is not sealed yet.
        if self.history.active_stats().samples > 0 {
            tokio::task::block_in_place(|| self.move_log());
        }
    }

    /// Sends one point through the log if none was sent since the last seal. Samples are sealed at a position of the
    /// log, so if no service sends metrics, those of this process, of rules and of spans would stay in memory and be
    /// lost when it ends.
    pub(crate) fn move_log(&self) {
        let sealed = self.history.sealed();
        if self.ingest.is_replaying() || self.fleet.next() > sealed {
            return;
        }
        let point = json!({ "asInt": sealed.to_string(), "timeUnixNano": self.clock.now().0.to_string() });
        let service = json!([{ "key": "service.name", "value": { "stringValue": "outrigger" } }]);
        let metrics = json!([{ "name": "outrigger.metrics.sealed", "gauge": { "dataPoints": [point] } }]);
        let of_us = json!({ "resource": { "attributes": service }, "scopeMetrics": [{ "metrics": metrics }] });
        let body = Bytes::from(json!({ "resourceMetrics": [of_us] }).to_string());
        let Some(reservation) = self.ingest.budget().try_reserve(body.len() as u64) else { return };
        let tenant = TenantId::SELF;
        let format = Format::Json;
        let coding = Coding::Identity;
        let request = IngestRequest { tenant, format, coding, raw: vec![body.clone()], plain: body, reservation };
        self.ingest.admit(request, |verdict| {
            ignore_error(verdict, "the next round sends it again");
        });
    }

    /// Ends the series that an earlier run has left within the lookback of queries, and writes those of this run.
    pub(crate) fn replace_earlier_run(&self, positions: &mut HashMap<TenantId, HashMap<String, SeriesNumber>>) {
        // A millisecond back, so that a series that continues has its new sample after the marker.
        let end_ms = self.clock.now().as_millis() - 1;
        let own = self.recent_series(TenantId::SELF, end_ms);
        if own.is_empty() {
            return;
        }
        let names: BTreeSet<&str> = own.iter().map(|labels| labels.get(NAME_LABEL)).collect();
        let mut earlier = vec![(TenantId::SELF, own.clone())];
        for (_, tenant) in self.ingest.tenants().all().into_iter().filter(|(_, tenant)| *tenant != TenantId::SELF) {
            // The results of rules may have the same job and instance.
            let mut copies = self.recent_series(tenant, end_ms);
            copies.retain(|labels| names.contains(labels.get(NAME_LABEL)));
            if !copies.is_empty() {
                earlier.push((tenant, copies));
            }
        }
        for (tenant, series) in &earlier {
            self.fleet.still(|| {
                self.history.write(*tenant, |sink| {
                    for labels in series {
                        if let Some(number) = sink.series(labels) {
                            sink.append(number, end_ms, STALE);
                        }
                    }
                });
            });
        }
        // The rule files are not read yet, so the copies that they have named continue.
        let copies = earlier.iter().filter(|(tenant, _)| *tenant != TenantId::SELF).flat_map(|(_, series)| series);
        self.write_naming(copies.map(|labels| labels.get(NAME_LABEL)).collect(), positions);
    }

    /// The series of this instance that a query may find at `time_ms`. A database is not asked: it gets samples within seconds.
    fn recent_series(&self, tenant: TenantId, time_ms: i64) -> Vec<LabelSet> {
        let matchers = vec![label_equals("job", "outrigger"), label_equals("instance", &self.instance)];
        let selection = SeriesSelection { matchers, first_ms: time_ms - LOOKBACK_MS, last_ms: time_ms };
        // A store that cannot be read fails the queries of rules too.
        let found = self.history.own_snapshot(tenant).find(&selection, &UnlimitedWatch).unwrap_or_default();
        found
            .into_iter()
            .map(|series| series.labels)
            .filter(|labels| ["outrigger_", "process_"].iter().any(|start| labels.get(NAME_LABEL).starts_with(start)))
            .collect()
    }

    pub(crate) fn write(&self, positions: &mut HashMap<TenantId, HashMap<String, SeriesNumber>>) {
        self.write_naming(BTreeSet::new(), positions);
    }

    /// Writes a sample of each series. The tenant of the rule files also gets the metrics that are `also_named`.
    fn write_naming(
        &self,
        also_named: BTreeSet<&str>,
        positions: &mut HashMap<TenantId, HashMap<String, SeriesNumber>>,
    ) {
        let text = self.registry.exposition();
        let time_ms = self.clock.now().as_millis();
        let (rules_tenant, queries) = self.rules.file_queries();
        let named: BTreeSet<&str> = queries
            .iter()
            .flat_map(|query| query.split(|letter| !is_name_character(letter)))
            .chain(also_named)
            .collect();
        let mut by_tenant = BTreeMap::<&str, Vec<(&str, f64)>>::new();
        let self_tenant = TenantName::self_tenant();
        for (series, value) in text.lines().filter_map(sample) {
            let other =
                other_tenant(series, rules_tenant.as_str(), &named).filter(|other| *other != self_tenant.as_str());
            for tenant in other.into_iter().chain([self_tenant.as_str()]) {
                by_tenant.entry(tenant).or_default().push((series, value));
            }
        }
        for (name, mut samples) in by_tenant {
            if name != self_tenant.as_str()
                && samples.iter().all(|(series, value)| !is_tenant_cache_series(series) || *value == 0.0)
            {
                samples.retain(|(series, _)| !is_tenant_cache_series(series));
            }
            if samples.is_empty() {
                continue;
            }
            let name = if name == self_tenant.as_str() { Some(self_tenant.clone()) } else { name.parse().ok() };
            // A tenant that cannot be added has no other data either.
            let Some(tenant) = name.and_then(|name| self.ingest.tenants().ensure(&name).ok()) else { continue };
            let positions = positions.entry(tenant).or_default();
            self.fleet.still(|| {
                self.history.write(tenant, |sink| {
                    for &(series, value) in &samples {
                        if positions.get(series).is_some_and(|index| sink.append(*index, time_ms, value)) {
                            continue;
                        }
                        let Some(index) = sink.series(&labels(series, &self.instance)) else { continue };
                        sink.append(index, time_ms, value);
                        positions.insert(series.to_owned(), index);
                    }
                });
            });
        }
    }
}

/// Whether a series describes one tenant's use of the cache.
///
/// A tenant that has not used the cache gets none of its series.
fn is_tenant_cache_series(series: &str) -> bool {
    series.starts_with("outrigger_cache_") && series.contains("tenant=\"")
}

/// Whether a character may occur in the name of one of our metrics.
fn is_name_character(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// Builds the matcher `name="value"`.
fn label_equals(name: &str, value: &str) -> LabelMatcher {
    LabelMatcher { name: name.into(), test: LabelTest::Equal(value.into()), is_negated: false }
}

/// The series of one process are few.
struct UnlimitedWatch;

impl QueryWatch for UnlimitedWatch {
    fn worked(&self, _: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

/// The tenant that gets a copy of a series. `named` are the words in the queries of the rule files.
fn other_tenant<'a>(series: &'a str, rules_tenant: &'a str, named: &BTreeSet<&str>) -> Option<&'a str> {
    let (name, labels) = series.split_once('{').unwrap_or((series, ""));
    let is_named = name.starts_with("outrigger_") && named.contains(name);
    // A quote in a value is escaped, so this is a label.
    let Some((_, rest)) = labels.split_once("tenant=\"") else { return is_named.then_some(rules_tenant) };
    let tenant = rest.split_once('"')?.0;
    let is_of_bridge = name.starts_with("outrigger_queue_") || name.starts_with("outrigger_cache_");
    // Beyond its limit of series, a metric adds up those of all tenants with `other` in each label.
    let is_overflow = labels.split('"').skip(1).step_by(2).all(|value| value == "other");
    ((is_of_bridge || (is_named && tenant == rules_tenant)) && !is_overflow).then_some(tenant)
}

/// Splits a line of the text format into its series and its value.
fn sample(line: &str) -> Option<(&str, f64)> {
    let (series, value) = line.rsplit_once(' ')?;
    if line.starts_with('#') {
        return None;
    }
    Some((series, value.parse().ok()?))
}

fn labels(series: &str, instance: &str) -> LabelSet {
    let (name, mut rest) = series.split_once('{').unwrap_or((series, ""));
    let mut pairs = vec![
        (NAME_LABEL.into(), name.into()),
        ("job".into(), "outrigger".into()),
        ("instance".into(), instance.into()),
    ];
    while let Some((name, behind)) = rest.split_once("=\"") {
        let mut value = String::new();
        let mut letters = behind.char_indices();
        let mut end = behind.len();
        while let Some((index, letter)) = letters.next() {
            match letter {
                '"' => {
                    end = index + 1;
                    break;
                }
                '\\' => value.extend(letters.next().map(|(_, escaped)| if escaped == 'n' { '\n' } else { escaped })),
                other => value.push(other),
            }
        }
        pairs.push((name.trim_start_matches(',').into(), value.into()));
        rest = behind.get(end..).unwrap_or_default();
    }
    LabelSet::new(pairs)
}

#[cfg(test)]
mod tests;
