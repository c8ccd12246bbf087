//! Which service a stream belongs to, and the name under which a result shows it.
//!
//! A service has a name, and may have two namespaces: OpenTelemetry's `service.namespace` and that of Kubernetes. Its
//! senders seldom state the same ones (an SDK may state none, and its sidecar only that of Kubernetes). A namespace
//! therefore splits a name only where senders of that name disagree about it. Such services are shown as
//! `name.namespace`, as in the cluster's DNS.
//!
//! Start at [`ServiceNames::label`].

use crate::stream::Attributes;
use crate::value::Value;
use std::collections::{BTreeSet, HashMap};

/// The name of a service that sent none.
pub const UNNAMED_SERVICE: &str = "unknown_service";
/// The resource attribute that names the service of a proxy, where the proxy's `service.name` is another one.
pub const PROXIED_SERVICE_KEY: &str = "outrigger.service";
/// The resource attribute of marks.
pub const MARK_KEY: &str = "outrigger.mark";
/// The attribute of a mark that says that its service stops on purpose.
pub const SHUTDOWN_KEY: &str = "outrigger.shutdown";

/// The resource attribute with the kind of the object that an event of Kubernetes is about.
pub const EVENT_OBJECT_KIND_KEY: &str = "k8s.object.kind";

/// Follows a namespace in a label, where it could be mistaken for a `service.namespace`.
const IN_CLUSTER: &str = "svc";
/// Last labels of host names that are not on the internet.
const PRIVATE_DOMAINS: [&str; 6] = ["local", "localhost", "localdomain", "internal", "lan", "consul"];
/// Last labels that are not taken for a namespace.
const PUBLIC_DOMAINS: [&str; 9] = ["com", "net", "org", "io", "co", "ai", "app", "cloud", "kr"];

/// The name of the service that a resource describes.
pub(crate) fn name_in(resource: &Attributes) -> Option<&str> {
    let mut best: Option<(u8, &str)> = None;
    for (key, value) in resource {
        if let Some(rank) = naming_rank(key)
            && best.is_none_or(|(best, _)| rank < best)
            && let Value::Str(name) = value
            && !is_placeholder_service(name)
        {
            best = Some((rank, name));
        }
    }
    best.map(|(_, name)| name)
}

/// True for an attribute that can name a service.
pub(crate) fn is_naming(key: &str) -> bool {
    naming_rank(key).is_some()
}

/// The precedence of an attribute that names a service; the lowest wins. After `service.name` the order is that of
/// OpenTelemetry's "Specify resource attributes using Kubernetes annotations", with the two labels that Istio adds, so
/// that a pod's logs have the name of its sidecar's spans. The Collector has written the keys of labels and annotations
/// in the singular and in the plural.
fn naming_rank(key: &str) -> Option<u8> {
    Some(match key {
        PROXIED_SERVICE_KEY => 0,
        "service.name" => 1,
        "k8s.pod.annotation.resource.opentelemetry.io/service.name"
        | "k8s.pod.annotations.resource.opentelemetry.io/service.name"
        | "resource.opentelemetry.io/service.name" => 2,
        "k8s.pod.label.service.istio.io/canonical-name"
        | "k8s.pod.labels.service.istio.io/canonical-name"
        | "service.istio.io/canonical-name" => 3,
        "k8s.pod.label.app.kubernetes.io/instance"
        | "k8s.pod.labels.app.kubernetes.io/instance"
        | "app.kubernetes.io/instance" => 4,
        "k8s.pod.label.app.kubernetes.io/name" | "k8s.pod.labels.app.kubernetes.io/name" | "app.kubernetes.io/name" => {
            5
        }
        "k8s.pod.label.app" | "k8s.pod.labels.app" => 6,
        "k8s.deployment.name" => 7,
        "k8s.replicaset.name" => 8,
        "k8s.statefulset.name" => 9,
        "k8s.daemonset.name" => 10,
        "k8s.cronjob.name" => 11,
        "k8s.job.name" => 12,
        "k8s.pod.name" => 13,
        "k8s.container.name" => 14,
        _ => return None,
    })
}

/// True for what an SDK sends when it was given no name.
pub fn is_placeholder_service(name: &str) -> bool {
    name.is_empty() || name.strip_prefix(UNNAMED_SERVICE).is_some_and(|rest| rest.is_empty() || rest.starts_with(':'))
}

/// What a stream says about its service. A namespace that is not stated is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ServiceId {
    /// Its name, or [`UNNAMED_SERVICE`].
    pub name: Box<str>,
    /// `service.namespace`.
    pub namespace: Box<str>,
    /// `k8s.namespace.name`.
    pub k8s_namespace: Box<str>,
}

impl ServiceId {
    /// Its name followed by its namespaces, in every form that [`ServiceNames::label`] may write.
    pub fn qualified_names(&self) -> Vec<String> {
        let ServiceId { name, namespace, k8s_namespace } = self;
        let mut names = Vec::new();
        if !namespace.is_empty() {
            names.push(format!("{name}.{namespace}"));
        }
        if !k8s_namespace.is_empty() {
            names.extend([format!("{name}.{k8s_namespace}"), format!("{name}.{k8s_namespace}.{IN_CLUSTER}")]);
        }
        if !namespace.is_empty() && !k8s_namespace.is_empty() {
            names.push(format!("{name}.{namespace}.{k8s_namespace}"));
        }
        names
    }

    /// True when `label` is one of its [`qualified_names`](ServiceId::qualified_names).
    pub fn has_qualified_name(&self, label: &str) -> bool {
        label.starts_with(&*self.name) && self.qualified_names().iter().any(|name| name == label)
    }

    /// True when both have one name, and disagree about no namespace that both state.
    pub fn may_be(&self, other: &ServiceId) -> bool {
        self.name == other.name
            && namespaces_agree(&self.namespace, &other.namespace)
            && namespaces_agree(&self.k8s_namespace, &other.k8s_namespace)
    }
}

/// Whether two namespaces are equal, or one is unknown.
fn namespaces_agree(left: &str, right: &str) -> bool {
    left == right || left.is_empty() || right.is_empty()
}

/// The services that a result is about.
#[derive(Debug, Clone, Default)]
pub struct ServiceNames {
    by_name: HashMap<Box<str>, Namespaces>,
}

/// The distinct namespaces that senders of one name have stated.
#[derive(Debug, Clone, Default)]
struct Namespaces {
    /// Each `service.namespace`, with the namespaces of Kubernetes that were stated with it.
    of_service: HashMap<Box<str>, BTreeSet<Box<str>>>,
    /// The other way round.
    of_k8s: HashMap<Box<str>, BTreeSet<Box<str>>>,
}

/// True when `namespace` was stated together with another one than `partner`.
fn has_other_partner(stated: &HashMap<Box<str>, BTreeSet<Box<str>>>, namespace: &str, partner: &str) -> bool {
    stated.get(namespace).is_some_and(|partners| partners.iter().any(|other| **other != *partner))
}

impl ServiceNames {
    /// Adds a service.
    pub fn add(&mut self, id: &ServiceId) {
        let known = self.by_name.entry(id.name.clone()).or_default();
        for (seen, stated, partner) in [
            (&mut known.of_service, &id.namespace, &id.k8s_namespace),
            (&mut known.of_k8s, &id.k8s_namespace, &id.namespace),
        ] {
            if !stated.is_empty() {
                let partners = seen.entry(stated.clone()).or_default();
                if !partner.is_empty() {
                    partners.insert(partner.clone());
                }
            }
        }
    }

    /// The name of a service, followed by the namespaces that tell it from others of that name. A search for the label
    /// finds none of those others.
    pub fn label(&self, id: &ServiceId) -> Box<str> {
        let ServiceId { name, namespace, k8s_namespace } = id;
        let Some(known) = self.by_name.get(name) else { return name.clone() };
        // A sidecar states only the namespace of Kubernetes, and its service may state the same as `service.namespace`.
        let is_alias =
            namespace.is_empty() && known.of_service.len() > 1 && known.of_service.contains_key(k8s_namespace);
        let is_split_by_k8s = (known.of_k8s.len() > 1 || is_alias) && !k8s_namespace.is_empty();
        let is_alias = k8s_namespace.is_empty() && known.of_k8s.len() > 1 && known.of_k8s.contains_key(namespace);
        let is_split = (known.of_service.len() > 1 || is_alias) && !namespace.is_empty();
        let label = if is_split_by_k8s {
            if is_split && has_other_partner(&known.of_k8s, k8s_namespace, namespace) {
                format!("{name}.{namespace}.{k8s_namespace}")
            } else if has_other_partner(&known.of_service, k8s_namespace, k8s_namespace) {
                format!("{name}.{k8s_namespace}.{IN_CLUSTER}")
            } else {
                format!("{name}.{k8s_namespace}")
            }
        } else if !is_split {
            return name.clone();
        } else if !k8s_namespace.is_empty() && has_other_partner(&known.of_k8s, namespace, namespace) {
            format!("{name}.{namespace}.{k8s_namespace}")
        } else {
            format!("{name}.{namespace}")
        };
        label.into()
    }

    /// The label of the known service at an address such as `stock`, `stock:8080`, `stock.shop` or
    /// `stock.shop.svc.cluster.local`. An address without a namespace means the caller's own, as in the cluster's DNS.
    pub fn at_address(&self, address: &str, caller: &ServiceId) -> Option<Box<str>> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_end_matches('.');
        let (name, index) =
            if self.by_name.contains_key(host) { (host, HostNamespace::Own) } else { HostNamespace::from_host(host)? };
        // Host names have no case.
        let (name, known) = self.by_name.get_key_value(name).or_else(|| {
            self.by_name
                .iter()
                .filter(|(known, _)| known.eq_ignore_ascii_case(name))
                .min_by_key(|candidate| candidate.0)
        })?;
        let has = |namespace: &str| known.of_service.contains_key(namespace) || known.of_k8s.contains_key(namespace);
        let (namespace, k8s_namespace) = match index {
            HostNamespace::Own => (&*caller.namespace, &*caller.k8s_namespace),
            HostNamespace::In(namespace) if has(namespace) => (namespace, namespace),
            HostNamespace::In(_) if known.of_k8s.is_empty() => ("", ""),
            HostNamespace::In(_) => return None,
        };
        let mut id = ServiceId { name: name.clone(), ..ServiceId::default() };
        if known.of_k8s.contains_key(k8s_namespace) {
            id.k8s_namespace = k8s_namespace.into();
        }
        if known.of_service.contains_key(namespace) {
            id.namespace = namespace.into();
        }
        // The address names one namespace; the other one is that which its senders stated with it.
        if let Some(partners) = known.of_k8s.get(&id.k8s_namespace).filter(|partners| partners.len() == 1) {
            id.namespace = partners.first().cloned().unwrap_or_default();
        }
        let label = self.label(&id);
        let is_ambiguous = label == id.name && (known.of_service.len() > 1 || known.of_k8s.len() > 1);
        (!is_ambiguous).then_some(label)
    }
}

/// The namespace that a host name points to.
enum HostNamespace<'a> {
    /// That of the caller.
    Own,
    In(&'a str),
}

impl HostNamespace<'_> {
    /// The name of the service in a host name, and its namespace. `None` for a server on the internet, which may happen
    /// to begin with the name of a service: `payment.example.com`.
    fn from_host(host: &str) -> Option<(&str, HostNamespace<'_>)> {
        let labels: Vec<&str> = host.split('.').collect();
        // The name of a pod may come first: `db-0.db.shop.svc`.
        let in_cluster = labels.windows(3).find_map(|labels| match labels {
            [name, namespace, IN_CLUSTER] => Some((*name, HostNamespace::In(namespace))),
            _ => None,
        });
        in_cluster.or_else(|| match labels[..] {
            [name] => Some((name, HostNamespace::Own)),
            [name, .., last] if PRIVATE_DOMAINS.contains(&last) => Some((name, HostNamespace::Own)),
            [name, namespace] if !PUBLIC_DOMAINS.contains(&namespace) => Some((name, HostNamespace::In(namespace))),
            _ => None,
        })
    }
}

impl<'a> FromIterator<&'a ServiceId> for ServiceNames {
    fn from_iter<I: IntoIterator<Item = &'a ServiceId>>(ids: I) -> ServiceNames {
        let mut names = ServiceNames::default();
        for id in ids {
            names.add(id);
        }
        names
    }
}

#[cfg(test)]
mod tests;
