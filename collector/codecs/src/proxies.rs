//! Recognises the spans and access logs of proxies, and assigns them to their service.
//!
//! A proxy's records move to a copy of their stream that also has `outrigger.proxy` and, where they are needed,
//! `outrigger.service` and `k8s.namespace.name`. The span of a refused request gets `outrigger.proxy.refusal`.
//!
//! Always true:
//! - no attribute that was sent is changed or removed;
//! - the result depends on this request alone, so a replay gives the same;
//! - the work for a record does not grow with the size of its stream or its parent;
//! - a stream belongs to one service and becomes at most three streams;
//! - nothing is added to a request without one of the marks that make validation charge for it.
//!
//! Start at [`recognise`].

mod envoy;
mod linkerd;
mod tags;

pub(crate) use envoy::{is_gateway_cluster, is_gateway_name, is_named_as_sidecar};

use crate::limits::PROXY_NAME_BYTES_MAX;
use crate::new_attributes::{self, NewAttribute, NewKey};
use log_parser::pod_name::workload_of_pod;
use model::limits::{ATTRIBUTE_CHARGE_BYTES, NODE_CHARGE_BYTES};
use model::{
    DecodedRecords, PROXIED_SERVICE_KEY, PROXY_REFUSAL_KEY, PROXY_ROLE_KEY, ProxyRefusal, ProxyRole, Signal, Stream,
    Value,
};
use tags::{Spans, Tags};

const NAMESPACE_KEY: &str = "k8s.namespace.name";
/// The containers that meshes add to a pod.
const SIDECAR_CONTAINERS: [&str; 2] = ["istio-proxy", linkerd::NAME];
/// The most that is added to a stream: three attributes.
const ADDED_STREAM_BYTES: u64 = 3 * (NODE_CHARGE_BYTES + 32 + PROXY_NAME_BYTES_MAX as u64);
/// The most that is added to a record: one attribute with a short value.
const ADDED_RECORD_BYTES: u64 = ATTRIBUTE_CHARGE_BYTES + 16;

/// True for an attribute key of records that makes [`recognise`] look at them.
pub(crate) fn is_record_mark(key: &[u8]) -> bool {
    matches!(
        key,
        b"component"
            | b"node_id"
            | b"upstream_cluster"
            | b"upstream_cluster.name"
            | b"istio.canonical_service"
            | b"istio.namespace"
            | b"direction"
    )
}

/// The same for an attribute of a resource. `value` contains its text.
pub(crate) fn is_resource_mark(key: &[u8], value: &[u8]) -> bool {
    match key {
        b"log_name" => true,
        b"telemetry.sdk.name" => contains_text(value, "envoy"),
        b"service.name" => contains_text(value, linkerd::NAME),
        b"k8s.container.name" => SIDECAR_CONTAINERS.into_iter().any(|text| contains_text(value, text)),
        _ => false,
    }
}

/// Whether `text` occurs anywhere in the bytes.
fn contains_text(value: &[u8], text: &str) -> bool {
    value.windows(text.len()).any(|window| window == text.as_bytes())
}

/// What a request with a mark may take in addition, given the number of its streams, their charge, and its records.
pub(crate) fn charge(streams: u64, stream_bytes: u64, records: u32) -> u64 {
    let added = 2 * streams * ADDED_STREAM_BYTES + u64::from(records) * ADDED_RECORD_BYTES;
    stream_bytes.saturating_mul(2).saturating_add(added)
}

/// The service that a proxy belongs to.
#[derive(Debug, Clone, Default)]
struct Owner {
    /// Empty when it is not known.
    name: String,
    /// Of Kubernetes; empty when it is not known.
    namespace: String,
    /// The proxy is this service itself.
    is_gateway: bool,
}

/// What was found out about a record.
#[derive(Debug, Clone, Copy, Default)]
struct Verdict {
    /// `None` when no proxy sent it.
    role: Option<ProxyRole>,
    refusal: Option<ProxyRefusal>,
}

/// Assigns the records of proxies to their services.
pub(crate) fn recognise(signal: Signal, batch: &mut DecodedRecords) {
    let are_spans_marked =
        signal == Signal::Spans && batch.attributes.keys.iter().any(|key| is_record_mark(key.as_bytes()));
    if !are_spans_marked && !batch.streams.iter().any(has_resource_mark) {
        return;
    }
    let (owners, verdicts) = match signal {
        Signal::Logs => evaluate_logs(batch),
        Signal::Spans => evaluate_spans(batch),
    };
    move_records(batch, &owners, &verdicts);
    let refused = verdicts.iter().enumerate().filter_map(|(row, verdict)| Some((row, verdict.refusal?.name())));
    let refusals: Vec<_> =
        refused.map(|(row, text)| NewAttribute::text(row, NewKey::Own(PROXY_REFUSAL_KEY), text)).collect();
    new_attributes::insert(batch, &refusals);
}

/// Whether a resource attribute suggests that a proxy sent the stream.
fn has_resource_mark(stream: &Stream) -> bool {
    let mut resource = stream.resource.iter();
    resource.any(|(key, value)| matches!(value, Value::Str(text) if is_resource_mark(key.as_bytes(), text.as_bytes())))
}

/// The owner of each stream that has one, and the verdict of each record.
type Verdicts = (Vec<Option<Owner>>, Vec<Verdict>);

fn evaluate_logs(batch: &DecodedRecords) -> Verdicts {
    let owners: Vec<Option<Owner>> = batch
        .streams
        .iter()
        .map(|stream| {
            let owner = envoy::owner_of_access_log(stream).or_else(|| owner_of_container(stream))?;
            if stream.is_of_sidecar() { None } else { Some(owner) }
        })
        .collect();
    let spans = Spans::from_batch(batch);
    let verdicts = batch
        .stream
        .iter()
        .enumerate()
        .map(|(row, stream)| {
            let owner = owners.get(*stream as usize).and_then(Option::as_ref);
            let role = owner.map(|owner| envoy::role_of_access_log(owner, batch.body.get(row), &spans.tags(row)));
            Verdict { role, ..Verdict::default() }
        })
        .collect();
    (owners, verdicts)
}

/// The owner of what an agent has read from the output of a proxy's container.
fn owner_of_container(stream: &Stream) -> Option<Owner> {
    let container = stream.resource_text("k8s.container.name").filter(|name| SIDECAR_CONTAINERS.contains(name))?;
    // Some agents name the service after the container.
    let name = stream
        .service()
        .filter(|name| *name != container)
        .map(str::to_owned)
        .or_else(|| stream_workload(stream))
        .unwrap_or_default();
    Some(Owner { is_gateway: envoy::is_istio_gateway_name(&name), name, namespace: String::new() })
}

/// What is known about the sender of a stream of spans.
enum Sender<'a> {
    Envoy(envoy::Sender<'a>),
    Linkerd(linkerd::Sender<'a>),
}

fn evaluate_spans(batch: &DecodedRecords) -> Verdicts {
    let spans = Spans::from_batch(batch);
    let mut senders: Vec<Option<Sender<'_>>> = batch.streams.iter().map(stream_sender).collect();
    for row in 0..batch.len() {
        match senders.get_mut(stream_index(batch, row)) {
            Some(Some(Sender::Envoy(sender))) => sender.observe(&spans.tags(row)),
            Some(Some(Sender::Linkerd(sender))) => sender.observe(&spans, row),
            Some(None) | None => {}
        }
    }
    let owners: Vec<Option<Owner>> = senders
        .iter_mut()
        .map(|sender| match sender.as_mut()? {
            Sender::Envoy(sender) => sender.owner(),
            Sender::Linkerd(sender) => sender.owner(),
        })
        .collect();
    let verdicts =
        (0..batch.len()).map(|row| evaluate_span(batch, &spans, &senders, &owners, row).unwrap_or_default()).collect();
    (owners, verdicts)
}

/// Determines the role and the refusal of a span, if a proxy sent it.
fn evaluate_span<'a>(
    batch: &DecodedRecords,
    spans: &Spans<'a>,
    senders: &[Option<Sender<'a>>],
    owners: &[Option<Owner>],
    row: usize,
) -> Option<Verdict> {
    let owner = owners.get(stream_index(batch, row))?.as_ref()?;
    let tags: Tags<'_> = spans.tags(row);
    let (role, refusal) = match senders.get(stream_index(batch, row))?.as_ref()? {
        Sender::Envoy(sender) => sender.evaluate(owner, spans, &tags)?,
        Sender::Linkerd(sender) => sender.evaluate(spans, &tags)?,
    };
    let refusal = if tags.refusal.is_empty() { refusal } else { None };
    Some(Verdict { role: Some(role), refusal })
}

/// Returns the index of a record's stream, or an invalid index if there is no such record.
fn stream_index(batch: &DecodedRecords, row: usize) -> usize {
    batch.stream.get(row).map_or(usize::MAX, |stream| *stream as usize)
}

fn stream_sender(stream: &Stream) -> Option<Sender<'_>> {
    if stream.is_of_sidecar() {
        return None;
    }
    Some(linkerd::Sender::new(stream).map_or_else(|| Sender::Envoy(envoy::Sender::new(stream)), Sender::Linkerd))
}

/// The name that the attributes of Kubernetes give a stream's service.
fn stream_workload(stream: &Stream) -> Option<String> {
    let resource = stream.resource.iter().filter(|(key, _)| !is_pod_key(key)).cloned().collect();
    Stream { resource, ..Stream::default() }.service().map(str::to_owned)
}

/// Whether an attribute may name the proxy or its pod instead of the workload.
fn is_pod_key(key: &str) -> bool {
    matches!(key, "service.name" | "k8s.pod.name" | "k8s.container.name")
}

/// Gives each role within a stream a stream of its own. No stream is left without records.
fn move_records(batch: &mut DecodedRecords, owners: &[Option<Owner>], verdicts: &[Verdict]) {
    // The role that stays in each sent stream, and the numbers of the streams for all roles.
    let mut kept: Vec<Option<Option<ProxyRole>>> = vec![None; owners.len()];
    let mut numbers = vec![[None; ProxyRole::ALL.len() + 1]; owners.len()];
    let DecodedRecords { streams, stream: stream_of_record, .. } = batch;
    for (stream, Verdict { role, .. }) in stream_of_record.iter_mut().zip(verdicts) {
        let sent = *stream as usize;
        let Some(Some(owner)) = owners.get(sent) else { continue };
        let number = numbers.get_mut(sent).and_then(|numbers| numbers.get_mut(role_slot(*role)));
        let Some(number) = number else { continue };
        let Some(kept) = kept.get_mut(sent) else { continue };
        *stream = *number.get_or_insert_with(|| {
            if *kept.get_or_insert(*role) == *role {
                return *stream;
            }
            let mut copy = streams.get(sent).cloned().unwrap_or_default();
            describe(&mut copy, owner, *role);
            streams.push(copy);
            u32::try_from(streams.len() - 1).expect("envelopes are limited")
        });
    }
    for ((stream, owner), role) in streams.iter_mut().zip(owners).zip(kept) {
        if let Some(owner) = owner {
            describe(stream, owner, role.flatten());
        }
    }
}

/// Numbers the roles from one; zero stands for no role.
fn role_slot(role: Option<ProxyRole>) -> usize {
    role.map_or(0, |role| role as usize + 1)
}

/// Adds what the stream of a proxy does not say yet.
fn describe(stream: &mut Stream, owner: &Owner, role: Option<ProxyRole>) {
    let Some(role) = role else { return };
    let added = [
        (PROXY_ROLE_KEY, role.name(), stream.proxy().is_none()),
        (
            PROXIED_SERVICE_KEY,
            &owner.name,
            stream.service() != Some(&owner.name) && stream.resource_text(PROXIED_SERVICE_KEY).is_none(),
        ),
        (NAMESPACE_KEY, &owner.namespace, stream.attribute(NAMESPACE_KEY).is_none()),
    ];
    stream.resource.reserve_exact(added.len());
    for (key, text, is_needed) in added {
        if is_needed && (1..=PROXY_NAME_BYTES_MAX).contains(&text.len()) {
            stream.resource.push((key.into(), Value::Str(text.into())));
        }
    }
}

#[cfg(test)]
mod tests;
