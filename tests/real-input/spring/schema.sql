CREATE TABLE products AS SELECT n AS id, 100 + n AS price FROM generate_series(1, 1000) n;
CREATE TABLE stock AS SELECT id AS product, 100000 AS quantity FROM products;
CREATE TABLE orders (id serial PRIMARY KEY, product int, quantity int);
INSERT INTO orders (product, quantity) SELECT id, 1 FROM products;
CREATE TABLE shipments (order_id int PRIMARY KEY, quantity int CHECK (quantity > 0));

-- The slow statements sleep, so that they take the same time on every machine and need no CPU.
CREATE TABLE invoice_delay AS SELECT 0.005::float AS seconds;
CREATE VIEW reviews AS SELECT id AS product, 1 + id % 5 AS stars FROM products, pg_sleep(0.12);
CREATE VIEW invoices AS SELECT id, id AS customer, price AS total FROM products, pg_sleep((SELECT seconds FROM invoice_delay));
ANALYZE;
