//! What searches for findings share.

use super::live::LiveTenant;
use super::scene::*;
use super::*;
use basics::MemoryBudget;
use testkit::faulty_disk::Chance;

const HOUR: Duration = Duration::from_secs(3_600);

/// The requests of a minute, of which a third fail and log that from the sixth minute on.
fn requests_of(number: i64, count: i64, chance: &mut Chance) -> Vec<Record> {
    let mut all = Vec::new();
    for index in 0..count {
        let fails = number >= 6 && chance.once_in(3);
        let trace_id = model::TraceId::new(u128::from(chance.number()).to_be_bytes());
        let logged = if fails { line("api", 1, 17, "no price") } else { line("api", 1, 9, "done") };
        for mut record in [failed_if(fails, request("api", "GET /", 20 + index % 9)), logged] {
            record.position.time.0 += minute(number) + index * MINUTE / count;
            all.push(Record { trace_id, ..record });
        }
    }
    all
}

#[test]
fn findings_are_the_same_with_a_cache_of_any_size_while_records_arrive_late_and_are_sealed() {
    for (seed, bytes) in [(1, 64 << 20), (2, 200_000)] {
        let mut chance = Chance::new(seed);
        let memory = MemoryBudget::new(bytes);
        let mut tenant = LiveTenant::new();
        tenant.cache = Some(FindingsCache::new(memory.clone()));
        let mut scanned = (0, 0);
        for number in 0..10 {
            tenant.send(requests_of(number, 100, &mut chance));
            tenant.send(requests_of(number * 3 / 4, 5, &mut chance));
            if number == 7 || chance.once_in(2) {
                tenant.seal();
            }
            if number < 6 {
                continue;
            }
            let now = Timestamp(minute(number + 1));
            let cached = tenant.detect(now, HOUR, None);
            let cache = tenant.cache.take();
            let fresh = tenant.detect(now, HOUR, None);
            tenant.cache = cache;
            assert_eq!((&cached.faults, &cached.patterns), (&fresh.faults, &fresh.patterns));
            assert_eq!((fresh.faults.len(), fresh.patterns.len()), (1, 1));
            scanned = (cached.scanned, fresh.scanned);
        }
        // The small cache is filled by counts and samples, which do not change what counts as scanned.
        assert!(scanned.0 < scanned.1 || bytes < 1 << 20, "{scanned:?}");
        assert!(memory.used_bytes() > 0);
        tenant.cache.as_ref().unwrap().for_tenant(TENANT, NOW.saturating_add(HOUR));
        assert_eq!(memory.used_bytes(), 0);
    }
}

#[test]
fn a_full_cache_evicts_the_oldest_entries_but_none_of_the_running_search() {
    let cache = FindingsCache::new(MemoryBudget::new(400_000));
    let key = |number| crate::cache::Key { extent: vec![number], ..Default::default() };
    for (number, second) in (0..).zip([1, 2, 3, 3, 3, 3]) {
        cache.for_tenant(TENANT, Timestamp(second * SECOND)).put(key(number), Arc::new(()), 100_000);
    }
    let entries = cache.for_tenant(TENANT, Timestamp(4 * SECOND));
    assert_eq!(Vec::from_iter((0..6).filter(|number| entries.get::<()>(&key(*number)).is_some())), [2, 3, 4]);
}

mod suite_properties {
    use super::*;

    /// After 75 minutes, the first cell moves on with every minute. The head grows to runs of both lengths.
    #[test]
    #[ignore = "suite properties"]
    fn findings_are_the_same_with_a_cache_while_their_cells_move() {
        for (seed, per_minute, bytes) in [(1, 900, 64 << 20), (2, 200, 1 << 20), (3, 3_000, 64 << 20)] {
            let mut chance = Chance::new(seed);
            let mut tenant = LiveTenant::new();
            tenant.cache = Some(FindingsCache::new(MemoryBudget::new(bytes)));
            for number in -75..12 {
                let version = if number < 6 { "1" } else { "2" };
                let requests = requests_of(number, per_minute, &mut chance);
                tenant.send(requests.into_iter().map(|record| with_version(version, record)).collect());
                if number == 8 || (seed > 1 && chance.once_in(15)) {
                    tenant.seal();
                }
                if number < 6 {
                    continue;
                }
                tenant.send(requests_of(number - (chance.number() % 30).cast_signed(), 5, &mut chance));
                let now = Timestamp(minute(number + 1) - (chance.number() % 20).cast_signed() * SECOND);
                let cached = tenant.detect(now, HOUR / 4, None);
                let cache = tenant.cache.take();
                let fresh = tenant.detect(now, HOUR / 4, None);
                tenant.cache = cache;
                assert_eq!(
                    (&cached.faults, &cached.patterns, &cached.releases),
                    (&fresh.faults, &fresh.patterns, &fresh.releases)
                );
                assert_eq!((fresh.faults.len(), fresh.patterns.len(), fresh.releases.len()), (1, 1, 1));
            }
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn pages_share_a_result_until_it_is_old_or_older_records_arrive() {
        let mut chance = Chance::new(1);
        let mut tenant = LiveTenant::new();
        for number in 0..10 {
            tenant.send(requests_of(number, 17_000, &mut chance));
        }
        let at = |seconds: i64| Timestamp(minute(10) + seconds * SECOND);
        assert_eq!(tenant.ask(at(0), HOUR).range.end, at(0));
        tenant.send(requests_of(10, 1, &mut chance));
        assert_eq!(tenant.ask(at(5), HOUR).range.end, at(0));
        assert_eq!(tenant.ask(at(6), HOUR / 2).range.end, at(6));
        tenant.send(requests_of(3, 1, &mut chance));
        assert_eq!(tenant.ask(at(7), HOUR).range.end, at(7));
        assert_eq!(tenant.ask(at(23), HOUR).range.end, at(23));
    }
}
