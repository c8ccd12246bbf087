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
