//! The test suites: what each runs, what it needs, and which changes call for it.
//!
//! A test is in the suite NAME when its path has a module `suite_NAME`, and in `default` when it has none.
//!
//! Start at [`SUITES`].

mod needs;

use crate::failure::Failure;
use crate::ready::{LABELLED_INCIDENTS, Need, PROMQL_SCRIPTS};
use crate::runner::{Profile, SUITE_PREFIX, Selection};
use crate::{book, page, release, stage, tidy};
use needs::*;

/// The suite that runs when none is named.
pub(crate) const DEFAULT: &str = "default";

/// A named group of tests and checks.
pub(crate) struct Suite {
    pub(crate) name: &'static str,
    pub(crate) summary: &'static str,
    /// CI runs the suite when a file changes whose path starts with one of these.
    pub(crate) folders: &'static [&'static str],
    pub(crate) needs: &'static [Need],
    pub(crate) steps: &'static [Step],
}

/// One part of a suite.
pub(crate) enum Step {
    /// A named check, which counts as one test.
    Check(&'static str, fn() -> Result<(), Failure>),
    /// Test programs, and which of their tests run.
    Tests(Selection, Tests),
}

/// Which tests of a program run.
#[derive(Clone, Copy)]
pub(crate) enum Tests {
    /// Those below the suite's module.
    OfSuite,
    /// Those too that are in no named suite. In an optimised build, the default tests try all their random cases.
    DefaultAndOfSuite,
}

/// Every test program, unoptimised.
const ALL_DEV: Selection = Selection {
    programs: &["--workspace", "--tests"],
    profile: Profile::Dev,
    binary: Some(Profile::Dev),
    is_alone: false,
};
/// The end-to-end tests, against the binary of `cargo run --release`.
const E2E: Selection =
    Selection { programs: &["--workspace", "--test", "e2e"], binary: Some(Profile::Release), ..ALL_DEV };
/// The end-to-end tests that start brokers. Brokers that start together keep each other from answering in time.
const E2E_WITH_KAFKA: Selection = Selection { binary: Some(Profile::DevWithKafka), is_alone: true, ..E2E };
/// The optimised unit tests of the crates that have long proofs or limits. With `outrigger`, outside crates keep the features
/// of the release build and are not compiled again.
const OPTIMISED_UNITS: Selection = Selection {
    programs: &[
        "--lib",
        "-poutrigger",
        "-pwal",
        "-pservice",
        "-ptext-index",
        "-pengine",
        "-pcodecs",
        "-pscraper",
        "-ppromql",
        "-precord-store",
        "-pmetric-store",
        "-pfilter",
        "-pexecutor",
        "-pinsights",
        "-pcollector",
        "-pcache-scripts",
        "-pqueue-engine",
    ],
    profile: Profile::Release,
    binary: None,
    is_alone: false,
};

/// All suites, in the order in which they run.
pub(crate) const SUITES: &[Suite] = &[
    Suite {
        name: DEFAULT,
        summary: "format, tidy, unit tests, short crash proofs, and end-to-end tests that need only our binary",
        folders: &[],
        needs: &[],
        steps: &[
            Step::Check("format", format),
            Step::Check("tidy", tidy::run),
            Step::Tests(ALL_DEV, Tests::DefaultAndOfSuite),
        ],
    },
    Suite {
        name: "clippy",
        summary: "lints of code and tests",
        folders: &[],
        needs: &[],
        steps: &[Step::Check("clippy", clippy)],
    },
    Suite {
        name: "dependencies",
        summary: "banned crates, licences and sources, with cargo-deny",
        folders: &["Cargo.lock", "deny.toml"],
        needs: &[MICROMAMBA, Need::Tools(release::install_deny, "cargo-deny")],
        steps: &[Step::Check("cargo-deny", release::check_dependencies)],
    },
    Suite {
        name: "macos",
        summary: "code and tests compile for macOS; nothing is linked or run",
        folders: &["base/service/src/platform", "base/basics/src/os_disk"],
        needs: &[LINUX, RUSTUP, PYTHON, Need::Tools(release::install_zig, "Zig, and Rust's library for macOS")],
        steps: &[Step::Check("macos", release::check_macos)],
    },
    Suite {
        name: "promql",
        summary: "the 2,214 cases of Prometheus' own test scripts",
        folders: &["collector/query/promql/", "docs/reference/promql.md"],
        needs: &[Need::Data(PROMQL_SCRIPTS)],
        steps: &[Step::Tests(
            Selection { programs: &["-p", "promql", "--features", "suites"], binary: None, ..ALL_DEV },
            Tests::OfSuite,
        )],
    },
    Suite {
        name: "packaging",
        summary: "the tools of a release, the generated manifests, and the workflows",
        folders: &["packaging/", "kubernetes/", ".github/", "xtask/src/release"],
        needs: &[LINUX, MICROMAMBA, GIT, HELM],
        steps: &[Step::Tests(
            Selection { programs: &["-p", "xtask", "--features", "suites"], binary: None, ..ALL_DEV },
            Tests::OfSuite,
        )],
    },
    Suite {
        name: "redis",
        summary: "the cache-proxy with Redis, Valkey, real clients and job queues",
        folders: &["cache-proxy/", "tests/e2e/cache", "tests/real-input/cache/"],
        needs: &[MICROMAMBA, Need::Node, PYTHON, OPENSSL, SIDEKIQ, REDIS, CACHE_CLIENTS],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "clickhouse",
        summary: "collectors on ClickHouse: equal results on three shards, kills and cuts, shared alerts, deletes, and a move",
        folders: &[
            "collector/storage/clickhouse-store/",
            "collector/ingest/clickhouse-writer/",
            "collector/query/executor/src/scan",
            "collector/query/filter/",
            "collector/src/clickhouse",
            "collector/src/share",
            "collector/storage/metric-store/src/external",
            "collector/storage/live-series/src/calls",
            "collector/alerting/alerts/src/runner/lea",
            "tests/e2e/suite_clickhouse",
            "tests/real-input/clickhouse/",
        ],
        needs: &[LINUX, Need::Node, PYTHON, CLICKHOUSE, Need::Data(PROMQL_SCRIPTS), Need::Data(LABELLED_INCIDENTS)],
        // Servers that start together keep each other from answering in time.
        steps: &[Step::Tests(Selection { is_alone: true, ..E2E }, Tests::OfSuite)],
    },
    Suite {
        name: "rabbitmq",
        summary: "the queue-bridge's import from RabbitMQ and export to it",
        folders: &[
            "queue-bridge/queue-rabbitmq/",
            "queue-bridge/src/tests/suite_rabbitmq",
            "tests/real-input/queue/",
            "base/testkit/src/rabbitmq",
        ],
        needs: &[MICROMAMBA, PYTHON, RABBITMQ, QUEUE_CLIENTS],
        // Brokers that start together keep each other from answering in time.
        steps: &[Step::Tests(
            Selection {
                programs: &["--workspace", "--lib", "--features", "queue-bridge/suites"],
                is_alone: true,
                ..ALL_DEV
            },
            Tests::OfSuite,
        )],
    },
    Suite {
        name: "brokers",
        summary: "RabbitMQ and Kafka as backends: the contract, replicas, outages, native and generated clients",
        folders: &["queue-bridge/", "tests/e2e/queue/", "tests/real-input/queue/", "base/testkit/src/kafka"],
        needs: &[
            LINUX,
            MICROMAMBA,
            Need::Node,
            PYTHON,
            CURL,
            OPENSSL,
            JAVA,
            MAVEN,
            MAKE,
            CXX,
            PKG_CONFIG,
            OPENSSL_HEADERS,
            ZLIB_HEADERS,
            QUEUE_CLIENTS,
            KAFKA,
            NATIVE_CLIENTS,
            SHOP,
        ],
        steps: &[Step::Check("clippy", clippy_with_kafka), Step::Tests(E2E_WITH_KAFKA, Tests::OfSuite)],
    },
    Suite {
        name: "sdks",
        summary: "real SDKs, Envoy, MCP clients, DuckDB, and examples/shop",
        folders: &[
            "collector/ingest/receivers/",
            "collector/codecs/",
            "collector/web/mcp/",
            "examples/",
            "tests/real-input/",
            "tests/e2e/encrypted",
            "tests/e2e/outside_readers",
            "tests/e2e/real_input",
            "tests/e2e/shop",
            "tests/e2e/sql_views",
            "collector/storage/record-store/src/sql_view",
        ],
        needs: &[LINUX, Need::Node, PYTHON, CURL, OPENSSL, JAVA, MAVEN, REAL_SENDERS, MCP_CLIENTS, SHOP],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "shippers",
        summary: "rsyslog, syslog-ng, nginx, HAProxy, exporters, and clients of Loki, Elasticsearch and Zipkin",
        folders: &[
            "collector/ingest/receivers/",
            "collector/ingest/scraper/",
            "collector/codecs/",
            "tests/real-input/shippers/",
        ],
        needs: &[
            LINUX,
            APT,
            Need::Node,
            PYTHON,
            OPENSSL,
            JAVA,
            MAVEN,
            PROMETHEUS,
            NODE_EXPORTER,
            NGINX,
            HAPROXY,
            SHIPPERS,
        ],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "incidents",
        summary: "the accuracy of findings on 46 published faults, and their false alarms",
        folders: &["collector/query/insights/src/findings", "tests/real-input/incidents/replay.py"],
        needs: &[PYTHON, Need::Data(LABELLED_INCIDENTS)],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "outages",
        summary: "findings, notifications and the web UI for overlapping faults in Django, Celery, PostgreSQL and Express",
        folders: &["collector/query/insights/src/findings", "tests/real-input/incidents/"],
        needs: &[
            LINUX,
            Need::Node,
            PYTHON,
            POSTGRESQL,
            LIBRARY,
            CHROMIUM,
            KOREAN_FONTS,
            Need::Tools(page::install, "the web UI's npm packages"),
        ],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "prometheus",
        summary: "Prometheus, promtool, Alertmanager, and Grafana's dashboards",
        folders: &[
            "base/go-template/",
            "collector/alerting/",
            "collector/storage/live-series/",
            "collector/web/grafana-apis/src/prometheus",
            "dashboards/",
        ],
        needs: &[LINUX, Need::Node, PYTHON, PROMETHEUS, ALERTMANAGER, REAL_SENDERS],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "compose",
        summary: "docker-compose.yml and its configurations; no container is run",
        folders: &["docker-compose.yml", "docker/", "Dockerfile", ".dockerignore"],
        needs: &[MICROMAMBA, Need::Node, PYTHON, YAML, COMPOSE, RABBITMQ, CACHE_CLIENTS, QUEUE_CLIENTS],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "containers",
        summary: "builds the Dockerfile, and runs the image alone and under Compose; this suite has never been run",
        // CI does not run it until it has passed once.
        folders: &[],
        needs: &[DOCKER],
        steps: &[Step::Check("image", build_image), Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "kubernetes",
        summary: "the manifests and the chart, against their schemas and a real API server",
        folders: &["kubernetes/", "packaging/chart/"],
        needs: &[LINUX, MICROMAMBA, Need::Node, PYTHON, YAML, HELM, REAL_SENDERS, API_SERVER],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "bucket",
        summary: "a collector and a read-only process on a simulated S3 bucket",
        folders: &[
            "collector/scale-out/bucket/",
            "collector/scale-out/replication/",
            "collector/src/bucket",
            "base/testkit/src/s3",
        ],
        needs: &[],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "proxy",
        summary: "outgoing requests through tinyproxy",
        folders: &["base/service/src/http_client", "queue-bridge/src/webhook", "tests/e2e/proxy"],
        needs: &[LINUX, OPENSSL, TINYPROXY, NSS_WRAPPER],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "faults",
        summary: "system calls that fail, and data of earlier versions",
        folders: &["base/wal/", "base/basics/", "tests/formats/", "tests/e2e/syscall_faults"],
        needs: &[PTRACE, CURL, STRACE, FAKETIME, REDIS, IP],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "power-cut",
        summary: "power cuts and full disks, on loop devices",
        folders: &["base/wal/", "base/basics/", "tests/e2e/power_cut", "tests/e2e/disk_full"],
        needs: &[LOOP_DEVICES, STRACE, XFS, EXT4],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "docs",
        summary: "the documentation site, its links, and the commands of the README and the guides",
        folders: &["README", "book.toml", "docs/", "outrigger/src/"],
        needs: &[LINUX, MICROMAMBA, CURL, OPENSSL, REDIS, IP, BOOK],
        steps: &[Step::Check("site", book::build), Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "network",
        summary: "several machines in network namespaces: the guides' scenarios, and cut links to a bucket",
        folders: &["collector/scale-out/bucket/", "collector/scale-out/replication/", "docs/"],
        needs: &[NAMESPACES, PYTHON, CURL, OPENSSL, REDIS, FAKETIME, IP],
        steps: &[Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "browser",
        summary: "the web UI: types, unit tests, the committed build, and Chromium",
        folders: &["collector/web/ui/", "collector/web/api", "collector/web/sign-in/"],
        needs: &[Need::Node, CHROMIUM, KOREAN_FONTS, NGINX, Need::Tools(page::install, "the web UI's npm packages")],
        steps: &[Step::Check("web UI", page::check), Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "proofs",
        summary: "long proofs, and property tests with all their cases",
        folders: &[
            "base/wal/",
            "collector/src/",
            "collector/alerting/alerts/",
            "collector/ingest/maintenance/",
            "collector/storage/text-index/",
            "collector/storage/engine/",
            "collector/codecs/",
            "collector/storage/record-store/",
            "collector/storage/metric-store/",
            "collector/ingest/pipeline/",
            "collector/query/filter/",
            "collector/query/executor/",
            "collector/query/insights/",
            "queue-bridge/queue-engine/",
        ],
        needs: &[],
        steps: &[Step::Tests(OPTIMISED_UNITS, Tests::DefaultAndOfSuite), Step::Tests(E2E, Tests::OfSuite)],
    },
    Suite {
        name: "limits",
        summary: "limits on time, memory and stack; one test at a time",
        folders: &[
            "base/service/",
            "outrigger/allocator/",
            "collector/src/",
            "collector/alerting/alerts/",
            "collector/ingest/maintenance/",
            "collector/codecs/",
            "collector/query/promql/",
            "collector/query/executor/",
            "cache-proxy/src/",
            "cache-proxy/cache-scripts/",
            "outrigger/src/send_command",
            "tests/e2e/neighbours",
        ],
        needs: &[LINUX, MICROMAMBA, PYTHON, REDIS, RABBITMQ, QUEUE_CLIENTS],
        steps: &[
            Step::Tests(Selection { is_alone: true, ..OPTIMISED_UNITS }, Tests::OfSuite),
            Step::Tests(Selection { is_alone: true, ..E2E }, Tests::OfSuite),
        ],
    },
    Suite {
        name: "failover",
        summary: "40 random faults of replicas, consumers and brokers, on three nodes of RabbitMQ and of Kafka",
        folders: &["queue-bridge/queue-broker/", "queue-bridge/queue-kafka/", "queue-bridge/queue-rabbitmq/src/broker"],
        needs: &[
            LINUX,
            MICROMAMBA,
            Need::Node,
            PYTHON,
            JAVA,
            MAVEN,
            MAKE,
            CXX,
            PKG_CONFIG,
            OPENSSL_HEADERS,
            ZLIB_HEADERS,
            QUEUE_CLIENTS,
            KAFKA,
            REAL_SENDERS,
        ],
        steps: &[Step::Tests(E2E_WITH_KAFKA, Tests::OfSuite)],
    },
];

/// Finds a suite by its name.
pub(crate) fn named(name: &str) -> Result<&'static Suite, Failure> {
    SUITES.iter().find(|suite| suite.name == name).ok_or_else(|| {
        let names: Vec<&str> = SUITES.iter().map(|suite| suite.name).collect();
        Failure::Usage(format!("there is no suite `{name}`; choose from {}", names.join(", ")))
    })
}

impl Suite {
    /// The name of the modules that hold its tests.
    pub(crate) fn module(&self) -> String {
        format!("{SUITE_PREFIX}{}", self.name.replace('-', "_"))
    }

    /// Tells whether a changed file calls for this suite: it lies in one of its folders, or holds some of its tests.
    pub(crate) fn is_affected_by(&self, path: &str, text: &str) -> bool {
        self.folders.iter().any(|folder| path.starts_with(folder))
            || (path.ends_with(".rs") && text.contains(&format!("mod {}", self.module())))
    }
}

impl Tests {
    /// The arguments that select these tests, for libtest and nextest alike. With `names`, they select the tests of those
    /// names instead, except those of other suites.
    pub(crate) fn filter(self, suite: &Suite, names: &[String]) -> Vec<String> {
        if matches!(self, Tests::OfSuite) && names.is_empty() {
            return vec![format!("{}::", suite.module())];
        }
        let others = SUITES.iter().filter(|other| other.name != suite.name);
        let skipped = others.flat_map(|other| ["--skip".to_string(), format!("{}::", other.module())]);
        names.iter().cloned().chain(skipped).collect()
    }
}

fn format() -> Result<(), Failure> {
    require_component("fmt", "rustfmt")?;
    stage::run(&mut stage::cargo(&["fmt", "--all", "--check"]))
}

fn clippy() -> Result<(), Failure> {
    clippy_with("suites")
}

/// Apart from the suite `clippy`, because it compiles librdkafka.
fn clippy_with_kafka() -> Result<(), Failure> {
    clippy_with("suites,kafka")
}

fn clippy_with(features: &str) -> Result<(), Failure> {
    require_component("clippy", "clippy")?;
    let mut command = stage::cargo(&["clippy", "--locked", "--workspace", "--all-targets", "--features", features]);
    stage::run(command.args(["--quiet", "--", "--deny", "warnings"]))
}

/// A step of its own, because the build takes longer than a test may.
fn build_image() -> Result<(), Failure> {
    stage::run(&mut stage::program("docker", &["build", "--tag", "outrigger-test", "."]))
}

/// Formatting and lints come with rustup's usual profile, and not with its minimal one.
fn require_component(tool: &str, component: &str) -> Result<(), Failure> {
    if stage::succeeds(&mut stage::cargo(&[tool, "--version"])) {
        return Ok(());
    }
    println!("installing with rustup: {component}");
    stage::run(&mut stage::program("rustup", &["component", "add", component]))
}

#[cfg(test)]
mod tests;
