use super::*;
use lapin::Error;
use lapin::protocol::AMQPError;

#[track_caller]
fn check(reply: u16, wanted: fn(Blame) -> bool) {
    let error = AMQPError::from_id(reply, "said the broker".into()).unwrap();
    let found = blame(&RabbitError::Broker(Error::from(ErrorKind::ProtocolError(error))));
    assert!(wanted(found.clone()), "{reply}: {found:?}");
}

#[test]
fn a_message_is_blamed_for_what_the_broker_says_of_it_and_for_nothing_else() {
    for about_the_message in [311, 406, 501, 502, 505] {
        check(about_the_message, |blame| matches!(blame, Blame::Message(text) if text.contains("said the broker")));
    }
    // Ended by an operator, no access, no such exchange, no resources, not allowed.
    for about_the_broker in [320, 403, 404, 506, 530] {
        check(about_the_broker, |blame| blame == Blame::Broker);
    }
    check(541, |blame| matches!(blame, Blame::Unclear(_)));
}
