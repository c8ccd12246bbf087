//! A scrape target: its URL and labels after relabelling, and the outcome of its last scrape.

use crate::Labels;
use crate::config::{JobSettings, parse_duration};
use crate::relabel::relabel;
use crate::secrets::{
    HIDDEN, Hide, hide_in_address, hide_in_labels, hide_segments, is_probe_parameter, is_secret_name, unknown_segments,
};
use basics::Timestamp;
use discovery::{ENDED_LABEL, ENDING_LABEL};
use parking_lot::Mutex;
use serde_json::value::{RawValue, to_raw_value};
use service::config::ConfigDuration;
use service::http_client::Url;
use std::collections::BTreeMap;
use std::net::Ipv6Addr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

const PARAM: &str = "__param_";
const INTERVAL: &str = "__scrape_interval__";
const TIMEOUT: &str = "__scrape_timeout__";
const KUBERNETES: &str = "__meta_kubernetes_";
/// The end of the label in which `kubectl apply` keeps a whole manifest, with the values of its environment variables.
const MANIFEST: &str = "_annotation_kubectl_kubernetes_io_last_applied_configuration";

#[derive(Debug, Clone)]
pub(crate) struct Target {
    /// Equal for duplicate targets.
    pub(crate) identity: u128,
    pub(crate) stage: Stage,
    pub(crate) job: Arc<JobSettings>,
    /// The labels before relabelling, without secrets. They are only shown, and as JSON they take a third of the memory.
    pub(crate) discovered: Box<RawValue>,
    /// The labels that its series get, without secrets.
    pub(crate) labels: Labels,
    pub(crate) has_hidden_labels: bool,
    /// The labels that the list shows otherwise, because they repeat a hidden part of the URL.
    listed_labels: Labels,
    /// Only for requests, since it may hold secrets.
    pub(crate) url: Url,
    pub(crate) shown_url: String,
    pub(crate) interval: Duration,
    pub(crate) timeout: Duration,
}

/// How far the pod of a target is from its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// It runs or starts, or the target has no pod.
    Live,
    /// It is being deleted. A failed scrape ends its series, and does not set `up` to 0.
    Ending,
    /// It has finished. The target is listed, but not scraped.
    Ended,
}

/// What the loop of a target shares with the list of targets.
#[derive(Debug, Default)]
pub(crate) struct TargetState {
    /// `None` until its first scrape has ended.
    pub(crate) last: Mutex<Option<Outcome>>,
    /// It has reached [`Stage::Ending`], perhaps after its loop started.
    pub(crate) is_ending: AtomicBool,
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
        let stage = take_stage(&mut discovered);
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
        let paths = [&labels, &discovered].map(|labels| labels.get("__metrics_path__").cloned().unwrap_or_default());
        let segments: Vec<&str> = paths.iter().flat_map(|path| unknown_segments(path)).collect();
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
        let discovered =
            to_raw_value(&shown_labels(discovered, &hidden, &segments)).expect("the names of labels are strings");
        let mut target = Target {
            identity: 0,
            stage,
            job,
            discovered,
            shown_url: shown_url(&url, &hidden),
            listed_labels: listed_labels(&labels, &hidden, &segments),
            labels,
            has_hidden_labels,
            url,
            interval,
            timeout: timeout.min(interval),
        };
        target.identity = target.compute_identity();
        Ok(Some(target))
    }

    /// A copy whose series get a further label.
    pub(crate) fn with_label(&self, name: &str, value: String) -> Target {
        let mut target = self.clone();
        target.labels.insert(name.to_owned(), value);
        target.identity = target.compute_identity();
        target
    }

    /// Its labels, as the list of targets shows them.
    pub(crate) fn shown_labels(&self) -> Labels {
        let mut labels = self.labels.clone();
        labels.extend(self.listed_labels.clone());
        labels
    }

    fn compute_identity(&self) -> u128 {
        let parts = (&self.job.name, self.url.as_str(), &self.labels, self.interval, self.timeout);
        xxh3_128(format!("{parts:?}").as_bytes())
    }
}

/// Hashes labels in their order. The result is the same in every process and version.
pub(crate) fn labels_hash<'a>(labels: impl IntoIterator<Item = (&'a String, &'a String)>) -> u128 {
    let mut hasher = Xxh3::new();
    for (name, value) in labels {
        for text in [name, value] {
            hasher.update(text.as_bytes());
            // UTF-8 never has this byte.
            hasher.update(&[0xff]);
        }
    }
    hasher.digest128()
}

/// Removes the labels by which discovery tells the stage.
fn take_stage(discovered: &mut Labels) -> Stage {
    match (discovered.remove(ENDED_LABEL), discovered.remove(ENDING_LABEL)) {
        (Some(_), _) => Stage::Ended,
        (None, Some(_)) => Stage::Ending,
        (None, None) => Stage::Live,
    }
}

/// Whether a URL parameter may be a secret. One that names what is probed is none, if a label has its value too.
fn is_hidden_parameter(labels: &Labels, name: &str, value: &str) -> bool {
    let is_label = labels.values().any(|shown| *shown == hide_in_address(value, Hide::NamedLikeSecrets));
    is_secret_name(name) || !is_probe_parameter(name) || !is_label
}

/// The labels that repeat a `hidden` parameter or a hidden segment of the path, without these.
fn listed_labels(labels: &Labels, hidden: &[&str], segments: &[&str]) -> Labels {
    let mut listed = Labels::new();
    for (name, value) in labels.iter().filter(|(name, _)| !["job", "auth"].contains(&name.as_str())) {
        let shown = if hidden.contains(&value.as_str()) { HIDDEN.to_owned() } else { hide_segments(value, segments) };
        if shown != *value {
            listed.insert(name.clone(), shown);
        }
    }
    listed
}

/// A URL without the `hidden` values of its parameters.
fn shown_url(url: &Url, hidden: &[&str]) -> String {
    // A query that was written into `metrics_path` is sent as a part of the path.
    let path = url.path().replace("%3F", "?");
    let path = hide_in_address(&hide_segments(&path, &unknown_segments(&path)), Hide::All);
    let mut shown = format!("{}{path}", url.origin().ascii_serialization());
    for (index, (name, value)) in url.query_pairs().enumerate() {
        let value =
            if hidden.contains(&&*value) { HIDDEN.to_owned() } else { hide_in_address(&value, Hide::NamedLikeSecrets) };
        let separator = if index == 0 { '?' } else { '&' };
        shown.push_str(&format!("{separator}{name}={value}"));
    }
    shown
}

/// Masks the secrets in discovered labels: parameters, and the values that rules have copied into parameters or into the path.
fn shown_labels(mut discovered: Labels, hidden: &[&str], segments: &[&str]) -> Labels {
    for (name, value) in &mut discovered {
        // In Kubernetes only annotations hold free text. An image such as `nginx:1@sha256:…` is no address with a password.
        let is_plain = name.starts_with(KUBERNETES) && !name.contains("_annotation_");
        let is_secret = name.starts_with(PARAM)
            || name.ends_with(MANIFEST)
            || (name.starts_with("__") && !is_plain && is_secret_name(name));
        if is_secret || (name != "__address__" && hidden.contains(&value.as_str())) {
            HIDDEN.clone_into(value);
        } else if !is_plain {
            *value = hide_in_address(&hide_segments(value, segments), Hide::All);
        }
    }
    discovered
}

fn scrape_url(labels: &Labels, job: &JobSettings) -> Result<Url, String> {
    let label = |name: &str| labels.get(name).map_or("", String::as_str);
    let scheme = label("__scheme__");
    let mut address = label("__address__").to_owned();
    // A container without ports has the bare IP address of its pod.
    if address.parse::<Ipv6Addr>().is_ok() {
        address = format!("[{address}]");
    }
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
