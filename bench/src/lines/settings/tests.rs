use super::*;

fn parse(line: &str) -> Result<LineSettings, String> {
    LineSettings::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<String>>())
}

#[test]
fn lines_are_needed() {
    let settings = parse("--lines /lines --before /old --records 100000").unwrap();
    assert_eq!((settings.records, settings.dir), (100_000, None));
    for error in ["", "--lines", "--before /old", "--lines /lines --before /old --records many", "--other 1"] {
        assert!(parse(error).is_err(), "{error}");
    }
}
