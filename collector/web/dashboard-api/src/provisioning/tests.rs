use super::*;
use std::fs;

/// Each dashboard as `FILE NAME SINCE`, and the problems.
fn state(folder: &DashboardFolder) -> (Vec<String>, Vec<String>) {
    let Provisioned { dashboards, problems } = folder.provisioned();
    let lines = dashboards.values().map(|(file, dashboard)| format!("{file} {} {}", dashboard.name, dashboard.since));
    (lines.collect(), Wording::in_english(&problems))
}

#[test]
fn a_broken_file_keeps_its_last_version_and_harms_no_other() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
    let mut folder = DashboardFolder::new(dir.path().to_owned(), TenantName::default_tenant());
    write("a.yaml", "name: A");
    write("b.yml", "name: B");
    write(".b.yml", "name: Hidden");
    write("README.md", "# Dashboards");
    assert!(folder.reload(Settling::NONE));
    assert!(!folder.reload(Settling::NONE));
    assert_eq!(state(&folder), (vec!["a.yaml A 1h".to_owned(), "b.yml B 1h".to_owned()], vec![]));

    write("a.yaml", "name: A\nsince: never");
    write("b.yml", "name: B\nsince: 2h");
    write("c.yaml", "name: B");
    assert!(folder.reload(Settling::NONE));
    let (dashboards, problems) = state(&folder);
    assert_eq!(dashboards, ["a.yaml A 1h", "b.yml B 2h"]);
    assert!(problems[0].starts_with("a.yaml:2:8: since must be"), "{problems:?}");
    assert_eq!(problems[1], "c.yaml: b.yml already has the name \"B\"; rename one of them");

    fs::remove_file(dir.path().join("a.yaml")).unwrap();
    fs::remove_file(dir.path().join("b.yml")).unwrap();
    assert!(folder.reload(Settling::NONE));
    assert_eq!(state(&folder), (vec!["c.yaml B 1h".to_owned()], vec![]));

    drop(dir);
    assert!(folder.reload(Settling::NONE));
    assert!(!folder.reload(Settling::NONE), "the same error is no change");
    let (dashboards, problems) = state(&folder);
    assert_eq!(dashboards, ["c.yaml B 1h"]);
    assert!(problems[0].starts_with("cannot list the folder"), "{problems:?}");
}
