use super::*;

/// Adds one file to a crate whose modules import each other in a line, from `a` to `e`.
#[track_caller]
fn check(path: &str, code: &str, want: &[&str]) {
    let sources = [
        ("lib.rs", "pub use a::{First, inner::Second as Renamed};"),
        ("a.rs", "use crate::b::Item;"),
        ("b.rs", "use crate::c::Item;"),
        ("c.rs", "use crate::d::Item;"),
        ("d.rs", "use crate::e::Item;"),
        (path, code),
    ];
    let files = sources.map(|(path, code)| RustFile::new(&format!("src/{path}"), code, "wal"));
    let cycles: Vec<String> = large_cycles(&import_graph("src/", &files)).iter().map(|cycle| cycle.concat()).collect();
    assert_eq!(cycles, want, "{path}: {code}");
}

#[test]
fn every_spelling_of_an_import_closes_a_cycle() {
    check("e.rs", "fn f() { crate::a::run() }", &["abcde"]);
    check("e.rs", "use crate::{limits::{X, Y},\n a};", &["abcde"]);
    check("e.rs", "use super::First;", &["abcde"]);
    check("e.rs", "use crate::Renamed;", &["abcde"]);
    check("e/inner.rs", "use super::super::a::Item;", &["abcde"]);
}

#[test]
fn a_cycle_of_four_is_allowed() {
    check("e.rs", "use crate::b::Item;", &[]);
}

#[test]
fn comments_and_inner_modules_of_the_same_name_are_no_imports() {
    check("e.rs", "/// See [`crate::a`].", &[]);
    check("e/inner.rs", "use super::a::Item;", &[]);
    check("e.rs", "use crate::{limits::{X, a}};", &[]);
}
