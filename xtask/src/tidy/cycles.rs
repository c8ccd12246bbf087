//! Refuses large import cycles between the top-level modules of a crate, and imports against its layers.
//!
//! A module imports another when its product code, or that of a module inside it, has a path through the crate's root.
//! A name that the root imports counts for the module that it comes from.
//!
//! Start at [`no_large_cycles`].

use std::collections::{BTreeMap, BTreeSet};

use super::Finding;
use super::rust_source::{RustFile, is_name_character, length_until, split_list, split_name};
use super::tree::Tree;

/// Recursive code, such as a parser and its grammar rules, needs a few modules that import each other.
const CYCLE_MODULES_MAX: usize = 4;

/// A crate's folder, one of its modules, and a module that it may not import, directly or through others.
const LAYERS: &[(&str, &str, &str)] = &[
    ("collector/storage/engine", "formats", "lifecycle"),
    ("outrigger", "client", "commands"),
    ("outrigger", "output", "commands"),
    ("outrigger", "server", "commands"),
];

/// The modules that each module imports.
type Graph<'a> = BTreeMap<&'a str, BTreeSet<&'a str>>;

/// Finds the groups of more than [`CYCLE_MODULES_MAX`] modules that all depend on each other.
pub(super) fn no_large_cycles(tree: &Tree) -> Vec<Finding> {
    let files = tree.rust_files();
    let mut findings = Vec::new();
    for member in tree.members() {
        let graph = import_graph(&format!("{}/src/", member.folder), &files);
        for cycle in large_cycles(&graph) {
            let message = format!(
                "the modules {} import each other; move what they share into a module that imports none of them",
                cycle.join(", ")
            );
            findings.push(Finding::new(member.manifest_path(), message));
        }
    }
    findings
}

/// Finds the imports that [`LAYERS`] forbids. Two layers would form a cycle of only two modules, however many files they have.
pub(super) fn layers(tree: &Tree) -> Vec<Finding> {
    let files = tree.rust_files();
    let mut findings = Vec::new();
    for (folder, lower, upper) in LAYERS {
        let graph = import_graph(&format!("{folder}/src/"), &files);
        if reachable(&graph, lower).contains(upper) {
            let message = format!("`{lower}` imports `{upper}`; move what it needs out of `{upper}`");
            findings.push(Finding::new(format!("{folder}/src/{lower}.rs"), message));
        }
    }
    findings
}

fn import_graph<'a>(source_folder: &str, files: &'a [RustFile]) -> Graph<'a> {
    let mut graph = Graph::new();
    let mut origins = BTreeMap::new();
    for file in files.iter().filter(|file| !file.is_test) {
        let Some(path) = file.path.strip_prefix(source_folder) else { continue };
        let (module, _) = split_name(path);
        if matches!(module, "lib" | "main") {
            origins.extend(root_imports(&file.code));
            continue;
        }
        let names = graph.entry(module).or_default();
        names.extend(names_after(&file.code, "crate::"));
        names.extend(names_after(&file.code, &"super::".repeat(path.split('/').count())));
    }
    // A module wins over a function of the same name.
    origins.retain(|name, _| !graph.contains_key(name));
    for names in graph.values_mut() {
        *names = names.iter().map(|name| *origins.get(name).unwrap_or(name)).collect();
    }
    graph
}

/// Pairs each name in the `use` declarations of a crate's root with the first segment of its path.
fn root_imports(code: &str) -> Vec<(&str, &str)> {
    let mut imports = Vec::new();
    for declaration in code.split("use ").skip(1) {
        let path = declaration.trim_start_matches("crate::").trim_start_matches("self::");
        let (module, rest) = split_name(&path[..length_until(path, b";")]);
        let names = rest.split(|character| !is_name_character(character));
        imports.extend(names.filter(|name| !name.is_empty()).map(|name| (name, module)));
    }
    imports
}

/// The names that follow a prefix, alone or in braces.
fn names_after<'a>(code: &'a str, prefix: &str) -> Vec<&'a str> {
    let mut paths = Vec::new();
    for rest in code.split(prefix).skip(1) {
        match rest.strip_prefix('{') {
            Some(list) => paths.extend(split_list(list).0),
            None => paths.push(rest),
        }
    }
    paths.into_iter().map(|path| split_name(path).0).collect()
}

/// The strongly connected components above the limit. Cubic at worst; a crate has some dozens of modules.
fn large_cycles<'a>(graph: &Graph<'a>) -> BTreeSet<Vec<&'a str>> {
    let dependencies: Graph<'_> = graph.keys().map(|module| (*module, reachable(graph, module))).collect();
    let mut cycles = BTreeSet::new();
    for (module, others) in &dependencies {
        let cycle: Vec<&str> = others.iter().copied().filter(|other| dependencies[other].contains(module)).collect();
        if cycle.len() > CYCLE_MODULES_MAX {
            cycles.insert(cycle);
        }
    }
    cycles
}

/// A module, and all modules that it imports directly or through others.
fn reachable<'a>(graph: &Graph<'a>, start: &'a str) -> BTreeSet<&'a str> {
    let mut visited = BTreeSet::new();
    let mut stack = vec![start];
    while let Some(module) = stack.pop() {
        let Some(imports) = graph.get(module) else { continue };
        if visited.insert(module) {
            stack.extend(imports);
        }
    }
    visited
}

#[cfg(test)]
mod tests;
