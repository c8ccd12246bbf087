use super::{client, content, key};
use crate::limits::{BLOCK_BYTES, MEMORY_BYTES_MAX};
use crate::{Fetch, FileCache};
use basics::{DiskFile, MIB};
use bytes::Bytes;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use testkit::eventually;
use testkit::faulty_disk::FaultyDisk;
use testkit::s3::{Lie, LyingBucket, Requests};

struct Fixture {
    store: LyingBucket,
    disk: FaultyDisk,
    cache: FileCache,
    bytes: Bytes,
}

impl Fixture {
    /// The objects `a`, `b` and `c`, of one length.
    fn new(length: u64, cache_bytes: u64) -> Fixture {
        let store = LyingBucket::start();
        let disk = FaultyDisk::new(1);
        let bytes = content(length);
        for name in &["fleet/a", "fleet/b", "fleet/c"] {
            store.put(name, &bytes);
        }
        let cache = FileCache::open(Path::new("cache"), cache_bytes, client(&store, "a"), Arc::new(disk.clone()));
        Fixture { store, disk, cache: cache.unwrap(), bytes }
    }

    fn restart(&mut self, cache_bytes: u64) {
        let bucket = client(&self.store, "a");
        let disk = Arc::new(self.disk.clone());
        self.cache = FileCache::open(Path::new("cache"), cache_bytes, bucket, disk).unwrap();
    }

    fn open(&self, name: &str, fetch: Fetch) -> Box<dyn DiskFile> {
        self.cache.file(&key(name), self.bytes.len() as u64, fetch).unwrap()
    }

    fn read(&self, file: &dyn DiskFile, start: usize, length: usize) -> io::Result<()> {
        let mut found = vec![0; length];
        file.read_exact_at(&mut found, start as u64)?;
        assert!(found == self.bytes[start..start + length]);
        Ok(())
    }

    fn read_all(&self, name: &str) -> io::Result<()> {
        self.read(&*self.open(name, Fetch::Whole), 0, self.bytes.len())
    }

    fn fetches(&self) -> usize {
        self.store.seen(&Requests::all()).len()
    }

    fn wait_for_disk(&self, bytes: u64) {
        eventually("blocks are written", || self.cache.stats().disk_bytes == bytes);
    }
}

#[test]
fn readers_at_the_same_time_and_later_ones_share_one_fetch() {
    let fixture = Fixture::new(2 * BLOCK_BYTES + 4096, 64 * MIB);
    fixture.store.lie(Lie::Delay(Duration::from_millis(20)));
    std::thread::scope(|threads| {
        for _ in 0..6 {
            drop(threads.spawn(|| fixture.read_all("a").unwrap()));
        }
    });
    fixture.wait_for_disk(fixture.bytes.len() as u64);
    fixture.read_all("a").unwrap();
    assert_eq!(fixture.fetches(), 3);
    let file = fixture.open("a", Fetch::Whole);
    assert_eq!(file.read_at(&mut [0; 9], file.len().unwrap() - 4).unwrap(), 4);
    assert_eq!(file.read_at(&mut [0; 9], u64::MAX).unwrap(), 0);
}

#[test]
fn an_index_is_fetched_at_once_and_of_a_data_file_only_what_is_near_the_reads() {
    let fixture = Fixture::new(12 * BLOCK_BYTES, 64 * MIB);
    let data = fixture.open("a", Fetch::Ranges);
    fixture.read(&*data, 5 << 20, 10).unwrap();
    fixture.wait_for_disk(4 * BLOCK_BYTES);
    assert_eq!(fixture.fetches(), 4, "the tail, the block and its two neighbours");
    fixture.store.lie(Lie::Silent);
    fixture.cache.prefetch(&key("b"), 12 * BLOCK_BYTES, Fetch::Whole);
    eventually("all blocks are in flight together", || fixture.fetches() >= 4 + 12);
}

#[test]
fn reading_a_footer_fetches_no_rows_before_it() {
    let fixture = Fixture::new(12 * BLOCK_BYTES + BLOCK_BYTES / 2, 64 * MIB);
    fixture.store.lie(Lie::Delay(Duration::from_millis(50)));
    fixture.read(&*fixture.open("a", Fetch::Ranges), fixture.bytes.len() - 100_000, 100_000).unwrap();
    fixture.wait_for_disk(BLOCK_BYTES / 2);
    assert_eq!(fixture.fetches(), 1);
}

#[test]
fn the_cache_survives_a_restart_and_serves_no_torn_or_damaged_block() {
    let mut fixture = Fixture::new(4 * BLOCK_BYTES, 64 * MIB);
    fixture.read_all("a").unwrap();
    fixture.wait_for_disk(4 * BLOCK_BYTES);
    let files = fixture.disk.paths().into_iter().filter(|path| path.parent() == Some(Path::new("cache")));
    let files: Vec<_> = files.collect();
    fixture.disk.flip(&files[0], 77, 1);
    fixture.disk.put(&files[1], &fixture.disk.bytes(&files[1])[..100]);
    fixture.restart(64 * MIB);
    fixture.disk.take_away(&files[2]);
    fixture.read_all("a").unwrap();
    assert_eq!(fixture.fetches(), 4 + 3);
    fixture.wait_for_disk(4 * BLOCK_BYTES);
}

#[test]
fn the_block_that_was_not_used_for_the_longest_time_is_evicted() {
    let mut fixture = Fixture::new(BLOCK_BYTES, 2 * BLOCK_BYTES);
    for (name, blocks) in [("a", 1), ("b", 2), ("a", 2)] {
        fixture.read_all(name).unwrap();
        fixture.wait_for_disk(blocks * BLOCK_BYTES);
    }
    let before = fixture.disk.paths();
    fixture.read_all("c").unwrap();
    eventually("one is evicted", || before.iter().any(|path| !fixture.disk.paths().contains(path)));
    fixture.read_all("a").unwrap();
    assert_eq!(fixture.fetches(), 3);
    fixture.restart(BLOCK_BYTES);
    assert_eq!(fixture.disk.paths().len(), before.len() - 1);
}

#[test]
fn reads_work_with_a_full_disk_and_with_a_file_larger_than_the_cache() {
    for (cache_bytes, disk_bytes) in [(MIB, None), (64 * MIB, Some(4096))] {
        let fixture = Fixture::new(6 * BLOCK_BYTES + 1, cache_bytes);
        fixture.disk.set_capacity(disk_bytes);
        fixture.read_all("a").unwrap();
        fixture.read_all("a").unwrap();
        eventually("the cache keeps its size", || fixture.cache.stats().disk_bytes <= disk_bytes.unwrap_or(MIB));
    }
}

#[test]
fn while_the_bucket_is_down_cached_files_are_read_and_others_fail_without_a_request() {
    let fixture = Fixture::new(100, MIB);
    fixture.read_all("a").unwrap();
    fixture.store.lie(Lie::Down);
    for _ in 0..200 {
        assert_eq!(fixture.read_all("b").unwrap_err().kind(), io::ErrorKind::Other);
    }
    assert!(fixture.fetches() < 100, "{} requests", fixture.fetches());
    fixture.read_all("a").unwrap();
    fixture.store.stop_lying();
    eventually("reads recover", || fixture.read_all("b").is_ok());
}

#[test]
fn a_missing_or_short_object_does_not_look_like_a_damaged_file() {
    let fixture = Fixture::new(100, MIB);
    fixture.store.remove("fleet/a");
    fixture.store.put("fleet/b", b"short");
    for name in ["a", "b"] {
        let error = fixture.read_all(name).unwrap_err();
        assert!(error.kind() == io::ErrorKind::Other && error.to_string().contains("not in the bucket"), "{error}");
    }
}

#[test]
fn an_open_file_keeps_no_block_in_memory() {
    let fixture = Fixture::new(100, 0);
    let file = fixture.open("a", Fetch::Ranges);
    fixture.read(&*file, 0, 10).unwrap();

    // An object that fills the cache's memory evicts the block.
    let mut large = vec![0; usize::try_from(MEMORY_BYTES_MAX).unwrap()];
    fixture.store.put("fleet/large", &large);
    let other = fixture.cache.file(&key("large"), MEMORY_BYTES_MAX, Fetch::Ranges).unwrap();
    other.read_exact_at(&mut large, 0).unwrap();

    fixture.read(&*file, 10, 10).unwrap();
    assert_eq!(fixture.store.seen(&Requests::all().about("fleet/a")).len(), 2);
}

#[test]
fn an_absurd_length_fails_its_reads_after_few_requests() {
    let fixture = Fixture::new(100, MIB);
    let file = fixture.cache.file(&key("a"), u64::MAX, Fetch::Whole).unwrap();
    assert_eq!(file.read_exact_at(&mut [0; 8], u64::MAX - 8).unwrap_err().kind(), io::ErrorKind::Other);
    assert!(fixture.fetches() < 10, "{} requests", fixture.fetches());
}
