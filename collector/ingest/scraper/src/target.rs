//! A target: its URL and its labels, which relabelling makes of what was discovered, and the outcome of its last scrape.

use crate::Labels;
use crate::config::{JobSettings, duration_of};
use crate::relabel::relabel;
use basics::Timestamp;
use parking_lot::Mutex;
use service::config::ConfigDuration;
use service::http_client::Url;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const PARAM: &str = "__param_";
const INTERVAL: &str = "__scrape_interval__";
const TIMEOUT: &str = "__scrape_timeout__";

#[derive(Debug)]
pub(crate) struct Target {
    pub(crate) job: Arc<JobSettings>,
    /// The labels before relabelling.
    pub(crate) discovered: Labels,
    /// The labels that its series get.
    pub(crate) labels: Labels,
    pub(crate) url: Url,
    pub(crate) interval: Duration,
    pub(crate) timeout: Duration,
    /// `None` until its first scrape has ended.
    pub(crate) last: Mutex<Option<Outcome>>,
}

/// How a scrape ended.
#[derive(Debug, Clone)]
pub(crate) struct Outcome {
    pub(crate) time: Timestamp,
    pub(crate) duration: Duration,
    pub(crate) samples: usize,
    pub(crate) is_up: bool,
    /// Why it failed, or why some of its samples are not stored; empty if all are.
    pub(crate) error: String,
}

impl Target {
    /// Relabels a discovered target; `None` if a rule drops it.
    pub(crate) fn new(job: Arc<JobSettings>, mut discovered: Labels) -> Result<Option<Target>, String> {
        let [interval, timeout] = [job.interval, job.timeout].map(|duration| ConfigDuration(duration).to_string());
        let defaults = [
            ("job", &job.name),
            ("__scheme__", &job.scheme),
            ("__metrics_path__", &job.path),
            (INTERVAL, &interval),
            (TIMEOUT, &timeout),
        ];
        let params = job.params.iter().filter_map(|(name, values)| Some((format!("{PARAM}{name}"), values.first()?)));
        discovered.retain(|_, value| !value.is_empty());
        for (name, value) in defaults.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(params) {
            discovered.entry(name).or_insert_with(|| value.clone());
        }
        let Some(mut labels) = relabel(discovered.clone(), &job.target_rules) else { return Ok(None) };
        let url = url_of(&labels, &job)?;
        let duration = |name: &str, default| labels.get(name).map_or(Ok(default), |text| duration_of(text));
        let (interval, timeout) = (duration(INTERVAL, job.interval)?, duration(TIMEOUT, job.timeout)?);
        let address = labels.get("__address__").cloned().unwrap_or_default();
        labels.entry("instance".to_owned()).or_insert(address);
        labels.retain(|name, _| !name.starts_with("__"));
        Ok(Some(Target {
            job,
            discovered,
            labels,
            url,
            interval,
            timeout: timeout.min(interval),
            last: Mutex::default(),
        }))
    }

    /// Targets with equal identities are one.
    pub(crate) fn identity(&self) -> String {
        format!("{:?}", (&self.job.name, self.url.as_str(), &self.labels, self.interval, self.timeout))
    }
}

fn url_of(labels: &Labels, job: &JobSettings) -> Result<Url, String> {
    let label = |name: &str| labels.get(name).map_or("", String::as_str);
    let (scheme, address) = (label("__scheme__"), label("__address__"));
    let url = Url::parse(&format!("{scheme}://{address}")).ok();
    let url = url.filter(|_| matches!(scheme, "http" | "https") && !address.contains(['/', '@', '?', '#']));
    let mut url = url.ok_or("the address must be HOST:PORT, and the scheme http or https")?;
    url.set_path(label("__metrics_path__"));
    // A label replaces the first value of its parameter.
    let mut params: BTreeMap<&str, Vec<&String>> =
        job.params.iter().map(|(name, values)| (&**name, values.iter().collect())).collect();
    for (name, value) in labels.iter().filter_map(|(name, value)| Some((name.strip_prefix(PARAM)?, value))) {
        let values = params.entry(name).or_default();
        values.splice(..values.len().min(1), [value]);
    }
    for (name, value) in params.iter().flat_map(|(name, values)| values.iter().map(move |value| (name, value))) {
        url.query_pairs_mut().append_pair(name, value);
    }
    Ok(url)
}
