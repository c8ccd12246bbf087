use super::*;

fn parse(line: &str) -> Result<Request, clap::Error> {
    clap::Parser::try_parse_from(["test"].into_iter().chain(line.split_whitespace()))
}

fn chosen(line: &str) -> Vec<&'static str> {
    parse(line).unwrap().chosen().unwrap().iter().map(|suite| suite.name).collect()
}

#[test]
fn suites_are_chosen_by_name_and_run_in_the_order_of_the_table() {
    assert_eq!(chosen(""), ["default"]);
    assert_eq!(chosen("-- a_filter"), ["default"]);
    assert_eq!(chosen("limits redis"), ["redis", "limits"]);
    assert_eq!(chosen("--all").len(), SUITES.len());
    assert_eq!(chosen("--list").len(), SUITES.len());
}

#[test]
fn an_unknown_suite_is_refused_with_the_names_of_the_others() {
    let message = parse("reddis").unwrap_err().to_string();
    assert!(message.contains("`reddis`") && message.contains("redis, "), "{message}");
}

#[test]
fn every_suite_that_did_not_run_is_named_and_counts_as_nothing() {
    let report = Report {
        outcomes: vec![Outcome { name: "default", took: Duration::from_secs(3), is_ok: true }],
        unavailable: vec![("power-cut", "root".to_string())],
    };
    let text = report.text(&Tally { passed: 40, ..Tally::default() });
    assert!(text.contains("\nnot run: `cargo xtask test power-cut` needs root\n"), "{text}");
    assert!(SUITES.iter().all(|suite| text.contains(suite.name)), "{text}");
    assert_eq!(text.lines().last(), Some("40 passed, 0 failed"));
}

#[test]
fn a_failed_check_or_installation_counts_as_a_failure() {
    const PLANTED: fn() -> Result<(), Failure> = || Err(Failure::Refused("planted".to_string()));
    let steps = const { &[Step::Check("first", PLANTED), Step::Check("second", || Ok(()))] };
    let suite = Suite { name: "sample", summary: "", folders: &[], needs: &[], steps };
    let mut runner = Runner::default();
    assert!(!run_suite(&suite, Ok(()), &[], &mut runner));
    assert!(!run_suite(&suite, PLANTED(), &[], &mut runner));
    assert_eq!(runner.tally.failures, ["sample: first: planted", "sample: installation: planted"]);
    assert_eq!((runner.tally.passed, runner.tally.failed), (1, 2));
}

#[test]
fn after_the_time_limit_only_named_suites_start() {
    let request = parse("redis --all --minutes 5").unwrap();
    let may_start = |suite, minutes| request.may_start(suite, Duration::from_mins(minutes));
    assert!(may_start("browser", 4) && may_start("redis", 5) && !may_start("browser", 5));
}
