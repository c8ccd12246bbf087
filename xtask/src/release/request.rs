//! The command line of `cargo xtask release`.

use std::path::PathBuf;

use super::architecture::{ARCHITECTURES, Architecture};
use super::files;
use crate::failure::Failure;

pub(super) const USAGE: &str = "\
usage: cargo xtask release [OPTIONS]       makes archives, packages, the image and the chart
  --arch ARCH          only for x86_64 or aarch64 (default: both)
  --out DIR            where the files go (default: target/packages/VERSION)
  --twice              builds again from a copy in another folder, and compares the bytes
  --version VERSION    the program calls itself VERSION, for the proof of an upgrade
  --binary ARCH=FILE   packs FILE and builds nothing for ARCH
  --allow-newer-glibc  only warns if a binary needs more than glibc 2.17
  --allow-dirty        accepts changes that are not committed

       cargo xtask release prove [OPTIONS] installs, upgrades and removes a release on bare Debian; needs root
  --from DIR           the release (default: target/packages/VERSION)
  --next DIR           a newer release to upgrade to (default: the same one again)
  --arch ARCH          only for x86_64 or aarch64 (default: all that the release has)
  --only PLACE         only debian-11, debian-12, systemd, image or oldest-glibc; may be repeated

       cargo xtask release manifests       generates the files of kubernetes/ from the chart
";

/// How to treat a binary that the oldest supported system cannot run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NewerGlibc {
    Refuse,
    Warn,
}

/// What the caller asked for.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) architectures: Vec<&'static Architecture>,
    binaries: Vec<(&'static Architecture, PathBuf)>,
    pub(super) out: Option<PathBuf>,
    pub(super) version: Option<String>,
    pub(super) glibc: NewerGlibc,
    pub(super) allows_changes: bool,
    pub(super) is_twice: bool,
}

impl Request {
    pub(super) fn parse(arguments: &[String]) -> Result<Request, Failure> {
        let mut request = Request {
            architectures: Vec::new(),
            binaries: Vec::new(),
            out: None,
            version: None,
            glibc: NewerGlibc::Refuse,
            allows_changes: false,
            is_twice: false,
        };
        let mut named = Vec::new();
        let mut arguments = arguments.iter();
        while let Some(option) = arguments.next() {
            let mut value = || arguments.next().ok_or_else(|| needs_value(option));
            match option.as_str() {
                "--arch" => named.push(Architecture::named(value()?)?),
                "--binary" => request.binaries.push(given_binary(value()?)?),
                "--out" => request.out = Some(files::absolute(value()?)?),
                "--version" => request.version = Some(version(value()?)?),
                "--twice" => request.is_twice = true,
                "--allow-dirty" => request.allows_changes = true,
                "--allow-newer-glibc" => request.glibc = NewerGlibc::Warn,
                _ => return Err(unknown(option)),
            }
        }
        request.architectures = ARCHITECTURES.iter().filter(|one| named.is_empty() || named.contains(one)).collect();
        Ok(request)
    }

    /// The file that replaces the build for this architecture.
    pub(super) fn binary_for(&self, architecture: &Architecture) -> Option<PathBuf> {
        self.binaries.iter().find(|(given, _)| *given == architecture).map(|(_, file)| file.clone())
    }
}

pub(super) fn unknown(option: &str) -> Failure {
    Failure::Usage(format!("there is no option `{option}`\n{USAGE}"))
}

pub(super) fn needs_value(option: &str) -> Failure {
    Failure::Usage(format!("`{option}` needs a value"))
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
