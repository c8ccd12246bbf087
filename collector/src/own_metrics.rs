//! Stores the process's own metrics like those of any sender, under the tenant `_self`, like its own log records.
//!
//! Two kinds of series are copied to other tenants. Each tenant gets those of its own queues and cache. The tenant of the rule
//! files also gets the metrics of the whole process that those files name, so that they can alert on Outrigger itself.

use alerts::RuleRegistry;
use basics::{Clock, TenantId, TenantName, ignore_error};
use bytes::Bytes;
use codecs::inflate::Coding;
use live_series::LiveSeries;
use metric_store::MetricStore;
use model::{LabelSet, NAME_LABEL, SeriesNumber};
use pipeline::{Format, Ingest, IngestRequest};
use serde_json::json;
use service::{Registry, Shutdown};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

/// How often they are sampled: a typical Prometheus scrape interval.
const INTERVAL: Duration = Duration::from_secs(15);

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
        let mut places = HashMap::new();
        loop {
            tokio::select! {
                () = shutdown.requested() => break,
                () = tokio::time::sleep(INTERVAL) => {}
            }
            tokio::task::block_in_place(|| {
                self.write(&mut places);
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
        let (tenant, format, coding) = (TenantId::SELF, Format::Json, Coding::Identity);
        let request = IngestRequest { tenant, format, coding, raw: vec![body.clone()], plain: body, reservation };
        self.ingest.admit(request, |verdict| {
            ignore_error(verdict, "the next round sends it again");
        });
    }

    fn write(&self, places: &mut HashMap<TenantId, HashMap<String, SeriesNumber>>) {
        let text = self.registry.exposition();
        let time_ms = self.clock.now().0.div_euclid(1_000_000);
        let (rules_tenant, queries) = self.rules.file_queries();
        let is_in_name = |letter: char| letter.is_ascii_alphanumeric() || letter == '_';
        let named: BTreeSet<&str> =
            queries.iter().flat_map(|query| query.split(|letter| !is_in_name(letter))).collect();
        let mut by_tenant = BTreeMap::<&str, Vec<(&str, f64)>>::new();
        let own = TenantName::self_tenant();
        for (series, value) in text.lines().filter_map(sample) {
            let other = other_tenant(series, rules_tenant.as_str(), &named).filter(|other| *other != own.as_str());
            other
                .into_iter()
                .chain([own.as_str()])
                .for_each(|tenant| by_tenant.entry(tenant).or_default().push((series, value)));
        }
        for (name, mut samples) in by_tenant {
            // A tenant that has not used the cache gets none of its series.
            let is_of_cache = |series: &str| series.starts_with("outrigger_cache_") && series.contains("tenant=\"");
            if name != own.as_str() && samples.iter().all(|(series, value)| !is_of_cache(series) || *value == 0.0) {
                samples.retain(|(series, _)| !is_of_cache(series));
            }
            if samples.is_empty() {
                continue;
            }
            let name = if name == own.as_str() { Some(own.clone()) } else { name.parse().ok() };
            // A tenant that cannot be added has no other data either.
            let Some(tenant) = name.and_then(|name| self.ingest.tenants().ensure(&name).ok()) else { continue };
            let places = places.entry(tenant).or_default();
            self.fleet.still(|| {
                self.history.write(tenant, |sink| {
                    for &(series, value) in &samples {
                        if places.get(series).is_some_and(|place| sink.append(*place, time_ms, value)) {
                            continue;
                        }
                        let Some(place) = sink.series(&labels(series, &self.instance)) else { continue };
                        sink.append(place, time_ms, value);
                        places.insert(series.to_owned(), place);
                    }
                });
            });
        }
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
    let (series, value) = line.rsplit_once(' ').filter(|_| !line.starts_with('#'))?;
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
        while let Some((place, letter)) = letters.next() {
            match letter {
                '"' => {
                    end = place + 1;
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
