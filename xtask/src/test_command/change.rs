//! Ranks the suites that a change affects, the closest first.

use super::Request;
use crate::failure::Failure;
use crate::inputs::{Distance, Inputs, Sources};
use crate::suites::{SUITES, Suite, Tier};
use crate::{files, stage};

/// The suites that `--changed` adds to those that the request chooses anyway.
pub(super) fn affected_suites(request: &Request, sources: &Sources) -> Result<Vec<&'static Suite>, Failure> {
    let Some(commit) = &request.changed_since else { return Ok(Vec::new()) };
    let chosen = request.chosen();
    let mut ranked = rank(&changed_files(commit)?, &candidates(sources), sources);
    ranked.retain(|suite| chosen.iter().all(|other| other.name != suite.name));
    Ok(ranked)
}

/// The suites that a change can call for, with their inputs.
fn candidates(sources: &Sources) -> Vec<(&'static Suite, Inputs)> {
    let suites = SUITES.iter().filter(|suite| suite.tier != Tier::Nightly);
    suites.map(|suite| (suite, sources.inputs(suite))).collect()
}

/// Orders the affected suites by the distance of the closest changed file. Among equals, the suite with more changed files
/// at that distance comes first, and then the cheaper one.
fn rank(changed: &[String], candidates: &[(&'static Suite, Inputs)], sources: &Sources) -> Vec<&'static Suite> {
    let mut affected = Vec::new();
    for &(suite, ref inputs) in candidates {
        let distances: Vec<_> = changed.iter().filter_map(|path| distance(path, inputs, sources)).collect();
        let Some(closest) = distances.iter().min() else { continue };
        let file_count = distances.iter().filter(|distance| *distance == closest).count();
        affected.push(((*closest, std::cmp::Reverse(file_count), suite.budget), suite));
    }
    affected.sort_by_key(|(key, _)| *key);
    affected.into_iter().map(|(_, suite)| suite).collect()
}

fn distance(path: &str, inputs: &Inputs, sources: &Sources) -> Option<Distance> {
    if sources.contains(path) { inputs.distance(path) } else { inputs.distance_of_deleted(path) }
}

/// The files that differ from a commit, and those that git does not track yet.
fn changed_files(commit: &str) -> Result<Vec<String>, Failure> {
    let changed =
        files::output(&mut stage::program("git", &["diff", "--name-only", "--no-renames", "-z", commit, "--"]))?;
    let untracked = files::output(&mut stage::program("git", &["ls-files", "--others", "--exclude-standard", "-z"]))?;
    Ok(changed.split_terminator('\0').chain(untracked.split_terminator('\0')).map(str::to_string).collect())
}

#[cfg(test)]
mod tests;
