use super::*;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::runtime::Runtime;

#[derive(Default)]
struct Seconds(AtomicU64);

impl Clock for Seconds {
    fn now(&self) -> Timestamp {
        Timestamp(0)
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

/// A document in memory, and what one collector knows of it. The suite `clickhouse` has the real one.
#[derive(Clone, Default)]
struct SharedMemoryDocument {
    stored: Arc<Mutex<(u64, Option<Bytes>)>>,
    is_unreachable: Arc<Mutex<bool>>,
    heartbeats: Arc<Mutex<HashMap<CollectorId, Timestamp>>>,
    known: (u64, Option<Bytes>),
}

impl LeaseDocument for SharedMemoryDocument {
    fn newest(&self) -> (u64, Option<&Bytes>) {
        (self.known.0, self.known.1.as_ref())
    }

    fn last_heartbeat(&self, collector: CollectorId) -> Option<Timestamp> {
        self.heartbeats.lock().get(&collector).copied()
    }

    async fn refresh(&mut self) -> Result<(), BoxError> {
        if *self.is_unreachable.lock() {
            return Err("away".into());
        }
        self.known = self.stored.lock().clone();
        Ok(())
    }

    async fn try_write(&mut self, content: Bytes) -> Result<bool, BoxError> {
        let mut stored = self.stored.lock();
        let is_first = stored.0 == self.known.0;
        if is_first {
            *stored = (stored.0 + 1, Some(content));
            self.known = stored.clone();
        }
        Ok(is_first)
    }
}

struct Contender(Lease, LeaseRenewer<SharedMemoryDocument>, Runtime);

impl Contender {
    fn new(store: &SharedMemoryDocument, id: u32, rank: u8, clock: &Arc<Seconds>) -> Contender {
        let runtime = Runtime::new().unwrap();
        let (lease, renewer) = runtime.block_on(async { Lease::new(store.clone(), CollectorId(id), clock.clone()) });
        lease.set_need(Need::Rank(rank));
        Contender(lease, renewer, runtime)
    }

    fn step(&mut self) -> (Role, Option<Bytes>) {
        self.2.block_on(self.1.step());
        self.0.poll()
    }
}

#[test]
fn a_lease_stays_while_it_is_renewed_and_passes_on_with_its_state_when_it_is_not() {
    let store = SharedMemoryDocument::default();
    let clock = Arc::<Seconds>::default();
    let [mut a, mut b] = [1, 2].map(|id| Contender::new(&store, id, 0, &clock));
    assert_eq!(a.step(), (Role::Holder, None));
    a.0.publish("of a".into());
    for _ in 0..4 {
        clock.pass(EXPIRY / 2);
        assert_eq!([a.step(), b.step()], [(Role::Holder, None), (Role::Follower, Some("of a".into()))]);
    }
    assert_eq!([a.0.other_holder(), b.0.other_holder()], [None, Some(CollectorId(1))]);
    clock.pass(EXPIRY);
    assert_eq!(b.step(), (Role::Holder, None));
    assert_eq!(b.0.other_holder(), None);
    a.0.publish("stale".into());
    assert_eq!(a.step(), (Role::Follower, Some("of a".into())));
    assert!(!a.0.confirm());
}

/// Lets four seconds pass, with a heartbeat of the first collector.
fn beat(store: &SharedMemoryDocument, clock: &Seconds) {
    clock.pass(Duration::from_secs(4));
    store.heartbeats.lock().entry(CollectorId(1)).or_default().0 += 1;
}

#[test]
fn heartbeats_keep_a_lease_with_one_write_a_minute_and_a_new_state_is_still_published() {
    let store = SharedMemoryDocument::default();
    let clock = Arc::<Seconds>::default();
    let [mut a, mut b] = [1, 2].map(|id| Contender::new(&store, id, 0, &clock));
    a.step();
    for _ in 0..150 {
        beat(&store, &clock);
        assert_eq!([a.step().0, b.step().0], [Role::Holder, Role::Follower]);
    }
    assert!(store.stored.lock().0 <= 11, "{} versions in ten minutes", store.stored.lock().0);
    a.0.publish("of a".into());
    let mut followed = Vec::new();
    for _ in 0..2 {
        beat(&store, &clock);
        a.step();
        followed.extend(b.step().1);
    }
    assert_eq!(followed, ["of a"]);
    clock.pass(EXPIRY);
    assert_eq!(b.step().0, Role::Holder);
}

#[test]
fn the_heartbeats_of_a_later_process_do_not_keep_an_abandoned_lease() {
    let store = SharedMemoryDocument::default();
    let clock = Arc::<Seconds>::default();
    let [mut crashed, mut b] = [1, 2].map(|id| Contender::new(&store, id, 0, &clock));
    crashed.step();
    while b.step().0 == Role::Follower {
        assert!(clock.monotonic() <= EXTENSION_MAX + EXPIRY);
        beat(&store, &clock);
    }
}

#[test]
fn a_stop_a_restart_and_a_higher_rank_do_not_wait_for_the_expiry() {
    let store = SharedMemoryDocument::default();
    let clock = Arc::<Seconds>::default();
    let [mut a, mut b] = [1, 2].map(|id| Contender::new(&store, id, 0, &clock));
    a.step();
    a.0.publish("last".into());
    let Contender(lease, renewer, runtime) = a;
    drop(lease);
    runtime.block_on(renewer.run());
    assert_eq!(b.step(), (Role::Holder, Some("last".into())));
    assert_eq!(Contender::new(&store, 2, 0, &clock).step(), (Role::Holder, None));
    assert_eq!(Contender::new(&store, 3, 0, &clock).step().0, Role::Follower);
    assert_eq!(Contender::new(&store, 4, 1, &clock).step().0, Role::Holder);
}

#[test]
fn all_do_the_job_while_the_database_is_away_and_the_holder_alone_afterwards() {
    let store = SharedMemoryDocument::default();
    let clock = Arc::<Seconds>::default();
    let [mut a, mut b] = [1, 2].map(|id| Contender::new(&store, id, 0, &clock));
    assert_eq!([a.step().0, b.step().0], [Role::Holder, Role::Follower]);
    *store.is_unreachable.lock() = true;
    assert_eq!([a.step().0, b.step().0], [Role::CutOff, Role::Follower]);
    clock.pass(EXPIRY);
    assert_eq!([a.step().0, b.step().0], [Role::CutOff, Role::CutOff]);
    *store.is_unreachable.lock() = false;
    assert_eq!([b.step().0, a.step().0, b.step().0], [Role::CutOff, Role::Holder, Role::Follower]);
}
