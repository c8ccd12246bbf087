//! The client and the cache against a bucket that lies.

mod cache;
mod credentials;
mod requests;

use crate::{Bucket, BucketSettings, Key};
use bytes::Bytes;
use testkit::s3::LyingBucket;

fn client(store: &LyingBucket, name: &str) -> Bucket {
    let settings = BucketSettings::at(&format!("{}/fleet", store.url()), &store.endpoint()).unwrap();
    Bucket::open(&settings, &store.variables(name)).unwrap()
}

fn key(path: &str) -> Key {
    Key::join(&path.split('/').collect::<Vec<_>>()).unwrap()
}

/// Bytes in which a shifted or swapped block shows.
fn content(length: u64) -> Bytes {
    let length = usize::try_from(length).unwrap();
    let period = (0..=250).collect::<Vec<u8>>();
    Bytes::from(period.repeat(length / period.len() + 1)).slice(..length)
}
