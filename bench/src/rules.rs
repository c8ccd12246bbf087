//! `bench rules`: the CPU time of ingestion with ingestion rules or masking, beside that without them.
//!
//! The time includes sealing and merging, so it also has the cost of storing the parsed fields.
//!
//! Start at [`Case`], which has a variant for each row.

use crate::harness::Run;
use crate::harness::load::OTLP_LOGS;
use crate::harness::process::process_cpu;
use crate::harness::server::outrigger_binary;
use crate::harness::stats::seconds_per_million;
use crate::harness::time::yesterday;
use crate::versus::side::{Program, Requests, Side};
use crate::workloads::request_lines::{self, Line};
use crate::workloads::requests;
use clap::{Parser, ValueEnum, value_parser};
use std::{fs, io};

const ROUNDS: u32 = 3;
const WITHOUT_MASKING: &str = "mask: { credentials: false }";

/// The settings of a run.
#[derive(Debug, Parser)]
pub(crate) struct RulesSettings {
    /// The rows to measure.
    #[arg(default_values = ["rules", "masking", "secrets"])]
    cases: Vec<Case>,
    /// Records that each side gets in a round.
    #[arg(long, default_value_t = 2_000_000, value_parser = value_parser!(u64).range(100..))]
    records: u64,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Case {
    /// Ten ingestion rules, of which one parses every line.
    Rules,
    /// The default masking, on lines without a secret. One line in a hundred has the word `token`.
    Masking,
    /// The default masking, with a password in one line of a hundred, so that every request is rewritten.
    Secrets,
}

/// The lines of a row, and the line of configuration that each side has.
struct Comparison {
    label: &'static str,
    render: fn(&Line) -> String,
    with: String,
    without: &'static str,
    /// An ingestion rule that must match every record.
    checked_rule: Option<&'static str>,
}

pub(crate) fn measure(settings: &RulesSettings, run: &mut Run) -> io::Result<()> {
    let rules = run.dir().join("rules.yaml");
    fs::write(&rules, include_str!("rules/rules.yaml"))?;
    for case in &settings.cases {
        let comparison = match case {
            Case::Rules => Comparison {
                label: "ten ingestion rules",
                render: Line::columns,
                with: format!("ingestion_rules: {rules:?}"),
                without: "",
                checked_rule: Some("columns"),
            },
            Case::Masking => Comparison::masking("default masking, no secrets", Line::json),
            Case::Secrets => Comparison::masking("default masking, a password in 1% of lines", Line::json_with_secrets),
        };
        comparison.measure(&format!("{case:?}"), run.size(settings.records), run)?;
    }
    Ok(())
}

impl Comparison {
    fn masking(label: &'static str, render: fn(&Line) -> String) -> Comparison {
        Comparison { label, render, with: String::new(), without: WITHOUT_MASKING, checked_rule: None }
    }

    fn measure(&self, folder: &str, records: u64, run: &mut Run) -> io::Result<()> {
        let ours = request_lines::generate(records, yesterday(), &|lines| requests::otlp(lines, self.render));
        let requests = Requests { ours, peers: None };
        for round in 0..run.rounds(ROUNDS) {
            let mut sides = Vec::new();
            for (name, config) in [("with", self.with.as_str()), ("without", self.without)] {
                let program = Program::Outrigger { binary: outrigger_binary()?, config: config.to_owned() };
                let side = Side::start(name, &program, 1, &run.dir().join(format!("{folder}-{name}-{round}")))?;
                side.send_all(&[OTLP_LOGS; 2], &requests)?;
                sides.push(side);
            }
            for side in &sides {
                side.wait_flushed(records)?;
                let cpu = seconds_per_million(process_cpu(side.id())?, records);
                run.table("CPU s per million records").add(self.label, side.name, cpu);
                run.table("bytes per record").add(self.label, side.name, side.stored_bytes()? as f64 / records as f64);
            }
            if let Some(rule) = self.checked_rule {
                sides[0].check_rule(rule, records)?;
            }
        }
        Ok(())
    }
}
