use super::*;

fn checked(text: &str) -> Result<String, Failure> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("my.yaml");
    std::fs::write(&path, text).unwrap();
    let args = CheckArgs { config: ConfigArgs { config: None }, files: vec![path], past: PastArgs::default() };
    check(&args).map(|checked| checked.text)
}

#[test]
fn an_error_in_a_rule_fails_the_check_and_a_warning_does_not() {
    let rule = |rest| format!("groups: [{{ name: g, rules: [{{ alert: A, expr: up, {rest} }}] }}]");
    assert!(checked(&rule("for: 1m, labels: { now: '{{ $value }}' }")).unwrap().contains("may never fire"));
    let failure = checked(&rule("for: soon")).unwrap_err();
    assert!(failure.exit_code == 78 && !failure.message.contains("--config"), "{failure:?}");
}

#[test]
fn a_configuration_in_place_of_a_rule_file_gets_a_tip() {
    let message = checked("data_dir: here").unwrap_err().message;
    assert!(message.contains("tip: pass a configuration file with --config: outrigger check --config "), "{message}");
}

#[test]
fn a_check_of_no_file_fails() {
    let dir = tempfile::tempdir().unwrap();
    let args = CheckArgs {
        config: ConfigArgs { config: None },
        files: vec![dir.path().join("*.yaml")],
        past: PastArgs::default(),
    };
    assert!(check(&args).unwrap_err().message.contains("no file matches"));
}
