//! Decides which attributes of a resource tell it from others, and so become labels of its series.
//!
//! Every attribute does, unless it is known to describe the resource, to change at a restart, or to repeat `job` and `instance`.
//!
//! Always true: the result depends only on the resource and the settings, so it is the same in any order and on any collector.
//!
//! docs/design/metrics-and-queries.md#resources-as-labels has the reasons. Start at [`Identity::new`].

use crate::labels::{Labels, value_text};
use crate::limits::{IDENTIFYING_LABELS_MAX, LABEL_BYTES_MAX};
use crate::names::label_name;
use model::{Stream, is_placeholder_service};
use std::cell::OnceCell;
use std::collections::HashSet;
use xxhash_rust::xxh3::Xxh3;

/// Stands for the identifying attributes that do not fit into labels.
const DIGEST_LABEL: &str = "outrigger_resource";

/// Attributes that begin with these words only describe. All lists here have keys in the form that [`key_words`] gives.
const DESCRIBING_STARTS: &[&str] = &[
    "telemetry",
    "os",
    "process.args",
    "process.cgroup",
    "process.command",
    "process.executable",
    "process.exit",
    "process.group",
    "process.interactive",
    "process.linux",
    "process.owner",
    "process.parent",
    "process.real",
    "process.runtime",
    "process.saved",
    "process.session",
    "process.title",
    "process.user",
    "process.vpid",
    "process.working",
    "webengine",
    "vcs",
    "oci",
    "host.arch",
    "host.cpu",
    "host.image",
    "host.ip",
    "host.mac",
    "host.type",
    "container.id",
    "container.command",
    "container.hostname",
    "container.image",
    "container.label",
    "container.labels",
    "container.runtime",
    "k8s.pod.ip",
    "k8s.pod.hostname",
    "k8s.pod.qos",
    "cloud.provider",
    "cloud.platform",
    "aws.log",
    "deployment.id",
    "deployment.status",
    "url.scheme",
    "http.scheme",
];

/// So do those that end with these words, whoever defined them.
const DESCRIBING_ENDS: &[&str] = &[
    "version",
    "revision",
    "commit",
    "commit.sha",
    "build.id",
    "description",
    "reason",
    "pid",
    "boot.id",
    "restart.count",
    "uptime",
    "timestamp",
    "start.time",
    "starttime",
    "boot.time",
    "creation.time",
    "started.at",
    "created.at",
];

/// Attributes that begin with these words say where a process runs. A unique instance id implies them.
const PLACEMENT_STARTS: &[&str] = &[
    "host",
    "container",
    "server.address",
    "server.port",
    "net.host",
    "k8s.namespace",
    "k8s.node",
    "k8s.pod",
    "k8s.container",
    "k8s.deployment",
    "k8s.replicaset",
    "k8s.statefulset",
    "k8s.daemonset",
    "k8s.job",
    "k8s.cronjob",
    "cloud.availability.zone",
    "cloud.resource.id",
    "faas",
    "aws.ecs",
    "gcp.gce",
    "gcp.cloud.run",
    "azure.vm",
    "azure.app",
    "heroku",
];

/// Keys of attributes, and their values as text.
pub(crate) type Pairs = Vec<(Box<str>, Box<str>)>;

/// The operator's exceptions to the rule, as keys of attributes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LabelChoice<'a> {
    pub(crate) included: &'a [Box<str>],
    pub(crate) excluded: &'a [Box<str>],
}

/// The labels that the series of a resource get.
#[derive(Debug, Default)]
pub(crate) struct Identity {
    /// `instance` and `job` as text, as far as they are known.
    pub(crate) target: Box<str>,
    /// The attributes that the operator chose.
    pub(crate) chosen: Pairs,
    /// The other attributes that tell the resource apart, sorted.
    pub(crate) identifying: Pairs,
}

/// What `job` and `instance` say about a resource.
struct Target<'a> {
    stream: &'a Stream,
    job: Option<String>,
    instance: Option<String>,
    /// The resource has a `service.name`. Without one it is an object that a receiver reports on, such as a node.
    is_service: bool,
    /// No other process has this instance id, wherever it runs.
    has_unique_id: bool,
    /// The keys of the attributes that have a value. A resource may have any number.
    keys: OnceCell<HashSet<&'a str>>,
}

impl Identity {
    pub(crate) fn new(stream: &Stream, choice: LabelChoice<'_>) -> Identity {
        let target = Target::new(stream);
        let mut identity = Identity { target: target.labels(), ..Identity::default() };
        for (key, value) in &stream.resource {
            let value = value_text(value);
            if choice.included.contains(key) {
                identity.chosen.push((key.clone(), value.into()));
            } else if !value.is_empty() && !choice.excluded.contains(key) && target.is_identified_by(key, &value) {
                identity.identifying.push((key.clone(), value.into()));
            }
        }
        identity.identifying.sort();
        fit_into_labels(&mut identity.identifying);
        identity
    }

    /// What tells the resource from others of its job and instance, as a text of labels.
    pub(crate) fn own_labels(&self) -> Box<str> {
        let mut labels = Labels::default();
        for (key, value) in self.chosen.iter().chain(&self.identifying) {
            labels.add(key, value.to_string());
        }
        labels.beside_source().into_text()
    }
}

impl<'a> Target<'a> {
    fn new(stream: &'a Stream) -> Target<'a> {
        let sent = attribute_text(stream, "service.name");
        // The name of a workload is unique only within its namespace.
        let workload = stream.service().filter(|name| sent.as_deref() != Some(name));
        let namespace = attribute_text(stream, "service.namespace");
        let namespace = namespace.as_deref().or(workload.and(stream.resource_text("k8s.namespace.name")));
        let job = workload.or(sent.as_deref()).map(|service| match namespace {
            Some(namespace) => format!("{namespace}/{service}"),
            None => service.to_owned(),
        });

        // An agent on a node sends the node's name as the host of all its pods.
        let host = attribute_text(stream, "k8s.pod.name").or_else(|| attribute_text(stream, "host.name"));
        let id = attribute_text(stream, "service.instance.id");
        // An id such as `worker-1` or `localhost:5432` repeats on other hosts, and a pod's name in other namespaces.
        let is_of_sdk = stream.resource.iter().any(|(key, _)| key.starts_with("telemetry.sdk."));
        let is_unique = |id: &str| is_uuid(id) || (is_of_sdk && host.as_ref().is_some_and(|host| id.contains(host)));
        let has_unique_id = sent.is_some() && id != host && id.as_deref().is_some_and(is_unique);
        // Two processes without an id of their own are told apart by where they run.
        let instance = match (id, host, attribute_text(stream, "process.pid")) {
            (Some(id), _, _) => Some(id),
            (None, Some(host), Some(process)) => Some(format!("{host}:{process}")),
            (None, host, _) => host,
        };
        Target { stream, job, instance, is_service: sent.is_some(), has_unique_id, keys: OnceCell::new() }
    }

    fn labels(&self) -> Box<str> {
        let mut labels = Labels::default();
        for (name, value) in [("job", &self.job), ("instance", &self.instance)] {
            labels.add(name, value.clone().unwrap_or_default());
        }
        labels.into_text()
    }

    /// Whether an attribute tells the resource from others with the same `job` and `instance`.
    fn is_identified_by(&self, key: &str, value: &str) -> bool {
        match key {
            "service.instance.id" => return false,
            "service.namespace" => return self.job.is_none(),
            "service.name" => return !is_placeholder_service(value) && self.stream.service() != Some(value),
            // A receiver that reports on the processes of a host has nothing else to tell them apart.
            "process.executable.name" => return !self.is_service,
            "process.pid" => {
                return !self.is_service && self.has("process.executable.name") && !self.is_in_instance(value);
            }
            _ => {}
        }
        let words = key_words(key);
        if self.is_described_by(&words) {
            return false;
        }
        let is_placement = PLACEMENT_STARTS.iter().any(|start| starts_with_words(&words, start));
        !(is_placement && self.implies_placement(&words, value))
    }

    fn is_described_by(&self, words: &str) -> bool {
        if DESCRIBING_STARTS.iter().any(|start| starts_with_words(words, start))
            || DESCRIBING_ENDS.iter().any(|end| ends_with_words(words, end))
        {
            return true;
        }
        let Some((kind, field)) = words.strip_prefix("k8s.").and_then(|rest| rest.split_once('.')) else {
            return false;
        };
        match field.split('.').next() {
            Some("label" | "labels" | "annotation" | "annotations" | "status") => true,
            // An object that is created again keeps its name and gets a new uid. A cluster's uid is often its only name.
            Some("uid") => kind != "cluster" && self.has(&format!("k8s.{kind}.name")),
            _ => false,
        }
    }

    fn implies_placement(&self, words: &str, value: &str) -> bool {
        if self.has_unique_id {
            return true;
        }
        // The host of a pod is its node, itself, or the pod of the agent that reports on it.
        if starts_with_words(words, "host") && self.has("k8s.pod.name") {
            return true;
        }
        // Queries select a pod's own metrics by its name, so those repeat it.
        self.is_in_instance(value) && (self.is_service || !starts_with_words(words, "k8s"))
    }

    /// Whether `instance` is this value, or has it as its host or its port.
    fn is_in_instance(&self, value: &str) -> bool {
        let Some(instance) = &self.instance else { return false };
        instance == value || instance.rsplit_once(':').is_some_and(|(host, port)| host == value || port == value)
    }

    fn has(&self, key: &str) -> bool {
        let keys = self.keys.get_or_init(|| {
            let present = self.stream.resource.iter().filter(|(_, value)| !value_text(value).is_empty());
            present.map(|(key, _)| &**key).collect()
        });
        keys.contains(key)
    }
}

/// Where labels cannot hold all of the attributes, adds a digest of them, so that resources still differ.
fn fit_into_labels(pairs: &mut Pairs) {
    if pairs.len() <= IDENTIFYING_LABELS_MAX && pairs.iter().all(|(key, value)| fits_label(key, value)) {
        return;
    }
    let mut digest = Xxh3::new();
    for (key, value) in pairs.iter() {
        for text in [key, value] {
            digest.update(&(text.len() as u64).to_le_bytes());
            digest.update(text.as_bytes());
        }
    }
    pairs.retain(|(key, value)| fits_label(key, value));
    pairs.truncate(IDENTIFYING_LABELS_MAX);
    pairs.push((DIGEST_LABEL.into(), format!("{:016x}", digest.digest()).into()));
}

/// Whether an attribute has a usable name and is short enough for a label.
fn fits_label(key: &str, value: &str) -> bool {
    key.len().max(value.len()) <= LABEL_BYTES_MAX && label_name(key).is_some()
}

/// An attribute of the resource as text, unless it is empty.
fn attribute_text(stream: &Stream, key: &str) -> Option<String> {
    let (_, value) = stream.resource.iter().find(|(name, _)| **name == *key)?;
    Some(value_text(value)).filter(|text| !text.is_empty())
}

/// A key in lower case with dots between its words, so that `start_time` and `start.time` are the same.
fn key_words(key: &str) -> String {
    key.to_ascii_lowercase().replace(['_', '-'], ".")
}

fn starts_with_words(words: &str, start: &str) -> bool {
    words.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

fn ends_with_words(words: &str, end: &str) -> bool {
    words.strip_suffix(end).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

fn is_uuid(id: &str) -> bool {
    id.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && id.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}
