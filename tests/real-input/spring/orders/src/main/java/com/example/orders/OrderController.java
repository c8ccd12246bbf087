package com.example.orders;

import java.time.Duration;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.http.MediaType;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** The four routes. Each one needs a database connection, and none catches an exception. */
@RestController
class OrderController {
    private static final Logger log = LoggerFactory.getLogger(OrderController.class);

    private final OrderRepository repository;
    private final StringRedisTemplate cache;
    private final RestClient http;

    OrderController(OrderRepository repository, StringRedisTemplate cache, RestClient.Builder http) {
        this.repository = repository;
        this.cache = cache;
        this.http = http.build();
    }

    @GetMapping("/api/orders/{id}")
    Map<String, Object> getOrder(@PathVariable int id) {
        Map<String, Object> order = repository.findOrder(id);
        if (Faults.isOn("missing-coupon") && id % 4 == 0) {
            order.put("coupon", order.get("coupon").toString());
        }
        if (Faults.isOn("bad-date") && id % 2 == 1) {
            order.put("delivery", LocalDate.parse("12/" + (1 + id % 28)));
        }
        return order;
    }

    @PostMapping("/api/orders")
    Map<String, Object> placeOrder(@RequestParam int product, @RequestParam int quantity) {
        int id = repository.insertOrder(product, quantity);
        Map<String, Object> order = Map.of("id", id, "product", product, "quantity", quantity);
        post(System.getenv("INVENTORY_URL") + "/reservations", order);
        post(System.getenv("TOPIC_URL") + "/messages", order);
        log.info("Placed order {} for product {}", id, product);
        return order;
    }

    @GetMapping("/api/products/{id}")
    Map<String, Object> getProduct(@PathVariable int id) {
        int price = repository.findPrice(id);
        String key = "product:" + id;
        String rating = cache.opsForValue().get(key);
        if (rating == null) {
            rating = repository.computeRating(id);
            cache.opsForValue().set(key, rating, Duration.ofHours(1));
        }
        return Map.of("price", price, "rating", rating);
    }

    @GetMapping("/api/customers/{id}/invoices")
    List<Map<String, Object>> getInvoices(@PathVariable int id) {
        List<Map<String, Object>> invoices = repository.findInvoices(id);
        int pageSize = Integer.parseInt(System.getenv("PAGE_SIZE"));
        return invoices.stream().limit(pageSize).toList();
    }

    private void post(String url, Map<String, Object> body) {
        http.post().uri(url).contentType(MediaType.APPLICATION_JSON).body(body).retrieve().toBodilessEntity();
    }
}
