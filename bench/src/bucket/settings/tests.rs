use super::*;

fn parse(line: &str) -> Result<BucketSettings, String> {
    BucketSettings::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<String>>())
}

#[test]
fn all_figures_are_measured_unless_some_are_named() {
    assert_eq!(parse("").unwrap().figures.len(), FIGURES.len());
    let settings = parse("wait --records 5000 cpu wait").unwrap();
    assert_eq!((settings.figures, settings.records), (vec![Figure::Wait, Figure::Cpu], 5_000));
    for error in ["warm", "--records", "--rate 0"] {
        assert!(parse(error).is_err(), "{error}");
    }
}
