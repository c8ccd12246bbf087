use super::{KINDS, Manner, QUERIES};
use crate::day::day_range;
use crate::logs::build_fleet;
use crate::logs::known::fields::KnownFields;
use basics::Timestamp;
use std::collections::HashSet;

#[test]
fn no_request_of_a_kind_is_sent_twice_and_all_are_about_records() {
    let fleet = build_fleet(50_000, Timestamp::from_seconds(1_767_225_600));
    let known = KnownFields::from_fleet(&fleet);
    for kind in &KINDS {
        let queries = (kind.cases)(&known, day_range(&fleet));
        assert_eq!(queries.len(), QUERIES, "{}", kind.name);
        let mut seen = HashSet::new();
        for request in queries.iter().flat_map(|query| &query.requests) {
            assert!(seen.insert(&request.target), "{}: {}", kind.name, request.target);
        }
        let records: u64 =
            queries.iter().flat_map(|query| &query.requests).map(|request| request.right.records()).sum();
        assert!(records > 0, "{}", kind.name);
        let at_once = queries.iter().filter(|query| query.manner == Manner::AtOnce).count();
        assert_eq!(at_once, if kind.name.contains("page") { QUERIES } else { 0 }, "{}", kind.name);
    }
}
