//! The archive for any Linux. It uses gzip, because a bare Debian has no xz.

use std::path::{Path, PathBuf};

use super::{Program, Release, files};
use crate::failure::Failure;

pub(super) fn make(release: &Release<'_>, program: &Program, completions: &Path) -> Result<PathBuf, Failure> {
    let name = format!("outrigger-{}-linux-{}", release.version, program.architecture.name);
    let parent = release.work.join(format!("archive-{}", program.architecture.name));
    let folder = parent.join(&name);
    files::copy_executable(&program.binary, &folder.join("outrigger"))?;
    files::copy_folder(&program.documents, &folder)?;
    files::copy_folder(completions, &folder.join("completions"))?;
    release.checkout.export("dashboards/", &folder.join("dashboards"))?;
    let file = release.out.join(format!("{name}.tar.gz"));
    files::pack_compressed(&parent, &release.checkout.time, &file)?;
    Ok(file)
}
