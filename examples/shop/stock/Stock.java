import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Executors;
import java.util.logging.Logger;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

/**
 * Knows how much of each article is left, and sets articles aside. Its numbers are in the cache.
 *
 * <p>{@code POST /stock/fault?seconds=60} makes it fail for that long, as a full disk or a broken release would.
 */
public final class Stock {
    private static final Logger LOG = Logger.getLogger("stock");
    private static final long FULL = 1_000_000;

    private final RedisClient cache;
    private volatile Instant fails = Instant.EPOCH;

    private Stock(RedisClient cache) {
        this.cache = cache;
    }

    public static void main(String[] arguments) throws IOException {
        Stock stock = new Stock(RedisClient.create(System.getenv("CACHE_URL")));
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])), 0);
        server.setExecutor(Executors.newFixedThreadPool(8));
        server.createContext("/stock/", stock::answer);
        server.start();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> server.stop(0)));
    }

    private void answer(HttpExchange exchange) throws IOException {
        try (exchange) {
            String[] path = exchange.getRequestURI().getPath().split("/");
            String article = path[2];
            if (article.equals("fault")) {
                String query = exchange.getRequestURI().getQuery();
                fails = Instant.now().plus(Duration.ofSeconds(Long.parseLong(query.substring("seconds=".length()))));
                send(exchange, 200, "{\"fails_until\": \"" + fails + "\"}");
            } else if (Instant.now().isBefore(fails)) {
                LOG.severe("cannot write the reservation of " + article + ": no space left on device");
                send(exchange, 500, "{\"error\": \"the reservation could not be written\"}");
            } else {
                cache.set("stock:" + article, Long.toString(FULL), SetParams.setParams().nx());
                long left = cache.decr("stock:" + article);
                LOG.info("set aside one " + article + ", " + left + " left");
                send(exchange, 200, "{\"left\": " + left + "}");
            }
        }
    }

    private static void send(HttpExchange exchange, int status, String body) throws IOException {
        byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
        exchange.getResponseHeaders().set("content-type", "application/json");
        exchange.sendResponseHeaders(status, bytes.length);
        exchange.getResponseBody().write(bytes);
    }
}
