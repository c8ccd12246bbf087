use super::{client, content, key};
use crate::limits::{ATTEMPTS_MAX, UPLOAD_PIECE_BYTES, UPLOADS_AT_ONCE};
use crate::{Bucket, BucketError, BucketSettings, BucketUrl, CreateOutcome, Key, Operation};
use basics::{Disk, ErrorClass, OsDisk};
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use testkit::eventually;
use testkit::s3::{Lie, LyingBucket, Requests};

const PASSING_LIES: [Lie; 9] = [
    Lie::Delay(Duration::from_millis(20)),
    Lie::Refuse(503, "SlowDown"),
    Lie::Refuse(500, "InternalError"),
    Lie::Refuse(409, "ConditionalRequestConflict"),
    Lie::LoseReply,
    Lie::HalfBody,
    Lie::Late,
    Lie::Twice,
    Lie::Down,
];

fn names(bucket: &Bucket, folder: &str) -> Vec<String> {
    bucket.wait(bucket.list(&key(folder))).unwrap().into_iter().map(|found| found.name).collect()
}

fn file_from_bytes(bytes: &[u8]) -> (Arc<dyn Disk>, tempfile::NamedTempFile) {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), bytes).unwrap();
    (Arc::new(OsDisk), file)
}

#[test]
fn every_request_gives_the_true_response_after_each_lie() {
    let check = |lie: Lie| {
        let store = LyingBucket::start();
        let bucket = client(&store, "a");
        let mine = content(5000);
        let other = Bytes::from("other");
        let lie_twice = || {
            store.stop_lying();
            store.lie_to(Requests::all().next(2), lie);
        };
        lie_twice();
        assert_eq!(bucket.wait(bucket.create(&key("d/e/1"), mine.clone())).unwrap(), CreateOutcome::Yes, "{lie:?}");
        lie_twice();
        let taken = bucket.wait(bucket.create(&key("d/e/1"), other.clone())).unwrap();
        assert_eq!(taken, CreateOutcome::Taken(mine.clone()), "{lie:?}");
        lie_twice();
        bucket.wait(bucket.put(&key("d/2"), other.clone())).unwrap();
        store.apply_late();
        lie_twice();
        assert_eq!(bucket.wait(bucket.get(&key("d/e/1"), 5000)).unwrap(), Some(mine.clone()), "{lie:?}");
        lie_twice();
        assert_eq!(bucket.wait(bucket.get(&key("d/3"), 5000)).unwrap(), None, "{lie:?}");
        lie_twice();
        assert_eq!(bucket.wait(bucket.get_range(&key("d/e/1"), 7..4000)).unwrap(), mine.slice(7..4000), "{lie:?}");
        lie_twice();
        assert_eq!(names(&bucket, "d"), ["2", "e/1"], "{lie:?}");
        lie_twice();
        assert_eq!(bucket.wait(bucket.folders(&key("d"))).unwrap(), ["e"], "{lie:?}");
        lie_twice();
        bucket.wait(bucket.delete(&[key("d/2"), key("d/never")])).unwrap();
        lie_twice();
        bucket.wait(bucket.probe()).unwrap();
        assert_eq!(store.keys(""), ["fleet/d/e/1"], "{lie:?}");
    };
    std::thread::scope(|threads| {
        for lie in PASSING_LIES {
            drop(threads.spawn(move || check(lie)));
        }
    });
}

#[test]
fn a_large_file_arrives_whole_after_each_lie() {
    let bytes = content(UPLOAD_PIECE_BYTES + 77);
    let (disk, file) = file_from_bytes(&bytes);
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    for lie in PASSING_LIES {
        store.stop_lying();
        // The start, the first piece and, with the next attempts, the end of the upload.
        store.lie_to(Requests::all().method("POST").next(1), lie);
        store.lie_to(Requests::all().method("PUT").next(1), lie);
        bucket.wait(bucket.put_file(&key("big"), &disk, file.path())).unwrap();
        assert!(store.object("fleet/big").unwrap() == bytes, "{lie:?}");
        store.remove("fleet/big");
    }
    store.stop_lying();
    store.lie_to(Requests::all().method("POST"), Lie::Twice);
    bucket.wait(bucket.put_file(&key("big"), &disk, file.path())).unwrap();
    assert!(store.object("fleet/big").unwrap() == bytes, "the second completion finds no upload");
}

#[test]
fn an_upload_that_fails_leaves_nothing_behind() {
    let (disk, file) = file_from_bytes(&content(UPLOAD_PIECE_BYTES + 1));
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    store.lie_to(Requests::all().method("PUT"), Lie::ReadOnly);
    assert_eq!(
        bucket.wait(bucket.put_file(&key("big"), &disk, file.path())).unwrap_err().class(),
        ErrorClass::Forbidden
    );
    assert_eq!((store.keys("").len(), store.unfinished_uploads()), (0, 0));
}

#[test]
fn stalled_uploads_do_not_delay_a_create() {
    let (disk, file) = file_from_bytes(b"part");
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    let files = Requests::all().about("files/");
    store.lie_to(files.clone(), Lie::Silent);
    std::thread::scope(|threads| {
        for _ in 0..2 * UPLOADS_AT_ONCE {
            threads.spawn(|| bucket.wait(bucket.put_file(&key("files/1"), &disk, file.path())).unwrap());
        }
        eventually("uploads arrive", || store.seen(&files).len() >= UPLOADS_AT_ONCE);
        assert_eq!(bucket.wait(bucket.create(&key("log/1"), content(1 << 20))).unwrap(), CreateOutcome::Yes);
        assert_eq!(store.keys(""), ["fleet/log/1"]);
        store.stop_lying();
    });
}

#[test]
fn a_create_that_failed_and_arrived_late_is_recognised_as_ours() {
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    store.lie_to(Requests::all().method("PUT"), Lie::Late);
    let error = bucket.wait(bucket.create(&key("log/1"), content(9))).unwrap_err();
    assert_eq!((error.class(), store.apply_late()), (ErrorClass::Unavailable, ATTEMPTS_MAX as usize));
    store.stop_lying();
    assert_eq!(bucket.wait(bucket.create(&key("log/1"), content(9))).unwrap(), CreateOutcome::Yes);
}

#[test]
fn a_store_that_is_down_is_an_error_and_never_an_absent_object() {
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    store.lie(Lie::Down);
    assert_eq!(bucket.wait(bucket.get(&key("x"), 9)).unwrap_err().class(), ErrorClass::Unavailable);
    assert!(bucket.is_unreachable());
    let stats = bucket.stats(Operation::Read);
    assert_eq!([stats.requests, stats.failures], [u64::from(ATTEMPTS_MAX); 2]);
    store.stop_lying();
    assert_eq!(bucket.wait(bucket.get(&key("x"), 9)).unwrap(), None);
    assert!(!bucket.is_unreachable());
}

#[test]
fn a_request_without_a_response_is_repeated() {
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    store.put("fleet/x", b"late");
    store.lie_to(Requests::all().next(1), Lie::Silent);
    assert_eq!(bucket.wait(bucket.get(&key("x"), 9)).unwrap().unwrap(), "late");
}

#[test]
fn lists_are_whole_and_sorted_in_any_order_of_the_store() {
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    for name in ["d/a/1", "d/a/2", "d/a-1", "d/b/1", "d/c", "d-other/1", "d2"] {
        store.put(&format!("fleet/{name}"), b"x");
    }
    for lie in [Lie::ShortPages(1), Lie::ListByFolder, Lie::StaleLists] {
        store.lie(lie);
        assert_eq!(names(&bucket, "d"), ["a-1", "a/1", "a/2", "b/1", "c"], "{lie:?}");
        assert_eq!(bucket.wait(bucket.folders(&key("d"))).unwrap(), ["a", "b"], "{lie:?}");
    }
}

#[test]
fn an_object_above_its_limit_or_below_its_range_is_an_error() {
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    store.put("fleet/x", &content(100));
    assert_eq!(bucket.wait(bucket.get(&key("x"), 99)).unwrap_err().class(), ErrorClass::TooLarge);
    for (name, range) in [("x", 50..101), ("x", 100..101), ("y", 0..1)] {
        assert_eq!(bucket.wait(bucket.get_range(&key(name), range)).unwrap_err().class(), ErrorClass::NotFound);
    }
    // The announced length is enough, without the body.
    store.lie(Lie::HalfBody);
    assert_eq!(bucket.wait(bucket.get(&key("x"), 99)).unwrap_err().class(), ErrorClass::TooLarge);
}

#[test]
fn a_store_that_ignores_conditions_is_refused() {
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    store.lie(Lie::IgnoreConditions);
    assert!(matches!(bucket.wait(bucket.probe()), Err(BucketError::IgnoresConditions { .. })));
    assert!(matches!(bucket.wait(bucket.create(&key("x"), content(1))), Err(BucketError::IgnoresConditions { .. })));
    assert_eq!(store.keys("").len(), 0);
}

#[test]
fn a_refusal_says_what_to_do() {
    let store = LyingBucket::start();
    let bucket = client(&store, "a");
    let refusals = [
        (Lie::Refuse(403, "InvalidAccessKeyId"), "check AWS_ACCESS_KEY_ID"),
        (Lie::Refuse(403, "SignatureDoesNotMatch"), "check AWS_SECRET_ACCESS_KEY"),
        (Lie::Refuse(403, "RequestTimeTooSkewed"), "synchronise the clock"),
        (Lie::Refuse(301, "PermanentRedirect"), "set collector.bucket.region"),
        (Lie::ReadOnly, "s3:PutObject"),
    ];
    for (lie, advice) in refusals {
        store.stop_lying();
        store.lie(lie);
        let error = bucket.wait(bucket.probe()).unwrap_err();
        assert!(error.to_string().contains(advice) && !error.class().is_retryable(), "{error}");
    }
    let other = BucketSettings::at("s3://other", &store.endpoint()).unwrap();
    let other = Bucket::open(&other, &store.variables("a")).unwrap();
    assert!(other.wait(other.get(&key("x"), 1)).unwrap_err().to_string().contains("create it"));
}

#[test]
fn keys_and_urls_have_no_empty_or_odd_pieces() {
    for pieces in [&[][..], &["a", ""], &["a/b"], &[".."], &["a b"], &["a%2F"]] {
        assert!(Key::join(pieces).is_err(), "{pieces:?}");
    }
    for url in ["", "s3://", "b/p", "https://b/p", "s3://b//p", "s3://b/../p", "s3://key:hunter2@b"] {
        assert!(!url.parse::<BucketUrl>().unwrap_err().to_string().contains("hunter2"));
    }
    assert_eq!("s3://b/p/q/".parse::<BucketUrl>().unwrap().to_string(), "s3://b/p/q");
}
