//! Finds the targets of all jobs, and notices when their files change.

use crate::Labels;
use crate::config::{self, Group, Jobs};
use crate::limits::TARGETS_MAX;
use crate::secrets::{Hide, hide_in_address};
use crate::target::Target;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::SystemTime;

/// The label of the second and later targets whose other labels are equal without their secrets.
const NUMBER_LABEL: &str = "outrigger_target";

/// The files as they were last read.
pub(crate) struct Discovery {
    files: Vec<PathBuf>,
    /// The last configuration without errors.
    jobs: Jobs,
    /// The last contents without errors of each file of targets.
    groups: BTreeMap<PathBuf, Vec<Group>>,
    stamps: Option<Vec<Stamp>>,
}

/// A file with its length and the time of its last change.
type Stamp = (PathBuf, Option<(u64, SystemTime)>);

#[derive(Debug, Default)]
pub(crate) struct DiscoveredTargets {
    pub(crate) targets: Vec<Target>,
    pub(crate) errors: Vec<String>,
}

impl Discovery {
    pub(crate) fn new(files: Vec<PathBuf>) -> Discovery {
        Discovery { files, jobs: Jobs::default(), groups: BTreeMap::new(), stamps: None }
    }

    /// All targets, if a file has changed since the last call.
    pub(crate) fn changes(&mut self) -> Option<DiscoveredTargets> {
        // Taken first, so that a file that changes while it is read is read again.
        let stamps = Some(self.stamps());
        if stamps == self.stamps {
            return None;
        }
        self.stamps = stamps;
        let mut found = DiscoveredTargets::default();
        match config::load(&self.files) {
            Ok(jobs) => self.jobs = jobs,
            Err(config::ConfigError { problems: errors }) => found.errors = errors,
        }
        let mut earlier = std::mem::take(&mut self.groups);
        let patterns = self.jobs.jobs.iter().flat_map(|job| &job.files);
        let paths = patterns.flat_map(|pattern| config::matching(pattern));
        for path in paths {
            self.groups.entry(path).or_insert_with_key(|path| {
                let groups = config::load_groups(path).inspect_err(|error| found.errors.push(error.clone()));
                groups.unwrap_or_else(|_| earlier.remove(path).unwrap_or_default())
            });
        }
        self.add_targets(&mut found);
        Some(found)
    }

    fn add_targets(&self, found: &mut DiscoveredTargets) {
        let mut known = BTreeSet::new();
        let mut hidden_counts = BTreeMap::new();
        for job in &self.jobs.jobs {
            let paths: Vec<_> = job.files.iter().flat_map(|pattern| config::matching(pattern)).collect();
            let of_files = paths
                .iter()
                .flat_map(|path| self.groups.get(path).into_iter().flatten().map(move |group| (group, Some(path))));
            for (group, path) in job.groups.iter().map(|group| (group, None)).chain(of_files) {
                for address in &group.addresses {
                    let mut labels = group.labels.clone();
                    labels.insert("__address__".to_owned(), address.clone());
                    labels.extend(path.map(|path| ("__meta_filepath".to_owned(), path.display().to_string())));
                    match Target::new(job.settings.clone(), labels) {
                        Ok(Some(mut target)) if known.insert(target.identity()) => {
                            number_if_alike(&mut target, &mut hidden_counts);
                            found.targets.push(target);
                        }
                        Ok(_) => {}
                        Err(error) => {
                            let address = hide_in_address(address, Hide::All);
                            found.errors.push(format!("job {:?}, target {address:?}: {error}", job.settings.name))
                        }
                    }
                    if found.targets.len() + found.errors.len() > TARGETS_MAX {
                        found.targets.truncate(TARGETS_MAX);
                        return found.errors.push(format!("only the first {TARGETS_MAX} targets are scraped"));
                    }
                }
            }
        }
    }

    fn stamps(&self) -> Vec<Stamp> {
        let patterns = self.jobs.included.iter().chain(self.jobs.jobs.iter().flat_map(|job| &job.files));
        let paths = self.files.iter().cloned().chain(patterns.flat_map(|pattern| config::matching(pattern)));
        paths
            .map(|path| {
                let state = std::fs::metadata(&path).and_then(|file| Ok((file.len(), file.modified()?)));
                (path, state.ok())
            })
            .collect()
    }
}

/// Keeps the series of targets apart whose labels differed only in a secret. `counts` has the targets so far by their labels.
fn number_if_alike(target: &mut Target, counts: &mut BTreeMap<Labels, usize>) {
    if !target.has_hidden_labels {
        return;
    }
    let count = counts.entry(target.labels.clone()).or_default();
    *count += 1;
    if *count > 1 {
        target.labels.insert(NUMBER_LABEL.to_owned(), count.to_string());
    }
}

#[cfg(test)]
mod tests;
