//! Finds the targets of all jobs, and notices when the configuration or a source changes.
//!
//! It has a thread and a runtime of its own, because listing and relabelling a large cluster takes seconds. Sources collect
//! their changes between two rounds, so a rollout costs one update each round however many objects it touches.
//!
//! Start at [`Finder::run`].

use crate::Labels;
use crate::config::{self, Jobs};
use crate::job_targets::{Capacity, JobTargets};
use crate::limits::{CANDIDATES_MAX, RELOAD_INTERVAL, TARGET_ERRORS_MAX, TARGETS_MAX};
use crate::shard::Shard;
use crate::sources::Source;
use crate::target::Target;
use basics::MemoryBudget;
use discovery::kubernetes::Watches;
use service::reload::{Reload, Settling};
use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::watch;

/// The label of the second and later targets whose other labels are equal without their secrets.
const NUMBER_LABEL: &str = "outrigger_target";

pub(crate) struct Finder {
    files: Vec<PathBuf>,
    shard: Shard,
    /// The version of the configuration that is in use.
    reload: Reload,
    settling: Settling,
    /// The last configuration without errors.
    config: Jobs,
    config_errors: Vec<String>,
    watches: Watches,
    sources: Vec<Source>,
    source_problems: BTreeSet<String>,
    jobs: Vec<JobTargets>,
    capacity: Capacity,
}

/// All that this collector should scrape.
#[derive(Debug, Clone, Default)]
pub(crate) struct FoundTargets {
    /// No two have the same identity.
    pub(crate) targets: Vec<Arc<Target>>,
    /// Those of the configuration, of sources and of single targets.
    pub(crate) errors: Vec<String>,
    /// How many of the errors are those of sources.
    pub(crate) failing_source_count: usize,
}

impl Finder {
    pub(crate) fn new(files: Vec<PathBuf>, shard: Shard, budget: &MemoryBudget) -> Finder {
        Finder {
            files,
            shard,
            reload: Reload::default(),
            settling: Settling::CONFIGURATION,
            config: Jobs::default(),
            config_errors: Vec::new(),
            watches: Watches::new(budget),
            sources: Vec::new(),
            source_problems: BTreeSet::new(),
            jobs: Vec::new(),
            capacity: Capacity::default(),
        }
    }

    /// Publishes the targets whenever they have changed, until the receiver is dropped.
    pub(crate) async fn run(mut self, updates: watch::Sender<FoundTargets>) {
        loop {
            if let Some(found) = self.changes() {
                updates.send_replace(found);
            }
            if tokio::time::timeout(service::timers::scaled(RELOAD_INTERVAL), updates.closed()).await.is_ok() {
                return;
            }
        }
    }

    /// All targets, if anything has changed since the last call.
    fn changes(&mut self) -> Option<FoundTargets> {
        let mut has_changed = self.reload();
        if self.capacity.has_overflowed && self.capacity.used < TARGETS_MAX {
            self.start_jobs();
        }
        for (position, source) in self.sources.iter_mut().enumerate() {
            source.take_changes(self.settling, &mut |change| {
                has_changed = true;
                for job in &mut self.jobs {
                    job.apply(position, change, self.shard, &mut self.capacity);
                }
            });
        }
        for job in self.jobs.iter_mut().filter(|job| !job.earlier.is_empty()) {
            if !job.sources.iter().any(|position| self.sources[*position].is_starting()) {
                job.earlier = Vec::new();
                has_changed = true;
            }
        }
        let problems = self.problems_with_jobs();
        has_changed |= problems != self.source_problems;
        self.source_problems = problems;
        has_changed.then(|| self.found())
    }

    /// The problems of all sources, each with the jobs that it affects.
    fn problems_with_jobs(&self) -> BTreeSet<String> {
        let mut jobs_by_problem: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
        for (position, source) in self.sources.iter().enumerate() {
            let users = self.jobs.iter().filter(|job| job.sources.contains(&position));
            for problem in source.problems() {
                jobs_by_problem.entry(problem).or_default().extend(users.clone().map(|job| &*job.settings.name));
            }
        }
        let mut problems = BTreeSet::new();
        for (problem, jobs) in jobs_by_problem {
            problems.insert(format!("{problem} (used by {})", Vec::from_iter(jobs).join(", ")));
        }
        problems
    }

    /// Reads the configuration if one of its files has changed, and returns whether one has.
    fn reload(&mut self) -> bool {
        let included: Vec<PathBuf> =
            self.config.included.iter().flat_map(|pattern| config::matching(pattern)).collect();
        let paths: Vec<&Path> = self.files.iter().chain(&included).map(PathBuf::as_path).collect();
        let Some(loaded) = self.reload.check(&paths, self.settling, || config::load(&self.files)).transpose() else {
            return false;
        };
        match loaded {
            Ok(config) => {
                self.config = config;
                self.config_errors.clear();
                self.start_jobs();
            }
            Err(error) => self.config_errors = error.problems,
        }
        true
    }

    /// Starts all jobs without targets, and rewinds their sources. Sources and watches that are still needed keep running.
    fn start_jobs(&mut self) {
        let mut unused_sources = std::mem::take(&mut self.sources);
        let earlier_jobs = std::mem::take(&mut self.jobs);
        for job in &self.config.jobs {
            let mut positions = Vec::new();
            for settings in &job.sources {
                if let Some(position) = self.sources.iter().position(|source| source.settings == *settings) {
                    positions.push(position);
                    continue;
                }
                let mut source = match unused_sources.iter().position(|source| source.settings == *settings) {
                    Some(position) => unused_sources.swap_remove(position),
                    None => Source::start(settings.clone(), &mut self.watches),
                };
                source.rewind();
                positions.push(self.sources.len());
                self.sources.push(source);
            }
            let earlier = earlier_jobs.iter().filter(|earlier| earlier.settings.name == job.settings.name);
            let earlier = earlier.flat_map(JobTargets::all).flatten().take(TARGETS_MAX).collect();
            self.jobs.push(JobTargets::new(job.settings.clone(), positions, earlier));
        }
        self.capacity = Capacity { limit: CANDIDATES_MAX, ..Capacity::default() };
    }

    fn found(&self) -> FoundTargets {
        let mut targets: Vec<Arc<Target>> = Vec::new();
        let mut positions: HashMap<u128, usize> = HashMap::new();
        let mut invalid = BTreeSet::new();
        for relabelled in self.jobs.iter().flat_map(JobTargets::all) {
            match relabelled {
                Ok(target) => match positions.entry(target.identity) {
                    Entry::Vacant(entry) => {
                        entry.insert(targets.len());
                        targets.push(target);
                    }
                    // A new pod may have the address and the labels of one that has finished.
                    Entry::Occupied(entry) if target.stage < targets[*entry.get()].stage => {
                        targets[*entry.get()] = target;
                    }
                    Entry::Occupied(_) => {}
                },
                Err(error) => {
                    invalid.insert(error);
                }
            }
        }

        let mut errors: Vec<String> = self.config_errors.iter().chain(&self.source_problems).cloned().collect();
        errors.extend(invalid.iter().take(TARGET_ERRORS_MAX).map(ToString::to_string));
        if invalid.len() > TARGET_ERRORS_MAX {
            errors.push(format!("further targets are invalid: {}", invalid.len() - TARGET_ERRORS_MAX));
        }
        if targets.len() > TARGETS_MAX || self.capacity.has_overflowed {
            // Finished pods are not scraped, so they are the first to be left out.
            targets.sort_by_key(|target| target.stage);
            targets.truncate(TARGETS_MAX);
            errors.push(format!(
                "some targets are not scraped, since a collector takes at most {TARGETS_MAX}; drop some with \
                 relabel_configs, or raise collector.scrape.shards"
            ));
        }
        number_alike(&mut targets);
        FoundTargets { targets, errors, failing_source_count: self.source_problems.len() }
    }
}

/// Keeps the series of targets apart whose labels differed only in a secret.
fn number_alike(targets: &mut [Arc<Target>]) {
    let mut counts: BTreeMap<Labels, usize> = BTreeMap::new();
    for target in targets.iter_mut().filter(|target| target.has_hidden_labels) {
        let count = counts.entry(target.labels.clone()).or_default();
        *count += 1;
        if *count > 1 {
            *target = Arc::new(target.with_label(NUMBER_LABEL, count.to_string()));
        }
    }
}

#[cfg(test)]
mod tests;
