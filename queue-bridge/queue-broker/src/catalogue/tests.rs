#![allow(clippy::unwrap_used)]

use super::*;

/// Records as version 0.1.0 writes them. A broker keeps them for ever.
const RECORDS: [&str; 5] = [
    r#"{"nonce":1,"type":"topic","tenant":"shop","topic":"orders","created_at":5,"generation":0}"#,
    r#"{"nonce":2,"type":"subscription","tenant":"shop","topic":"orders","subscription":"billing","created_at":6,"generation":1,"takes_backlog":true,"settings":{"filter":{"not":{"any":[{"exact":["type","a"]}]}},"max_attempts":3,"lease_ms":30000,"backoff_min_ms":1000,"backoff_max_ms":600000,"note":""}}"#,
    r#"{"nonce":3,"type":"subscription_deleted","name":"_shop.orders.audit","generation":4}"#,
    r#"{"nonce":4,"type":"delay_step","seconds":16}"#,
    r#"{"nonce":18446744073709551615,"type":"marker"}"#,
];

#[test]
fn stored_records_are_read_and_written_alike() {
    let mut catalogue = Catalogue::default();
    for text in RECORDS {
        let record: Record = serde_json::from_str(text).unwrap();
        assert_eq!(serde_json::to_string(&record).unwrap(), text);
        catalogue.apply(record.change).unwrap();
    }
    let billing = catalogue.subscriptions("_shop.orders").next().unwrap();
    assert_eq!(serde_json::to_string(&Record { nonce: 2, change: billing.to_change() }).unwrap(), RECORDS[1]);
    let audit = Destination::Queue("_shop.orders.audit".to_owned());
    assert_eq!((catalogue.generation(&audit), catalogue.next_generation(&audit)), (None, 5));
    assert_eq!(catalogue.subscriptions("_shop").count(), 0);
}

fn catalogue_from_records(records: &[&str]) -> Catalogue {
    let mut catalogue = Catalogue::default();
    for text in records {
        catalogue.apply(serde_json::from_str::<Record>(text).unwrap().change).unwrap();
    }
    catalogue
}

#[test]
fn of_two_subscriptions_that_claim_the_backlog_the_first_keeps_it() {
    let catalogue = catalogue_from_records(&[RECORDS[1], &RECORDS[1].replace("billing", "audit"), RECORDS[1]]);
    let takers = catalogue.subscriptions("_shop.orders").filter(|subscription| subscription.queue.takes_backlog);
    assert_eq!(Vec::from_iter(takers.map(|taker| taker.queue.name.as_str())), ["_shop.orders.billing"]);
}

#[test]
fn a_destination_counts_as_deleted_only_if_a_record_says_so() {
    let catalogue = catalogue_from_records(&RECORDS);
    for (name, generation, is_deleted) in
        [("audit", 4, true), ("audit", 5, false), ("billing", 0, true), ("billing", 1, false), ("unknown", 0, false)]
    {
        for destination in [Destination::Queue, Destination::DeadLetters] {
            let destination = destination(format!("_shop.orders.{name}"));
            assert_eq!(catalogue.is_deleted(&destination, generation), is_deleted, "{destination:?} {generation}");
        }
    }
}
