http:
  routers:
    orders: { rule: "PathPrefix(`/orders`)", service: orders }
    stock: { rule: "PathPrefix(`/stock`)", service: stock }
    search: { rule: "PathPrefix(`/search`)", service: search }
    catalog: { rule: "PathPrefix(`/catalog`)", service: catalog, middlewares: [limit] }
    payments: { rule: "PathPrefix(`/payments`)", service: payments, middlewares: [breaker] }
    reviews: { rule: "PathPrefix(`/reviews`)", service: reviews }
  middlewares:
    limit: { rateLimit: { average: 3, burst: 6, sourceCriterion: { requestHeaderName: x-client-id } } }
    breaker: { circuitBreaker: { expression: "ResponseCodeRatio(500, 600, 0, 600) > 0.3", fallbackDuration: 15s, recoveryDuration: 1s } }
  services:
    orders: { loadBalancer: { servers: [url: "http://127.0.0.1:${orders}"] } }
    stock: { loadBalancer: { servers: [url: "http://127.0.0.1:${stock}"] } }
    search: { loadBalancer: { servers: [url: "http://127.0.0.1:${search}"] } }
    catalog: { loadBalancer: { servers: [url: "http://127.0.0.1:${catalog}"] } }
    payments: { loadBalancer: { servers: [url: "http://127.0.0.1:${payments}"] } }
    reviews: { loadBalancer: { servers: [url: "http://127.0.0.1:${reviews}"] } }
