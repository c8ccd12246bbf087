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
use crate::workloads::real_lines::REQUEST_RECORDS;
use crate::workloads::request_lines::{self, Line, LineCount};
use crate::workloads::requests;
use clap::{Parser, ValueEnum, value_parser};
use std::path::Path;
use std::{fs, io};

const ROUNDS: u32 = 3;
const WITHOUT_MASKING: &str = "mask: { credentials: false }";

/// The settings of a run.
#[derive(Debug, Parser)]
pub(crate) struct RulesSettings {
    /// The rows to measure.
    #[arg(default_values = ["rules", "services", "masking", "secrets"])]
    cases: Vec<Case>,
    /// Records that each side gets in a round.
    #[arg(long, default_value_t = 2_000_000, value_parser = value_parser!(u64).range(100..))]
    records: u64,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Case {
    /// Ten ingestion rules, of which one parses every line.
    Rules,
    /// A rule that parses JSON for each of 200 services, beside one for each of 20.
    Services,
    /// The default masking, on lines without a secret. One line in a hundred has the word `token`.
    Masking,
    /// The default masking, with a password in one line of a hundred, so that every request is rewritten.
    Secrets,
}

/// A row.
struct Comparison {
    label: &'static str,
    render: fn(&Line) -> String,
    with: Setup,
    without: Setup,
    /// An ingestion rule that must match every record.
    checked_rule: Option<&'static str>,
}

/// What one side has.
struct Setup {
    /// A line of configuration.
    config: String,
    /// The services among which the lines are spread, in place of their own.
    service_count: Option<usize>,
}

pub(crate) fn measure(settings: &RulesSettings, run: &mut Run) -> io::Result<()> {
    let rules = run.dir().join("rules.yaml");
    fs::write(&rules, include_str!("rules/rules.yaml"))?;
    for case in &settings.cases {
        let comparison = match case {
            Case::Rules => Comparison {
                label: "ten ingestion rules",
                render: Line::columns,
                with: Setup::new(&format!("ingestion_rules: {rules:?}")),
                without: Setup::new(""),
                checked_rule: Some("columns"),
            },
            Case::Services => Comparison {
                label: "200 services with a rule each, or 20",
                render: Line::json,
                with: Setup::with_rule_for_each(200, run.dir())?,
                without: Setup::with_rule_for_each(20, run.dir())?,
                checked_rule: None,
            },
            Case::Masking => Comparison::masking("default masking, no secrets", Line::json),
            Case::Secrets => Comparison::masking("default masking, a password in 1% of lines", Line::json_with_secrets),
        };
        comparison.measure(&format!("{case:?}"), run.size(settings.records), run)?;
    }
    Ok(())
}

impl Setup {
    fn new(config: &str) -> Setup {
        Setup { config: config.to_owned(), service_count: None }
    }

    fn with_rule_for_each(service_count: usize, dir: &Path) -> io::Result<Setup> {
        let mut rules = "rules:\n".to_owned();
        for number in 0..service_count {
            rules += &format!("  - {{ name: r{number}, query: service=service-{number}, steps: [parse: json] }}\n");
        }
        let path = dir.join(format!("rules-{service_count}.yaml"));
        fs::write(&path, rules)?;
        Ok(Setup { config: format!("ingestion_rules: {path:?}"), service_count: Some(service_count) })
    }

    fn requests(&self, records: u64, render: fn(&Line) -> String) -> Requests {
        let encode = |lines: &[Line]| match self.service_count {
            Some(count) => requests::otlp_of_many(lines, count, render),
            None => requests::otlp(lines, render),
        };
        let count = LineCount { records, request_records: REQUEST_RECORDS };
        Requests { ours: request_lines::generate(count, yesterday(), &encode), peers: None }
    }
}

impl Comparison {
    fn masking(label: &'static str, render: fn(&Line) -> String) -> Comparison {
        Comparison { label, render, with: Setup::new(""), without: Setup::new(WITHOUT_MASKING), checked_rule: None }
    }

    fn measure(&self, folder: &str, records: u64, run: &mut Run) -> io::Result<()> {
        for round in 0..run.rounds(ROUNDS) {
            let mut sides = Vec::new();
            for (name, setup) in [("with", &self.with), ("without", &self.without)] {
                let requests = setup.requests(records, self.render);
                let program = Program::Outrigger { binary: outrigger_binary()?, config: setup.config.clone() };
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
