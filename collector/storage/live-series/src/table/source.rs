//! A sender of series, which Prometheus calls a target.

use crate::labels::{Labels, value_text};
use crate::limits::{NAME_CHARGE_BYTES, RESOURCE_LABELS_MAX};
use crate::numbers;
use basics::Timestamp;
use model::Stream;

/// A resource under the names that Prometheus gives it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Source {
    /// `instance` and `job`, as far as they are known.
    pub(crate) labels: Box<str>,
    /// All other attributes of the resource.
    pub(crate) info: Box<str>,
    /// When it last sent anything.
    pub(crate) seen: Timestamp,
    /// The history has a `target_info` with `info`.
    pub(crate) is_recorded: bool,
    /// The earlier `info` whose series in the history has not ended yet; empty for none.
    pub(crate) replaced: Box<str>,
}

impl Source {
    /// The source of a stream. The attributes that make `job` and `instance` stay in its info if they are `promoted`.
    pub(crate) fn of(stream: &Stream, promoted: &[Box<str>], seen: Timestamp) -> Source {
        let text =
            |key: &str| stream.resource.iter().find(|(name, _)| &**name == key).map(|(_, value)| value_text(value));
        let mut labels = Labels::default();
        let sent = text("service.name").filter(|service| !service.is_empty());
        // The name of a workload is unique only within its namespace.
        let workload = stream.service().filter(|name| sent.as_deref() != Some(name));
        let namespace = text("service.namespace").filter(|space| !space.is_empty());
        let namespace = namespace.as_deref().or(workload.and(stream.resource_text("k8s.namespace.name")));
        if let Some(service) = workload.or(sent.as_deref()) {
            labels.add("job", namespace.map_or_else(|| service.to_owned(), |space| format!("{space}/{service}")));
        }
        let instance = text("service.instance.id").filter(|id| !id.is_empty()).or_else(|| {
            // Two processes without an id of their own are told apart by where they run. An agent on a node sends
            // the node's name as the host of all its pods.
            let host = text("k8s.pod.name").or_else(|| text("host.name"))?;
            Some(text("process.pid").map_or_else(|| host.clone(), |process| format!("{host}:{process}")))
        });
        instance.into_iter().for_each(|instance| labels.add("instance", instance));
        let mut info = Labels::default();
        for (key, value) in &stream.resource {
            let is_own = matches!(&**key, "service.name" | "service.namespace" | "service.instance.id");
            if (!is_own || promoted.contains(key)) && info.len() < RESOURCE_LABELS_MAX {
                info.add(key, value_text(value));
            }
        }
        let labels = labels.into_text();
        let info = info.without(|name| matches!(name, "job" | "instance")).into_text();
        Source::new(labels, info, seen)
    }

    /// A source that the history does not have yet.
    pub(crate) fn new(labels: Box<str>, info: Box<str>, seen: Timestamp) -> Source {
        Source { labels, info, seen, is_recorded: false, replaced: Box::default() }
    }

    /// Takes what the same job and instance says now.
    pub(crate) fn update(&mut self, new: Source) {
        self.seen = new.seen;
        if self.info != new.info {
            let old = std::mem::replace(&mut self.info, new.info);
            if std::mem::take(&mut self.is_recorded) {
                self.replaced = old;
            }
        }
    }

    /// Memory that it takes.
    pub(crate) fn bytes(&self) -> u64 {
        NAME_CHARGE_BYTES + 2 * self.labels.len() as u64 + (self.info.len() + self.replaced.len()) as u64
    }
}

/// What tells series of two scopes apart.
pub(crate) fn scope_labels(stream: &Stream) -> Vec<(Box<str>, Box<str>)> {
    let named = [("otel.scope.name", &stream.scope_name), ("otel.scope.version", &stream.scope_version)];
    let mut labels: Vec<(Box<str>, Box<str>)> = named
        .into_iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(key, value)| (key.into(), value.clone()))
        .collect();
    for (key, value) in &stream.scope {
        labels.push((format!("otel.scope.{key}").into(), value_text(value).into()));
    }
    labels
}

/// The attributes of the resource that the operator chose as labels of each series.
pub(crate) fn promoted_labels(stream: &Stream, promoted: &[Box<str>]) -> Vec<(Box<str>, Box<str>)> {
    let chosen = stream.resource.iter().filter(|(key, _)| promoted.contains(key));
    chosen.map(|(key, value)| (key.clone(), value_text(value).into())).collect()
}

/// All that a series takes from its stream, as bytes to hash.
pub(crate) fn form(stream: &Stream) -> Vec<u8> {
    let mut form = String::new();
    for attributes in [&stream.resource, &stream.scope] {
        numbers::push(&mut form, attributes.len());
        for (key, value) in attributes {
            numbers::push(&mut form, format_args!("{} {key}", key.len()));
            value.write_text_form(&mut form);
            form.push('\0');
        }
    }
    numbers::push(&mut form, format_args!("{} {}{}", stream.scope_name.len(), stream.scope_name, stream.scope_version));
    form.into_bytes()
}
