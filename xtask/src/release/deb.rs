//! The Debian package: the binary, and the service, configuration and scripts of packaging/deb.

use std::path::{Path, PathBuf};

use super::architecture::Architecture;
use super::binary::{COMPLETIONS, Needs};
use super::{Program, Release, archive, notices};
use crate::failure::Failure;
use crate::{files, stage};

const CONFIGURATION: &str = "etc/outrigger/outrigger.yaml";
/// Where the shells look, in the order of [`COMPLETIONS`].
const COMPLETION_PATHS: [&str; 3] = [
    "usr/share/bash-completion/completions/outrigger",
    "usr/share/zsh/vendor-completions/_outrigger",
    "usr/share/fish/vendor_completions.d/outrigger.fish",
];

pub(super) fn make(release: &Release<'_>, program: &Program, completions: &Path) -> Result<PathBuf, Failure> {
    let checkout = release.checkout;
    let architecture = program.architecture.debian;
    let source = checkout.folder.join("packaging/deb");
    let root = release.work.join(format!("deb-{architecture}"));
    files::copy_executable(&program.binary, &root.join("usr/bin/outrigger"))?;
    files::copy(&source.join("outrigger.service"), &root.join("usr/lib/systemd/system/outrigger.service"))?;
    files::copy(&source.join("outrigger.yaml"), &root.join(CONFIGURATION))?;
    files::copy_folder(&program.documents, &root.join("usr/share/doc/outrigger"))?;
    notices::add_guides(release, &root.join("usr/share/doc/outrigger"))?;
    files::copy(&source.join("copyright"), &root.join("usr/share/doc/outrigger/copyright"))?;
    checkout.export("dashboards/", &root.join("usr/share/outrigger/dashboards"))?;
    for ((_, name), path) in COMPLETIONS.iter().zip(COMPLETION_PATHS) {
        files::copy(&completions.join(name), &root.join(path))?;
    }

    let mut paths = files::below(&root)?;
    paths.retain(|path| path != CONFIGURATION);
    let bytes = paths.iter().map(|path| files::size(&root.join(path))).sum::<Result<u64, _>>()?;
    let checksums = files::output(stage::program("md5sum", &[]).args(&paths).current_dir(&root))?;
    let control = files::read(&source.join("control"))?
        .replace("@VERSION@", release.version)
        .replace("@ARCHITECTURE@", architecture)
        .replace("@MAINTAINER@", &checkout.committer)
        .replace("@KIB@", &bytes.div_ceil(1024).to_string())
        .replace("@GLIBC@", &Needs::from_binary(&program.binary)?.glibc_version());
    for (name, text) in [("control", control), ("md5sums", checksums), ("conffiles", format!("/{CONFIGURATION}\n"))] {
        files::write(&root.join("DEBIAN").join(name), &text)?;
    }
    for script in ["postinst", "prerm", "postrm"] {
        files::copy_executable(&source.join(script), &root.join("DEBIAN").join(script))?;
    }
    files::normalise_modes(&root)?;
    // dpkg-deb only lowers times to SOURCE_DATE_EPOCH, which is not enough on a machine whose clock is behind.
    let mut touch = stage::program("find", &[".", "-exec", "touch", &format!("--date=@{}", checkout.time), "{}", "+"]);
    files::output(touch.current_dir(&root))?;

    let file = release.out.join(format!("outrigger_{}_{architecture}.deb", release.version));
    let plain = root.with_added_extension("deb");
    let mut build = stage::program("dpkg-deb", &["--root-owner-group", "-Znone", "--build"]);
    files::output(build.arg(&root).arg(&plain).env("SOURCE_DATE_EPOCH", &checkout.time))?;
    compress(program.architecture, &plain, &file)?;
    Ok(file)
}

/// Compresses the members of a package like the archive. dpkg reads xz's filter for machine code, but cannot apply it.
pub(super) fn compress(architecture: &Architecture, plain: &Path, file: &Path) -> Result<(), Failure> {
    let members = plain.with_extension("members");
    files::empty_folder(&members)?;
    files::output(stage::program("ar", &["x"]).arg(plain).current_dir(&members))?;
    let mut join = stage::program("ar", &["qcD"]);
    join.arg(file).arg(members.join("debian-binary"));
    for name in ["control.tar", "data.tar"] {
        let member = members.join(name);
        let compressed = member.with_added_extension("xz");
        archive::compress(architecture, &member, &compressed)?;
        join.arg(compressed);
    }
    files::output(&mut join).map(drop)
}
