//! A process is found from what it prints, and its binary from the running program.

use super::{binary_beside, listening_address};
use std::path::Path;

#[test]
fn the_last_whole_row_of_a_name_has_its_address() {
    let printed = concat!(
        "  cache, Redis     redis://127.0.0.1:4001     cache.resp.listen\n",
        "  cache HTTP       http://127.0.0.1:4002      cache.http.listen\n",
        "  cache, Redis     rediss://127.0.0.1:4003    cache.resp.listen\n",
        "  cache HTTP       http://127.0.0.1:40",
    );
    let port = |name| listening_address(printed, name).map(|address| address.port());
    assert_eq!(["cache, Redis", "cache HTTP", "cache", "queue HTTP"].map(port), [Some(4003), Some(4002), None, None]);
}

#[test]
fn tests_and_benchmarks_use_the_binary_of_their_own_profile() {
    assert_eq!(
        binary_beside(Path::new("/target/debug/build/tests/01/out/e2e-01")),
        Path::new("/target/debug/outrigger")
    );
    assert_eq!(binary_beside(Path::new("/target/release/bench")), Path::new("/target/release/outrigger"));
}
