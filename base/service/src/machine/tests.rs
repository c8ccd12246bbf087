use super::*;

#[test]
fn this_machine_has_memory_and_a_name() {
    assert!(memory_bytes() >= 64 * 1024 * 1024);
    assert!(host_name().is_some_and(|name| !name.is_empty()));
}
