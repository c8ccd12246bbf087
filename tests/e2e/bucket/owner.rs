//! What a collector acknowledged survives in the bucket.

use super::Fleet;

#[test]
fn a_read_only_process_answers_from_the_bucket_alone() {
    let fleet = Fleet::new();
    let owner = fleet.start("a", "wait: true");
    fleet.send(&owner, 3);
    owner.kill().unwrap();
    fleet.lose_disk("a");
    fleet.shows_all(&fleet.start_reader("reader"));
}
