//! RabbitMQ in turns: spoken to by lapin directly, and through a topic of a queue-bridge.
//!
//! Both ends are the same: a quorum queue that has confirmed every message. In batches, a publisher has a thousand outstanding; else
//! there are 64 publishers with one each.

use super::http_side::HttpSide;
use super::{OUTSTANDING, PAYLOAD_BYTES, ROUND};
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions, QueueDeclareOptions, QueueDeleteOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection, ConnectionProperties};
use serde_json::json;
use std::collections::VecDeque;
use std::io;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, get};
use testkit::rabbitmq::RabbitMq;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;

/// Messages that a publisher in batches has outstanding, and that one request carries.
const BATCH: usize = 1_000;
/// Publishers in batches.
const BATCH_PUBLISHERS: usize = 2;
const MESSAGES: &str = "/api/v1/queue/topics/orders/messages";
const ROUTE: &str = "/api/v1/queue/topics/orders/subscriptions/rabbitmq";
const QUEUE: &str = "orders";
const DIRECT_QUEUE: &str = "direct";
/// Longest wait until the last message of a round is at the broker.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct RabbitSide {
    http: HttpSide,
    runtime: Runtime,
    connection: Connection,
    /// Ends last.
    _broker: RabbitMq,
}

impl RabbitSide {
    pub(super) fn start(dir: &Path) -> io::Result<RabbitSide> {
        let (broker_dir, bridge_dir) = (dir.join("broker"), dir.join("bridge"));
        std::fs::create_dir_all(&broker_dir)?;
        let broker = RabbitMq::start(&broker_dir)?;
        let routes = format!(
            "  rabbitmq: {{ url: \"{}\", export: [{{ topic: {QUEUE}, routing_key: {QUEUE} }}] }}\n",
            broker.url()
        );
        let http = HttpSide::start(&bridge_dir, &routes)?;
        let runtime = Runtime::new()?;
        let url = broker.url();
        let connecting = Connection::connect(&url, ConnectionProperties::default());
        let connection = runtime.block_on(connecting).map_err(io::Error::other)?;
        Ok(RabbitSide { http, runtime, connection, _broker: broker })
    }

    /// Messages a second that the broker confirms to lapin.
    pub(super) fn direct(&self, publishers: usize, outstanding: usize) -> io::Result<f64> {
        let measure = async {
            let channel = self.connection.create_channel().await?;
            let mut arguments = FieldTable::default();
            arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
            let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
            channel.queue_declare(DIRECT_QUEUE.into(), durable, arguments).await?;
            let begun = Instant::now();
            let mut publishing = JoinSet::new();
            for _ in 0..publishers {
                let own = self.connection.create_channel().await?;
                own.confirm_select(ConfirmSelectOptions::default()).await?;
                publishing.spawn(publish_for_a_round(own, begun, outstanding));
            }
            let mut count = 0;
            while let Some(published) = publishing.join_next().await {
                count += published.map_err(io::Error::other)??;
            }
            let rate = f64::from(count) / begun.elapsed().as_secs_f64();
            channel.queue_delete(DIRECT_QUEUE.into(), QueueDeleteOptions::default()).await?;
            lapin::Result::Ok(rate)
        };
        self.runtime.block_on(measure).map_err(io::Error::other)
    }

    /// Messages a second that come through the queue-bridge, one request for each.
    pub(super) fn single_through_us(&self) -> io::Result<f64> {
        let begun = Instant::now();
        let count = self.http.publish_for_a_round(begun)?;
        self.rate_once_forwarded(count, begun)
    }

    /// Messages a second that come through the queue-bridge, many in each request.
    pub(super) fn batches_through_us(&self) -> io::Result<f64> {
        let message = json!({ "data": "x".repeat(PAYLOAD_BYTES), "content_type": "text/plain" });
        let body = json!({ "messages": vec![message; BATCH] }).to_string();
        let begun = Instant::now();
        let publish = || {
            let mut connection = HttpConnection::connect(self.http.address, DEADLINE)?;
            let mut count = 0;
            while begun.elapsed() < ROUND {
                let response = connection.request("POST", &format!("{MESSAGES}/batch"), &[], body.as_bytes())?;
                if response.status != 200 {
                    return Err(io::Error::other(format!("answered {}: {}", response.status, response.text())));
                }
                count += BATCH as u64;
            }
            Ok(count)
        };
        let count = thread::scope(|scope| {
            let publishers: Vec<_> = (0..BATCH_PUBLISHERS).map(|_| scope.spawn(publish)).collect();
            let counts = publishers
                .into_iter()
                .map(|publisher| publisher.join().map_err(|_| io::Error::other("a publisher panicked"))?);
            counts.sum::<io::Result<u64>>()
        })?;
        self.rate_once_forwarded(count, begun)
    }

    fn rate_once_forwarded(&self, count: u64, begun: Instant) -> io::Result<f64> {
        while get(self.http.address, ROUTE, DEADLINE)?.json()?["depth"] != 0 {
            if begun.elapsed() > TIMEOUT {
                return Err(io::Error::other("messages do not reach the broker"));
            }
            thread::sleep(Duration::from_millis(5));
        }
        let rate = count as f64 / begun.elapsed().as_secs_f64();
        let purge = async {
            let channel = self.connection.create_channel().await?;
            channel.queue_purge(QUEUE.into(), lapin::options::QueuePurgeOptions::default()).await
        };
        self.runtime.block_on(purge).map_err(io::Error::other)?;
        Ok(rate)
    }

    /// Both ways in batches, then both with one message outstanding for each publisher: ratios of us over lapin, and what they are of.
    pub(super) fn round(&self) -> io::Result<[(f64, f64); 2]> {
        let batches = (self.direct(BATCH_PUBLISHERS, BATCH)?, self.batches_through_us()?);
        let single = (self.direct(OUTSTANDING, 1)?, self.single_through_us()?);
        Ok([batches, single])
    }
}

async fn publish_for_a_round(channel: Channel, begun: Instant, outstanding: usize) -> lapin::Result<u32> {
    let payload = [b'x'; PAYLOAD_BYTES];
    let properties = BasicProperties::default().with_delivery_mode(2).with_message_id("0193e3a1".into());
    let (mut count, mut confirms) = (0, VecDeque::with_capacity(outstanding));
    loop {
        if begun.elapsed() < ROUND && confirms.len() < outstanding {
            let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
            let published =
                channel.basic_publish("".into(), DIRECT_QUEUE.into(), options, &payload, properties.clone());
            confirms.push_back(published.await?);
        } else if let Some(confirm) = confirms.pop_front() {
            if matches!(confirm.await?, Confirmation::Ack(_)) {
                count += 1;
            }
        } else {
            return Ok(count);
        }
    }
}
