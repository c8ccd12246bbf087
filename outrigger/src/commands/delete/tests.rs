use super::*;
use crate::tests::fixtures::{TIME, completed, response};
use clap::Parser;

fn args(words: &[&str]) -> DeleteArgs {
    try_args(words).unwrap()
}

fn try_args(words: &[&str]) -> Result<DeleteArgs, clap::Error> {
    #[derive(Debug, Parser)]
    struct Line {
        #[command(flatten)]
        args: DeleteArgs,
    }
    Line::try_parse_from(std::iter::once("delete").chain(words.iter().copied())).map(|line| line.args)
}

/// A negation matches nearly the whole store, so a typo must never produce one.
#[test]
fn a_mistyped_option_is_no_query() {
    for slip in [["--dry-run", "-x"], ["--yes", "-yes"]] {
        let error = try_args(&slip).unwrap_err().to_string();
        assert!(error.contains("unexpected argument") && error.contains("-- -"), "{error}");
    }
    assert_eq!(try_args(&["--dry-run", "--", "-x"]).unwrap().query, "-x");
}

#[test]
fn the_request_says_what_the_words_say() {
    let body = body_from_args(&args(&["user:7", "--start", "-2h", "--end", "2026-11-24", "--dry-run"]));
    assert_eq!(
        body,
        json!({ "q": "user:7", "dry_run": true, "partial": false, "start": "-2h", "end": "2026-11-24T00:00:00Z" })
    );
    let body = body_from_args(&args(&["*", "--yes", "--in-steps"]));
    assert_eq!(body, json!({ "q": "*", "dry_run": false, "partial": true }));
}

#[test]
fn a_count_that_is_too_low_is_no_response() {
    let dry_run = |fields| response(completed(json!({ "deleted": 0, "dry_run": true }), fields));
    let whole = dry_run(json!({ "matched": 3, "oldest": TIME, "newest": "2026-12-22T11:00:00Z" }));
    assert_eq!(
        dry_run_text(&whole).unwrap(),
        format!("3 records matched, from {TIME} to 2026-12-22T11:00:00Z; nothing was deleted\n")
    );
    assert!(is_whole(&whole));
    let cut = dry_run(json!({ "matched": 3, "cut_short": "deadline" }));
    assert!(dry_run_text(&cut).unwrap_err().message.starts_with("at least 3 records matched"));
    assert!(!is_whole(&cut) && !is_whole(&dry_run(json!({ "has_more": true, "cut_short": null }))));
}
