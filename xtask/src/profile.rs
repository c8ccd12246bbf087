//! The two profiles that tests run in: where their binaries are, and which features the dev build has.

use std::path::PathBuf;

use crate::failure::Failure;
use crate::stage;

/// A profile of cargo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Profile {
    Dev,
    Release,
}

impl Profile {
    /// The path of `outrigger` in this profile.
    pub(crate) fn binary(self) -> PathBuf {
        let folder = match self {
            Profile::Dev => "debug",
            Profile::Release => "release",
        };
        stage::target_folder().join(folder).join("outrigger")
    }
}

/// Builds the binary of `cargo run --release`, and returns its path.
pub(crate) fn build_release_binary() -> Result<PathBuf, Failure> {
    stage::run(&mut stage::cargo(&["build", "--locked", "--release"]))?;
    Ok(Profile::Release.binary())
}

/// The features of the dev build in this target folder.
pub(crate) fn dev_features() -> &'static str {
    if kafka_mark().exists() { "suites,kafka" } else { "suites" }
}

/// The file whose presence gives the dev build the feature `kafka`.
pub(crate) fn kafka_mark() -> PathBuf {
    stage::target_folder().join("debug/with-kafka")
}
