use super::*;
use crate::fleet::FleetSettings;
use basics::Timestamp;
use std::time::Duration;

fn fleet() -> Fleet {
    Fleet::new(FleetSettings {
        seed: 9,
        records: 20_000,
        records_per_request: 1_000,
        start: Timestamp::from_seconds(1_767_225_600),
        span: Duration::from_secs(86_399),
        rare_keys: 300,
    })
}

#[test]
fn what_is_known_of_fields_is_what_looking_at_each_record_finds() {
    let fleet = fleet();
    let known = KnownFields::from_fleet(&fleet);
    let start = fleet.start().saturating_add(Duration::from_secs(7_000));
    let range = TimeRange { start, end: start.saturating_add(Duration::from_secs(40_000)) };
    let records = (0..fleet.requests()).flat_map(|number| fleet.request(number).records);
    let records: Vec<FleetRecord> = records.filter(|record| record.time >= start && record.time < range.end).collect();
    let within = known.within(range);

    let user = records[records.len() / 2].user;
    assert_eq!(within.for_user(user), records.iter().filter(|record| record.user == user).count() as u64);
    let mut groups = Groups::new();
    for record in &records {
        let service = fleet.service_name(record.service).to_owned();
        let level = match record.severity {
            5 => "debug",
            9 => "info",
            13 => "warn",
            17 => "error",
            other => panic!("the fleet has no severity {other}"),
        };
        // The text of a record has its route on a line of its own.
        let route = record.searched.lines().find(|line| line.starts_with("/api/v") && line.contains("{id}")).unwrap();
        *groups.entry(vec![route.to_owned(), service, level.to_owned()]).or_default() += 1;
    }
    assert_eq!(within.by(&[Field::Route, Field::Service, Field::Level]), groups);
    let errors: u64 = groups.iter().filter(|(values, _)| values[2] == "error").map(|(_, count)| count).sum();
    assert_eq!(within.with(Field::Level, "error"), errors);
    let mut times: Vec<i64> = records.iter().map(|record| record.time.0).collect();
    times.sort_unstable_by(|left, right| right.cmp(left));
    assert_eq!(within.newest(200), times[..200]);
}

#[test]
fn ordinary_users_are_often_those_of_many_records() {
    let fleet = fleet();
    let known = KnownFields::from_fleet(&fleet);
    let all = known.within(TimeRange { start: fleet.start(), end: Timestamp(i64::MAX) });
    let users: Vec<usize> = known.ordinary_users(20).collect();
    assert_eq!(users.len(), 20);
    assert!(users.iter().all(|user| all.for_user(*user) > 0));
    assert!(users.iter().any(|user| all.for_user(*user) > 1));
}
