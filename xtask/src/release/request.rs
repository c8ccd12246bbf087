//! The command line of `cargo xtask release`.

use std::path::PathBuf;

use super::architecture::{ARCHITECTURES, Architecture};
use crate::failure::Failure;
use crate::files;

/// How to treat a binary that the oldest supported system cannot run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NewerGlibc {
    Refuse,
    Warn,
}

/// The arguments of `release`.
#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Request {
    #[command(subcommand)]
    pub(super) task: Option<ReleaseTask>,
    /// Build only for x86_64 or aarch64
    #[arg(long, value_parser = Architecture::named)]
    arch: Vec<&'static Architecture>,
    /// Pack this file instead of building for the architecture
    #[arg(long = "binary", value_name = "ARCH=FILE", value_parser = given_binary)]
    binaries: Vec<(&'static Architecture, PathBuf)>,
    /// The output directory [default: target/packages/VERSION]
    #[arg(long, value_parser = files::absolute)]
    pub(super) out: Option<PathBuf>,
    /// Override the version, to test an upgrade
    #[arg(long, value_parser = version)]
    pub(super) version: Option<String>,
    /// Only warn if a binary needs more than glibc 2.17
    #[arg(long)]
    allow_newer_glibc: bool,
    /// Accept uncommitted changes
    #[arg(long = "allow-dirty")]
    pub(super) allows_changes: bool,
    /// Make the files although a suite has not passed on this source, to try the packaging
    #[arg(long = "allow-untested")]
    pub(super) allows_untested: bool,
    /// Build again in another directory, and compare the bytes
    #[arg(long = "twice")]
    pub(super) is_twice: bool,
}

#[derive(clap::Subcommand)]
pub(super) enum ReleaseTask {
    /// Install, upgrade and remove a release on bare Debian; needs root
    Prove(ProveRequest),
    /// Generate the files of kubernetes/ from the chart
    Manifests,
}

#[derive(clap::Args)]
pub(super) struct ProveRequest {
    /// The directory of the release [default: target/packages/VERSION]
    #[arg(long, value_parser = files::absolute)]
    pub(super) from: Option<PathBuf>,
    /// A newer release to upgrade to [default: the same release]
    #[arg(long, value_parser = files::absolute)]
    pub(super) next: Option<PathBuf>,
    /// Test only x86_64 or aarch64
    #[arg(long, value_parser = Architecture::named)]
    pub(super) arch: Vec<&'static Architecture>,
    /// Test only on debian-11, debian-12, systemd, image or oldest-glibc
    #[arg(long = "only", value_name = "PLACE")]
    pub(super) locations: Vec<String>,
}

impl Request {
    pub(super) fn architectures(&self) -> impl Iterator<Item = &'static Architecture> {
        ARCHITECTURES.iter().filter(|architecture| self.arch.is_empty() || self.arch.contains(architecture))
    }

    pub(super) fn newer_glibc(&self) -> NewerGlibc {
        if self.allow_newer_glibc { NewerGlibc::Warn } else { NewerGlibc::Refuse }
    }

    /// The file that replaces the build for this architecture.
    pub(super) fn binary_for(&self, architecture: &Architecture) -> Option<PathBuf> {
        self.binaries.iter().find(|(given, _)| *given == architecture).map(|(_, file)| file.clone())
    }
}

fn given_binary(text: &str) -> Result<(&'static Architecture, PathBuf), Failure> {
    let Some((architecture, file)) = text.split_once('=') else {
        return Err(Failure::Usage(format!("`--binary {text}` names no architecture; write x86_64={text}")));
    };
    Ok((Architecture::named(architecture)?, files::absolute(file)?))
}

/// Only three numbers are ordered in the same way by dpkg, Helm and Cargo.
fn version(text: &str) -> Result<String, Failure> {
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if text.split('.').count() == 3 && text.split('.').all(is_number) {
        return Ok(text.to_string());
    }
    Err(Failure::Usage(format!("`{text}` is not a version; write three numbers, such as 0.1.1")))
}
