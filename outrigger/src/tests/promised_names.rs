//! Tests that this build has every name that a release has promised (docs/operations/upgrading.md).
//!
//! The lists are in tests/names/VERSION. A line is an owner, such as a subcommand or a route, then a tab and its names.
//! `UPDATE_EXPECT=1` writes the lists of this version if it has none. It never changes a list, so it cannot hide a removal.

use crate::command_line::CommandLine;
use clap::CommandFactory;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

type Names = BTreeMap<String, BTreeSet<String>>;

pub(super) fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

pub(super) fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// Collects the paths of all fields of a JSON Schema, such as `rules[].name`. The names of types are not promised.
struct Fields<'a> {
    document: &'a Value,
    /// The references that lead to the present place; a recursive type is followed once.
    followed: Vec<&'a str>,
    found: &'a mut BTreeSet<String>,
}

impl<'a> Fields<'a> {
    fn add(&mut self, path: &str, schema: &'a Value) {
        if let Some(reference) = schema["$ref"].as_str().filter(|reference| !self.followed.contains(reference)) {
            self.followed.push(reference);
            self.add(path, self.document.pointer(reference.trim_start_matches('#')).unwrap());
            self.followed.pop();
        }
        for (name, field) in members(&schema["properties"]) {
            let path = format!("{path}.{name}");
            self.add(&path, field);
            self.found.insert(path);
        }
        for choice in ["allOf", "anyOf", "oneOf"].iter().flat_map(|key| items(&schema[key])).chain(schema.get("then")) {
            self.add(path, choice);
        }
        for element in schema.get("items").into_iter().chain(items(&schema["prefixItems"])) {
            self.add(&format!("{path}[]"), element);
        }
        if let Some(value) = schema.get("additionalProperties") {
            self.add(&format!("{path}.*"), value);
        }
    }
}

fn configuration() -> Names {
    let schema: Value = serde_json::from_str(&crate::commands::config::schema_text()).unwrap();
    let mut keys = BTreeSet::new();
    Fields { document: &schema, followed: Vec::new(), found: &mut keys }.add("", &schema);
    keys.iter().map(|key| (key.trim_start_matches('.').to_owned(), BTreeSet::new())).collect()
}

fn add_command(path: &str, command: &clap::Command, names: &mut Names) {
    let flags = names.entry(path.to_owned()).or_default();
    for argument in command.get_arguments() {
        let longs = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
        flags.extend(longs.map(|long| format!("--{long}")));
        flags.extend(argument.get_short().map(|short| format!("-{short}")));
        flags.extend(argument.get_env().map(|variable| format!("${}", variable.display())));
    }
    for subcommand in command.get_subcommands() {
        for name in subcommand.get_all_aliases().chain([subcommand.get_name()]) {
            add_command(&format!("{path} {name}"), subcommand, names);
        }
    }
}

fn commands() -> Names {
    let mut names = Names::new();
    add_command("outrigger", &CommandLine::command(), &mut names);
    names
}

fn names_of_operation(document: &Value, operation: &Value) -> BTreeSet<String> {
    // The parameters of a path are in the path.
    let parameters = items(&operation["parameters"]).filter(|parameter| parameter["in"] != "path");
    let mut names: BTreeSet<String> =
        parameters.map(|parameter| format!("?{}", parameter["name"].as_str().unwrap())).collect();
    let responses = members(&operation["responses"])
        .map(|(status, response)| (if status.starts_with('2') { "answer" } else { "error" }, response));
    let mut fields = Fields { document, followed: Vec::new(), found: &mut names };
    for (index, message) in responses.chain([("body", &operation["requestBody"])]) {
        for (_, content) in members(&message["content"]) {
            fields.add(index, &content["schema"]);
        }
    }
    names
}

fn api() -> Names {
    let mut names = Names::new();
    for (service, document) in [
        ("collector", collector::openapi_document()),
        ("cache-proxy", cache_proxy::openapi_document()),
        ("queue-bridge", queue_bridge::openapi_document()),
    ] {
        for (path, methods) in members(&document["paths"]) {
            for (method, operation) in members(methods) {
                let route = format!("{service} {} {path}", method.to_uppercase());
                names.insert(route, names_of_operation(&document, operation));
            }
        }
    }
    names
}

/// Reads the page of metrics, which another test keeps equal to the code.
fn metrics() -> Names {
    let rows = include_str!("../../../docs/reference/metrics.md").lines().filter_map(|line| line.strip_prefix("| `"));
    rows.map(|row| {
        let cells: Vec<&str> = row.split('|').map(|cell| cell.trim_matches([' ', '`'])).collect();
        let labels = cells[2].split([',', ' ']).filter(|label| !label.is_empty()).map(str::to_owned);
        (format!("{} {}", cells[1], cells[0]), labels.collect())
    })
    .collect()
}

fn as_list(names: &Names) -> String {
    names
        .iter()
        .map(|(owner, names)| {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            format!("{owner}\t{}", names.join(" ")).trim_end().to_owned() + "\n"
        })
        .collect()
}

fn removed(list: &str, present: &Names) -> Vec<String> {
    let mut removed = Vec::new();
    for line in list.lines() {
        let (owner, promised) = line.split_once('\t').unwrap_or((line, ""));
        let Some(names) = present.get(owner) else {
            removed.push(owner.to_owned());
            continue;
        };
        let missing = promised.split_whitespace().filter(|name| !names.contains(*name));
        removed.extend(missing.map(|name| format!("{owner}: {name}")));
    }
    removed
}

#[track_caller]
fn check(file: &str, present: &Names) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/names");
    let version_folder = folder.join(env!("CARGO_PKG_VERSION"));
    if std::env::var_os("UPDATE_EXPECT").is_some() && !version_folder.join(file).exists() {
        fs::create_dir_all(&version_folder).unwrap();
        fs::write(version_folder.join(file), as_list(present)).unwrap();
    }
    assert!(
        version_folder.join(file).exists(),
        "this version has no {file} in tests/names; write it with UPDATE_EXPECT=1"
    );
    for version in fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().file_name()) {
        let removed = removed(&fs::read_to_string(folder.join(&version).join(file)).unwrap(), present);
        assert!(
            removed.is_empty(),
            "version {} has promised these names: {removed:#?}\nPut them back, as aliases if they were renamed. If CHANGELOG.md announced \
             their removal a minor version ago, delete them from tests/names/*/{file}.",
            version.display()
        );
    }
}

#[test]
fn every_promised_key_of_the_configuration_is_still_there() {
    check("configuration.txt", &configuration());
}

#[test]
fn every_promised_subcommand_and_flag_is_still_there() {
    check("commands.txt", &commands());
}

#[test]
fn every_promised_route_parameter_and_field_is_still_there() {
    check("api.txt", &api());
}

#[test]
fn every_promised_metric_and_label_is_still_there() {
    check("metrics.txt", &metrics());
}

#[test]
fn a_removal_is_found_and_an_addition_passes() {
    let list = "outrigger logs\t--since --whence\noutrigger telegraph\t--url\noutrigger data check\n";
    assert_eq!(removed(list, &commands()), ["outrigger logs: --whence", "outrigger telegraph"]);
}
