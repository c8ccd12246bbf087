use super::*;
use serde_json::json;

fn checked(days: &str, times: &str, zone: &str) -> Result<Recurrence, String> {
    let (from, to) = times.split_once('-').unwrap();
    let body =
        json!({ "days": days.split_terminator(',').collect::<Vec<_>>(), "from": from, "to": to, "time_zone": zone });
    serde_json::from_value::<NewRecurrence>(body).unwrap().checked().map_err(|error| error.into_parts().1)
}

/// Compares the occurrences in the three days from `first_day`, in UTC.
#[track_caller]
fn check(recurrence: Result<Recurrence, String>, first_day: &str, want: &[&str]) {
    let start_ms = Timestamp::parse_rfc3339(&format!("{first_day}T00:00:00Z")).unwrap().as_millis();
    let short = |time_ms: i64| Timestamp::from_millis(time_ms).to_string()[8..16].to_owned();
    let occurrences = recurrence.unwrap().occurrences(start_ms..start_ms + 3 * DAY_MS);
    let got: Vec<String> = occurrences.map(|times| format!("{} {}", short(times.start), short(times.end))).collect();
    assert_eq!(got, want);
}

#[test]
fn an_occurrence_belongs_to_the_local_day_on_which_it_starts() {
    // 2027-01-01 is a Friday.
    check(checked("sat", "02:00-04:00", "Asia/Seoul"), "2027-01-01", &["01T17:00 01T19:00"]);
    check(checked("fri", "22:00-06:00", "UTC"), "2027-01-01", &["01T22:00 02T06:00"]);
    check(checked("thu", "22:00-06:00", "UTC"), "2027-01-01", &["31T22:00 01T06:00"]);
    check(checked("thu", "22:00-23:00", "America/Los_Angeles"), "2027-01-01", &["01T06:00 01T07:00"]);
    check(checked("sat-sun", "00:00-24:00", "UTC"), "2027-01-01", &["02T00:00 03T00:00", "03T00:00 04T00:00"]);
    check(checked("Saturday", "09:00-09:00", "UTC"), "2027-01-01", &["02T09:00 03T09:00"]);
}

#[test]
fn occurrences_follow_the_local_clock_when_it_changes() {
    // Berlin skips from 02:00 to 03:00 on 28 March 2027, and repeats that hour on 31 October.
    let berlin = |times| checked("sat-sun", times, "Europe/Berlin");
    check(berlin("22:00-06:00"), "2027-03-27", &["27T21:00 28T04:00", "28T20:00 29T04:00"]);
    check(berlin("22:00-06:00"), "2027-10-30", &["30T20:00 31T05:00", "31T21:00 01T05:00"]);
    check(berlin("02:10-04:00"), "2027-03-27", &["27T01:10 27T03:00", "28T01:00 28T02:00"]);
    check(berlin("02:10-02:50"), "2027-03-27", &["27T01:10 27T01:50"]);
    check(berlin("02:10-02:50"), "2027-10-30", &["30T00:10 30T00:50", "31T00:10 31T00:50"]);
}

#[test]
fn a_range_of_days_may_wrap_around_the_week() {
    assert_eq!(checked("fri-mon,wed", "1:00-2:00", "UTC").unwrap().days(), ["mon", "wed", "fri", "sat", "sun"]);
}

#[test]
fn an_invalid_schedule_is_refused_with_an_example() {
    for (days, times, zone, said) in [
        ("", "01:00-02:00", "UTC", "at least one day"),
        ("s", "01:00-02:00", "UTC", "at least one day"),
        ("mon", "01:00-24:01", "UTC", "such as 22:30"),
        ("mon", "1:5-02:00", "UTC", "such as 22:30"),
        ("mon", "24:00-02:00", "UTC", "use 00:00"),
        ("mon", "01:00-02:00", "Seoul", "such as Asia/Seoul"),
    ] {
        assert!(checked(days, times, zone).is_err_and(|message| message.contains(said)), "{days} {times} {zone}");
    }
}
