//! The services that send spans, their operations, and the services that they call.

/// A service.
pub(super) struct Service {
    pub(super) name: &'static str,
    pub(super) namespace: &'static str,
    pub(super) language: &'static str,
    /// Its operations: method and route.
    pub(super) routes: &'static [(&'static str, &'static str)],
    /// Numbers of the services that it asks. Always higher than its own, so that no request comes back.
    pub(super) calls: &'static [usize],
    pub(super) store: Store,
    /// Functions that have spans of their own.
    pub(super) functions: [&'static str; 3],
}

/// The database or cache of a service.
pub(super) struct Store {
    pub(super) system: &'static str,
    pub(super) namespace: &'static str,
    pub(super) host: &'static str,
    pub(super) port: u64,
    /// Its requests: operation, collection, and the text of the query.
    pub(super) queries: [(&'static str, &'static str, &'static str); 4],
}

impl Store {
    /// Its name in a graph of services.
    pub(super) fn node(&self) -> String {
        format!("{}/{}", self.system, self.namespace)
    }
}

const fn postgres(namespace: &'static str, host: &'static str, queries: Queries) -> Store {
    Store { system: "postgresql", namespace, host, port: 5432, queries }
}

type Queries = [(&'static str, &'static str, &'static str); 4];

const SESSIONS: Queries = [
    ("GET", "session", "GET session:?"),
    ("SETEX", "session", "SETEX session:? ? ?"),
    ("HGETALL", "profile", "HGETALL profile:?"),
    ("INCR", "rate", "INCR rate:?:?"),
];
const ORDERS: Queries = [
    (
        "SELECT",
        "orders",
        "SELECT id, state, total FROM orders WHERE customer_id = $1 ORDER BY created_at DESC LIMIT 20",
    ),
    ("INSERT", "orders", "INSERT INTO orders (id, customer_id, state, total) VALUES ($1, $2, $3, $4)"),
    ("UPDATE", "orders", "UPDATE orders SET state = $2, updated_at = now() WHERE id = $1"),
    ("SELECT", "order_lines", "SELECT article_id, count, price FROM order_lines WHERE order_id = $1"),
];
const ARTICLES: Queries = [
    ("SELECT", "articles", "SELECT * FROM articles WHERE id = ANY($1)"),
    ("SELECT", "categories", "SELECT id, parent_id, title FROM categories WHERE shop_id = $1"),
    (
        "SELECT",
        "prices",
        "SELECT article_id, amount, currency FROM prices WHERE article_id = ANY($1) AND valid @> now()",
    ),
    ("UPDATE", "stock", "UPDATE stock SET reserved = reserved + $2 WHERE article_id = $1 AND free >= $2"),
];
const PAYMENTS: Queries = [
    ("INSERT", "payments", "INSERT INTO payments (id, order_id, provider, amount) VALUES ($1, $2, $3, $4)"),
    ("SELECT", "payments", "SELECT state, provider, amount FROM payments WHERE order_id = $1 FOR UPDATE"),
    ("UPDATE", "payments", "UPDATE payments SET state = $2 WHERE id = $1"),
    ("SELECT", "limits", "SELECT daily, monthly FROM limits WHERE customer_id = $1"),
];
const DOCUMENTS: Queries = [
    ("find", "reviews", "{\"find\":\"reviews\",\"filter\":{\"article\":\"?\"},\"limit\":50}"),
    (
        "aggregate",
        "views",
        "{\"aggregate\":\"views\",\"pipeline\":[{\"$match\":{\"user\":\"?\"}},{\"$group\":{\"_id\":\"$article\"}}]}",
    ),
    ("insert", "views", "{\"insert\":\"views\",\"documents\":[\"?\"]}"),
    ("find", "profiles", "{\"find\":\"profiles\",\"filter\":{\"user\":\"?\"},\"limit\":1}"),
];

/// All services. The first takes the requests of customers.
pub(super) const SERVICES: [Service; 12] = [
    Service {
        name: "gateway",
        namespace: "edge",
        language: "go",
        routes: &[
            ("GET", "/"),
            ("GET", "/articles/{id}"),
            ("GET", "/search"),
            ("POST", "/cart/items"),
            ("POST", "/checkout"),
            ("GET", "/orders"),
        ],
        calls: &[1, 2, 3, 4, 5],
        store: Store { system: "redis", namespace: "0", host: "sessions-0.cache", port: 6379, queries: SESSIONS },
        functions: ["proxy.authorize", "proxy.route", "proxy.compress"],
    },
    Service {
        name: "storefront",
        namespace: "shop",
        language: "nodejs",
        routes: &[("GET", "/pages/{name}"), ("GET", "/articles/{id}"), ("GET", "/orders")],
        calls: &[5, 6, 7, 11],
        store: Store { system: "redis", namespace: "1", host: "pages-0.cache", port: 6379, queries: SESSIONS },
        functions: ["renderPage", "loadFragments", "translate"],
    },
    Service {
        name: "checkout",
        namespace: "shop",
        language: "java",
        routes: &[("POST", "/api/v2/checkouts"), ("POST", "/api/v2/checkouts/{id}/confirm")],
        calls: &[3, 4, 8, 9, 10],
        store: postgres("orders", "orders-primary.db", ORDERS),
        functions: ["CheckoutFlow.validate", "CheckoutFlow.place", "TaxRules.apply"],
    },
    Service {
        name: "cart",
        namespace: "shop",
        language: "java",
        routes: &[
            ("GET", "/api/v1/carts/{id}"),
            ("POST", "/api/v1/carts/{id}/items"),
            ("DELETE", "/api/v1/carts/{id}"),
        ],
        calls: &[5, 6],
        store: Store { system: "redis", namespace: "2", host: "carts-0.cache", port: 6379, queries: SESSIONS },
        functions: ["CartService.merge", "CartService.total", "Vouchers.check"],
    },
    Service {
        name: "identity",
        namespace: "platform",
        language: "go",
        routes: &[("POST", "/v1/token"), ("GET", "/v1/users/{id}")],
        calls: &[],
        store: postgres("users", "users-primary.db", PAYMENTS),
        functions: ["token.verify", "token.sign", "users.load"],
    },
    Service {
        name: "catalog",
        namespace: "shop",
        language: "java",
        routes: &[("GET", "/api/v1/articles/{id}"), ("POST", "/api/v1/articles/batch"), ("GET", "/api/v1/categories")],
        calls: &[6, 7],
        store: postgres("catalog", "catalog-replica-1.db", ARTICLES),
        functions: ["ArticleMapper.toView", "ArticleCache.load", "Categories.tree"],
    },
    Service {
        name: "pricing",
        namespace: "shop",
        language: "python",
        routes: &[("POST", "/prices"), ("GET", "/campaigns")],
        calls: &[],
        store: postgres("prices", "prices-primary.db", ARTICLES),
        functions: ["rules.match", "rules.apply", "currency.convert"],
    },
    Service {
        name: "inventory",
        namespace: "logistics",
        language: "dotnet",
        routes: &[("GET", "/stock/{id}"), ("POST", "/reservations")],
        calls: &[],
        store: postgres("stock", "stock-primary.db", ARTICLES),
        functions: ["Stock.Reserve", "Stock.Read", "Warehouses.Nearest"],
    },
    Service {
        name: "payments",
        namespace: "finance",
        language: "java",
        routes: &[("POST", "/payments"), ("POST", "/payments/{id}/capture")],
        calls: &[9],
        store: postgres("payments", "payments-primary.db", PAYMENTS),
        functions: ["Provider.authorize", "Provider.capture", "Limits.check"],
    },
    Service {
        name: "fraud",
        namespace: "finance",
        language: "python",
        routes: &[("POST", "/score")],
        calls: &[],
        store: Store { system: "mongodb", namespace: "fraud", host: "fraud-0.mongo", port: 27017, queries: DOCUMENTS },
        functions: ["features.build", "model.score", "rules.decide"],
    },
    Service {
        name: "shipping",
        namespace: "logistics",
        language: "go",
        routes: &[("POST", "/shipments"), ("GET", "/rates")],
        calls: &[],
        store: postgres("shipments", "shipments-primary.db", ORDERS),
        functions: ["rates.compute", "labels.print", "routes.plan"],
    },
    Service {
        name: "recommend",
        namespace: "shop",
        language: "python",
        routes: &[("GET", "/similar/{id}"), ("GET", "/for-you")],
        calls: &[],
        store: Store { system: "mongodb", namespace: "views", host: "views-0.mongo", port: 27017, queries: DOCUMENTS },
        functions: ["candidates.load", "model.rank", "filters.apply"],
    },
];
