use super::*;
use crate::config::OutriggerConfig;
use crate::tests::fixtures::TIME;
use serde_json::json;

#[test]
fn advice_stands_below_what_it_is_about() {
    let found = [Finding::ok("fine"), Finding::fail("the disk is full", "make room")];
    assert_eq!(shown("machine", &found), "machine\n  ok    fine\n  FAIL  the disk is full\n        make room\n\n");
}

#[test]
fn an_unreachable_backend_is_reported_without_its_password() {
    let mut config = OutriggerConfig::default();
    config.cache.backend.url = Some("redis://user:secret@127.0.0.1:1".to_owned());
    let found = machine::addresses(&config, false);
    let last = found.last().unwrap();
    assert_eq!(last.health, Health::Fail);
    assert!(last.what.starts_with("127.0.0.1:1 is unreachable (cache.backend.url)"), "{}", last.what);
    assert!(!last.what.contains("secret"));
}

#[test]
fn a_disk_is_timed_and_left_as_it_was() {
    let dir = tempfile::tempdir().unwrap();
    let config = OutriggerConfig { data_dir: dir.path().join("not/there/yet"), ..OutriggerConfig::default() };
    let found = machine::check(&config);
    assert!(found.iter().any(|finding| finding.what.contains("fsync takes")), "{found:?}");
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
}

#[test]
fn a_receiver_that_refuses_every_alert_is_bad_and_one_that_refuses_some_is_weak() {
    for (sent, kept, health) in [(0, 2, Health::Fail), (5, 2, Health::Warn), (5, 0, Health::Ok)] {
        let alert = json!({ "labels": {}, "annotations": {}, "state": "firing", "time": TIME, "reason": "400 odd" });
        let receiver = json!({
            "receiver": "chat", "failing": false, "waiting": 0, "sent": sent, "refused": kept, "dropped": 0,
            "expired": 0, "kept": kept, "kept_alerts": [alert],
        });
        let found = alerts::check_receiver(&serde_json::from_value(receiver).unwrap());
        assert_eq!((found.health, found.what.contains("400 odd")), (health, kept > 0), "{found:?}");
    }
}
