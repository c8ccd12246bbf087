//! `cargo xtask judge`: programs and tests that others wrote for Redis, run against the cache.

use crate::failure::Failure;
use crate::{profile, ready, stage};

/// Runs the judge of the cache, which reads the arguments. Builds the binary unless they name one.
pub(crate) fn judge(arguments: &[String]) -> Result<(), Failure> {
    let Some(("cache", arguments)) = arguments.split_first().map(|(name, rest)| (name.as_str(), rest)) else {
        return Err(Failure::Usage("name what to judge: `cargo xtask judge cache [NAME ...]`".to_string()));
    };
    let mut judge = stage::program("python3", &["tests/real-input/cache/judge.py"]);
    if !arguments.iter().any(|word| word.starts_with("--binary") || word == "--help") {
        ready::require("redis")?;
        judge.arg("--binary").arg(profile::build_release_binary()?);
    }
    stage::run(ready::add_unpacked_programs(&mut judge).args(arguments))
}
