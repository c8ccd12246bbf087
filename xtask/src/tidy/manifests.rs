//! What the manifests of members may say: their name, and what they take from the root.

use std::collections::BTreeSet;

use toml_edit::Item;

use super::Finding;
use super::groups::folder_name;
use super::manifest::DependencyKind;
use super::tree::Tree;

/// Package fields that come from `[workspace.package]`.
const INHERITED: &[&str] =
    &["version.workspace", "edition.workspace", "rust-version.workspace", "license.workspace", "publish.workspace"];

/// A longer list of packages in the profiles names other crates' dependencies, and decays with each update.
const TUNED_PACKAGES_MAX: usize = 25;

/// Folder name = crate name.
pub(super) fn names(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in tree.members() {
        let folder = folder_name(&member.folder);
        if member.name() != folder {
            let message = format!("the crate in `{folder}` is called `{}`", member.name());
            findings.push(Finding::new(member.manifest_path(), message));
        }
    }
    findings
}

/// Members say `workspace = true` and nothing about versions, paths or features.
pub(super) fn versions(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in tree.members() {
        for dependency in member.manifest.dependencies() {
            if !dependency.is_inherited {
                let message = format!(
                    "write `{}.workspace = true`; versions and features stand in the root manifest",
                    dependency.name
                );
                findings.push(Finding::at(member.manifest_path(), dependency.line, message));
            }
        }
    }
    for entry in tree.root().workspace_dependencies() {
        if entry.is_renamed {
            findings.push(Finding::at("Cargo.toml", entry.line, "a crate goes by its own name"));
        }
    }
    findings
}

/// A member names only crates that its code uses, and under `[dependencies]` only those that more than its tests use.
pub(super) fn used(tree: &Tree) -> Vec<Finding> {
    let files = tree.rust_files();
    let mut findings = Vec::new();
    for member in tree.members() {
        // The crate `tests` has nothing but tests.
        let member_files: Vec<_> = files.iter().filter(|file| file.crate_name == member.name()).collect();
        let has_product = member_files.iter().any(|file| !file.is_test);
        for dependency in member.manifest.dependencies() {
            let library = if dependency.name == "md-5" { "md5" } else { &dependency.name };
            let path = format!("{}::", library.replace('-', "_"));
            // A crate that is named only for its features.
            let unnamed = format!("use {} as _;", path.trim_end_matches("::"));
            let users: Vec<_> = member_files
                .iter()
                .filter(|file| has_path(&file.code, &path) || file.code.contains(&unnamed))
                .collect();
            let message = if users.is_empty() {
                format!("no code uses `{}`; remove the line", dependency.name)
            } else if has_product && dependency.kind == DependencyKind::Product && users.iter().all(|file| file.is_test)
            {
                format!("only tests use `{}`; move it to `[dev-dependencies]`", dependency.name)
            } else {
                continue;
            };
            findings.push(Finding::at(member.manifest_path(), dependency.line, message));
        }
    }
    findings
}

/// Tells whether a path in `code` starts with `start`: `wal::` starts neither `crate::wal::Log` nor `renewal::Log`.
fn has_path(code: &str, start: &str) -> bool {
    let continues = |character: char| character.is_alphanumeric() || character == '_';
    code.match_indices(start).any(|(at, _)| !code[..at].trim_end_matches("::").ends_with(continues))
}

/// Every member inherits the lints and the package fields.
pub(super) fn inherited(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in tree.members() {
        if !member.manifest.is_true("lints.workspace") {
            findings.push(Finding::new(member.manifest_path(), "takes no lints: add `[lints] workspace = true`"));
        }
        for field in INHERITED {
            if !member.manifest.is_true(&format!("package.{field}")) {
                findings.push(Finding::new(member.manifest_path(), format!("add `{field} = true` to `[package]`")));
            }
        }
    }
    findings
}

/// No pinned toolchain (one that is absent would be downloaded) and no flags (they would split the artefacts).
pub(super) fn no_build_flags(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for path in tree.files.keys() {
        if matches!(folder_name(path), "rust-toolchain" | "rust-toolchain.toml") {
            findings.push(Finding::new(path, "no toolchain is pinned; `rust-version` names the oldest"));
        }
    }
    for (path, text) in tree.files.iter().filter(|(path, _)| path.contains(".cargo/config")) {
        for (index, line) in text.lines().enumerate() {
            if ["rustflags", "linker", "rustc-wrapper"].iter().any(|flag| line.contains(flag)) {
                findings.push(Finding::at(path, index + 1, "no flags, linker or wrapper"));
            }
        }
    }
    findings
}

/// Few packages have settings of their own, in all profiles together.
pub(super) fn few_tuned_packages(tree: &Tree) -> Vec<Finding> {
    let root = tree.root();
    let mut names: BTreeSet<&str> = BTreeSet::new();
    for profile in ["dev", "release", "dist"] {
        if let Some(packages) = root.get(&format!("profile.{profile}.package")).and_then(Item::as_table_like) {
            names.extend(packages.iter().map(|(name, _)| name).filter(|name| *name != "*"));
        }
    }
    if names.len() <= TUNED_PACKAGES_MAX {
        return Vec::new();
    }
    let message = format!("{} packages have settings of their own; at most {TUNED_PACKAGES_MAX} may", names.len());
    vec![Finding::new("Cargo.toml", message)]
}
