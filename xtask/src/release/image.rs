//! The container image, as a tar file of an OCI layout with one index for all architectures.
//!
//! It has one layer: the binary, the files of Debian's glibc that the binary loads, and certificate authorities. It has
//! no shell. Its user, paths and ports are those of the Dockerfile, which builds an image from source.

use std::path::{Path, PathBuf};

use super::architecture::Architecture;
use super::binary::Needs;
use super::{Program, Release};
use crate::failure::Failure;
use crate::files;

pub(super) const USER_ID: &str = "10001";
pub(super) const ENTRY_POINT: &str = "/usr/local/bin/outrigger";
pub(super) const DATA_FOLDER: &str = "/var/lib/outrigger";
pub(super) const CONFIG_FILE: &str = "/etc/outrigger/outrigger.yaml";
pub(super) const PORTS: [u16; 6] = [4317, 4318, 6380, 7070, 7071, 7072];
/// From base-files: the name of the system, which scanners need, and the licences that the other packages refer to.
const BASE_FILES: &[&str] = &[
    "usr/lib/os-release",
    "etc/debian_version",
    "usr/share/common-licenses/GPL-2",
    "usr/share/common-licenses/GPL-3",
    "usr/share/common-licenses/LGPL-2.1",
    "usr/share/common-licenses/MPL-2.0",
];
const INDEX: &str = "application/vnd.oci.image.index.v1+json";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";

/// Returns the unpacked libc6, base-files and ca-certificates.
pub(super) fn fetch_packages(release: &Release<'_>, architecture: &Architecture) -> Result<[PathBuf; 3], Failure> {
    let package = |name: &str| release.tools.debian(&format!("{name}:{}", architecture.debian));
    Ok([package("libc6")?, package("base-files")?, release.tools.debian("ca-certificates:all")?])
}

pub(super) fn make(release: &Release<'_>, programs: &[Program]) -> Result<(), Failure> {
    let layout = release.work.join("image");
    let version = release.version;
    let manifests = programs.iter().map(|program| manifest(release, program, &layout));
    let manifests = manifests.collect::<Result<Vec<_>, _>>()?.join(", ");
    let index =
        |manifests: &str| format!(r#"{{"schemaVersion": 2, "mediaType": "{INDEX}", "manifests": [{manifests}]}}"#);
    let inner = add_text(release, &layout, INDEX, &index(&manifests))?;
    let tagged = format!(r#"{{{inner}, "annotations": {{"org.opencontainers.image.ref.name": "{version}"}}}}"#);
    files::write(&layout.join("index.json"), &index(&tagged))?;
    files::write(&layout.join("oci-layout"), r#"{"imageLayoutVersion": "1.0.0"}"#)?;
    files::pack(&layout, &release.checkout.time, &release.out.join(format!("outrigger-{version}.oci.tar")))
}

/// Adds the image of one architecture, and returns its descriptor.
fn manifest(release: &Release<'_>, program: &Program, layout: &Path) -> Result<String, Failure> {
    let plain = release.work.join("layer.tar");
    let compressed = release.work.join("layer.tar.gz");
    write_layer(release, program, &plain)?;
    files::gzip(&plain, &compressed)?;
    let layer = add_blob(layout, "application/vnd.oci.image.layer.v1.tar+gzip", &compressed)?;
    let platform = format!(r#""architecture": "{}", "os": "linux""#, program.architecture.debian);
    let ports = PORTS.map(|port| format!(r#""{port}/tcp": {{}}"#)).join(", ");
    let version = release.version;
    let date = &release.checkout.date;
    let commit = &release.checkout.commit;
    let config = format!(
        r#"{{
  "created": "{date}", {platform},
  "config": {{
    "User": "{USER_ID}:{USER_ID}", "Entrypoint": ["{ENTRY_POINT}"], "Env": ["PATH=/usr/local/bin", "OUTRIGGER_CONFIG={CONFIG_FILE}"],
    "WorkingDir": "{DATA_FOLDER}", "Volumes": {{"{DATA_FOLDER}": {{}}}}, "ExposedPorts": {{{ports}}},
    "Labels": {{
      "org.opencontainers.image.title": "Outrigger", "org.opencontainers.image.version": "{version}",
      "org.opencontainers.image.revision": "{commit}", "org.opencontainers.image.licenses": "Apache-2.0"
    }}
  }},
  "rootfs": {{"type": "layers", "diff_ids": ["sha256:{}"]}},
  "history": [{{"created": "{date}", "created_by": "cargo xtask release"}}]
}}"#,
        files::sha256(&plain)?
    );
    let config = add_text(release, layout, "application/vnd.oci.image.config.v1+json", &config)?;
    let text = format!(
        r#"{{"schemaVersion": 2, "mediaType": "{MANIFEST}", "config": {{{config}}}, "layers": [{{{layer}}}]}}"#
    );
    Ok(format!(r#"{{{}, "platform": {{{platform}}}}}"#, add_text(release, layout, MANIFEST, &text)?))
}

fn write_layer(release: &Release<'_>, program: &Program, file: &Path) -> Result<(), Failure> {
    let root = root(release, program)?;
    let time = &release.checkout.time;
    files::pack(&root, time, file)?;
    // These two folders have an owner or a mode of their own.
    for (folder, owner, mode) in [(DATA_FOLDER.trim_start_matches('/'), USER_ID, "755"), ("tmp", "0", "1777")] {
        files::empty_folder(&root.join(folder))?;
        let mut tar = files::tar(&root, time);
        tar.args(["--owner", owner, "--group", owner, "--mode", mode, "--append", "--file"]);
        files::output(tar.arg(file).arg(folder))?;
    }
    Ok(())
}

/// Returns a folder with the files of the image.
pub(super) fn root(release: &Release<'_>, program: &Program) -> Result<PathBuf, Failure> {
    let architecture = program.architecture;
    let root = release.work.join(format!("image-{}", architecture.name));
    files::empty_folder(&root)?;
    let [libc, base, authorities] = fetch_packages(release, architecture)?;
    let take = |package: &Path, path: &str| files::copy(&package.join("files").join(path), &root.join(path));

    let loader = format!("usr/{}", architecture.loader);
    files::copy_executable(&libc.join("files").join(&loader), &root.join(&loader))?;
    let loader_folder = architecture.loader.split('/').next().unwrap_or_default();
    files::link(&Path::new("usr").join(loader_folder), &root.join(loader_folder))?;
    for library in Needs::from_binary(&program.binary)?.libraries {
        take(&libc, &format!("usr/lib/{}-linux-gnu/{library}", architecture.name))?;
    }
    for path in BASE_FILES {
        take(&base, path)?;
    }
    files::copy(&root.join("usr/lib/os-release"), &root.join("etc/os-release"))?;
    let certificates = authorities.join("files/usr/share/ca-certificates");
    let bundle = files::below(&certificates)?.into_iter().map(|name| files::read(&certificates.join(name)));
    let bundle = bundle.map(|text| Ok(format!("{}\n", text?.trim_end()))).collect::<Result<String, Failure>>()?;
    files::write(&root.join("etc/ssl/certs/ca-certificates.crt"), &bundle)?;
    for (name, package) in [("libc6", &libc), ("base-files", &base), ("ca-certificates", &authorities)] {
        take(package, &format!("usr/share/doc/{name}/copyright"))?;
        // Scanners look here for the packages of an image without dpkg.
        files::copy(&package.join("control/control"), &root.join("var/lib/dpkg/status.d").join(name))?;
    }

    let account = format!("outrigger:x:{USER_ID}:{USER_ID}::{DATA_FOLDER}:/usr/sbin/nologin");
    files::write(&root.join("etc/passwd"), &format!("root:x:0:0::/:/usr/sbin/nologin\n{account}\n"))?;
    files::write(&root.join("etc/group"), &format!("root:x:0:\noutrigger:x:{USER_ID}:\n"))?;
    files::write(&root.join("etc/nsswitch.conf"), "passwd: files\ngroup: files\nhosts: files dns\n")?;
    files::copy_executable(&program.binary, &root.join(ENTRY_POINT.trim_start_matches('/')))?;
    files::copy_folder(&program.documents, &root.join("usr/share/doc/outrigger"))?;
    files::copy(
        &release.checkout.folder.join("docker/outrigger.yaml"),
        &root.join(CONFIG_FILE.trim_start_matches('/')),
    )?;
    Ok(root)
}

fn add_text(release: &Release<'_>, layout: &Path, media_type: &str, text: &str) -> Result<String, Failure> {
    let file = release.work.join("blob.json");
    files::write(&file, text)?;
    add_blob(layout, media_type, &file)
}

/// Stores a file under its digest, and returns the fields of its descriptor.
fn add_blob(layout: &Path, media_type: &str, file: &Path) -> Result<String, Failure> {
    let digest = files::sha256(file)?;
    files::copy(file, &layout.join("blobs/sha256").join(&digest))?;
    Ok(format!(r#""mediaType": "{media_type}", "digest": "sha256:{digest}", "size": {}"#, files::size(file)?))
}
