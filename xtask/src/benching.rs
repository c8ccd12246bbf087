//! `cargo xtask bench` and `cargo xtask soak`: what takes too long for the test command.

use crate::failure::Failure;
use crate::runner::Profile;
use crate::suites::{SUITES, Suite};
use crate::{ready, stage, suites};

/// Benchmarks that run outside programs, each with the suite that installs those programs.
const PEERS: &[(&str, &str)] =
    &[("cache", "redis"), ("broker", "brokers"), ("metrics", "prometheus"), ("ui", "browser"), ("versus", "sdks")];

/// Builds the release binary, then runs one measurement of the crate `bench`.
pub(crate) fn bench(arguments: &[String]) -> Result<(), Failure> {
    if let Some((_, suite)) = PEERS.iter().find(|(bench, _)| arguments.first().is_some_and(|name| name == bench)) {
        ready::require(suites::named(suite)?.needs)?;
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

/// Random workloads that the soak runs against the log's simulated disk; the test command runs some hundred.
const SOAK_SEEDS: &str = "500000";

/// The soak runs this many times as many random cases as the suite `proofs`.
const SOAK_ROUNDS: &str = "10";

/// Installs the object stores that the tests of the bucket run against in a soak.
const OBJECT_STORES: &str = "tests/real-input/stores/prepare.sh";

/// Runs the end-to-end tests with the large numbers of kills, cuts and faults (those that are named, when some are), then the log's crash proof over many
/// random workloads, then the properties that count their cases by testkit over many more. All run, whatever one of them
/// finds.
pub(crate) fn soak(arguments: &[String]) -> Result<(), Failure> {
    ready::run(&[])?;
    if arguments.is_empty() || arguments.iter().any(|name| name.starts_with("bucket")) {
        stage::run(&mut stage::program("sh", &[OBJECT_STORES]))?;
    }
    let binary = Profile::Release.build_binary()?;
    let tests = |words: &[&str]| {
        let mut command = stage::cargo(&["test", "--release", "--locked", "--workspace", "--no-fail-fast"]);
        ready::add_unpacked_programs(&mut command).args(words);
        command
    };
    // Limits hold only for a test that runs alone, so such a test must be named.
    let is_skipped =
        |suite: &&Suite| ready::missing(suite.needs).is_some() || (suite.name == "limits" && arguments.is_empty());
    let mut skipped = Vec::new();
    for suite in SUITES.iter().filter(is_skipped) {
        println!("not run: the suite `{}`", suite.name);
        skipped.extend(["--skip".to_string(), format!("{}::", suite.module())]);
    }
    let mut command = tests(&["--test", "e2e", "--", "--nocapture"]);
    let end_to_end =
        stage::run(command.args(arguments).args(&skipped).env("OUTRIGGER_SOAK", "1").env("OUTRIGGER_BIN", binary));
    if !arguments.is_empty() {
        return end_to_end;
    }
    let seeds =
        stage::run(tests(&["--lib", "--", "--nocapture", "whatever_the_lot"]).env("OUTRIGGER_SOAK_SEEDS", SOAK_SEEDS));
    let properties =
        stage::run(tests(&["--lib", "--bins", "--"]).args(&skipped).env("OUTRIGGER_PROPERTY_ROUNDS", SOAK_ROUNDS));
    end_to_end.and(seeds).and(properties)
}
