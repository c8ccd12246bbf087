//! Rule files that are rewritten while their alerts fire.

use super::silences::{each, plan, read, wait_for};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use testkit::DEADLINE;
use testkit::outrigger_process::OutriggerProcess;

const FIRST_HALF: &str = "groups:\n  - name: g\n    rules:\n      - { alert: First, expr: vector(1) }\n";
const SECOND_HALF: &str = "      - { alert: Last, expr: vector(1) }\n";

/// Starts a collector with the files of a folder, and waits until both alerts of `rules.yml` fire.
fn start(dir: &Path) -> OutriggerProcess {
    fs::create_dir(dir.join("rules")).unwrap();
    fs::write(dir.join("rules/rules.yml"), format!("{FIRST_HALF}{SECOND_HALF}")).unwrap();
    let plan = plan(dir, json!({ "files": [dir.join("rules/*.yml")] })).with_fast_timers();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    wait_for(&json!(["First", "Last"]), || names(&process));
    process
}

fn names(process: &OutriggerProcess) -> Value {
    let alerts = read(process.web, "/api/v1/alerts")["data"]["alerts"].take();
    each(&alerts, |alert| alert["labels"]["alertname"].as_str().unwrap().to_owned())
}

/// Adds another file, and waits for its alert. By then, an earlier change has had its time to settle.
fn wait_for_later_file(process: &OutriggerProcess, dir: &Path) {
    fs::write(dir.join("rules/later.yml"), "groups: [{ name: g, rules: [{ alert: Later, expr: vector(1) }] }]")
        .unwrap();
    testkit::eventually("the later file is loaded", || names(process).as_array().unwrap().contains(&json!("Later")));
}

#[cfg(target_os = "linux")]
#[test]
fn a_rule_file_is_not_loaded_while_its_writer_pauses() {
    use std::io::Write;
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path());
    let mut writer = fs::File::create(dir.path().join("rules/rules.yml")).unwrap();
    writer.write_all(FIRST_HALF.as_bytes()).unwrap();
    wait_for_later_file(&process, dir.path());
    assert_eq!(names(&process), json!(["First", "Last", "Later"]));
    writer.write_all(SECOND_HALF.replace("Last", "New").as_bytes()).unwrap();
    drop(writer);
    wait_for(&json!(["First", "Later", "New"]), || names(&process));
}

#[test]
fn an_empty_rule_file_is_an_error_that_keeps_its_rules() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path());
    fs::write(dir.path().join("rules/rules.yml"), "# Generated.\n").unwrap();
    wait_for_later_file(&process, dir.path());
    assert_eq!(names(&process), json!(["First", "Last", "Later"]));
    assert!(process.printed().contains("the file is empty"), "{}", process.printed());
    fs::write(dir.path().join("rules/rules.yml"), "groups: []\n").unwrap();
    wait_for(&json!(["Later"]), || names(&process));
}
