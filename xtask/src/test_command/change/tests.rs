use super::*;
use crate::tidy::Tree;

#[test]
fn a_change_calls_for_every_suite_that_links_it_and_for_the_closest_first() {
    let sources = Sources::new(Tree::read(&crate::repository()).unwrap());
    let candidates = candidates(&sources);
    let position = |path: &str, name: &str| {
        let ranked = rank(&[path.to_string()], &candidates, &sources);
        ranked.iter().position(|suite| suite.name == name)
    };
    assert_eq!(position("cache-proxy/resp/src/lib.rs", "redis"), Some(0));
    assert_eq!(position("cache-proxy/resp/src/lib.rs", "promql"), None);
    assert!(position("dashboards/deleted.json", "prometheus").is_some());
    let seam = "collector/storage/record-store/src/lib.rs";
    assert!(position(seam, "clickhouse").unwrap() < position(seam, "redis").unwrap());
    for guide in ["README.md", "CHANGELOG.md", "docs/known-issues.md", "docs/getting-started.md"] {
        assert!(position(guide, "docs").is_some());
        for suite in SUITES.iter().filter(|suite| suite.tier == Tier::Durability) {
            assert_eq!(position(guide, suite.name), None, "{} depends on {guide}", suite.name);
        }
    }
    let by_lock_file = rank(&["Cargo.lock".to_string()], &candidates, &sources);
    assert_eq!(by_lock_file.len(), SUITES.iter().filter(|suite| suite.tier != Tier::Nightly).count());
}
