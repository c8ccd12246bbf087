# Collector, cache-proxy and queue-bridge, each in a container, Valkey behind the cache-proxy, RabbitMQ behind the queue-bridge, and
# Grafana with dashboards for all of them and for the fleet. Everything they need is in this folder, and in the tokens that one command
# makes: one for each role.
#
#     outrigger token init secrets --add-to secrets/hashes/tokens.yaml
#     docker compose up --build
#
# That builds the image from source. With the image of a release, run these instead of the last line:
#
#     skopeo copy oci-archive:outrigger-0.1.0.oci.tar docker-daemon:outrigger:latest
#     docker compose up --no-build
#
# To run the queue-bridge on Kafka, set these before any `docker compose` command. RabbitMQ then starts too, but is not used.
#
#     export COMPOSE_PROFILES=kafka QUEUE_BACKEND_URL=kafka://kafka:9092
#
# To store telemetry in ClickHouse, set these. Separate several profiles by commas.
#
#     export COMPOSE_PROFILES=clickhouse CLICKHOUSE_URL=http://clickhouse:8123
#
# To see this Linux machine on the Infrastructure page, set these.
#
#     export COMPOSE_PROFILES=host SCRAPE_FILE=scrape-host.yaml HOST_NAME=$(hostname)
#
# The web UI is at http://127.0.0.1:7070 and asks once for the token in secrets/admin.token. Grafana is at http://127.0.0.1:3000, and its
# dashboards are in the folder Outrigger. Applications present their own token, which can send telemetry and use the cache and the queue:
#
#     export OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318
#     export OTEL_EXPORTER_OTLP_HEADERS="authorization=Bearer%20$(cat secrets/app.token)"
#
# Give agents and proxies secrets/agent.token, which can only send. Only the token of `admin` can delete telemetry or dashboards.
# An edit of secrets/hashes/tokens.yaml, docker/ingestion-rules.yaml, docker/scrape.yaml or docker/dashboards/ takes effect within
# seconds, and one of the other files in docker/ after `docker compose restart`.
# Ports are opened on the loopback of this machine only. Before opening others, read docs/operations/security.md on TLS.
# `cargo xtask test compose` checks this file against the program. `cargo xtask test containers` starts it, but has never been run.
x-logging: &logging
  driver: json-file
  options: { max-size: 10m, max-file: "5" }

# See docs/operations/proxy.md.
x-proxy: &proxy
  HTTPS_PROXY: ${HTTPS_PROXY:-}
  HTTP_PROXY: ${HTTP_PROXY:-}
  ALL_PROXY: ${ALL_PROXY:-}
  NO_PROXY: collector,cache-proxy,queue-bridge,clickhouse,node-exporter,${NO_PROXY:-}

x-outrigger: &outrigger
  image: outrigger
  # The image is built or loaded here. An image of that name in a public registry is not ours.
  pull_policy: never
  restart: unless-stopped
  # The drain on SIGTERM has its own deadline, which is shorter.
  stop_grace_period: 40s
  logging: *logging
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

# Configuration and hashes are mounted as folders. A mount of one file keeps showing the old file after an editor has replaced it.
# Each service takes half of its `mem_limit` as its memory budget.
services:
  collector:
    <<: *outrigger
    build: .
    command: [collector]
    # On its first start with ClickHouse, the collector exits until that answers, and is restarted.
    environment:
      <<: *proxy
      OUTRIGGER_CONFIG: /etc/outrigger/collector.yaml
      CLICKHOUSE_URL: ${CLICKHOUSE_URL:-}
      SCRAPE_FILE: ${SCRAPE_FILE:-scrape.yaml}
    mem_limit: 4g
    ports:
      - "127.0.0.1:4317:4317"
      - "127.0.0.1:4318:4318"
      - "127.0.0.1:7070:7070"
    volumes:
      - outrigger-data:/var/lib/outrigger
      - ./docker:/etc/outrigger:ro
      - ./secrets/hashes:/run/secrets/hashes:ro
    healthcheck:
      test: [CMD, outrigger, ready, --url, "http://127.0.0.1:7070"]
      interval: 10s
      timeout: 5s
      start_period: 30s

  # The alternative to the collector's embedded store. It has no published port and no password.
  clickhouse:
    image: clickhouse/clickhouse-server:26.7
    profiles: [clickhouse]
    restart: unless-stopped
    stop_grace_period: 60s
    mem_limit: 6g
    logging: *logging
    environment:
      # Otherwise the user `default` may connect only from within the container.
      CLICKHOUSE_SKIP_USER_SETUP: 1
    ulimits:
      nofile: 262144
    volumes:
      - clickhouse-data:/var/lib/clickhouse
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: [CMD, clickhouse-client, --query, SELECT 1]
      interval: 10s
      timeout: 5s
      start_period: 60s

  # Measures the CPU, memory and disks of this machine. It can read the files that every user can read, and has no published port.
  node-exporter:
    image: quay.io/prometheus/node-exporter:v1.9.1
    profiles: [host]
    # The network figures would be those of the container.
    command: [--path.rootfs=/host, --no-collector.netdev]
    # The Infrastructure page shows this name.
    hostname: ${HOST_NAME:-docker-host}
    # The list of file systems is that of the machine's first process.
    pid: host
    restart: unless-stopped
    mem_limit: 128m
    logging: *logging
    volumes:
      - /:/host:ro,rslave
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

  # One address for the cache of every service. Its callers' tokens have the scope `cache`.
  # Valkey holds the keys. The volume keeps them if you remove `cache.backend` to use the embedded cache.
  cache-proxy:
    <<: *outrigger
    depends_on: [collector, valkey]
    command: [cache-proxy]
    environment: { OUTRIGGER_CONFIG: /etc/outrigger/cache-proxy.yaml }
    mem_limit: 1g
    ports:
      - "127.0.0.1:6380:6380"
      - "127.0.0.1:7071:7071"
    volumes:
      - cache-data:/var/lib/outrigger
      - ./docker:/etc/outrigger:ro
      - ./secrets/hashes:/run/secrets/hashes:ro
    secrets:
      # Used by the cache-proxy to report to the collector.
      - source: bridge-token
        target: token
    healthcheck:
      test: [CMD, outrigger, ready, --url, "http://127.0.0.1:7071"]
      interval: 10s
      timeout: 5s
      start_period: 30s

  # The keys behind the cache-proxy. Only the proxy may reach it, so it has no published port and no password. It logs each change
  # to its volume, so a stop loses nothing, and a crash at most two seconds. When it is full, it evicts only keys with a TTL and
  # refuses other writes, so it never drops a queued job.
  valkey:
    image: valkey/valkey:9.1
    command: [valkey-server, --protected-mode, "no", --appendonly, "yes", --maxmemory, 256mb, --maxmemory-policy, volatile-lfu]
    restart: unless-stopped
    stop_grace_period: 60s
    mem_limit: 512m
    logging: *logging
    volumes:
      - valkey-data:/data
    user: "999:999"
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: [CMD, valkey-cli, ping]
      interval: 10s
      timeout: 5s

  # One address for the messages of every service. Its callers' tokens have the scope `queue`.
  # The broker holds the messages and the subscriptions, so the queue-bridge needs no volume.
  queue-bridge:
    <<: *outrigger
    # Compose refuses a dependency on `kafka` while that profile is off. The queue-bridge waits for its broker itself.
    depends_on: [collector, rabbitmq]
    command: [queue-bridge]
    environment:
      <<: *proxy
      OUTRIGGER_CONFIG: /etc/outrigger/queue-bridge.yaml
      QUEUE_BACKEND_URL: ${QUEUE_BACKEND_URL:-}
    mem_limit: 1g
    ports:
      - "127.0.0.1:7072:7072"
    tmpfs: ["/var/lib/outrigger/data:uid=10001"]
    volumes:
      - ./docker:/etc/outrigger:ro
      - ./secrets/hashes:/run/secrets/hashes:ro
    secrets:
      # Used by the queue-bridge to report to the collector.
      - source: bridge-token
        target: token
    healthcheck:
      test: [CMD, outrigger, ready, --url, "http://127.0.0.1:7072"]
      interval: 10s
      timeout: 5s
      start_period: 30s

  # The messages behind the queue-bridge. Only the queue-bridge reaches it here. For services that speak AMQP, open port 5672 and give
  # them a user of their own.
  rabbitmq:
    image: rabbitmq:4.2
    # Its files are named after it.
    hostname: rabbitmq
    restart: unless-stopped
    stop_grace_period: 60s
    mem_limit: 1g
    logging: *logging
    volumes:
      - ./docker/rabbitmq.conf:/etc/rabbitmq/conf.d/20-outrigger.conf:ro
      - rabbitmq-data:/var/lib/rabbitmq
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: [CMD, rabbitmq-diagnostics, --quiet, ping]
      interval: 30s
      timeout: 20s
      start_period: 60s

  # The alternative to RabbitMQ: one node that is both broker and controller. It has no published port and no password.
  kafka:
    image: apache/kafka:4.4.0
    profiles: [kafka]
    restart: unless-stopped
    stop_grace_period: 60s
    mem_limit: 1g
    logging: *logging
    environment:
      KAFKA_HEAP_OPTS: -Xms512m -Xmx512m
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://localhost:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@localhost:9093
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      # By default, Kafka's internal topics need three nodes.
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
    volumes:
      - kafka-data:/var/lib/kafka/data
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: [CMD, bash, -c, ": < /dev/tcp/127.0.0.1/9092"]
      interval: 10s
      timeout: 5s
      start_period: 60s

  # Reads logs, metrics and traces from the collector.
  grafana:
    image: grafana/grafana:13.2.3
    depends_on: [collector]
    restart: unless-stopped
    mem_limit: 1g
    logging: *logging
    ports:
      - "127.0.0.1:3000:3000"
    environment:
      # Any user of this machine may view dashboards and run queries, but save nothing. Grafana's user `admin` has the contents of
      # secrets/grafana.token as password.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_USERS_VIEWERS_CAN_EDIT: "true"
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/token
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/outrigger/dashboards/services.json
    volumes:
      - ./dashboards/provisioning:/etc/grafana/provisioning:ro
      - ./dashboards:/etc/outrigger/dashboards:ro
      - grafana-data:/var/lib/grafana
    secrets:
      - source: grafana-token
        target: token
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

volumes:
  outrigger-data:
  clickhouse-data:
  cache-data:
  valkey-data:
  rabbitmq-data:
  kafka-data:
  grafana-data:

secrets:
  bridge-token:
    file: ./secrets/bridge.token
  grafana-token:
    file: ./secrets/grafana.token
