//! Names hosts, workloads, pods and containers, from the labels of either vocabulary.
//!
//! Start at [`Key::new`].

use measurements::{Detail, Source, Subject, Vocabulary};
use model::LabelSet;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

/// The name of a host whose metrics have none. `host_metrics` needs a detector for it.
const UNNAMED_HOST: &str = "unnamed-host";

static EMPTY: LazyLock<Name> = LazyLock::new(|| Name::from(""));

/// A name that shares its text with a label.
pub(crate) type Name = Arc<str>;

/// What has a page, and can have a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[expect(missing_docs, reason = "they are the kinds of Kubernetes")]
pub enum ObjectKind {
    /// A machine or a node.
    Host,
    Deployment,
    StatefulSet,
    DaemonSet,
    CronJob,
    Job,
    /// Pods whose controller is unknown, or of another kind.
    Pod,
    /// A claim whose pod is unknown.
    Volume,
}

/// A host or a workload.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectId {
    /// Empty unless its metrics name a cluster.
    pub cluster: Arc<str>,
    /// Empty for a host.
    pub namespace: Arc<str>,
    /// Its name.
    pub name: Arc<str>,
    /// Its kind.
    pub kind: ObjectKind,
}

/// What a series is about. Keys sort by object, so that the series of one pod or host follow each other.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Key {
    /// A pod, a ReplicaSet and a claim have the kinds `Pod`, `Deployment` and `Volume`, with their own names.
    pub(crate) object: ObjectId,
    pub(crate) container: Name,
    pub(crate) detail: Name,
}

/// What joins the series of a machine to its node.
#[derive(Debug, Default)]
pub(crate) struct HostNames {
    /// The names of nodes, by their own names and by their addresses.
    pub(crate) nodes: HashMap<Name, Name>,
    /// The cluster of each node whose name occurs in only one.
    pub(crate) clusters: HashMap<Name, Name>,
    /// The names that scraped hosts give themselves, by their label `instance`.
    pub(crate) instances: HashMap<Name, Name>,
}

impl ObjectKind {
    /// All of them. Their indexes here are stored, so new ones are appended.
    pub const ALL: [ObjectKind; 8] = {
        use ObjectKind::*;
        [Host, Deployment, StatefulSet, DaemonSet, CronJob, Job, Pod, Volume]
    };

    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            ObjectKind::Host => "Host",
            ObjectKind::Deployment => "Deployment",
            ObjectKind::StatefulSet => "StatefulSet",
            ObjectKind::DaemonSet => "DaemonSet",
            ObjectKind::CronJob => "CronJob",
            ObjectKind::Job => "Job",
            ObjectKind::Pod => "Pod",
            ObjectKind::Volume => "Volume",
        }
    }
}

impl ObjectId {
    pub(crate) fn host(cluster: &Name, name: &Name) -> ObjectId {
        ObjectId { cluster: cluster.clone(), namespace: empty(), name: name.clone(), kind: ObjectKind::Host }
    }

    /// Another object of its namespace.
    pub(crate) fn sibling(&self, kind: ObjectKind, name: &str) -> ObjectId {
        ObjectId { kind, name: name.into(), ..self.clone() }
    }

    /// Its cluster, namespace and name, as far as it has them, joined by slashes.
    pub fn path(&self) -> String {
        let parts = [&*self.cluster, &*self.namespace, &*self.name];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
    }
}

impl From<ObjectId> for Key {
    fn from(object: ObjectId) -> Key {
        Key { object, container: empty(), detail: empty() }
    }
}

impl Key {
    /// `None` for a series that names no object, such as that of a container outside Kubernetes.
    pub(crate) fn new(source: &Source, labels: &LabelSet, hosts: &HostNames) -> Option<Key> {
        let vocabulary = source.sender().vocabulary;
        let cluster = first_value(labels, &["k8s_cluster_name", "cluster"]);
        let object = if source.subject == Subject::Host {
            let name = hosts.name_of(vocabulary, labels)?;
            let cluster = if cluster.is_empty() { hosts.clusters.get(&name).unwrap_or(&cluster) } else { &cluster };
            ObjectId::host(cluster, &name)
        } else {
            let name = labels.value(label_in(labels, name_labels(source.subject, vocabulary))?)?.clone();
            let kind = match source.subject {
                Subject::Host | Subject::Node => ObjectKind::Host,
                Subject::Deployment | Subject::ReplicaSet => ObjectKind::Deployment,
                Subject::StatefulSet => ObjectKind::StatefulSet,
                Subject::DaemonSet => ObjectKind::DaemonSet,
                Subject::Job => ObjectKind::Job,
                Subject::Pod | Subject::Container => ObjectKind::Pod,
                Subject::Claim => ObjectKind::Volume,
                Subject::Process | Subject::Consumer(_) => return None,
            };
            let namespace =
                if kind == ObjectKind::Host { empty() } else { first_value(labels, namespace_labels(vocabulary)) };
            ObjectId { cluster, namespace, name, kind }
        };
        let is_container = source.subject == Subject::Container;
        let container = if is_container { first_value(labels, container_labels(vocabulary)) } else { empty() };
        let detail = match source.detail {
            Detail::None => empty(),
            Detail::Label(name) => first_value(labels, &[name]),
            Detail::Fixed(text) => text.into(),
        };
        Some(Key { object, container, detail })
    }

    /// The key of one of an object's series.
    pub(crate) fn with_detail(object: &ObjectId, detail: &str) -> Key {
        Key { object: object.clone(), container: empty(), detail: detail.into() }
    }
}

impl HostNames {
    /// A node's name comes before the host's own, which is often that of the agent's pod.
    fn name_of(&self, vocabulary: Vocabulary, labels: &LabelSet) -> Option<Name> {
        let instance = first_value(labels, &["instance"]);
        if vocabulary == Vocabulary::OpenTelemetry {
            let name = first_value(labels, &["k8s_node_name", "host_name"]);
            return match (name.is_empty(), &*instance) {
                (false, _) => Some(name),
                (true, "") => Some(UNNAMED_HOST.into()),
                // The SDKs of some languages report the machine that their process runs on.
                (true, id) if is_uuid(id) => None,
                (true, _) => Some(instance),
            };
        }
        let node = first_value(labels, &["node", "kubernetes_node", "nodename"]);
        if !node.is_empty() {
            return Some(node);
        }
        let known = self.nodes.get(without_port(&instance)).or_else(|| self.instances.get(&instance));
        Some(known.cloned().unwrap_or_else(|| if instance.is_empty() { UNNAMED_HOST.into() } else { instance }))
    }
}

pub(crate) fn empty() -> Name {
    EMPTY.clone()
}

/// The host in an address such as `10.0.0.7:9100` or `[fd00::7]:9100`.
pub(crate) fn without_port(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

/// The value of the first of these labels that a series has; empty if it has none.
pub(crate) fn first_value(labels: &LabelSet, names: &[&str]) -> Name {
    names.iter().find_map(|name| labels.value(name)).cloned().unwrap_or_else(empty)
}

/// The first of these labels that a series has.
pub(crate) fn label_in(labels: &LabelSet, names: &[&'static str]) -> Option<&'static str> {
    names.iter().copied().find(|name| labels.value(name).is_some())
}

/// The labels that may hold the name of a series' object.
///
/// Without `honor_labels`, a scrape renames the exporter's labels that the target has too. `pod` is then the exporter's own pod.
pub(crate) fn name_labels(subject: Subject, vocabulary: Vocabulary) -> &'static [&'static str] {
    let (open_telemetry, prometheus): (&[&str], &[&str]) = match subject {
        Subject::Host => (&["k8s_node_name", "host_name", "instance"], &["instance"]),
        Subject::Node => (&["k8s_node_name"], &["exported_node", "node"]),
        Subject::StatefulSet => (&["k8s_statefulset_name"], &["statefulset"]),
        Subject::DaemonSet => (&["k8s_daemonset_name"], &["daemonset"]),
        Subject::Job => (&["k8s_job_name"], &["job_name"]),
        Subject::Deployment => (&["k8s_deployment_name"], &["deployment"]),
        Subject::ReplicaSet => (&["k8s_replicaset_name"], &["replicaset"]),
        // The series of a resource that names a service have the pod only as their instance.
        Subject::Pod | Subject::Container => (&["k8s_pod_name", "instance"], &["exported_pod", "pod"]),
        Subject::Claim => (&["k8s_persistentvolumeclaim_name"], &["persistentvolumeclaim"]),
        Subject::Process | Subject::Consumer(_) => (&[], &[]),
    };
    match vocabulary {
        Vocabulary::OpenTelemetry => open_telemetry,
        Vocabulary::Prometheus => prometheus,
    }
}

pub(crate) fn namespace_labels(vocabulary: Vocabulary) -> &'static [&'static str] {
    match vocabulary {
        Vocabulary::OpenTelemetry => &["k8s_namespace_name"],
        Vocabulary::Prometheus => &["exported_namespace", "namespace"],
    }
}

pub(crate) fn container_labels(vocabulary: Vocabulary) -> &'static [&'static str] {
    match vocabulary {
        Vocabulary::OpenTelemetry => &["k8s_container_name"],
        Vocabulary::Prometheus => &["exported_container", "container"],
    }
}

/// The node that a series of a pod names; empty if it names none.
pub(crate) fn node_of(source: &Source, labels: &LabelSet) -> Name {
    first_value(labels, name_labels(Subject::Node, source.sender().vocabulary))
}

/// The matchers that select the object of a series, under the labels that this series has.
pub(crate) fn matchers_of(source: &Source, labels: &LabelSet) -> Vec<String> {
    let mut matchers = scope_matchers(source, labels);
    matchers.extend(matcher(labels, name_labels(source.subject, source.sender().vocabulary)));
    matchers
}

/// The matchers for the cluster and the namespace of a series.
pub(crate) fn scope_matchers(source: &Source, labels: &LabelSet) -> Vec<String> {
    let mut matchers = Vec::from_iter(matcher(labels, &["k8s_cluster_name", "cluster"]));
    if !matches!(source.subject, Subject::Host | Subject::Node) {
        matchers.extend(matcher(labels, namespace_labels(source.sender().vocabulary)));
    }
    matchers
}

/// The matcher for the first of these labels that a series has.
pub(crate) fn matcher(labels: &LabelSet, names: &[&'static str]) -> Option<String> {
    let name = label_in(labels, names)?;
    Some(format!("{name}={}", quoted(labels.get(name))))
}

/// A string literal of PromQL.
pub(crate) fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
}

fn is_uuid(id: &str) -> bool {
    id.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && id.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}
