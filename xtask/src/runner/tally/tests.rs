use super::*;

#[test]
fn counts_of_several_test_programs_add_up_and_failures_are_named() {
    let mut tally = Tally::default();
    for line in [
        "running 2 tests",
        "test a ... ok",
        "test wal::tests::b ... FAILED",
        "test result: FAILED. 1 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.00s",
        "test result: ok. 12 passed; 0 failed; 0 ignored; 0 measured; 3 filtered out; finished in 0.10s",
        "the test result: ok. 99 passed",
    ] {
        tally.read_libtest(line);
    }
    assert_eq!(tally, Tally { passed: 13, failed: 1, failures: vec!["wal::tests::b".to_string()], ..Tally::default() });
}

#[test]
fn a_report_of_nextest_gives_results_and_times() {
    let mut tally = Tally::default();
    tally.read_junit(
        r#"<testsuites name="nextest-run" tests="4" time="9.0"><testsuite name="wal" tests="4">
        <testcase name="a" classname="wal" timestamp="2026-12-28T04:00:00.000+00:00" time="0.250">
        </testcase>
        <testcase name="b" classname="wal" time="2.000"><failure type="test timeout"/></testcase>
        <testcase name="c" classname="wal" time="0.000"><error type="execution failure"/></testcase>
        <testcase name="d" classname="wal" time="0.000"><skipped/></testcase>
        </testsuite></testsuites>"#,
    );
    assert_eq!((tally.passed, tally.failed), (1, 2));
    assert_eq!(tally.failures, ["wal b", "wal c"]);
    assert_eq!(tally.times[0], (0.25, "wal a".to_string()));
}
