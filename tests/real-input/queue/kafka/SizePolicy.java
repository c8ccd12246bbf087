import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** A policy as hosted clusters have it. It limits the size of messages to 8 MiB, and refuses one name. */
public class SizePolicy implements CreateTopicPolicy {
    public void validate(RequestMetadata request) {
        if (Long.parseLong(request.configs().getOrDefault("max.message.bytes", "0")) > 8 << 20) {
            throw new PolicyViolationException("messages may have at most 8 MiB");
        }
        if (request.topic().equals("forbidden")) {
            throw new PolicyViolationException("ask the platform team");
        }
    }

    public void configure(Map<String, ?> settings) {}

    public void close() {}
}
