use super::*;

const MIB: u64 = 1024 * 1024;
const HEAD_MIB: u64 = 32;

fn at(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// A store whose records take as much memory as their requests, and whose heads take `write` to be written.
struct Store {
    pacer: Pacer,
    write: Duration,
    head_mib: u64,
    sealed: u64,
    written_at: Option<Duration>,
}

impl Store {
    fn new(write: Duration) -> Store {
        Store { pacer: Pacer::default(), write, head_mib: 0, sealed: 0, written_at: None }
    }

    /// A request of 1 MiB comes. `None` when there is no room for it at all.
    fn wait(&mut self, now: Duration) -> Option<Duration> {
        if self.written_at.is_some_and(|written| written <= now) {
            self.written_at = None;
            self.sealed += 1;
        }
        if self.head_mib >= HEAD_MIB && self.written_at.is_none() {
            self.written_at = Some(now + self.write);
            self.head_mib = 0;
        }
        let bytes = |mib: u64| f64::from(u32::try_from(mib * MIB).unwrap());
        let state = StoreState {
            is_sealing: self.written_at.is_some(),
            sealed: self.sealed,
            head_bytes: bytes(self.head_mib),
            head_bytes_max: bytes(HEAD_MIB),
        };
        if self.head_mib >= HEAD_MIB {
            return None;
        }
        self.head_mib += 1;
        Some(self.pacer.wait(MIB, state, now))
    }
}

/// The longest wait of senders that each send a MiB as soon as the last was taken, and how many requests were taken in 20 seconds from
/// `begin` on.
fn flood(store: &mut Store, senders: usize, begin: Duration) -> (Duration, usize) {
    let mut ready = vec![(begin, begin); senders];
    let mut longest = Duration::ZERO;
    let mut taken = 0;
    while let Some((now, since)) = ready.iter_mut().min().filter(|(now, _)| *now < begin + at(20_000)) {
        match store.wait(*now) {
            Some(wait) => {
                *now += wait.max(at(2));
                longest = longest.max(*now - *since);
                *since = *now;
                taken += 1;
            }
            // As a sender waits before admission.
            None => *now += at(5),
        }
    }
    (longest, taken)
}

#[test]
fn nobody_waits_while_nothing_is_written() {
    let mut store = Store::new(at(1_000));
    assert!((0..HEAD_MIB).all(|ms| store.wait(at(ms)) == Some(Duration::ZERO)));
}

#[test]
fn the_wait_for_the_disk_is_shared_out_among_all_senders() {
    let mut store = Store::new(at(0));
    // Each disk is slower than the one before, which has to be learnt first.
    for (round, write) in [100, 400, 1_000, 2_000].into_iter().enumerate() {
        store.write = at(write);
        let begin = at(40_000) * u32::try_from(round).unwrap();
        flood(&mut store, 4, begin);
        let (longest, taken) = flood(&mut store, 4, begin + at(20_000));
        // Each of four waits for the requests of the three others, and not for a whole head. A third of one arrives in a write.
        let fair = at(write) * 4 * 3 / 32;
        assert!(longest <= fair * 2, "{longest:?} where {fair:?} is fair, {write} ms a head");
        // The disk has always something to do.
        let possible = 20_000 / write * HEAD_MIB;
        assert!(taken >= usize::try_from(possible * 8 / 10).unwrap(), "{taken} of {possible}, {write} ms a head");
    }
}

#[test]
fn a_tenant_that_sends_little_does_not_wait_behind_one_that_floods() {
    let pacer = Pacer::default();
    let exempts = |tenant, bytes, second| pacer.exempts(TenantId(tenant), bytes, 512_000, Duration::from_secs(second));
    assert!(!exempts(16, 1_001, 0), "a large request");
    assert_eq!((0..1_000).filter(|_| exempts(16, 100, 0)).count(), 40, "a flood of small ones");
    assert!(exempts(17, 1_000, 0), "another tenant");
    assert_eq!((18..1_000).filter(|tenant| exempts(*tenant, 1_000, 0)).count(), 11, "all tenants together");
    assert!(exempts(16, 100, 1), "the next second");
}

#[test]
fn a_sustainable_load_never_waits_for_a_write() {
    let mut store = Store::new(at(1_000));
    // Two thirds of the speed of writes.
    assert!((0..10 * HEAD_MIB).all(|request| store.wait(at(request * 47)) == Some(Duration::ZERO)));
}

#[test]
fn under_overload_the_next_head_grows_to_a_third_during_a_write() {
    let mut store = Store::new(at(1_000));
    let mut now = Duration::ZERO;
    let mut most_mib = 0;
    while store.sealed < 5 {
        now += store.wait(now).unwrap_or_default().max(at(2));
        most_mib = most_mib.max(if store.written_at.is_some() { store.head_mib } else { 0 });
    }
    assert!((HEAD_MIB / 4..HEAD_MIB / 2).contains(&most_mib), "{most_mib} MiB");
}
