//! The patterns that are proposed for lines whose level stands in an unusual place.

use crate::tests::build::RECEIVED;
use log_parser::layout::level_pattern;
use model::{Level, Severity};
use regex::Regex;

/// The level that the proposed pattern takes from each line.
pub(crate) fn levels_by_pattern(lines: &[String]) -> Option<Vec<Option<Level>>> {
    let texts: Vec<&str> = lines.iter().map(String::as_str).collect();
    let pattern = Regex::new(&level_pattern(&texts, RECEIVED)?).unwrap();
    let level = |line: &String| Severity(log_parser::level::from_field(&pattern.captures(line)?["level"])?).level();
    Some(lines.iter().map(level).collect())
}

/// Lines of a format with the words `LEVEL` and `NUMBER`. Every fourth is an error.
fn lines(format: &str) -> Vec<String> {
    let line = |number: usize| {
        let level = if number % 4 == 3 { "E" } else { "I" };
        format.replace("LEVEL", level).replace("NUMBER", &number.to_string())
    };
    (0..40).map(line).collect()
}

#[test]
fn a_column_of_letters_is_found_between_any_separators() {
    let want: Vec<_> = (0..40).map(|number| Some(if number % 4 == 3 { Level::Error } else { Level::Info })).collect();
    for format in ["07:59:00|till|LEVEL|order NUMBER", "07:59:00;till;LEVEL;E NUMBER", "LEVEL 07:59:00 job NUMBER"] {
        assert_eq!(levels_by_pattern(&lines(format)).as_ref(), Some(&want), "{format}");
    }
}

#[test]
fn a_level_that_is_spelled_out_is_preferred_to_a_letter_before_it() {
    assert_eq!(levels_by_pattern(&lines("07:59:00;LEVEL;DEBU;order NUMBER")), Some(vec![Some(Level::Debug); 40]));
}

#[test]
fn flags_drives_prose_and_tables_are_no_levels() {
    let cases: [&[&str]; 9] = [
        &["07:59:00|gate|E|car NUMBER", "07:59:00|gate|W|car NUMBER"],
        &["07:59:00 Alert sent to NUMBER", "07:59:00 Notice mailed to NUMBER", "07:59:00 Critical section NUMBER"],
        &["07:59:00 volume D: NUMBER% used", "07:59:00 volume E: NUMBER% used", "07:59:00 volume F: NUMBER% used"],
        &["07:59:00|kim|T|login NUMBER", "07:59:00|lee|F|login NUMBER"],
        &["07:59:00 Log rotated NUMBER", "07:59:00 System check NUMBER passed", "07:59:00 Error count is NUMBER"],
        &["07:59:00 Error count is NUMBER", "07:59:00 Warning light NUMBER is off", "07:59:00 order NUMBER paid"],
        &["07:59:00 job NUMBER success", "07:59:00 job NUMBER fail"],
        &["10000NUMBER,kim,I", "10000NUMBER,lee,E"],
        &["Error 10000NUMBER is harmless", "Warning 10000NUMBER is harmless"],
    ];
    for formats in cases {
        let numbered = formats.iter().cycle().zip(0..128);
        let lines: Vec<_> = numbered.map(|(format, number)| format.replace("NUMBER", &number.to_string())).collect();
        assert_eq!(levels_by_pattern(&lines), None, "{formats:?}");
    }
}
