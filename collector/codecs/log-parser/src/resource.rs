//! Moves a record to a stream whose resource also has what the line says about its origin.
//!
//! Fluent Bit and Filebeat send the metadata of Kubernetes with each record, and ECS loggers write their service into each line. In
//! other lines `service.name` may be any service, so it counts only for records that would otherwise have none.

use crate::bounds::Allowance;
use crate::limits::LINE_STREAMS_MAX;
use crate::names::Text;
use crate::pod_name;
use crate::reader::Texts;
use model::limits::{NODE_CHARGE_BYTES, STREAM_CHARGE_BYTES};
use model::{Attributes, DecodedRecords, Stream, Value, is_placeholder_service};
use std::collections::BTreeMap;

const SERVICE_NAME: &str = "service.name";

/// The attribute of the resource that each field becomes. The label `app.kubernetes.io/instance` is left out: it would name
/// the service, and Helm gives it to all services of a release.
const ATTRIBUTES: [(Text, &str); 10] = [
    (Text::Namespace, "k8s.namespace.name"),
    (Text::Pod, "k8s.pod.name"),
    (Text::PodUid, "k8s.pod.uid"),
    (Text::Container, "k8s.container.name"),
    (Text::Node, "k8s.node.name"),
    (Text::Job, "k8s.job.name"),
    (Text::CanonicalLabel, "k8s.pod.label.service.istio.io/canonical-name"),
    (Text::NameLabel, "k8s.pod.label.app.kubernetes.io/name"),
    (Text::AppLabel, "k8s.pod.label.app"),
    (Text::ServiceAnnotation, "k8s.pod.annotation.resource.opentelemetry.io/service.name"),
];

/// The fields of [`ATTRIBUTES`] that give a record a service.
const NAMING: [Text; 7] = [
    Text::Pod,
    Text::Container,
    Text::Job,
    Text::CanonicalLabel,
    Text::NameLabel,
    Text::AppLabel,
    Text::ServiceAnnotation,
];

/// The attributes that name the workload of a pod.
const WORKLOAD_KEYS: [&str; 4] =
    ["k8s.deployment.name", "k8s.cronjob.name", "k8s.daemonset.name", "k8s.statefulset.name"];

/// False for a line that certainly adds nothing to its resource.
pub fn may_name_resource(line: &str) -> bool {
    line.contains("service") || line.contains("kubernetes")
}

/// Whether a line can add this attribute to its resource.
pub fn is_resource_key_of_lines(key: &str) -> bool {
    key == SERVICE_NAME || WORKLOAD_KEYS.contains(&key) || ATTRIBUTES.iter().any(|(_, known)| *known == key)
}

/// The streams that were added to a request.
#[derive(Debug, Default)]
pub(crate) struct Resources {
    /// The resulting stream, by the stream that was sent, the service and the values of [`ATTRIBUTES`].
    known: BTreeMap<Box<[u8]>, u32>,
    key: Vec<u8>,
    /// The last sent stream that was examined, and whether it names a service. A stream's records are adjacent.
    last_named: Option<(u32, bool)>,
}

impl Resources {
    /// The stream of a record that was sent in stream `sent`. At a limit it stays there.
    pub(crate) fn stream(
        &mut self,
        texts: &Texts,
        sent: u32,
        streams: &mut Vec<Stream>,
        allowance: &mut Allowance,
    ) -> u32 {
        let service = self.service_for(texts, sent, streams);
        if service.is_empty() && ATTRIBUTES.iter().all(|(text, _)| texts.get(*text).is_empty()) {
            return sent;
        }
        self.key.clear();
        self.key.extend(sent.to_le_bytes());
        for value in ATTRIBUTES.iter().map(|(text, _)| texts.get(*text)).chain([service]) {
            self.key.extend(value.as_bytes());
            // No UTF-8 text has this byte.
            self.key.push(0xff);
        }
        if let Some(known) = self.known.get(&*self.key) {
            return *known;
        }
        let Some(stream) = streams.get(sent as usize) else {
            return sent;
        };
        if self.known.len() >= LINE_STREAMS_MAX {
            return sent;
        }
        let added = missing(texts, service, stream);
        let mut number = sent;
        if !added.is_empty() && allowance.take(charged_bytes(stream) + attributes_bytes(&added)) {
            let mut stream = stream.clone();
            if added.iter().any(|(key, _)| **key == *SERVICE_NAME) {
                stream.resource.retain(|(key, _)| **key != *SERVICE_NAME);
            }
            stream.resource.extend(added);
            number = u32::try_from(streams.len()).expect("envelopes and added streams are limited");
            streams.push(stream);
        }
        self.known.insert(self.key.as_slice().into(), number);
        number
    }

    /// The line's `service.name`; empty if it does not count.
    fn service_for<'t>(&mut self, texts: &'t Texts, sent: u32, streams: &[Stream]) -> &'t str {
        let service = texts.get(Text::Service);
        if is_placeholder_service(service) || texts.is_of_kong {
            return "";
        }
        if texts.is_ecs {
            return service;
        }
        let is_named = match self.last_named {
            Some((stream, is_named)) if stream == sent => is_named,
            _ => streams.get(sent as usize).and_then(Stream::service).is_some(),
        };
        self.last_named = Some((sent, is_named));
        if is_named || NAMING.iter().any(|text| !texts.get(*text).is_empty()) { "" } else { service }
    }

    /// Removes the streams that have lost all their records.
    pub(crate) fn remove_unused(self, batch: &mut DecodedRecords) {
        if self.known.is_empty() {
            return;
        }
        let mut old: Vec<(Option<Stream>, u32)> = batch.streams.drain(..).map(|stream| (Some(stream), 0)).collect();
        for index in &mut batch.stream {
            let Some((stream, number)) = old.get_mut(*index as usize) else { continue };
            if let Some(stream) = stream.take() {
                *number = u32::try_from(batch.streams.len()).expect("there are no more streams than before");
                batch.streams.push(stream);
            }
            *index = *number;
        }
    }
}

/// The attributes that the line has and the resource lacks.
fn missing(texts: &Texts, service: &str, stream: &Stream) -> Attributes {
    // A resource that names a pod may name another one.
    let workload = if has_attribute(stream, "k8s.pod.name") { None } else { workload(texts) };
    let of_pod = ATTRIBUTES.iter().map(|(text, key)| (*key, texts.get(*text)));
    let all = [(SERVICE_NAME, service)].into_iter().chain(of_pod).chain(workload);
    all.filter(|(key, value)| !value.is_empty() && !has_attribute(stream, key))
        .map(|(key, value)| (key.into(), Value::Str(value.into())))
        .collect()
}

/// Whether the resource has an attribute. A placeholder for the service name does not count.
fn has_attribute(stream: &Stream, wanted: &str) -> bool {
    stream.resource.iter().any(|(key, value)| **key == *wanted && !(wanted == SERVICE_NAME && is_placeholder(value)))
}

/// Whether a value is a service name that stands for no name.
fn is_placeholder(value: &Value) -> bool {
    matches!(value, Value::Str(name) if is_placeholder_service(name))
}

/// The attribute and the name of the workload that made a pod.
fn workload(texts: &Texts) -> Option<(&'static str, &str)> {
    let job = texts.get(Text::Job);
    if job.is_empty() {
        let template_hash = Some(texts.get(Text::TemplateHash)).filter(|hash| !hash.is_empty());
        return pod_name::workload(texts.get(Text::Pod), template_hash);
    }
    // A CronJob appends the minutes since 1970.
    let (name, minutes) = job.rsplit_once('-')?;
    (minutes.len() == 8 && minutes.bytes().all(|byte| byte.is_ascii_digit())).then_some(("k8s.cronjob.name", name))
}

/// The memory of a stream at validation's prices.
pub(crate) fn charged_bytes(stream: &Stream) -> u64 {
    let texts = [&stream.resource_schema_url, &stream.scope_name, &stream.scope_version, &stream.scope_schema_url];
    let entity_texts = stream.entity_refs.iter().flat_map(|entity| {
        [&entity.schema_url, &entity.entity_type].into_iter().chain(&entity.id_keys).chain(&entity.description_keys)
    });
    let entities: u64 =
        entity_texts.filter(|text| !text.is_empty()).map(|text| NODE_CHARGE_BYTES + text.len() as u64).sum();
    STREAM_CHARGE_BYTES
        + texts.iter().map(|text| text.len() as u64).sum::<u64>()
        + entities
        + stream.entity_refs.len() as u64 * NODE_CHARGE_BYTES
        + attributes_bytes(&stream.resource)
        + attributes_bytes(&stream.scope)
}

fn attributes_bytes(attributes: &Attributes) -> u64 {
    attributes.iter().map(|(key, value)| key.len() as u64 + value_bytes(value)).sum()
}

fn value_bytes(value: &Value) -> u64 {
    NODE_CHARGE_BYTES
        + match value {
            Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) => 0,
            Value::Str(text) => text.len() as u64,
            Value::Bytes(bytes) => bytes.len() as u64,
            Value::Array(values) => values.iter().map(value_bytes).sum(),
            Value::Map(entries) => attributes_bytes(entries),
        }
}
