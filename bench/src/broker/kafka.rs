//! rdkafka as the direct client: an idempotent producer with `acks=all`, and a group that commits what it has received.

use super::{Side, payload};
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::message::{Header, OwnedHeaders};
use rdkafka::producer::{FutureProducer, FutureRecord};
use std::io;
use std::time::{Duration, Instant};
use testkit::DEADLINE;
use tokio::runtime::Runtime;

/// The topic and the group. The first publish creates the topic.
const NAME: &str = "direct";

pub(super) struct Direct {
    producer: FutureProducer,
    consumer: BaseConsumer,
    runtime: Runtime,
}

impl Direct {
    pub(super) fn connect(servers: &str) -> io::Result<Direct> {
        let config = |properties: &[(&str, &str)]| -> ClientConfig {
            let all = properties.iter().copied().chain([("bootstrap.servers", servers)]);
            all.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
        };
        let producer = config(&[("acks", "all"), ("enable.idempotence", "true"), ("linger.ms", "0")]).create();
        let consumer = config(&[
            ("group.id", NAME),
            ("auto.offset.reset", "earliest"),
            ("auto.commit.interval.ms", "100"),
            // By default it would fetch 64 MiB before it is timed, and then rest for a second whenever its buffer is full.
            ("queued.max.messages.kbytes", "4096"),
            ("fetch.queue.backoff.ms", "2"),
        ]);
        let producer = producer.map_err(io::Error::other)?;
        let consumer = consumer.create().map_err(io::Error::other)?;
        let direct = Direct { producer, consumer, runtime: Runtime::new()? };
        direct.publish(1, 1)?;
        direct.consumer.subscribe(&[NAME]).map_err(io::Error::other)?;
        direct.consume(1)?;
        Ok(direct)
    }
}

impl Side for Direct {
    fn publish(&self, count: usize, batch: usize) -> io::Result<()> {
        let payload = payload();
        let send = |_| {
            let headers = OwnedHeaders::new()
                .insert(Header { key: "id", value: Some("0193e3a1-7c1e-7d2a-9f3b-5a6c7d8e9f00") })
                .insert(Header { key: "content-type", value: Some("application/json") });
            let record = FutureRecord::<str, str>::to(NAME).payload(&payload).headers(headers);
            self.producer.send_result(record).map_err(|(error, _)| io::Error::other(error))
        };
        self.runtime.block_on(async {
            for _ in 0..count / batch {
                for confirm in (0..batch).map(send).collect::<io::Result<Vec<_>>>()?.into_iter().rev() {
                    confirm.await.map_err(io::Error::other)?.map_err(|(error, _)| io::Error::other(error))?;
                }
            }
            Ok(())
        })
    }

    fn consume(&self, count: usize) -> io::Result<()> {
        let mut left = count;
        let begun = Instant::now();
        while left > 0 {
            // A poll also returns nothing after an event of the group.
            match self.consumer.poll(Duration::from_secs(1)).transpose().map_err(io::Error::other)? {
                Some(_) => left -= 1,
                None if begun.elapsed() > DEADLINE => return Err(io::Error::other("no record arrived")),
                None => {}
            }
        }
        Ok(())
    }
}
