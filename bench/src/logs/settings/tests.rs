use super::{Before, Compared, LogsSettings};
use std::path::PathBuf;

fn parse(line: &str) -> Result<LogsSettings, String> {
    LogsSettings::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
}

#[track_caller]
fn check(line: &str, compared: Compared) {
    let settings = parse(line).unwrap();
    assert_eq!(settings.before, Some(Before { binary: PathBuf::from("old/outrigger"), compared }), "{line}");
    assert_eq!(settings.day.records, 300_000, "{line}");
}

#[test]
fn builds_are_compared_last_or_alone_or_on_what_is_stored() {
    check("--before old/outrigger --records 300000", Compared::Last);
    check("--records 300000 --before old/outrigger --only-fields", Compared::Alone);
    check("--only-fields --before old/outrigger --stored --dir kept --records 300000", Compared::AsStored);
    check("--stored --only-fields --before old/outrigger --dir kept --records 300000", Compared::AsStored);
    assert_eq!(parse("--records 300000").unwrap().before, None);
}

#[test]
fn an_error_says_what_is_allowed() {
    for line in ["--before", "--only-fields", "--stored --before old/outrigger", "--stored --dir kept", "--record 5"] {
        let error = parse(line).unwrap_err();
        assert!(error.contains("--before BINARY"), "{line}: {error}");
    }
}
