//! What is left for whom.

use super::*;

#[track_caller]
fn check(open_files_max: u64, per_cache_client: usize, [per_port, page, cache_clients]: [usize; 3]) {
    let plan = ConnectionPlan::within(open_files_max, per_cache_client);
    assert_eq!(plan, ConnectionPlan { per_port, page, cache_clients }, "of {open_files_max}");
    let all = usize::try_from(open_files_max).unwrap_or(usize::MAX);
    let planned = plan.per_port * (HTTP_PORTS - 1) + plan.page + plan.cache_clients * per_cache_client;
    assert!(planned + (HTTP_PORTS + 1) * LEAVING_CONNECTIONS_MAX <= all - all.min(16_384) / 4, "a quarter is left");
}

#[test]
fn every_port_has_descriptors_of_its_own() {
    check(1_024, 1, [74, 222, 154]);
    check(1_024, 2, [74, 222, 77]);
    check(4_096, 1, [330, 990, 666]);
    check(65_536, 2, [1_024, 1_024, 10_000]);
    check(u64::MAX, 2, [1_024, 1_024, 10_000]);
}

#[test]
fn the_limit_is_raised_as_far_as_it_may() {
    let limit = raise_open_files_limit();
    assert!(limit >= 1_024);
    assert_eq!(raise_open_files_limit(), limit);
}
