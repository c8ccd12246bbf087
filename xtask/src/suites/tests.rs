use super::*;
use crate::builds::Builds;
use crate::inputs::Sources;
use crate::tidy::Tree;

#[test]
fn a_filter_selects_no_test_of_another_suite() {
    let filter = E2E.filter(named("redis").unwrap(), &["a_cluster".to_string()]).join(" ");
    assert!(filter.starts_with("a_cluster --skip ") && filter.contains(&format!("--skip {SUITE_PREFIX}browser::")));
    assert!(!filter.contains("redis"), "{filter}");
}

#[test]
fn all_suites_need_two_builds_and_the_default_tests_only_one() {
    let sources = Sources::new(Tree::read(&crate::repository()).unwrap());
    let all = Builds::new(&SUITES.iter().collect::<Vec<_>>(), &sources).commands();
    assert_eq!(all.len(), 2);
    assert!(all[1].contains(&"--release".to_string()) && all[1].contains(&"--package=wal".to_string()), "{all:?}");
    assert_eq!(Builds::new(&[named(DEFAULT).unwrap()], &sources).commands(), all[..1]);
}
