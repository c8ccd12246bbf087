//! The archive for any Linux. It uses xz, because with gzip the download would be too large.

use std::path::{Path, PathBuf};

use super::{Program, Release, notices};
use crate::failure::Failure;
use crate::{files, stage};

pub(super) fn make(release: &Release<'_>, program: &Program, completions: &Path) -> Result<PathBuf, Failure> {
    let name = format!("outrigger-{}-linux-{}", release.version, program.architecture.name);
    let parent = release.work.join(format!("archive-{}", program.architecture.name));
    let folder = parent.join(&name);
    files::copy_executable(&program.binary, &folder.join("outrigger"))?;
    files::copy_folder(&program.documents, &folder)?;
    files::copy_folder(completions, &folder.join("completions"))?;
    notices::add_guides(release, &folder)?;
    let plain = parent.with_added_extension("tar");
    let file = release.out.join(format!("{name}.tar.xz"));
    files::pack(&parent, &release.checkout.time, &plain)?;
    // The output of several threads would differ from that of one.
    let mut xz = stage::program("xz", &["--threads=1", "--stdout"]);
    xz.args(program.architecture.xz_filter).arg("--lzma2=preset=6,dict=64MiB").arg(plain);
    files::write_output(xz.env_remove("XZ_OPT").env_remove("XZ_DEFAULTS"), &file)?;
    Ok(file)
}
