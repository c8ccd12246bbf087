//! The test suites: what each runs, what it needs, and how long it may take.
//!
//! A test is in the suite NAME when its path has a module `suite_NAME`, and in `default` when it has none. A test of
//! a named suite also has `#[ignore = "suite NAME"]`, so that plain `cargo test` leaves it out. The files that a
//! suite depends on are not listed here: [`crate::inputs`] derives them from the crate graph and from the tests' sources.
//!
//! Start at [`SUITES`].

mod marks;
mod needs;

use std::collections::BTreeSet;
use std::time::Duration;

use crate::failure::Failure;
use crate::profile::{self, Profile, dev_features};
use crate::ready::{LABELLED_INCIDENTS, Need, PROMQL_SCRIPTS};
use crate::{book, fuzzing, lint, page, release, stage, tidy};
use needs::*;

/// A test belongs to the suite NAME when its path has a module `suite_NAME`.
pub(crate) const SUITE_PREFIX: &str = "suite_";
/// The suite that runs when none is named.
pub(crate) const DEFAULT: &str = "default";
/// The suite that runs the optimised tests of the crates that write to disk.
pub(crate) const PROOFS: &str = "proofs";
/// The suite that runs the optimised tests of the other crates.
pub(crate) const PROPERTIES: &str = "properties";
/// The crates whose costly cases belong to [`PROOFS`]. Those of any other crate belong to [`PROPERTIES`].
pub(crate) const DURABLE_CRATES: &[&str] =
    &["wal", "engine", "record-store", "metric-store", "pipeline", "collector", "cache-engine", "queue-engine"];

/// A named group of tests and checks.
pub(crate) struct Suite {
    pub(crate) name: &'static str,
    pub(crate) summary: &'static str,
    pub(crate) tier: Tier,
    /// The time that its short form may take on two idle cores, after the builds.
    pub(crate) budget: Duration,
    /// The time that its needs take to install on a new machine, and its optimised test programs to compile.
    pub(crate) installation: Duration,
    pub(crate) load: Load,
    /// The crates that it is about. A change close to them in the crate graph calls for this suite before others.
    pub(crate) subjects: &'static [&'static str],
    pub(crate) needs: &'static [Need],
    pub(crate) steps: &'static [Step],
}

/// Which commands choose a suite that is not named.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tier {
    /// `durability`, `--all` and `nightly`.
    Durability,
    /// `--all` and `nightly`.
    All,
    /// Only `nightly`.
    Nightly,
}

/// How much of the processor a suite uses. Suites run side by side while their loads fit the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Load {
    /// Its tests mostly wait, and use up to half a core.
    HalfCore,
    OneCore,
    /// It keeps every core busy, or measures time. No other suite runs beside it.
    Machine,
}

/// The short or the long form of random series. Tests read it from the variable `OUTRIGGER_SOAK`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Short,
    Long,
}

/// One part of a suite.
pub(crate) enum Step {
    /// A named check of the whole repository, which counts as one test.
    Check(&'static str, fn() -> Result<(), Failure>),
    /// A named check that depends only on the release binary and its sources.
    ProductCheck(&'static str, fn() -> Result<(), Failure>),
    Tests(Selection),
}

/// Which tests to run, and how.
#[derive(Debug, Clone, Copy, Hash)]
pub(crate) struct Selection {
    pub(crate) programs: Programs,
    /// The build of `outrigger` that the tests start; `None` when they start none.
    pub(crate) binary: Option<Profile>,
    pub(crate) parallelism: Parallelism,
    /// Whether the tests that are in no named suite run too.
    pub(crate) has_default_tests: bool,
}

/// The test programs that hold the tests of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Programs {
    /// The program of the end-to-end tests, from the dev build.
    EndToEnd,
    /// Every test program of the dev build.
    All,
    /// The unit tests of the release build, for the crates that have tests of this suite.
    Optimised,
}

/// How many tests of a step run at once.
#[derive(Debug, Clone, Copy, Hash)]
pub(crate) enum Parallelism {
    Fixed(usize),
    /// One for each core, and this many more for the tests that wait.
    CoresPlus(usize),
}

/// The end-to-end tests, against the binary of `cargo run --release`.
const E2E: Selection = Selection {
    programs: Programs::EndToEnd,
    binary: Some(Profile::Release),
    parallelism: Parallelism::CoresPlus(2),
    has_default_tests: false,
};
/// The end-to-end tests against the binary of the dev build, which is the one with Kafka.
const E2E_WITH_DEV_BINARY: Selection = Selection { binary: Some(Profile::Dev), ..E2E };
const UNITS: Selection = Selection { programs: Programs::All, binary: None, ..E2E };
const OPTIMISED_UNITS: Selection = Selection { programs: Programs::Optimised, ..UNITS };
/// In an optimised build, the default tests try all their random cases.
const UNITS_WITH_ALL_CASES: Selection = Selection { has_default_tests: true, ..OPTIMISED_UNITS };

/// The values that most suites share.
const USUAL: Suite = Suite {
    name: "",
    summary: "",
    tier: Tier::All,
    budget: Duration::ZERO,
    installation: Duration::ZERO,
    load: Load::Machine,
    subjects: &[],
    needs: &[],
    steps: &[Step::Tests(E2E)],
};

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

const fn at_once(count: usize, selection: Selection) -> Step {
    Step::Tests(Selection { parallelism: Parallelism::Fixed(count), ..selection })
}

/// All suites, in the order in which they start: durability first, and the suites that can overlap last.
pub(crate) const SUITES: &[Suite] = &[
    Suite {
        name: PROOFS,
        summary: "crash proofs, and the long tests of the crates that write to disk",
        tier: Tier::Durability,
        budget: seconds(260),
        subjects: DURABLE_CRATES,
        steps: &[Step::Tests(UNITS_WITH_ALL_CASES), Step::Tests(E2E)],
        ..USUAL
    },
    Suite {
        name: "faults",
        summary: "system calls that fail, and data of earlier versions",
        tier: Tier::Durability,
        budget: seconds(60),
        installation: seconds(20),
        load: Load::OneCore,
        subjects: &["wal", "engine"],
        needs: &[PTRACE, CURL, STRACE, FAKETIME, REDIS, IP],
        ..USUAL
    },
    Suite {
        name: "power-cut",
        summary: "power cuts and full disks, on loop devices",
        tier: Tier::Durability,
        budget: seconds(30),
        installation: seconds(10),
        load: Load::OneCore,
        subjects: &["wal", "engine"],
        needs: &[LOOP_DEVICES, STRACE, XFS, EXT4],
        ..USUAL
    },
    Suite {
        name: "lint",
        summary: "strict tsc, and Biome, Ruff, mypy and ShellCheck on the files that are not exempt",
        budget: seconds(45),
        installation: seconds(60),
        load: Load::OneCore,
        needs: &[MICROMAMBA, GIT, Need::Node, WEB_PACKAGES, LINTERS],
        steps: &[
            Step::Check("tsc", page::check_types),
            Step::Check("Biome", || lint::check(&lint::BIOME)),
            Step::Check("Ruff", || lint::check(&lint::RUFF)),
            Step::Check("mypy", || lint::check(&lint::MYPY)),
            Step::Check("ShellCheck", || lint::check(&lint::SHELLCHECK)),
            Step::Check("exempt files", lint::check_exempt_files),
            Step::Check("lock file of tests/fuzz", fuzzing::check_lock_file),
        ],
        ..USUAL
    },
    Suite {
        name: DEFAULT,
        summary: "format, tidy, unit tests, short crash proofs, and end-to-end tests that need only our binary",
        budget: seconds(270),
        steps: &[
            Step::Check("format", format),
            Step::Check("tidy", tidy::run),
            Step::Check("marks of suites", marks::check),
            Step::Tests(Selection {
                programs: Programs::All,
                binary: Some(Profile::Dev),
                parallelism: Parallelism::CoresPlus(4),
                has_default_tests: true,
            }),
        ],
        ..USUAL
    },
    Suite {
        name: "clippy",
        summary: "lints of code and tests",
        budget: seconds(270),
        steps: &[Step::Check("clippy", clippy)],
        ..USUAL
    },
    Suite {
        name: PROPERTIES,
        summary: "long tests of codecs, queries and findings, and their property tests with all cases",
        budget: seconds(220),
        installation: seconds(420),
        subjects: &["codecs", "mask", "text-index", "filter", "executor", "insights", "findings", "gate", "names"],
        steps: &[Step::Tests(UNITS_WITH_ALL_CASES), Step::Tests(E2E)],
        ..USUAL
    },
    Suite {
        name: "limits",
        summary: "limits on time, memory and stack; one test at a time",
        budget: seconds(260),
        installation: seconds(300),
        subjects: &["service", "allocator", "receivers", "scheduler", "names", "cache-proxy"],
        needs: &[LINUX, PYTHON, REDIS],
        steps: &[at_once(1, OPTIMISED_UNITS), at_once(1, E2E)],
        ..USUAL
    },
    Suite {
        name: "clickhouse",
        summary: "collectors on ClickHouse: equal results on three shards, kills and cuts, shared alerts, deletes, and a move",
        budget: seconds(380),
        installation: seconds(30),
        subjects: &["clickhouse-store", "clickhouse-writer", "executor", "collector"],
        needs: &[
            LINUX,
            Need::Node,
            PYTHON,
            NGINX,
            CHROMIUM,
            WEB_PACKAGES,
            CLICKHOUSE,
            Need::Data(PROMQL_SCRIPTS),
            Need::Data(LABELLED_INCIDENTS),
        ],
        steps: &[at_once(3, E2E)],
        ..USUAL
    },
    Suite {
        name: "brokers",
        summary: "RabbitMQ and Kafka as backends: the contract, replicas, outages, native, generated and SQS clients",
        budget: seconds(280),
        installation: seconds(360),
        subjects: &["queue-bridge", "queue-broker", "queue-kafka", "queue-rabbitmq"],
        needs: &[
            LINUX,
            MICROMAMBA,
            Need::Node,
            PYTHON,
            CURL,
            OPENSSL,
            JAVA,
            MAVEN,
            Need::KafkaClient(LIBRDKAFKA),
            RABBITMQ,
            KAFKA,
            NATIVE_CLIENTS,
            SQS_CLIENTS,
            REDIS,
            SHOP,
        ],
        steps: &[at_once(3, E2E_WITH_DEV_BINARY)],
        ..USUAL
    },
    Suite {
        name: "failover",
        summary: "random faults of replicas, consumers and brokers, on three nodes of RabbitMQ and of Kafka",
        budget: seconds(120),
        installation: seconds(120),
        subjects: &["queue-broker", "queue-kafka", "queue-rabbitmq"],
        needs: &[
            LINUX,
            MICROMAMBA,
            Need::Node,
            PYTHON,
            JAVA,
            MAVEN,
            Need::KafkaClient(LIBRDKAFKA),
            RABBITMQ,
            KAFKA,
            NATIVE_CLIENTS,
            REAL_SENDERS,
        ],
        steps: &[at_once(2, E2E_WITH_DEV_BINARY)],
        ..USUAL
    },
    Suite {
        name: "browser",
        summary: "the web UI: unit tests, the committed build, and Chromium",
        budget: seconds(525),
        installation: seconds(90),
        subjects: &["ui", "api", "sign-in"],
        needs: &[Need::Node, CHROMIUM, KOREAN_FONTS, NGINX, WEB_PACKAGES],
        steps: &[Step::ProductCheck("web UI", page::check), Step::Tests(E2E)],
        ..USUAL
    },
    Suite {
        name: "sdks",
        summary: "real SDKs, Envoy, MCP clients, DuckDB, and examples/shop",
        budget: seconds(90),
        installation: seconds(150),
        subjects: &["receivers", "log-parser", "codecs", "mask", "mcp"],
        needs: &[LINUX, Need::Node, PYTHON, CURL, OPENSSL, JAVA, MAVEN, REAL_SENDERS, MCP_CLIENTS, SHOP],
        ..USUAL
    },
    Suite {
        name: "redis",
        summary: "the cache-proxy with Redis, Valkey, real clients and job queues",
        budget: seconds(140),
        installation: seconds(90),
        subjects: &["cache-proxy", "cache-engine", "cache-scripts", "resp"],
        needs: &[MICROMAMBA, Need::Node, PYTHON, OPENSSL, SIDEKIQ, REDIS, CACHE_CLIENTS],
        ..USUAL
    },
    Suite {
        name: "outages",
        summary: "findings, notifications and the web UI for overlapping faults in Django, Celery, PostgreSQL and Express",
        budget: seconds(190),
        installation: seconds(120),
        subjects: &["insights", "findings", "alerts"],
        needs: &[LINUX, Need::Node, PYTHON, POSTGRESQL, LIBRARY, CHROMIUM, KOREAN_FONTS, WEB_PACKAGES],
        ..USUAL
    },
    Suite {
        name: "spring",
        summary: "notifications for shuffled, overlapping faults in Spring Boot and Go services behind nginx",
        // It mostly waits, beside all the following suites.
        budget: seconds(460),
        installation: seconds(180),
        load: Load::HalfCore,
        subjects: &["insights", "findings", "alerts"],
        needs: &[LINUX, MICROMAMBA, PYTHON, JAVA, MAVEN, POSTGRESQL, NGINX, SPRING],
        ..USUAL
    },
    Suite {
        name: "infrastructure",
        summary: "faults of nodes and workloads, as the chart's agents and Prometheus' exporters report them from a real API server",
        budget: seconds(400),
        // Nearly all of it is the build of the agents.
        installation: seconds(420),
        load: Load::HalfCore,
        subjects: &["infrastructure", "discovery", "findings"],
        needs: &[
            LINUX,
            NAMESPACES,
            LOOP_DEVICES,
            MICROMAMBA,
            PYTHON,
            YAML,
            OPENSSL,
            IP,
            EXT4,
            NODE_EXPORTER,
            HELM,
            API_SERVER,
            CLUSTER_AGENTS,
        ],
        ..USUAL
    },
    Suite {
        name: "incidents",
        summary: "the accuracy of findings on 46 published faults, and their false alarms",
        budget: seconds(190),
        load: Load::OneCore,
        subjects: &["insights", "findings"],
        needs: &[PYTHON, Need::Data(LABELLED_INCIDENTS)],
        ..USUAL
    },
    Suite {
        name: "network",
        summary: "several machines in network namespaces: the guides' scenarios, and cut links to a bucket",
        budget: seconds(90),
        installation: seconds(10),
        load: Load::HalfCore,
        subjects: &["bucket", "replication", "forwarder"],
        needs: &[NAMESPACES, PYTHON, CURL, OPENSSL, REDIS, FAKETIME, IP, Need::InLongForm(&[OBJECT_STORES])],
        ..USUAL
    },
    Suite {
        name: "prometheus",
        summary: "Prometheus, promtool, Alertmanager, and Grafana's dashboards",
        budget: seconds(45),
        installation: seconds(90),
        load: Load::HalfCore,
        subjects: &["alerts", "rules", "live-series", "grafana-apis"],
        needs: &[LINUX, Need::Node, PYTHON, PROMETHEUS, ALERTMANAGER, REAL_SENDERS],
        ..USUAL
    },
    Suite {
        name: "discovery",
        summary: "scrape targets from a real API server, DNS and HTTP, beside those of Prometheus; outages and shards",
        budget: seconds(70),
        // Nearly all of it is the build of Prometheus.
        installation: seconds(300),
        load: Load::HalfCore,
        subjects: &["discovery", "scraper"],
        needs: &[
            LINUX,
            NAMESPACES,
            MICROMAMBA,
            PYTHON,
            YAML,
            OPENSSL,
            IP,
            DNSMASQ,
            TINYPROXY,
            API_SERVER,
            PROMETHEUS_3,
        ],
        ..USUAL
    },
    Suite {
        name: "docs",
        summary: "the documentation site, its links, and the commands of the README and the guides",
        budget: seconds(75),
        installation: seconds(30),
        load: Load::OneCore,
        subjects: &["outrigger"],
        needs: &[LINUX, MICROMAMBA, CURL, OPENSSL, REDIS, IP, BOOK],
        steps: &[Step::Check("site", book::build), Step::Tests(E2E)],
        ..USUAL
    },
    Suite {
        name: "shippers",
        summary: "rsyslog, syslog-ng, nginx, HAProxy, exporters, and clients of Loki, Elasticsearch and Zipkin",
        budget: seconds(30),
        installation: seconds(90),
        load: Load::OneCore,
        subjects: &["receivers", "scraper", "log-parser", "codecs", "mask"],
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
        ..USUAL
    },
    Suite {
        name: "kubernetes",
        summary: "the manifests and the chart, against their schemas and a real API server",
        budget: seconds(60),
        installation: seconds(100),
        load: Load::OneCore,
        needs: &[LINUX, MICROMAMBA, Need::Node, PYTHON, YAML, HELM, REAL_SENDERS, API_SERVER],
        ..USUAL
    },
    Suite {
        name: "bucket",
        summary: "a collector on a simulated S3 bucket",
        budget: seconds(60),
        load: Load::HalfCore,
        subjects: &["bucket", "replication"],
        needs: &[Need::InLongForm(&[OBJECT_STORES])],
        ..USUAL
    },
    Suite {
        name: "compose",
        summary: "docker-compose.yml and its configurations; no container is run",
        budget: seconds(60),
        installation: seconds(100),
        load: Load::HalfCore,
        needs: &[MICROMAMBA, Need::Node, PYTHON, YAML, COMPOSE, CACHE_CLIENTS, RABBITMQ, NODE_EXPORTER],
        ..USUAL
    },
    Suite {
        name: "proxy",
        summary: "outgoing requests through tinyproxy",
        budget: seconds(20),
        installation: seconds(10),
        load: Load::HalfCore,
        subjects: &["service", "forwarder"],
        needs: &[LINUX, OPENSSL, TINYPROXY, NSS_WRAPPER],
        ..USUAL
    },
    Suite {
        name: "promql",
        summary: "the 2,214 cases of Prometheus' own test scripts",
        budget: seconds(15),
        load: Load::OneCore,
        subjects: &["promql"],
        needs: &[Need::Data(PROMQL_SCRIPTS)],
        steps: &[Step::Tests(UNITS)],
        ..USUAL
    },
    Suite {
        name: "packaging",
        summary: "the tools of a release and of the benchmarks, the generated manifests, and the workflows",
        budget: seconds(15),
        installation: seconds(50),
        load: Load::HalfCore,
        needs: &[LINUX, MICROMAMBA, GIT, HELM],
        steps: &[Step::Tests(UNITS), Step::Check("unit tests of bench", test_benchmarks)],
        ..USUAL
    },
    Suite {
        name: "log-files",
        summary: "`outrigger send` on the log files of real databases, web servers, and loggers of Java, Python and Go",
        budget: seconds(30),
        installation: seconds(90),
        load: Load::OneCore,
        subjects: &["log-parser", "codecs", "outrigger"],
        needs: &[
            LINUX,
            APT,
            MICROMAMBA,
            PYTHON,
            JAVA,
            MAVEN,
            POSTGRESQL,
            MARIADB,
            MARIADB_CLIENT,
            REDIS,
            NGINX,
            APACHE,
            GUNICORN,
            LOG_WRITERS,
        ],
        steps: &[at_once(2, E2E)],
        ..USUAL
    },
    Suite {
        name: "dependencies",
        summary: "banned crates, licences and sources, with cargo-deny",
        budget: seconds(15),
        installation: seconds(15),
        load: Load::HalfCore,
        needs: &[MICROMAMBA, Need::Tools(release::install_deny, "cargo-deny")],
        steps: &[Step::Check("cargo-deny", release::check_dependencies)],
        ..USUAL
    },
    Suite {
        name: "containers",
        summary: "builds the Dockerfile, and runs the image alone and under Compose; this suite has never been run",
        // An estimate. Nearly all of it is the build of the image.
        budget: seconds(2_400),
        needs: &[DOCKER],
        // The tests need a binary of their own only to make tokens.
        steps: &[Step::Check("image", build_image), Step::Tests(E2E_WITH_DEV_BINARY)],
        ..USUAL
    },
    Suite {
        name: "gateways",
        summary: "counts and notifications for shuffled faults behind Spring Cloud Gateway, Envoy, Traefik, nginx and HAProxy",
        // It does not fit the hour of `--all`.
        tier: Tier::Nightly,
        budget: seconds(460),
        installation: seconds(120),
        load: Load::OneCore,
        subjects: &["codecs", "insights", "findings"],
        needs: &[LINUX, MICROMAMBA, Need::Node, PYTHON, JAVA, MAVEN, NGINX, HAPROXY, REAL_SENDERS, GATEWAYS],
        ..USUAL
    },
    Suite {
        name: "sloth",
        summary: "the ratios and alerts of SLOs, beside those of Sloth's rules on the same traffic",
        // The build of Sloth does not fit the hour of `--all`.
        tier: Tier::Nightly,
        budget: seconds(120),
        installation: seconds(300),
        subjects: &["rules"],
        needs: &[MICROMAMBA, SLOTH],
        steps: &[Step::Tests(UNITS)],
        ..USUAL
    },
    Suite {
        name: "macos",
        summary: "code and tests compile for macOS; nothing is linked or run",
        // It compiles every crate once more.
        tier: Tier::Nightly,
        budget: seconds(420),
        installation: seconds(60),
        needs: &[LINUX, RUSTUP, PYTHON, Need::Tools(release::install_zig, "Zig, and Rust's library for macOS")],
        steps: &[Step::Check("macos", release::check_macos)],
        ..USUAL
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

    /// Its index in [`SUITES`].
    pub(crate) fn position(&self) -> Option<usize> {
        SUITES.iter().position(|suite| suite.name == self.name)
    }

    /// The steps that run tests.
    pub(crate) fn selections(&self) -> impl Iterator<Item = &Selection> {
        self.steps.iter().filter_map(|step| match step {
            Step::Tests(selection) => Some(selection),
            Step::Check(..) | Step::ProductCheck(..) => None,
        })
    }

    /// What the suite needs in this form, without the needs that only group others.
    pub(crate) fn needs_in(&self, form: Form) -> Vec<Need> {
        let mut needs = Vec::new();
        for need in self.needs {
            match *need {
                Need::InLongForm(_) if form == Form::Short => {}
                Need::InLongForm(inner) | Need::KafkaClient(inner) => needs.extend(inner),
                other => needs.push(other),
            }
        }
        needs
    }
}

impl Programs {
    /// Cargo's arguments that name these test programs.
    pub(crate) fn cargo_arguments(self, crates: &BTreeSet<String>) -> Vec<String> {
        let words: &[&str] = match self {
            Programs::EndToEnd => &["--workspace", "--features", dev_features(), "--test", "e2e"],
            Programs::All => &["--workspace", "--features", dev_features(), "--tests"],
            // With `outrigger`, outside crates keep the features of the binary and are not compiled again.
            Programs::Optimised => &["--release", "--tests", "--package=outrigger"],
        };
        let mut arguments: Vec<String> = words.iter().map(ToString::to_string).collect();
        if self == Programs::Optimised {
            arguments.extend(crates.iter().map(|name| format!("--package={name}")));
        }
        arguments
    }

    /// A word for the names of files.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Programs::EndToEnd => "e2e",
            Programs::All => "all",
            Programs::Optimised => "optimised",
        }
    }
}

impl Selection {
    /// The arguments that select these tests, for libtest and nextest alike. With `names`, they select the tests of those
    /// names instead, except those of other suites.
    pub(crate) fn filter(&self, suite: &Suite, names: &[String]) -> Vec<String> {
        if !self.has_default_tests && names.is_empty() {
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
    require_component("clippy", "clippy")?;
    let mut command = stage::cargo(&["clippy", "--locked", "--workspace", "--all-targets", "--keep-going"]);
    command.args(["--features", profile::dev_features()]);
    stage::run(command.args(["--quiet", "--", "--deny", "warnings"]))
}

/// Uses the features of the dev build, so that only `bench` is compiled.
fn test_benchmarks() -> Result<(), Failure> {
    let mut command = stage::cargo(&["test", "--locked", "--workspace", "--bin", "bench"]);
    stage::run(command.args(["--features", profile::dev_features()]))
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
