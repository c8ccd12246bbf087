//! `kubernetes/` and the Helm chart that it is generated from: every port, path, name and key fits the others and the
//! program, and a real API server accepts each manifest. No container is run.

use crate::compose::{check_arguments, file, listening, texts, yaml, yaml_documents};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use testkit::outrigger_process::binary_path;
use tests::environment::{real_input_dir, repository};

const SERVICES: [&str; 3] = ["collector", "cache-proxy", "queue-bridge"];

fn manifests() -> Vec<Value> {
    let kustomization = yaml(&file("kubernetes/kustomization.yaml"));
    let files = texts(&kustomization["resources"]);
    let objects: Vec<Value> =
        files.iter().flat_map(|name| yaml_documents(&file(&format!("kubernetes/{name}")))).collect();
    assert!(objects.len() >= 10, "{files:?}");
    objects
}

fn one<'a>(objects: &'a [Value], kinds: &[&str], name: &str) -> &'a Value {
    objects
        .iter()
        .find(|object| {
            kinds.contains(&object["kind"].as_str().unwrap_or_default()) && object["metadata"]["name"] == name
        })
        .unwrap_or_else(|| panic!("there is no {kinds:?} {name}"))
}

/// Values that differ from the chart's defaults: the first file sets all that it can, and the second switches off all that it can.
const VALUES: [&str; 2] = ["tests/real-input/kubernetes/full.yaml", "tests/real-input/kubernetes/least.yaml"];

fn helm() -> PathBuf {
    let helm = real_input_dir().join("packaging/bin/helm");
    assert!(helm.is_file(), "helm is not installed; run `cargo xtask test kubernetes`");
    helm
}

/// Returns the chart's objects, or helm's complaint.
fn render(arguments: &[&str]) -> Result<Vec<Value>, String> {
    let mut command = Command::new(helm());
    let output =
        command.current_dir(repository()).args(["template", "packaging/chart"]).args(arguments).output().unwrap();
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    Ok(yaml_documents(&String::from_utf8_lossy(&output.stdout)))
}

/// Fails unless the program accepts a container's configuration.
fn check_configuration(name: &str, text: &str) {
    check_with_files(name, text, &Value::Null);
}

/// Like [`check_configuration`], with the data of the ConfigMap, whose other files the configuration may name.
fn check_with_files(name: &str, text: &str, files: &Value) {
    let dir = tempfile::tempdir().unwrap();
    let made = Command::new(binary_path()).args(["token", "new", "fleet"]).output().unwrap();
    fs::write(dir.path().join("tokens.yaml"), &made.stderr).unwrap();
    fs::write(dir.path().join("token"), &made.stdout).unwrap();
    let here = dir.path().display().to_string();
    let path = dir.path().join("outrigger.yaml");
    let local = text.replace("/run/secrets", &here).replace("/var/lib/outrigger", &here);
    let dashboards = repository().join("docker/dashboards/");
    let local = local.replace("/etc/outrigger-dashboards", &dashboards.display().to_string());
    fs::write(&path, local.replace("/etc/outrigger", &here)).unwrap();
    for (name, text) in files.as_object().into_iter().flatten() {
        fs::write(dir.path().join(name), text.as_str().unwrap()).unwrap();
    }
    let mut check = Command::new(binary_path());
    check.env("QUEUE_BACKEND_URL", "amqp://rabbitmq").env("POD_IP", "192.0.2.7");
    check.env("CLICKHOUSE_URL", "http://clickhouse:8123").env("CLICKHOUSE_USER", "outrigger");
    let checked = check.args(["check", "--config"]).arg(&path).output().unwrap();
    assert!(checked.status.success(), "{name}: {}", String::from_utf8_lossy(&checked.stderr));
}

fn check_schemas(objects: Vec<Value>) {
    let dir = real_input_dir().join("kubernetes");
    assert!(
        dir.join("prepared").is_file(),
        "the schemas of Kubernetes are not installed; run `cargo xtask test kubernetes`"
    );
    let mut node = Command::new("node");
    let mut node =
        node.arg("check.mjs").current_dir(&dir).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    node.stdin.take().unwrap().write_all(Value::from(objects).to_string().as_bytes()).unwrap();
    let output = node.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn the_program_takes_the_configuration_of_the_debian_package() {
    check_configuration("the package", &file("packaging/deb/outrigger.yaml"));
}

mod suite_kubernetes {
    use super::*;

    #[test]
    #[ignore = "suite kubernetes"]
    fn the_chart_follows_its_values() {
        let [full, least] = VALUES.map(|values| render(&["--values", values]).unwrap());
        check_schemas([full.clone(), least.clone()].concat());
        let configurations = |objects: &[Value]| one(objects, &["ConfigMap"], "outrigger-config")["data"].clone();
        for files in [configurations(&full), configurations(&least)] {
            for name in SERVICES {
                if let Some(text) = files[format!("{name}.yaml")].as_str() {
                    check_with_files(name, text, &files);
                }
            }
        }
        let with_rules = yaml(configurations(&full)["collector.yaml"].as_str().unwrap());
        assert_eq!(with_rules["collector"]["ingestion_rules"], "/etc/outrigger/ingestion-rules.yaml");
        assert!(one(&full, &["ConfigMap"], "check-collector")["data"]["ingestion-rules.yaml"].is_string());
        assert_eq!(with_rules["collector"]["dashboards"]["folder"], "/etc/outrigger-dashboards");
        for name in ["outrigger-dashboards", "check-dashboards"] {
            let dashboard = yaml(one(&full, &["ConfigMap"], name)["data"]["dashboard-1.yaml"].as_str().unwrap());
            assert_eq!(dashboard["panels"][0]["query"], "level>=error");
        }

        let kinds: Vec<&Value> = least.iter().map(|object| &object["kind"]).collect();
        assert_eq!(kinds, ["ConfigMap", "Service", "StatefulSet", "ConfigMap", "Job"]);
        assert!(yaml(configurations(&least)["collector.yaml"].as_str().unwrap())["collector"]["bridges"].is_null());

        let merged = yaml(configurations(&full)["cache-proxy.yaml"].as_str().unwrap());
        assert_eq!((&merged["cache"]["durable_databases"], &merged["cache"]["memory"]), (&json!([1]), &json!("40%")));
        let collector = &one(&full, &["StatefulSet"], "collector")["spec"];
        let claim = &collector["volumeClaimTemplates"][0]["spec"];
        let pod = &collector["template"]["spec"];
        let cache = &one(&full, &["Deployment"], "cache-proxy")["spec"];
        for (rendered, wanted) in [
            (&collector["replicas"], json!(5)),
            (&claim["resources"]["requests"]["storage"], json!("1Ti")),
            (&claim["storageClassName"], json!("fast")),
            (&pod["containers"][0]["image"], json!("registry.example/outrigger:1.2.3")),
            (&pod["containers"][0]["resources"]["limits"]["memory"], json!("16Gi")),
            (&pod["containers"][0]["env"][3]["name"], json!("AWS_REGION")),
            (&pod["containers"][0]["env"][0]["valueFrom"]["secretKeyRef"]["name"], json!("our-clickhouse")),
            (&pod["volumes"][2]["secret"]["secretName"], json!("our-clickhouse")),
            (&pod["volumes"][1]["secret"]["secretName"], json!("our-tokens")),
            (&pod["nodeSelector"], json!({ "disk": "ssd" })),
            (&cache["template"]["spec"]["volumes"][0]["persistentVolumeClaim"]["claimName"], json!("cache-data")),
            (&cache["strategy"]["type"], json!("Recreate")),
        ] {
            assert_eq!(*rendered, wanted);
        }
        let checksum = |objects: &[Value]| {
            one(objects, &["StatefulSet"], "collector")["spec"]["template"]["metadata"]["annotations"]["checksum/config"]
                .clone()
        };
        assert_ne!(checksum(&full), checksum(&least), "a new configuration restarts the pod");
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn with_a_broker_the_queue_bridge_has_replicas_that_only_reach_each_other_and_no_volume() {
        let with = |values: &str| render(&["--set", "image.repository=outrigger", "--set", values]).unwrap();
        let count = |objects: &[Value], kind: &str| objects.iter().filter(|object| object["kind"] == kind).count();
        for (values, replicas, strategy, claims) in [
            ("queue.replicas=1", 1, "Recreate", 1),
            ("queue.backend.existingSecret=broker", 2, "RollingUpdate", 0),
            ("queue.backend.url=amqp://rabbitmq,queue.replicas=3", 3, "RollingUpdate", 0),
            ("queue.config.queue.backend.url=amqp://rabbitmq", 2, "RollingUpdate", 0),
            ("queue.backend.url=amqp://rabbitmq,queue.config.queue.backend.spool=true", 1, "Recreate", 1),
        ] {
            let objects = with(values);
            let spec = &one(&objects, &["Deployment"], "queue-bridge")["spec"];
            assert_eq!(
                (&spec["replicas"], &spec["strategy"]["type"]),
                (&json!(replicas), &json!(strategy)),
                "{values}"
            );
            assert_eq!(
                objects.iter().filter(|object| object["metadata"]["name"] == "queue-data").count(),
                claims,
                "{values}"
            );
            assert_eq!(spec["template"]["spec"]["volumes"][0]["emptyDir"].is_object(), claims == 0, "{values}");
            assert_eq!(count(&objects, "PodDisruptionBudget"), usize::from(replicas > 1), "{values}");
            let config = &one(&objects, &["ConfigMap"], "outrigger-config")["data"]["queue-bridge.yaml"];
            check_configuration(values, config.as_str().unwrap());
        }

        let objects = with("queue.backend.existingSecret=broker");
        check_schemas(objects.clone());
        let container = &one(&objects, &["Deployment"], "queue-bridge")["spec"]["template"]["spec"]["containers"][0];
        let config = &one(&objects, &["ConfigMap"], "outrigger-config")["data"]["queue-bridge.yaml"];
        let backend = &yaml(config.as_str().unwrap())["queue"]["backend"];
        let source = |setting: &Value| {
            let is_named = |variable: &&Value| *setting == format!("${{env:{}}}", variable["name"].as_str().unwrap());
            &container["env"].as_array().unwrap().iter().find(is_named).unwrap()["valueFrom"]
        };
        assert_eq!(source(&backend["url"])["secretKeyRef"]["name"], "broker");
        assert_eq!(source(&backend["replicas"]["advertise"])["fieldRef"]["fieldPath"], "status.podIP");
        let port = &container["ports"][1];
        assert_eq!(backend["replicas"]["listen"], format!("0.0.0.0:{}", port["containerPort"]));
        // A rule without ports opens all of them.
        let opens_it = |rule: &&Value| {
            rule["ports"].as_array().is_none_or(|ports| ports.iter().any(|open| open["port"] == port["name"]))
        };
        let rules = one(&objects, &["NetworkPolicy"], "bridges")["spec"]["ingress"].as_array().unwrap();
        let callers: Vec<&Value> = rules.iter().filter(opens_it).map(|rule| &rule["from"]).collect();
        assert_eq!(
            callers,
            [&json!([{ "podSelector": { "matchLabels": { "app.kubernetes.io/name": "queue-bridge" } } }])]
        );
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn declared_topics_reach_the_queue_bridge_and_a_change_restarts_it() {
        let checksums = [5, 6].map(|attempts| {
            let topics =
                json!({ "orders": { "subscriptions": { "billing": { "max_attempts": attempts }, "audit": {} } } });
            let values = format!("queue.topics={topics}");
            let objects = render(&["--set", "image.repository=outrigger", "--set-json", &values]).unwrap();
            for name in ["outrigger-config", "check-queue-bridge"] {
                let files = &one(&objects, &["ConfigMap"], name)["data"];
                let config = files["queue-bridge.yaml"].as_str().unwrap();
                assert_eq!(yaml(config)["queue"]["topics_file"], "/etc/outrigger/topics.yaml");
                assert_eq!(yaml(files["topics.yaml"].as_str().unwrap())["topics"], topics);
                check_with_files(name, config, files);
            }
            one(&objects, &["Deployment"], "queue-bridge")["spec"]["template"]["metadata"]["annotations"].clone()
        });
        assert_ne!(checksums[0], checksums[1]);
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn collectors_that_scrape_have_an_account_and_divide_the_targets() {
        let full = render(&["--namespace", "watch", "--values", VALUES[0]]).unwrap();
        let plain = render(&["--namespace", "watch", "--set", "image.repository=o,scrape.enabled=true"]).unwrap();
        for (objects, account, shards) in [(&full, "writer", json!(5)), (&plain, "collector", Value::Null)] {
            let pod = &one(objects, &["StatefulSet"], "collector")["spec"]["template"]["spec"];
            assert_eq!(pod["serviceAccountName"], account);
            assert_eq!(pod["automountServiceAccountToken"], true);
            let subjects = &one(objects, &["ClusterRoleBinding"], "watch-collector")["subjects"];
            assert_eq!(*subjects, json!([{ "kind": "ServiceAccount", "name": account, "namespace": "watch" }]));
            let files = &one(objects, &["ConfigMap"], "outrigger-config")["data"];
            assert_eq!(yaml(files["collector.yaml"].as_str().unwrap())["collector"]["scrape"]["shards"], shards);
            let cache = &one(objects, &["Deployment"], "cache-proxy")["spec"]["template"]["spec"];
            assert_eq!(cache["automountServiceAccountToken"], false);
        }
        // The check runs before an upgrade has created the account.
        assert!(one(&plain, &["Job"], "check-collector")["spec"]["template"]["spec"]["serviceAccountName"].is_null());
        let scrape = yaml(one(&full, &["ConfigMap"], "outrigger-config")["data"]["scrape.yaml"].as_str().unwrap());
        let jobs: Vec<&Value> =
            scrape["scrape_configs"].as_array().unwrap().iter().map(|job| &job["job_name"]).collect();
        assert_eq!(jobs, ["kube-state-metrics", "cadvisor", "kubelet", "pods", "databases"]);
        assert!(
            file("Dockerfile").contains("rm /var/run"),
            "the account's token cannot be mounted inside /run/secrets"
        );
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn syslog_passes_its_service_and_the_network_policy_to_a_listener() {
        let objects = render(&["--values", VALUES[0]]).unwrap();
        let config =
            yaml(one(&objects, &["ConfigMap"], "outrigger-config")["data"]["collector.yaml"].as_str().unwrap());
        let container = &one(&objects, &["StatefulSet"], "collector")["spec"]["template"]["spec"]["containers"][0];
        let service = &one(&objects, &["Service"], "syslog")["spec"];
        let rule = &one(&objects, &["NetworkPolicy"], "collector")["spec"]["ingress"][2];
        assert_eq!(service["externalTrafficPolicy"], "Local");
        assert_eq!(rule["from"][2]["ipBlock"]["cidr"], "2001:db8::/32");
        for (index, protocol) in ["TCP", "UDP"].into_iter().enumerate() {
            let name = &service["ports"][index]["targetPort"];
            let port = container["ports"].as_array().unwrap().iter().find(|port| port["name"] == *name).unwrap();
            assert_eq!([&service["ports"][index]["protocol"], &port["protocol"]], [protocol; 2]);
            assert_eq!(rule["ports"][index], json!({ "port": name, "protocol": protocol }));
            let listen = format!("0.0.0.0:{}", port["containerPort"]);
            let allow = ["10.0.0.0/8", "2001:db8::/32"];
            let listener = json!({ "protocol": protocol.to_lowercase(), "listen": listen, "allow": allow });
            assert_eq!(config["collector"]["syslog"][index], listener);
        }
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn agents_follow_their_values_and_ask_an_old_kubelet_for_no_more_than_they_may() {
        for (version, reads_pods) in [("1.32.9", false), ("1.33.1-eks-1", true)] {
            let objects = render(&["--namespace", "watch", "--values", VALUES[0], "--kube-version", version]).unwrap();
            let files = &one(&objects, &["ConfigMap"], "opentelemetry")["data"];
            assert!(files["logs.yaml"].is_null());
            assert!(objects.iter().all(|object| object["metadata"]["name"] != "opentelemetry-logs"));
            let node = yaml(files["node.yaml"].as_str().unwrap());
            let kubelet = &node["receivers"]["kubelet_stats"];
            assert_eq!(kubelet["extra_metadata_labels"].is_array(), reads_pods, "{version}");
            assert_eq!(kubelet["insecure_skip_verify"], false);
            assert_eq!(kubelet["endpoint"], "https://${env:NODE_NAME}:10250");
            assert_eq!(node["exporters"]["otlp_http"]["endpoint"], "http://collector.watch:4318");
            let events = one(&objects, &["Deployment"], "opentelemetry-events");
            assert_eq!(events["metadata"]["namespace"], "our-agents");
            assert!(events["spec"]["template"]["spec"]["volumes"][1]["emptyDir"].is_object());
        }
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn the_embedded_cache_has_a_volume_and_a_proxy_has_none() {
        for (values, has_volume) in [
            ("cache.replicas=1", true),
            ("cache.storage.size=null", false),
            ("cache.replicas=3,cache.config.cache.backend.url=redis://valkey", false),
        ] {
            let objects = render(&["--set", "image.repository=outrigger", "--set", values]).unwrap();
            let spec = &one(&objects, &["Deployment"], "cache-proxy")["spec"];
            let claim = &spec["template"]["spec"]["volumes"][0]["persistentVolumeClaim"]["claimName"];
            let is_created = objects.iter().any(|object| object["metadata"]["name"] == "cache-data");
            assert_eq!(
                [claim == "cache-data", is_created, spec["strategy"]["type"] == "Recreate"],
                [has_volume; 3],
                "{values}"
            );
        }
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn the_log_agent_reads_the_applications_beside_outrigger() {
        let values = "image.repository=o,agents.enabled=true,agents.namespace=shop,agents.createNamespace=false";
        let objects = render(&["--namespace", "shop", "--set", values]).unwrap();
        let config = yaml(one(&objects, &["ConfigMap"], "opentelemetry")["data"]["logs.yaml"].as_str().unwrap());
        let excluded = texts(&config["receivers"]["file_log"]["exclude"]).join("|");
        let is_read = |pod: &str, container: &str| {
            let script = format!("case /var/log/pods/shop_{pod}_0f3a/{container}/0.log in {excluded}) exit 1;; esac");
            Command::new("sh").args(["-c", &script]).status().unwrap().success()
        };
        assert!(is_read("payment-7d9f8b6c5-x2x4z", "app") && is_read("collector-of-fees-0", "app"));
        for workload in
            objects.iter().filter(|object| object["spec"]["template"].is_object() && object["kind"] != "Job")
        {
            let pod = format!("{}-0", workload["metadata"]["name"].as_str().unwrap());
            assert!(
                !is_read(&pod, workload["spec"]["template"]["spec"]["containers"][0]["name"].as_str().unwrap()),
                "{pod}"
            );
        }
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn the_chart_refuses_values_that_cannot_work() {
        for (value, complaint) in [
            ("image.repository=", "set image.repository"),
            ("colector.storage.size=1Gi", "colector"),
            ("queue.replicas=2", "needs a broker"),
            ("queue.backend.url=redis://valkey", "url"),
            ("queue.backend.url=kafka://kafka,queue.backend.existingSecret=broker", "set only one"),
            ("queue.backend.url=kafka://kafka,queue.config.queue.backend.spool=true,queue.replicas=2", "spool"),
            ("collector.storage.size=100GB", "size"),
            ("clickhouse.collectors=0", "collectors"),
            ("clickhouse.enabled=true,bucket.enabled=true", "only one of bucket and clickhouse"),
            ("agents.nodes.enabled=false", "nodes"),
            ("agents.cluster.storage.size=1Gi", "storage"),
            ("agents.enabled=true,agents.namespace=default", "createNamespace=false"),
            ("scrape.jobs[0].metrics_path=/stats", "job_name"),
            ("syslog.enabled=true", "syslog.allow"),
            ("syslog.enabled=true,syslog.allow={10.0.0.1}", "allow"),
            ("cache.replicas=2", "needs cache.config.cache.backend"),
            ("cache.storage.size=null,cache.config.cache.durable_databases={1}", "set cache.storage.size"),
            ("cache.storage.size=null,cache.config.cache.namespaces[0].durable=true", "set cache.storage.size"),
        ] {
            let said = render(&["--set", "image.repository=outrigger", "--set", value]).expect_err(value);
            assert!(said.contains(complaint), "{value}: {said}");
        }
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn manifests_keep_to_the_schemas_of_kubernetes() {
        check_schemas(manifests());
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn each_container_is_the_program_with_a_configuration_that_it_takes() {
        let objects = manifests();
        let kustomization = yaml(&file("kubernetes/kustomization.yaml"));
        let configs: Vec<&str> = texts(&kustomization["configMapGenerator"][0]["files"]);
        for name in SERVICES {
            let pod = &one(&objects, &["StatefulSet", "Deployment"], name)["spec"]["template"]["spec"];
            let container = &pod["containers"][0];
            assert_eq!(container["args"], json!([name]));
            assert_eq!(container["image"], concat!("outrigger:", env!("CARGO_PKG_VERSION")));
            assert_eq!(container["env"][0]["name"], "OUTRIGGER_CONFIG");
            let path = container["env"][0]["value"].as_str().unwrap();
            let mounts = container["volumeMounts"].as_array().unwrap();
            let mounted = |location: &str| mounts.iter().any(|mount| mount["mountPath"] == location);
            assert!(mounted("/etc/outrigger") && mounted("/run/secrets") && mounted("/var/lib/outrigger"), "{name}");
            let config = path.replace("/etc/outrigger/", "config/");
            assert!(configs.contains(&&*config), "{config} is not in {configs:?}");
            let text = file(&format!("kubernetes/{config}"));

            let mut listens = BTreeSet::new();
            listening(&yaml(&text), &mut listens);
            let numbers = |ports: &Value, key: &str| -> BTreeSet<u16> {
                ports
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|port| u16::try_from(port[key].as_u64().unwrap()).unwrap())
                    .collect()
            };
            assert_eq!(numbers(&container["ports"], "containerPort"), listens, "{name}");
            assert_eq!(numbers(&one(&objects, &["Service"], name)["spec"]["ports"], "port"), listens, "{name}");
            for probe in ["startupProbe", "readinessProbe", "livenessProbe"] {
                let port = &container[probe]["httpGet"]["port"];
                assert!(
                    container["ports"].as_array().unwrap().iter().any(|candidate| candidate["name"] == *port),
                    "{name}: {probe}"
                );
            }
            check_configuration(name, &text);
        }
        // The image runs as this user, who owns the data.
        let user =
            &one(&objects, &["StatefulSet"], "collector")["spec"]["template"]["spec"]["securityContext"]["runAsUser"];
        assert!(file("Dockerfile").contains(&format!("--uid {user} ")), "{user}");
        assert!(!repository().join("kubernetes/secrets").exists(), "a token belongs into no repository");
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn a_replaced_pod_serves_until_the_service_forgets_it_and_keeps_the_modes_of_its_files() {
        let objects = manifests();
        for name in SERVICES {
            let pod = &one(&objects, &["StatefulSet", "Deployment"], name)["spec"]["template"]["spec"];
            assert!(pod["containers"][0]["lifecycle"]["preStop"]["sleep"]["seconds"].is_u64(), "{name}");
            assert_eq!(pod["securityContext"]["fsGroupChangePolicy"], "OnRootMismatch", "{name}");
        }
    }

    /// `an_api_server_accepts_the_manifests_and_their_pods` applies the component.
    #[test]
    #[ignore = "suite kubernetes"]
    fn a_collector_with_a_bucket_gets_it_from_the_secret_that_the_readme_creates() {
        let patches = yaml_documents(&file("kubernetes/bucket/collector.yaml"));
        let container = &one(&patches, &["StatefulSet"], "collector")["spec"]["template"]["spec"]["containers"][0];
        let arguments = texts(&container["args"]);
        let variable = &container["env"][0];
        check_arguments(&arguments);
        assert_eq!(arguments[1..3], ["--bucket", &format!("$({})", variable["name"].as_str().unwrap())]);
        let [name, key] = ["name", "key"].map(|field| variable["valueFrom"]["secretKeyRef"][field].as_str().unwrap());
        assert_eq!(container["envFrom"][0]["secretRef"]["name"], name);
        assert!(
            file("docs/operations/kubernetes.md")
                .contains(&format!("create secret generic {name} --from-literal={key}=s3://"))
        );
    }

    /// The server adds a missing protocol, and `kubectl apply` then reports a change each time.
    #[test]
    #[ignore = "suite kubernetes"]
    fn each_port_of_a_network_policy_names_its_protocol() {
        let objects = manifests();
        let policies = objects.iter().filter(|object| object["kind"] == "NetworkPolicy");
        let rules = policies.flat_map(|policy| policy["spec"]["ingress"].as_array().unwrap());
        let ports: Vec<&Value> = rules.filter_map(|rule| rule["ports"].as_array()).flatten().collect();
        assert!(!ports.is_empty() && ports.iter().all(|port| port["protocol"] == "TCP"), "{ports:?}");
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn the_readme_creates_the_secret_that_it_uses_and_enlarges_the_volume_that_exists() {
        let readme = file("docs/operations/kubernetes.md");
        let (_, behind) = readme.split_once("secretKeyRef: ").unwrap();
        let secret = yaml(&behind[..=behind.find('}').unwrap()]);
        let [name, key] = ["name", "key"].map(|field| secret[field].as_str().unwrap());
        assert!(readme.contains(&format!("create secret generic {name} --from-literal={key}=")), "{secret}");
        // A token file ends in a newline, which `--from-file` would keep, and which no header may have.
        assert!(!readme.contains("--from-file"));
        assert!(
            readme.contains("-n outrigger-agents create secret generic outrigger-token --from-literal=token=\"$(cat ")
        );
        let objects = manifests();
        let claim =
            &one(&objects, &["StatefulSet"], "collector")["spec"]["volumeClaimTemplates"][0]["metadata"]["name"];
        assert!(readme.contains(&format!("patch pvc {}-collector-0 ", claim.as_str().unwrap())), "{claim}");
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn an_api_server_accepts_the_manifests_and_their_pods() {
        let server = real_input_dir().join("kubernetes-server");
        assert!(
            server.join("prepared").is_file(),
            "kube-apiserver is not installed; run `cargo xtask test kubernetes`"
        );
        let mut python = Command::new("/usr/bin/python3");
        python.arg(repository().join("tests/real-input/kubernetes/cluster.py")).arg(server.join("bin")).arg(helm());
        let output = python.arg(binary_path()).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }

    #[test]
    #[ignore = "suite kubernetes"]
    fn agents_and_proxies_send_to_a_port_that_is_open_to_them() {
        let objects = manifests();
        let ports = one(&objects, &["Service"], "collector")["spec"]["ports"].as_array().unwrap();
        let rule = &one(&objects, &["NetworkPolicy"], "collector")["spec"]["ingress"][0];
        assert_eq!(rule["from"], json!([{ "namespaceSelector": {} }]));
        let open = |name: &str| {
            assert!(rule["ports"].as_array().unwrap().iter().any(|port| port["port"] == name), "{name}");
            &ports.iter().find(|port| port["name"] == name).unwrap()["port"]
        };
        let http = open("otlp-http");
        let grpc = open("otlp-grpc");
        let read = |path: &str| yaml(&file(&format!("kubernetes/{path}.yaml")));
        for role in ["logs", "events", "node", "cluster"] {
            let exporter = &read(&format!("agents/opentelemetry/config/{role}"))["exporters"]["otlp_http"];
            assert_eq!(exporter["endpoint"], format!("http://collector.outrigger:{http}"));
        }
        for role in ["logs", "events"] {
            let output = &read(&format!("agents/fluent-bit/config/{role}"))["pipeline"]["outputs"][0];
            assert_eq!((&output["host"], &output["port"]), (&Value::from("collector.outrigger"), http));
        }
        assert_eq!(read("mesh/istio")["spec"]["meshConfig"]["extensionProviders"][0]["opentelemetry"]["port"], *http);
        assert_eq!(
            read("mesh/envoy-gateway")["spec"]["telemetry"]["tracing"]["provider"]["backendRefs"][0]["port"],
            *grpc
        );
        assert_eq!(
            read("mesh/prometheus")["remote_write"][0]["url"],
            format!("http://collector.outrigger:{http}/api/v1/write")
        );
    }
}
