use super::command_for;

#[test]
fn a_test_names_the_command_of_its_suite() {
    assert_eq!(command_for("suite_power_cut::disk_full::a_disk_fills"), "`cargo xtask test power-cut`");
    assert_eq!(command_for("rules::suite_prometheus::an_alert_fires"), "`cargo xtask test prometheus`");
    assert_eq!(command_for("main"), "`cargo xtask test SUITE`");
}
