use super::*;
use crate::object::quoted;
use query_testkit::unlimited_guard;

/// The pattern of a pod must match that pod and its successor, and no stranger.
#[track_caller]
fn check(pod: &str, workload: Option<&str>, successor: &str, stranger: &str) {
    let selector = format!("{{pod=~{}}}", quoted(&successors_pattern([(pod, workload)].into_iter())));
    let matchers = promql::matchers([selector.as_str()].into_iter(), &unlimited_guard().for_series()).unwrap().concat();
    assert_eq!([pod, successor, stranger].map(|name| matchers[0].matches(name)), [true, true, false], "{selector}");
}

#[test]
fn a_pattern_matches_the_later_pods_of_a_workload_and_none_of_its_neighbours() {
    for workload in [Some("cart"), None] {
        check("cart-7d9c5b6f4-x2k8p", workload, "cart-59dc8f7bb6-24567", "cart-worker-x2k8p");
        check("cart-7d9c5b6f4-24567", workload, "cart-59dc8f-qqqqq", "cart-db-7d9c5b6f4-x2k8p");
        check("cart-0", workload, "cart-12", "cart-db-0");
        check("cart-x2k8p", workload, "cart-zz9zz", "cart-admin");
        check("cart-29876540-x2k8p", workload, "cart-29876600-bbbbb", "cart-0");
    }
    check("etcd.node", None, "etcd.node", "etcd-node");
}

#[test]
fn a_name_that_was_cut_keeps_what_is_left_of_its_workload() {
    let long = "a".repeat(52);
    let cut = |workload: &str, hash: &str| format!("{}x2k8p", &format!("{workload}-{hash}-")[..POD_PREFIX_BYTES_MAX]);
    let other = format!("{long}-b");
    check(&cut(&long, "7d9c5b6f4"), Some(&long), &cut(&long, "59dc8f7bb6"), &cut(&other[1..], "7d9c5b6f4"));
    let longer = "a".repeat(60);
    check(&cut(&longer, "7d9c5b6f4"), Some(&longer), &cut(&longer, "59dc8f7bb6"), &cut(&long, "7d9c5b6f4"));
}
