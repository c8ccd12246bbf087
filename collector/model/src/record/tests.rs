use super::*;

fn position(time: i64, sequence: u64, collector: u32) -> RecordPosition {
    RecordPosition { time: Timestamp(time), sequence, collector: CollectorId(collector) }
}

#[test]
fn a_position_survives_its_text() {
    assert_eq!(position(5, 7, 0xab).to_string(), "5_7_000000ab");
    for position in
        [position(0, 0, 0), position(i64::MIN, u64::MAX, u32::MAX), position(1_795_516_200, 42 << 20 | 7, 9)]
    {
        assert_eq!(RecordPosition::parse(&position.to_string()), Some(position));
    }
    for bad in ["", "1", "1_2", "1_2_", "_1_2", "1_2_3_4", "a_b_c", "1_-1_0", "1_2_100000000"] {
        assert_eq!(RecordPosition::parse(bad), None, "{bad}");
    }
}

#[test]
fn records_of_two_collectors_with_equal_time_and_sequence_have_an_order() {
    let ordered = [position(1, 9, 9), position(2, 1, 9), position(2, 2, 1), position(2, 2, 2)];
    assert!(ordered.is_sorted_by(|earlier, later| earlier < later));
    assert_eq!(position(2, 2, 1).successor(), position(2, 2, 2));
    assert_eq!(position(2, 2, u32::MAX).successor(), position(2, 3, 0));
    assert_eq!(RecordPosition::last_at(Timestamp(2)).successor(), RecordPosition::first_at(Timestamp(3)));
}
