//! `cargo xtask bench` and `cargo xtask soak`: what takes too long for the test command.

use crate::failure::Failure;
use crate::not_run::NotRun;
use crate::{stage, test_command};

/// Builds everything as the tests do, then runs one measurement of the crate `bench`.
pub(crate) fn bench(arguments: &[String]) -> Result<(), Failure> {
    if arguments.is_empty() {
        return Err(Failure::Usage(
            "name what to measure: `cargo xtask bench wal`, `cargo xtask bench ack`, `cargo xtask bench bucket [FIGURE] [--records N] [--minio PROGRAM]`, `cargo xtask bench cache`, `cargo xtask bench queue`, `cargo xtask bench footprint`, `cargo xtask bench store [spans] [--records N]`, \
             `cargo xtask bench fleet [--spans N] [--logs N] [--sidecars]`, `cargo xtask bench metrics-out`, `cargo xtask bench rules [--days N]`, `cargo xtask bench logs [--records N]`, `cargo xtask bench lines --lines FOLDER --before BINARY [--records N]`, `cargo xtask bench versus [--before BINARY] [--records N]`, `cargo xtask bench spans [--records N]`, `cargo xtask bench metrics [--hours N]`, or `cargo xtask bench ui [--records N]`"
                .to_string(),
        ));
    }
    test_command::build_all()?;
    let release = stage::target_folder().join("release");
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let mut command = stage::program(&release.join("bench").to_string_lossy(), &arguments);
    stage::run(command.env("OUTRIGGER_BIN", release.join("outrigger")))
}

/// Random workloads that the soak runs against the log's simulated disk; the test command runs some hundred.
const SOAK_SEEDS: &str = "500000";

/// The soak runs this many times as many random cases as the test command.
const SOAK_ROUNDS: &str = "10";

/// Installs the object stores that the tests of the bucket run against in a soak.
const OBJECT_STORES: &str = "tests/real-input/stores/prepare.sh";

/// Runs the end-to-end tests with the large numbers of kills, cuts and faults (those that are named, when some are), then the log's crash proof over many
/// random workloads, then the properties that count their cases by testkit over many more. All run, whatever one of them
/// finds.
pub(crate) fn soak(arguments: &[String]) -> Result<(), Failure> {
    if arguments.is_empty() || arguments.iter().any(|name| name.starts_with("bucket")) {
        stage::run(&mut stage::program("sh", &[OBJECT_STORES]))?;
    }
    test_command::build_all()?;
    let binary = stage::target_folder().join("release/outrigger");
    let mut words = vec!["test", "--release", "--locked", "--workspace", "--no-fail-fast", "--test", "e2e", "--"];
    words.push("--nocapture");
    words.extend(arguments.iter().map(String::as_str));
    let not_run = NotRun::begin()?;
    let mut command = stage::cargo(&words);
    let end_to_end = stage::run(not_run.tell(command.env("OUTRIGGER_SOAK", "1").env("OUTRIGGER_BIN", binary)));
    if !arguments.is_empty() {
        // Only the tests that were named are run.
        return show_not_run(&not_run).and(end_to_end);
    }
    // The whole workspace is named, so that the artefacts are those of the tests.
    let words = ["test", "--release", "--locked", "--workspace", "--lib", "--", "--nocapture", "whatever_the_lot"];
    let seeds = stage::run(stage::cargo(&words).env("OUTRIGGER_SOAK_SEEDS", SOAK_SEEDS));
    let words = ["test", "--release", "--locked", "--workspace", "--no-fail-fast", "--lib", "--bins"];
    let properties = stage::run(stage::cargo(&words).env("OUTRIGGER_PROPERTY_ROUNDS", SOAK_ROUNDS));
    show_not_run(&not_run).and(end_to_end).and(seeds).and(properties)
}

fn show_not_run(not_run: &NotRun) -> Result<(), Failure> {
    not_run.noted()?.iter().for_each(|note| println!("not run: {note}"));
    Ok(())
}
