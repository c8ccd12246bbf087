use super::*;

#[test]
fn patterns_name_each_file_once_and_in_order() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["a/2.yml", "a/1.yml", "a/1.txt", "b/3.yml", "c/4.yml", "a/folder.yml/5.yml"] {
        std::fs::create_dir_all(dir.path().join(name).parent().unwrap()).unwrap();
        std::fs::write(dir.path().join(name), "").unwrap();
    }
    let found = expand(&["[a-b]/*.yml", "a/?.yml", "none/*.yml", "absent.yml"].map(|pattern| dir.path().join(pattern)));
    assert!(found.1.is_empty());
    assert_eq!(found.0, ["a/1.yml", "a/2.yml", "b/3.yml", "absent.yml"].map(|name| dir.path().join(name)));
}

#[test]
fn a_check_runs_tests_over_the_rule_files_beside_them() {
    let dir = tempfile::tempdir().unwrap();
    let rules = "groups: [{ name: g, rules: [{ record: one, expr: vector(1) }, { alert: Bad, expr: 'sum(' }] }]";
    std::fs::write(dir.path().join("rules.yml"), rules).unwrap();
    let cases = "[{ expr: one, exp_samples: [{ labels: one, value: 1 }] }, { expr: one }]";
    std::fs::write(
        dir.path().join("test.yml"),
        format!("rule_files: [r*.yml]\ntests: [{{ promql_expr_test: {cases} }}]"),
    )
    .unwrap();
    let report = check_rules(&[dir.path().join("test.yml")]);
    for expected in ["alert \"Bad\": expr: ", "rules.yml: valid rules: 1\n", "test.yml: tests: 1 passed, 1 failed\n"] {
        assert!(report.text.contains(expected), "{}", report.text);
    }
    assert_eq!(report.errors, 2);
}

#[test]
fn a_file_that_is_not_found_is_named_by_its_whole_path() {
    let error = open(Path::new("rules/shop.yml")).unwrap_err().to_string();
    let whole = std::env::current_dir().unwrap().join("rules/shop.yml");
    assert!(error.starts_with(&format!("cannot read {}: ", whole.display())), "{error}");
}

#[test]
fn a_check_reads_rules_from_a_pipe() {
    use std::io::Write;
    use std::os::fd::AsRawFd;
    let (reader, mut writer) = std::io::pipe().unwrap();
    writer.write_all(b"groups: [{ name: g, rules: [{ alert: Bad, expr: 'sum(' }] }]").unwrap();
    drop(writer);
    assert_eq!(check_rules(&[format!("/dev/fd/{}", reader.as_raw_fd()).into()]).errors, 1);
}

#[test]
fn a_folder_that_cannot_be_listed_is_not_taken_for_an_empty_one() {
    let dir = tempfile::tempdir().unwrap();
    // Permissions do not stop root, but a link to itself does.
    let folder = dir.path().join("rules");
    std::os::unix::fs::symlink(&folder, &folder).unwrap();
    assert_eq!(expand(&[folder.join("*.yml")]), (vec![], vec![folder.clone()]));
    assert_eq!(check_rules(&[folder.join("*.yml")]).errors, 1);
}

#[test]
fn a_check_finds_a_column_that_a_search_does_not_have() {
    let text = "groups: [{ name: g, rules: [{ alert: A, search: '| stats count() as n | where m > 1' }] }]";
    let file = parse(Path::new("r.yml"), Ok(text.to_owned()), Duration::from_secs(60));
    assert_eq!((file.rule_count(), &*file.problems[0].location), (0, "r.yml:1:49"), "{:?}", file.problems);
}
