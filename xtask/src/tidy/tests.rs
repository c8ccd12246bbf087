//! One violation of each rule is planted in a small sound repository and must be refused, by that rule and no other.

use std::collections::BTreeSet;

use super::*;

/// A change that breaks a rule.
enum Plant {
    /// A file with this text, in place of whatever is there.
    File(&'static str, &'static str),
    /// A line at the end of a file.
    Append(&'static str, &'static str),
    /// One text in a file replaced by another.
    Swap(&'static str, &'static str, &'static str),
    /// A file with this many lines.
    Lines(&'static str, usize),
    /// This many modules in a folder, each of which imports the next.
    Cycle(&'static str, usize),
}
use Plant::{Append, Cycle, File, Lines, Swap};

const ROOT: &str = r#"[workspace]
default-members = ["outrigger"]
members = [
    # shared by all services
    "base/basics",
    "base/wal",
    "base/service",
    "collector/model",
    "collector/codecs",
    "collector/storage/engine",
    "collector/storage/record-store",
    "collector/query/search-lang",
    "collector/ingest/pipeline",
    "collector/ingest/receivers",
    "collector/web/api",
    "collector",
    "cache-proxy/resp",
    "outrigger",
    "base/testkit",
]

[workspace.dependencies]
basics = { path = "base/basics" }
"#;

const PACKAGE: &str = r"version.workspace = true
edition.workspace = true
rust-version.workspace = true
license.workspace = true
publish.workspace = true

[lints]
workspace = true

[dependencies]
";

const WIRE: &str = "//! Bytes in, records out.\n#![deny(clippy::indexing_slicing)]\n#[cfg(test)]\nmod properties;\n";

/// A repository in which every rule holds, with prose and strings that look like violations and are none.
fn sound() -> Tree {
    let mut tree = Tree::default();
    let mut put = |path: &str, text: &str| tree.files.insert(path.to_string(), text.to_string());
    put("Cargo.toml", ROOT);
    put("README.md", "Read [how](docs/HOW.md#start), [all](docs) and [that](https://example.org/x).\n");
    put("docs/HOW.md", "Back to the [start](../README.md).\n");
    put("docs/SPEED.md", "<!-- figures: speed -->\n\n7.5 s\n\n<!-- end -->\n");
    put("bench/figures.txt", "\n= speed\n@ logs\n{ingestion > 1} s\n");
    put("bench/results/logs.txt", "ingestion 7.5\n");
    put(".cargo/config.toml", "[alias]\nxtask = \"run --package xtask --\"\n");
    for (folder, name, dependencies) in [
        ("base/basics", "basics", "thiserror.workspace = true\n"),
        ("collector/model", "model", "basics.workspace = true\n"),
        ("base/wal", "wal", "basics.workspace = true\n[dev-dependencies]\ntestkit.workspace = true\n"),
        ("base/service", "service", "basics.workspace = true\ntokio.workspace = true\n"),
        ("cache-proxy/resp", "resp", "basics.workspace = true\n"),
        ("collector/storage/engine", "engine", "model.workspace = true\narrow-array.workspace = true\n"),
        ("collector/codecs", "codecs", "model.workspace = true\n"),
        ("collector/query/search-lang", "search-lang", "model.workspace = true\n"),
        ("collector/storage/record-store", "record-store", "engine.workspace = true\n"),
        (
            "collector/ingest/pipeline",
            "pipeline",
            "wal.workspace = true\ncodecs.workspace = true\nrecord-store.workspace = true\n",
        ),
        (
            "collector/ingest/receivers",
            "receivers",
            "pipeline.workspace = true\nservice.workspace = true\ntokio.workspace = true\n",
        ),
        ("collector/web/api", "api", "record-store.workspace = true\naxum.workspace = true\n"),
        ("collector", "collector", "receivers.workspace = true\napi.workspace = true\nwal.workspace = true\n"),
        ("outrigger", "outrigger", "collector.workspace = true\nservice.workspace = true\n"),
        ("base/testkit", "testkit", "basics.workspace = true\nmodel.workspace = true\n"),
        // Not a member: what is planted is the line that makes it one.
        ("base/annex", "annex", "basics.workspace = true\n"),
    ] {
        put(&format!("{folder}/Cargo.toml"), &format!("[package]\nname = \"{name}\"\n{PACKAGE}{dependencies}"));
        put(&format!("{folder}/src/lib.rs"), "//! A crate.\n");
    }
    put("collector/codecs/src/lib.rs", WIRE);
    put("cache-proxy/resp/src/lib.rs", WIRE);
    put("outrigger/src/commands.rs", "//! Commands.\nuse crate::client::Item;\n");
    put(
        "collector/codecs/src/properties.rs",
        "use std::env;\n#[test]\nfn seeds_are_read() { env::var(\"SEED\").ok(); }\n",
    );
    put("base/wal/src/log/tests.rs", "#[test]\nfn a() { std::thread::sleep(WAIT); }\n");
    put("base/wal/src/log.rs", SOUND_CODE);
    put(
        "base/service/src/tasks.rs",
        "//! Tasks.\nuse tokio::sync::mpsc;\nfn f() { mpsc::channel(LINES_MAX); oneshot::channel(); }\n",
    );
    with_uses(tree)
}

/// Gives each member code that uses its dependencies, except one that is called `unused`.
fn with_uses(mut tree: Tree) -> Tree {
    for member in tree.members() {
        let names = member.manifest.dependencies().into_iter().map(|dependency| dependency.name.replace('-', "_"));
        let uses: String = names.filter(|name| name != "unused").map(|name| format!("use {name}::Item;\n")).collect();
        tree.files
            .insert(format!("{}/src/uses.rs", member.folder), format!("//! Uses.\n{uses}use crate::unused::Item;\n"));
    }
    tree
}

const SOUND_CODE: &str = r###"//! Speaks of `let _ =`, of Instant::now() and of /data/work/x without using them.
/* SystemTime::now() /* and std::env */ thread::spawn */
const TEXT: &str = "let _ = std::env::var(\"X\"); Instant::now()";
const RAW: &str = r#"a "TcpStream" and #[ignore] mod tests { "#;
const QUOTE: char = '"';
fn lifetimes<'a>(text: &'a str) -> &'a str { let _kept = text; text }
fn my_thread::spawner() {}
#[cfg(test)]
mod tests;
"###;

/// Rule, plant, and the file that must be named.
const PLANTS: &[(&str, Plant, &str)] = &[
    ("every dependency is used", Append("base/wal/Cargo.toml", "unused.workspace = true"), "base/wal/Cargo.toml"),
    (
        "members are known and listed group by group",
        Swap("Cargo.toml", "    \"base/basics\",\n    \"base/wal\",\n", "    \"base/wal\",\n    \"base/basics\",\n"),
        "Cargo.toml",
    ),
    (
        "members are known and listed group by group",
        Swap("Cargo.toml", "    \"outrigger\",\n", "    \"outrigger\",\n    \"base/annex\",\n"),
        "Cargo.toml",
    ),
    (
        "dependencies go down",
        Append("collector/codecs/Cargo.toml", "search-lang.workspace = true"),
        "collector/codecs/Cargo.toml",
    ),
    ("dependencies go down", Append("base/basics/Cargo.toml", "wal.workspace = true"), "base/basics/Cargo.toml"),
    (
        "dependencies go down",
        Append("collector/model/Cargo.toml", "[build-dependencies]\ncodecs.workspace = true"),
        "collector/model/Cargo.toml",
    ),
    (
        "dependencies go down",
        Append("collector/model/Cargo.toml", "[target.'cfg(unix)'.dependencies]\nengine.workspace = true"),
        "collector/model/Cargo.toml",
    ),
    (
        "dependencies go down",
        Append("collector/model/Cargo.toml", "[dev-dependencies]\ncodecs.workspace = true"),
        "collector/model/Cargo.toml",
    ),
    (
        "dependencies go down",
        Append("collector/web/api/Cargo.toml", "testkit.workspace = true"),
        "collector/web/api/Cargo.toml",
    ),
    (
        "forbidden dependencies are absent",
        Append("collector/web/api/Cargo.toml", "receivers.workspace = true"),
        "collector/web/api/Cargo.toml",
    ),
    (
        "services never import each other",
        Append("cache-proxy/resp/Cargo.toml", "model.workspace = true"),
        "cache-proxy/resp/Cargo.toml",
    ),
    (
        "dependencies go down",
        Append("base/service/Cargo.toml", "[dev-dependencies]\nmodel.workspace = true"),
        "base/service/Cargo.toml",
    ),
    (
        "forbidden dependencies are absent",
        Append("collector/ingest/receivers/Cargo.toml", "record-store.workspace = true"),
        "collector/ingest/receivers/Cargo.toml",
    ),
    (
        "forbidden dependencies are absent",
        Append("collector/ingest/receivers/Cargo.toml", "engine.workspace = true"),
        "collector/ingest/receivers/Cargo.toml",
    ),
    (
        "forbidden dependencies are absent",
        Append("collector/web/api/Cargo.toml", "wal.workspace = true"),
        "collector/web/api/Cargo.toml",
    ),
    (
        "dependencies go down",
        Append("collector/storage/record-store/Cargo.toml", "search-lang.workspace = true"),
        "collector/storage/record-store/Cargo.toml",
    ),
    (
        "crates without I/O are plain synchronous Rust",
        Append("collector/ingest/pipeline/Cargo.toml", "service.workspace = true"),
        "collector/ingest/pipeline/Cargo.toml",
    ),
    (
        "services never import each other",
        Append("outrigger/Cargo.toml", "pipeline.workspace = true"),
        "outrigger/Cargo.toml",
    ),
    (
        "crates without I/O are plain synchronous Rust",
        Append("collector/ingest/pipeline/Cargo.toml", "tokio.workspace = true"),
        "collector/ingest/pipeline/Cargo.toml",
    ),
    (
        "crates without I/O are plain synchronous Rust",
        Append("base/basics/Cargo.toml", "getrandom.workspace = true"),
        "base/basics/Cargo.toml",
    ),
    (
        "large outside crates stay in their places",
        Append("collector/model/Cargo.toml", "arrow-array.workspace = true"),
        "collector/model/Cargo.toml",
    ),
    (
        "large outside crates stay in their places",
        Append("collector/storage/record-store/Cargo.toml", "parquet.workspace = true"),
        "collector/storage/record-store/Cargo.toml",
    ),
    (
        "large outside crates stay in their places",
        Append("collector/query/search-lang/Cargo.toml", "tantivy.workspace = true"),
        "collector/query/search-lang/Cargo.toml",
    ),
    (
        "large outside crates stay in their places",
        Append("collector/storage/record-store/Cargo.toml", "serde_json.workspace = true"),
        "collector/storage/record-store/Cargo.toml",
    ),
    (
        "large outside crates stay in their places",
        Append("outrigger/Cargo.toml", "axum.workspace = true"),
        "outrigger/Cargo.toml",
    ),
    (
        "large outside crates stay in their places",
        Append("collector/web/api/Cargo.toml", "redis.workspace = true"),
        "collector/web/api/Cargo.toml",
    ),
    (
        "large outside crates stay in their places",
        Append("collector/Cargo.toml", "anyhow.workspace = true"),
        "collector/Cargo.toml",
    ),
    (
        "a crate is named after its folder",
        Swap("base/wal/Cargo.toml", "name = \"wal\"", "name = \"journal\""),
        "base/wal/Cargo.toml",
    ),
    (
        "versions and features live in the root",
        Append("base/service/Cargo.toml", "bytes = \"1.10\""),
        "base/service/Cargo.toml",
    ),
    (
        "versions and features live in the root",
        Append("base/service/Cargo.toml", "bytes = { workspace = true, features = [\"serde\"] }"),
        "base/service/Cargo.toml",
    ),
    (
        "versions and features live in the root",
        Append("base/service/Cargo.toml", "[dependencies.bytes]\nversion = \"1\""),
        "base/service/Cargo.toml",
    ),
    (
        "versions and features live in the root",
        Append("Cargo.toml", "other = { package = \"bytes\", version = \"1\" }"),
        "Cargo.toml",
    ),
    (
        "every member takes the workspace's lints and package fields",
        Swap("base/wal/Cargo.toml", "[lints]\nworkspace = true\n", ""),
        "base/wal/Cargo.toml",
    ),
    (
        "every member takes the workspace's lints and package fields",
        Swap("base/wal/Cargo.toml", "edition.workspace = true", "edition = \"2021\""),
        "base/wal/Cargo.toml",
    ),
    (
        "few packages have settings of their own",
        Append(
            "Cargo.toml",
            "[profile.dev]\npackage = {a={}, b={}, c={}, d={}, e={}, f={}, g={}, h={}, i={}, j={}, k={}, l={}, m={}}\n\
             [profile.release]\npackage = {n={}, o={}, p={}, q={}, r={}, s={}, t={}, u={}, v={}, w={}, x={}, y={}, z={}}",
        ),
        "Cargo.toml",
    ),
    (
        "the build needs no flags of its own",
        File("rust-toolchain.toml", "[toolchain]\nchannel = \"1.95\"\n"),
        "rust-toolchain.toml",
    ),
    (
        "the build needs no flags of its own",
        Append(".cargo/config.toml", "[build]\nrustflags = []"),
        ".cargo/config.toml",
    ),
    ("the crates of web/ stay small", Lines("collector/web/api/src/all.rs", 9_000), "collector/web/api/Cargo.toml"),
    ("modules form no large cycle", Cycle("base/wal/src", 5), "base/wal/Cargo.toml"),
    ("one statement does one thing", Append("base/wal/src/log.rs", "let (a, b) = (1, 2);"), "base/wal/src/log.rs"),
    (
        "layers import downwards",
        File("outrigger/src/client.rs", "//! Client.\nuse crate::commands::Item;\n"),
        "outrigger/src/client.rs",
    ),
    ("figures are those of the results", Swap("bench/results/logs.txt", "7.5", "9.1"), "docs/SPEED.md"),
    ("no mod.rs", File("base/wal/src/segment/mod.rs", "//! Segments.\n"), "base/wal/src/segment/mod.rs"),
    ("a file says what it is for", File("base/wal/src/segment.rs", "pub struct Segment;\n"), "base/wal/src/segment.rs"),
    ("file names are descriptive", File("base/wal/src/helpers.rs", "//! Helps.\n"), "base/wal/src/helpers.rs"),
    ("file names are descriptive", File("base/wal/src/util/bits.rs", "//! Helps.\n"), "base/wal/src/util/bits.rs"),
    (
        "tests are not below the code",
        Append("base/wal/src/log.rs", "#[cfg(test)]\nmod proofs {\n}"),
        "base/wal/src/log.rs",
    ),
    ("tests are not below the code", Append("base/wal/src/log.rs", "#[test]\nfn a() {}"), "base/wal/src/log.rs"),
    ("results are not thrown away", Append("base/wal/src/log.rs", "fn f() { let _ = g(); }"), "base/wal/src/log.rs"),
    (
        "results are not thrown away",
        Append("base/wal/src/log/tests.rs", "fn f() { let _ = g(); }"),
        "base/wal/src/log/tests.rs",
    ),
    (
        "no test is switched off",
        Append("base/wal/src/log/tests.rs", "#[ignore]\nfn b() {}"),
        "base/wal/src/log/tests.rs",
    ),
    (
        "no test is switched off",
        Append("base/wal/src/log/tests.rs", "#[ignore = \"flaky\"]\nfn b() {}"),
        "base/wal/src/log/tests.rs",
    ),
    (
        "no test is switched off",
        Append("base/wal/src/log/tests.rs", "#[should_panic(expected = \"x\")]\nfn b() {}"),
        "base/wal/src/log/tests.rs",
    ),
    (
        "every channel is bounded",
        Append("base/service/src/tasks.rs", "fn g() { mpsc::unbounded_channel(); }"),
        "base/service/src/tasks.rs",
    ),
    (
        "every channel is bounded",
        Append("base/service/src/tasks.rs", "fn g() { std::sync::mpsc::channel(); }"),
        "base/service/src/tasks.rs",
    ),
    (
        "every channel is bounded",
        Append("base/service/src/tasks.rs", "fn g() { let c = channel::<Vec<u8>>(); }"),
        "base/service/src/tasks.rs",
    ),
    (
        "time, threads and environment are handed in",
        Append("base/wal/src/log.rs", "fn f() { std::thread::spawn(g); }"),
        "base/wal/src/log.rs",
    ),
    (
        "time, threads and environment are handed in",
        Append("base/wal/src/log.rs", "fn f() { thread::sleep(WAIT); }"),
        "base/wal/src/log.rs",
    ),
    (
        "time, threads and environment are handed in",
        Append("base/wal/src/log.rs", "fn f() { SystemTime::now(); }"),
        "base/wal/src/log.rs",
    ),
    (
        "time, threads and environment are handed in",
        Append("base/wal/src/log.rs", "fn f() { Instant::now(); }"),
        "base/wal/src/log.rs",
    ),
    (
        "time, threads and environment are handed in",
        Append("base/wal/src/log.rs", "use std::env;"),
        "base/wal/src/log.rs",
    ),
    (
        "time, threads and environment are handed in",
        Append("base/wal/src/log.rs", "use std::{fs, net};"),
        "base/wal/src/log.rs",
    ),
    (
        "time, threads and environment are handed in",
        Append("base/wal/src/log.rs", "pub async fn f() {}"),
        "base/wal/src/log.rs",
    ),
    (
        "outside bytes are never indexed",
        Swap("collector/codecs/src/lib.rs", "#![deny(clippy::indexing_slicing)]\n", ""),
        "collector/codecs/src/lib.rs",
    ),
    ("no path of one machine", Append("docs/HOW.md", concat!("Look at /wo", "rk/data for more.")), "docs/HOW.md"),
    (
        "no path of one machine",
        Append("base/wal/src/log.rs", concat!("// As `..", "/shared` says.")),
        "base/wal/src/log.rs",
    ),
    ("links lead somewhere", Append("docs/HOW.md", "See [more](more.md)."), "docs/HOW.md"),
];

fn plant(plant: &Plant) -> Tree {
    let mut tree = sound();
    match *plant {
        File(path, text) => {
            tree.files.insert(path.to_string(), text.to_string());
        }
        Append(path, line) => {
            let text = format!("{}{line}\n", tree.text(path));
            tree.files.insert(path.to_string(), text);
        }
        Swap(path, from, to) => {
            assert!(tree.text(path).contains(from), "{path} holds {from:?}");
            let text = tree.text(path).replacen(from, to, 1);
            tree.files.insert(path.to_string(), text);
        }
        Cycle(folder, count) => {
            for index in 0..count {
                let text = format!("//! A module.\nuse crate::m{}::Item;\n", (index + 1) % count);
                tree.files.insert(format!("{folder}/m{index}.rs"), text);
            }
        }
        Lines(path, count) => {
            tree.files.insert(path.to_string(), "//! Long.\n".repeat(count));
        }
    }
    with_uses(tree)
}

#[test]
fn a_dependency_of_tests_alone_is_no_dependency_of_the_product() {
    let mut tree = plant(&Append("collector/codecs/Cargo.toml", "unused.workspace = true"));
    tree.files.insert("collector/codecs/src/properties.rs".to_string(), "use unused::Item;\n".to_string());
    let messages: Vec<_> = manifests::used(&tree).into_iter().map(|finding| finding.message).collect();
    assert_eq!(messages, ["only tests use `unused`; move it to `[dev-dependencies]`"]);
}

#[test]
fn a_sound_repository_breaks_no_rule() {
    let tree = sound();
    for rule in RULES {
        assert_eq!((rule.check)(&tree), [], "rule: {}", rule.name);
    }
    assert_eq!(files::long(&tree), []);
}

#[test]
fn one_planted_violation_of_each_rule_is_refused_by_that_rule_alone() {
    let mut errors = Vec::new();
    for (index, (name, violation, path)) in PLANTS.iter().enumerate() {
        let tree = plant(violation);
        for rule in RULES {
            let findings = (rule.check)(&tree);
            let is_refused = findings.iter().any(|finding| finding.path == *path);
            if rule.name == *name && !is_refused {
                errors.push(format!("plant {index} is not refused by `{name}`"));
            }
            if rule.name != *name && !findings.is_empty() {
                errors.push(format!("plant {index} for `{name}` also breaks `{}`: {findings:?}", rule.name));
            }
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n"));
}

#[test]
fn no_rule_is_left_unproven() {
    let proven: BTreeSet<&str> = PLANTS.iter().map(|(name, ..)| *name).collect();
    let rules: BTreeSet<&str> = RULES.iter().map(|rule| rule.name).collect();
    assert_eq!(proven, rules);
}

#[test]
fn a_long_file_is_a_warning() {
    let tree = plant(&File("base/wal/src/long.rs", "//! Long.\n"));
    assert_eq!(files::long(&tree), []);
    let mut tree = sound();
    tree.files.insert("base/wal/src/long.rs".to_string(), "//! Long.\n".repeat(601));
    assert_eq!(files::long(&tree).len(), 1);
}

#[test]
fn the_architecture_page_shows_every_crate_with_its_mark() {
    let page = include_str!("../../../docs/ARCHITECTURE.md");
    for placement in groups::CRATES.iter().filter(|placement| placement.group != groups::Group::Tooling) {
        let cell = format!("| `{}`{} |", placement.name, if placement.has_io { "" } else { " ○" });
        assert!(page.contains(&cell), "{cell}");
    }
}

#[test]
fn a_page_may_show_a_picture_that_is_there() {
    let mut tree = sound();
    tree.files.insert("docs/HOW.md".to_string(), "![the page](pictures/page.webp)\n".to_string());
    assert_eq!(super::public_text::links(&tree).len(), 1, "there is no picture yet");
    tree.others.insert("docs/pictures/page.webp".to_string());
    assert!(super::public_text::links(&tree).is_empty());
}
