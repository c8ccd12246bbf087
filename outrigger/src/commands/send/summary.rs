//! What `outrigger send` tells its user: warnings as they arise, and the totals at the end.

use super::upload::UploadResult;
use crate::failure::Failure;
use crate::plural::counted;
use basics::Clock;
use collector::client::Counts;
use indicatif::{HumanCount, ProgressBar};
use service::SystemClock;
use service::escape::escaped;
use std::collections::BTreeMap;

const TOO_OLD: &str = "older than the retention period";

pub(super) struct Summary {
    progress: ProgressBar,
    counts: Counts,
    stored: u64,
    /// The OTLP requests that files had.
    requests: u64,
    /// By the collector's reason.
    rejected: BTreeMap<String, u64>,
    errors: usize,
}

impl Summary {
    pub(super) fn new(progress: ProgressBar) -> Summary {
        Summary { progress, counts: Counts::default(), stored: 0, requests: 0, rejected: BTreeMap::new(), errors: 0 }
    }

    pub(super) fn note_errors(&mut self, errors: Vec<String>) {
        self.errors += errors.len();
        for error in &errors {
            self.warn(error);
        }
    }

    pub(super) fn add(&mut self, counts: Counts, UploadResult { records, rejection, is_of_file }: UploadResult) {
        if counts.omitted_messages > 0 && self.counts.omitted_messages == 0 {
            self.warn("journalctl has omitted long messages; run it with --all");
        }
        if counts.undecodable > 0 && self.counts.undecodable == 0 {
            self.warn("some bytes are not UTF-8, and are replaced; to keep them, name the encoding, such as --encoding euc-kr");
        }
        self.counts.add(counts);
        self.requests += u64::from(is_of_file);
        self.stored += records.saturating_sub(rejection.rejected);
        // Each reason reads `2 of 9 log records rejected: REASON (…)`.
        for sentence in rejection.message.split("; ") {
            let Some((count, reason)) = sentence.split_once(" rejected: ") else { continue };
            let reason = escaped(reason.split(" (").next().unwrap_or(reason)).to_string();
            if !self.rejected.contains_key(&reason) {
                let advice = match (reason.contains(TOO_OLD), is_of_file) {
                    (false, _) => "",
                    (true, false) => "; to keep them, raise collector.logs.retention",
                    (true, true) => "; to keep them, raise the retention of their signal",
                };
                let rejected = if is_of_file { "records" } else { "lines" };
                self.warn(&format!("the collector rejects some {rejected}: {reason}{advice}"));
            }
            *self.rejected.entry(reason).or_default() +=
                count.split(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0);
        }
        self.progress.set_message(format!("{} sent", counted(HumanCount(self.stored), "record")));
    }

    /// `url` is the one that the user typed.
    pub(super) fn text(&self, url: Option<&str>) -> String {
        let Counts { lines, untimed, times, .. } = self.counts;
        let mut inputs = Vec::new();
        if lines > 0 || self.requests == 0 {
            inputs.push(counted(HumanCount(lines), "line"));
        }
        if self.requests > 0 {
            inputs.push(counted(HumanCount(self.requests), "OTLP request"));
        }
        let mut text = format!("Sent {} from {}.\n", counted(HumanCount(self.stored), "record"), inputs.join(" and "));
        text.extend(
            self.rejected.iter().map(|(reason, count)| format!("  {} rejected: {reason}\n", HumanCount(*count))),
        );
        if untimed > 0 {
            text.push_str(&format!("  {} without a timestamp got the current time\n", HumanCount(untimed)));
        }
        if let Some((oldest, newest)) = times {
            text.push_str(&format!("  the timestamps are from {oldest} to {newest}\n"));
        }
        if self.stored > 0 && lines > 0 {
            // The suggested range is rounded up, so that it includes the oldest record.
            let hours = times.map_or(0, |(oldest, _)| SystemClock::new().now().since(oldest).as_secs() / 3_600) + 1;
            let since = if hours > 48 { format!("{}d", hours.div_ceil(24)) } else { format!("{hours}h") };
            let url = url.map(|url| format!(" --url {url}")).unwrap_or_default();
            text.push_str(&format!("Search them with `outrigger logs --since {since}{url}`.\n"));
        }
        text
    }

    /// Fails if an input could not be read, or if nothing of them is stored.
    pub(super) fn outcome(&self) -> Result<(), Failure> {
        if self.errors > 0 {
            return Err(Failure::corrupt(format!("{} could not be read to the end", counted(self.errors, "input"))));
        }
        if self.stored == 0 && !self.rejected.is_empty() {
            Err(Failure::corrupt(format!("all {} were rejected", if self.requests > 0 { "records" } else { "lines" })))
        } else {
            Ok(())
        }
    }

    fn warn(&self, text: &str) {
        self.progress.suspend(|| eprintln!("warning: {text}"));
    }
}
