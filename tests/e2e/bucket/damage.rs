//! Objects that rot or vanish are named in responses, and never make a wrong one.

use super::owner::{adopt_into, dir, has_uploaded_logs, local_parts};
use super::{Fleet, start};
use crate::calls::{count, eventually, send_logs};
use crate::endings::stopped_cleanly;
use std::fs;
use testkit::api_client::search_all;
use testkit::outrigger_process::ProcessPlan;
use tests::oracle::check_kept;

/// Flips one bit of an object.
fn rot(fleet: &Fleet, key: &str, offset: usize) {
    let mut bytes = fleet.bucket.object(key).unwrap();
    bytes[offset] ^= 4;
    fleet.bucket.put(key, &bytes);
}

/// The keys of the records of a collector's parts of logs.
pub(super) fn log_parts(fleet: &Fleet, name: &str) -> Vec<String> {
    let keys = fleet.bucket.keys(&format!("fleet/collectors/{name}/files/logs-"));
    keys.into_iter().filter(|key| key.ends_with(".parquet")).collect()
}

/// The plan of a collector whose parts of logs hold only what the test sends, and are sealed after a second.
pub(super) fn sealing_plan(fleet: &Fleet, name: &str, settings: &str) -> ProcessPlan {
    ProcessPlan { more_yaml: "telemetry: { self_logs: false }\n".to_owned(), ..fleet.plan(name, settings) }
        .with_small_heads()
}

mod suite_bucket {
    use super::*;

    #[test]
    #[ignore = "suite bucket"]
    fn a_rotten_bit_in_a_part_or_a_log_object_is_named_and_costs_only_their_records() {
        let fleet = Fleet::new();
        let plan = sealing_plan(&fleet, "a", "local_size: 1B");
        let a = start(&plan);
        let b = fleet.start("b", "wait: true");
        send_logs(&a, &["sealed and rotten"]);
        eventually(&a, "uploaded a part", || has_uploaded_logs(&fleet, "a"));
        let part = log_parts(&fleet, "a").remove(0);
        fleet.send(&a, 1);
        eventually(&a, "evicted both parts", || log_parts(&fleet, "a").len() == 2 && local_parts(&fleet, "a") == 0);
        stopped_cleanly(a);
        rot(&fleet, &part, 20);
        fs::remove_dir_all(fleet.data_dir("a").join("bucket-cache")).unwrap();
        let a = start(&plan);
        eventually(&a, "named the damage", || {
            let found = search_all(a.web, "").unwrap();
            found.cut_short.as_deref() == Some("damaged")
                && check_kept(&fleet.history.so_far(), &found.records).is_whole()
        });
        drop(a);

        let log_objects = || fleet.bucket.keys("fleet/collectors/b/log/");
        send_logs(&b, &["earlier"]);
        let sound = log_objects();
        send_logs(&b, &["unsealed and rotten"]);
        let rotten: Vec<String> = log_objects().into_iter().filter(|key| !sound.contains(key)).collect();
        send_logs(&b, &["later"]);
        stopped_cleanly(b);
        for key in &rotten {
            rot(&fleet, key, 20);
        }
        let refused = fleet.run(&["data", "adopt", "b", "--bucket", &fleet.url(), "--data-dir", &dir(&fleet, "new")]);
        assert!(
            !refused.status.success() && String::from_utf8_lossy(&refused.stderr).contains("--force"),
            "{refused:?}"
        );
        // The refusal has not taken the name from the disk that still has the records.
        let b = start(&sealing_plan(&fleet, "b", "wait: true"));
        eventually(&b, "uploaded a part", || has_uploaded_logs(&fleet, "b"));
        stopped_cleanly(b);
        adopt_into(&fleet, "b", "repaired");
        let b = start(&fleet.plan_on("repaired", "b", ""));
        eventually(&b, "repaired the loss with a part", || count(&b, "earlier OR unsealed OR later") == 3);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn evicted_parts_are_merged_and_deleted() {
        let fleet = Fleet::new();
        let owner = start(&sealing_plan(&fleet, "a", "local_size: 1B, delete_after: 1s"));
        let add_part = || {
            let before = log_parts(&fleet, "a");
            fleet.send(&owner, 1);
            eventually(&owner, "evicted a new part", || {
                log_parts(&fleet, "a").iter().any(|key| !before.contains(key)) && local_parts(&fleet, "a") == 0
            });
        };
        add_part();
        let first = log_parts(&fleet, "a").remove(0);
        // Eight parts of one day are merged. A midnight among them takes more.
        for _ in 0..16 {
            if owner.printed().contains("parts merged") {
                break;
            }
            add_part();
        }
        eventually(&owner, "deleted a merged part", || fleet.bucket.object(&first).is_none());
        fleet.shows_all(&owner);
    }
}
