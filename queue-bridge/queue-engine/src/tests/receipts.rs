//! A receipt settles only the delivery that it was made for.

use super::harness::{Queue, settings};
use crate::bytes_at::Reader;
use crate::edit::Edit;
use crate::{Action, Receipt, SettleOutcome};
use testkit::faulty_disk::FaultyDisk;

fn pull_one(queue: &Queue) -> Receipt {
    queue.pull("billing", 1)[0].receipt.to_string().parse().unwrap()
}

#[test]
fn a_receipt_of_another_queue_settles_nothing() {
    let [first, other] = [Queue::new(), Queue::new()];
    first.publish_ids(&["a"]);
    other.publish_ids(&["b"]);
    let [foreign, local] = [pull_one(&first), pull_one(&other)];
    assert_eq!(other.settle("billing", foreign, Action::Ack), SettleOutcome::Foreign);
    assert_eq!(other.settle("billing", "1-1-1".parse().unwrap(), Action::Ack), SettleOutcome::Foreign);
    assert_eq!(other.settle("billing", local, Action::Ack), SettleOutcome::Done);
    assert_eq!(other.settle("billing", foreign, Action::Ack), SettleOutcome::Foreign);
}

#[test]
fn a_copy_and_its_original_share_only_the_leases_from_before_the_copy() {
    let disk = FaultyDisk::new(1);
    let original = Queue::open(&disk, settings()).unwrap();
    original.publish_ids(&["settled", "leased"]);
    let [settled, leased] = [pull_one(&original), pull_one(&original)];
    original.settle("billing", settled, Action::Ack);
    let copy = Queue::open(&disk.copy(), settings()).unwrap();
    original.publish_ids(&["a"]);
    copy.publish_ids(&["b"]);
    let of_original = pull_one(&original);
    assert_eq!(copy.settle("billing", of_original, Action::Ack), SettleOutcome::Foreign);
    let of_copy = pull_one(&copy);
    assert_eq!(copy.settle("billing", of_original, Action::Ack), SettleOutcome::Foreign);
    assert_eq!(original.settle("billing", of_copy, Action::Ack), SettleOutcome::Foreign);
    assert_eq!(copy.settle("billing", settled, Action::Ack), SettleOutcome::LeaseLost);
    assert_eq!([leased, of_copy].map(|receipt| copy.settle("billing", receipt, Action::Ack)), [SettleOutcome::Done; 2]);
}

#[test]
fn a_lease_that_was_stored_without_the_id_of_a_start_keeps_its_receipt() {
    let queue = Queue::new();
    queue.publish_ids(&["a"]);
    pull_one(&queue);
    let mut state = queue.engine.shared.lock();
    let message = state.subscriptions[&1].get(1).unwrap().clone();
    let mut bytes = Vec::new();
    Edit::Open { subscription: 1, sequence: 1, message }.write(&mut bytes);
    bytes.truncate(bytes.len() - 8);
    bytes[1] -= 8;
    state.apply(Edit::read(&mut Reader(&bytes)).unwrap());
    drop(state);
    assert_eq!(queue.settle("billing", "1-1-1".parse().unwrap(), Action::Ack), SettleOutcome::Done);
}
