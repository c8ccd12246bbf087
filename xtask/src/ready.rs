//! Checks and installs what a suite needs beyond Rust and a C compiler.
//!
//! Always true:
//! - every installation is announced before it starts;
//! - servers are unpacked into the target folder and never installed, so no system service is enabled;
//! - only [`Need::System`] changes the machine, and only for root. Other users are told the command.
//!
//! Start at [`Need`].

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::{release, stage, suites};

/// The oldest Node that the web UI's tools and the JavaScript clients run on.
const NODE_OLDEST: [u32; 2] = [20, 19];
/// Folders of programs that an ordinary user's path leaves out.
const ADMINISTRATOR_FOLDERS: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

/// A folder of test data that is no part of this project.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TestData {
    what: &'static str,
    /// The environment variable that names the folder.
    variable: &'static str,
    /// Its name in the folder of test data beside the checkout.
    name: &'static str,
}

pub(crate) const PROMQL_SCRIPTS: TestData = TestData {
    what: "the folder promql/promqltest/testdata of Prometheus",
    variable: "OUTRIGGER_PROMQL_SCRIPTS",
    name: "promqltest",
};
pub(crate) const LABELLED_INCIDENTS: TestData =
    TestData { what: "the labelled incidents of Nezha", variable: "OUTRIGGER_LABELLED_INCIDENTS", name: "incidents" };

/// Something that a suite needs.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Need {
    /// Something that cannot be installed: its description, and a shell command that succeeds when the machine has it.
    Machine(&'static str, &'static str),
    /// Node, at least [`NODE_OLDEST`], with npm.
    Node,
    /// Data that cannot be installed.
    Data(TestData),
    /// A Debian package that works only in its usual place, and a shell command that succeeds when it is installed.
    System(&'static str, &'static str),
    /// A Debian package to unpack into the target folder, and a shell command that succeeds when it is installed or
    /// unpacked. The command finds the folder in `$UNPACKED`.
    Unpacked(&'static str, &'static str),
    /// A script that installs pinned packages into the target folder, and what they are.
    Script(&'static str, &'static str),
    /// Pinned tools of the release, and what they are.
    Tools(fn() -> Result<(), Failure>, &'static str),
}

/// `cargo xtask ready`: installs what the named suites need, or what all of them need.
pub(crate) fn run(arguments: &[String]) -> Result<(), Failure> {
    let named = arguments.iter().map(|name| suites::named(name)).collect::<Result<Vec<_>, _>>()?;
    let chosen = if named.is_empty() { suites::SUITES.iter().collect() } else { named };
    for suite in chosen {
        match missing(suite.needs) {
            Some(missing) => println!("ready: `{}` cannot run here: it needs {missing}", suite.name),
            None => install(suite.needs)?,
        }
    }
    Ok(())
}

/// Describes the needs that this user cannot meet on this machine. Installs nothing.
pub(crate) fn missing(needs: &[Need]) -> Option<String> {
    let has_apt = holds("command -v apt-get");
    let may_install = has_apt && holds("test \"$(id -u)\" = 0");
    let (mut missing, mut packages) = (Vec::new(), Vec::new());
    for need in needs {
        match *need {
            Need::Machine(what, proof) if !holds(proof) => missing.push(what.to_string()),
            Need::Node => missing.extend(missing_node()),
            Need::Data(data) if !data.folder().is_dir() => missing.push(format!("{} in {}", data.what, data.variable)),
            Need::System(package, proof) if !may_install && !holds(proof) => packages.push(package),
            Need::Unpacked(package, proof) if !has_apt && !holds(proof) => packages.push(package),
            Need::Machine(..) | Need::Data(_) | Need::System(..) | Need::Unpacked(..) => {}
            Need::Script(..) | Need::Tools(..) => {}
        }
    }
    if !packages.is_empty() {
        missing.push(format!("Debian packages (sudo apt-get install --no-install-recommends {})", packages.join(" ")));
    }
    (!missing.is_empty()).then(|| missing.join(", and "))
}

/// Installs the needs, or fails with those that cannot be met.
pub(crate) fn require(needs: &[Need]) -> Result<(), Failure> {
    match missing(needs) {
        Some(missing) => Err(Failure::Refused(format!("this needs {missing}"))),
        None => install(needs),
    }
}

/// Installs the needs that are not met yet.
pub(crate) fn install(needs: &[Need]) -> Result<(), Failure> {
    let (mut system, mut unpacked) = (Vec::new(), Vec::new());
    for need in needs {
        match *need {
            Need::System(package, proof) if !holds(proof) => system.push(package),
            Need::Unpacked(package, proof) if !holds(proof) => unpacked.push(package),
            Need::Machine(..) | Need::Node | Need::Data(_) | Need::System(..) | Need::Unpacked(..) => {}
            Need::Script(..) | Need::Tools(..) => {}
        }
    }
    if !system.is_empty() {
        println!("installing on this machine, with apt-get: {}", system.join(" "));
        stage::run(&mut stage::program("apt-get", &["update", "-qq"]))?;
        let mut install = stage::program("apt-get", &["install", "-y", "-qq", "--no-install-recommends"]);
        stage::run(install.args(system).env("DEBIAN_FRONTEND", "noninteractive"))?;
    }
    if !unpacked.is_empty() {
        println!("unpacking into {}: {}", unpacked_folder().display(), unpacked.join(" "));
        stage::run(stage::program("sh", &["tests/real-input/debian.sh"]).args(unpacked))?;
    }
    for need in needs {
        if let Need::Script(_, what) | Need::Tools(_, what) = need {
            println!("installing, unless already there: {what}");
        }
        match *need {
            Need::Script(script, _) => stage::run(&mut stage::program("sh", &[script]))?,
            Need::Tools(install, _) => install()?,
            Need::System(package, proof) | Need::Unpacked(package, proof) if !holds(proof) => {
                return Err(Failure::Refused(format!("{package} is installed, but `{proof}` fails")));
            }
            Need::Machine(..) | Need::Node | Need::Data(_) | Need::System(..) | Need::Unpacked(..) => {}
        }
    }
    Ok(())
}

/// Returns cargo-nextest: the user's own, else the pinned one of conda-forge.
pub(crate) fn nextest() -> Result<PathBuf, Failure> {
    if stage::succeeds(&mut stage::program("cargo-nextest", &["nextest", "--version"])) {
        return Ok(PathBuf::from("cargo-nextest"));
    }
    if !holds("command -v micromamba") {
        return Err(Failure::Refused("cargo-nextest is faster, but is not installed (https://nexte.st)".to_string()));
    }
    release::install_nextest()
}

/// Where the suites install their programs.
pub(crate) fn real_input_folder() -> PathBuf {
    let given = std::env::var_os("OUTRIGGER_REAL_INPUT").map(PathBuf::from);
    given.unwrap_or_else(|| crate::repository().join("target/real-input"))
}

/// Lets a command find the unpacked programs and their libraries, after those of the system, and the test data.
pub(crate) fn add_unpacked_programs(command: &mut Command) -> &mut Command {
    let root = unpacked_folder();
    let path = std::env::var_os("PATH").unwrap_or_default();
    let system = std::env::split_paths(&path).chain(ADMINISTRATOR_FOLDERS.map(PathBuf::from));
    let programs = system.chain(["usr/bin", "usr/sbin", "bin", "sbin"].map(|folder| root.join(folder)));
    let libraries = ["usr/lib", "lib"].map(|lib| root.join(format!("{lib}/{}-linux-gnu", std::env::consts::ARCH)));
    command.env("PATH", std::env::join_paths(programs).unwrap_or(path.clone()));
    if libraries.iter().any(|folder| folder.is_dir()) {
        command.env("LD_LIBRARY_PATH", std::env::join_paths(libraries).unwrap_or_default());
    }
    command.envs([PROMQL_SCRIPTS, LABELLED_INCIDENTS].map(|data| (data.variable, data.folder())))
}

fn unpacked_folder() -> PathBuf {
    real_input_folder().join("debian")
}

impl TestData {
    /// By default, test data lies in a folder beside the checkout.
    fn folder(self) -> PathBuf {
        let beside = || crate::repository().with_file_name("shared").join("data").join(self.name);
        std::env::var_os(self.variable).map_or_else(beside, |given| crate::repository().join(Path::new(&given)))
    }
}

fn holds(proof: &str) -> bool {
    stage::succeeds(add_unpacked_programs(&mut stage::program("sh", &["-c", proof])).env("UNPACKED", unpacked_folder()))
}

fn missing_node() -> Option<String> {
    let printed = stage::program("node", &["--version"]).output().map(|output| output.stdout).unwrap_or_default();
    node_problem(String::from_utf8_lossy(&printed).trim()).or_else(|| (!holds("command -v npm")).then(|| "npm".into()))
}

/// Checks what `node --version` printed, such as `v20.19.2`.
fn node_problem(version: &str) -> Option<String> {
    let numbers: Vec<u32> = version.trim_start_matches('v').split('.').map_while(|part| part.parse().ok()).collect();
    let ([major, minor], found) = (NODE_OLDEST, if version.is_empty() { "none" } else { version });
    (numbers.as_slice() < NODE_OLDEST.as_slice()).then(|| format!("Node {major}.{minor} or newer (found {found})"))
}

#[cfg(test)]
mod tests;
