use super::*;

fn parse(line: &str) -> Result<Request, clap::Error> {
    clap::Parser::try_parse_from(["test"].into_iter().chain(line.split_whitespace()))
}

fn chosen(line: &str) -> Vec<&'static str> {
    parse(line).unwrap().chosen().iter().map(|suite| suite.name).collect()
}

#[test]
fn suites_are_chosen_by_name_or_group_and_durability_runs_first() {
    assert_eq!(chosen(""), ["default"]);
    assert_eq!(chosen("-- a_filter"), ["default"]);
    assert_eq!(chosen("redis limits"), ["limits", "redis"]);
    assert_eq!(chosen("default durability"), ["proofs", "faults", "power-cut", "default"]);
    assert_eq!(chosen("--all")[..3], chosen("durability"));
    assert_eq!(chosen("--list").len(), SUITES.len());
}

#[test]
fn nightly_runs_every_suite_in_its_long_form_and_all_leaves_out_only_three() {
    assert_eq!([chosen("--all"), vec!["gateways", "sloth", "macos"]].concat(), chosen("nightly"));
    assert_eq!(chosen("nightly").len(), SUITES.len());
    assert_eq!(parse("nightly").unwrap().form(), Form::Long);
    assert_eq!(parse("failover --long").unwrap().form(), Form::Long);
    assert_eq!(parse("--all").unwrap().form(), Form::Short);
}

#[test]
fn an_unknown_suite_is_refused_with_the_names_of_the_others() {
    let message = parse("reddis").unwrap_err().to_string();
    assert!(message.contains("`reddis`") && message.contains("redis, ") && message.contains("nightly"), "{message}");
}

#[test]
fn a_time_limit_cannot_drop_suites_from_all() {
    assert!(parse("--all --minutes 70").is_err());
}

#[test]
fn an_earlier_pass_stands_only_for_a_whole_suite() {
    assert!(parse("--all").unwrap().resumes());
    assert!(!parse("nightly").unwrap().resumes());
    assert!(!parse("--all --again").unwrap().resumes());
    assert!(!parse("--all -- a_filter").unwrap().resumes());
}
