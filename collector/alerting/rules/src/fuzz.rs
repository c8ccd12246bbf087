//! The entry point for fuzzing rule files, which any caller of the API may send.

use crate::RuleFile;
use std::time::Duration;

/// Any text is read without a panic, and each problem names the file.
pub fn rule_file(input: &[u8]) {
    let file = RuleFile::parse("r.yml", &String::from_utf8_lossy(input), Duration::from_secs(60));
    assert!(file.problems.iter().all(|problem| problem.location.starts_with("r.yml")));
    let states = file.groups.iter().flat_map(|group| &group.rules);
    for state in states {
        let Some(search) = state.rule.search() else { continue };
        drop((search.sliding_request(0), search.conditions()));
    }
}
