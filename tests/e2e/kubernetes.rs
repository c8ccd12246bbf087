//! `kubernetes/`: every port, path, name and key fits the others and the program, and a real API server accepts each
//! manifest. No container is run.

use crate::compose::{check_arguments, file, in_image, listening, texts, yaml, yaml_documents};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};
use testkit::outrigger_process::binary_path;
use tests::environment::{is_not_run, missing_api_server, real_input_dir, repository};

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
    let is_meant = |object: &&Value| {
        kinds.contains(&object["kind"].as_str().unwrap_or_default()) && object["metadata"]["name"] == name
    };
    objects.iter().find(is_meant).unwrap_or_else(|| panic!("there is no {kinds:?} {name}"))
}

#[test]
fn manifests_keep_to_the_schemas_of_kubernetes() {
    let dir = real_input_dir().join("kubernetes");
    assert!(dir.join("prepared").is_file(), "the schemas of Kubernetes are not installed; run `cargo xtask ready`");
    let mut node = Command::new("node");
    let mut node =
        node.arg("check.mjs").current_dir(&dir).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    node.stdin.take().unwrap().write_all(Value::from(manifests()).to_string().as_bytes()).unwrap();
    let output = node.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[test]
fn each_container_is_the_program_with_a_configuration_that_it_takes() {
    let objects = manifests();
    let kustomization = yaml(&file("kubernetes/kustomization.yaml"));
    let configs: Vec<&str> = texts(&kustomization["configMapGenerator"][0]["files"]);
    let dir = tempfile::tempdir().unwrap();
    let made = Command::new(binary_path()).args(["token", "new", "fleet"]).output().unwrap();
    fs::write(dir.path().join("tokens.yaml"), &made.stderr).unwrap();
    fs::write(dir.path().join("token"), &made.stdout).unwrap();
    for name in SERVICES {
        let pod = &one(&objects, &["StatefulSet", "Deployment"], name)["spec"]["template"]["spec"];
        let container = &pod["containers"][0];
        let arguments = texts(&container["args"]);
        let [subcommand, "--config", path] = arguments[..] else { panic!("{name}: {arguments:?}") };
        assert_eq!((subcommand, &container["image"]), (name, &Value::from("outrigger")));
        let mounts = container["volumeMounts"].as_array().unwrap();
        let mounted = |place: &str| mounts.iter().any(|mount| mount["mountPath"] == place);
        assert!(mounted("/etc/outrigger") && mounted("/run/secrets") && mounted("/var/lib/outrigger"), "{name}");
        let config = path.replace("/etc/outrigger/", "config/");
        assert!(configs.contains(&&*config), "{config} is not in {configs:?}");
        let text = file(&format!("kubernetes/{config}"));

        let mut listens = BTreeSet::new();
        listening(&yaml(&text), &mut listens);
        let numbers = |ports: &Value, key: &str| -> BTreeSet<u16> {
            ports.as_array().unwrap().iter().map(|port| u16::try_from(port[key].as_u64().unwrap()).unwrap()).collect()
        };
        assert_eq!(numbers(&container["ports"], "containerPort"), listens, "{name}");
        assert_eq!(numbers(&one(&objects, &["Service"], name)["spec"]["ports"], "port"), listens, "{name}");
        for probe in ["readinessProbe", "livenessProbe"] {
            let port = &container[probe]["httpGet"]["port"];
            assert!(container["ports"].as_array().unwrap().iter().any(|one| one["name"] == *port), "{name}: {probe}");
        }

        let here = dir.path().display().to_string();
        let path = dir.path().join("outrigger.yaml");
        fs::write(&path, text.replace("/run/secrets", &here).replace("/var/lib/outrigger", &here)).unwrap();
        let checked = Command::new(binary_path()).args(["check", "--config"]).arg(&path).output().unwrap();
        assert!(checked.status.success(), "{name}: {}", String::from_utf8_lossy(&checked.stderr));
    }
    // The image runs as this user, who owns the data.
    let user =
        &one(&objects, &["StatefulSet"], "collector")["spec"]["template"]["spec"]["securityContext"]["runAsUser"];
    assert!(file("Dockerfile").contains(&format!("--uid {user} ")), "{user}");
    assert_eq!(in_image("/etc/outrigger/outrigger.yaml"), "docker/outrigger.yaml");
    assert!(!repository().join("kubernetes/secrets").exists(), "a token belongs into no repository");
}

/// `an_api_server_accepts_the_manifests_and_their_pods` applies the component.
#[test]
fn collectors_with_a_bucket_get_it_from_the_secret_that_the_readme_creates() {
    let patches = yaml_documents(&file("kubernetes/bucket/collector.yaml"));
    let container = &one(&patches, &["StatefulSet"], "collector")["spec"]["template"]["spec"]["containers"][0];
    let (arguments, variable) = (texts(&container["args"]), &container["env"][0]);
    check_arguments(&arguments);
    assert_eq!(arguments[1..3], ["--bucket", &format!("$({})", variable["name"].as_str().unwrap())]);
    let [name, key] = ["name", "key"].map(|field| variable["valueFrom"]["secretKeyRef"][field].as_str().unwrap());
    assert_eq!(container["envFrom"][0]["secretRef"]["name"], name);
    assert!(file("kubernetes/README.md").contains(&format!("create secret generic {name} --from-literal={key}=s3://")));
}

/// The server adds a missing protocol, and `kubectl apply` then reports a change each time.
#[test]
fn each_port_of_a_network_policy_names_its_protocol() {
    let objects = manifests();
    let policies = objects.iter().filter(|object| object["kind"] == "NetworkPolicy");
    let rules = policies.flat_map(|policy| policy["spec"]["ingress"].as_array().unwrap());
    let ports: Vec<&Value> = rules.filter_map(|rule| rule["ports"].as_array()).flatten().collect();
    assert!(!ports.is_empty() && ports.iter().all(|port| port["protocol"] == "TCP"), "{ports:?}");
}

#[test]
fn the_readme_creates_the_secret_that_it_uses_and_enlarges_the_volume_that_exists() {
    let readme = file("kubernetes/README.md");
    let (_, behind) = readme.split_once("secretKeyRef: ").unwrap();
    let secret = yaml(&behind[..=behind.find('}').unwrap()]);
    let [name, key] = ["name", "key"].map(|field| secret[field].as_str().unwrap());
    assert!(readme.contains(&format!("create secret generic {name} --from-literal={key}=")), "{secret}");
    // A token file ends in a newline, which `--from-file` would keep, and which no header may have.
    assert!(!readme.contains("--from-file"));
    assert!(readme.contains("-n outrigger-agents create secret generic outrigger-token --from-literal=token=\"$(cat "));
    let objects = manifests();
    let claim = &one(&objects, &["StatefulSet"], "collector")["spec"]["volumeClaimTemplates"][0]["metadata"]["name"];
    assert!(readme.contains(&format!("patch pvc {}-collector-0 ", claim.as_str().unwrap())), "{claim}");
}

#[test]
fn an_api_server_accepts_the_manifests_and_their_pods() {
    if is_not_run(missing_api_server()) {
        return;
    }
    let mut python = Command::new("/usr/bin/python3");
    python
        .arg(repository().join("tests/real-input/kubernetes/cluster.py"))
        .arg(real_input_dir().join("kubernetes-server/bin"));
    let output = python.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn agents_and_proxies_send_to_a_port_that_is_open_to_them() {
    let objects = manifests();
    let ports = one(&objects, &["Service"], "collector")["spec"]["ports"].as_array().unwrap();
    let rule = &one(&objects, &["NetworkPolicy"], "collector")["spec"]["ingress"][0];
    assert_eq!(rule["from"], serde_json::json!([{ "namespaceSelector": {} }]));
    let open = |name: &str| {
        assert!(rule["ports"].as_array().unwrap().iter().any(|port| port["port"] == name), "{name}");
        &ports.iter().find(|port| port["name"] == name).unwrap()["port"]
    };
    let (http, grpc) = (open("otlp-http"), open("otlp-grpc"));
    let read = |path: &str| yaml(&file(&format!("kubernetes/{path}.yaml")));
    for role in ["logs", "events"] {
        let exporter = &read(&format!("agents/opentelemetry/config/{role}"))["exporters"]["otlp_http"];
        assert_eq!(exporter["endpoint"], format!("http://collector.outrigger:{http}"));
        let output = &read(&format!("agents/fluent-bit/config/{role}"))["pipeline"]["outputs"][0];
        assert_eq!((&output["host"], &output["port"]), (&Value::from("collector.outrigger"), http));
    }
    assert_eq!(read("mesh/istio")["spec"]["meshConfig"]["extensionProviders"][0]["opentelemetry"]["port"], *http);
    assert_eq!(read("mesh/envoy-gateway")["spec"]["telemetry"]["tracing"]["provider"]["backendRefs"][0]["port"], *grpc);
    assert_eq!(
        read("mesh/prometheus")["remote_write"][0]["url"],
        format!("http://collector.outrigger:{http}/api/v1/write")
    );
}
