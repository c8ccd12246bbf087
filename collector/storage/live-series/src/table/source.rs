//! A resource that sends series, and its `target_info`.
//!
//! A resource may come in several variants, which differ in attributes that are no labels. A variant with the same keys as
//! another replaces it, as after a restart. One with other keys adds to it: two receivers know different things about a container.

use super::identity::Pairs;
use crate::labels::{Labels, pairs, push_label, unescaped, value_text};
use crate::limits::{NAME_CHARGE_BYTES, RESOURCE_LABELS_MAX, STALE_AFTER, VARIANTS_MAX};
use crate::numbers;
use basics::Timestamp;
use model::Stream;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// A resource under the names that Prometheus gives it.
///
/// Series belong to the source of their job and instance that has no `identity`, so that equal labels always mean one series.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Source {
    /// `instance` and `job`, as far as they are known.
    pub(crate) labels: Box<str>,
    /// The labels that tell it from other resources of its job and instance.
    pub(crate) identity: Box<str>,
    /// All attributes of the resource besides those of `labels`.
    pub(crate) info: Box<str>,
    /// When it last sent anything.
    pub(crate) seen: Timestamp,
    /// The history has a `target_info` with `info`.
    pub(crate) is_recorded: bool,
    /// The earlier `info` whose series in the history has not ended yet; empty for none.
    pub(crate) replaced: Box<str>,
    /// It comes from a snapshot of version 4, where it stands for all resources of its job and instance.
    pub(crate) is_undivided: bool,
    /// Those of the last minutes, the oldest first.
    pub(crate) variants: Vec<Variant>,
}

/// The attributes of a resource as one sender gives them.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Variant {
    /// A hash of all keys and values.
    pub(crate) hash: u64,
    /// A hash of the keys alone.
    keys_hash: u64,
    /// Counts the variants of a tenant in the order of their arrival.
    pub(crate) ordinal: u64,
    pub(crate) info: Box<str>,
    /// When its first and its last request came in.
    pub(crate) since: Timestamp,
    seen: Timestamp,
    /// No variant with the same keys has sent since.
    is_current: bool,
}

impl Variant {
    /// The attributes that make `job` and `instance` stay in its info if they are `promoted`.
    pub(crate) fn new(stream: &Stream, promoted: &[Box<str>], ordinal: u64, seen: Timestamp) -> Variant {
        let mut info = Labels::default();
        let mut hash = 0u64;
        let mut keys_hash = 0u64;
        for (key, value) in &stream.resource {
            let value = value_text(value);
            // Sums, so that the order of the attributes does not matter.
            let key_hash = xxh3_64_with_seed(key.as_bytes(), 0);
            keys_hash = keys_hash.wrapping_add(key_hash);
            hash = hash.wrapping_add(xxh3_64_with_seed(value.as_bytes(), key_hash));
            let is_own = matches!(&**key, "service.name" | "service.namespace" | "service.instance.id");
            if (!is_own || promoted.contains(key)) && info.len() < RESOURCE_LABELS_MAX {
                info.add(key, value);
            }
        }
        let info = info.without(|name| matches!(name, "job" | "instance")).into_text();
        Variant { hash, keys_hash, ordinal, info, since: seen, seen, is_current: false }
    }
}

impl Source {
    /// A source that the history does not have yet.
    pub(crate) fn new(labels: Box<str>, identity: Box<str>, seen: Timestamp) -> Source {
        Source {
            labels,
            identity,
            info: Box::default(),
            seen,
            is_recorded: false,
            replaced: Box::default(),
            is_undivided: false,
            variants: Vec::new(),
        }
    }

    pub(crate) fn variant(&self, hash: u64) -> Option<&Variant> {
        self.variants.iter().find(|variant| variant.hash == hash)
    }

    /// Adds a variant unless it is known, and notes that it has sent.
    pub(crate) fn add_variant(&mut self, new: Variant) {
        let hash = new.hash;
        let seen = new.seen;
        if self.variant(hash).is_none() {
            // The oldest ones stay, since only a known variant shows that it takes turns with others.
            self.variants.truncate(VARIANTS_MAX - 1);
            self.variants.reserve_exact(1);
            self.variants.push(new);
        }
        self.note_sent(hash, seen);
    }

    /// Notes that a variant has sent, and updates the info. Returns false if the variant is not known.
    pub(crate) fn note_sent(&mut self, hash: u64, now: Timestamp) -> bool {
        let Some(sent) = self.variants.iter_mut().find(|variant| variant.hash == hash) else { return false };
        sent.seen = sent.seen.max(now);
        self.seen = self.seen.max(now);
        let was_current = sent.is_current;
        let keys_hash = sent.keys_hash;

        let count = self.variants.len();
        self.variants.retain(|variant| variant.seen >= now.saturating_sub(STALE_AFTER));
        if was_current && self.variants.len() == count {
            return true;
        }
        for variant in self.variants.iter_mut().filter(|variant| variant.keys_hash == keys_hash) {
            variant.is_current = variant.hash == hash;
        }
        self.replace_info(self.joined_info());
        true
    }

    /// Makes `info` the labels of its `target_info`. The history ends the earlier series when it records the new one.
    pub(crate) fn replace_info(&mut self, info: Box<str>) {
        if self.info != info {
            let old = std::mem::replace(&mut self.info, info);
            if self.is_recorded {
                self.is_recorded = false;
                self.replaced = old;
            }
        }
    }

    /// The labels of its identity and of all current variants. Where they disagree, the one that began later wins.
    fn joined_info(&self) -> Box<str> {
        let current = self.variants.iter().filter(|variant| variant.is_current);
        let mut labels: BTreeMap<&str, &str> = pairs(&self.identity).collect();
        labels.extend(current.flat_map(|variant| pairs(&variant.info)));
        let mut text = String::new();
        for (name, value) in labels {
            push_label(&mut text, name, &unescaped(value));
        }
        text.into()
    }

    /// Memory that it takes.
    pub(crate) fn bytes(&self) -> u64 {
        let variants: usize = self.variants.iter().map(|variant| size_of::<Variant>() + variant.info.len()).sum();
        let texts = 2 * (self.labels.len() + self.identity.len()) + self.info.len() + self.replaced.len();
        NAME_CHARGE_BYTES + (variants + texts) as u64
    }
}

/// What tells series of two scopes apart.
pub(crate) fn scope_labels(stream: &Stream) -> Pairs {
    let named = [("otel.scope.name", &stream.scope_name), ("otel.scope.version", &stream.scope_version)];
    let mut labels: Pairs = named
        .into_iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(key, value)| (key.into(), value.clone()))
        .collect();
    for (key, value) in &stream.scope {
        labels.push((format!("otel.scope.{key}").into(), value_text(value).into()));
    }
    labels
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
