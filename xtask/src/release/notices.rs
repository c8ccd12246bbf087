//! The documents that travel with every binary: the README, our licence, and the licences of all outside code in it.
//! The archive and the package also get the guides.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::Release;
use super::architecture::Architecture;
use super::contents::{Crate, Libraries, PAGE_LICENCES};
use crate::failure::Failure;
use crate::files;

const OWN_DOCUMENTS: &[&str] = &["README.md", "README.ko.md", "LICENSE", "CHANGELOG.md"];
/// What the README links to. A download has no other way to them.
const GUIDE_FOLDERS: &[&str] = &["docs/", "dashboards/", "kubernetes/", "docker/"];
const GUIDE_FILES: &[&str] = &["docker-compose.yml", "CONTRIBUTING.md"];
/// File names of licences start like this, in any case.
const LICENCE_NAMES: &[&str] = &["license", "licence", "copying", "copyright", "notice", "unlicense"];
/// Folders of a crate that are not compiled.
const UNUSED_FOLDERS: &[&str] = &["tests", "benches", "examples", "contrib", "docs", "debian", "packaging", "perl"];
const RULE: &str =
    "----------------------------------------------------------------------------------------------------";

/// Returns a folder with the documents.
pub(super) fn documents(
    release: &Release<'_>,
    architecture: &Architecture,
    libraries: &Libraries,
) -> Result<PathBuf, Failure> {
    let source = &release.checkout.folder;
    let folder = release.work.join(format!("documents-{}", architecture.name));
    for name in OWN_DOCUMENTS {
        files::copy(&source.join(name), &folder.join(name))?;
    }
    let rust = release.tools.rust(architecture)?.join("share/doc/rust");
    let zig = release.tools.zig()?.join("ziglang");
    let notices = folder.join("third-party");
    let copied = [
        (source.join(PAGE_LICENCES), "page.md"),
        (rust.join("COPYRIGHT-library.html"), "rust-standard-library.html"),
        (rust.join("licenses/MIT.txt"), "MIT.txt"),
        // The linker adds these two: arithmetic routines, and the unwinder for panics.
        (zig.join("LICENSE"), "zig-runtime.txt"),
        (zig.join("lib/libunwind/LICENSE.TXT"), "libunwind.txt"),
    ];
    for (from, name) in &copied {
        files::copy(from, &notices.join(name))?;
    }
    files::write(&notices.join("crates.txt"), &crate_notices(&libraries.crates)?)?;
    Ok(folder)
}

/// Puts the guides and the files for deployments beside the README in `folder`.
pub(super) fn add_guides(release: &Release<'_>, folder: &Path) -> Result<(), Failure> {
    let checkout = release.checkout;
    for name in GUIDE_FOLDERS {
        checkout.export(name, &folder.join(name))?;
    }
    for name in GUIDE_FILES {
        files::copy(&checkout.folder.join(name), &folder.join(name))?;
    }
    Ok(())
}

/// Lists the crates, and then each distinct licence text once, with the crates that have it.
pub(super) fn crate_notices(crates: &[Crate]) -> Result<String, Failure> {
    let mut notices = String::from("Outrigger contains these crates. Their licence texts follow the list.\n\n");
    let mut users_by_text: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for Crate { package, folder, .. } in crates {
        let name = format!("{} {}", package.name, package.version);
        notices.push_str(&format!("{name}: {}\n", package.licence));
        let paths: Vec<String> = files::below(folder)?.into_iter().filter(|path| is_licence(path)).collect();
        for path in &paths {
            users_by_text.entry(files::read(&folder.join(path))?).or_default().push(format!("{name}, {path}"));
        }
        if paths.is_empty() {
            let Some((_, text)) = [("Apache-2.0", "../LICENSE"), ("MIT", "MIT.txt")]
                .into_iter()
                .find(|(licence, _)| package.licence.split(" OR ").any(|choice| choice == *licence))
            else {
                return Err(Failure::Refused(format!("{name} has no text for its licence, {}", package.licence)));
            };
            let authors = authors(&files::read(&folder.join("Cargo.toml"))?);
            notices.push_str(&format!("    Copyright {authors}. The crate has no licence file; see {text}.\n"));
        }
    }
    for (text, users) in users_by_text {
        notices.push_str(&format!("\n{RULE}\n{}\n{RULE}\n\n{}\n", users.join("\n"), text.trim_end()));
    }
    Ok(notices)
}

/// Includes the licences of C libraries inside a crate.
fn is_licence(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path).to_lowercase();
    let is_unused = path.split('/').any(|folder| UNUSED_FOLDERS.contains(&folder));
    !is_unused && !name.ends_with(".rs") && LICENCE_NAMES.iter().any(|start| name.starts_with(start))
}

fn authors(manifest: &str) -> String {
    let list = manifest.split_once("\nauthors = [").and_then(|(_, rest)| rest.split_once("]\n"));
    let names: Vec<&str> = list.map_or("", |(list, _)| list).split('"').skip(1).step_by(2).collect();
    if names.is_empty() { "its authors".to_string() } else { names.join(", ") }
}
