//! `bench masking`: the CPU time of ingestion with the default masking, over that with `credentials: false`.
//!
//! One workload has no secret, and the word `token` in one line of a hundred. The other has a password in one line of a hundred, so
//! each of its requests is rewritten. The time includes sealing and merging.

use super::input::{OTLP, Requests};
use super::request_lines::{self, Line};
use super::requests;
use super::rules::RulesSettings;
use super::side::{Program, Side};
use crate::day::yesterday;
use crate::process::process_cpu;
use crate::report::{Report, scratch_dir};
use crate::stats::{median, seconds_per_million};
use std::io;
use std::path::Path;
use testkit::outrigger_process::binary_path;

const GOAL: f64 = 1.1;

/// Runs the comparison and prints its ratios.
pub fn run(settings: &RulesSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let mut report = Report::begin("masking", scratch.path());
    let (clean, clean_syncs) = compare("clean", Line::json, settings, scratch.path(), &mut report)?;
    let (secrets, syncs) = compare("secrets", Line::json_with_secrets, settings, scratch.path(), &mut report)?;
    let results =
        [("masking_over_none", format!("{clean:.3}")), ("masking_secrets_over_none", format!("{secrets:.3}"))];
    report.end(&results, clean_syncs + syncs)
}

/// Returns the median ratio of one workload, and the syncs.
fn compare(
    workload: &str,
    render: fn(&Line) -> String,
    settings: &RulesSettings,
    scratch: &Path,
    report: &mut Report,
) -> io::Result<(f64, u64)> {
    let ours = request_lines::generate(settings.records, yesterday(), &|lines| requests::otlp(lines, render));
    let requests = Requests { ours, peers: None };
    let without = Program::WithConfig(binary_path(), "mask: { credentials: false }".to_owned());
    let programs = [("none", without), ("default", Program::Outrigger(binary_path()))];
    let mut ratios = Vec::new();
    let mut syncs = 0;
    for round in 0..settings.rounds {
        let mut sides = Vec::new();
        for (name, program) in &programs {
            let side = Side::start(name, program, 1, &scratch.join(format!("{workload}-{name}-{round}")))?;
            side.send_all(&[OTLP, OTLP], &requests)?;
            sides.push(side);
        }
        let mut seconds = Vec::new();
        for side in &sides {
            side.wait_flushed(settings.records)?;
            let cpu = seconds_per_million(process_cpu(side.id())?, settings.records);
            report.line(&format!("{workload}, round {round}, {}: {cpu:.2} CPU s per million records", side.name));
            seconds.push(cpu);
            syncs += side.syncs()?;
        }
        ratios.push(seconds[1] / seconds[0]);
    }
    let ratio = median(&ratios);
    report.line(&format!("{workload}, default masking over none: {ratio:.2} (goal: at most {GOAL})"));
    Ok((ratio, syncs))
}
