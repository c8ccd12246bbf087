//! Everything that a suite may need beyond Rust and a C compiler.

use crate::ready::Need::{self, Machine, Program, Script, System, Tools, Unpacked};
use crate::{lint, page, release};

pub(super) const LINUX: Need = Machine("Linux", "test \"$(uname)\" = Linux");
pub(super) const APT: Need = Machine("apt-get, to unpack Debian's packages", "command -v apt-get");
pub(super) const RUSTUP: Need = Program("rustup (https://rustup.rs)", "command -v rustup");
pub(super) const MICROMAMBA: Need = Program("micromamba (https://mamba.readthedocs.io)", "command -v micromamba");
pub(super) const DOCKER: Need =
    Machine("a Docker engine and `docker compose`", "docker info && docker compose version");
pub(super) const LOOP_DEVICES: Need =
    Machine("root and loop devices", "test \"$(id -u)\" = 0 && test -e /dev/loop-control");
pub(super) const NAMESPACES: Need = Machine("root and network namespaces", "unshare --net true");
pub(super) const PTRACE: Need =
    Machine("Linux with ptrace allowed", "test -d /proc/self && ! grep -qs 3 /proc/sys/kernel/yama/ptrace_scope");

pub(super) const PYTHON: Need =
    Program("Python 3.15 with venv", "python3 -c 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 15))'");
pub(super) const YAML: Need = System("python3-yaml", "/usr/bin/python3 -c 'import yaml'");
pub(super) const CURL: Need = System("curl", "command -v curl");
pub(super) const GIT: Need = System("git", "command -v git");
pub(super) const OPENSSL: Need = System("openssl", "command -v openssl");
pub(super) const JAVA: Need = Program("JDK 25", "javac --release 25 -version");
pub(super) const MAVEN: Need = System("maven", "command -v mvn");
const MAKE: Need = System("make", "command -v make");
const CXX: Need = System("g++", "command -v g++");
const OPENSSL_HEADERS: Need = System("libssl-dev", "test -e /usr/include/openssl/ssl.h");
const ZLIB_HEADERS: Need = System("zlib1g-dev", "test -e /usr/include/zlib.h");
const PKG_CONFIG: Need = System("pkg-config", "command -v pkg-config");
pub(super) const LIBRDKAFKA: &[Need] = &[MAKE, CXX, PKG_CONFIG, OPENSSL_HEADERS, ZLIB_HEADERS];
pub(super) const SIDEKIQ: Need = System("ruby-sidekiq", "command -v sidekiq");
pub(super) const COMPOSE: Need = System("docker-compose", "command -v docker-compose");
pub(super) const CHROMIUM: Need = System("chromium", "command -v chromium");
pub(super) const KOREAN_FONTS: Need = System("fonts-noto-cjk", "test -d /usr/share/fonts/opentype/noto");

pub(super) const REDIS: Need = Unpacked("redis-server", "redis-server --version && redis-cli --version");
pub(super) const PROMETHEUS: Need = Unpacked("prometheus", "command -v prometheus && command -v promtool");
pub(super) const NODE_EXPORTER: Need = Unpacked("prometheus-node-exporter", "command -v prometheus-node-exporter");
pub(super) const POSTGRESQL: Need =
    Unpacked("postgresql", "test -d /usr/lib/postgresql || test -d \"$UNPACKED/usr/lib/postgresql\"");
pub(super) const NGINX: Need = Unpacked("nginx", "nginx -v");
pub(super) const APACHE: Need = Unpacked("apache2-bin", "apache2 -v");
pub(super) const GUNICORN: Need = Unpacked("gunicorn", "command -v gunicorn3");
pub(super) const MARIADB: Need = Unpacked("mariadb-server-core", "mariadbd --version");
pub(super) const MARIADB_CLIENT: Need = Unpacked("mariadb-client-core", "mariadb --version");
pub(super) const HAPROXY: Need = Unpacked("haproxy", "haproxy -v");
pub(super) const ALERTMANAGER: Need = Unpacked("prometheus-alertmanager", "command -v prometheus-alertmanager");
pub(super) const FAKETIME: Need =
    Unpacked("libfaketime", "test -d /usr/lib/*/faketime || test -d \"$UNPACKED\"/usr/lib/*/faketime");
pub(super) const DNSMASQ: Need = Unpacked("dnsmasq-base", "dnsmasq --version");
pub(super) const TINYPROXY: Need = Unpacked("tinyproxy-bin", "command -v tinyproxy");
pub(super) const NSS_WRAPPER: Need = Unpacked(
    "libnss-wrapper",
    "test -e /usr/lib/*/libnss_wrapper.so || test -e \"$UNPACKED\"/usr/lib/*/libnss_wrapper.so",
);
pub(super) const STRACE: Need = Unpacked("strace", "command -v strace");
pub(super) const IP: Need = Unpacked("iproute2", "command -v ip");
pub(super) const XFS: Need = Unpacked("xfsprogs", "command -v mkfs.xfs");
pub(super) const EXT4: Need = Unpacked("e2fsprogs", "command -v mkfs.ext4");

pub(super) const BOOK: Need = Tools(|| release::install_book_tools().map(drop), "mdBook and lychee");
pub(super) const WEB_PACKAGES: Need = Tools(page::install, "the web UI's npm packages");
pub(super) const LINTERS: Need = Tools(lint::install, "Biome, Ruff, mypy and ShellCheck");
pub(super) const HELM: Need = Tools(release::install_checkers, "helm and actionlint");
pub(super) const API_SERVER: Need =
    Script("tests/real-input/kubernetes/prepare.sh", "kube-apiserver, kubectl and etcd");
pub(super) const CLUSTER_AGENTS: Need =
    Script("tests/real-input/kubernetes/prepare-agents.sh", "the OpenTelemetry Collector and kube-state-metrics");
pub(super) const PROMETHEUS_3: Need =
    Script("tests/real-input/discovery/prepare.sh", "Prometheus 3 with discovery for Kubernetes");
pub(super) const SLOTH: Need = Script("tests/real-input/sloth/prepare.sh", "Sloth, and the rules that it generates");
pub(super) const REAL_SENDERS: Need =
    Script("tests/real-input/prepare.sh", "Envoy, SDKs for Python and Node, DuckDB, and schema checkers");
pub(super) const CACHE_CLIENTS: Need =
    Script("tests/real-input/cache/prepare.sh", "Valkey, Redis 8, and clients for Python and Node");
pub(super) const RABBITMQ: Need = Script("tests/real-input/queue/prepare.sh", "RabbitMQ 4");
pub(super) const CLICKHOUSE: Need = Script("tests/real-input/clickhouse/prepare.sh", "ClickHouse");
pub(super) const KAFKA: Need = Script("tests/real-input/queue/kafka/prepare.sh", "Kafka");
pub(super) const NATIVE_CLIENTS: Need = Script(
    "tests/real-input/queue/clients/prepare.sh",
    "Spring Cloud Stream, confluent-kafka, and generators of clients",
);
pub(super) const SHIPPERS: Need =
    Script("tests/real-input/shippers/prepare.sh", "rsyslog, syslog-ng, and clients of Loki, Elasticsearch and Zipkin");
pub(super) const LOG_WRITERS: Need =
    Script("tests/real-input/log-files/prepare.sh", "Tomcat, Spring Boot, Logback, Log4j and zap");
pub(super) const SQS_CLIENTS: Need =
    Script("tests/real-input/queue/sqs/prepare.sh", "Spring Cloud AWS, boto3, sqs-consumer, and AWS's SDK for Go");
pub(super) const LIBRARY: Need = Script("tests/real-input/incidents/prepare.sh", "Django, Celery and Express");
pub(super) const SPRING: Need = Script("tests/real-input/spring/prepare.sh", "Spring Boot, the Java agent, and Go");
pub(super) const GATEWAYS: Need = Script("tests/real-input/gateways/prepare.sh", "Spring Cloud Gateway and Traefik");
pub(super) const MCP_CLIENTS: Need = Script("tests/real-input/mcp/prepare.sh", "the official MCP clients");
pub(super) const SHOP: Need = Script("examples/shop/prepare.sh", "the packages of examples/shop");
pub(super) const OBJECT_STORES: Need = Script("tests/real-input/stores/prepare.sh", "MinIO and SeaweedFS");
