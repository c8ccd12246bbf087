//! Recognises the spans and access logs of proxies, and assigns them to their service.
//!
//! A proxy's records move to a copy of their stream that also has `outrigger.proxy` and, where they are needed,
//! `outrigger.service` and `k8s.namespace.name`. The span of a refused request gets `outrigger.proxy.refusal`, and one
//! with a 5xx answer and no status counts as failed.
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

use crate::limits::{ATTRIBUTE_CHARGE_BYTES, NODE_CHARGE_BYTES, PROXY_NAME_BYTES_MAX};
use crate::pod_name::workload_of_pod;
use model::{
    AddedAttributes, AttributeRows, DecodedRecords, PROXIED_SERVICE_KEY, PROXY_REFUSAL_KEY, PROXY_ROLE_KEY,
    ProxyRefusal, ProxyRole, Signal, SpanStatus, Stream, TextColumn, Value, ValueKind,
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
    let has = |text: &str| value.windows(text.len()).any(|window| window == text.as_bytes());
    match key {
        b"log_name" => true,
        b"telemetry.sdk.name" => has("envoy"),
        b"service.name" => has(linkerd::NAME),
        b"k8s.container.name" => SIDECAR_CONTAINERS.into_iter().any(has),
        _ => false,
    }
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
    has_failed: bool,
}

/// Assigns the records of proxies to their services.
pub(crate) fn recognise(signal: Signal, batch: &mut DecodedRecords) {
    let is_marked = |stream: &Stream| {
        let mut resource = stream.resource.iter();
        resource
            .any(|(key, value)| matches!(value, Value::Str(text) if is_resource_mark(key.as_bytes(), text.as_bytes())))
    };
    let are_spans_marked =
        signal == Signal::Spans && batch.attributes.keys.iter().any(|key| is_record_mark(key.as_bytes()));
    if !are_spans_marked && !batch.streams.iter().any(is_marked) {
        return;
    }
    let (owners, verdicts) = match signal {
        Signal::Logs => judge_logs(batch),
        Signal::Spans => judge_spans(batch),
    };
    move_records(batch, &owners, &verdicts);
    for (status, verdict) in batch.spans.status.iter_mut().zip(&verdicts) {
        if verdict.has_failed && *status == SpanStatus::Unset.number() {
            *status = SpanStatus::Error.number();
        }
    }
    if verdicts.iter().any(|verdict| verdict.refusal.is_some()) {
        add_refusals(batch, &verdicts);
    }
}

/// The owner of each stream that has one, and the verdict of each record.
type Judged = (Vec<Option<Owner>>, Vec<Verdict>);

fn judge_logs(batch: &DecodedRecords) -> Judged {
    let owner_of = |stream: &Stream| {
        envoy::owner_of_access_log(stream).or_else(|| owner_of_container(stream)).filter(|_| !has_final_role(stream))
    };
    let owners: Vec<Option<Owner>> = batch.streams.iter().map(owner_of).collect();
    let spans = Spans::of(batch);
    let verdict = |(row, stream): (usize, &u32)| {
        let owner = owners.get(*stream as usize).and_then(Option::as_ref);
        let role = owner.map(|owner| envoy::role_of_access_log(owner, batch.body.get(row), &spans.tags(row)));
        Verdict { role, ..Verdict::default() }
    };
    let verdicts = batch.stream.iter().enumerate().map(verdict).collect();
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
        .or_else(|| workload_of(stream))
        .unwrap_or_default();
    Some(Owner { is_gateway: envoy::is_istio_gateway_name(&name), name, namespace: String::new() })
}

/// True when the sender has set the role itself, which then applies to all records of the stream.
fn has_final_role(stream: &Stream) -> bool {
    matches!(stream.proxy(), Some(ProxyRole::Inbound | ProxyRole::Outbound))
}

/// What is known about the sender of a stream of spans.
enum Sender<'a> {
    Envoy(envoy::Sender<'a>),
    Linkerd(linkerd::Sender<'a>),
}

fn judge_spans(batch: &DecodedRecords) -> Judged {
    let spans = Spans::of(batch);
    let mut senders: Vec<Option<Sender<'_>>> = batch.streams.iter().map(sender_of).collect();
    let stream_of = |row: usize| batch.stream.get(row).map_or(usize::MAX, |stream| *stream as usize);
    for row in 0..batch.len() {
        match senders.get_mut(stream_of(row)) {
            Some(Some(Sender::Envoy(sender))) => sender.observe(&spans.tags(row)),
            Some(Some(Sender::Linkerd(sender))) => sender.observe(&spans, row),
            Some(None) | None => {}
        }
    }
    let owner_of = |sender: &mut Option<Sender<'_>>| match sender.as_mut()? {
        Sender::Envoy(sender) => sender.owner(),
        Sender::Linkerd(sender) => sender.owner(),
    };
    let owners: Vec<Option<Owner>> = senders.iter_mut().map(owner_of).collect();
    let verdict = |row: usize| {
        let owner = owners.get(stream_of(row))?.as_ref()?;
        let tags: Tags<'_> = spans.tags(row);
        let (role, refusal) = match senders.get(stream_of(row))?.as_ref()? {
            Sender::Envoy(sender) => sender.judge(owner, &spans, &tags)?,
            Sender::Linkerd(sender) => sender.judge(&spans, &tags)?,
        };
        let refusal = refusal.filter(|_| tags.refusal.is_empty());
        Some(Verdict { role: Some(role), refusal, has_failed: tags.status.is_some_and(|status| status >= 500) })
    };
    let verdicts = (0..batch.len()).map(|row| verdict(row).unwrap_or_default()).collect();
    (owners, verdicts)
}

fn sender_of(stream: &Stream) -> Option<Sender<'_>> {
    if has_final_role(stream) {
        return None;
    }
    Some(linkerd::Sender::of(stream).map_or_else(|| Sender::Envoy(envoy::Sender::of(stream)), Sender::Linkerd))
}

/// The name that the attributes of Kubernetes give a stream's service.
fn workload_of(stream: &Stream) -> Option<String> {
    let is_of_pod = |key: &str| matches!(key, "service.name" | "k8s.pod.name" | "k8s.container.name");
    let resource = stream.resource.iter().filter(|(key, _)| !is_of_pod(key)).cloned().collect();
    Stream { resource, ..Stream::default() }.service().map(str::to_owned)
}

/// Gives each role within a stream a stream of its own. No stream is left without records.
fn move_records(batch: &mut DecodedRecords, owners: &[Option<Owner>], verdicts: &[Verdict]) {
    let slot_of = |role: Option<ProxyRole>| role.map_or(0, |role| role as usize + 1);
    // The role that stays in each sent stream, and the numbers of the streams for all roles.
    let mut kept: Vec<Option<Option<ProxyRole>>> = vec![None; owners.len()];
    let mut numbers = vec![[None; ProxyRole::ALL.len() + 1]; owners.len()];
    let DecodedRecords { streams, stream: stream_of_record, .. } = batch;
    for (stream, Verdict { role, .. }) in stream_of_record.iter_mut().zip(verdicts) {
        let sent = *stream as usize;
        let Some(Some(owner)) = owners.get(sent) else { continue };
        let number = numbers.get_mut(sent).and_then(|numbers| numbers.get_mut(slot_of(*role)));
        let (Some(number), Some(kept)) = (number, kept.get_mut(sent)) else { continue };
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

/// Adds an attribute to each refused span, behind those that were sent and before the fields that are kept as such.
fn add_refusals(batch: &mut DecodedRecords, verdicts: &[Verdict]) {
    let refusals = || verdicts.iter().filter_map(|verdict| verdict.refusal);
    let mut sent = std::mem::take(&mut batch.attributes);
    let mut keys = std::mem::take(&mut sent.keys);
    let refusal_key = keys.iter().position(|key| **key == *PROXY_REFUSAL_KEY).unwrap_or_else(|| {
        keys.push(PROXY_REFUSAL_KEY.into());
        keys.len() - 1
    });
    let narrow = |number: usize| u32::try_from(number).expect("a request is too short to hold 2^32 attributes");
    let entries = sent.key.len() + refusals().count();
    let text_bytes = sent.text.as_parts().0.len() + refusals().map(|refusal| refusal.name().len()).sum::<usize>();
    let rows = &mut batch.attributes;
    *rows = AttributeRows {
        keys,
        ends: Vec::with_capacity(verdicts.len()),
        key: Vec::with_capacity(entries),
        kind: Vec::with_capacity(entries),
        bits: Vec::with_capacity(entries),
        text: TextColumn::with_capacity(entries, text_bytes),
    };
    let mut values = sent.key.iter().zip(&sent.kind).zip(&sent.bits).zip(sent.text.iter());
    for (row, (verdict, added)) in verdicts.iter().zip(&batch.spans.added).enumerate() {
        let mut push = |key: u32, kind: ValueKind, bits: u64, text: &str| {
            rows.key.push(key);
            rows.kind.push(kind);
            rows.bits.push(bits);
            rows.text.push(text);
        };
        let fields = AddedAttributes(*added).count();
        for (count, refusal) in [(sent.entries(row).len().saturating_sub(fields), verdict.refusal), (fields, None)] {
            values.by_ref().take(count).for_each(|(((key, kind), bits), text)| push(*key, *kind, *bits, text));
            if let Some(refusal) = refusal {
                push(narrow(refusal_key), ValueKind::Str, 0, refusal.name());
            }
        }
        rows.ends.push(narrow(rows.key.len()));
    }
}

#[cfg(test)]
mod tests;
