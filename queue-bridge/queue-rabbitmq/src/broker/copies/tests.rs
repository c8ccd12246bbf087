use super::*;

#[test]
fn a_copy_is_acknowledged_when_it_has_arrived_and_its_message_is_settled() {
    let mut copies = Copies::new(7);
    copies.confirm(1);
    copies.confirm(2);
    assert!(copies.receive(&copies.mark(1), 11));
    assert_eq!(copies.take_acks([]), [1, 2]);
    assert_eq!(copies.take_acks([1, 2, 3]), [11, 3]);
    assert!(copies.receive(&copies.mark(2), 12));
    assert_eq!(copies.take_acks([]), [12]);
}

#[test]
fn an_unconfirmed_copy_is_dropped_and_its_original_stays() {
    let mut copies = Copies::new(7);
    assert!(copies.receive(&copies.mark(1), 11));
    assert_eq!(copies.take_acks([]), [11]);
    assert_eq!(copies.take_acks([1]), [1]);
}

#[test]
fn a_copy_of_an_earlier_connection_is_a_message() {
    let mut copies = Copies::new(7);
    copies.confirm(1);
    assert!(!copies.receive(&Copies::new(8).mark(1), 11));
}

#[test]
fn the_copy_of_a_dropped_delivery_is_a_message() {
    let mut copies = Copies::new(7);
    copies.confirm_dropped(1);
    assert!(copies.may_be_open(5));
    assert!(!copies.receive(&copies.mark(1), 11));
    assert!(copies.may_be_open(11) && !copies.may_be_open(12));
}
