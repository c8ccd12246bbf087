//! The deployment environments that have sent records, and the services in each.
//!
//! Start at [`Environments::of`].

use crate::findings::query_text::equals;
use executor::QueryGuard;
use model::{ENVIRONMENT_KEYS, Environment, TimeRange, UNNAMED_SERVICE};
use record_store::Snapshot;
use std::collections::{BTreeMap, BTreeSet};

/// Most environments that are told apart. The records of further ones are found only without an environment.
const ENVIRONMENTS_MAX: usize = 50;
/// The names of an environment that serves users, in lower case. Its name may go on, as in `prod-eu`.
const PRODUCTION: [&str; 3] = ["prod", "prd", "live"];

/// The environments of a time.
#[derive(Debug, Default)]
pub struct Environments(pub BTreeMap<Environment, EnvironmentSenders>);

/// The senders of one environment.
#[derive(Debug, Default)]
pub struct EnvironmentSenders {
    /// The names of its services, apart from those that only proxies report.
    pub services: BTreeSet<Box<str>>,
    /// Which of [`ENVIRONMENT_KEYS`] they use.
    uses_key: [bool; 2],
}

impl Environments {
    /// Those of the parts and batches that overlap a range, so also some that have sent only shortly before or after it.
    pub fn of(snapshots: [&Snapshot; 2], range: TimeRange, guard: &QueryGuard) -> Environments {
        let mut all: Vec<(Box<str>, EnvironmentSenders)> = Vec::new();
        for snapshot in snapshots {
            crate::for_each_stream(&snapshot.in_environment(None), range, guard, &mut |stream| {
                let (name, service) = (stream.environment(), stream.service().unwrap_or(UNNAMED_SERVICE));
                let place = all.iter().position(|(known, _)| **known == *name).unwrap_or(all.len());
                if place == all.len() && place < ENVIRONMENTS_MAX {
                    all.push((name.into(), EnvironmentSenders::default()));
                }
                let Some((_, senders)) = all.get_mut(place) else { return };
                if let Some(key) = ENVIRONMENT_KEYS.iter().position(|key| stream.resource_text(key).is_some()) {
                    senders.uses_key[key] = true;
                }
                if !senders.services.contains(service) && stream.proxy().is_none() {
                    senders.services.insert(service.into());
                }
            });
        }
        Environments(all.into_iter().map(|(name, senders)| (Environment(name), senders)).collect())
    }

    /// The environments in which a service runs.
    pub fn of_service<'a>(&'a self, label: &'a str) -> impl Iterator<Item = &'a Environment> {
        // A label is a name, which may have dots itself, followed by namespaces.
        let names = move || label.match_indices('.').map(move |(at, _)| &label[..at]).chain([label]);
        let own = self.0.iter().filter(move |(_, senders)| names().any(|name| senders.services.contains(name)));
        own.map(|(environment, _)| environment)
    }

    /// Whether some service runs in several of them, so that its figures mix them.
    ///
    /// A service that has only begun to state its environment looks the same until its earlier records leave the range.
    pub fn are_mixed(&self) -> bool {
        let mut seen = BTreeSet::new();
        self.0.values().flat_map(|senders| &senders.services).any(|service| !seen.insert(service))
    }

    /// The one to show first: production, else the senders without an environment, else the largest.
    pub fn primary(&self) -> Option<&Environment> {
        let rank = |(Environment(name), senders): &(&Environment, &EnvironmentSenders)| {
            let is_production = PRODUCTION.iter().any(|start| name.to_ascii_lowercase().starts_with(start));
            (is_production, **name == *Environment::NONE && !senders.services.is_empty(), senders.services.len())
        };
        self.0.iter().rev().max_by_key(rank).map(|(environment, _)| environment)
    }

    /// The condition for the records of an environment, in the search language.
    pub fn query_of(&self, environment: &Environment) -> String {
        let [current, former] = ENVIRONMENT_KEYS.map(|key| equals(key, &environment.0));
        match self.0.get(environment).map_or([true; 2], |senders| senders.uses_key) {
            _ if *environment.0 == *Environment::NONE => ENVIRONMENT_KEYS.map(|key| format!("NOT {key}:*")).join(" "),
            [true, false] => current,
            [false, true] => former,
            [true, true] | [false, false] => format!("({current} OR {former})"),
        }
    }
}
