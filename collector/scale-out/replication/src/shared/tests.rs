use super::*;
use bucket::BucketSettings;
use std::sync::atomic::{AtomicU64, Ordering};
use testkit::s3::{Lie, LyingBucket, Requests};

#[derive(Default)]
struct Seconds(AtomicU64);

impl Clock for Seconds {
    fn now(&self) -> Timestamp {
        Timestamp(i64::try_from(self.monotonic().as_nanos()).unwrap())
    }

    fn monotonic(&self) -> Duration {
        Duration::from_secs(self.0.load(Ordering::Relaxed))
    }
}

impl Seconds {
    fn pass(&self, time: Duration) {
        self.0.fetch_add(time.as_secs(), Ordering::Relaxed);
    }
}

fn document(store: &LyingBucket, client: &str, clock: &Arc<Seconds>) -> Document {
    let settings = BucketSettings::at(&store.url(), &store.endpoint()).unwrap();
    Document::new(Bucket::open(&settings, &store.variables(client)).unwrap(), "d", clock.clone())
}

fn read(document: &mut Document) -> Bytes {
    document.bucket.clone().wait(document.refresh()).unwrap();
    document.content().cloned().unwrap_or_default()
}

fn try_write(document: &mut Document, content: Bytes) -> bool {
    document.bucket.clone().wait(document.try_write(content)).unwrap()
}

fn append(document: &mut Document, byte: u8) {
    loop {
        let content = [&read(document)[..], &[byte]].concat();
        if try_write(document, content.into()) {
            break;
        }
    }
}

#[test]
fn concurrent_changes_are_each_made_once_while_the_bucket_lies() {
    let store = LyingBucket::start();
    let clock = Arc::default();
    store.lie(Lie::StaleLists);
    store.lie_to(Requests::from_client("a").method("PUT"), Lie::LoseReply);
    store.lie_to(Requests::from_client("b").method("PUT"), Lie::Twice);
    std::thread::scope(|threads| {
        for (client, first) in [("a", 0), ("b", 10), ("c", 20)] {
            let mut document = document(&store, client, &clock);
            threads.spawn(move || {
                for byte in first..first + 10 {
                    append(&mut document, byte);
                }
            });
        }
    });
    let mut found = read(&mut document(&store, "reader", &clock)).to_vec();
    found.sort_unstable();
    assert_eq!(found, (0..30).collect::<Vec<u8>>());
}

#[test]
fn a_writer_that_slept_does_not_trust_a_number_that_was_deleted() {
    let store = LyingBucket::start();
    let clock = Arc::<Seconds>::default();
    let stopped = Arc::default();
    let mut busy = document(&store, "a", &clock);
    let mut sleeper = document(&store, "b", &stopped);
    let mut reader = document(&store, "c", &clock);
    append(&mut sleeper, 0);
    read(&mut reader);
    for byte in 1..=40 {
        clock.pass(DELETE_AFTER / 4);
        append(&mut busy, byte);
    }
    assert!(store.keys("").len() < 30 && store.object("shared/d/0000000000000002").is_none());
    assert!(!try_write(&mut sleeper, Bytes::from_static(&[0, 41])));
    append(&mut sleeper, 41);
    assert_eq!(read(&mut reader), (0..=41).collect::<Vec<u8>>());
}

#[test]
fn a_damaged_version_costs_its_change_and_an_emptied_bucket_starts_over() {
    let store = LyingBucket::start();
    let clock = Arc::<Seconds>::default();
    let mut writer = document(&store, "a", &clock);
    for byte in [1, 2] {
        append(&mut writer, byte);
    }
    store.put("shared/d/0000000000000002", b"rot");
    append(&mut document(&store, "b", &clock), 3);
    assert_eq!(read(&mut writer), [1, 3][..]);
    for key in &store.keys("") {
        assert!(store.remove(key));
    }
    clock.pass(LIST_INTERVAL);
    assert_eq!((read(&mut writer).len(), writer.number()), (0, 0));
}

#[test]
fn any_bytes_in_a_document_are_survived() {
    testkit::fuzz_corpus::replay("bucket_document", testkit::fuzz_corpus::Effort::default(), fuzz_document);
}
