use super::*;
use query_testkit::fleet::{in_memory, in_parts};
use query_testkit::{NOW, TENANT, text, unlimited_guard};
use testkit::faulty_disk::{Chance, FaultyDisk};
use testkit::spans::span;

#[test]
fn neighbours_that_differ_only_in_their_database_or_service_are_counted_apart() {
    for seed in 0..4 {
        let mut chance = Chance::new(seed);
        let mut want: BTreeMap<[String; 3], u64> = BTreeMap::new();
        let mut spans = Vec::new();
        for number in 0..300 {
            let service = ["cart", "stock"][chance.index(2)];
            let statement = ["SELECT a FROM b", "SELECT a FROM c"][chance.index(2)];
            let namespace = ["shop", "bank"][chance.index(2)];
            // The former key is too rare for a column.
            let key = TEXT_KEYS[usize::from(seed % 2 == 1 && chance.once_in(100))];
            let mut call = span(service, "SELECT", (1, 1, 0), NOW.0 + number, 5);
            let attributes = [(key, statement), ("db.system.name", "postgresql"), ("db.namespace", namespace)];
            call.attributes = attributes.map(|(key, value)| (key.into(), text(value))).into();
            spans.push(call);
            *want.entry([statement.into(), format!("postgresql/{namespace}"), service.into()]).or_default() += 1;
        }
        let range = TimeRange { start: NOW, end: Timestamp(NOW.0 + 300) };
        let request = StatementsRequest { range, service: None, database: None, limit: 10 };
        let store = in_parts(&FaultyDisk::new(1), &spans, 140, 0);
        for snapshot in [in_memory(&spans), store.snapshot(TENANT)] {
            let mut found = BTreeMap::new();
            for statement in statements(&snapshot, &request, &unlimited_guard()).unwrap().statements {
                for (service, calls) in &statement.services {
                    found.insert([&statement.text, &statement.database, service].map(|text| text.to_string()), *calls);
                }
            }
            assert_eq!(found, want, "seed {seed}");
        }
    }
}
