//! The file `version`, which says what version of Outrigger has last run on a service's data.
//!
//! Every stored file has a format version of its own. But a service starts without some files that it cannot read, such as the
//! states of alerts, and then replaces them. This file stops an older program before it opens anything.
//!
//! Always true:
//! - each service has the file in its own directory, so three processes that share a data directory are upgraded one by one;
//! - a missing or damaged file never stops a start, and neither does a full disk.
//!
//! The format is in docs/formats/state-file.md, the promises in docs/operations/upgrading.md. Start at [`refuse_newer`].

use super::services::ServiceSelection;
use crate::failure::Failure;
use basics::{Disk, StateError, StateFormat, StateLayout, error_chain};
use std::path::{Path, PathBuf};

const FILE_NAME: &str = "version";
const FORMAT: StateFormat =
    StateFormat { magic: *b"OTRVERSN", version: 1, bytes_max: 256, layout: StateLayout::Single };

/// Whether data of a later patch release may be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Downgrade {
    Refused,
    Allowed,
}

/// The three numbers of a version. A pre-release counts as the release that it leads to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    major: u32,
    minor: u32,
    patch: u32,
}

impl Version {
    fn parse(text: &str) -> Option<Version> {
        let mut numbers = text.split(['-', '+']).next()?.split('.').map(|number| number.parse().ok());
        let version = Version { major: numbers.next()??, minor: numbers.next()??, patch: numbers.next()?? };
        numbers.next().is_none().then_some(version)
    }
}

impl std::fmt::Display for Version {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{}.{}.{}", self.major, self.minor, self.patch)
    }
}

/// The directories in which the chosen services keep their data.
pub(crate) fn directories(data_dir: &Path, chosen: ServiceSelection) -> Vec<PathBuf> {
    let all = [
        (chosen.collector, data_dir.to_owned()),
        (chosen.cache_proxy, data_dir.join("cache")),
        (chosen.queue_bridge, data_dir.join("queue")),
    ];
    all.into_iter().filter_map(|(is_chosen, dir)| is_chosen.then_some(dir)).collect()
}

/// Fails if a version later than `running` has run on one of the directories. Changes nothing.
pub(crate) fn refuse_newer(
    disk: &dyn Disk,
    dirs: &[PathBuf],
    running: &str,
    downgrade: Downgrade,
) -> Result<(), Failure> {
    let Some(running) = Version::parse(running) else { return Ok(()) };
    for dir in dirs {
        let found = match FORMAT.read(disk, &dir.join(FILE_NAME)) {
            Ok(Some(text)) => str::from_utf8(&text).ok().and_then(Version::parse),
            Err(StateError::OtherVersion { .. }) => return Err(refusal(dir, "a later version", running, "")),
            // The service reports a failing disk better, and the other files have their own versions.
            Ok(None) | Err(StateError::Disk { .. } | StateError::Damaged { .. }) => None,
        };
        let Some(found) = found.filter(|found| *found > running) else { continue };
        let has_same_formats = (found.major, found.minor) == (running.major, running.minor);
        let also = match (has_same_formats, downgrade) {
            (true, Downgrade::Allowed) => continue,
            (true, Downgrade::Refused) => {
                "; both use the same formats, so it is also safe to start with --allow-downgrade"
            }
            (false, _) => "",
        };
        return Err(refusal(dir, &format!("version {found}"), running, also));
    }
    Ok(())
}

fn refusal(dir: &Path, found: &str, running: Version, also: &str) -> Failure {
    Failure::invalid(format!(
        "the data in {} was written by {found} of Outrigger, and this is {running}; use that version, or a backup from before the \
         upgrade{also}",
        dir.display()
    ))
}

/// Notes that `running` runs on the directories, which the caller has locked.
pub(crate) fn record(disk: &dyn Disk, dirs: &[PathBuf], running: &str) {
    // A queue-bridge on a broker has no directory.
    for dir in dirs.iter().filter(|dir| dir.is_dir()) {
        let path = dir.join(FILE_NAME);
        if FORMAT.read(disk, &path).is_ok_and(|found| found.as_deref() == Some(running.as_bytes())) {
            continue;
        }
        if let Err(error) = FORMAT.write(disk, &path, &[running.as_bytes()]) {
            tracing::warn!(error = error_chain(&error), "cannot record the version; will retry at the next start");
        }
    }
}

/// Gives a backup the version of the directory that it was made from.
pub(crate) fn copy(disk: &dyn Disk, from: &Path, to: &Path) -> Result<(), StateError> {
    match FORMAT.read(disk, &from.join(FILE_NAME))? {
        Some(version) => FORMAT.write(disk, &to.join(FILE_NAME), &[&version]),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;
