use super::*;

fn announcement(id: u64, claims: &[(&str, i64)]) -> Announcement {
    let claims = claims.iter().map(|(queue, since)| (queue_hash(queue), *since)).collect();
    Announcement { id, is_serving: true, claims, ..Announcement::default() }
}

/// The replica `id`, which has heard all of `all`.
fn view(id: u64, all: &[Announcement]) -> Replicas {
    let mut replicas = Replicas::new(id);
    for member in all {
        replicas.hear(member.clone(), Duration::ZERO);
    }
    replicas
}

fn owner(replicas: &Replicas, queue: &str, claimed_at: Option<i64>) -> u64 {
    match replicas.owner(queue, claimed_at) {
        Owner::Here => replicas.id,
        Owner::Replica(address) => address.id,
    }
}

#[test]
fn all_replicas_agree_on_owners_and_each_gets_a_share() {
    let all = [1, 2, 3].map(|id| announcement(id, &[]));
    let owners = |id| Vec::from_iter((0..300).map(|number| owner(&view(id, &all), &format!("orders.{number}"), None)));
    assert!(owners(1) == owners(2) && owners(2) == owners(3));
    assert!([1, 2, 3].iter().all(|id| owners(1).iter().filter(|owner| *owner == id).count() > 70));
}

#[test]
fn a_claim_outlasts_new_replicas_and_the_later_of_two_wins() {
    let all = Vec::from_iter((2..50).map(|id| announcement(id, if id == 2 { &[("q", 10)] } else { &[] })));
    assert_eq!([None, Some(9), Some(11)].map(|claim| owner(&view(1, &all), "q", claim)), [2, 2, 1]);
}

#[test]
fn a_replica_is_given_up_for_its_own_silence_and_not_for_that_of_the_broker() {
    let mut replicas = view(1, &[announcement(1, &[]), announcement(2, &[("q", 10)])]);
    for (second, wanted) in (600..607).zip([2, 2, 2, 2, 2, 2, 1]) {
        replicas.hear(announcement(1, &[]), Duration::from_secs(second));
        assert_eq!(owner(&replicas, "q", None), wanted, "at {second} s");
    }
}

#[test]
fn a_replica_that_refuses_connections_keeps_its_queues_while_it_announces_itself() {
    let mut replicas = view(1, &[announcement(2, &[("q", 10)])]);
    for (millis, wanted) in [(1_500, 2), (2_000, 1)] {
        replicas.report_unreachable(2, Duration::from_millis(millis));
        assert_eq!(owner(&replicas, "q", None), wanted);
    }
}
