//! Limits, and who makes room.

use std::future::Future;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use super::*;

fn address(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

fn open_slot(connections: &Arc<Connections>, host: u8) -> Option<ConnectionSlot> {
    connections.take(SocketAddr::from(([192, 0, 2, host], 1000)))
}

fn working(connections: &Arc<Connections>, host: u8) -> ConnectionSlot {
    let slot = open_slot(connections, host).unwrap();
    slot.note(Activity::Working);
    slot
}

#[test]
fn one_peer_cannot_take_all_places() {
    let connections = Connections::new(4, 100);
    let held = [working(&connections, 1), working(&connections, 1)];
    assert!(open_slot(&connections, 1).is_none(), "half of all places per peer");
    let others = [working(&connections, 2), working(&connections, 3)];
    assert!(open_slot(&connections, 4).is_none(), "four in total");
    drop(others);
    assert!(open_slot(&connections, 4).is_some(), "a place given back is free");
    drop(held);
    assert_eq!(connections.count(), 0);
    assert!(connections.lock().by_peer.is_empty(), "nothing is left of peers that are gone");
}

#[test]
fn a_peer_on_this_machine_may_speak_for_many_but_not_for_all() {
    let connections = Connections::new(8, 1);
    let local: Vec<_> = (1..=6).map(|port| connections.take(address(&format!("127.0.0.{port}:9"))).unwrap()).collect();
    for slot in &local {
        slot.note(Activity::Working);
    }
    assert!(connections.take(address("[::1]:9")).is_none());
    assert!(open_slot(&connections, 1).is_some());
}

#[test]
fn at_the_limit_the_longest_silent_one_of_the_peer_with_most_makes_room() {
    let connections = Connections::new(4, 2);
    let first_of_one = open_slot(&connections, 1).unwrap();
    let [first, two] = [open_slot(&connections, 2).unwrap(), open_slot(&connections, 2).unwrap()];
    let last = open_slot(&connections, 3).unwrap();
    let newcomer = open_slot(&connections, 4).expect("it gets the place of a silent one");
    assert!(first.is_evicted() && !two.is_evicted() && !last.is_evicted() && !newcomer.is_evicted());
    assert!(!first_of_one.is_evicted(), "though it has been silent for longer");
    assert_eq!((connections.count(), connections.evicted_count()), (4, 1));
    drop(first);
    assert_eq!(connections.count(), 4, "its place was given back before");
}

#[test]
fn a_peer_at_its_limit_makes_room_for_itself() {
    let connections = Connections::new(100, 2);
    let other = open_slot(&connections, 9).unwrap();
    let silent = open_slot(&connections, 1).unwrap();
    let busy = working(&connections, 1);
    let newcomer = open_slot(&connections, 1);
    assert!(newcomer.is_some() && silent.is_evicted() && !busy.is_evicted() && !other.is_evicted());
}

#[test]
fn rest_begins_anew_after_work() {
    let connections = Connections::new(100, 2);
    let [older, younger] = [open_slot(&connections, 1).unwrap(), open_slot(&connections, 1).unwrap()];
    older.note(Activity::Working);
    older.note(Activity::Resting);
    assert!(open_slot(&connections, 1).is_some());
    assert!(younger.is_evicted() && !older.is_evicted());
}

#[test]
fn a_request_that_has_just_paused_is_spared() {
    let standing = SlotState {
        began: Instant::now(),
        activity: AtomicU64::new(0),
        has_worked: AtomicBool::new(false),
        tenant: Mutex::default(),
        is_evicted: AtomicBool::new(false),
        eviction: Notify::new(),
    };
    standing.note(Activity::Stalled);
    let now = standing.began.elapsed();
    assert_eq!(standing.waits_since(now), None);
    assert!(standing.waits_since(now + STALLED_REQUEST_GRACE).is_some());
}

#[test]
fn those_told_to_end_cannot_pile_up() {
    let connections = Connections::new(2, 1);
    let held: Vec<_> = (0..=LEAVING_CONNECTIONS_MAX).map_while(|_| open_slot(&connections, 1)).collect();
    assert_eq!(held.len(), LEAVING_CONNECTIONS_MAX + 1, "one has the place, the others are about to go");
    assert!(open_slot(&connections, 1).is_none());
    drop(held);
    assert!(open_slot(&connections, 1).is_some());
    assert_eq!(connections.lock().leaving, 0);
}

#[test]
fn a_connection_hears_that_it_is_to_end() {
    let connections = Connections::new(2, 1);
    let slot = open_slot(&connections, 1).unwrap();
    let mut context = Context::from_waker(Waker::noop());
    {
        let mut evicted = pin!(slot.evicted());
        assert_eq!(evicted.as_mut().poll(&mut context), Poll::Pending);
        let _newcomer = open_slot(&connections, 1);
        assert_eq!(evicted.as_mut().poll(&mut context), Poll::Ready(()));
    }
    assert_eq!(pin!(slot.evicted()).poll(&mut context), Poll::Ready(()), "also when it asks late, or again");
}

#[test]
fn an_ipv6_network_counts_as_one_peer() {
    let first = counted_address("2001:db8:1:2::1".parse().unwrap());
    let two = counted_address("2001:db8:1:2:ffff::9".parse().unwrap());
    let other = counted_address("2001:db8:1:3::1".parse().unwrap());
    assert_eq!(first, two);
    assert_ne!(first, other);
    let [mapped, plain] = ["::ffff:127.0.0.1", "127.0.0.1"].map(|ip| counted_address(ip.parse().unwrap()));
    assert_eq!(mapped, plain, "mapped loopback is loopback");
}

#[test]
fn a_flood_of_silent_connections_spares_the_idle_one_of_a_client() {
    let connections = Connections::new(8, 8);
    let address = SocketAddr::from(([127, 0, 0, 1], 9));
    let pooled = connections.take(address).unwrap();
    pooled.note(Activity::Working);
    pooled.note(Activity::Resting);
    let silent: Vec<ConnectionSlot> = (0..12).map(|_| connections.take(address).unwrap()).collect();
    assert!(silent[0].is_evicted() && !pooled.is_evicted());
}

#[test]
fn a_tenant_that_keeps_all_places_busy_gives_up_an_eighth_and_no_more() {
    let connections = Connections::new(16, 8);
    let busy = |host, tenant: &str| {
        let slot = open_slot(&connections, host)?;
        slot.note_tenant(&tenant.parse().unwrap());
        slot.note(Activity::Working);
        Some(slot)
    };
    let greedy: Vec<_> = (0..16).map(|number| busy(number % 2, "greedy").unwrap()).collect();
    let others: Vec<_> = (0..5).filter_map(|_| busy(9, "other")).collect();
    let evicted: Vec<_> = (0..16).filter(|number| greedy[*number].is_evicted()).collect();
    assert_eq!((others.len(), evicted), (2, vec![14, 15]));
}
