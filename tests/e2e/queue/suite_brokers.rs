//! The queue-bridge on a real RabbitMQ and a real Kafka.

mod generated;
mod native;
mod neighbours;
mod outages;
mod permissions;
mod replicas;
mod security;
mod shop;
mod sqs;

use super::contract::CONTRACT;
use super::declared::check_declared;
use super::deployment::{Backend, Cluster, run_cases, start_replicas};
use super::sqs::SQS;

#[test]
#[ignore = "suite brokers"]
fn three_replicas_on_rabbitmq_keep_the_contract() {
    let cluster = Cluster::start(Backend::RabbitMq, 1);
    run_cases(&[CONTRACT, SQS].concat(), &cluster, &start_replicas(&cluster.config(), 3));
    check_declared(&cluster);
}

#[test]
#[ignore = "suite brokers"]
fn three_replicas_on_kafka_keep_the_contract() {
    let cluster = Cluster::start(Backend::Kafka, 1);
    run_cases(&[CONTRACT, SQS].concat(), &cluster, &start_replicas(&cluster.config(), 3));
    check_declared(&cluster);
}
