//! Checks and installs what a suite needs beyond Rust and a C compiler.
//!
//! Always true:
//! - every installation is announced before it starts;
//! - servers are unpacked into the target folder and never installed, so no system service is enabled;
//! - only [`Need::System`] changes the machine, and only for root. Other users are told the command.
//!
//! Start at [`Need`].

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

use crate::failure::Failure;
use crate::suites::Form;
use crate::{release, stage, suites};

/// The oldest Node that the web UI's tools and the JavaScript clients run on.
const NODE_OLDEST: u32 = 26;
/// Folders of programs that an ordinary user's path leaves out.
const ADMINISTRATOR_FOLDERS: [&str; 3] = ["/usr/local/sbin", "/usr/sbin", "/sbin"];

/// A folder of test data that is no part of this project.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TestData {
    what: &'static str,
    /// The environment variable that names the folder.
    variable: &'static str,
    /// Its name in a folder of test data.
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
    /// Something that a machine may be unable to have: its description, and a shell command that succeeds when it has it.
    Machine(&'static str, &'static str),
    /// Data that is no part of this project, and that a machine may be unable to get.
    Data(TestData),
    /// A program that the user has to install: its description, and a shell command that succeeds when it is installed.
    Program(&'static str, &'static str),
    /// Node, at least [`NODE_OLDEST`], with npm.
    Node,
    /// A Debian package that works only in its usual place, and a shell command that succeeds when it is installed.
    System(&'static str, &'static str),
    /// A Debian package to unpack into the target folder, and a shell command that succeeds when it is installed or
    /// unpacked. The command finds the folder in `$UNPACKED`.
    Unpacked(&'static str, &'static str),
    /// A script that installs pinned packages into the target folder, and what they are.
    Script(&'static str, &'static str),
    /// Pinned tools of the release, and what they are.
    Tools(fn() -> Result<(), Failure>, &'static str),
    /// The feature `kafka` in the dev build, and what compiling it needs.
    KafkaClient(&'static [Need]),
    /// Needs of the suite's long form only.
    InLongForm(&'static [Need]),
}

/// The needs that this user cannot meet on this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MissingNeeds {
    /// Completes the sentence "it needs …".
    pub(crate) description: String,
    /// True when the machine cannot have one of them, so that installing the others would not help.
    pub(crate) is_unobtainable: bool,
}

/// `cargo xtask ready`: installs what the named suites need, or what all of them need.
pub(crate) fn run(arguments: &[String]) -> Result<(), Failure> {
    let named = arguments.iter().map(|name| suites::named(name)).collect::<Result<Vec<_>, _>>()?;
    let chosen = if named.is_empty() { suites::SUITES.iter().collect() } else { named };
    let mut installer = Installer::default();
    for suite in chosen {
        let needs = suite.needs_in(Form::Short);
        match missing(&needs) {
            Some(missing) => println!("ready: `{}` cannot run here: it needs {}", suite.name, missing.description),
            None => installer.install(&needs)?,
        }
    }
    Ok(())
}

/// Checks the needs, as [`suites::Suite::needs_in`] lists them. Installs nothing.
pub(crate) fn missing(needs: &[Need]) -> Option<MissingNeeds> {
    let has_apt = holds("command -v apt-get");
    let may_install = has_apt && holds("test \"$(id -u)\" = 0");
    let mut unobtainable = Vec::new();
    let mut programs = Vec::new();
    let mut packages = Vec::new();
    for need in needs {
        match *need {
            Need::Machine(what, proof) if !holds(proof) => unobtainable.push(what.to_string()),
            Need::Data(data) if !data.folder().is_dir() => unobtainable.push(data.description()),
            Need::Program(what, proof) if !holds(proof) => programs.push(what.to_string()),
            Need::Node => programs.extend(missing_node()),
            Need::System(package, proof) if !may_install && !holds(proof) => packages.push(package),
            Need::Unpacked(package, proof) if !has_apt && !holds(proof) => packages.push(package),
            Need::Machine(..) | Need::Data(_) | Need::Program(..) | Need::System(..) | Need::Unpacked(..) => {}
            Need::Script(..) | Need::Tools(..) | Need::KafkaClient(_) | Need::InLongForm(_) => {}
        }
    }
    if !packages.is_empty() {
        programs.push(format!("Debian packages (sudo apt-get install --no-install-recommends {})", packages.join(" ")));
    }
    let is_unobtainable = !unobtainable.is_empty();
    let description = [unobtainable, programs].concat().join(", and ");
    (!description.is_empty()).then_some(MissingNeeds { description, is_unobtainable })
}

/// Installs what the short form of a suite needs, or fails with the needs that cannot be met.
pub(crate) fn require(suite: &str) -> Result<(), Failure> {
    let needs = suites::named(suite)?.needs_in(Form::Short);
    match missing(&needs) {
        Some(missing) => Err(Failure::Refused(format!("this needs {}", missing.description))),
        None => Installer::default().install(&needs),
    }
}

/// Installs needs, and runs each script only once however many suites need it.
#[derive(Default)]
pub(crate) struct Installer {
    installed: BTreeSet<&'static str>,
}

impl Installer {
    /// Installs the needs that are not met yet.
    pub(crate) fn install(&mut self, needs: &[Need]) -> Result<(), Failure> {
        install_packages(needs)?;
        for need in needs {
            let (Need::Script(_, what) | Need::Tools(_, what)) = *need else { continue };
            if self.installed.contains(what) {
                continue;
            }
            println!("installing, unless already there: {what}");
            if let Need::Script(script, _) = *need {
                stage::run(&mut stage::program("sh", &[script]))?;
            } else if let Need::Tools(install, _) = *need {
                install()?;
            }
            self.installed.insert(what);
        }
        Ok(())
    }
}

fn install_packages(needs: &[Need]) -> Result<(), Failure> {
    let mut system = Vec::new();
    let mut unpacked = Vec::new();
    for need in needs {
        if let Need::System(package, proof) = *need
            && !holds(proof)
        {
            system.push(package);
        } else if let Need::Unpacked(package, proof) = *need
            && !holds(proof)
        {
            unpacked.push(package);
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
        if let Need::System(package, proof) | Need::Unpacked(package, proof) = *need
            && !holds(proof)
        {
            return Err(Failure::Refused(format!("{package} is installed, but `{proof}` fails")));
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
    stage::real_input_folder().join("debian")
}

impl TestData {
    fn description(self) -> String {
        let TestData { what, variable, .. } = self;
        let folder = self.folder();
        let advice = if std::env::var_os(variable).is_some() {
            format!("{variable} names that folder")
        } else {
            format!("run `sh tests/real-input/fetch-data.sh`, or set {variable}")
        };
        format!("{what} in {} ({advice})", folder.display())
    }

    /// The folder that the variable names, else one beside the checkout, else the one that fetch-data.sh fills.
    pub(crate) fn folder(self) -> PathBuf {
        if let Some(given) = std::env::var_os(self.variable) {
            return crate::repository().join(given);
        }
        let beside = crate::repository().with_file_name("shared").join("data").join(self.name);
        if beside.is_dir() { beside } else { crate::repository().join("target/data").join(self.name) }
    }
}

fn holds(proof: &str) -> bool {
    stage::succeeds(add_unpacked_programs(&mut stage::program("sh", &["-c", proof])).env("UNPACKED", unpacked_folder()))
}

fn missing_node() -> Option<String> {
    let printed = stage::program("node", &["--version"]).output().map(|output| output.stdout).unwrap_or_default();
    node_problem(String::from_utf8_lossy(&printed).trim()).or_else(|| (!holds("command -v npm")).then(|| "npm".into()))
}

/// Checks what `node --version` printed, such as `v26.15.1`.
fn node_problem(version: &str) -> Option<String> {
    let major: Option<u32> = version.trim_start_matches('v').split('.').next().and_then(|part| part.parse().ok());
    let found = if version.is_empty() { "none" } else { version };
    (major < Some(NODE_OLDEST)).then(|| format!("Node {NODE_OLDEST} or newer (found {found})"))
}

#[cfg(test)]
mod tests;
