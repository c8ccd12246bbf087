//! `bench rules`: the CPU time of ingestion with ten ingestion rules, of which one parses each line, over that without any.
//!
//! The time includes sealing and merging, so it also has the cost of storing the parsed fields.

use super::input::{OTLP, Requests};
use super::request_lines::{self, Line};
use super::requests;
use super::side::{Program, Side};
use crate::day::yesterday;
use crate::process::process_cpu;
use crate::report::{Report, scratch_dir};
use crate::stats::{median, seconds_per_million};
use std::{fs, io};
use testkit::outrigger_process::binary_path;

const GOAL: f64 = 1.3;

/// The settings of a run.
#[derive(Debug, Clone, clap::Parser)]
pub struct RulesSettings {
    /// Records that each side gets in a round.
    #[arg(long, default_value_t = 2_000_000, value_parser = clap::value_parser!(u64).range(1..))]
    pub records: u64,
    /// The ratio is the median over this many rounds.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    pub rounds: u32,
}

/// Runs the comparison and prints its ratio.
pub fn run(settings: &RulesSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let mut report = Report::begin("rules", scratch.path());
    let rules = scratch.path().join("rules.yaml");
    fs::write(&rules, include_str!("rules.yaml"))?;
    let ours = request_lines::generate(settings.records, yesterday(), &|lines| requests::otlp(lines, Line::columns));
    let requests = Requests { ours, peers: None };
    let with_rules = Program::WithConfig(binary_path(), format!("ingestion_rules: {rules:?}"));
    let programs = [("none", Program::Outrigger(binary_path())), ("rules", with_rules)];
    let mut ratios = Vec::new();
    let mut syncs = 0;
    for round in 0..settings.rounds {
        let mut sides = Vec::new();
        for (name, program) in &programs {
            let side = Side::start(name, program, 1, &scratch.path().join(format!("{name}-{round}")))?;
            side.send_all(&[OTLP, OTLP], &requests)?;
            sides.push(side);
        }
        let mut seconds = Vec::new();
        for side in &sides {
            side.wait_flushed(settings.records)?;
            let cpu = seconds_per_million(process_cpu(side.id())?, settings.records);
            let bytes = side.stored_bytes()? / settings.records;
            report.line(&format!(
                "round {round}, {}: {cpu:.2} CPU s per million records, {bytes} bytes per record",
                side.name
            ));
            seconds.push(cpu);
            syncs += side.syncs()?;
        }
        sides[1].check_rule("columns", settings.records)?;
        ratios.push(seconds[1] / seconds[0]);
    }
    let ratio = median(&ratios);
    report.line(&format!("ten rules over none: {ratio:.2} (goal: at most {GOAL})"));
    report.end(&[("rules_over_none", format!("{ratio:.3}"))], syncs)
}
