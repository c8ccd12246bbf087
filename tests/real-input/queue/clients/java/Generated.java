// Publishes, pulls and settles with the client that openapi-generator made. Run it with assertions enabled.
//
// Arguments: the URL of the queue-bridge, and the topic.

import org.openapitools.client.ApiClient;
import org.openapitools.client.api.MessagesApi;
import org.openapitools.client.api.SubscriptionsApi;
import org.openapitools.client.model.*;
import org.openapitools.client.model.SettleMessagesRequestInner.ActionEnum;

void main(String[] arguments) {
    ApiClient client = new ApiClient().setBasePath(arguments[0]);
    String topic = arguments[1];
    MessagesApi messages = new MessagesApi(client);

    Filter isTest = new Filter().putExactItem("region", "test");
    PutSubscriptionRequest settings = new PutSubscriptionRequest()
            .filter(new PutSubscriptionRequestFilter().not(isTest))
            .deadLetterMaxBytes(5_000_000_000L)
            .start("latest");
    Subscription subscription = new SubscriptionsApi(client).putSubscription(topic, "billing", settings);
    assert subscription.getFilter().getNot().equals(isTest) : subscription;
    assert subscription.getDeadLetterMaxBytes() == 5_000_000_000L : subscription;

    PublishMessage200Response stored = messages.publishMessage(
            topic, Map.of("order", 1), "order-1", "shop-7", null, null, null, null, null, null, null);
    assert stored.getId().equals("order-1") && !stored.getDuplicate() : stored;

    PublishBatchRequest batch = new PublishBatchRequest()
            .addMessagesItem(new PublishBatchRequestMessagesInner().dataBase64("AJ+Slg=="))
            .addMessagesItem(new PublishBatchRequestMessagesInner().data(Map.of("order", 2)))
            .addMessagesItem(new PublishBatchRequestMessagesInner().orderingKey("k".repeat(10_000)));
    List<Outcome> outcomes = messages.publishBatch(topic, batch).getResults();
    List<Boolean> areRefused = outcomes.stream().map(outcome -> outcome.getError() != null).toList();
    assert areRefused.equals(List.of(false, false, true)) : outcomes;

    PullMessagesRequest pull = new PullMessagesRequest().waitMs(30_000L);
    List<Delivery> pulled = messages.pullMessages(topic, "billing", pull).getMessages();
    assert pulled.get(0).getData().equals(Map.of("order", 1)) && pulled.get(0).getOrderingKey().equals("shop-7") : pulled;
    assert pulled.get(1).getDataBase64().equals("AJ+Slg==") : pulled;

    List<SettleMessagesRequestInner> settlements = List.of(
            new SettleMessagesRequestInner().receipt(pulled.get(0).getReceipt()).action(ActionEnum.ACK),
            new SettleMessagesRequestInner().receipt(pulled.get(1).getReceipt()).action(ActionEnum.ACK),
            new SettleMessagesRequestInner().receipt(pulled.get(2).getReceipt()).action(ActionEnum.REJECT).error("no such address"));
    for (SettledReceipt settled : messages.settleMessages(topic, "billing", settlements).getResults()) {
        assert settled.getResult() == SettledReceipt.ResultEnum.DONE : settled;
    }
}
