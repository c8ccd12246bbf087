//! lapin as the direct client: a topic exchange, a quorum queue, persistent and mandatory messages, confirms, and manual acks.

use super::{BATCH, CLIENTS, Side, payload};
use futures_util::StreamExt;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, ConfirmSelectOptions,
    ExchangeDeclareOptions, QueueBindOptions, QueueDeclareOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Connection, ConnectionProperties, Consumer, ExchangeKind};
use parking_lot::Mutex;
use std::io;
use tokio::runtime::Runtime;

/// The exchange and the queue.
const NAME: &str = "direct";

pub(super) struct Direct {
    idle: Mutex<Vec<Channel>>,
    consumer: Mutex<Consumer>,
    _connections: [Connection; 2],
    runtime: Runtime,
}

impl Direct {
    pub(super) fn connect(url: &str) -> io::Result<Direct> {
        let runtime = Runtime::new()?;
        let open = async {
            let connect = || Connection::connect(url, ConnectionProperties::default());
            let publishing = connect().await?;
            let consuming = connect().await?;
            let channel = consuming.create_channel().await?;
            let none = FieldTable::default;
            let durable = ExchangeDeclareOptions { durable: true, ..ExchangeDeclareOptions::default() };
            channel.exchange_declare(NAME.into(), ExchangeKind::Topic, durable, none()).await?;
            let mut arguments = none();
            arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
            let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
            channel.queue_declare(NAME.into(), durable, arguments).await?;
            channel.queue_bind(NAME.into(), NAME.into(), "#".into(), QueueBindOptions::default(), none()).await?;
            channel.basic_qos(u16::try_from(BATCH).unwrap_or(u16::MAX), BasicQosOptions::default()).await?;
            let consumer =
                channel.basic_consume(NAME.into(), "".into(), BasicConsumeOptions::default(), none()).await?;
            let mut idle = Vec::new();
            for _ in 0..CLIENTS {
                let channel = publishing.create_channel().await?;
                channel.confirm_select(ConfirmSelectOptions::default()).await?;
                idle.push(channel);
            }
            lapin::Result::Ok((idle, consumer, [publishing, consuming]))
        };
        let (idle, consumer, connections) = runtime.block_on(open).map_err(io::Error::other)?;
        Ok(Direct { idle: Mutex::new(idle), consumer: Mutex::new(consumer), _connections: connections, runtime })
    }
}

impl Side for Direct {
    fn publish(&self, count: usize, batch: usize) -> io::Result<()> {
        let channel = self.idle.lock().pop().ok_or_else(|| io::Error::other("more publishers than channels"))?;
        let payload = payload();
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        let properties = BasicProperties::default().with_delivery_mode(2).with_content_type("application/json".into());
        let properties = properties.with_message_id("0193e3a1-7c1e-7d2a-9f3b-5a6c7d8e9f00".into());
        let publish =
            || channel.basic_publish(NAME.into(), NAME.into(), options, payload.as_bytes(), properties.clone());
        self.runtime.block_on(async {
            for _ in 0..count / batch {
                let mut confirms = Vec::with_capacity(batch);
                for _ in 0..batch {
                    confirms.push(publish().await.map_err(io::Error::other)?);
                }
                for confirm in confirms {
                    if !confirm.await.map_err(io::Error::other)?.is_ack() {
                        return Err(io::Error::other("RabbitMQ refused a message"));
                    }
                }
            }
            Ok(())
        })?;
        self.idle.lock().push(channel);
        Ok(())
    }

    fn consume(&self, count: usize) -> io::Result<()> {
        let consumer = &mut *self.consumer.lock();
        self.runtime.block_on(async {
            for number in 1..=count {
                let delivery = consumer.next().await.ok_or_else(|| io::Error::other("the consumer was cancelled"))?;
                let delivery = delivery.map_err(io::Error::other)?;
                if number % (BATCH / CLIENTS) == 0 || number == count {
                    delivery.ack(BasicAckOptions { multiple: true }).await.map_err(io::Error::other)?;
                }
            }
            Ok(())
        })
    }
}
