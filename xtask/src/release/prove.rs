//! `cargo xtask release prove`: fetches what the proof needs, and runs packaging/prove/prove.py for each architecture.

use std::path::Path;

use super::architecture::{ARCHITECTURES, Architecture};
use super::checkout;
use super::request::ProveRequest;
use super::tools::{self, Tools};
use crate::failure::Failure;
use crate::{files, stage};

const OLDEST_GLIBC_LOCATION: &str = "oldest-glibc";

pub(super) fn run(ProveRequest { from, next, arch, locations }: &ProveRequest) -> Result<(), Failure> {
    let from = from.clone().unwrap_or(super::default_out(&checkout::workspace_version(&crate::repository())?));
    let released = architectures_in(&from)?;
    let tools = Tools::new()?;
    for architecture in if arch.is_empty() { &released } else { arch } {
        let mut python = stage::program("python3", &["-B", "packaging/prove/prove.py", "--arch", architecture.name]);
        python.arg("--release").arg(&from).arg("--next").arg(next.as_ref().unwrap_or(&from));
        python.arg("--work").arg(super::work_folder("prove"));
        python.args(tools::debian_mirrors().iter().flat_map(|mirror| ["--mirror", mirror]));
        python.args(locations.iter().flat_map(|location| ["--only", location]));
        if locations.is_empty() || locations.iter().any(|location| location == OLDEST_GLIBC_LOCATION) {
            python.arg("--oldest-glibc").arg(tools.oldest_glibc(architecture)?);
        }
        stage::run(&mut python)?;
    }
    Ok(())
}

fn architectures_in(release: &Path) -> Result<Vec<&'static Architecture>, Failure> {
    let checksums = files::read(&release.join(super::CHECKSUMS)).unwrap_or_default();
    let found: Vec<_> = ARCHITECTURES
        .iter()
        .filter(|architecture| checksums.contains(&format!("{}.tar.xz", architecture.name)))
        .collect();
    if found.is_empty() {
        let folder = release.display();
        return Err(Failure::Refused(format!("{folder} holds no release; run `cargo xtask release` or pass --from")));
    }
    Ok(found)
}
