//! Derives the files that the result of a suite depends on, and how close each is to what the suite is about.
//!
//! A suite depends on:
//! - the product code of every crate that its test programs and the binary link, by the manifests;
//! - its test files, and the test modules that they import;
//! - every file or folder of the repository that one of these names in a string, and the whole folder of a script;
//! - the whole repository, if it has a check that reads all of it.
//!
//! Too many inputs only cost a rerun, while a missing one would keep a stale pass. So the rules err on the side of more.
//! The exception is a bare word in a script, such as "docs": it counts only on a line that has a path or a call that takes one.
//!
//! Start at [`Sources::inputs`].

mod named_paths;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::ready::Need;
use crate::suites::{DURABLE_CRATES, Form, PROOFS, PROPERTIES, Step, Suite};
use crate::tidy::{DependencyKind, Member, RustFile, Tree};

/// The crate of the end-to-end tests.
const E2E_CRATE: &str = "tests";
/// The folders of its top-level modules.
const E2E_FOLDERS: [&str; 2] = ["tests/e2e/", "tests/src/"];
/// The roots of its two targets. They only declare modules, so they are not searched for imports.
const E2E_ROOTS: [&str; 2] = ["tests/e2e/main.rs", "tests/src/lib.rs"];
/// The crate of the binary.
const BINARY_CRATE: &str = "outrigger";
/// Files that decide how every test is built and run.
const BUILD_FILES: &[&str] = &[
    "Cargo.toml",
    "Cargo.lock",
    ".cargo/config.toml",
    ".config/nextest.toml",
    "tests/real-input/debian.sh",
    "xtask/src/builds.rs",
    "xtask/src/profile.rs",
    "xtask/src/ready.rs",
    "xtask/src/runner.rs",
];
/// The versions of the tools that xtask installs.
const TOOL_PINS: &str = "packaging/pins.txt";

/// How far a file is from what a suite is about. 0 is a subject or a test of the suite; each dependency adds 1.
pub(crate) type Distance = u32;
/// The distance of code that tests share, of the build's files, and of installation scripts.
const SUPPORT: Distance = 3;
/// The distance of a file that the suite depends on, although nothing ties it to the suite's subjects.
const FAR: Distance = 9;

/// The paths that a suite depends on, each with its distance.
#[derive(Debug, Default)]
pub(crate) struct Inputs(BTreeMap<String, Distance>);

impl Inputs {
    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The distance of a changed file; `None` when the suite does not depend on it.
    pub(crate) fn distance(&self, path: &str) -> Option<Distance> {
        self.0.get(path).copied()
    }

    /// The distance of a deleted file: that of the closest input in its folder, since a test may list that folder.
    pub(crate) fn distance_of_deleted(&self, path: &str) -> Option<Distance> {
        let folder = named_paths::parent(path);
        let neighbours = self.0.iter().filter(|(other, _)| named_paths::parent(other) == folder);
        neighbours.map(|(_, distance)| *distance).min()
    }

    /// Returns whether the path is new, or closer than before.
    fn add(&mut self, path: &str, distance: Distance) -> bool {
        if self.distance(path).is_some_and(|known| known <= distance) {
            return false;
        }
        self.0.insert(path.to_string(), distance);
        true
    }
}

/// The repository, with its crates and Rust files.
pub(crate) struct Sources {
    pub(crate) tree: Tree,
    members: Vec<Member>,
    rust_files: BTreeMap<String, RustFile>,
    /// Every file, whether it is text or not.
    paths: BTreeSet<String>,
    /// The paths that each file names. Most files are inputs of many suites, and searching them takes most of the time.
    named_paths: RefCell<BTreeMap<String, BTreeSet<String>>>,
}

impl Sources {
    pub(crate) fn new(tree: Tree) -> Sources {
        let members = tree.members();
        let rust_files = tree.rust_files().into_iter().map(|file| (file.path.clone(), file)).collect();
        let paths = tree.files.keys().chain(&tree.others).cloned().collect();
        Sources { tree, members, rust_files, paths, named_paths: RefCell::default() }
    }

    /// Tells whether the repository has this file.
    pub(crate) fn contains(&self, path: &str) -> bool {
        self.paths.contains(path)
    }

    /// The crates that have unit tests of this suite.
    pub(crate) fn crates_with_unit_tests(&self, suite: &Suite) -> BTreeSet<String> {
        let crates = self.test_files(suite).map(|file| file.crate_name.clone());
        crates.filter(|name| name != E2E_CRATE).collect()
    }

    /// The files that the result of this suite depends on.
    pub(crate) fn inputs(&self, suite: &Suite) -> Inputs {
        let mut inputs = Inputs::default();
        for path in BUILD_FILES {
            inputs.add(path, SUPPORT);
        }
        self.add_product(&mut inputs, suite.subjects, 0);
        if suite.selections().any(|selection| selection.binary.is_some()) {
            self.add_product(&mut inputs, &[BINARY_CRATE], FAR);
        }
        for name in self.crates_with_unit_tests(suite) {
            self.add_unit_tests(&mut inputs, &name);
        }
        self.add_end_to_end_tests(&mut inputs, suite);
        for need in suite.needs_in(Form::Long) {
            if let Need::Script(script, _) = need {
                self.add_named(&mut inputs, script, SUPPORT);
            } else if let Need::Tools(..) = need {
                inputs.add(TOOL_PINS, SUPPORT);
            }
        }
        for step in suite.steps {
            match step {
                Step::Check(..) => self.add_folder(&mut inputs, "", FAR),
                Step::ProductCheck(..) => self.add_product(&mut inputs, &["xtask"], FAR),
                Step::Tests(_) => {}
            }
        }
        inputs
    }

    /// The Rust files that declare a module of this suite, or have tests that it runs with more cases.
    fn test_files(&self, suite: &Suite) -> impl Iterator<Item = &RustFile> {
        let declaration = format!("mod {}", suite.module());
        let name = suite.name;
        self.rust_files.values().filter(move |file| {
            file.is_test && (!file.lines_with(&declaration).is_empty() || runs_costly_cases(name, file))
        })
    }

    /// Adds the product code of these crates and of all that they depend on.
    fn add_product(&self, inputs: &mut Inputs, crates: &[&str], distance: Distance) {
        let mut queue: VecDeque<(String, Distance)> = crates.iter().map(|name| (name.to_string(), distance)).collect();
        let mut seen = BTreeSet::new();
        while let Some((name, distance)) = queue.pop_front() {
            // Outside crates are not members; Cargo.lock stands for them.
            let Some(member) = self.member(&name) else { continue };
            if !seen.insert(name) {
                continue;
            }
            for path in self.files(member) {
                if self.rust_files.get(path).is_none_or(|file| !file.is_test) {
                    self.add_file(inputs, path, distance);
                }
            }
            for dependency in member.manifest.dependencies() {
                if dependency.kind == DependencyKind::Product {
                    queue.push_back((dependency.name, FAR.min(distance + 1)));
                }
            }
        }
    }

    fn add_unit_tests(&self, inputs: &mut Inputs, crate_name: &str) {
        let Some(member) = self.member(crate_name) else { return };
        for path in self.files(member) {
            self.add_file(inputs, path, 1);
        }
        self.add_dependencies(inputs, member, SUPPORT);
    }

    fn add_dependencies(&self, inputs: &mut Inputs, member: &Member, distance: Distance) {
        let dependencies = member.manifest.dependencies();
        let names: Vec<&str> = dependencies.iter().map(|dependency| dependency.name.as_str()).collect();
        self.add_product(inputs, &names, distance);
    }

    /// All end-to-end tests are one crate. So that a change to one test does not rerun every suite, this follows the
    /// imports between the crate's top-level modules.
    fn add_end_to_end_tests(&self, inputs: &mut Inputs, suite: &Suite) {
        let mut queue: VecDeque<(&str, Distance)> = VecDeque::new();
        for file in self.test_files(suite).filter(|file| file.crate_name == E2E_CRATE) {
            match top_level_module(&file.path) {
                Some(module) => queue.push_back((module, 0)),
                None => queue.extend(declared_modules(&file.code, &suite.module()).into_iter().map(|name| (name, 0))),
            }
        }
        let Some(member) = self.member(E2E_CRATE) else { return };
        if queue.is_empty() {
            return;
        }
        self.add_dependencies(inputs, member, FAR);
        inputs.add(&member.manifest_path(), SUPPORT);
        for root in E2E_ROOTS {
            inputs.add(root, SUPPORT);
        }
        let modules: BTreeSet<&str> = self.rust_files.keys().filter_map(|path| top_level_module(path)).collect();
        let mut seen = BTreeSet::new();
        while let Some((module, distance)) = queue.pop_front() {
            if !seen.insert(module) {
                continue;
            }
            for file in self.rust_files.values().filter(|file| top_level_module(&file.path) == Some(module)) {
                self.add_file(inputs, &file.path, distance);
                let imported = modules.iter().filter(|other| imports(&file.code, other));
                queue.extend(imported.map(|other| (*other, SUPPORT)));
            }
        }
    }

    /// Adds a file, and what it names.
    fn add_file(&self, inputs: &mut Inputs, path: &str, distance: Distance) {
        if !inputs.add(path, distance) {
            return;
        }
        let mut cache = self.named_paths.borrow_mut();
        let all_named = cache.entry(path.to_string()).or_insert_with(|| self.paths_named_in(path)).clone();
        drop(cache);
        for named in all_named {
            self.add_named(inputs, &named, distance);
        }
    }

    /// Adds a file or folder that some source names. A script also reads the files beside it.
    fn add_named(&self, inputs: &mut Inputs, path: &str, distance: Distance) {
        let folder = if named_paths::is_script(path) { named_paths::parent(path) } else { path };
        if self.paths.contains(path) {
            self.add_file(inputs, path, distance);
        }
        for below in self.below(&format!("{folder}/")) {
            self.add_file(inputs, below, distance);
        }
    }

    fn add_folder(&self, inputs: &mut Inputs, prefix: &str, distance: Distance) {
        for path in self.below(prefix) {
            inputs.add(path, distance);
        }
    }

    /// The files and folders of the repository that strings in this file name.
    fn paths_named_in(&self, path: &str) -> BTreeSet<String> {
        let rust_file = self.rust_files.get(path);
        let text = self.tree.text(path);
        let is_product = rust_file.is_some_and(|file| !file.is_test && !file.crate_name.ends_with("testkit"));
        // The product reads the repository only while it is compiled. The tasks of xtask read it when they run.
        let is_relevant = match rust_file {
            Some(file) if is_product && file.crate_name != "xtask" => text.contains("include_"),
            Some(_) => true,
            None => named_paths::is_script(path),
        };
        if !is_relevant {
            return BTreeSet::new();
        }
        let crate_folder = self.owner(path).map_or("", |member| member.folder.as_str());
        let bases = ["", named_paths::parent(path), crate_folder];
        let candidates = match rust_file {
            Some(_) => named_paths::candidates(text, &bases),
            None => named_paths::candidates(&named_paths::path_lines_of_script(text), &bases),
        };
        candidates.into_iter().filter(|candidate| self.is_data(candidate)).collect()
    }

    /// Tells whether a path exists, and is not the folder of a crate or above one. Words such as "collector" are common in
    /// strings, and the crate graph already covers those folders.
    fn is_data(&self, path: &str) -> bool {
        if self.paths.contains(path) {
            return true;
        }
        let prefix = format!("{path}/");
        let holds_crate = |member: &Member| member.folder == path || member.folder.starts_with(&prefix);
        self.below(&prefix).next().is_some() && !self.members.iter().any(holds_crate)
    }

    fn below<'a>(&'a self, prefix: &str) -> impl Iterator<Item = &'a String> + use<'a> {
        let prefix = prefix.to_string();
        self.paths.range(prefix.clone()..).take_while(move |path| path.starts_with(&prefix))
    }

    fn member(&self, name: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name() == name)
    }

    fn owner(&self, path: &str) -> Option<&Member> {
        crate::tidy::owning_member(path, &self.members)
    }

    /// The files of a crate, without those of the crates inside its folder.
    fn files(&self, member: &Member) -> impl Iterator<Item = &String> {
        let prefix = format!("{}/", member.folder);
        let inner = self.members.iter().filter(|other| other.folder.starts_with(&prefix));
        let inner: Vec<String> = inner.map(|other| format!("{}/", other.folder)).collect();
        self.below(&prefix).filter(move |path| !inner.iter().any(|folder| path.starts_with(folder)))
    }
}

/// Tells whether a file has costly cases, and this suite is the one that tries all of them.
fn runs_costly_cases(suite: &str, file: &RustFile) -> bool {
    let owner = if DURABLE_CRATES.contains(&file.crate_name.as_str()) { PROOFS } else { PROPERTIES };
    suite == owner && has_costly_cases(file)
}

/// Tells whether a file has tests that try only a fraction of their cases without optimisation.
fn has_costly_cases(file: &RustFile) -> bool {
    let is_thinned_out = file.code.contains("scaled(") || file.code.contains("sampled(");
    file.code.contains("costly_cases(") || (is_thinned_out && file.code.contains("random_cases"))
}

/// `cache` for tests/e2e/cache.rs and for tests/e2e/cache/jobs.rs.
fn top_level_module(path: &str) -> Option<&str> {
    if E2E_ROOTS.contains(&path) {
        return None;
    }
    let inside = E2E_FOLDERS.iter().find_map(|folder| path.strip_prefix(folder))?;
    inside.split(['/', '.']).next()
}

/// The top-level modules that a root file puts into a suite: `mod SUITE;` itself, or those inside `mod SUITE { … }`.
fn declared_modules<'a>(code: &'a str, suite_module: &str) -> Vec<&'a str> {
    let Some(start) = code.find(&format!("mod {suite_module}")) else { return Vec::new() };
    let mut modules = Vec::new();
    for line in code[start..].lines() {
        let declared = line.split_once("mod ").and_then(|(_, name)| name.strip_suffix(';'));
        modules.extend(declared);
        if declared == Some(suite_module) || line.starts_with('}') {
            break;
        }
    }
    modules
}

/// Tells whether code may use a module: its name begins or continues a path, or stands in a `use` line.
fn imports(code: &str, module: &str) -> bool {
    let is_name = |character: char| character.is_alphanumeric() || character == '_';
    code.match_indices(module).any(|(at, _)| {
        let before = &code[..at];
        let after = &code[at + module.len()..];
        let is_word = !before.ends_with(is_name) && !after.starts_with(is_name);
        is_word && (after.starts_with("::") || before.ends_with("::") || after.starts_with(" as "))
    })
}

#[cfg(test)]
mod tests;
