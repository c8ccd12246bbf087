use super::*;
use proptest::prelude::*;
use query_testkit::{build_snapshot, unlimited_guard};
use testkit::generate;

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    /// So the reservation made before a record is never too small.
    #[test]
    fn a_record_takes_no_more_than_was_expected(record in generate::log_record()) {
        let snapshot = build_snapshot(&[record]);
        let columns = RecordColumns::from_batch(&snapshot.batches()[0]);
        prop_assert!(record_bytes(&columns.record(0)) <= bytes_at_most(&columns, 0));
        let mut memory = ResultMemory::new(&unlimited_guard()).unwrap();
        memory.expect(&columns, 0, &unlimited_guard()).unwrap();
        memory.charge(&columns.record(0));
        prop_assert_eq!(memory.settle().bytes(), record_bytes(&columns.record(0)) * RESPONSE_COPIES);
    }
}
