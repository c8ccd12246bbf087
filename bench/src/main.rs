//! `bench NAME`: runs one measurement and prints each figure once, as `name=value`.

use bench::day::DaySettings;
use bench::logs::LogsSettings;
use bench::store_cost::RECORDS_DEFAULT;
use model::Signal;
use std::process::ExitCode;

/// That of the program, so that what is measured in this process allocates as it does there.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// What the shell hears when the command line itself is wrong (sysexits.h, EX_USAGE).
const EXIT_USAGE: u8 = 64;

/// What `bench metrics` stores unless told otherwise.
const HOURS: u64 = 24;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let result = match arguments.as_slice() {
        [name] if name == "ack" => bench::ack::run(),
        [name, rest @ ..] if name == "bucket" => match bench::bucket::BucketSettings::parse(rest) {
            Ok(settings) => bench::bucket::run(&settings),
            Err(mistake) => {
                eprintln!("{mistake}");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name] if name == "cache" => bench::cache::run(),
        [name, rest @ ..] if name == "fleet" => match bench::first_page::FleetPageSettings::parse(rest) {
            Ok(settings) => bench::first_page::run(&settings),
            Err(mistake) => {
                eprintln!("{mistake}");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name] if name == "footprint" => bench::footprint::run(None),
        [name, word, binary] if name == "footprint" && word == "--before" => bench::footprint::run(Some(binary.into())),
        [name, rest @ ..] if name == "store" => match store_arguments(rest) {
            Some((signal, records)) => bench::store_cost::run(signal, records),
            None => {
                eprintln!("allowed behind store: spans (instead of logs), --records N");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name, rest @ ..] if name == "lines" => match bench::lines::LineSettings::parse(rest) {
            Ok(settings) => bench::lines::run(&settings),
            Err(mistake) => {
                eprintln!("{mistake}");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name] if name == "metrics" => bench::metrics::run(HOURS),
        [name, word, hours] if name == "metrics" && word == "--hours" => match hours.parse() {
            Ok(hours) if (1..=24 * 7).contains(&hours) => bench::metrics::run(hours),
            Ok(_) | Err(_) => {
                eprintln!("allowed behind metrics: --hours N, from 1 to 168");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name] if name == "metrics-out" => bench::metrics_out::run(),
        [name] if name == "queue" => bench::queue::run(None),
        [name, part] if name == "queue" && bench::queue::PARTS.contains(&part.as_str()) => {
            bench::queue::run(Some(part))
        }
        [name] if name == "rules" => bench::rules::run(bench::rules::DAYS),
        [name, word, days] if name == "rules" && word == "--days" => match days.parse() {
            Ok(days) if (1..=bench::rules::DAYS).contains(&days) => bench::rules::run(days),
            Ok(_) | Err(_) => {
                eprintln!("allowed behind rules: --days N, from 1 to {}", bench::rules::DAYS);
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name] if name == "stdout" => bench::stdout::run(),
        [name, rest @ ..] if name == "versus" => match bench::versus::VersusSettings::parse(rest) {
            Ok(settings) => bench::versus::run(&settings),
            Err(mistake) => {
                eprintln!("{mistake}");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name] if name == "wal" => bench::wal_ratio::run(),
        [name, rest @ ..] if name == "logs" => match LogsSettings::parse(rest) {
            Ok(settings) => bench::logs::run(&settings),
            Err(mistake) => {
                eprintln!("{mistake}");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        [name, rest @ ..] if ["spans", "ui"].contains(&name.as_str()) => match DaySettings::parse(rest) {
            Ok(settings) if name == "ui" => bench::ui::run(&settings),
            Ok(settings) => bench::spans::run(&settings),
            Err(mistake) => {
                eprintln!("{mistake}");
                return ExitCode::from(EXIT_USAGE);
            }
        },
        other => {
            eprintln!(
                "no measurement is called {:?}; there are: ack, bucket, cache, fleet, footprint, lines, logs, metrics, metrics-out, queue, rules, spans, stdout, store, ui, versus, wal",
                other.join(" ")
            );
            return ExitCode::from(EXIT_USAGE);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench {}: {error}", arguments.join(" "));
            ExitCode::FAILURE
        }
    }
}

fn store_arguments(words: &[String]) -> Option<(Signal, u64)> {
    let (signal, rest) = match words.split_first() {
        Some((first, rest)) if first == Signal::Spans.name() => (Signal::Spans, rest),
        _ => (Signal::Logs, words),
    };
    match rest {
        [] => Some((signal, RECORDS_DEFAULT)),
        [word, records] if word == "--records" => Some((signal, records.parse().ok()?)),
        _ => None,
    }
}
