//! Clients that public generators make from the served OpenAPI document publish, pull and settle, as does the
//! consumer of the guide.
//!
//! The programs that use them are in tests/real-input/queue/clients. Java and Go also compile the clients of the other components.

use crate::queue::deployment::{Client, Replica};
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use testkit::http_client::get;
use testkit::outrigger_process::binary_path;
use testkit::{DEADLINE, real_input_dir};
use tests::environment::{repository, suite_command};

const COMPONENTS: [&str; 3] = ["collector", "cache-proxy", "queue-bridge"];

#[test]
#[ignore = "suite brokers"]
fn a_generated_python_client_publishes_pulls_and_settles() {
    check(&["generated.py"], |dir, url| {
        let programs = installed().join("venv/bin");
        // The generator looks for its formatter on the path.
        run(Command::new(programs.join("openapi-python-client"))
            .args(["generate", "--path", "openapi.json", "--output-path", "queue_client", "--meta", "none"])
            .arg("--fail-on-warning")
            .env("PATH", &programs)
            .current_dir(dir));
        run(Command::new(programs.join("python")).args(["generated.py", url, "orders"]).current_dir(dir));
    });
}

#[test]
#[ignore = "suite brokers"]
fn a_generated_typescript_client_publishes_pulls_and_settles() {
    check(&["generated.ts"], |dir, url| {
        let modules = installed().join("node_modules");
        let printed = run(Command::new(modules.join(".bin/openapi-ts"))
            .args(["--input", "./openapi.json", "--output", "queue_client"])
            .current_dir(dir));
        assert!(!printed.to_lowercase().contains("warn"), "{printed}");
        run(Command::new(modules.join(".bin/tsc"))
            .args(["generated.ts", "--strict", "--target", "es2022", "--module", "nodenext", "--types", "node"])
            .arg("--typeRoots")
            .arg(modules.join("@types"))
            .current_dir(dir));
        run(Command::new("node").args(["generated.js", url, "orders"]).current_dir(dir));
    });
}

#[test]
#[ignore = "suite brokers"]
fn a_generated_java_client_publishes_pulls_and_settles() {
    check(&["java/Generated.java"], |dir, url| {
        let libraries = format!("{}/*", installed().join("java/lib").display());
        for component in COMPONENTS {
            generate(dir, component, &["-g", "java", "--library", "restclient"]);
            let sources = dir.join(component).join("src/main/java");
            let apis = fs::read_dir(sources.join("org/openapitools/client/api")).unwrap();
            run(Command::new("javac")
                .args(["-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", &libraries, "-d", "classes", "-sourcepath"])
                .arg(&sources)
                .args(apis.map(|entry| entry.unwrap().path()))
                .current_dir(dir.join(component)));
        }
        let class_path = format!("{libraries}:queue-bridge/classes");
        run(Command::new("java").args(["-ea", "-cp", &class_path, "Generated.java", url, "orders"]).current_dir(dir));
    });
}

#[test]
#[ignore = "suite brokers"]
fn a_generated_go_client_publishes_pulls_and_settles() {
    check(&["go/main.go", "go/go.mod", "go/go.sum"], |dir, url| {
        for component in COMPONENTS {
            generate(dir, component, &["-g", "go", "-p", "enumClassPrefix=true,withGoMod=false"]);
        }
        // The clients of SQS install Go if the machine has none.
        let own_go = real_input_dir().join("sqs-clients/go/bin/go");
        let go = if own_go.is_file() { own_go } else { PathBuf::from("go") };
        run(Command::new(&go).args(["build", "./..."]).env("GOPROXY", "off").current_dir(dir));
        run(Command::new(&go).args(["run", ".", url, "orders"]).env("GOPROXY", "off").current_dir(dir));
    });
}

/// Runs openapi-generator on the document of a component, into a folder of that name.
fn generate(dir: &Path, component: &str, options: &[&str]) {
    let document = format!("{component}.json");
    fs::write(dir.join(&document), run(Command::new(binary_path()).args(["openapi", component]))).unwrap();
    run(Command::new("java")
        .args(["-XX:TieredStopAtLevel=1", "-jar"])
        .arg(installed().join("java/openapi-generator-cli.jar"))
        .args(["generate", "-i", &document, "-o", component])
        .args(["--global-property", "apiTests=false,modelTests=false,apiDocs=false,modelDocs=false"])
        .args(options)
        .current_dir(dir));
}

#[test]
#[ignore = "suite brokers"]
fn the_consumer_of_the_guide_waits_for_the_queue_and_settles() {
    let guide = fs::read_to_string(repository().join("docs/queue.md")).unwrap();
    let program = guide.split_once("```python\n").unwrap().1.split_once("```").unwrap().0;
    let address = testkit::reserve_address().unwrap();
    let mut command = Command::new(installed().join("venv/bin/python"));
    let mut consumer =
        command.args(["-c", program]).env("OUTRIGGER_QUEUE_URL", format!("http://{address}")).spawn().unwrap();
    let outcome = std::panic::catch_unwind(|| {
        let replica = Replica::start_at(address, json!({}));
        replica.wait_until_ready();
        let client = Client::new(&[address], "orders");
        client.subscribe(&json!({ "max_attempts": 1 }));
        client.publish_batch([json!({ "data": { "order": 1 } }), json!({ "data": {} })].into_iter());
        client.expect_counts([0, 0, 1]);
        client.dead_letters().remove(0)
    });
    consumer.kill().and_then(|()| consumer.wait()).unwrap();
    assert_eq!(outcome.unwrap()["error"], "KeyError('order')");
}

/// Calls `generate_and_run` with a directory that has the files of a program and `openapi.json`, and the URL of an embedded queue.
fn check(files: &[&str], generate_and_run: fn(&Path, &str)) {
    let replica = Replica::start(&json!({}));
    let dir = tempfile::tempdir().unwrap();
    replica.wait_until_ready();
    let document = get(replica.address(), "/api/v1/openapi.json", DEADLINE).unwrap();
    fs::write(dir.path().join("openapi.json"), document.text()).unwrap();
    for file in files {
        let source = repository().join("tests/real-input/queue/clients").join(file);
        fs::copy(&source, dir.path().join(source.file_name().unwrap())).unwrap();
    }
    generate_and_run(dir.path(), &format!("http://{}", replica.address()));

    // Each program acknowledges two messages and rejects the third.
    let client = Client::new(&[replica.address()], "orders");
    client.expect_counts([0, 0, 1]);
    let dead = client.dead_letters().remove(0);
    assert_eq!([&dead["data"], &dead["error"]], [&json!({ "order": 2 }), &json!("no such address")]);
}

fn installed() -> PathBuf {
    let dir = real_input_dir().join("queue-clients");
    assert!(dir.join("prepared").is_file(), "the generators are not installed; run {}", suite_command());
    dir
}

/// Expects success, and returns all that the command printed.
#[track_caller]
fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{command:?} failed:\n{printed}");
    printed
}
