use super::*;
use std::task::{Context, Waker};

#[test]
fn a_flood_from_one_network_does_not_delay_another() {
    let turns = Turns::new();
    let mut context = Context::from_waker(Waker::noop());
    let take = |peer: &str| Box::pin(turns.take(peer.parse().unwrap()));
    let mut flood: Vec<_> = (0..1_000).map(|host| take(&format!("2001:db8::{host}"))).collect();
    let polled: Vec<_> = flood.iter_mut().map(|turn| turn.as_mut().poll(&mut context)).collect();
    assert_eq!(polled.iter().filter(|turn| turn.is_ready()).count(), CODES_PER_ADDRESS_MAX);
    assert!(take("2001:db8:1::1").as_mut().poll(&mut context).is_ready());
}
