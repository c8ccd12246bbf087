package com.example.orders;

import java.util.List;
import java.util.Map;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Repository;

/** The statements. Spring wraps a repository in a generated class, which then appears in stack traces. */
@Repository
public class OrderRepository {
    private final JdbcTemplate jdbc;

    public OrderRepository(JdbcTemplate jdbc) {
        this.jdbc = jdbc;
    }

    public Map<String, Object> findOrder(int id) {
        return jdbc.queryForMap("SELECT id, product, quantity FROM orders WHERE id = ?", id);
    }

    public int insertOrder(int product, int quantity) {
        return jdbc.queryForObject("INSERT INTO orders (product, quantity) VALUES (?, ?) RETURNING id", Integer.class, product, quantity);
    }

    public int findPrice(int product) {
        return jdbc.queryForObject("SELECT price FROM products WHERE id = ?", Integer.class, product);
    }

    public String computeRating(int product) {
        return jdbc.queryForObject("SELECT avg(stars) FROM reviews WHERE product = ?", String.class, product);
    }

    public List<Map<String, Object>> findInvoices(int customer) {
        return jdbc.queryForList("SELECT id, total FROM invoices WHERE customer = ?", customer);
    }
}
