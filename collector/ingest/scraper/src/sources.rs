//! The sources of targets: the configuration, files, Kubernetes, DNS and HTTP.
//!
//! A source has groups of targets: one for each file or Kubernetes object, and otherwise a single one. It reports only the
//! groups that have changed, and in them tells the new targets from the known ones. So a change of one pod relabels that pod,
//! even in a service with a thousand.
//!
//! Start at [`Source::take_changes`].

mod files;
mod http;
mod polled;

use crate::Labels;
use crate::config::SourceSettings;
use crate::target::labels_hash;
use discovery::TargetLabels;
use discovery::kubernetes::{self, Watches};
use files::TargetFiles;
use polled::PolledTargets;
use service::reload::Settling;
use std::collections::{HashMap, HashSet};

/// A running source. Jobs with equal settings share it.
pub(crate) struct Source {
    pub(crate) settings: SourceSettings,
    feed: Feed,
    /// The hashes of the targets of each group, as they were last reported.
    reported: HashMap<String, Vec<u128>>,
}

enum Feed {
    Files(TargetFiles),
    Kubernetes(kubernetes::Source),
    Polled(PolledTargets),
}

/// All targets that a group has now.
pub(crate) struct GroupChange {
    pub(crate) key: String,
    pub(crate) targets: Vec<GroupMember>,
}

pub(crate) struct GroupMember {
    /// The hash of its labels.
    pub(crate) hash: u128,
    /// `None` if the group had this target before.
    pub(crate) new_labels: Option<Labels>,
}

impl Source {
    /// Starts its tasks on the runtime of the caller. They end when it is dropped.
    pub(crate) fn start(settings: SourceSettings, watches: &mut Watches) -> Source {
        let feed = match &settings {
            SourceSettings::Static(targets) => Feed::Polled(PolledTargets::fixed(targets.clone())),
            SourceSettings::Files(pattern) => Feed::Files(TargetFiles::new(pattern.clone())),
            SourceSettings::Kubernetes(settings) => Feed::Kubernetes(kubernetes::Source::new(settings, watches)),
            SourceSettings::Dns { query, interval } => Feed::Polled(PolledTargets::from_dns(query.clone(), *interval)),
            SourceSettings::Http(settings) => Feed::Polled(PolledTargets::from_http(settings.clone())),
        };
        Source { settings, feed, reported: HashMap::new() }
    }

    /// Calls `each` for the groups that have changed since the last call.
    pub(crate) fn take_changes(&mut self, settling: Settling, each: &mut dyn FnMut(&GroupChange)) {
        let reported = &mut self.reported;
        let mut report = |key: String, targets: Vec<TargetLabels>| {
            if let Some(change) = compare(reported, key, targets) {
                each(&change);
            }
        };
        match &mut self.feed {
            Feed::Files(files) => files.take_changes(settling, &mut report),
            Feed::Kubernetes(source) => source.take_changes(&mut report),
            Feed::Polled(polled) => polled.take_changes(&mut report),
        }
    }

    /// Makes the next call of [`Source::take_changes`] report all targets as new.
    pub(crate) fn rewind(&mut self) {
        self.reported.clear();
        match &mut self.feed {
            Feed::Files(files) => files.rewind(),
            Feed::Kubernetes(source) => source.rewind(),
            Feed::Polled(polled) => polled.rewind(),
        }
    }

    /// True while it waits for its first response.
    pub(crate) fn is_starting(&self) -> bool {
        match &self.feed {
            Feed::Files(_) => false,
            Feed::Kubernetes(source) => source.is_starting(),
            Feed::Polled(polled) => polled.is_starting(),
        }
    }

    /// Why its targets may be out of date.
    pub(crate) fn problems(&self) -> Vec<String> {
        match &self.feed {
            Feed::Files(files) => files.problems(),
            Feed::Kubernetes(source) => source.problems(),
            Feed::Polled(polled) => polled.problem().into_iter().collect(),
        }
    }
}

/// Compares a group with what was reported of it, and records it. `None` if nothing has changed.
fn compare(reported: &mut HashMap<String, Vec<u128>>, key: String, targets: Vec<TargetLabels>) -> Option<GroupChange> {
    let earlier = reported.remove(&key).unwrap_or_default();
    let known: HashSet<u128> = earlier.iter().copied().collect();
    let mut members = Vec::with_capacity(targets.len());
    for labels in targets {
        let hash = labels_hash(labels.iter().map(|(name, value)| (name, value)));
        let new_labels = if known.contains(&hash) { None } else { Some(labels.into_iter().collect()) };
        members.push(GroupMember { hash, new_labels });
    }
    let hashes: Vec<u128> = members.iter().map(|member| member.hash).collect();
    let has_changed = hashes != earlier;
    if !hashes.is_empty() {
        reported.insert(key.clone(), hashes);
    }
    has_changed.then_some(GroupChange { key, targets: members })
}
