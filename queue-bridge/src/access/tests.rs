#![allow(clippy::unwrap_used)]

use super::*;
use serde_json::json;
use std::net::{Ipv4Addr, SocketAddr};

fn services() -> Services {
    let entries: Vec<ServiceConfig> = serde_json::from_value(json!([
        { "name": "platform", "administer": ["*"] },
        { "name": "shop", "consume": ["shop"] },
        { "name": "user:kim", "administer": ["*"] },
        { "name": "*", "consume": ["*"] },
    ]))
    .unwrap();
    Services::new(&entries)
}

fn caller(name: &str, proof: Proof) -> Caller {
    Caller { name: name.into(), proof, ..Caller::local(SocketAddr::from((Ipv4Addr::LOCALHOST, 0))) }
}

#[test]
fn a_user_gets_no_right_from_a_token_of_the_same_name() {
    let orders: Name = "orders".parse().unwrap();
    for (name, proof, right, is_allowed) in [
        ("platform", Proof::Token, Right::Administer, true),
        ("platform", Proof::Session, Right::Administer, false),
        ("platform", Proof::Session, Right::Consume, true),
        ("shop", Proof::Session, Right::Consume, false),
        ("kim", Proof::Session, Right::Administer, true),
        ("kim", Proof::Token, Right::Administer, false),
    ] {
        assert_eq!(
            services().allows(&caller(name, proof), right, &orders, None),
            is_allowed,
            "{name} {proof:?} {right:?}"
        );
    }
}

#[test]
fn a_dotted_subscription_needs_the_right_to_the_topic_that_a_broker_confuses_it_with() {
    for (name, subscription, is_allowed) in
        [("shop", "billing", true), ("shop", "orders.billing", false), ("other", "orders.billing", true)]
    {
        let caller = caller(name, Proof::Token);
        let of = SubscriptionRef {
            tenant: &caller.tenant,
            topic: &"shop".parse().unwrap(),
            subscription: &subscription.parse().unwrap(),
        };
        assert_eq!(services().require_readings(&caller, of).is_ok(), is_allowed, "{name} {subscription}");
    }
}
