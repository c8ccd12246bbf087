//! Deletes the objects that the state in force does not name.
//!
//! Lists only suggest what to delete, so they also find what a crash has left. An object is deleted when this run has seen it
//! unnamed for `delete_after`, and has created a log object since it first saw it: it cannot belong to a successor then.

use super::{PublishError, SharedState};
use crate::format::{State, StateName};
use crate::keys::{self, Section, part_file_name, side_file_name};
use crate::limits::{CLEAN_UP_INTERVAL_MAX, SILENT_AFTER};
use bucket::Key;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What one run knows of unnamed objects.
#[derive(Default)]
pub(super) struct CleanUp {
    /// When each was first seen unnamed.
    unnamed: BTreeMap<(Section, String), Duration>,
    due_at: Duration,
}

impl CleanUp {
    pub(super) fn is_due(&self, shared: &SharedState) -> bool {
        shared.data.clock.monotonic() >= self.due_at
    }

    /// Lists the folder and notes what is unnamed. Returns the names of all files.
    pub(super) async fn list(
        &mut self,
        shared: &SharedState,
        name: StateName,
        state: &State,
    ) -> Result<BTreeSet<String>, PublishError> {
        let named_files = named_files(shared, state);
        let mut files = BTreeSet::new();
        let mut unnamed = BTreeMap::new();
        for section in Section::ALL {
            let listed = shared.bucket.list(&shared.folder.section(section)).await?;
            let now = shared.data.clock.monotonic();
            for object in listed {
                let number = keys::number_from_name(&object.name);
                let is_unnamed = match section {
                    Section::State => keys::parse_state_name(&object.name)
                        .is_some_and(|other| other != name && other.number <= name.number),
                    Section::Log => number.is_some_and(|log| log < state.first_log && !state.fences.contains(&log)),
                    Section::Files => {
                        files.insert(object.name.clone());
                        !named_files.contains(&object.name)
                    }
                };
                if is_unnamed {
                    let key = (section, object.name);
                    let since = self.unnamed.get(&key).copied().unwrap_or(now);
                    unnamed.insert(key, since);
                }
            }
        }
        self.unnamed = unnamed;
        self.due_at = shared.data.clock.monotonic() + CLEAN_UP_INTERVAL_MAX.min(shared.settings.delete_after / 2);
        Ok(files)
    }

    /// Deletes what the last list found unnamed for long enough, and removes those files from `uploaded`.
    pub(super) async fn delete(
        &mut self,
        shared: &SharedState,
        uploaded: &mut BTreeSet<String>,
    ) -> Result<(), PublishError> {
        for section in Section::ALL {
            let now = shared.data.clock.monotonic();
            let owned_at = shared.progress().owned_at;
            if now.saturating_sub(owned_at) >= SILENT_AFTER {
                break;
            }
            let is_due =
                |since: Duration| since < owned_at && now.saturating_sub(since) >= shared.settings.delete_after;
            let mut names: Vec<&String> = Vec::new();
            for ((object_section, name), since) in &self.unnamed {
                if *object_section == section && is_due(*since) {
                    names.push(name);
                }
            }
            // Before the requests, whose outcome may stay unknown.
            for name in &names {
                uploaded.remove(*name);
            }
            let keys: Vec<Key> = names.iter().filter_map(|name| shared.folder.object(section, name)).collect();
            shared.bucket.delete(&keys).await?;
        }
        Ok(())
    }
}

/// The files of `state`, and those of the parts that the next state will name.
fn named_files(shared: &SharedState, state: &State) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for (signal, store) in shared.data.stores() {
        let published = state.store(signal);
        let local = store.manifest();
        let format = keys::part_format(signal);
        let files = published.manifest.parts().chain(local.parts()).flat_map(|part| format.remote_files(part));
        names.extend(files.map(|file| part_file_name(signal, &file)));
        names.extend(published.side_files.iter().map(|file| side_file_name(signal, file)));
    }
    names
}
