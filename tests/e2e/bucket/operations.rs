//! What an operator sees of a bucket: its dashboard, and the documents of an earlier version.

use super::Fleet;
use crate::calls::{ask, eventually};
use crate::dashboards::{BUCKET_ROW, evaluate, panel_queries};
use std::fs;
use tests::environment::repository;
use tests::prometheus::Prometheus;

mod suite_bucket {
    use super::*;

    #[test]
    #[ignore = "suite bucket"]
    fn a_collector_fills_its_dashboard() {
        let fleet = Fleet::new();
        let process = fleet.start("a", "");
        assert!(process.printed().contains("name in bucket   a "), "{}", process.printed());
        let mut panels = panel_queries(&repository().join("dashboards/collector.json"));
        panels.retain(|query| query.row == BUCKET_ROW);
        assert!(panels.len() >= 4);
        for query in &panels {
            drop(evaluate(&Prometheus::at(process.web, Some("_self")), query));
        }
    }

    #[test]
    #[ignore = "suite bucket"]
    fn the_shared_documents_of_version_1_are_read() {
        let fleet = Fleet::new();
        for document in ["views", "saved-rules"] {
            let sample = fs::read(repository().join(format!("tests/formats/bucket-1/shared-{document}"))).unwrap();
            fleet.bucket.put(&format!("fleet/shared/{document}/0000000000000001"), &sample);
        }
        let process = fleet.start("a", "");
        eventually(&process, "shown the view and the saved rule", || {
            ask(&process, "/api/v1/views")["views"][0]["path"] == "/ui/logs?q=declined"
                && ask(&process, "/api/v1/rules/saved")["yaml"].to_string().contains("Declined")
        });
    }
}
