//! The data directory in tests/formats/published-1 continues with its bucket: `published` and `bucket-token` are still read.

use super::{Fleet, start};
use crate::calls::{ask, eventually, post};
use crate::endings::stopped_cleanly;
use serde_json::json;
use std::fs;
use std::path::Path;
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use tests::environment::{repository, run};

/// The last start does not reach the bucket, so the next one depends on the numbers that `published` has of it.
fn make_sample(archive: &str) {
    let fleet = Fleet::new();
    let plan = fleet.plan("a", "wait: true").with_segments("1MiB");
    let process = start(&plan);
    fleet.send(&process, 1);
    post(&process, "/api/v1/views", &json!({ "name": "declined", "path": "/ui/logs?q=declined" }));
    stopped_cleanly(process);
    fleet.cut("a");
    start(&plan).kill().unwrap();
    let keys = fleet.bucket.keys("");
    for key in &keys {
        let path = plan.work_dir.join("bucket").join(key);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, fleet.bucket.object(key).unwrap()).unwrap();
    }
    fs::write(plan.work_dir.join("keys"), keys.join("\n")).unwrap();
    fs::create_dir_all(Path::new(archive).parent().unwrap()).unwrap();
    let options = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf", archive, "-C"];
    run("tar", &[&options[..], &[plan.work_dir.to_str().unwrap(), "data", "bucket", "keys"]].concat()).unwrap();
}

/// The plan gives the collector no name.
fn unpacked(archive: &str) -> (Fleet, ProcessPlan) {
    let fleet = Fleet::new();
    let collector_yaml = format!("  bucket: {{ url: \"{}\", wait: true }}\n", fleet.url());
    let plan = ProcessPlan { collector_yaml, ..fleet.machine("a") };
    run("tar", &["--no-same-owner", "-xzf", archive, "-C", plan.work_dir.to_str().unwrap()]).unwrap();
    for key in fs::read_to_string(plan.work_dir.join("keys")).unwrap().lines() {
        fleet.bucket.put(key, &fs::read(plan.work_dir.join("bucket").join(key)).unwrap());
    }
    (fleet, plan)
}

mod suite_bucket {
    use super::*;

    /// `UPDATE_EXPECT=1` writes the sample if it is missing.
    #[test]
    #[ignore = "suite bucket"]
    fn a_directory_that_has_published_keeps_its_name_its_starts_and_its_token() {
        let archive = repository().join("tests/formats/published-1/data.tar.gz").display().to_string();
        if std::env::var_os("UPDATE_EXPECT").is_some() && !Path::new(&archive).exists() {
            make_sample(&archive);
        }
        let (_fleet, plan) = unpacked(&archive);
        let token = fs::read(plan.data_dir.join("bucket-token")).unwrap();
        let process = start(&plan);
        eventually(&process, "published", || process.printed().contains("publishing to the bucket"));
        assert!(process.printed().contains("name in bucket   a "), "{}", process.printed());
        assert_eq!(ask(&process, "/api/v1/views")["views"][0]["name"], "declined");
        post(&process, "/api/v1/views", &json!({ "name": "later", "path": "/ui/logs?q=later" }));
        assert_eq!(fs::read(plan.data_dir.join("bucket-token")).unwrap(), token, "an unreadable token is replaced");
        assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));

        // Without its starts, the same directory is taken for an old backup.
        let (fleet, plan) = unpacked(&archive);
        fs::remove_file(plan.data_dir.join("published")).unwrap();
        let mut process = OutriggerProcess::start(&fleet.plan("a", "")).unwrap();
        assert!(!process.wait_end(DEADLINE).unwrap().success());
        assert!(process.printed().contains("older than what a has published"), "{}", process.printed());
    }
}
