use super::*;
use model::Level;
use testkit::faulty_disk::FaultyDisk;

const DAY: Duration = Duration::from_secs(86_400);
const DIR: &str = "/data";

fn debug_for(days: u32) -> RetentionRule {
    RetentionRule { levels: vec![Some(Level::Debug), None], keep: days * DAY, ..RetentionRule::default() }
}

fn gateway_for(days: u32) -> RetentionRule {
    RetentionRule {
        tenants: vec!["shop".parse().unwrap()],
        services: vec!["*gateway".to_owned()],
        resource: vec![("팀".to_owned(), "결제".to_owned())],
        keep: days * DAY,
        ..RetentionRule::default()
    }
}

fn set(days: Option<u32>, rules: Option<&[RetentionRule]>) -> ConfiguredRetention {
    ConfiguredRetention { default: days.map(|days| days * DAY), rules: rules.map(<[_]>::to_vec), bytes_max: None }
}

fn empty_disk() -> FaultyDisk {
    let disk = FaultyDisk::new(1);
    disk.create_dir_all(Path::new(DIR)).unwrap();
    disk
}

/// Starts a collector with these settings for logs.
fn start(disk: &FaultyDisk, logs: ConfiguredRetention) -> SignalRetention {
    let configured = BTreeMap::from([(Telemetry::Logs, logs)]);
    let retention = Retention::read(disk, Path::new(DIR), &configured, Timestamp(7)).unwrap();
    retention.save(disk, Path::new(DIR)).unwrap();
    retention.signals[&Telemetry::Logs].clone()
}

/// Checks the start after one with `1y`, `3d` for debug records, and `730d` for gateways.
#[track_caller]
fn check(next: ConfiguredRetention, days: u32, rules: &[RetentionRule], is_shortened: bool) {
    let disk = empty_disk();
    start(&disk, set(Some(365), Some(&[debug_for(3), gateway_for(730)])));
    let wanted = Policy { default: days * DAY, rules: rules.to_vec() };
    let found = start(&disk, next.clone());
    assert_eq!((&found.policy, found.is_shortened), (&wanted, is_shortened));
    let again = start(&disk, next);
    assert_eq!((again.policy, again.is_shortened), (wanted, false), "a further start changes nothing");
}

#[test]
fn without_settings_each_record_gets_the_longer_of_its_remembered_retention_and_the_default() {
    check(set(None, None), 365, &[debug_for(30), gateway_for(730)], false);
}

#[test]
fn a_setting_shortens_only_what_it_names() {
    check(set(Some(7), None), 7, &[debug_for(7), gateway_for(730)], true);
    check(set(None, Some(&[])), 365, &[], true);
    check(set(None, Some(&[debug_for(1), gateway_for(730)])), 365, &[debug_for(1), gateway_for(730)], true);
    check(set(None, Some(&[gateway_for(730), debug_for(3)])), 365, &[gateway_for(730), debug_for(3)], true);
}

#[test]
fn a_longer_setting_shortens_nothing_and_ends_the_rules_that_it_outlasts() {
    check(set(Some(1_000), None), 1_000, &[], false);
    check(set(None, Some(&[debug_for(9), gateway_for(730)])), 365, &[debug_for(9), gateway_for(730)], false);
}

#[test]
fn the_default_holds_where_it_is_longer_and_is_unconfirmed_until_something_is_set() {
    let disk = empty_disk();
    for _ in 0..2 {
        assert!(!start(&disk, set(None, None)).is_confirmed);
    }
    start(&disk, set(Some(7), None));
    let found = start(&disk, set(None, None));
    assert_eq!((found.policy.default, found.is_confirmed, found.is_inherited), (30 * DAY, true, false));
}

#[test]
fn the_sample_file_opens_and_a_damaged_one_confirms_nothing() {
    let sample = include_bytes!("../../../../../tests/formats/retention-1/retention");
    let start_on = |bytes: &[u8]| {
        let disk = empty_disk();
        let file = disk.open(Path::new("/data/retention"), basics::OpenMode::CreateNew).unwrap();
        file.write_all_at(&mut [std::io::IoSlice::new(bytes)], 0).unwrap();
        start(&disk, set(None, None))
    };
    assert_eq!(start_on(sample).policy, Policy { default: 365 * DAY, rules: vec![debug_for(30), gateway_for(730)] });
    assert!(!start_on(&sample[..sample.len() - 1]).is_confirmed);
}

#[test]
fn a_start_with_the_clock_behind_does_not_move_the_beginning_of_the_memory() {
    let disk = empty_disk();
    let since = [9, 2, 11].map(|now| {
        let retention = Retention::read(&disk, Path::new(DIR), &BTreeMap::new(), Timestamp(now)).unwrap();
        retention.save(&disk, Path::new(DIR)).unwrap();
        retention.remembered_since
    });
    assert_eq!(since, [Timestamp(9); 3]);
}
