//! What the machine offers to a test, and how many rounds are wanted.
//!
//! A test never skips itself: `cargo xtask test SUITE` installs what a suite needs and decides whether it can run here. When something
//! is missing, the test fails and names that command.

use std::env;
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::process::Command;

pub use testkit::real_input_dir;

/// How many rounds a proof makes: few in the test command, many in a soak (`OUTRIGGER_SOAK=1`).
pub fn rounds(in_tests: usize, in_soak: usize) -> usize {
    if is_soak() { in_soak } else { in_tests }
}

/// The seed of a random series: that of `variable`, else a new one in a soak, else `in_tests`. It is printed, so a failure repeats.
pub fn series_seed(variable: &str, in_tests: u64) -> u64 {
    let seed = match env::var(variable) {
        Ok(text) => text.parse().unwrap_or_else(|_| panic!("{variable} is {text:?}; use a whole number")),
        Err(_) if is_soak() => RandomState::new().hash_one(variable),
        Err(_) => in_tests,
    };
    println!("{variable}={seed}");
    seed
}

/// True in a soak.
pub fn is_soak() -> bool {
    env::var_os("OUTRIGGER_SOAK").is_some_and(|value| value == "1")
}

/// True when the test runs as root.
pub fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// The command that prepares and runs the suite of the calling test.
pub fn suite_command() -> String {
    // The thread of a test has the test's path as its name.
    command_for(std::thread::current().name().unwrap_or_default())
}

fn command_for(test_path: &str) -> String {
    let suite = test_path.split("::").find_map(|module| module.strip_prefix("suite_"));
    format!("`cargo xtask test {}`", suite.unwrap_or("SUITE").replace('_', "-"))
}

/// Panics unless the test runs as root.
#[track_caller]
pub fn require_root() {
    assert!(is_root(), "this test needs root; run {} as root", suite_command());
}

/// Panics when a program that the test's suite installs is not there.
#[track_caller]
pub fn require_program(name: &str) {
    let paths = env::var_os("PATH").unwrap_or_default();
    let found = env::split_paths(&paths)
        .chain([PathBuf::from("/usr/sbin"), PathBuf::from("/sbin")])
        .any(|dir| dir.join(name).is_file());
    assert!(found, "the program {name} is not installed; run {}", suite_command());
}

/// The library that, preloaded, gives a process another time of day.
pub fn faketime_library() -> PathBuf {
    let roots = [real_input_dir().join("debian/usr/lib"), PathBuf::from("/usr/lib")];
    let folders = roots.iter().flat_map(fs::read_dir).flatten().flatten();
    let mut libraries = folders.map(|folder| folder.path().join("faketime/libfaketimeMT.so.1"));
    let library = libraries.find(|library| library.is_file());
    library.unwrap_or_else(|| panic!("libfaketime is not installed; run {}", suite_command()))
}

/// The root of the repository.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Runs a program to its end; an error says what it printed.
pub fn run(program: &str, arguments: &[&str]) -> Result<(), String> {
    // Programs that make and mount file systems are not on an ordinary user's `PATH`.
    let path = format!("{}:/usr/sbin:/sbin", env::var("PATH").unwrap_or_default());
    let output = Command::new(program)
        .args(arguments)
        .env("PATH", path)
        .output()
        .map_err(|error| format!("cannot start {program}: {error}; run {}", suite_command()))?;
    if output.status.success() {
        return Ok(());
    }
    let printed = String::from_utf8_lossy(&output.stderr);
    Err(format!("{program} {} ended with {}: {printed}", arguments.join(" "), output.status))
}

#[cfg(test)]
mod tests;
