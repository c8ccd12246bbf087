package shop;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.cloud.stream.function.StreamBridge;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.support.KafkaHeaders;
import org.springframework.messaging.Message;
import org.springframework.messaging.MessageHeaders;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.util.MimeType;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * A service that uses Spring Cloud Stream with its defaults. It takes the arguments of native.py and prints the same lines.
 * A job's `properties` are further settings of Spring.
 */
@SpringBootApplication(proxyBeanMethods = false)
public class Shop {
    static final JsonMapper JSON = new JsonMapper();
    static final String ORDERING_KEY = "outrigger-ordering-key";
    static final Semaphore RECEIVED = new Semaphore(0);

    public static void main(String[] arguments) throws InterruptedException {
        boolean isKafka = arguments[0].equals("kafka");
        String servers = arguments[1], topic = arguments[2];
        JsonNode job = JSON.readTree(arguments[3]);
        System.setProperty("spring.main.banner-mode", "off");
        // A binder brings WebFlux with it, which would listen on port 8080.
        System.setProperty("spring.main.web-application-type", "none");
        System.setProperty("logging.level.root", "warn");
        System.setProperty("spring.cloud.stream.default-binder", isKafka ? "kafka" : "rabbit");
        System.setProperty(isKafka ? "spring.kafka.bootstrap-servers" : "spring.rabbitmq.addresses", servers);
        if (job.has("group")) {
            System.setProperty("spring.cloud.function.definition", "orders");
            System.setProperty("spring.cloud.stream.bindings.orders-in-0.destination", topic);
            System.setProperty("spring.cloud.stream.bindings.orders-in-0.group", job.get("group").asString());
        }
        job.path("properties").forEachEntry((name, value) -> System.setProperty(name, value.asString()));

        try (var context = SpringApplication.run(Shop.class)) {
            System.out.println("ready");
            for (JsonNode message : job.path("publish")) {
                // As a header of the message, the content type would be replaced by the binding's.
                var contentType = MimeType.valueOf(message.get("content_type").asString());
                context.getBean(StreamBridge.class).send(topic, outgoing(message, isKafka), contentType);
            }
            if (!RECEIVED.tryAcquire(job.path("consume").asInt(0), 120, TimeUnit.SECONDS)) {
                throw new IllegalStateException("too few messages arrived");
            }
        }
    }

    static Message<?> outgoing(JsonNode message, boolean isKafka) {
        // A map is sent as a service sends its own classes: Spring writes the JSON.
        MessageBuilder<?> builder = MessageBuilder.withPayload(message.has("data")
                ? JSON.treeToValue(message.get("data"), Map.class)
                : Base64.getDecoder().decode(message.get("data_base64").asString()));
        message.get("headers").forEachEntry((name, value) -> builder.setHeader(name, value.asString()));
        String key = message.get("ordering_key").asString();
        return (isKafka
                ? builder.setHeader(KafkaHeaders.KEY, key.getBytes(StandardCharsets.UTF_8))
                : builder.setHeader(ORDERING_KEY, key)).build();
    }

    @Bean
    @ConditionalOnProperty("spring.cloud.function.definition")
    Consumer<Message<byte[]>> orders() {
        return message -> {
            var headers = new TreeMap<String, String>();
            message.getHeaders().forEach((name, value) -> headers.put(name,
                    value instanceof byte[] bytes ? new String(bytes, StandardCharsets.UTF_8) : String.valueOf(value)));
            var shown = JSON.createObjectNode().putPOJO("headers", headers);
            shown.put("content_type", headers.get(MessageHeaders.CONTENT_TYPE));
            shown.put("ordering_key", headers.getOrDefault(KafkaHeaders.RECEIVED_KEY, headers.get(ORDERING_KEY)));
            if ("application/json".equals(headers.get(MessageHeaders.CONTENT_TYPE))) {
                shown.set("data", JSON.readTree(message.getPayload()));
            } else {
                shown.put("data_base64", Base64.getEncoder().encodeToString(message.getPayload()));
            }
            System.out.println(JSON.writeValueAsString(shown));
            RECEIVED.release();
        };
    }
}
