//! The process that runs the tests, as the kernel sees it.

use super::*;

#[test]
fn this_process_can_be_measured() {
    assert!(resident_bytes().unwrap() > 1_000_000);
    assert!(cpu_times().is_some());
    let before = open_fds().unwrap();
    assert!(before >= 3, "{before}");
    assert!(max_fds().is_none_or(|most| most >= before));
}
