//! `cargo xtask bench`: builds the release binary and the benchmarks, and runs one.

use crate::failure::Failure;
use crate::profile::Profile;
use crate::{ready, stage};

/// Benchmarks that run outside programs, each with the suite that installs those programs.
const PEERS: &[(&str, &str)] = &[
    ("cache", "redis"),
    ("broker", "brokers"),
    ("metrics", "discovery"),
    ("month", "browser"),
    ("clickhouse", "clickhouse"),
    ("clickhouse", "browser"),
    ("versus", "sdks"),
];

/// Builds the release binary, then runs one measurement of the crate `bench`.
pub(crate) fn bench(arguments: &[String]) -> Result<(), Failure> {
    for (_, suite) in PEERS.iter().filter(|(bench, _)| arguments.first().is_some_and(|name| name == bench)) {
        ready::require(suite)?;
    }
    let features: &[&str] =
        if arguments.first().is_some_and(|name| name == "broker") { &["--features", "kafka"] } else { &[] };
    stage::run(stage::cargo(&["build", "--release", "--locked"]).args(features))?;
    // With `outrigger`, outside crates have the features of the build above and are not compiled again.
    let bench = ["build", "--release", "--locked", "-p", "outrigger", "-p", "bench", "--bin", "bench"];
    stage::run(stage::cargo(&bench).args(features))?;
    let binary = Profile::Release.binary();
    let mut command = stage::program(&binary.with_file_name("bench").to_string_lossy(), &[]);
    if std::env::var_os("OUTRIGGER_BIN").is_none() {
        command.env("OUTRIGGER_BIN", binary);
    }
    stage::run(ready::add_unpacked_programs(&mut command).args(arguments))
}
