//! Where two readings of a file fit, both are named.

use super::*;

/// The doubts about a file whose lines have the words `LEVEL` and `SECOND`.
fn doubts(format: &str, levels: [&str; 2], settings: FileSettings) -> String {
    let line =
        |second: usize| format.replace("SECOND", &second.to_string()).replace("LEVEL", levels[second % 2]) + "\n";
    let text: String = (10..50).map(line).collect();
    let mut out = builder();
    let mut file = LogFile::new(Origin::new("/shop.log", None, Vec::new()), settings, Some(out.now()), 0);
    file.learn(text.as_bytes(), out.now());
    file.push(text.as_bytes(), &mut out);
    file.finish(&mut out);
    file.take_counts().doubts.iter().map(|(path, doubt)| format!("{path}: {doubt}\n")).collect()
}

const WORDS: [&str; 2] = ["INFO", "ERROR"];

#[test]
fn a_date_that_can_be_read_in_two_orders_names_both() {
    let found = doubts("03/04/2026 10:00:SECOND LEVEL paid", WORDS, FileSettings::in_zone(SEOUL));
    assert!(
        ["/shop.log", "MM/dd/yyyy", "dd/MM/yyyy", "--time-format"].iter().all(|part| found.contains(part)),
        "{found}"
    );
    assert_eq!(found.lines().count(), 1);
    for certain in ["13/04/2026", "04/04/2026", "2026-03-04", "2026/03/04"] {
        assert_eq!(doubts(&format!("{certain} 10:00:SECOND LEVEL paid"), WORDS, FileSettings::in_zone(SEOUL)), "");
    }
}

#[test]
fn an_abbreviation_of_several_zones_is_named_unless_a_zone_is_given() {
    let format = "2026-03-04 10:00:SECOND CST LEVEL paid";
    let local = FileSettings { zone: DefaultZone::Assumed(SEOUL), ..FileSettings::in_zone(SEOUL) };
    let found = doubts(format, WORDS, local);
    assert!(found.contains("America/Chicago or Asia/Shanghai") && found.contains("--timezone"), "{found}");
    assert_eq!(doubts(format, WORDS, FileSettings::in_zone(SEOUL)), "");
}

#[test]
fn letters_that_may_be_flags_are_named() {
    let format = "2026-03-04 10:00:SECOND|gate|LEVEL|car";
    assert!(doubts(format, ["E", "W"], FileSettings::in_zone(SEOUL)).contains("may be a flag"));
    assert!(doubts(format, ["I", "E"], FileSettings::in_zone(SEOUL)).contains("may be a flag"));
    assert_eq!(doubts(format, ["I", "D"], FileSettings::in_zone(SEOUL)), "");
}

#[test]
fn words_that_may_be_levels_are_named() {
    for (format, levels) in [
        ("2026-03-04 10:00:SECOND LEVEL paid", ["Error", "Warning"]),
        ("2026-03-04 10:00:SECOND an order of the shop was paid for by a card at the till LEVEL", WORDS),
    ] {
        assert!(doubts(format, levels, FileSettings::in_zone(SEOUL)).contains("may be levels"), "{format}");
    }
    let access = r#"127.0.0.1 - - [04/Mar/2026:10:00:SECOND +0900] "GET /LEVEL HTTP/1.1" 200 5"#;
    assert_eq!(doubts(access, WORDS, FileSettings::in_zone(SEOUL)), "");
}

#[test]
fn sparse_lines_without_a_date_are_named_unless_the_file_has_one() {
    let is_doubted = |name: &str, text: &str| {
        let now = builder().now();
        let mut file = LogFile::new(Origin::new(name, None, Vec::new()), FileSettings::in_zone(SEOUL), Some(now), 0);
        file.learn(text.as_bytes(), now);
        file.look_ahead(text.as_bytes(), now);
        file.anchor(now);
        file.take_counts().doubts.iter().any(|(_, doubt)| *doubt == Doubt::Days)
    };
    let sparse = "09:00:00.000 [main] INFO a -- up\n16:00:00.000 [main] INFO a -- down\n";
    assert!(is_doubted("/shop.log", sparse));
    assert!(!is_doubted("/shop.2027-01-10.log", sparse));
    assert!(!is_doubted("/shop.log", &sparse.replace("09:00", "15:30")));
}
