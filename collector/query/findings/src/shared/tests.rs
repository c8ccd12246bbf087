use super::*;
use testkit::spans::{span, with};

/// A record with a version, a machine and an id of its own.
fn record(number: i64, version: &str, host: &str) -> Record {
    let record = span("pay", "charge", (1, 1, 0), number, 1);
    with(with(with(record, "service.version", version), "host.name", host), "order", &number.to_string())
}

#[test]
fn what_nearly_all_share_and_others_do_not_is_named_and_nothing_else() {
    let those: Vec<Record> =
        (0..40).map(|number| record(number, "2", if number % 2 == 0 { "a" } else { "b" })).collect();
    let others: Vec<Record> = (0..40).map(|number| record(100 + number, "1", "a")).collect();
    let found = shared(&those, &others, "charge 1 failed");
    let wanted = SharedValue { field: "service.version".into(), value: "2".into(), records: 40, of: 40 };
    assert_eq!(found, [wanted]);
    assert_eq!(shared(&those, &others, "2 failed"), [], "the message says it");
    assert_eq!(shared(&those, &those, ""), [], "others have the same");
    assert_eq!(shared(&[], &others, ""), []);
}
