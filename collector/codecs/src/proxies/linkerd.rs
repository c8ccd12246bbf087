//! The sidecar of Linkerd.
//!
//! All of them send as `linkerd-proxy`, with the labels of their pod as the resource. A request has a server span, and a
//! client span for each time that it was passed on; both have `direction`. No span has a status or says why it failed.

use super::tags::{Spans, Tags};
use super::{Owner, stream_workload, workload_of_pod};
use model::{ProxyRefusal, ProxyRole, SpanKind, Stream};

/// The default `service.name`.
pub(super) const NAME: &str = "linkerd-proxy";
const NAMESPACE_LABEL: &str = "linkerd.io/workload-ns";
/// The labels that the injector gives a pod, and the same from a collector. They take precedence over the well-known
/// labels, because those are always sent here, and a Helm release gives all its services one `instance`.
const WORKLOAD_KEYS: [&str; 8] = [
    "linkerd.io/proxy-deployment",
    "linkerd.io/proxy-statefulset",
    "linkerd.io/proxy-daemonset",
    "linkerd.io/proxy-cronjob",
    "linkerd.io/proxy-job",
    "k8s.deployment.name",
    "k8s.statefulset.name",
    "k8s.daemonset.name",
];
const POD_KEYS: [&str; 3] = ["k8s.pod.name", "host.name", "hostname"];

/// A sender that may be such a sidecar.
pub(super) struct Sender<'a> {
    stream: &'a Stream,
    is_named: bool,
    owner: Option<Owner>,
}

impl<'a> Sender<'a> {
    pub(super) fn new(stream: &'a Stream) -> Option<Sender<'a>> {
        let is_named = stream.resource_text("service.name").is_some_and(|name| name.contains(NAME));
        // A collector may give the labels of the pod to the service's own spans too. Those name their SDK.
        let is_labelled = stream.resource.iter().any(|(key, _)| key.starts_with("linkerd.io/"))
            && stream.resource_text("telemetry.sdk.name").is_none();
        (is_named || is_labelled).then_some(Sender { stream, is_named, owner: None })
    }

    pub(super) fn observe(&mut self, spans: &Spans<'a>, row: usize) {
        if self.owner.is_some() || self.role(&spans.tags(row)).is_none() {
            return;
        }
        let text = |key: &str| self.stream.resource_text(key).or_else(|| spans.text(row, key));
        let sent = self.stream.service().unwrap_or_default();
        let chosen =
            Some(sent.trim_end_matches(NAME).trim_end_matches(['-', '.', '_'])).filter(|name| !name.is_empty());
        let is_chosen = text("service.name").is_some() && !sent.starts_with(NAME);
        let chosen = if is_chosen { chosen } else { None };
        let name = chosen
            .or_else(|| WORKLOAD_KEYS.into_iter().find_map(text))
            .map(str::to_owned)
            .or_else(|| stream_workload(self.stream))
            .or_else(|| {
                text("app").or_else(|| POD_KEYS.into_iter().find_map(text).map(workload_of_pod)).map(str::to_owned)
            });
        let namespace = text(NAMESPACE_LABEL).unwrap_or_default().to_owned();
        self.owner = Some(Owner { name: name.unwrap_or_default(), namespace, is_gateway: false });
    }

    pub(super) fn owner(&mut self) -> Option<Owner> {
        self.owner.take()
    }

    fn role(&self, tags: &Tags<'_>) -> Option<ProxyRole> {
        match tags.direction {
            "inbound" => Some(ProxyRole::Inbound),
            "outbound" => Some(ProxyRole::Outbound),
            _ if !self.is_named => None,
            _ if tags.kind.is_call() => Some(ProxyRole::Outbound),
            _ => Some(ProxyRole::Inbound),
        }
    }

    pub(super) fn evaluate(&self, spans: &Spans<'_>, tags: &Tags<'_>) -> Option<(ProxyRole, Option<ProxyRefusal>)> {
        let refusal = match tags.status {
            Some(403) => Some(ProxyRefusal::Unauthorised),
            Some(404) => Some(ProxyRefusal::NoRoute),
            Some(429) => Some(ProxyRefusal::RateLimit),
            Some(503) => Some(ProxyRefusal::CircuitBreaker),
            // 504 stands for a timeout as well as for having no endpoint.
            _ => None,
        };
        // The client span ends just before the server span, so both are exported together. Without one, the response is
        // the proxy's own.
        let is_refused = refusal.is_some() && tags.kind == SpanKind::Server && !spans.has_child(tags.row);
        let refusal = if is_refused { refusal } else { None };
        Some((self.role(tags)?, refusal))
    }
}
