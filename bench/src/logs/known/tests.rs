use super::*;
use crate::fleet::FleetSettings;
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
fn what_is_known_of_a_fleet_is_what_looking_at_each_record_finds() {
    let fleet = fleet();
    let queries = QueryCases::choose(5, 9);
    let known = ExpectedResults::new(&fleet, &queries, Vec::new());
    let records: Vec<FleetRecord> = (0..fleet.requests()).flat_map(|number| fleet.request(number).records).collect();
    for (query, counted) in queries.substrings.iter().zip(&known.substrings) {
        let part = query.query.trim_matches('*');
        let with = records.iter().filter(|record| record.searched.to_lowercase().contains(part)).count();
        assert_eq!(with as u64, *counted, "{part}");
    }
    for (query, word) in queries.words.iter().zip(&known.words) {
        let with = records.iter().filter(|record| {
            record.searched.to_lowercase().split(|c: char| !c.is_alphanumeric()).any(|word| word == query.query)
        });
        let mut times: Vec<i64> = with.map(|record| record.time.0).collect();
        times.sort_unstable_by(|left, right| right.cmp(left));
        assert_eq!(word.minutes.iter().sum::<u64>(), times.len() as u64, "{}", query.query);
        times.truncate(NEWEST);
        assert_eq!(word.newest(), times, "{}", query.query);
    }
    let start = fleet.start().saturating_add(Duration::from_secs(20 * 60));
    for user in [0, 1, 77] {
        let about = records.iter().filter(|record| record.user == user && record.time >= start).count();
        assert_eq!(known.users.since_minute(20)[user] as usize, about, "user {user}");
    }
    for (query, counted) in queries.regexes.iter().zip(&known.regexes) {
        let regex = Regex::new(&query.pattern).unwrap();
        let with = records.iter().filter(|record| regex.is_match(&record.searched)).count();
        assert_eq!(with as u64, *counted, "{}", query.query);
    }
}

#[test]
fn most_queries_find_something_even_in_few_records() {
    let queries = QueryCases::choose(50, 9);
    let known = ExpectedResults::new(&fleet(), &queries, Vec::new());
    assert!(known.words.iter().all(|word| word.minutes.iter().sum::<u64>() > 0));
    for counts in [&known.substrings, &known.regexes] {
        let found = counts.iter().filter(|count| **count > 0).count();
        assert!(found >= 35, "{found} of {counts:?}");
    }
}

#[test]
fn needles_are_ids_of_few_records_from_all_over_the_day() {
    let fleet = fleet();
    let needles = needles(&fleet, 10);
    assert!(needles.iter().all(|needle| (1..=6).contains(&needle.times.len())), "{needles:?}");
    assert_eq!(needles.iter().filter(|needle| needle.query.starts_with("trace_id:")).count(), 5);
    let newest = needles.iter().flat_map(|needle| &needle.times).max().unwrap();
    let oldest = needles.iter().flat_map(|needle| &needle.times).min().unwrap();
    assert!(newest - oldest > 12 * 3_600_000_000_000);
}
