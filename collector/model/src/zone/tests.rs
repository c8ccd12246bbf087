use super::*;

fn time(text: &str) -> Timestamp {
    Timestamp::parse_rfc3339(text).unwrap_or_else(|| panic!("{text}"))
}

#[track_caller]
fn check(zone: &str, days: u64, moment: &str, want: (&str, &str)) {
    let step = TimeStep { width: DAY * u32::try_from(days).unwrap(), zone: Zone::parse(zone).unwrap() };
    let start = step.start(time(moment));
    assert_eq!((start.to_string(), step.next(start).to_string()), (want.0.to_owned(), want.1.to_owned()), "{zone}");
}

#[test]
fn a_day_begins_at_midnight_of_its_zone() {
    check("UTC", 1, "2026-11-24T14:59:00Z", ("2026-11-24T00:00:00Z", "2026-11-25T00:00:00Z"));
    check("Asia/Seoul", 1, "2026-11-24T14:59:00Z", ("2026-11-23T15:00:00Z", "2026-11-24T15:00:00Z"));
    check("Asia/Seoul", 1, "2026-11-24T15:01:00Z", ("2026-11-24T15:00:00Z", "2026-11-25T15:00:00Z"));
    check("+09:00", 1, "2026-11-24T15:01:00Z", ("2026-11-24T15:00:00Z", "2026-11-25T15:00:00Z"));
    check("-0330", 1, "2026-11-24T03:00:00Z", ("2026-11-23T03:30:00Z", "2026-11-24T03:30:00Z"));
}

#[test]
fn days_are_as_long_as_their_zone_has_them() {
    // Clocks are put forward on 29 March 2026 and back on 25 October.
    check("Europe/Berlin", 1, "2026-03-29T12:00:00Z", ("2026-03-28T23:00:00Z", "2026-03-29T22:00:00Z"));
    check("Europe/Berlin", 1, "2026-10-25T12:00:00Z", ("2026-10-24T22:00:00Z", "2026-10-25T23:00:00Z"));
    // In Beirut midnight of 29 March 2026 does not exist.
    check("Asia/Beirut", 1, "2026-03-29T12:00:00Z", ("2026-03-28T22:00:00Z", "2026-03-29T21:00:00Z"));
}

#[test]
fn weeks_begin_on_mondays() {
    check("UTC", 7, "2026-11-24T10:00:00Z", ("2026-11-23T00:00:00Z", "2026-11-30T00:00:00Z"));
    check("UTC", 7, "1969-12-30T10:00:00Z", ("1969-12-29T00:00:00Z", "1970-01-05T00:00:00Z"));
    check("America/New_York", 7, "2026-11-23T04:00:00Z", ("2026-11-16T05:00:00Z", "2026-11-23T05:00:00Z"));
}

#[test]
fn shorter_steps_follow_the_clocks_of_the_zone() {
    let step = TimeStep { width: Duration::from_secs(3_600), zone: Zone::parse("Asia/Kolkata").unwrap() };
    assert_eq!(step.start(time("2026-11-24T10:40:00Z")), time("2026-11-24T10:30:00Z"));
    let halves = TimeStep { width: Duration::from_secs(12 * 3_600), zone: Zone::parse("Europe/Berlin").unwrap() };
    let mut start = halves.start(time("2026-10-24T23:30:00Z"));
    let mut starts = Vec::new();
    for _ in 0..3 {
        starts.push(start.to_string());
        start = halves.next(start);
    }
    assert_eq!(starts, ["2026-10-24T22:00:00Z", "2026-10-25T10:00:00Z", "2026-10-25T22:00:00Z"]);
}

#[test]
fn every_moment_lies_in_its_step() {
    let zones = ["UTC", "Asia/Seoul", "Europe/Berlin", "America/Sao_Paulo", "Australia/Lord_Howe", "-11:30"];
    for zone in zones.map(|zone| Zone::parse(zone).unwrap()) {
        for seconds in [60, 3_600, 21_600, 43_200, 86_400, 3 * 86_400, 7 * 86_400, 30 * 86_400] {
            let step = TimeStep { width: Duration::from_secs(seconds), zone };
            for hour in 0..3_000 {
                let moment = time("2026-01-01T00:00:00Z").saturating_add(Duration::from_secs(hour * 3 * 3_600 + 17));
                let start = step.start(moment);
                assert!(start <= moment && moment < step.next(start), "{zone} {seconds} {moment} {start}");
                assert_eq!(step.start(start), start, "{zone} {seconds} {moment}");
            }
        }
    }
}

#[test]
fn the_ends_of_nameable_time_are_survived() {
    for zone in ["UTC", "Asia/Seoul", "-05:00"].map(|zone| Zone::parse(zone).unwrap()) {
        for seconds in [1, 86_400, 7 * 86_400, u64::MAX / 2] {
            let step = TimeStep { width: Duration::from_secs(seconds), zone };
            for moment in [Timestamp::MIN, Timestamp(0), Timestamp::MAX] {
                assert!(step.start(moment) <= moment, "{zone} {seconds} {moment:?}");
                step.next(moment);
            }
        }
    }
}

#[test]
fn zones_read_as_people_and_addresses_write_them() {
    for (text, want) in [
        ("UTC", Some("UTC")),
        ("Asia/Seoul", Some("Asia/Seoul")),
        ("+9", Some("+09:00")),
        (" 09:00", Some("+09:00")),
        ("-0530", Some("-05:30")),
        ("Seoul", None),
        ("+25:00", None),
        ("+09:60", None),
        ("", None),
        ("09:00", None),
    ] {
        assert_eq!(Zone::parse(text).map(|zone| zone.to_string()).as_deref(), want, "{text:?}");
    }
}
