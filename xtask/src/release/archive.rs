//! The archive for any Linux. It uses xz, because with gzip the download would be too large.

use std::path::{Path, PathBuf};

use super::architecture::Architecture;
use super::{Program, Release, notices};
use crate::failure::Failure;
use crate::{files, stage};

/// Machine code has no alignment, hence `pb=0`.
const LZMA_SETTINGS: &str = "--lzma2=preset=6e,dict=64MiB,pb=0";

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
    compress(program.architecture, &plain, &file)?;
    Ok(file)
}

/// Compresses a tar file that holds the binary of this architecture.
pub(super) fn compress(architecture: &Architecture, plain: &Path, file: &Path) -> Result<(), Failure> {
    // The output of several threads would differ from that of one.
    let mut xz = stage::program("xz", &["--threads=1", "--stdout"]);
    xz.args(architecture.xz_filter).arg(LZMA_SETTINGS).arg(plain);
    files::write_output(xz.env_remove("XZ_OPT").env_remove("XZ_DEFAULTS"), file)
}
