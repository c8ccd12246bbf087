//! `cargo xtask release`: makes every file that a version is published as, without Docker.
//!
//! Always true:
//! - every suite has passed on the files that are released, unless the caller waives that;
//! - each architecture has one binary, and its archive, package and image hold the same bytes of it;
//! - the files depend on the commit, on packaging/pins.txt and on the versions of tar, gzip, xz, ar and dpkg-deb. They
//!   do not depend on the time, the user or the folder.
//!
//! Start at [`make`].

mod architecture;
mod archive;
mod binary;
mod chart;
mod checkout;
mod contents;
mod deb;
mod image;
mod manifests;
mod notices;
mod pins;
mod prove;
mod request;
mod sbom;
mod tools;

use std::path::{Path, PathBuf};

use crate::failure::Failure;
use crate::{files, stage};
use architecture::Architecture;
use checkout::Checkout;
use request::ReleaseTask;
pub(crate) use request::Request;
use tools::Tools;

/// The largest archive or package that a user has to download. A larger one fails the release.
/// librdkafka and its OpenSSL take about 2.5 MB of this.
const DOWNLOAD_BYTES_MAX: u64 = 22_500_000;
const CHECKSUMS: &str = "SHA256SUMS";

/// What every artefact of one run is made from.
struct Release<'a> {
    checkout: &'a Checkout,
    version: &'a str,
    tools: &'a Tools,
    /// A folder for intermediate files, empty at the start.
    work: PathBuf,
    out: PathBuf,
}

/// What the artefacts of one architecture share.
struct Program {
    architecture: &'static Architecture,
    binary: PathBuf,
    /// A folder with the README and all licences.
    documents: PathBuf,
}

/// Makes a release, or runs one of the subcommands.
///
/// `require_every_pass` fails unless every suite has passed on the present files.
pub(crate) fn run(request: &Request, require_every_pass: fn() -> Result<(), Failure>) -> Result<(), Failure> {
    match &request.task {
        Some(ReleaseTask::Prove(request)) => prove::run(request),
        Some(ReleaseTask::Manifests) => manifests::write(),
        None => release(request, require_every_pass),
    }
}

/// Installs the pinned mdBook and link checker, and returns their directory.
pub(crate) fn install_book_tools() -> Result<PathBuf, Failure> {
    Tools::new()?.book()
}

/// Installs helm and actionlint for the tests.
pub(crate) fn install_checkers() -> Result<(), Failure> {
    Tools::new()?.checkers().map(drop)
}

/// Installs the pinned linters, and returns their directory.
pub(crate) fn install_linters() -> Result<PathBuf, Failure> {
    Tools::new()?.linters()
}

/// Installs the pinned cargo-nextest, and returns its path.
pub(crate) fn install_nextest() -> Result<PathBuf, Failure> {
    Tools::new()?.nextest()
}

/// Installs the pinned cargo-deny.
pub(crate) fn install_deny() -> Result<(), Failure> {
    Tools::new()?.deny().map(drop)
}

/// Checks the dependencies against deny.toml. Advisories need the network, so a workflow checks those.
pub(crate) fn check_dependencies() -> Result<(), Failure> {
    let arguments = ["--locked", "--workspace", "check", "bans", "licenses", "sources"];
    stage::run(&mut stage::program(&Tools::new()?.deny()?.to_string_lossy(), &arguments))
}

/// Checks that the program and its tests compile for macOS, without warnings. Zig compiles the C code. Nothing is linked
/// or run: that needs Apple's SDK.
pub(crate) fn check_macos() -> Result<(), Failure> {
    const TARGET: &str = "aarch64-apple-darwin";
    let zig = Tools::new()?.zig()?;
    stage::run(&mut stage::program("rustup", &["target", "add", TARGET]))?;
    let mut check = files::program(&zig.join("bin/cargo-zigbuild"));
    check.args([
        "clippy",
        "--locked",
        "--workspace",
        "--all-targets",
        "--keep-going",
        "--target",
        TARGET,
        "--",
        "--deny",
        "warnings",
    ]);
    stage::run(check.env("CARGO_ZIGBUILD_PYTHON_PATH", "false").env("CARGO_ZIGBUILD_ZIG_PATH", zig.join("ziglang/zig")))
}

/// Installs Zig for [`check_macos`].
pub(crate) fn install_zig() -> Result<(), Failure> {
    Tools::new()?.zig().map(drop)
}

fn release(request: &Request, require_every_pass: fn() -> Result<(), Failure>) -> Result<(), Failure> {
    let checkout = Checkout::read(crate::repository())?;
    if !request.allows_changes {
        checkout.require_clean()?;
    }
    if !request.allows_untested {
        require_every_pass()?;
    }
    let tools = Tools::new()?;
    let version = request.version.as_ref().unwrap_or(&checkout.version);
    let out = request.out.clone().unwrap_or_else(|| default_out(version));
    require_no_foreign_files(&out)?;
    let first = Release { checkout: &checkout, version, tools: &tools, work: work_folder("first"), out };
    let checksums = make(&first, request)?;
    if request.is_twice {
        let second = work_folder("second");
        files::empty_folder(&second)?;
        let copy = checkout.copy_to(&second)?;
        let again = Release { checkout: &copy, work: second.join("work"), out: second.join("out"), ..first };
        compare(&checksums, &make(&again, request)?, &again.out)?;
    }
    println!("\nrelease {version} is in {}", first.out.display());
    for (checksum, name) in checksums.lines().filter_map(|line| line.split_once("  ")) {
        println!("{:>10} {checksum} {name}", files::size(&first.out.join(name))?);
    }
    Ok(())
}

/// Makes all artefacts, and returns the text of their checksum file.
fn make(release: &Release<'_>, request: &Request) -> Result<String, Failure> {
    files::empty_folder(&release.work)?;
    files::empty_folder(&release.out)?;
    // Everything that can fail quickly comes before the long build.
    chart::package(release)?;
    for architecture in request.architectures() {
        image::fetch_packages(release, architecture)?;
    }
    let mut programs = Vec::new();
    for architecture in request.architectures() {
        let libraries = contents::list(release, architecture)?;
        let documents = notices::documents(release, architecture, &libraries)?;
        let given = request.binary_for(architecture);
        let binary = given.map_or_else(|| binary::build(release, architecture), Ok)?;
        binary::check(release, architecture, &binary, request.newer_glibc())?;
        let program = Program { architecture, binary, documents };
        sbom::write(release, &program, &libraries)?;
        programs.push(program);
    }
    let completions = binary::completions(release, &programs)?;
    let mut downloads = Vec::new();
    for program in &programs {
        downloads.push(archive::make(release, program, &completions)?);
        downloads.push(deb::make(release, program, &completions)?);
    }
    image::make(release, &programs)?;
    let names = files::below(&release.out)?;
    let checksums = files::output(stage::program("sha256sum", &[]).args(names).current_dir(&release.out))?;
    files::write(&release.out.join(CHECKSUMS), &checksums)?;
    for download in &downloads {
        require_small(download)?;
    }
    Ok(checksums)
}

/// The output folder is emptied, so it may hold only an earlier release.
fn require_no_foreign_files(out: &Path) -> Result<(), Failure> {
    let names = if out.exists() { files::below(out)? } else { Vec::new() };
    match names.iter().find(|name| !is_artefact(name)) {
        Some(name) => Err(Failure::Refused(format!("{} holds `{name}`; give --out an empty folder", out.display()))),
        None => Ok(()),
    }
}

fn is_artefact(name: &str) -> bool {
    let has_ending = [".tar.xz", ".deb", ".tgz", ".oci.tar", ".cdx.json"].iter().any(|ending| name.ends_with(ending));
    name == CHECKSUMS || (name.starts_with("outrigger") && has_ending && !name.contains('/'))
}

fn require_small(download: &Path) -> Result<(), Failure> {
    let bytes = files::size(download)?;
    if bytes > DOWNLOAD_BYTES_MAX {
        let file = download.display();
        return Err(Failure::Refused(format!("{file} has {bytes} bytes; a download may have {DOWNLOAD_BYTES_MAX}")));
    }
    Ok(())
}

fn compare(first: &str, second: &str, second_out: &Path) -> Result<(), Failure> {
    if first == second {
        println!("a second build in another folder gave the same bytes");
        return Ok(());
    }
    let changed = first.lines().filter(|line| !second.contains(line)).filter_map(|line| line.split_once("  "));
    let names: Vec<&str> = changed.map(|(_, name)| name).collect();
    Err(Failure::Refused(format!("the second build, in {}, differs in {}", second_out.display(), names.join(", "))))
}

fn default_out(version: &str) -> PathBuf {
    stage::target_folder().join("packages").join(version)
}

fn work_folder(name: &str) -> PathBuf {
    stage::target_folder().join("packaging").join(name)
}

#[cfg(test)]
mod tests;
