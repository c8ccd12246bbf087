//! The image serves every port that it exposes. The default test runs its configuration without a container. The suite `containers`
//! needs a Docker engine, and has never been run.

use crate::compose::{file, make_secrets};
use crate::tokens::{new_token, write_tokens};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command};
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{binary_path, listening_address};
use testkit::{DEADLINE, eventually};
use tests::environment::repository;

/// Each port of the image, with its row of the start text and its service in docker-compose.yml.
const PORTS: [(u16, &str, &str); 6] = [
    (4317, "OTLP gRPC", "collector"),
    (4318, "OTLP HTTP", "collector"),
    (6380, "cache, Redis", "cache-proxy"),
    (7070, "web UI, API", "collector"),
    (7071, "cache HTTP", "cache-proxy"),
    (7072, "queue HTTP", "queue-bridge"),
];

/// Whether the listener of `port`, reached at `address`, accepts the token. `None` if it gives no clear response.
fn accepts(port: u16, address: SocketAddr, token: &str) -> Option<bool> {
    if port == 6380 {
        let mut stream = TcpStream::connect(address).ok()?;
        let mut reply = String::new();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        stream.write_all(format!("AUTH {token}\r\n").as_bytes()).ok()?;
        BufReader::new(stream).read_line(&mut reply).ok()?;
        return (!reply.is_empty()).then(|| reply.starts_with("+OK"));
    }
    let (method, path) = if port < 6380 { ("POST", "/v1/logs") } else { ("GET", "/metrics") };
    let headers = [("content-type", "application/x-protobuf"), ("authorization", &format!("Bearer {token}"))];
    let status = HttpConnection::connect(address, DEADLINE).ok()?.request(method, path, &headers, &[]).ok()?.status;
    [200, 401].contains(&status).then_some(status == 200)
}

/// Waits until every port accepts `token` and refuses `refused`.
fn check_ports(addresses: [SocketAddr; 6], token: &str, refused: &str) {
    for ((port, ..), address) in PORTS.into_iter().zip(addresses) {
        eventually(&format!("port {port} accepts the token"), || accepts(port, address, token) == Some(true));
        eventually(&format!("port {port} refuses the other"), || accepts(port, address, refused) == Some(false));
    }
}

fn printed_token(printed: &str) -> Option<String> {
    printed.split_whitespace().find(|word| word.starts_with("otr_")).map(str::to_owned)
}

struct Process(Child);

impl Drop for Process {
    fn drop(&mut self) {
        basics::ignore_error(self.0.kill().and_then(|()| self.0.wait()), "the process has ended already");
    }
}

#[test]
fn the_image_makes_a_token_once_and_requires_it_on_every_exposed_port() {
    let exposed = PORTS.map(|(port, ..)| port.to_string()).join(" ");
    assert!(file("Dockerfile").contains(&format!("\nEXPOSE {exposed}\n")));
    let dir = tempfile::tempdir().unwrap();
    let config = dir.path().join("image.yaml");
    let log = dir.path().join("log");
    let mut text = file("docker/outrigger.yaml").replace("/var/lib/outrigger", dir.path().to_str().unwrap());
    for (port, ..) in PORTS {
        assert!(text.contains(&format!("0.0.0.0:{port}")), "{port}");
        text = text.replace(&format!("0.0.0.0:{port}"), "127.0.0.1:0");
    }
    fs::write(&config, text).unwrap();
    let checked = Command::new(binary_path()).arg("check").env("OUTRIGGER_CONFIG", &config).output().unwrap();
    assert!(checked.status.success() && !dir.path().join("tokens.yaml").exists(), "{checked:?}");
    let start = |token_file: Option<&Path>| {
        let mut command = Command::new(binary_path());
        command.env("OUTRIGGER_CONFIG", &config).envs(token_file.map(|path| ("OUTRIGGER_SECURITY_TOKEN_FILE", path)));
        let process = Process(command.stdout(File::create(&log).unwrap()).spawn().unwrap());
        let printed = || fs::read_to_string(&log).unwrap();
        let addresses = PORTS.map(|(_, row, _)| eventually(row, || listening_address(&printed(), row)));
        (process, addresses, printed_token(&printed()))
    };

    let (first, addresses, token) = start(None);
    let token = token.unwrap();
    check_ports(addresses, &token, "otr_wrong");
    assert!(!fs::read_to_string(dir.path().join("tokens.yaml")).unwrap().contains(&token));
    drop(first);

    let (second, addresses, again) = start(None);
    assert_eq!(again, None);
    check_ports(addresses, &token, "otr_wrong");
    drop(second);

    let own_token = new_token("own", "ingest,admin,cache", &[]);
    let own_file = dir.path().join("own.yaml");
    write_tokens(&own_file, &[&own_token]);
    let (_third, addresses, again) = start(Some(&own_file));
    assert_eq!(again, None);
    check_ports(addresses, &own_token.secret, &token);
}

mod suite_containers {
    use super::*;

    /// The suite builds it from the Dockerfile.
    const IMAGE: &str = "outrigger-test";

    /// Runs a shell command in `dir`, and returns its output.
    fn shell(dir: &Path, command: &str) -> String {
        let output = Command::new("sh").args(["-ec", command]).current_dir(dir).output().unwrap();
        assert!(output.status.success(), "{command}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    /// Waits until the broker behind a queue-bridge confirms a message.
    fn check_publish(address: SocketAddr, token: &str) {
        let headers = [("authorization", &*format!("Bearer {token}"))];
        eventually("the broker confirms a message", || {
            let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
            connection.request("POST", "/api/v1/queue/topics/orders/messages", &headers, b"1").unwrap().status == 201
        });
    }

    /// A shell command that runs in a folder when the test ends.
    struct CleanUp<'a>(&'a Path, String);

    impl Drop for CleanUp<'_> {
        fn drop(&mut self) {
            let removed = Command::new("sh").args(["-c", &self.1]).current_dir(self.0).output();
            basics::ignore_error(removed, "what remains is named after the test");
        }
    }

    #[test]
    #[ignore = "suite containers"]
    fn the_image_serves_its_ports_alone_and_under_compose_where_a_token_is_revoked() {
        let folder = tempfile::tempdir().unwrap();
        let name = format!("outrigger-test-{}", std::process::id());
        let dir = folder.path();
        shell(&repository(), &format!("cp -R docker '{}'", dir.display()));
        let _container = CleanUp(dir, format!("docker rm --force --volumes {name}"));

        let published = PORTS.map(|(port, ..)| format!("--publish 127.0.0.1::{port}")).join(" ");
        shell(dir, &format!("docker run --detach --name {name} {published} {IMAGE}"));
        let token = eventually("the token is printed", || printed_token(&shell(dir, &format!("docker logs {name}"))));
        let addresses = PORTS.map(|(port, ..)| shell(dir, &format!("docker port {name} {port}")).parse().unwrap());
        check_ports(addresses, &token, "otr_wrong");

        // The copy has a tag and ports of its own, so that it does not disturb a running installation.
        let mut text = file("docker-compose.yml").replace("image: outrigger\n", &format!("image: {IMAGE}\n"));
        for (port, ..) in PORTS {
            text = text.replace(&format!(":{port}:{port}"), &format!("::{port}"));
        }
        fs::write(dir.join("docker-compose.yml"), text).unwrap();
        let token = make_secrets(dir);
        let compose = format!("docker compose --project-name {name}");
        let _project = CleanUp(dir, format!("{compose} --profile kafka down --volumes"));
        shell(dir, &format!("chmod -R a+rX docker && {compose} up --no-build --wait cache-proxy queue-bridge"));
        let addresses =
            PORTS.map(|(port, _, service)| shell(dir, &format!("{compose} port {service} {port}")).parse().unwrap());
        check_ports(addresses, &token, "otr_wrong");
        check_publish(addresses[5], &token);

        let next = new_token("next", "ingest,admin,cache,queue", &[]);
        write_tokens(&dir.join("secrets/hashes/tokens.yaml"), &[&next]);
        shell(dir, "chmod a+r secrets/hashes/tokens.yaml");
        check_ports(addresses, &next.secret, &token);

        let on_kafka = "COMPOSE_PROFILES=kafka QUEUE_BACKEND_URL=kafka://kafka:9092";
        shell(dir, &format!("{on_kafka} {compose} up --no-build --wait kafka queue-bridge && {compose} stop rabbitmq"));
        check_publish(shell(dir, &format!("{compose} port queue-bridge 7072")).parse().unwrap(), &next.secret);
    }
}
