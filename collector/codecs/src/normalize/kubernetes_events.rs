//! Gives the events of Kubernetes one form, whichever agent has sent them, and assigns them to their object and its service.
//!
//! The form is that of OpenTelemetry's receiver `k8s_events`: the message is the body, the object is in the resource, and the
//! reason is an attribute. The receiver `k8s_objects` and Fluent Bit send the event as the API server has it, in the layout of
//! `v1` or of `events.k8s.io/v1`.
//!
//! Always true:
//! - a body that is replaced stays in `log.record.original`;
//! - the value of a field that is going to be masked is not copied to another field;
//! - a request that has been normalized does not change again, so it can be forwarded to another collector.
//!
//! Start at [`EventNormalizer::change`].

use super::MaskedFields;
use crate::otlp::edit::{Changes, FieldValue, SentRecord};
use crate::otlp::records::RecordLimits;
use basics::Timestamp;
use log_parser::pod_name::workload_of_pod;
use model::{EVENT_OBJECT_KIND_KEY, Level, Stream, Value};
use std::borrow::Cow;

/// The service of events whose object belongs to no workload.
const CLUSTER_SERVICE: &str = "kubernetes-events";
const SERVICE_KEY: &str = "service.name";
const NAMESPACE_KEY: &str = "k8s.namespace.name";
const NODE_KEY: &str = "k8s.node.name";
const OBJECT_NAME_KEY: &str = "k8s.object.name";
const ORIGINAL_KEY: &str = "log.record.original";
const REASON_KEY: &str = "k8s.event.reason";
/// The longest name of an object in Kubernetes.
const NAME_BYTES_MAX: usize = 253;
/// The times of an event, that of its latest repeat first.
const TIME_PATHS: [&str; 5] =
    ["series.lastObservedTime", "lastTimestamp", "deprecatedLastTimestamp", "eventTime", "metadata.creationTimestamp"];
/// The attributes that are taken from an event, each with its places in the two layouts.
const ATTRIBUTE_PATHS: [(&str, &[&str]); 6] = [
    (REASON_KEY, &["reason"]),
    ("k8s.event.count", &["series.count", "count", "deprecatedCount"]),
    ("k8s.event.action", &["action"]),
    ("k8s.event.name", &["metadata.name"]),
    ("k8s.event.uid", &["metadata.uid"]),
    ("k8s.event.reporting_controller", &["reportingController", "reportingComponent", "source.component"]),
];
/// The members of an event that are read when they come as attributes.
const MEMBERS: [&str; 13] = [
    "kind",
    "involvedObject",
    "metadata",
    "reason",
    "message",
    "type",
    "count",
    "series",
    "action",
    "source",
    "reportingComponent",
    "lastTimestamp",
    "eventTime",
];

/// The members of an event that are copied lie at most this deep, as in `object.regarding.name`.
const COPIED_DEPTH_MAX: usize = 3;

/// What an event is about.
struct Object {
    kind: String,
    name: String,
    namespace: String,
    /// The node that reports it; empty for the events of controllers.
    node: String,
}

/// What the resource of a record says already.
#[derive(Default)]
struct SentResource {
    kind: String,
    name: String,
    namespace: String,
    node: String,
    pod: String,
    service: String,
}

/// Finds the changes to the events of one request.
#[derive(Default)]
pub(super) struct EventNormalizer<'a> {
    /// The resource of the previous record, and the message that it was read from.
    resource: SentResource,
    envelope: &'a [u8],
}

impl<'a> EventNormalizer<'a> {
    /// Fills in the changes to a record, if it is an event.
    pub(super) fn change(
        &mut self,
        record: SentRecord<'a>,
        limits: &RecordLimits,
        masked: MaskedFields<'_>,
        changes: &mut Changes<'a>,
    ) {
        if !std::ptr::eq(record.envelope, self.envelope) {
            self.envelope = record.envelope;
            self.resource = SentResource::new(record);
        }
        normalize_record(record, &self.resource, limits, masked, changes);
    }
}

impl SentResource {
    fn new(record: SentRecord<'_>) -> SentResource {
        let stream = Stream { resource: record.resource_attributes(), ..Stream::default() };
        let text = |key| short_name(stream.resource_text(key).unwrap_or_default());
        SentResource {
            kind: text(EVENT_OBJECT_KIND_KEY),
            name: text(OBJECT_NAME_KEY),
            namespace: text(NAMESPACE_KEY),
            node: text(NODE_KEY),
            pod: text("k8s.pod.name"),
            service: short_name(stream.service().unwrap_or_default()),
        }
    }
}

fn normalize_record<'a>(
    record: SentRecord<'a>,
    resource: &SentResource,
    limits: &RecordLimits,
    masked: MaskedFields<'_>,
    changes: &mut Changes<'a>,
) {
    if record.attribute(REASON_KEY).is_some() {
        // The pod and the service would repeat the name.
        if masked(OBJECT_NAME_KEY).is_some() {
            return;
        }
        let namespace = record.attribute(NAMESPACE_KEY).map(FieldValue::into_text).unwrap_or_default();
        let object = Object {
            kind: resource.kind.clone(),
            name: resource.name.clone(),
            namespace: short_name(&namespace),
            node: String::new(),
        };
        return assign(&object, record, resource, changes);
    }
    match record.body() {
        Some(FieldValue::Other(body @ Value::Map(_))) if record.attribute(ORIGINAL_KEY).is_none() => {
            // A watch also reports that an event has expired, an hour after it happened.
            if text_at(&body, "type") == "DELETED" {
                return;
            }
            let copy = masked_copy(&body, "", masked);
            let event = value_at(&copy, "object").unwrap_or(&copy);
            let Some(object) = find_object(event) else { return };
            describe(event, record, limits, changes);
            assign(&object, record, resource, changes);
            let message = first_text(event, &["note", "message", "reason"]).to_owned();
            changes.body = Some(Cow::Owned(message));
            let original = FieldValue::Other(body).into_text();
            changes.attributes.set(ORIGINAL_KEY.into(), Some(FieldValue::Text(original)));
        }
        _ if record.attribute("involvedObject").is_some() => {
            let event = masked_copy(&event_from_attributes(record), "", masked);
            let Some(object) = find_object(&event) else { return };
            describe(&event, record, limits, changes);
            assign(&object, record, resource, changes);
        }
        _ => {}
    }
}

/// Collects the members of an event that an agent has sent as attributes.
fn event_from_attributes(record: SentRecord<'_>) -> Value {
    let mut members = Vec::new();
    for key in MEMBERS {
        match record.attribute(key) {
            Some(FieldValue::Text(text)) => members.push((key.into(), Value::Str(text.into()))),
            Some(FieldValue::Other(value)) => members.push((key.into(), value)),
            None => {}
        }
    }
    Value::Map(members)
}

/// Copies the upper levels of an event, with markers in place of the members that masking will hide in the original.
fn masked_copy(value: &Value, path: &str, masked: MaskedFields<'_>) -> Value {
    let members = match value {
        Value::Map(members) if path.split('.').count() < COPIED_DEPTH_MAX => members,
        Value::Map(_) | Value::Array(_) => return Value::Empty,
        scalar => return scalar.clone(),
    };
    let mut copies = Vec::new();
    for (key, member) in members.iter().filter(|(key, _)| key.len() <= NAME_BYTES_MAX) {
        let path = if path.is_empty() { key.to_string() } else { format!("{path}.{key}") };
        let endings = path.match_indices('.').filter_map(|(dot, _)| path.get(dot + 1..));
        let marker = endings.chain([path.as_str()]).find_map(masked);
        copies.push((
            key.clone(),
            marker.map_or_else(|| masked_copy(member, &path, masked), |marker| Value::Str(marker.into())),
        ));
    }
    Value::Map(copies)
}

/// `None` for a value that is no event.
fn find_object(event: &Value) -> Option<Object> {
    let reference = value_at(event, "regarding").or_else(|| value_at(event, "involvedObject"))?;
    let object = Object {
        kind: short_name(text_at(reference, "kind")),
        name: short_name(text_at(reference, "name")),
        namespace: short_name(text_at(reference, "namespace")),
        node: short_name(first_text(event, &["source.host", "deprecatedSource.host"])),
    };
    // The items of a list have no kind. An operator's own log lines may well name an involved object.
    let is_event = match text_at(event, "kind") {
        "" => !text_at(event, "metadata.uid").is_empty() && value_at(event, "reason").is_some(),
        kind => kind == "Event",
    };
    (is_event && !object.kind.is_empty() && !object.name.is_empty()).then_some(object)
}

/// Sets the time, the level and the attributes of a record from its event.
fn describe<'a>(event: &Value, record: SentRecord<'a>, limits: &RecordLimits, changes: &mut Changes<'a>) {
    let time = TIME_PATHS.into_iter().find_map(|path| Timestamp::parse_rfc3339(text_at(event, path)));
    // A time that validation would reject must not cost the record.
    changes.time = time.filter(|time| (limits.oldest..=limits.newest).contains(time) && time.0 > 0);
    if !record.has_level() {
        let level = if text_at(event, "type") == "Warning" { Level::Warn } else { Level::Info };
        changes.severity = Some(level.lowest().0);
    }
    // The reason marks a record as normalized, so it is set even if the event has none.
    changes.attributes.set(REASON_KEY.into(), Some(FieldValue::Text("".into())));
    for (key, paths) in ATTRIBUTE_PATHS {
        let mut values = paths.iter().filter_map(|path| value_at(event, path));
        if let Some(value) = values.find(|value| is_given(value)) {
            changes.attributes.set(key.into(), Some(value.clone().into()));
        }
    }
}

fn is_given(value: &Value) -> bool {
    match value {
        Value::Str(text) => !text.is_empty(),
        Value::Int(_) | Value::Double(_) => true,
        Value::Empty | Value::Bool(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => false,
    }
}

/// Adds what the resource does not say yet about the object and its service.
fn assign<'a>(object: &Object, record: SentRecord<'a>, resource: &SentResource, changes: &mut Changes<'a>) {
    if object.kind.is_empty() || object.name.is_empty() {
        return;
    }
    let pod = if object.kind == "Pod" { object.name.as_str() } else { "" };
    let node = if object.kind == "Node" { &object.name } else { &object.node };
    // An agent may have stamped its own pod on the resource. The service that follows from that is not the event's.
    let is_of_agent = !resource.pod.is_empty() && resource.pod != pod;
    let needs_service = resource.service.is_empty() || resource.service == CLUSTER_SERVICE || is_of_agent;
    let service = if needs_service { service_of(object) } else { String::new() };
    let attributes = [
        (EVENT_OBJECT_KIND_KEY, object.kind.as_str(), &resource.kind),
        (OBJECT_NAME_KEY, &object.name, &resource.name),
        (NAMESPACE_KEY, &object.namespace, &resource.namespace),
        ("k8s.pod.name", pod, &resource.pod),
        (NODE_KEY, node, &resource.node),
        (SERVICE_KEY, &service, &resource.service),
    ];
    for (key, value, sent) in attributes {
        if !value.is_empty() && value != sent {
            changes.resource.set(key.into(), Some(FieldValue::Text(Cow::Owned(value.to_owned()))));
        }
    }
    if is_of_agent && pod.is_empty() {
        changes.resource.set("k8s.pod.name".into(), None);
    }
    // Fluent Bit can set the service only as an attribute of the record.
    if record.attribute(SERVICE_KEY) == Some(FieldValue::Text(CLUSTER_SERVICE.into())) {
        changes.attributes.set(SERVICE_KEY.into(), None);
    }
}

/// The name of the workload that an object belongs to, which is also the service of its pods' log lines.
fn service_of(object: &Object) -> String {
    match object.kind.as_str() {
        "Pod" => workload_of_pod(&object.name).to_owned(),
        // These name their pods by appending five generated characters.
        "ReplicaSet" | "Job" => workload_of_pod(&format!("{}-xxxxx", object.name)).to_owned(),
        "Deployment" | "StatefulSet" | "DaemonSet" | "CronJob" | "Rollout" | "HorizontalPodAutoscaler" => {
            object.name.clone()
        }
        _ => CLUSTER_SERVICE.to_owned(),
    }
}

/// Copies a name; empty for a text that is too long to be one.
fn short_name(text: &str) -> String {
    if text.len() <= NAME_BYTES_MAX { text.to_owned() } else { String::new() }
}

/// Follows the keys of a path with dots. A member that is null counts as absent.
fn value_at<'v>(value: &'v Value, path: &str) -> Option<&'v Value> {
    let mut current = value;
    for key in path.split('.') {
        let Value::Map(members) = current else { return None };
        current = &members.iter().find(|(name, _)| **name == *key)?.1;
    }
    Some(current).filter(|value| **value != Value::Empty)
}

fn text_at<'v>(value: &'v Value, path: &str) -> &'v str {
    match value_at(value, path) {
        Some(Value::Str(text)) => text,
        _ => "",
    }
}

fn first_text<'v>(value: &'v Value, paths: &[&str]) -> &'v str {
    paths.iter().map(|path| text_at(value, path)).find(|text| !text.is_empty()).unwrap_or_default()
}
