use super::*;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

/// Counts log records.
struct Records(AtomicUsize);

impl Subscriber for Records {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn event(&self, _: &Event<'_>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[test]
fn a_full_disk_is_logged_when_it_begins_and_ends_and_not_for_each_publish() {
    let records = Arc::new(Records(AtomicUsize::new(0)));
    tracing::subscriber::with_default(records.clone(), || {
        let mut told = None;
        for _ in 0..5 {
            log_change(&mut told, Some("the disk is nearly full"));
            // The API logs the errors for which this holds.
            assert!(!queue_backend::BackendError::from(queue_engine::QueueError::DiskFull).is_of_disk());
        }
        log_change(&mut told, None);
    });
    assert_eq!(records.0.load(Ordering::Relaxed), 2);
}
