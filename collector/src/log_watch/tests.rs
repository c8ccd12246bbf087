use super::*;

fn log(condition: &'static str, used_bytes: u64) -> LogView {
    LogView {
        condition,
        used_bytes,
        limit_bytes: 1_000,
        syncs: 0,
        entries: 0,
        failures: 0,
        lost_entries: 0,
        quarantined_bytes: 0,
    }
}

#[test]
fn a_log_that_refuses_is_reported_once_and_so_is_its_recovery() {
    let mut watch = LogWatch::default();
    assert_eq!(watch.poll(&log("ok", 0)), []);
    assert_eq!(watch.poll(&log("disk_full", 0)), [Notice::LogRefuses { condition: "disk_full" }]);
    assert_eq!(watch.poll(&log("disk_full", 0)), []);
    assert_eq!(watch.poll(&log("read_only", 0)), [Notice::LogRefuses { condition: "read_only" }]);
    assert_eq!(watch.poll(&log("ok", 0)), [Notice::LogTakes]);
    assert_eq!(watch.poll(&log("ok", 0)), []);
}

#[test]
fn a_limit_that_comes_near_is_reported_before_it_is_reached_and_not_again_while_it_hovers() {
    let near = Notice::NearlyFull { used_bytes: 801, limit_bytes: 1_000 };
    let mut watch = LogWatch::default();
    for (used_bytes, is_told) in [(800, false), (801, true), (750, false), (850, false), (600, false), (801, true)] {
        let told = watch.poll(&log("ok", used_bytes));
        assert_eq!(told, if is_told { vec![near.clone()] } else { Vec::new() }, "{used_bytes}");
    }
}

#[test]
fn lost_entries_are_reported_whenever_more_are_found() {
    let mut watch = LogWatch::default();
    let mut damaged = log("ok", 0);
    for lost_entries in [3, 5] {
        damaged.lost_entries = lost_entries;
        assert_eq!(watch.poll(&damaged), [Notice::EntriesLost { lost_entries }]);
        assert_eq!(watch.poll(&damaged), []);
    }
}
