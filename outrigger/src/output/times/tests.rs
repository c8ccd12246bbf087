use super::*;

#[test]
fn a_printed_time_names_the_same_second_in_every_zone() {
    let time = Timestamp::parse_rfc3339("2026-07-01T23:30:59.987654321Z").unwrap();
    for (zone, wanted) in [
        ("UTC", "2026-07-01T23:30:59Z"),
        ("Asia/Seoul", "2026-07-02T08:30:59+09:00"),
        ("America/St_Johns", "2026-07-01T21:00:59-02:30"),
    ] {
        let (wall_time, offset) = split(time, Zone::parse(zone).unwrap());
        assert_eq!(wall_time + &offset, wanted);
    }
    assert_eq!(millisecond(time), "2026-07-01T23:30:59.987Z");
}
