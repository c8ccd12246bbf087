use super::*;
use crate::suites::named;

#[test]
fn a_failed_check_counts_as_a_failure_and_stops_no_later_step() {
    const PLANTED: fn() -> Result<(), Failure> = || Err(Failure::Refused("planted".to_string()));
    let steps = const { &[Step::Check("first", PLANTED), Step::Check("second", || Ok(()))] };
    let suite = Suite { name: "sample", steps, ..*named("proxy").unwrap() };
    let tally = Runner::default().run_suite(&suite, Form::Short);
    assert_eq!(tally.failures, ["sample: first: planted"]);
    assert_eq!((tally.passed, tally.failed), (1, 1));
}

#[test]
fn a_suite_in_which_nothing_ran_has_failed() {
    let runner = Runner { filter: vec!["a_typo".to_string()], ..Runner::default() };
    let tally = runner.run_suite(named("clippy").unwrap(), Form::Short);
    assert_eq!(tally.failures, ["clippy: no test matches `a_typo`"]);
    assert!(tally.is_empty_selection);
}

#[test]
fn a_runner_that_fails_or_finds_no_test_never_counts_as_a_pass() {
    let suite = Suite { name: "sample", load: Load::Machine, ..*named("proxy").unwrap() };
    for (program, failure) in
        [("true", "sample: a step has no tests"), ("false", "sample: tests: cargo nextest ended with 1")]
    {
        let runner = Runner { nextest: Some(PathBuf::from(program)), ..Runner::default() };
        assert_eq!(runner.run_suite(&suite, Form::Short).failures, [failure]);
    }
}
