//! A scrape target: its URL and labels after relabelling, and the outcome of its last scrape.

use crate::Labels;
use crate::config::{JobSettings, parse_duration};
use crate::relabel::relabel;
use crate::secrets::{HIDDEN, Hide, hide_in_address, hide_in_labels, is_secret_name};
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
    /// The labels before relabelling, without secrets.
    pub(crate) discovered: Labels,
    /// The labels that its series get, without secrets.
    pub(crate) labels: Labels,
    pub(crate) has_hidden_labels: bool,
    /// Only for requests, since it may hold secrets.
    pub(crate) url: Url,
    pub(crate) shown_url: String,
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
        let interval = ConfigDuration(job.interval).to_string();
        let timeout = ConfigDuration(job.timeout).to_string();
        let defaults = [
            ("job", &job.name),
            ("__scheme__", &job.scheme),
            ("__metrics_path__", &job.path),
            (INTERVAL, &interval),
            (TIMEOUT, &timeout),
        ];
        discovered.retain(|_, value| !value.is_empty());
        for (name, value) in defaults {
            discovered.entry(name.to_owned()).or_insert_with(|| value.clone());
        }
        for (name, values) in &job.params {
            let Some(value) = values.first() else { continue };
            discovered.entry(format!("{PARAM}{name}")).or_insert_with(|| value.clone());
        }
        let Some(mut labels) = relabel(discovered.clone(), &job.target_rules) else { return Ok(None) };
        let url = scrape_url(&labels, &job)?;
        let duration = |name: &str, default| labels.get(name).map_or(Ok(default), |text| parse_duration(text));
        let interval = duration(INTERVAL, job.interval)?;
        let timeout = duration(TIMEOUT, job.timeout)?;
        let address = labels.get("__address__").cloned().unwrap_or_default();
        labels.entry("instance".to_owned()).or_insert(address);
        labels.retain(|name, _| !name.starts_with("__"));

        let params: Vec<(String, String)> = url.query_pairs().into_owned().collect();
        let addresses = [discovered.get("__address__").map_or("", String::as_str)];
        let has_hidden_labels = hide_in_labels(&mut labels, &addresses, &params);
        let hidden: Vec<&str> = params
            .iter()
            .filter(|(name, value)| is_hidden_parameter(&labels, name, value))
            .map(|(_, value)| &**value)
            .collect();
        Ok(Some(Target {
            job,
            discovered: shown_labels(discovered, &hidden),
            shown_url: shown_url(&url, &hidden),
            labels,
            has_hidden_labels,
            url,
            interval,
            timeout: timeout.min(interval),
            last: Mutex::default(),
        }))
    }

    /// A key that is equal for duplicate targets.
    pub(crate) fn identity(&self) -> String {
        format!("{:?}", (&self.job.name, self.url.as_str(), &self.labels, self.interval, self.timeout))
    }
}

/// Whether a URL parameter is named like a secret, or no label shows its value.
fn is_hidden_parameter(labels: &Labels, name: &str, value: &str) -> bool {
    is_secret_name(name) || !labels.values().any(|shown| *shown == hide_in_address(value, Hide::NamedLikeSecrets))
}

/// A URL without the `hidden` values of its parameters.
fn shown_url(url: &Url, hidden: &[&str]) -> String {
    // A query that was written into `metrics_path` is sent as a part of the path.
    let path = hide_in_address(&url.path().replace("%3F", "?"), Hide::All);
    let mut shown = format!("{}{path}", url.origin().ascii_serialization());
    for (index, (name, value)) in url.query_pairs().enumerate() {
        let value =
            if hidden.contains(&&*value) { HIDDEN.to_owned() } else { hide_in_address(&value, Hide::NamedLikeSecrets) };
        let separator = if index == 0 { '?' } else { '&' };
        shown.push_str(&format!("{separator}{name}={value}"));
    }
    shown
}

/// Masks the secrets in discovered labels: parameters, and the `hidden` values that rules have copied into parameters.
fn shown_labels(mut discovered: Labels, hidden: &[&str]) -> Labels {
    for (name, value) in &mut discovered {
        let is_secret = name.starts_with(PARAM) || (name.starts_with("__") && is_secret_name(name));
        if is_secret || (name != "__address__" && hidden.contains(&value.as_str())) {
            HIDDEN.clone_into(value);
        } else {
            *value = hide_in_address(value, Hide::All);
        }
    }
    discovered
}

fn scrape_url(labels: &Labels, job: &JobSettings) -> Result<Url, String> {
    let label = |name: &str| labels.get(name).map_or("", String::as_str);
    let scheme = label("__scheme__");
    let address = label("__address__");
    let is_valid = matches!(scheme, "http" | "https") && !address.contains(['/', '@', '?', '#']);
    let url = if is_valid { Url::parse(&format!("{scheme}://{address}")).ok() } else { None };
    let mut url = url.ok_or("the address must be HOST:PORT, and the scheme http or https")?;
    url.set_path(label("__metrics_path__"));
    // A label replaces the first value of its parameter.
    let mut params: BTreeMap<&str, Vec<&String>> =
        job.params.iter().map(|(name, values)| (&**name, values.iter().collect())).collect();
    for (label_name, value) in labels {
        let Some(name) = label_name.strip_prefix(PARAM) else { continue };
        let values = params.entry(name).or_default();
        match values.first_mut() {
            Some(first) => *first = value,
            None => values.push(value),
        }
    }
    for (name, values) in params {
        for value in values {
            url.query_pairs_mut().append_pair(name, value);
        }
    }
    Ok(url)
}
