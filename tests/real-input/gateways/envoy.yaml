node: { id: gateway-1, cluster: gateway }
static_resources:
  listeners:
  - address: { socket_address: { address: 127.0.0.1, port_value: ${gateway} } }
    filter_chains:
    - filters:
      - name: http
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: gateway
          use_remote_address: true
          route_config:
            virtual_hosts:
            - name: shop
              domains: ["*"]
              routes:
              - { name: orders, match: { prefix: /orders }, route: { cluster: orders } }
              - { name: stock, match: { prefix: /stock }, route: { cluster: stock } }
              - { name: search, match: { prefix: /search }, route: { cluster: search } }
              - { name: payments, match: { prefix: /payments }, route: { cluster: payments } }
              - { name: reviews, match: { prefix: /reviews }, route: { cluster: reviews } }
              - name: catalog
                match: { prefix: /catalog }
                route:
                  cluster: catalog
                  rate_limits: [ actions: [ request_headers: { header_name: x-client-id, descriptor_key: client } ] ]
                typed_per_filter_config:
                  limit:
                    "@type": type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit
                    stat_prefix: limit
                    filter_enabled: { default_value: { numerator: 100 } }
                    filter_enforced: { default_value: { numerator: 100 } }
                    token_bucket: { max_tokens: 1000, tokens_per_fill: 1000, fill_interval: 1s }
                    descriptors: [ { entries: [ key: client ], token_bucket: { max_tokens: 6, tokens_per_fill: 3, fill_interval: 1s } } ]
          http_filters:
          - name: limit
            typed_config: { "@type": type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit, stat_prefix: limit }
          - name: router
            typed_config: { "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router }
          tracing:
            random_sampling: { value: ${sampling} }
            custom_tags: [ { tag: http.request.header.x-client-id, request_header: { name: x-client-id } } ]
            provider:
              name: otlp
              typed_config:
                "@type": type.googleapis.com/envoy.config.trace.v3.OpenTelemetryConfig
                service_name: gateway
                grpc_service: { envoy_grpc: { cluster_name: collector }, timeout: 5s }
          access_log:
          - name: file
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.access_loggers.file.v3.FileAccessLog
              path: access.log
              log_format:
                json_format:
                  start_time: "%START_TIME%"
                  method: "%REQ(:METHOD)%"
                  path: "%REQ(X-ENVOY-ORIGINAL-PATH?:PATH)%"
                  response_code: "%RESPONSE_CODE%"
                  response_flags: "%RESPONSE_FLAGS%"
                  duration: "%DURATION%"
                  upstream_service_time: "%RESP(X-ENVOY-UPSTREAM-SERVICE-TIME)%"
                  upstream_cluster: "%UPSTREAM_CLUSTER%"
                  route_name: "%ROUTE_NAME%"
                  downstream_remote_address: "%DOWNSTREAM_REMOTE_ADDRESS%"
                  x-client-id: "%REQ(X-CLIENT-ID)%"
  clusters:
  - name: collector
    load_assignment: { cluster_name: collector, endpoints: [ lb_endpoints: [ endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: ${grpc} } } } ] ] }
    typed_extension_protocol_options:
      envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
        "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
        explicit_http_config: { http2_protocol_options: {} }
  - name: orders
    load_assignment: { cluster_name: orders, endpoints: [ lb_endpoints: [ endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: ${orders} } } } ] ] }
  - name: stock
    load_assignment: { cluster_name: stock, endpoints: [ lb_endpoints: [ endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: ${stock} } } } ] ] }
  - name: search
    load_assignment: { cluster_name: search, endpoints: [ lb_endpoints: [ endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: ${search} } } } ] ] }
  - name: catalog
    load_assignment: { cluster_name: catalog, endpoints: [ lb_endpoints: [ endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: ${catalog} } } } ] ] }
  - name: reviews
    load_assignment: { cluster_name: reviews, endpoints: [ lb_endpoints: [ endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: ${reviews} } } } ] ] }
  - name: payments
    load_assignment: { cluster_name: payments, endpoints: [ lb_endpoints: [ endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: ${payments} } } } ] ] }
    circuit_breakers: { thresholds: [ max_requests: 2 ] }
