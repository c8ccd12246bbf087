use super::*;
use basics::ErrorClass;

/// No broker runs, so any call that reaches for one is unavailable.
#[tokio::test]
async fn the_names_of_rabbitmq_are_refused_for_good_without_asking_it() {
    let losses = queue_broker::Losses::new(Arc::new(service::SystemClock::new()));
    let context = BrokerContext { installation: Default::default(), creates_on_use: true, losses };
    let broker = RabbitMq::new(Endpoints::parse("amqp://127.0.0.1:9", None).unwrap(), context);
    for topic in ["amq.topic", "amq.fanout", "amq.rabbitmq.trace", "amq.other"] {
        let error = broker.create_topic(topic).await.unwrap_err();
        assert_eq!(error.class(), ErrorClass::Invalid, "{topic}: {error}");
    }
    for topic in ["amq", "amq.topic", "amq.rabbitmq.trace"] {
        let name = format!("{topic}.billing");
        let mut queue = Queue { name, topic: Some(topic.to_owned()), ..Queue::default() };
        let error = broker.plan_queue(&mut queue).await.unwrap_err();
        assert!(error.class() == ErrorClass::Invalid && error.to_string().contains("`amq.`"), "{topic}: {error}");
    }
}
