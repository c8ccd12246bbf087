use super::*;
use std::fs;

fn affected(path: &str, text: &str) -> Vec<&'static str> {
    SUITES.iter().filter(|suite| suite.is_affected_by(path, text)).map(|suite| suite.name).collect()
}

#[test]
fn a_change_calls_for_the_suites_of_its_folder_and_of_its_tests() {
    assert_eq!(affected("cache-proxy/resp/src/parser.rs", ""), ["redis"]);
    assert_eq!(affected("tests/e2e/any.rs", &format!("mod {SUITE_PREFIX}power_cut {{")), ["power-cut"]);
    assert!(affected("LICENSE", "").is_empty());
}

#[test]
fn the_folders_of_every_suite_exist() {
    for start in SUITES.iter().flat_map(|suite| suite.folders) {
        let (folder, name) = start.rsplit_once('/').unwrap_or((".", start));
        let mut entries = fs::read_dir(crate::repository().join(folder)).into_iter().flatten().flatten();
        assert!(
            entries.any(|entry| entry.file_name().to_string_lossy().starts_with(name)),
            "nothing starts with {start}"
        );
    }
}

#[test]
fn a_filter_selects_no_test_of_another_suite() {
    let filter = Tests::OfSuite.filter(named("redis").unwrap(), &["a_cluster".to_string()]).join(" ");
    assert!(filter.starts_with("a_cluster --skip ") && filter.contains(&format!("--skip {SUITE_PREFIX}browser::")));
    assert!(!filter.contains("redis"), "{filter}");
}

/// The default tests skip every suite, so no command would run such a test.
#[test]
fn every_unit_test_of_a_suite_is_in_a_program_that_the_suite_builds() {
    let mut folders = vec![crate::repository()];
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            let name = path.file_name().unwrap().to_str().unwrap();
            if path.is_dir() && !name.starts_with('.') && !["target", "node_modules", "e2e", "testkit"].contains(&name)
            {
                folders.push(path);
            } else if name.ends_with(".rs") && !path.ends_with(file!()) {
                check_suites_are_built(&path);
            }
        }
    }
}

fn check_suites_are_built(path: &std::path::Path) {
    let text = fs::read_to_string(path).unwrap();
    let folder = path.ancestors().find(|folder| folder.join("Cargo.toml").exists()).unwrap();
    let package = folder.file_name().unwrap().to_str().unwrap();
    let modules = text.lines().filter_map(|line| line.trim().strip_prefix("mod ")?.strip_prefix(SUITE_PREFIX));
    let names = modules.map(|rest| rest.trim_end_matches([' ', '{', ';']).replace('_', "-"));
    for name in names.chain(text.contains("costly_cases(").then(|| "proofs".to_string())) {
        let builds_it = |step: &Step| {
            let Step::Tests(Selection { programs, .. }, _) = step else { return false };
            programs.iter().any(|word| word.trim_start_matches("-p") == package)
                || programs.starts_with(&["--workspace", "--lib"])
        };
        let suite = named(&name).unwrap_or_else(|failure| panic!("{}: {failure}", path.display()));
        assert!(suite.steps.iter().any(builds_it), "the suite `{name}` does not build {}", path.display());
    }
}
