//! Writes a pattern for the names of some pods and of those that will replace them. Saved queries need it to outlast a rollout.
//!
//! Always true: the pattern matches the given pods. A part of a name that no controller could have generated stays as it is.
//!
//! Start at [`successors_pattern`].

use crate::charts::escape;
use crate::owners::{POD_NAME_BYTES_MAX, POD_PREFIX_BYTES_MAX};
use log_parser::pod_name;
use std::collections::BTreeSet;

/// The characters of a generated suffix. It has no vowels, so it cannot be a word of another workload's name.
const SUFFIX_CHARACTERS: &str = "bcdfghjklmnpqrstvwxz2456789";
const SUFFIX_BYTES: usize = 5;

/// A regular expression for the whole names of all pods of the same workloads as these.
///
/// Each item is the name of a pod, and that of its workload. If the workload is unknown, it is derived from the pod's name.
pub fn successors_pattern<'a>(pods: impl Iterator<Item = (&'a str, Option<&'a str>)>) -> String {
    let mut patterns = BTreeSet::new();
    for (pod, workload) in pods {
        patterns.insert(pod_pattern(pod, workload.unwrap_or_else(|| pod_name::workload_of_pod(pod))));
    }
    Vec::from_iter(patterns).join("|")
}

fn pod_pattern(pod: &str, workload: &str) -> String {
    let prefix = format!("{workload}-");
    // Kubernetes cuts a long name to leave room for the suffix, so it may lack a part of its hash or of the workload's name.
    if pod.len() == POD_NAME_BYTES_MAX
        && let Some(kept) = prefix.get(..prefix.len().min(POD_PREFIX_BYTES_MAX))
        && pod.starts_with(kept)
    {
        return format!("{}.{{{}}}", escape(kept), POD_NAME_BYTES_MAX - kept.len());
    }
    let Some(generated) = pod.strip_prefix(&prefix) else { return escape(pod) };
    let parts: Vec<String> = generated.split('-').map(part_pattern).collect();
    escape(&prefix) + &parts.join("-")
}

/// The pattern for a random suffix, the hash of a template, the start of a CronJob's run, or an ordinal.
fn part_pattern(part: &str) -> String {
    if part.len() == SUFFIX_BYTES && part.chars().all(|character| SUFFIX_CHARACTERS.contains(character)) {
        "[2-9b-df-hj-np-tv-xz]{5}".to_owned()
    } else if (6..=10).contains(&part.len()) && part.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f')) {
        "[0-9a-f]{6,10}".to_owned()
    } else if !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()) {
        "[0-9]+".to_owned()
    } else {
        escape(part)
    }
}

#[cfg(test)]
mod tests;
