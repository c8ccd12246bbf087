//! Whole replicas on a simulated broker, with a paused clock.
//!
//! The suites `brokers` and `failover` run the same code on RabbitMQ and Kafka. These tests cover what a real broker cannot
//! be made to do on time: fail exactly between two steps of a settlement, or let an hour pass.

#![allow(clippy::unwrap_used)]

mod replica;
mod simulated_broker;

mod random_series;
mod settlement;
