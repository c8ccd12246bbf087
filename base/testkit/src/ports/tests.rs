use super::*;

#[test]
fn a_reserved_address_can_be_bound_and_is_not_reserved_again() {
    let first = reserve_address().unwrap();
    assert_ne!(reserve_address().unwrap(), first);
    TcpListener::bind(first).unwrap();
}
