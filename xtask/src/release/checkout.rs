//! The source of a release: the files that git tracks, their commit, and its time.
//!
//! Only tracked files are packed, so an ignored file such as a token never becomes part of a release.

use std::path::{Path, PathBuf};

use crate::failure::Failure;
use crate::{files, stage};

/// A folder with the source.
#[derive(Clone)]
pub(super) struct Checkout {
    pub(super) folder: PathBuf,
    /// Where cargo keeps the sources of outside crates.
    pub(super) cargo_home: PathBuf,
    /// Where cargo builds. It is kept between runs.
    pub(super) build_folder: PathBuf,
    pub(super) version: String,
    pub(super) commit: String,
    /// The time of the commit in seconds since 1970, which is SOURCE_DATE_EPOCH.
    pub(super) time: String,
    /// The same time in RFC 3339.
    pub(super) date: String,
    /// The name and address of the committer.
    pub(super) committer: String,
    tracked: Vec<String>,
}

impl Checkout {
    pub(super) fn read(folder: PathBuf) -> Result<Checkout, Failure> {
        let last = |format: &str| {
            let date = "--date=format-local:%Y-%m-%dT%H:%M:%SZ";
            let text = git(&folder, &["log", "-1", "--no-show-signature", date, &format!("--format={format}")])?;
            Ok::<_, Failure>(text.trim().to_string())
        };
        let home = || std::env::home_dir().unwrap_or_default().join(".cargo");
        let tracked = git(&folder, &["ls-files", "-z"])?;
        Ok(Checkout {
            cargo_home: std::env::var_os("CARGO_HOME").map_or_else(home, PathBuf::from),
            build_folder: super::work_folder("build"),
            version: workspace_version(&folder)?,
            commit: last("%H")?,
            time: last("%ct")?,
            date: last("%cd")?,
            committer: last("%cn <%ce>")?,
            tracked: tracked.split('\0').filter(|path| folder.join(path).is_file()).map(str::to_string).collect(),
            folder,
        })
    }

    pub(super) fn require_clean(&self) -> Result<(), Failure> {
        let changes = git(&self.folder, &["status", "--porcelain", "--untracked-files=normal"])?;
        if changes.is_empty() {
            return Ok(());
        }
        Err(Failure::Refused(format!(
            "a release is made from a commit; commit these or pass --allow-dirty:\n{changes}"
        )))
    }

    /// Copies the tracked files below `prefix`, which is empty or ends in a slash.
    pub(super) fn export(&self, prefix: &str, to: &Path) -> Result<(), Failure> {
        let names = self.tracked.iter().filter_map(|path| path.strip_prefix(prefix));
        for name in names {
            files::copy(&self.folder.join(prefix).join(name), &to.join(name))?;
        }
        Ok(())
    }

    /// Returns the same source with other paths for itself, for the build and for cargo's home.
    pub(super) fn copy_to(&self, parent: &Path) -> Result<Checkout, Failure> {
        let folder = parent.join("checkout");
        let cargo_home = parent.join("cargo-home");
        self.export("", &folder)?;
        files::link(&self.cargo_home, &cargo_home)?;
        Ok(Checkout { folder, cargo_home, build_folder: parent.join("build"), ..self.clone() })
    }
}

pub(super) fn workspace_version(folder: &Path) -> Result<String, Failure> {
    let manifest = files::read(&folder.join("Cargo.toml"))?;
    let version = manifest.lines().find_map(|line| line.strip_prefix("version = \"")?.strip_suffix('"'));
    version.map(str::to_string).ok_or_else(|| Failure::Refused("Cargo.toml names no version".to_string()))
}

fn git(folder: &Path, arguments: &[&str]) -> Result<String, Failure> {
    files::output(stage::program("git", arguments).current_dir(folder).env("TZ", "UTC"))
}
