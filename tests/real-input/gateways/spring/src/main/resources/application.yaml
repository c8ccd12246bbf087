spring:
  application.name: gateway
  cloud.gateway.server.webflux:
    httpclient.response-timeout: 20s
    routes:
    - id: orders
      uri: ${ORDERS_URL}
      predicates: [Path=/orders/**]
    - id: stock
      uri: ${STOCK_URL}
      predicates: [Path=/stock/**]
    - id: search
      uri: ${SEARCH_URL}
      predicates: [Path=/search/**]
    - id: catalog
      uri: ${CATALOG_URL}
      predicates: [Path=/catalog/**]
      filters:
      - name: RequestRateLimiter
        args: { redis-rate-limiter.replenishRate: 3, redis-rate-limiter.burstCapacity: 6 }
    - id: payments
      uri: ${PAYMENTS_URL}
      predicates: [Path=/payments/**]
      filters:
      - name: CircuitBreaker
        args: { name: billing, fallbackUri: "forward:/fallback", statusCodes: "500" }
    - id: reviews
      uri: ${REVIEWS_URL}
      predicates: [Path=/reviews/**]
resilience4j:
  circuitbreaker.configs.default:
    sliding-window-size: 5
    minimum-number-of-calls: 5
    wait-duration-in-open-state: 15s
    permitted-number-of-calls-in-half-open-state: 1
  timelimiter.configs.default.timeout-duration: 20s
management.tracing.sampling.probability: 1.0
