//! Lists the outside code in the binary, for the licence notices and for the list of contents.
//!
//! That is the crates that are linked, without macros, build scripts and tests; the Lua and OpenSSL that build scripts
//! compile; and the packages that are bundled into the page.

use std::path::PathBuf;

use super::architecture::Architecture;
use super::{Release, binary};
use crate::failure::Failure;
use crate::files;

/// Cargo treats these as tools of the build, but their C code is linked. Each comes with the crate that builds it.
const BUILT_IN: &[(&str, &str)] = &[("lua-src", "mlua-sys"), ("openssl-src", "openssl-sys")];
/// C libraries that scanners know only by their own names: the crate that holds each, its name, and its licence. That of
/// librdkafka includes the code that it bundles, such as LZ4, Snappy, cJSON and nanopb.
const C_LIBRARIES: &[(&str, &str, &str)] = &[
    ("libz-sys", "zlib", "Zlib"),
    ("openssl-src", "openssl", "Apache-2.0"),
    ("rdkafka-sys", "librdkafka", "BSD-2-Clause AND BSD-3-Clause AND MIT AND Zlib AND Apache-2.0"),
];
/// The page's bundler writes the licences of its packages here.
pub(super) const PAGE_LICENCES: &str = "collector/web/ui/dist/licences.md";

/// An outside package.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Package {
    pub(super) name: String,
    pub(super) version: String,
    /// An SPDX expression.
    pub(super) licence: String,
}

/// A crate from the registry.
pub(super) struct Crate {
    pub(super) package: Package,
    /// The SHA-256 of its `.crate` file.
    pub(super) checksum: String,
    pub(super) folder: PathBuf,
}

/// All outside code of one binary.
pub(super) struct Libraries {
    pub(super) crates: Vec<Crate>,
    pub(super) c_libraries: Vec<Package>,
    pub(super) page: Vec<Package>,
}

/// Fetches the crates for an architecture and lists them.
pub(super) fn list(release: &Release<'_>, architecture: &Architecture) -> Result<Libraries, Failure> {
    let checkout = release.checkout;
    let tree = |edges: &str| {
        let mut cargo = binary::cargo(release, architecture)?;
        cargo.args(["tree", "--locked", "--package", "outrigger", "--prefix", "none", "--format", "{p}|{l}"]);
        cargo.args(["--features", binary::FEATURES]);
        Ok(parse_tree(&files::output(cargo.args(["--edges", edges, "--target", &architecture.rust_target()]))?))
    };
    files::output(binary::cargo(release, architecture)?.args(["fetch", "--locked"]))?;
    let mut packages: Vec<Package> = tree("normal,no-proc-macro")?;
    let mut built_in: Vec<Package> = tree("normal,build")?;
    built_in.retain(|tool| {
        BUILT_IN.iter().any(|(name, user)| tool.name == *name && packages.iter().any(|linked| linked.name == *user))
    });
    packages.extend(built_in);
    packages.sort();

    let lock = files::read(&checkout.folder.join("Cargo.lock"))?;
    let sources = checkout.cargo_home.join("registry/src");
    let registries = files::names(&sources)?;
    let mut crates = Vec::new();
    for package in packages {
        let name = format!("{}-{}", package.name, package.version);
        let folder = registries.iter().map(|registry| sources.join(registry).join(&name)).find(|path| path.is_dir());
        let (Some(folder), Some(checksum)) = (folder, checksum(&lock, &package)) else {
            return Err(Failure::Refused(format!("{name} is not from a registry, so its origin cannot be listed")));
        };
        if package.licence.is_empty() {
            return Err(Failure::Refused(format!("{name} names no licence, so it cannot be shipped")));
        }
        crates.push(Crate { package, checksum, folder });
    }
    let page = parse_page(&files::read(&checkout.folder.join(PAGE_LICENCES))?);
    Ok(Libraries { c_libraries: c_libraries(&crates)?, crates, page })
}

/// Lists the [`C_LIBRARIES`]. A crate's version ends in that of its library, but zlib's is only in its header.
pub(super) fn c_libraries(crates: &[Crate]) -> Result<Vec<Package>, Failure> {
    let version_in = |holder: &Crate| {
        if let Some((_, version)) = holder.package.version.split_once('+') {
            return Some(version.to_string());
        }
        let header = files::read(&holder.folder.join("src/zlib/zlib.h")).ok()?;
        Some(header.split_once("#define ZLIB_VERSION \"")?.1.split_once('"')?.0.to_string())
    };
    C_LIBRARIES
        .iter()
        .map(|&(holder, name, licence)| {
            let version = crates.iter().find(|library| library.package.name == holder).and_then(version_in);
            let version =
                version.ok_or_else(|| Failure::Refused(format!("cannot find the version of {name} in {holder}")))?;
            Ok(Package { name: name.to_string(), version, licence: licence.to_string() })
        })
        .collect()
}

/// Reads lines of `cargo tree --format '{p}|{l}'`, without repeats and without our own crates.
pub(super) fn parse_tree(text: &str) -> Vec<Package> {
    // A crate of ours has its folder behind its version.
    let lines = text.lines().map(str::trim_end).filter(|line| !line.is_empty() && !line.contains(" (/"));
    let mut packages: Vec<Package> = lines.filter_map(parse_crate).collect();
    packages.sort();
    packages.dedup();
    packages
}

fn parse_crate(line: &str) -> Option<Package> {
    let (package, licence) = line.trim_end_matches(" (*)").split_once('|')?;
    let (name, version) = package.split_once(" v")?;
    // Old crates separate alternatives by a slash.
    let licence = licence.split('/').map(str::trim).collect::<Vec<_>>().join(" OR ");
    Some(Package { name: name.to_string(), version: version.split(' ').next()?.to_string(), licence })
}

/// Reads the headings of the form `## NAME - VERSION (LICENCE)`.
pub(super) fn parse_page(text: &str) -> Vec<Package> {
    text.lines()
        .filter_map(|line| {
            let (name, rest) = line.strip_prefix("## ")?.split_once(" - ")?;
            let (version, licence) = rest.strip_suffix(')')?.split_once(" (")?;
            Some(Package { name: name.to_string(), version: version.to_string(), licence: licence.to_string() })
        })
        .collect()
}

pub(super) fn checksum(lock: &str, package: &Package) -> Option<String> {
    let start = format!("\nname = \"{}\"\nversion = \"{}\"\n", package.name, package.version);
    let mut entry = lock.split_once(&start)?.1.lines().take_while(|line| !line.is_empty());
    entry.find_map(|line| line.strip_prefix("checksum = \"")?.strip_suffix('"')).map(str::to_string)
}
