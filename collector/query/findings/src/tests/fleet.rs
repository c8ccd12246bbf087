//! Findings in a fleet with every mix of SDKs and proxies.

mod suite_properties {
    use crate::findings;
    use crate::request::FindingsRequest;
    use basics::Timestamp;
    use model::{Signal, TimeRange};
    use query_testkit::fleet::{Fleet, SECOND, START, in_memory, in_parts};
    use query_testkit::{TENANT, unlimited_guard};
    use record_store::{RecordStore, Snapshot};
    use testkit::faulty_disk::FaultyDisk;

    #[test]
    #[ignore = "suite properties"]
    fn findings_from_summaries_have_the_figures_of_those_from_spans() {
        let fleet = Fleet::new(5, 1_200);
        let logs = RecordStore::new(Signal::Logs).snapshot(TENANT);
        // Two hours before this end hold the data in cells of a minute.
        let range = TimeRange { start: Timestamp(START + 1_800 * SECOND), end: Timestamp(START + 5_400 * SECOND) };
        let run_query = |spans: &Snapshot| {
            findings(
                crate::sources::FindingsSources::new(&logs, spans),
                &FindingsRequest { range, limit: 5 },
                &unlimited_guard(),
            )
            .unwrap()
        };
        let read = run_query(&in_memory(&fleet.spans));
        let [fault] = &read.faults[..] else { panic!("{:?}", read.faults) };
        assert_eq!((&*fault.service, &*fault.called.as_ref().unwrap().name), ("users", "postgresql"));
        assert_eq!(
            run_query(&in_parts(&FaultyDisk::new(1), &fleet.spans, 2_000, 20).snapshot(TENANT)).faults,
            read.faults
        );
    }
}
