//! docs/reference/query-language.md: each of its examples means what the page says, to the product and to the reference.
//!
//! In its blocks named `search` a line is a query; behind it, `+` is a record that it finds and `-` one that it does not:
//! attributes where it begins with a brace, else a body; words `@name=value` before that are fields of the record. In blocks named `search errors` each line is refused.

mod examples;

use super::fixture::search_request;
use crate::search;
use examples::{blocks, search_examples};
use query_testkit::{NOW, build_sealed_snapshot, build_snapshot, unlimited_guard};

#[test]
fn every_example_of_the_page_holds() {
    for (filter, records) in search_examples() {
        for (record, want) in records {
            assert_eq!(testkit::naive::matches(&filter, &record), want, "the reference: {record:?}, {filter:?}");
            let records = [record];
            for snapshot in [build_snapshot(&records), build_sealed_snapshot(&records)] {
                let result = search(&snapshot, &search_request(filter.clone()), &unlimited_guard()).unwrap();
                assert_eq!(result.matched == 1, want, "{records:?}, {filter:?}");
            }
        }
    }
}

#[test]
fn every_error_of_the_page_is_one() {
    let lines: Vec<&str> = blocks("search errors").flat_map(str::lines).collect();
    assert!(lines.len() > 5);
    for line in lines {
        assert!(search_lang::parse(line, NOW).is_err(), "{line}");
    }
}
