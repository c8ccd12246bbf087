//! Envoy: as a sidecar, gateway or waypoint of Istio, as Envoy Gateway, or configured by hand.
//!
//! A request has one span, which is a client span on an outbound listener. With `spawn_upstream_span` it is always a
//! server span, and has a client span `router CLUSTER egress` for each attempt. Those lack the node id, so the owner is
//! decided from all spans of a stream.
//!
//! A hand-made gateway is told from a sidecar that has its service's name by its name and its clusters. In doubt it is a
//! sidecar: its requests are then counted once in either case.

use super::tags::{Spans, Tags};
use super::{Owner, stream_workload, workload_of_pod};
use model::{PROXIED_SERVICE_KEY, PROXY_ROLE_KEY, ProxyRefusal, ProxyRole, SpanKind, Stream, is_placeholder_service};

/// The body of the response with which the RBAC filter denies a request. It sets no response flag.
const DENIED: &str = "RBAC: access denied";
/// How `%RESPONSE_CODE_DETAILS%` begins for denials.
const DENIED_DETAILS: [&str; 2] = ["rbac_access_denied", "jwt_authn_access_denied"];
/// Words that are added to the name of a service to name its sidecar.
const SIDECAR_WORDS: [&str; 3] = ["sidecar", "proxy", "envoy"];
/// A gateway's name has one of these words, and otherwise only those of [`COMMON_WORDS`].
const GATEWAY_WORDS: [&str; 8] = ["gateway", "gw", "ingress", "edge", "front", "lb", "proxy", "envoy"];
const COMMON_WORDS: [&str; 9] =
    ["api", "frontend", "egress", "reverse", "main", "public", "internal", "external", "http"];
/// Words in the names of clusters that lead to the service beside the proxy.
const LOCAL_WORDS: [&str; 6] = ["local", "localhost", "loopback", "inbound", "self", "app"];
/// Words in the names of clusters that may lead anywhere.
const VAGUE_WORDS: [&str; 10] =
    ["service", "backend", "upstream", "origin", "server", "web", "http", "grpc", "cluster", "default"];
/// A name with several dots that begins or ends with one of these is a host or a package, and has no namespace.
const DOMAINS: [&str; 12] =
    ["com", "net", "org", "io", "co", "ai", "kr", "cloud", "local", "internal", "consul", "svc"];

/// What the records of a stream say about their sender, which may be an Envoy.
#[derive(Debug)]
pub(super) struct Sender<'a> {
    stream: &'a Stream,
    /// The resource says so, which then holds for every span.
    is_envoy: bool,
    has_other_sdk: bool,
    has_proxy_records: bool,
    /// A span has more of Envoy or Istio than `component=proxy`, which other programs send too.
    has_envoy_spans: bool,
    node_id: &'a str,
    canonical_service: &'a str,
    namespace: &'a str,
    first_cluster: &'a str,
    has_istio_clusters: bool,
    has_gateway_clusters: bool,
    /// It passes requests to a local service, or has an outbound listener.
    acts_as_sidecar: bool,
    /// Its name or its resource says that it is a sidecar.
    is_surely_sidecar: bool,
}

impl<'a> Sender<'a> {
    pub(super) fn new(stream: &'a Stream) -> Sender<'a> {
        let sdk = stream.resource_text("telemetry.sdk.name");
        Sender {
            stream,
            is_envoy: sdk == Some("envoy"),
            has_other_sdk: stream.resource_text("telemetry.sdk.language").is_some_and(|language| language != "cpp"),
            has_proxy_records: false,
            has_envoy_spans: false,
            node_id: "",
            canonical_service: "",
            namespace: "",
            first_cluster: "",
            has_istio_clusters: false,
            has_gateway_clusters: false,
            acts_as_sidecar: false,
            is_surely_sidecar: false,
        }
    }

    fn is_proxy_span(&self, tags: &Tags<'_>) -> bool {
        let is_marked = tags.component == "proxy" || has_istio_tags(tags);
        self.is_envoy
            || (is_marked && (has_envoy_tags(tags) || !self.has_other_sdk))
            || istio_node_type(tags.node_id).is_some()
            || istio_direction(tags.cluster).is_some()
    }

    pub(super) fn observe(&mut self, tags: &Tags<'a>) {
        if !self.is_proxy_span(tags) {
            return;
        }
        self.has_proxy_records = true;
        self.has_envoy_spans |= has_envoy_tags(tags)
            || has_istio_tags(tags)
            || !tags.node_id.is_empty()
            || is_attempt(tags)
            || matches!(tags.name.split(' ').next(), Some("ingress" | "egress"));
        for (known, stated) in [
            (&mut self.node_id, tags.node_id),
            (&mut self.canonical_service, tags.canonical_service),
            (&mut self.namespace, tags.namespace),
            (&mut self.first_cluster, tags.cluster),
        ] {
            if known.is_empty() && stated != "unknown" {
                *known = stated;
            }
        }
        self.has_istio_clusters |= istio_direction(tags.cluster).is_some();
        self.has_gateway_clusters |= is_gateway_cluster(tags.cluster);
        self.acts_as_sidecar |= is_local(tags.cluster) || tags.name.starts_with("egress");
    }

    pub(super) fn owner(&mut self) -> Option<Owner> {
        let sent = own_name(self.stream);
        (self.has_proxy_records && !self.is_other_proxy()).then(|| self.owner_for(sent.unwrap_or_default()))
    }

    /// True for a service such as `db-proxy` that shows no sign of being an Envoy. It is not the sidecar of `db`.
    fn is_other_proxy(&self) -> bool {
        let name = self.stream.service().unwrap_or_default();
        let is_stated =
            [PROXY_ROLE_KEY, PROXIED_SERVICE_KEY].iter().any(|key| self.stream.resource_text(key).is_some());
        let is_named = is_gateway_name(name) || words(name).any(|word| matches!(word, "envoy" | "sidecar" | "istio"));
        let has_sign = self.is_envoy || self.has_envoy_spans || is_stated || is_named;
        !has_sign && name.strip_suffix("proxy").is_some_and(|rest| rest.ends_with(['-', '_', '.']))
    }

    /// The owner of a proxy that calls itself `sent`.
    fn owner_for(&mut self, sent: &str) -> Owner {
        let is_istio = istio_node_type(self.node_id).is_some() || self.has_istio_clusters || !self.namespace.is_empty();
        let mut owner =
            if is_istio || ends_with_namespace(sent) { self.owner_in_cluster(sent) } else { self.owner_by_name(sent) };
        match self.stream.resource_text(PROXY_ROLE_KEY) {
            Some("gateway") => owner.is_gateway = true,
            Some("sidecar") => {
                owner.is_gateway = false;
                self.is_surely_sidecar = true;
            }
            _ => {}
        }
        owner
    }

    /// Istio and Envoy Gateway call a proxy `NAME.NAMESPACE`.
    fn owner_in_cluster(&self, sent: &str) -> Owner {
        // `TYPE~IP~POD.NAMESPACE~DOMAIN`
        let (pod, of_node) = self.node_id.split('~').nth(2).and_then(|pod| pod.rsplit_once('.')).unwrap_or_default();
        let stated = [self.namespace, of_node].into_iter().find(|namespace| !namespace.is_empty());
        let (name, namespace) = match (sent.rsplit_once('.'), stated) {
            (Some((name, namespace)), _) if stated.is_none_or(|stated| stated == namespace) => (name, namespace),
            _ => (sent, stated.unwrap_or_default()),
        };
        let name = match (self.canonical_service, name) {
            ("", "" | "istio-proxy") => stream_workload(self.stream).unwrap_or_else(|| workload_of_pod(pod).to_owned()),
            ("", name) | (name, _) => name.to_owned(),
        };
        let is_gateway = match istio_node_type(self.node_id) {
            Some(node_type) => node_type != "sidecar",
            None => {
                self.has_gateway_clusters
                    || self.node_id.starts_with(&format!("envoy-{namespace}-"))
                    || is_istio_gateway_name(&name)
                    || (is_gateway_name(&name) && !self.has_istio_clusters)
            }
        };
        Owner { name, namespace: namespace.to_owned(), is_gateway }
    }

    fn owner_by_name(&mut self, sent: &str) -> Owner {
        let says_nothing = words(sent).all(|word| word.is_empty() || SIDECAR_WORDS.contains(&word));
        let workload = if says_nothing {
            stream_workload(self.stream)
                .or_else(|| self.stream.resource_text("k8s.pod.name").map(|pod| workload_of_pod(pod).to_owned()))
        } else {
            None
        };
        let name = workload.as_deref().unwrap_or(sent);
        let service = without_sidecar_words(name);
        let is_named_as_sidecar = workload.is_some() || service != name;
        let calls_other_service = !self.first_cluster.contains(service)
            && words(self.first_cluster).any(|word| word.len() > 1 && !VAGUE_WORDS.contains(&word));
        let is_gateway = self.has_gateway_clusters
            || (is_gateway_name(name) && !(self.acts_as_sidecar && service != name))
            || (calls_other_service && !is_named_as_sidecar && !self.acts_as_sidecar);
        self.is_surely_sidecar = !is_gateway && is_named_as_sidecar;
        Owner { name: if is_gateway { name } else { service }.to_owned(), namespace: String::new(), is_gateway }
    }

    pub(super) fn evaluate(
        &self,
        owner: &Owner,
        spans: &Spans<'_>,
        tags: &Tags<'_>,
    ) -> Option<(ProxyRole, Option<ProxyRefusal>)> {
        if !self.is_proxy_span(tags) {
            return None;
        }
        let role = match istio_direction(tags.cluster) {
            _ if owner.is_gateway => ProxyRole::Gateway,
            Some(role) => role,
            None if is_attempt(tags) => {
                match spans.direction_of_parent(tags.row, |parent| self.direction(owner, parent)) {
                    Some(role) => role,
                    None if is_own(tags.cluster, owner) => ProxyRole::Inbound,
                    None => ProxyRole::Outbound,
                }
            }
            None => self.direction(owner, tags),
        };
        Some((role, proxy_refusal(role, tags)))
    }

    /// Which way a request goes through a sidecar whose clusters do not say so.
    fn direction(&self, owner: &Owner, tags: &Tags<'_>) -> ProxyRole {
        let names_callee =
            self.is_surely_sidecar && short_host(tags.url) == Some(tags.cluster) && !is_own(tags.cluster, owner);
        let is_outbound = tags.kind.is_call() || tags.name.starts_with("egress") || names_callee;
        if is_outbound { ProxyRole::Outbound } else { ProxyRole::Inbound }
    }
}

/// Returns the host of a URL up to its first dot.
///
/// A listener without `traffic_direction` calls everything ingress. A call names its callee as the host.
fn short_host(url: &str) -> Option<&str> {
    url.split_once("://").and_then(|(_, rest)| rest.split(['.', ':', '/']).next())
}

fn proxy_refusal(role: ProxyRole, tags: &Tags<'_>) -> Option<ProxyRefusal> {
    if is_attempt(tags) {
        return None;
    }
    let looks_denied =
        (tags.status == Some(403) && tags.response_bytes == Some(DENIED.len() as u64)) || tags.details == DENIED;
    // Every proxy on the way back sees the same response, and only an inbound sidecar has no other proxy behind it. A missing
    // attempt proves nothing, because Envoy exports as soon as it has five spans.
    let is_denied = DENIED_DETAILS.iter().any(|start| tags.details.starts_with(start))
        || (looks_denied && role == ProxyRole::Inbound && tags.kind == SpanKind::Server);
    ProxyRefusal::from_flags(tags.flags).or(is_denied.then_some(ProxyRefusal::Unauthorised))
}

/// The owner of a stream with the labels that Envoy's OpenTelemetry access log has by default.
pub(super) fn owner_of_access_log(stream: &Stream) -> Option<Owner> {
    stream.resource_text("log_name")?;
    let node_id = stream.resource_text("node_name")?;
    let cluster = stream.resource_text("cluster_name")?;
    let sent = own_name(stream);
    // Envoy Gateway's cluster is `NAMESPACE/GATEWAY`.
    if let Some((namespace, name)) = cluster.split_once('/')
        && sent.is_none()
    {
        return Some(Owner { name: name.to_owned(), namespace: namespace.to_owned(), is_gateway: true });
    }
    Some(Sender { node_id, ..Sender::new(stream) }.owner_for(sent.unwrap_or(cluster)))
}

/// The role of the proxy in the request that a line of its access log describes.
pub(super) fn role_of_access_log(owner: &Owner, body: &str, tags: &Tags<'_>) -> ProxyRole {
    let is_outbound = match tags.cluster {
        "" => body.contains("outbound|") || body.contains(" PassthroughCluster") || body.contains("BlackHoleCluster"),
        cluster => istio_direction(cluster).map_or(!is_own(cluster, owner), |role| role == ProxyRole::Outbound),
    };
    match is_outbound {
        _ if owner.is_gateway => ProxyRole::Gateway,
        true => ProxyRole::Outbound,
        false => ProxyRole::Inbound,
    }
}

/// `service.name`, unless it counts as missing.
fn own_name(stream: &Stream) -> Option<&str> {
    stream.resource_text("service.name").filter(|name| !is_placeholder_service(name))
}

/// True for `cart.shop` and `cart.v2.shop`, but not for `cart.example.com` or `10.0.0.7`.
fn ends_with_namespace(name: &str) -> bool {
    let Some((service, namespace)) = name.rsplit_once('.') else { return false };
    service.split_once('.').is_none_or(|(first, _)| {
        namespace.contains(|letter: char| letter.is_ascii_lowercase())
            && !DOMAINS.contains(&first)
            && !DOMAINS.contains(&namespace)
    })
}

fn has_envoy_tags(tags: &Tags<'_>) -> bool {
    !tags.cluster.is_empty() || !tags.flags.is_empty()
}

fn has_istio_tags(tags: &Tags<'_>) -> bool {
    !tags.canonical_service.is_empty() || !tags.namespace.is_empty()
}

fn is_attempt(tags: &Tags<'_>) -> bool {
    tags.kind == SpanKind::Client && tags.name.starts_with("router ")
}

fn istio_node_type(node_id: &str) -> Option<&str> {
    Some(node_id.split_once('~')?.0).filter(|node_type| matches!(*node_type, "sidecar" | "router" | "waypoint"))
}

fn istio_direction(cluster: &str) -> Option<ProxyRole> {
    if starts_with_any(cluster, &["inbound|", "inbound-vip|", "InboundPassthroughCluster"]) {
        return Some(ProxyRole::Inbound);
    }
    starts_with_any(cluster, &["outbound|", "PassthroughCluster", "BlackHoleCluster"]).then_some(ProxyRole::Outbound)
}

/// Whether the name of a cluster has one of the given prefixes.
fn starts_with_any(cluster: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| cluster.starts_with(start))
}

fn words(name: &str) -> impl Iterator<Item = &str> {
    name.split(['-', '_'])
}

/// True for the names of the gateways that Istio installs, or creates for a resource of the Gateway API.
pub(super) fn is_istio_gateway_name(name: &str) -> bool {
    name.ends_with("gressgateway") || name.ends_with("-istio")
}

pub(crate) fn is_gateway_name(name: &str) -> bool {
    words(name).any(|word| GATEWAY_WORDS.contains(&word))
        && words(name).all(|word| GATEWAY_WORDS.contains(&word) || COMMON_WORDS.contains(&word))
}

/// True for a cluster of Envoy Gateway.
pub(crate) fn is_gateway_cluster(cluster: &str) -> bool {
    starts_with_any(cluster, &["httproute/", "grpcroute/"])
}

/// True for the service `cart-sidecar`, and for the container `envoy` of `cart`. False if the service has a word such as `gateway`.
pub(crate) fn is_named_as_sidecar(service: &str, container: &str) -> bool {
    let has_gateway_word = words(service).any(|word| GATEWAY_WORDS.contains(&word) && !SIDECAR_WORDS.contains(&word));
    // Envoy Gateway's deployments are named like `envoy-shop-eg-e41e7b31`.
    let is_hash = |word: &str| word.len() == 8 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    if has_gateway_word
        || is_istio_gateway_name(service)
        || (service.starts_with("envoy-") && words(service).any(is_hash))
    {
        return false;
    }
    // Consul's container is `consul-dataplane`.
    let has_sidecar_word = words(container).any(|word| SIDECAR_WORDS.contains(&word) || word == "dataplane");
    has_sidecar_word || without_sidecar_words(service) != service
}

/// `cart` for `cart-sidecar`, `cart-envoy-proxy` and `envoy-cart`.
fn without_sidecar_words(mut name: &str) -> &str {
    while let Some((service, _)) = name.rsplit_once(['-', '_']).filter(|(_, word)| SIDECAR_WORDS.contains(word)) {
        name = service;
    }
    name.split_once(['-', '_'])
        .filter(|(word, _)| matches!(*word, "envoy" | "sidecar"))
        .map_or(name, |(_, service)| service)
}

fn is_local(cluster: &str) -> bool {
    cluster == "service" || words(cluster).any(|word| LOCAL_WORDS.contains(&word))
}

/// True for a cluster that leads to the proxy's own service.
fn is_own(cluster: &str, owner: &Owner) -> bool {
    is_local(cluster) || cluster == owner.name
}
