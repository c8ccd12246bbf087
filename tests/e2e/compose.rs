//! `docker-compose.yml` and the files that it hands to its containers: every path, port, name and secret in them fits the others
//! and the program. No container is run.

use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use testkit::outrigger_process::binary_path;
use testkit::rabbitmq::RabbitMq;
use tests::environment::{repository, require_program, suite_command};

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

/// The same with further arguments, such as a second file.
fn compose_with(arguments: &[&str]) -> Value {
    require_program("docker-compose");
    let mut command = Command::new("docker-compose");
    command.current_dir(repository()).env("BUCKET_SECRET_KEY", "a-secret-key");
    let output = command.args(["--file", "docker-compose.yml"]).args(arguments).arg("config").output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    yaml(&String::from_utf8_lossy(&output.stdout))
}

/// Every `listen` of a configuration, by its port.
pub(crate) fn listening(config: &Value, ports: &mut BTreeSet<u16>) {
    for (key, value) in config.as_object().into_iter().flatten() {
        match value.as_str().filter(|_| key == "listen").and_then(|address| address.rsplit_once(':')) {
            Some((_, port)) => {
                ports.insert(port.parse().unwrap());
            }
            None => listening(value, ports),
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
        let command = texts(&service["command"]);
        let [_, "--config", config] = command[..] else { panic!("{name}: {command:?}") };
        let mut ports = BTreeSet::new();
        listening(&yaml(&file(&in_image(config))), &mut ports);
        all.insert(name.clone(), ports);
    }
    all
}

/// Where the Dockerfile has a file of its image from.
pub(crate) fn in_image(path: &str) -> String {
    assert!(file("Dockerfile").contains("\nCOPY docker/ /etc/outrigger/\n"));
    path.replace("/etc/outrigger/", "docker/")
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
    fn containers_start_the_program_with_configurations_that_it_takes() {
        let dir = tempfile::tempdir().unwrap();
        let comment = file("docker-compose.yml");
        let comment = comment.replace("\\\n#", "");
        let line = comment.lines().find(|line| line.contains(" token new ")).unwrap();
        let (command, files) = line.trim_start_matches(['#', ' ']).split_once(" > ").unwrap();
        let command = command.trim_end();
        assert_eq!(files, "secrets/fleet.token 2> secrets/tokens.yaml");
        let arguments = command.split_once("outrigger ").unwrap().1.split(' ');
        let made = Command::new(binary_path()).args(arguments).output().unwrap();
        assert!(made.status.success(), "{made:?}");
        fs::write(dir.path().join("tokens.yaml"), &made.stderr).unwrap();
        fs::write(dir.path().join("token"), &made.stdout).unwrap();

        let compose = compose();
        for name in ["collector", "cache-proxy", "queue-bridge"] {
            let service = &compose["services"][name];
            let command = texts(&service["command"]);
            let config = file(&in_image(command[2])).replace("/run/secrets", &dir.path().display().to_string());
            let config = config.replace("/var/lib/outrigger", &dir.path().display().to_string());
            let path = dir.path().join("outrigger.yaml");
            fs::write(&path, config).unwrap();
            let checked = Command::new(binary_path()).args(["check", "--config"]).arg(&path).output().unwrap();
            assert!(checked.status.success(), "{name}: {}", String::from_utf8_lossy(&checked.stderr));
            let helped = Command::new(binary_path()).args([command[0], "--help"]).output().unwrap();
            assert!(helped.status.success(), "{name}: there is no `outrigger {}`", command[0]);
        }
    }

    #[test]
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
        let mut asked: Vec<String> =
            jobs.iter().flat_map(|job| texts(&job["static_configs"][0]["targets"])).map(str::to_owned).collect();
        assert_eq!(asked.len(), 4, "{asked:?}");
        let configs = all_yaml_below(&repository().join("docker")) + &all_yaml_below(&repository().join("dashboards"));
        let urls = configs.split(|sign: char| sign.is_whitespace() || "\"'{},".contains(sign));
        asked.extend(urls.filter_map(|word| word.strip_prefix("http://")).map(str::to_owned));
        for target in &asked {
            let (name, port) = target.split('/').next().unwrap().split_once(':').unwrap();
            assert!(ours[name].contains(&port.parse().unwrap()), "nobody listens on {target}");
        }
    }

    #[test]
    fn three_collectors_share_a_bucket_and_nothing_else() {
        let compose = compose_with(&["--file", "docker/three-collectors.yml"]);
        let (first, store) = (&compose["services"]["collector"], &compose["services"]["bucket"]);
        let command = texts(&first["command"]);
        check_arguments(&command);
        let ["collector", "--bucket", url, "--config", config] = command[..] else { panic!("{command:?}") };
        let (bucket, _) = url.strip_prefix("s3://").unwrap().split_once('/').unwrap();
        let port = first["environment"]["AWS_ENDPOINT_URL"].as_str().unwrap().strip_prefix("http://bucket:").unwrap();
        let script = texts(&store["entrypoint"])[2];
        assert!(script.contains(&format!("/data/{bucket} ")) && script.ends_with(&format!(":{port}")), "{script}");
        assert_eq!(first["environment"]["AWS_ACCESS_KEY_ID"], store["environment"]["MINIO_ROOT_USER"]);
        assert_eq!(first["environment"]["AWS_SECRET_ACCESS_KEY"], store["environment"]["MINIO_ROOT_PASSWORD"]);
        assert!(store["ports"].is_null(), "only the collectors reach the store");

        let mut listens = BTreeSet::new();
        listening(&yaml(&file(&in_image(config))), &mut listens);
        let mut taken = BTreeSet::new();
        for name in ["collector", "collector-2", "collector-3"] {
            let service = &compose["services"][name];
            for key in ["image", "command", "environment", "secrets"] {
                assert_eq!(service[key], first[key], "{name}: {key}");
            }
            let ports = texts(&service["ports"]).into_iter().map(|port| port.trim_end_matches("/tcp").rsplit_once(':'));
            let (outside, inside): (Vec<&str>, Vec<&str>) = ports.flatten().unzip();
            assert_eq!(inside.iter().map(|port| port.parse().unwrap()).collect::<BTreeSet<u16>>(), listens, "{name}");
            for own in outside.into_iter().chain([service["hostname"].as_str().unwrap(), texts(&service["volumes"])[0]])
            {
                assert!(taken.insert(own), "{name} shares {own}");
            }
        }
    }

    /// The arguments of the container are tried on the server that the tests have.
    #[test]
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
        crate::cache::check_valkey_takes(&command[1..]);
    }

    /// The settings of the container are tried on the broker that the tests have.
    #[test]
    fn the_queue_bridge_finds_rabbitmq_where_it_is() {
        let compose = compose();
        let queue = yaml(&file("docker/queue-bridge.yaml"));
        let url = queue["queue"]["rabbitmq"]["url"].as_str().unwrap();
        let (name, rest) = url.strip_prefix("amqp://guest:guest@").unwrap().split_once(':').unwrap();
        let service = &compose["services"][name];
        assert!(service["image"].as_str().unwrap().starts_with("rabbitmq:4") && rest == "5672/%2f", "{service}");
        assert!(service["ports"].is_null(), "everybody knows its password");
        assert!(compose["services"]["queue-bridge"]["depends_on"].to_string().contains(name));
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("rabbitmq.conf"), file("docker/rabbitmq.conf")).unwrap();
        let broker = RabbitMq::start(dir.path()).unwrap();
        let users = broker.control(&["eval", "application:get_env(rabbit, loopback_users)."]).unwrap();
        assert_eq!(users.trim(), "{ok,[]}", "guests may come from the other containers");
    }

    #[test]
    fn files_of_containers_are_in_the_repository_and_where_their_readers_look() {
        let compose = compose();
        for (name, service) in compose["services"].as_object().unwrap() {
            // What is mounted from the repository, and everything that names a path in the container.
            let mut mounts = Vec::new();
            for volume in texts(&service["volumes"]) {
                let mut parts = volume.split(':');
                let (from, to) = (parts.next().unwrap(), parts.next().unwrap());
                if from.starts_with('/') {
                    assert!(Path::new(from).exists(), "{name}: {from} is not there");
                    mounts.push((to.to_owned(), from.to_owned()));
                } else {
                    assert!(compose["volumes"][from].is_object(), "{name}: {from} is no volume");
                }
            }
            let given: BTreeSet<String> =
                service["secrets"].as_array().into_iter().flatten().map(secret_path).collect();
            let mut words = service["command"].to_string() + &service["environment"].to_string();
            for (_, from) in &mounts {
                words.push_str(&all_yaml_below(Path::new(from)));
            }
            if service["image"] == "outrigger" {
                words.push_str(&file(&in_image(texts(&service["command"])[2])));
            }
            for path in words.split(|sign: char| sign.is_whitespace() || "\"'{}=,".contains(sign)) {
                if path.starts_with("/run/secrets/") {
                    assert!(given.contains(path), "{name} is not given {path}");
                } else if path.starts_with("/etc/") && service["image"] != "outrigger" {
                    let is_there = mounts.iter().any(|(to, from)| {
                        path.strip_prefix(to.as_str()).is_some_and(|rest| Path::new(&format!("{from}{rest}")).exists())
                    });
                    assert!(is_there, "{name}: nothing is mounted at {path}");
                }
            }
        }
        for (name, secret) in compose["secrets"].as_object().unwrap() {
            let made = secret["file"].as_str().and_then(|path| path.split_once("/secrets/")).unwrap().1;
            assert!(
                file("docker-compose.yml").contains(&format!("> secrets/{made}")),
                "nobody makes the secret {name}"
            );
        }
    }

    #[test]
    fn boards_and_data_sources_know_each_other() {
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
        // A board begins with the source that has its metrics.
        let board: Value = serde_json::from_str(&file("dashboards/collector.json")).unwrap();
        let chosen = board["templating"]["list"].as_array().unwrap().iter().take(2);
        let chosen: Vec<_> = chosen.filter_map(|variable| variable["current"]["value"].as_str()).collect();
        assert_eq!(chosen, [uids[1], uids[0]]);
    }
}

mod suite_prometheus {
    use super::*;

    #[test]
    fn prometheus_takes_its_configuration() {
        require_program("promtool");
        let path = repository().join("docker/prometheus.yaml");
        let checked = Command::new("promtool").args(["check", "config", "--syntax-only"]).arg(path).output().unwrap();
        assert!(checked.status.success(), "{checked:?}");
    }
}
