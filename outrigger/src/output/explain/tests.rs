use super::*;
use serde_json::json;

fn explained(groups: u64) -> Explanation {
    serde_json::from_value(json!({
        "batches_in_memory": 1,
        "parts": { "all": 3, "skipped_by_time": 1 },
        "row_groups": { "all": groups, "skipped_by_time": 0, "skipped_by_words": 2, "counted_in_advance": 4, "not_reached": 0, "read": 1, "read_without_texts": 1 },
        "bytes_read": { "index": 2_048, "records": 3_145_728 },
    })).unwrap()
}

#[test]
fn an_explanation_is_reported_in_lines() {
    let text = describe(&explained(3), 500, 1.25);
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!(lines[0], "explain: scanned 500 records in 1.2 ms");
    assert_eq!(lines[2], "explain: on disk: 3 parts, 1 skipped by time");
    let groups = "3, 0 skipped by time, 2 by the index, 4 precounted, 0 not reached";
    assert_eq!(lines[3], format!("explain: row groups in the remaining parts: {groups}"));
    assert_eq!(lines[5], "explain: read from files: 2KiB of indexes, 3MiB of records");
}

#[test]
fn the_pages_of_a_response_are_explained_together() {
    let both = sum(Some(explained(3)), Some(explained(4))).unwrap();
    assert_eq!((both.row_groups.all, both.batches_in_memory), (7, 2));
    assert_eq!(sum(None, Some(explained(3))), Some(explained(3)));
    assert_eq!(sum(None, None), None);
}
