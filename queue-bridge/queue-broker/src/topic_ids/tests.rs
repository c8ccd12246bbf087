use super::{Comparison, TopicIds, TopicWatch};

fn orders(id: u64) -> TopicIds {
    TopicIds::from([("orders".to_owned(), id)])
}

fn no_loss(ids: TopicIds) -> Comparison {
    Comparison { lost: Vec::new(), ids }
}

fn loss(ids: TopicIds) -> Comparison {
    Comparison { lost: vec!["orders".to_owned()], ids }
}

#[test]
fn a_topic_that_was_replaced_before_the_start_is_reported_once() {
    let mut watch = TopicWatch::default();
    assert_eq!(watch.compare(&orders(1), &orders(2)), loss(orders(2)));
    // The catalogue has refused the new id.
    assert_eq!(watch.compare(&orders(1), &orders(2)), no_loss(orders(2)));
    assert_eq!(watch.compare(&orders(2), &orders(2)), no_loss(orders(2)));
}

#[test]
fn a_topic_that_this_replica_has_seen_is_left_to_the_client() {
    let mut watch = TopicWatch::default();
    assert_eq!(watch.compare(&TopicIds::new(), &orders(1)), no_loss(orders(1)));
    assert_eq!(watch.compare(&orders(1), &TopicIds::new()), no_loss(orders(1)));
    assert_eq!(watch.compare(&orders(1), &orders(2)), no_loss(orders(2)));
}

#[test]
fn a_topic_counts_as_deleted_when_it_is_missing_twice_in_a_row() {
    let mut watch = TopicWatch::default();
    assert_eq!(watch.compare(&orders(1), &TopicIds::new()), no_loss(orders(1)));
    assert_eq!(watch.compare(&orders(1), &TopicIds::new()), loss(TopicIds::new()));
    assert_eq!(watch.compare(&TopicIds::new(), &orders(2)), no_loss(orders(2)));
}
