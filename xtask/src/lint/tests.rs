use super::*;

fn tree(files: &[(&str, &str)]) -> Tree {
    let mut tree = Tree::default();
    tree.files = files.iter().map(|(path, text)| (path.to_string(), text.to_string())).collect();
    tree
}

#[track_caller]
fn check(path: &str, text: &str, want: &[&str]) {
    let tree = tree(&[(path, text), (".config/lint-exempt.txt", "# A comment.\nbench/old.py\n")]);
    let exempt = exempt::paths(&tree);
    let linters = LINTERS.iter().filter(|linter| linter.files(&tree, &exempt) == [path]);
    assert_eq!(linters.map(|linter| linter.program).collect::<Vec<_>>(), want, "{path}");
}

#[test]
fn a_new_file_gets_the_linters_of_its_language() {
    check("collector/web/ui/web/src/new.tsx", "", &["biome"]);
    check("tests/real-input/new.mjs", "", &["biome"]);
    check("bench/new.py", "", &["ruff", "mypy"]);
    check("tests/upstream/new.sh", "", &["shellcheck"]);
    check("xtask/src/new.rs", "#![no_main]\n", &[]);
}

#[test]
fn a_script_without_an_extension_is_known_by_its_first_line() {
    check("packaging/deb/preinst", "#!/bin/sh -e\n", &["shellcheck"]);
    check(".ci/nightly", "#!/usr/bin/env bash\n", &["shellcheck"]);
    check("bench/plot", "#!/usr/bin/env -S python3 -u\n", &["ruff", "mypy"]);
}

#[test]
fn python_tests_are_linted_but_need_no_types() {
    check("tests/real-input/new.py", "", &["ruff"]);
    check("packaging/prove/test_steps.py", "", &["ruff"]);
}

#[test]
fn exempt_and_generated_files_are_not_linted() {
    check("bench/old.py", "", &[]);
    check("collector/web/ui/dist/new.js", "", &[]);
}

#[test]
fn the_list_of_exempt_files_only_shrinks() {
    let list = "added.py\ndeleted.py\nkept.py\n";
    let tree = tree(&[(".config/lint-exempt.txt", list), ("added.py", ""), ("kept.py", ""), ("cleaned.py", "")]);
    assert_eq!(
        exempt::problems(&tree, "cleaned.py\ndeleted.py\nkept.py\n"),
        ["added.py (a new file cannot be exempt)", "deleted.py (there is no such source file)"]
    );
}
