//! `docker-compose.yml` and the files that it hands to its containers: every path, port, name and secret in them fits the others
//! and the program. No container is run.

use crate::endings::start_ready;
use crate::queue::deployment::Replica;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};
use testkit::http_client::{self, HttpConnection};
use testkit::outrigger_process::{ProcessPlan, binary_path};
use testkit::rabbitmq::RabbitMq;
use testkit::{DEADLINE, eventually, reserve_address};
use tests::environment::{repository, require_program, suite_command};
use tests::real_input::ExternalProcess;

/// Reads YAML with Debian's Python and its PyYAML.
pub(crate) fn yaml(text: &str) -> Value {
    yaml_documents(text).remove(0)
}

/// Parses a file with several YAML documents.
pub(crate) fn yaml_documents(text: &str) -> Vec<Value> {
    let script = "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(sys.stdin))))";
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-c", script]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut python = python.spawn().unwrap();
    python.stdin.take().unwrap().write_all(text.as_bytes()).unwrap();
    let output = python.wait_with_output().unwrap();
    assert!(output.status.success(), "PyYAML is missing (run {}), or this is no YAML:\n{text}", suite_command());
    serde_json::from_slice(&output.stdout).unwrap()
}

pub(crate) fn file(path: &str) -> String {
    fs::read_to_string(repository().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

pub(crate) fn texts(value: &Value) -> Vec<&str> {
    value.as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

/// What `docker-compose` makes of the file.
fn compose() -> Value {
    compose_with(&[])
}

/// The same with further arguments, such as a profile.
fn compose_with(arguments: &[&str]) -> Value {
    require_program("docker-compose");
    let mut command = Command::new("docker-compose");
    command.current_dir(repository());
    let output = command.args(["--file", "docker-compose.yml"]).args(arguments).arg("config").output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    yaml(&String::from_utf8_lossy(&output.stdout))
}

/// Every `listen` of a configuration, by its port.
pub(crate) fn listening(config: &Value, ports: &mut BTreeSet<u16>) {
    for (key, value) in config.as_object().into_iter().flatten() {
        if key == "listen"
            && let Some((_, port)) = value.as_str().and_then(|address| address.rsplit_once(':'))
        {
            ports.insert(port.parse().unwrap());
        } else {
            listening(value, ports);
        }
    }
}

/// The ports of each container's services of ours, from the configurations they are started with.
fn ports_of_ours(services: &Value) -> BTreeMap<String, BTreeSet<u16>> {
    let mut all = BTreeMap::new();
    for (name, service) in services.as_object().unwrap() {
        if service["image"] != "outrigger" {
            continue;
        }
        let mut ports = BTreeSet::new();
        listening(&yaml(&service_config(service)), &mut ports);
        all.insert(name.clone(), ports);
    }
    all
}

/// The folders of the repository that a service mounts, each after its path in the container.
fn service_mounts(service: &Value) -> Vec<(&str, &str)> {
    let mounts = texts(&service["volumes"]).into_iter().filter(|volume| volume.starts_with('/'));
    mounts.filter_map(|volume| volume.strip_suffix(":ro")?.split_once(':')).map(|(from, to)| (to, from)).collect()
}

/// The configuration of a service of ours, which must be in a mounted folder.
fn service_config(service: &Value) -> String {
    let (folder, name) = service["environment"]["OUTRIGGER_CONFIG"].as_str().unwrap().rsplit_once('/').unwrap();
    let (_, from) = service_mounts(service).into_iter().find(|(to, _)| *to == folder).unwrap();
    fs::read_to_string(Path::new(from).join(name)).unwrap()
}

/// Runs in `dir` the commands with which docker-compose.yml begins, and returns the token of `admin`.
pub(crate) fn make_secrets(dir: &Path) -> String {
    let text = file("docker-compose.yml");
    let commands = text.lines().filter_map(|line| line.strip_prefix("#     "));
    let script: Vec<&str> = commands.take_while(|line| !line.starts_with("docker ")).collect();
    let script = format!("umask 077\noutrigger() {{ \"$0\" \"$@\"; }}\n{}", script.join("\n"));
    let made = Command::new("sh").args(["-ec", &script]).arg(binary_path()).current_dir(dir).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    fs::read_to_string(dir.join("secrets/admin.token")).unwrap().trim().to_owned()
}

/// Fails unless the program knows these arguments.
pub(crate) fn check_arguments(arguments: &[&str]) {
    let helped = Command::new(binary_path()).args(arguments).arg("--help").output().unwrap();
    assert!(helped.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&helped.stderr));
}

fn secret_path(secret: &Value) -> String {
    format!("/run/secrets/{}", secret["target"].as_str().unwrap())
}

fn all_yaml_below(path: &Path) -> String {
    if path.is_file() {
        return if path.extension().is_some_and(|end| end == "yaml") {
            fs::read_to_string(path).unwrap()
        } else {
            String::new()
        };
    }
    fs::read_dir(path).unwrap().map(|entry| all_yaml_below(&entry.unwrap().path())).collect()
}

mod suite_compose {
    use super::*;

    #[test]
    #[ignore = "suite compose"]
    fn containers_start_the_program_with_configurations_that_it_takes() {
        let dir = tempfile::tempdir().unwrap();
        make_secrets(dir.path());
        let secrets = dir.path().join("secrets");
        let mode = |name: &str| fs::metadata(secrets.join(name)).unwrap().permissions().mode() & 0o777;
        assert_eq!([".", "hashes", "hashes/tokens.yaml", "bridge.token"].map(mode), [0o700, 0o755, 0o644, 0o644]);

        let compose = compose();
        for name in ["collector", "cache-proxy", "queue-bridge"] {
            let service = &compose["services"][name];
            let command = texts(&service["command"]);
            let config = service_config(service).replace("/run/secrets/token", "/run/secrets/bridge.token");
            let config = config.replace("/run/secrets", &secrets.display().to_string());
            let config = config.replace("/var/lib/outrigger", &dir.path().display().to_string());
            let config = config.replace("/etc/outrigger", &repository().join("docker").display().to_string());
            let path = dir.path().join("outrigger.yaml");
            fs::write(&path, config).unwrap();
            let checked = Command::new(binary_path()).args(["check", "--config"]).arg(&path).output().unwrap();
            assert!(checked.status.success(), "{name}: {}", String::from_utf8_lossy(&checked.stderr));
            let helped = Command::new(binary_path()).args([command[0], "--help"]).output().unwrap();
            assert!(helped.status.success(), "{name}: there is no `outrigger {}`", command[0]);
        }
    }

    #[test]
    #[ignore = "suite compose"]
    fn ports_of_containers_are_those_that_the_program_listens_on() {
        let compose = compose();
        let ours = ports_of_ours(&compose["services"]);
        assert_eq!(
            ours.keys().collect::<Vec<_>>(),
            ["cache-proxy", "collector", "queue-bridge"],
            "of the image `outrigger`"
        );
        assert!(compose["services"]["collector"]["build"].is_object(), "the image of the three is built here");
        for (name, ports) in &ours {
            let service = &compose["services"][name];
            let mut opened = BTreeSet::new();
            for port in texts(&service["ports"]) {
                let parts: Vec<&str> = port.trim_end_matches("/tcp").split(':').collect();
                let [host, outside, inside] = parts[..] else { panic!("{name}: {port}") };
                assert_eq!((host, outside), ("127.0.0.1", inside), "{name}: {port}");
                opened.insert(inside.parse().unwrap());
            }
            assert_eq!(&opened, ports, "{name}");
            // The image of a release has no other program.
            let health = texts(&service["healthcheck"]["test"]).join(" ");
            let port =
                health.strip_prefix("CMD outrigger ready --url http://127.0.0.1:").and_then(|port| port.parse().ok());
            assert!(port.is_some_and(|port| ports.contains(&port)), "{name}: {health}");
        }
        // What the first lines of the file tell people.
        let opened = compose["services"].as_object().unwrap().values().flat_map(|service| texts(&service["ports"]));
        let opened: Vec<&str> = opened.filter_map(|port| port.split(':').nth(1)).collect();
        let told = file("docker-compose.yml");
        let told: Vec<&str> = told.split("http://127.0.0.1:").skip(1).filter_map(|rest| rest.get(..4)).collect();
        assert!(told.len() >= 2 && told.iter().all(|port| opened.contains(port)), "{told:?} of {opened:?}");

        // Their clients: Grafana, each other, and an existing Prometheus.
        let scraped = yaml(&file("docker/prometheus.yaml"));
        let jobs = scraped["scrape_configs"].as_array().unwrap();
        let mut queries: Vec<String> =
            jobs.iter().flat_map(|job| texts(&job["static_configs"][0]["targets"])).map(str::to_owned).collect();
        assert_eq!(queries.len(), 4, "{queries:?}");
        let configs = all_yaml_below(&repository().join("docker")) + &all_yaml_below(&repository().join("dashboards"));
        let urls = configs.split(|sign: char| sign.is_whitespace() || "\"'{},".contains(sign));
        queries.extend(urls.filter_map(|word| word.strip_prefix("http://")).map(str::to_owned));
        for target in &queries {
            let (name, port) = target.split('/').next().unwrap().split_once(':').unwrap();
            assert!(ours[name].contains(&port.parse().unwrap()), "nobody listens on {target}");
        }
    }

    #[test]
    #[ignore = "suite compose"]
    fn the_collector_finds_clickhouse_where_the_first_lines_say() {
        let compose = compose_with(&["--profile", "clickhouse"]);
        let collector = &compose["services"]["collector"];
        let server = &compose["services"]["clickhouse"];
        assert!(file("docker-compose.yml").contains(
            "COMPOSE_PROFILES=clickhouse CLICKHOUSE_URL=http://clickhouse:8123
"
        ));
        assert!(server["image"].as_str().unwrap().starts_with("clickhouse/clickhouse-server:26."), "{server}");
        assert!(server["ports"].is_null(), "it has no password");
        assert_eq!(collector["environment"]["CLICKHOUSE_URL"], "");
        assert!(collector["environment"]["NO_PROXY"].as_str().unwrap().contains(",clickhouse,"));
        assert_eq!(yaml(&service_config(collector))["collector"]["clickhouse"]["url"], "${env:CLICKHOUSE_URL:-}");
    }

    /// The exporter runs with the arguments of its container, and is scraped as the file of the profile says.
    #[test]
    #[ignore = "suite compose"]
    fn the_profile_host_puts_the_machine_on_the_infrastructure_page() {
        require_program("prometheus-node-exporter");
        assert!(file("docker-compose.yml").contains("COMPOSE_PROFILES=host SCRAPE_FILE=scrape-host.yaml"));
        let compose = compose_with(&["--profile", "host"]);
        let collector = &compose["services"]["collector"];
        let exporter = &compose["services"]["node-exporter"];
        assert_eq!(collector["environment"]["SCRAPE_FILE"], "scrape.yaml");
        assert!(service_config(collector).contains("${env:SCRAPE_FILE:-scrape.yaml}"));
        assert!(collector["environment"]["NO_PROXY"].as_str().unwrap().contains(",node-exporter,"));
        assert!(exporter["ports"].is_null(), "it has no password");
        assert_eq!(texts(&exporter["volumes"]), ["/:/host:ro,rslave"]);

        let dir = tempfile::tempdir().unwrap();
        let address = reserve_address().unwrap();
        let mut command = Command::new("prometheus-node-exporter");
        command.args(texts(&exporter["command"]).iter().map(|argument| argument.replace("=/host", "=/")));
        command.arg(format!("--web.listen-address={address}"));
        let _exporter = ExternalProcess::start("node_exporter", command, address, dir.path());

        let jobs = dir.path().join("scrape-host.yaml");
        fs::write(&jobs, file("docker/scrape-host.yaml").replace("node-exporter:9100", &address.to_string())).unwrap();
        fs::write(dir.path().join("scrape.yaml"), file("docker/scrape.yaml")).unwrap();
        let collector_yaml = format!("  scrape: {{ files: [{}] }}\n", jobs.display());
        let process = start_ready(&ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) });
        let name = fs::read_to_string("/proc/sys/kernel/hostname").unwrap();
        eventually("the machine is listed with its memory", || {
            let listed = http_client::get(process.web, "/api/v1/infrastructure", DEADLINE).unwrap().json().unwrap();
            let host = &listed["hosts"][0];
            if host["name"] == name.trim() && host["memory_ratio"].is_number() {
                Ok(())
            } else {
                Err(listed.to_string())
            }
        });
    }

    /// The arguments of the container are tried on the server that the tests have.
    #[test]
    #[ignore = "suite compose"]
    fn the_cache_proxy_finds_valkey_where_it_is() {
        let compose = compose();
        let cache = yaml(&file("docker/cache-proxy.yaml"));
        let url = cache["cache"]["backend"]["url"].as_str().unwrap();
        let (name, port) = url.strip_prefix("redis://").unwrap().split_once(':').unwrap();
        let service = &compose["services"][name];
        assert!(service["image"].as_str().unwrap().starts_with("valkey/valkey:") && port == "6379", "{service}");
        assert!(service["ports"].is_null(), "it has no password");
        assert!(compose["services"]["cache-proxy"]["depends_on"].to_string().contains(name));
        let command = texts(&service["command"]);
        assert_eq!(command[0], "valkey-server");
        assert_eq!(texts(&service["volumes"]), ["valkey-data:/data:rw"], "the image starts the server in /data");
        crate::cache::check_valkey_keeps_jobs(&command[1..]);
    }

    /// The configurations of both containers are run, with the broker that the tests have.
    #[test]
    #[ignore = "suite compose"]
    fn the_queue_bridge_keeps_its_messages_in_rabbitmq_and_needs_no_volume() {
        let compose = compose();
        let bridge = &compose["services"]["queue-bridge"];
        let service = &compose["services"]["rabbitmq"];
        assert!(service["image"].as_str().unwrap().starts_with("rabbitmq:4"), "{service}");
        assert!(service["ports"].is_null(), "everybody knows its password");
        assert!(bridge["depends_on"].to_string().contains("rabbitmq"));
        assert_eq!(service_mounts(bridge).len(), texts(&bridge["volumes"]).len(), "{bridge}");
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("rabbitmq.conf"), file("docker/rabbitmq.conf")).unwrap();
        let broker = RabbitMq::start(dir.path()).unwrap();
        let users = broker.control(&["eval", "application:get_env(rabbit, loopback_users)."]).unwrap();
        assert_eq!(users.trim(), "{ok,[]}", "guests may come from the other containers");

        let config = service_config(bridge).replace("@rabbitmq:5672/", &format!("@127.0.0.1:{}/", broker.port));
        let token = make_secrets(dir.path());
        let secrets = dir.path().join("secrets");
        let config = config.replace("/run/secrets/token", "/run/secrets/bridge.token");
        let mut config = yaml(&config.replace("/run/secrets", secrets.to_str().unwrap()));
        // Each replica gets a new, empty directory.
        config["data_dir"] = Value::Null;
        let post_to_new_replica = |path: &str, body: &str| {
            let replica = Replica::start_at(reserve_address().unwrap(), config.clone());
            replica.wait_until_ready();
            let path = format!("/api/v1/queue/topics/orders/{path}");
            let bearer = format!("Bearer {token}");
            eventually("the request succeeds", || {
                let mut connection = HttpConnection::connect(replica.address(), DEADLINE).unwrap();
                let response =
                    connection.request("POST", &path, &[("authorization", &bearer)], body.as_bytes()).unwrap();
                if response.status < 300 { Ok(response.text()) } else { Err(response.text()) }
            })
        };
        post_to_new_replica("subscriptions/billing/pull", "{}");
        post_to_new_replica("messages", "kept");
        let pulled = post_to_new_replica("subscriptions/billing/pull", r#"{"wait_ms": 10000}"#);
        assert!(pulled.contains("kept"), "{pulled}");
    }

    /// The binary of this suite may lack Kafka, so only the addresses are compared.
    #[test]
    #[ignore = "suite compose"]
    fn the_profile_kafka_has_a_broker_at_the_url_that_the_file_names() {
        let text = file("docker-compose.yml");
        let (_, rest) = text.split_once("export COMPOSE_PROFILES=kafka QUEUE_BACKEND_URL=kafka://").unwrap();
        let address = rest.lines().next().unwrap();
        let (name, port) = address.split_once(':').unwrap();
        let compose = compose_with(&["--profile", "kafka"]);
        let service = &compose["services"][name];
        let bridge = &compose["services"]["queue-bridge"];
        assert!(service["image"].as_str().unwrap().starts_with("apache/kafka:4."), "{service}");
        assert_eq!(texts(&service["profiles"]), ["kafka"]);
        assert!(service["ports"].is_null(), "it has no password");
        let variable = |name: &str| service["environment"][format!("KAFKA_{name}")].as_str().unwrap();
        assert_eq!(variable("ADVERTISED_LISTENERS"), format!("PLAINTEXT://{address}"));
        assert!(variable("LISTENERS").starts_with(&format!("PLAINTEXT://:{port},")));
        assert_eq!(texts(&service["volumes"]), [format!("kafka-data:{}:rw", variable("LOG_DIRS"))]);
        assert!(!bridge["depends_on"].to_string().contains(name), "the profile is optional");
        assert!(bridge["environment"]["QUEUE_BACKEND_URL"].is_string());
        assert!(service_config(bridge).contains("url: \"${env:QUEUE_BACKEND_URL:-"));
    }

    #[test]
    #[ignore = "suite compose"]
    fn files_of_containers_are_in_the_repository_and_where_their_readers_look() {
        let compose = compose_with(&["--profile", "kafka"]);
        for (name, service) in compose["services"].as_object().unwrap() {
            for volume in texts(&service["volumes"]).into_iter().filter(|volume| !volume.starts_with('/')) {
                assert!(
                    compose["volumes"][volume.split(':').next().unwrap()].is_object(),
                    "{name}: {volume} is no volume"
                );
            }
            // What is mounted from the repository, and everything that names a path in the container.
            let (hashes, mounts): (Vec<_>, Vec<_>) =
                service_mounts(service).into_iter().partition(|(_, from)| from.ends_with("/secrets/hashes"));
            assert!(mounts.iter().all(|(_, from)| Path::new(from).exists()), "{name}: {mounts:?}");
            let mut given: BTreeSet<String> =
                service["secrets"].as_array().into_iter().flatten().map(secret_path).collect();
            given.extend(hashes.iter().map(|(to, _)| format!("{to}/tokens.yaml")));
            let mut words = service["command"].to_string() + &service["environment"].to_string();
            if service["image"] == "outrigger" {
                words.push_str(&service_config(service));
            } else {
                words.extend(mounts.iter().map(|(_, from)| all_yaml_below(Path::new(from))));
            }
            for path in words.split(|sign: char| sign.is_whitespace() || "\"'{}=,".contains(sign)) {
                if path.starts_with("/run/secrets/") {
                    assert!(given.contains(path), "{name} is not given {path}");
                } else if path.starts_with("/etc/") && service["image"] != "outrigger" {
                    let is_there = mounts.iter().any(|(to, from)| {
                        path.strip_prefix(to).is_some_and(|rest| Path::new(&format!("{from}{rest}")).exists())
                    });
                    assert!(is_there, "{name}: nothing is mounted at {path}");
                }
            }
        }
    }

    #[test]
    #[ignore = "suite compose"]
    fn no_container_gets_a_token_that_can_delete() {
        let dir = tempfile::tempdir().unwrap();
        make_secrets(dir.path());
        let hashes = fs::read_to_string(dir.path().join("secrets/hashes/tokens.yaml")).unwrap();
        let compose = compose();
        let mut given = BTreeMap::new();
        for (name, service) in compose["services"].as_object().unwrap() {
            for secret in service["secrets"].as_array().into_iter().flatten() {
                let path = compose["secrets"][secret["source"].as_str().unwrap()]["file"].as_str().unwrap();
                let (_, file) = path.split_once("/secrets/").unwrap();
                assert!(dir.path().join("secrets").join(file).is_file(), "nobody makes {file}");
                let entries = hashes.split("\ntokens:\n").skip(1).map(|entry| yaml(entry)[0].clone());
                let mut entries = entries.filter(|entry| file.strip_suffix(".token") == entry["name"].as_str());
                given.insert(name.as_str(), texts(&entries.next().unwrap()["scopes"]).join(","));
            }
        }
        let wanted = [("cache-proxy", "ingest"), ("grafana", "query"), ("queue-bridge", "ingest")];
        assert_eq!(given, wanted.map(|(name, scopes)| (name, scopes.to_owned())).into());
        assert_eq!(compose["services"]["grafana"]["environment"]["GF_AUTH_ANONYMOUS_ORG_ROLE"], "Viewer");
    }

    /// A mount of one file keeps the old file when an editor replaces it, and with it a revoked token.
    #[test]
    #[ignore = "suite compose"]
    fn the_token_file_is_in_a_mounted_folder() {
        let compose = compose();
        for service in compose["services"].as_object().unwrap().values().filter(|it| it["image"] == "outrigger") {
            let config = yaml(&service_config(service));
            let (folder, _) = config["security"]["token_file"].as_str().unwrap().rsplit_once('/').unwrap();
            assert!(service_mounts(service).iter().any(|(to, _)| *to == folder), "{service}");
        }
    }

    #[test]
    #[ignore = "suite compose"]
    fn every_container_has_limits_and_our_image_is_never_pulled() {
        let all = compose_with(&["--profile", "clickhouse", "--profile", "kafka", "--profile", "host"]);
        for (name, service) in all["services"].as_object().unwrap() {
            assert!(!service["mem_limit"].is_null() && service["logging"]["options"]["max-size"].is_string(), "{name}");
        }
        for (name, service) in compose()["services"].as_object().unwrap() {
            assert_eq!(service["pull_policy"] == "never", service["image"] == "outrigger", "{name}");
        }
    }

    /// The rules are applied by the library with which `docker-compose` packs a context.
    #[test]
    #[ignore = "suite compose"]
    fn the_build_context_has_the_sources_and_no_secret() {
        let root = repository().canonicalize().unwrap();
        // Cargo lists there every file that the binary was built from.
        let compiled = fs::read_to_string(binary_path().with_extension("d")).unwrap();
        let compiled = compiled.split_whitespace().skip(1).map(|path| Path::new(path).canonicalize().unwrap());
        let compiled = compiled.filter(|path| path.is_file() && !path.starts_with(binary_path().parent().unwrap()));
        let mut needed: BTreeSet<String> =
            compiled.filter_map(|path| Some(path.strip_prefix(&root).ok()?.display().to_string())).collect();
        assert!(needed.len() > 500, "{needed:?}");
        needed.extend(["Cargo.toml", "Cargo.lock", "xtask/Cargo.toml", "docker/outrigger.yaml"].map(str::to_owned));
        let folders =
            ["", "docker/", "docs/", "kubernetes/", "packaging/chart/", "collector/web/ui/web/", "outrigger/src/"];
        let names = ["token", "fleet.token", "tokens.yaml", "a.key", ".env", "secrets/any", "outrigger-data/tenants"];
        let secrets = folders.iter().flat_map(|folder| names.map(|name| format!("{folder}{name}")));

        let dir = tempfile::tempdir().unwrap();
        for path in needed.iter().cloned().chain(secrets).map(|path| dir.path().join(path)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        let script = "import sys; from docker.utils.build import exclude_paths; \
                      print(*exclude_paths('.', sys.argv[1:]), sep='\\n')";
        let rules = file(".dockerignore");
        let rules = rules.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
        let listed =
            Command::new("/usr/bin/python3").args(["-c", script]).args(rules).current_dir(&dir).output().unwrap();
        assert!(listed.status.success(), "{listed:?}");
        let listed = String::from_utf8(listed.stdout).unwrap();
        let sent: BTreeSet<String> =
            listed.lines().filter(|path| dir.path().join(path).is_file()).map(str::to_owned).collect();
        let wrong: Vec<&String> = sent.symmetric_difference(&needed).collect();
        assert!(wrong.is_empty(), "missing from the context, or secret and in it: {wrong:?}");
    }

    #[test]
    #[ignore = "suite compose"]
    fn dashboards_and_data_sources_know_each_other() {
        let sources = yaml(&file("dashboards/provisioning/datasources/outrigger.yaml"));
        let sources = sources["datasources"].as_array().unwrap();
        let uids: Vec<&str> = sources.iter().filter_map(|source| source["uid"].as_str()).collect();
        assert_eq!(
            uids,
            ["outrigger-metrics", "outrigger-own-metrics", "outrigger-jaeger", "outrigger-logs", "outrigger-tempo"]
        );
        assert_eq!(sources[4]["url"], "http://collector:7070/tempo");
        for link in ["tracesToLogsV2", "tracesToMetrics"] {
            assert_eq!(
                sources[4]["jsonData"][link], sources[2]["jsonData"][link],
                "both sources of traces have the same links"
            );
        }
        assert_eq!(sources[2]["jsonData"]["tracesToLogsV2"]["datasourceUid"], uids[3]);
        let derived = &sources[3]["jsonData"]["derivedFields"][0];
        assert_eq!(
            (derived["matcherRegex"].as_str(), derived["datasourceUid"].as_str()),
            (Some("trace_id"), Some(uids[2]))
        );
        let exemplars = &sources[0]["jsonData"]["exemplarTraceIdDestinations"][0];
        assert_eq!(
            (exemplars["name"].as_str(), exemplars["datasourceUid"].as_str()),
            (Some("trace_id"), Some(uids[2]))
        );
        assert_eq!(sources[2]["jsonData"]["tracesToMetrics"]["datasourceUid"], uids[0]);
        // A dashboard begins with the source that has its metrics.
        let dashboard: Value = serde_json::from_str(&file("dashboards/collector.json")).unwrap();
        let chosen = dashboard["templating"]["list"].as_array().unwrap().iter().take(2);
        let chosen: Vec<_> = chosen.filter_map(|variable| variable["current"]["value"].as_str()).collect();
        assert_eq!(chosen, [uids[1], uids[0]]);
    }
}

mod suite_prometheus {
    use super::*;

    #[test]
    #[ignore = "suite prometheus"]
    fn prometheus_takes_its_configuration() {
        require_program("promtool");
        let path = repository().join("docker/prometheus.yaml");
        let checked = Command::new("promtool").args(["check", "config", "--syntax-only"]).arg(path).output().unwrap();
        assert!(checked.status.success(), "{checked:?}");
    }
}
