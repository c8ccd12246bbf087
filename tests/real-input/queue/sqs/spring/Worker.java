package worker;

import io.awspring.cloud.sqs.annotation.SqsListener;
import io.awspring.cloud.sqs.listener.SqsHeaders.MessageSystemAttributes;
import io.awspring.cloud.sqs.operations.SqsTemplate;
import java.util.List;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.messaging.handler.annotation.Header;

/** Publishes three orders to a topic as a FIFO queue, and consumes its subscription `billing`. */
@SpringBootApplication
public class Worker {
    public record Order(String name) {}

    public static void main(String[] arguments) {
        System.setProperty("topic", arguments[0]);
        SpringApplication.run(Worker.class);
    }

    @Bean
    ApplicationRunner publisher(SqsTemplate sqs) {
        return _ -> {
            for (String name : List.of("주문", "flaky", "poison")) {
                String queue = System.getProperty("topic") + ".fifo";
                sqs.send(to -> to.queue(queue).payload(new Order(name)).messageGroupId("shop-7").header("total", 12));
            }
            sqs.send(System.getProperty("topic") + "-unread", "for no subscription");
        };
    }

    @SqsListener("${topic}.billing.fifo")
    void consume(Order order, @Header(MessageSystemAttributes.SQS_APPROXIMATE_RECEIVE_COUNT) int attempt) {
        if (order.name().equals("poison") || (order.name().equals("flaky") && attempt == 1)) {
            throw new IllegalStateException(order.name());
        }
        System.out.println("done " + order.name());
    }
}
