//! Seeded sequences of operations. Every backend gets the same sequence, and must give the results of the same model.

use super::deployment::Client;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use testkit::eventually;
use tests::environment::series_seed;

const ATTEMPTS_MAX: u64 = 3;

#[derive(Default)]
struct Modelled {
    key: Option<u8>,
    attempts: u64,
    is_dead: bool,
    lease: Option<Value>,
}

/// The unsettled messages and the dead letters, by their payloads.
#[derive(Default)]
struct Model(BTreeMap<u64, Modelled>);

impl Model {
    /// What a pull can get. A key belongs to its message that has been tried, or else to its oldest.
    fn available(&self) -> Vec<u64> {
        let alive = || self.0.iter().filter(|(_, message)| !message.is_dead);
        let mut keys = BTreeSet::new();
        let in_turn = alive()
            .filter(|(_, message)| message.attempts > 0)
            .chain(alive().filter(|(_, message)| message.attempts == 0));
        let heads = in_turn.filter(|(_, message)| message.key.is_none_or(|key| keys.insert(key)));
        heads.filter(|(_, message)| message.lease.is_none()).map(|(number, _)| *number).collect()
    }

    fn counts(&self) -> [u64; 3] {
        let count =
            |is_counted: fn(&Modelled) -> bool| self.0.values().filter(|message| is_counted(message)).count() as u64;
        [count(|message| !message.is_dead), count(|message| message.lease.is_some()), count(|message| message.is_dead)]
    }

    fn pull(&mut self, client: &Client) {
        let wanted = self.available();
        let mut pulled = Vec::new();
        for message in if wanted.is_empty() { Vec::new() } else { client.take(wanted.len()) } {
            let number = message["data"].as_u64().unwrap();
            let modelled = self.0.get_mut(&number).unwrap();
            modelled.attempts += 1;
            assert_eq!(message["attempt"], modelled.attempts, "{message}");
            modelled.lease = Some(message);
            pulled.push(number);
        }
        assert_eq!(BTreeSet::from_iter(pulled), BTreeSet::from_iter(wanted));
    }

    fn settle(&mut self, client: &Client, number: u64, action: &str) {
        let modelled = self.0.get_mut(&number).unwrap();
        let delay = (action == "nack").then_some(0);
        client.settle(&modelled.lease.take().unwrap(), &json!({ "action": action, "delay_ms": delay }));
        match action {
            "ack" => drop(self.0.remove(&number)),
            "release" => modelled.attempts -= 1,
            _ => modelled.is_dead = action == "reject" || modelled.attempts == ATTEMPTS_MAX,
        }
    }

    fn redrive(&mut self, client: &Client) {
        let redriven = client.call("POST", "/subscriptions/billing/dead-letters/redrive", &json!({ "all": true }));
        assert_eq!(redriven["count"], self.counts()[2]);
        for message in self.0.values_mut().filter(|message| message.is_dead) {
            *message = Modelled { key: message.key, ..Modelled::default() };
        }
        eventually("the backend has the messages at hand", || {
            let peeked = client.call("GET", "/subscriptions/billing/messages", &Value::Null);
            peeked["messages"].as_array().unwrap().len() == self.0.len()
        });
    }
}

fn check(client: &Client, ordering: &str) {
    let mut random = fastrand::Rng::with_seed(series_seed("BROKER_SEED", 1));
    client.subscribe(&json!({ "max_attempts": ATTEMPTS_MAX, "ordering": ordering }));
    client.expect_none();
    let mut model = Model::default();
    for round in 0..16 {
        for number in round * 10..round * 10 + random.u64(0..4) {
            let key = random.choice([None, Some(0), Some(0), Some(1)]).unwrap();
            client
                .publish_batch([json!({ "data": number, "ordering_key": key.map(|key| key.to_string()) })].into_iter());
            model
                .0
                .insert(number, Modelled { key: if ordering == "none" { None } else { key }, ..Modelled::default() });
        }
        model.pull(client);
        let leased =
            Vec::from_iter(model.0.iter().filter(|(_, message)| message.lease.is_some()).map(|(number, _)| *number));
        for number in leased {
            if let Some(action) =
                random.choice([None, Some("ack"), Some("nack"), Some("release"), Some("reject")]).unwrap()
            {
                model.settle(client, number, action);
            }
        }
        client.expect_counts(model.counts());
        if random.usize(..3) == 0 {
            model.redrive(client);
        }
    }
    model.pull(client);
    client.expect_none();
}

pub(super) fn random_operations_end_as_the_model_says(client: &Client) {
    check(client, "single");
}

pub(super) fn random_operations_without_ordering_end_as_the_model_says(client: &Client) {
    check(client, "none");
}
