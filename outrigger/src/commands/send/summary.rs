//! What `outrigger send` tells its user: warnings as they arise, and the totals at the end.

use super::batch::Request;
use super::upload::UploadResult;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::times::second;
use crate::plural::counted;
use basics::{Clock, Timestamp};
use collector::client::{Counts, Doubt, PartialSuccess};
use indicatif::{HumanCount, ProgressBar};
use service::SystemClock;
use service::escape::escaped;
use service::json::Time;
use std::collections::BTreeMap;

const TOO_OLD: &str = "older than the retention period";
/// The reason of records that a response counts as rejected without saying why.
const UNEXPLAINED: &str = "the collector gave no reason";

pub(super) struct Summary {
    progress: ProgressBar,
    counts: Counts,
    stored: u64,
    /// The time of the oldest line that is stored.
    oldest_stored: Option<Timestamp>,
    /// The OTLP requests that files had.
    requests: u64,
    /// By the collector's reason.
    rejected: BTreeMap<String, u64>,
    errors: usize,
}

impl Summary {
    pub(super) fn new(progress: ProgressBar) -> Summary {
        Summary {
            progress,
            counts: Counts::default(),
            stored: 0,
            oldest_stored: None,
            requests: 0,
            rejected: BTreeMap::new(),
            errors: 0,
        }
    }

    pub(super) fn note_errors(&mut self, errors: Vec<String>) {
        self.errors += errors.len();
        for error in &errors {
            self.warn(error);
        }
    }

    pub(super) fn add(&mut self, mut counts: Counts, request: Option<&Request>, result: UploadResult) {
        let UploadResult { records, rejection, is_of_file } = result;
        if counts.omitted_messages > 0 && self.counts.omitted_messages == 0 {
            self.warn("journalctl has omitted long messages; run it with --all");
        }
        if counts.undecodable > 0 && self.counts.undecodable == 0 {
            self.warn("some bytes are not UTF-8, and are stored as escapes such as %B0; name the encoding, such as --encoding euc-kr");
        }
        for (path, doubt) in std::mem::take(&mut counts.doubts) {
            self.warn(&doubt_text(&path, &doubt));
        }
        let times = counts.times;
        self.counts.add(counts);
        self.requests += u64::from(is_of_file);
        self.stored += records.saturating_sub(rejection.rejected);
        let mut too_old = 0;
        for (reason, count) in reasons(&rejection) {
            if reason.contains(TOO_OLD) {
                too_old += count;
            }
            if !self.rejected.contains_key(&reason) {
                let advice = match (reason.contains(TOO_OLD), is_of_file) {
                    (false, _) => "",
                    (true, false) => "; to keep them, raise collector.logs.retention",
                    (true, true) => "; to keep them, raise the retention of their signal",
                };
                let rejected = if is_of_file { "records" } else { "lines" };
                self.warn(&format!("the collector rejects some {rejected}: {reason}{advice}"));
            }
            *self.rejected.entry(reason).or_default() += count;
        }
        if let Some(request) = request
            && !is_of_file
            && rejection.rejected < records
        {
            // The records that are too old are the oldest.
            let oldest = match too_old {
                0 => times.map(|(oldest, _)| oldest),
                count => request.times().get(usize::try_from(count).unwrap_or(usize::MAX)).copied(),
            };
            self.oldest_stored = self.oldest_stored.into_iter().chain(oldest).min();
        }
        self.progress.set_message(format!("{} sent", counted(HumanCount(self.stored), "record")));
    }

    pub(super) fn text(&self) -> String {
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
            text.push_str(&format!(
                "  the timestamps are from {} to {}\n",
                second(Time::new(oldest)),
                second(Time::new(newest))
            ));
        }
        if self.stored > 0 && lines > 0 {
            // The suggested range is rounded up, so that it includes the oldest record.
            let hours =
                self.oldest_stored.map_or(0, |oldest| SystemClock::new().now().since(oldest).as_secs() / 3_600) + 1;
            let since = if hours > 48 { format!("{}d", hours.div_ceil(24)) } else { format!("{hours}h") };
            text.push_str(&format!("Search them with `{}`.\n", FollowUp::new("logs").option("since", since)));
        }
        text
    }

    /// Fails if an input could not be read, or if any record was rejected.
    pub(super) fn outcome(&self) -> Result<(), Failure> {
        if self.errors > 0 {
            return Err(Failure::corrupt(format!("{} could not be read to the end", counted(self.errors, "input"))));
        }
        let rejected: u64 = self.rejected.values().sum();
        if rejected == 0 {
            return Ok(());
        }
        Err(Failure::incomplete(match self.stored {
            0 => format!("all {} were rejected", if self.requests > 0 { "records" } else { "lines" }),
            stored => format!(
                "the collector has rejected {} of {}",
                HumanCount(rejected),
                counted(HumanCount(stored + rejected), "record")
            ),
        }))
    }

    fn warn(&self, text: &str) {
        self.progress.suspend(|| eprintln!("warning: {text}"));
    }
}

/// A guess about a file, after the file's path.
pub(super) fn doubt_text(path: &str, doubt: &Doubt) -> String {
    if path.is_empty() { doubt.to_string() } else { format!("{}: {doubt}", escaped(path)) }
}

/// The reasons of a response with their counts, which add up to its count of rejected records.
fn reasons(rejection: &PartialSuccess) -> Vec<(String, u64)> {
    let mut reasons = Vec::new();
    let mut unexplained = rejection.rejected;
    // Each reason reads `2 of 9 log records rejected: REASON (…)`, or `2 of 9 points dropped: REASON`.
    for sentence in rejection.message.split("; ") {
        let parts = sentence.split_once(" rejected: ").or_else(|| sentence.split_once(" dropped: "));
        let Some((counts, reason)) = parts else { continue };
        let count = counts.split(' ').next().and_then(|count| count.parse().ok()).unwrap_or(0).min(unexplained);
        if count > 0 {
            unexplained -= count;
            reasons.push((escaped(reason.split(" (").next().unwrap_or(reason)).to_string(), count));
        }
    }
    if unexplained > 0 {
        let reason = if reasons.is_empty() && !rejection.message.is_empty() { &rejection.message } else { UNEXPLAINED };
        reasons.push((escaped(reason).to_string(), unexplained));
    }
    reasons
}
