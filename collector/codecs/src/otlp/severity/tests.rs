use super::*;

#[test]
fn all_24_names_of_opentelemetry_are_severities() {
    let words = ["TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"];
    let names = words.iter().flat_map(|word| ["", "2", "3", "4"].map(|step| format!("{word}{step}")));
    for (name, want) in names.zip(1..) {
        assert_eq!(number(0, name.as_bytes()), want, "{name}");
        assert_eq!(number(0, name.to_lowercase().as_bytes()), want, "{name}");
    }
}

#[test]
fn the_number_counts_then_the_text_then_the_nearest_number() {
    for (sent, text, want) in [
        (5, "ERROR2", 5),
        (24, "", 24),
        (25, "", 24),
        (29, "ERROR+12", 24),
        (0, "ERROR+8", 24),
        (0, "ERROR+2", 19),
        (0, "INFO+1", 10),
        (0, "DEBUG-4", 1),
        (0, "debug-2000000000", 1),
        (0, "WARN+99999999999", 0),
        (0, "+8", 0),
        (0, "ERROR+", 0),
        (0, "ERROR+8+8", 0),
        (35, "info", 9),
        (-1, "", 0),
        (-1, "Warning", 13),
        (0, "loud", 0),
        (0, "ERROR5", 0),
        (0, "ERROR1", 0),
        (0, "2", 0),
        (0, "", 0),
    ] {
        assert_eq!(number(sent, text.as_bytes()), want, "{sent} {text:?}");
    }
    assert_eq!(number(0, b"ERROR\xff"), 0);
}
