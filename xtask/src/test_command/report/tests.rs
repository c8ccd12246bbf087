use super::*;
use crate::suites::named;

fn report_with(name: &str, status: Status) -> Report {
    let mut report = Report::new(Form::Short);
    report.tally.passed = 40;
    report.set(named("default").unwrap(), Status::Passed(Duration::from_secs(90)));
    report.set(named(name).unwrap(), status);
    report
}

fn needs(description: &str, is_unobtainable: bool) -> Status {
    Status::NotRun(MissingNeeds { description: description.to_string(), is_unobtainable })
}

#[test]
fn a_chosen_suite_that_lacks_an_installable_program_fails_the_run() {
    let report = report_with("redis", needs("micromamba", false));
    assert!(!report.is_success());
    let ending = "FAILED to run: `redis` needs micromamba\n40 passed, 0 failed; suites that must run and could not: 1";
    assert!(report.text().ends_with(ending), "{}", report.text());
}

#[test]
fn a_suite_that_the_machine_cannot_have_is_named_in_the_last_lines_and_counts_as_nothing() {
    let report = report_with("containers", needs("a Docker engine", true));
    assert!(report.is_success());
    let ending = "not run on this machine: `containers` needs a Docker engine\n40 passed, 0 failed";
    assert!(report.text().ends_with(ending), "{}", report.text());
}

#[test]
fn a_failed_suite_fails_the_run_even_without_a_failed_test() {
    assert!(!report_with("redis", Status::Failed(Duration::ZERO)).is_success());
}

#[test]
fn every_suite_is_named_and_shows_its_time_against_its_budget() {
    let mut report = report_with("proxy", Status::Passed(Duration::from_mins(30)));
    report.set(named("browser").unwrap(), Status::LeftForAll);
    let text = report.text();
    assert!(SUITES.iter().all(|suite| text.contains(suite.name)), "{text}");
    let over: Vec<&str> = text.lines().filter(|line| line.ends_with("over its budget")).collect();
    assert!(over.len() == 1 && over[0].starts_with("proxy        ok          30.0 min of "), "{text}");
    assert!(text.contains("left to `cargo xtask test --all`: browser\n"), "{text}");
}
