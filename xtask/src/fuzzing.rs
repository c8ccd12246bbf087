//! `cargo xtask fuzz TARGET`: libFuzzer on the stable compiler.
//!
//! The targets are in tests/fuzz, outside the workspace, since they are built with coverage counters that no other artefact may share.
//! Input that breaks something is written to the target folder; its place is printed, and it becomes a case of an ordinary test, which the
//! test command replays.

use std::fs;

use crate::failure::Failure;
use crate::stage;

/// Coverage counters for libFuzzer, asked of LLVM by name, since the compiler's own switch is not stable.
const RUSTFLAGS: &str = "--cfg fuzzing -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
    -Cllvm-args=-sanitizer-coverage-trace-compares -Ccodegen-units=1";
/// Named, so that the flags above do not reach build scripts and macros.
const TRIPLE: &str = "x86_64-unknown-linux-gnu";
const MANIFEST: &str = "tests/fuzz/Cargo.toml";
/// A decoder that needs more memory than this for one input has no limit.
const MEMORY_MIB_MAX: u32 = 512;
/// An input that takes longer is a finding.
const INPUT_SECONDS_MAX: u32 = 5;

/// The arguments of `fuzz`.
#[derive(clap::Args)]
pub(crate) struct Request {
    /// A target of tests/fuzz
    target: String,
    /// How long to run
    #[arg(long, default_value_t = 60)]
    seconds: u64,
}

/// Fuzzes one target.
pub(crate) fn run(request: &Request) -> Result<(), Failure> {
    let build_folder = stage::target_folder().join("fuzz");
    let words = ["build", "--release", "--target", TRIPLE, "--manifest-path", MANIFEST, "--bin", &request.target];
    stage::run(stage::cargo(&words).env("RUSTFLAGS", RUSTFLAGS).env("CARGO_TARGET_DIR", &build_folder))?;
    let found = build_folder.join("found").join(&request.target);
    let seeds = crate::repository().join("tests/fuzz/corpus").join(&request.target);
    for folder in [&found, &seeds] {
        fs::create_dir_all(folder).map_err(|source| Failure::Disk {
            action: "create",
            path: folder.display().to_string(),
            source,
        })?;
    }
    let binary = build_folder.join(TRIPLE).join("release").join(&request.target);
    // libFuzzer writes new input into the first folder and only reads the others.
    stage::run(&mut stage::program(
        &binary.to_string_lossy(),
        &[
            &format!("-max_total_time={}", request.seconds),
            &format!("-rss_limit_mb={MEMORY_MIB_MAX}"),
            &format!("-timeout={INPUT_SECONDS_MAX}"),
            &format!("-artifact_prefix={}/", build_folder.display()),
            "-print_final_stats=1",
            &found.to_string_lossy(),
            &seeds.to_string_lossy(),
        ],
    ))
}

/// Fails if the lock file of the targets has fallen behind the manifests of the crates that they use. Compiles nothing.
pub(crate) fn check_lock_file() -> Result<(), Failure> {
    let update = ["update", "--workspace", "--quiet", "--manifest-path", MANIFEST];
    stage::run(stage::cargo(&update).arg("--locked")).map_err(|failure| {
        Failure::Refused(format!("{failure}; run `cargo {}`, and commit the lock file", update.join(" ")))
    })
}

#[cfg(test)]
mod tests;
