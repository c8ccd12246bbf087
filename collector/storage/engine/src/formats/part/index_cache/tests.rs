use super::*;
use std::cell::Cell;

struct CountingReader {
    cache: IndexCache,
    entries: Vec<CachedValue<usize>>,
    reads: Cell<usize>,
}

impl CountingReader {
    fn new(bytes_max: u64, entries: usize) -> CountingReader {
        let entries = (0..entries).map(|_| CachedValue::default()).collect();
        CountingReader { cache: IndexCache::new(bytes_max), entries, reads: Cell::new(0) }
    }

    fn get(&self, number: usize) -> Arc<usize> {
        self.entries[number]
            .get(&self.cache, || -> Result<(usize, u64), ()> {
                self.reads.set(self.reads.get() + 1);
                Ok((number, 10))
            })
            .unwrap()
    }
}

#[test]
fn what_is_held_is_not_read_again() {
    let reader = CountingReader::new(20, 2);
    for number in [0, 1, 0, 1] {
        assert_eq!(*reader.get(number), number);
    }
    assert_eq!(reader.reads.get(), 2);
}

#[test]
fn the_oldest_is_evicted_when_the_cache_is_full() {
    let reader = CountingReader::new(20, 3);
    for number in [0, 1, 2, 1, 2] {
        reader.get(number);
    }
    assert_eq!(reader.reads.get(), 3);
    reader.get(0);
    assert_eq!(reader.reads.get(), 4);
}

#[test]
fn an_entry_used_since_the_last_eviction_stays() {
    let reader = CountingReader::new(20, 4);
    for number in [0, 1, 2] {
        reader.get(number);
    }
    // Of the two that are there the older one is asked for.
    reader.get(1);
    reader.get(3);
    assert_eq!(reader.reads.get(), 4);
    reader.get(1);
    reader.get(3);
    assert_eq!(reader.reads.get(), 4);
}

#[test]
fn what_nobody_can_ask_for_any_more_goes_first() {
    let mut reader = CountingReader::new(20, 3);
    reader.get(0);
    // A part is merged with others, and is gone.
    reader.get(1);
    reader.entries[1] = CachedValue::default();
    reader.get(2);
    assert_eq!(reader.reads.get(), 3);
    reader.get(0);
    reader.get(2);
    assert_eq!(reader.reads.get(), 3);
}

/// Two who ask at once both read; of the two copies only one can be found.
#[test]
fn a_copy_that_nobody_can_find_goes_first() {
    let reader = CountingReader::new(20, 2);
    reader.entries[0]
        .get(&reader.cache, || -> Result<(usize, u64), ()> {
            reader.get(0);
            Ok((0, 10))
        })
        .unwrap();
    reader.get(1);
    assert_eq!(reader.reads.get(), 2);
    reader.get(0);
    reader.get(1);
    assert_eq!(reader.reads.get(), 2);
}

#[test]
fn what_is_in_use_stays() {
    let reader = CountingReader::new(10, 2);
    let used = reader.get(0);
    reader.get(1);
    reader.get(0);
    assert_eq!((reader.reads.get(), *used), (2, 0));
}

#[test]
fn a_value_larger_than_the_cache_is_read_each_time() {
    let reader = CountingReader::new(5, 1);
    reader.get(0);
    reader.get(0);
    assert_eq!(reader.reads.get(), 2);
}

#[test]
fn an_error_is_handed_on_and_not_kept() {
    let cache = IndexCache::new(10);
    let kept = CachedValue::<usize>::default();
    assert_eq!(kept.get(&cache, || Err("no")), Err("no"));
    assert_eq!(kept.get(&cache, || Ok::<_, &str>((5, 1))).as_deref(), Ok(&5));
}

#[test]
fn a_pass_over_bulky_values_evicts_no_small_one() {
    let reader = CountingReader::new(100, 7);
    for _ in 0..3 {
        for number in 0..7 {
            reader.get(number);
        }
        let word_sets: Vec<CachedValue<()>> = (0..50).map(|_| CachedValue::default()).collect();
        for set in &word_sets {
            set.get_bulky(&reader.cache, || Ok::<_, ()>(((), 10))).unwrap();
        }
    }
    assert_eq!(reader.reads.get(), 7);
}

#[test]
fn small_values_leave_a_quarter_to_bulky_ones() {
    let reader = CountingReader::new(100, 50);
    let word_set = CachedValue::default();
    word_set.get_bulky(&reader.cache, || Ok::<_, ()>(((), 25))).unwrap();
    for number in 0..50 {
        reader.get(number);
    }
    assert!(word_set.get_bulky(&reader.cache, || Err("read again")).is_ok());
}

#[test]
fn a_sweep_frees_the_sections_of_a_deleted_part_although_the_cache_is_not_full() {
    let reader = CountingReader::new(1_000, 1);
    reader.get(0);
    let part = CachedValue::<CachedValue<()>>::default();
    let contents = part.get(&reader.cache, || Ok::<_, ()>((CachedValue::default(), 10))).unwrap();
    let section = contents.get_bulky(&reader.cache, || Ok::<_, ()>(((), 10))).unwrap();
    drop((part, contents));
    reader.cache.sweep();
    assert_eq!(Arc::strong_count(&section), 1);
    reader.get(0);
    assert_eq!(reader.reads.get(), 1);
}
