//! The page of the collector: its types, its logic, that the committed files are what its sources make, and its pictures.
//!
//! Browsers look at it in the end-to-end tests, which need the server.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use crate::failure::Failure;
use crate::profile::{self, Profile};
use crate::{ready, stage};

/// The sources, from the repository's folder.
const SOURCES: &str = "collector/web/ui/web";
/// What is committed, and goes into the program.
pub(crate) const BUILT: &str = "collector/web/ui/dist";
/// Where the README finds its pictures.
const PICTURES: &str = "docs/pictures";

/// Installs the packages of the web UI.
pub(crate) fn install() -> Result<(), Failure> {
    stage::run(&mut npm(&["ci", "--no-audit", "--no-fund"]))
}

/// Checks the types of the web UI and of its tests, with strict `tsc`.
pub(crate) fn check_types() -> Result<(), Failure> {
    stage::run(&mut npm(&["run", "types"]))
}

/// Checks the web UI's API, format and logic, and builds it anew.
pub(crate) fn check() -> Result<(), Failure> {
    let fresh = stage::target_folder().join("page");
    let folder = fresh.display().to_string();
    // The binary prints the OpenAPI document.
    let binary = Profile::Release.binary();
    stage::run(npm(&["run", "api", "--", "--check"]).env("OUTRIGGER_BIN", binary))?;
    stage::run(&mut npm(&["run", "format:check"]))?;
    stage::run(&mut npm(&["run", "unit"]))?;
    stage::run(&mut npm(&["run", "build", "--", "--emptyOutDir", "--outDir", &folder]))?;
    let differing = differing(&files(&crate::repository().join(BUILT))?, &files(&fresh)?);
    if differing.is_empty() {
        return Ok(());
    }
    let names = differing.join(", ");
    Err(Failure::Refused(format!("{names} in {BUILT} is not what the sources make; run `npm run build` in {SOURCES}")))
}

/// Runs the end-to-end tests of the page, and keeps the pictures that they take for the documents.
pub(crate) fn pictures() -> Result<(), Failure> {
    ready::require("browser")?;
    let mut command = stage::cargo(&["test", "--locked", "--workspace", "--test", "e2e", "--", "page::"]);
    ready::add_unpacked_programs(&mut command).env("OUTRIGGER_BIN", profile::build_release_binary()?);
    stage::run(command.env("OUTRIGGER_PICTURES", crate::repository().join(PICTURES)))
}

fn npm(arguments: &[&str]) -> Command {
    let mut command = stage::program("npm", arguments);
    command.current_dir(crate::repository().join(SOURCES));
    command
}

/// The names that only one side has, or whose content differs.
fn differing(committed: &BTreeMap<String, Vec<u8>>, fresh: &BTreeMap<String, Vec<u8>>) -> Vec<String> {
    let names = committed.keys().chain(fresh.keys().filter(|name| !committed.contains_key(*name)));
    names.filter(|name| committed.get(*name) != fresh.get(*name)).cloned().collect()
}

fn files(folder: &Path) -> Result<BTreeMap<String, Vec<u8>>, Failure> {
    let failed = |source| Failure::Disk { action: "read", path: folder.display().to_string(), source };
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        files.insert(entry.file_name().to_string_lossy().into_owned(), fs::read(entry.path()).map_err(failed)?);
    }
    Ok(files)
}

#[cfg(test)]
mod tests;
