//! Real senders of others: a gateway and two services that report logs, spans and metrics through the OpenTelemetry SDKs.
//!
//! Their packages are installed by `tests/real-input/prepare.sh` (`cargo xtask test sdks` calls it). Always true: what is
//! started here is ended here, by its id.
//!
//! Start at [`Fleet::start`].

use crate::environment::{real_input_dir, repository, suite_command};
use basics::ignore_error;
use rustix::process::{Pid, Signal, kill_process};
use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use testkit::http_client::{self, HttpConnection, HttpResponse};
use testkit::outrigger_process::OutriggerProcess;
use testkit::{DEADLINE, eventually, reserve_address};

/// Which OTLP transport and encoding a service uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Encoding {
    /// gRPC.
    Grpc,
    /// HTTP with protobuf.
    HttpProtobuf,
    /// HTTP with JSON.
    HttpJson,
}

/// The gateway and the services behind it: edge, then checkout (Python), then cart (Node), which asks a database.
#[derive(Debug)]
pub struct Fleet {
    /// Where requests come in.
    pub gateway: Gateway,
    python: ExternalProcess,
    node: ExternalProcess,
}

impl Fleet {
    /// Starts all of them; they report to `collector`.
    pub fn start(work_dir: &Path, collector: &OutriggerProcess, python: Encoding, node: Encoding) -> Fleet {
        let is_prepared = real_input_dir().join("prepared").is_file();
        assert!(is_prepared, "the real senders are not installed; run {}", suite_command());
        let node = ExternalProcess::node_service(work_dir, collector.otlp_http, node);
        let target = if python == Encoding::Grpc { collector.otlp_grpc } else { collector.otlp_http };
        let python = ExternalProcess::python_service(work_dir, target, python, node.address);
        let gateway = Gateway::start(work_dir, collector.otlp_grpc, &python, &node);
        Fleet { gateway, python, node }
    }

    /// Ends all of them, each after it has sent what it held.
    pub fn stop(self) {
        self.gateway.running.stop();
        self.python.stop();
        self.node.stop();
    }
}

/// A program of others that runs for a test.
#[derive(Debug)]
pub struct ExternalProcess {
    name: &'static str,
    child: Child,
    log_path: PathBuf,
    /// Where it takes requests.
    pub address: SocketAddr,
}

impl ExternalProcess {
    /// Starts the service that reports through the OpenTelemetry SDK for Python. It asks `cart`.
    pub(crate) fn python_service(
        work_dir: &Path,
        otlp: SocketAddr,
        encoding: Encoding,
        cart: SocketAddr,
    ) -> ExternalProcess {
        let address = reserve_address().expect("a port is free");
        let mut command = Command::new(real_input_dir().join("venv/bin/python"));
        let protocol = match encoding {
            Encoding::Grpc => "grpc",
            Encoding::HttpProtobuf => "http",
            Encoding::HttpJson => panic!("the SDK for Python sends no JSON"),
        };
        command.arg(repository().join("tests/real-input/python-service/checkout.py"));
        let port = address.port().to_string();
        let cart_port = cart.port().to_string();
        command.args([&port, &format!("http://{otlp}"), protocol, &cart_port]);
        ExternalProcess::start("checkout", command, address, work_dir)
    }

    /// Starts the service that reports through the OpenTelemetry SDK for JavaScript.
    pub(crate) fn node_service(work_dir: &Path, otlp: SocketAddr, encoding: Encoding) -> ExternalProcess {
        let address = reserve_address().expect("a port is free");
        let encoding = match encoding {
            Encoding::HttpJson => "json",
            Encoding::HttpProtobuf => "protobuf",
            Encoding::Grpc => panic!("this service does not send gRPC"),
        };
        let mut command = Command::new("node");
        // The program stands beside its packages, because that is where Node looks for them.
        command.arg(real_input_dir().join("node/cart.js"));
        command.args([&address.port().to_string(), &format!("http://{otlp}"), encoding]);
        ExternalProcess::start("cart", command, address, work_dir)
    }

    /// Starts `command` and waits until it listens on `address`.
    pub fn start(name: &'static str, mut command: Command, address: SocketAddr, work_dir: &Path) -> ExternalProcess {
        let log_path = work_dir.join(format!("{name}.log"));
        let log = File::create(&log_path).expect("the work directory can be written");
        let log_too = log.try_clone().expect("a file can be shared");
        command.stdin(Stdio::null()).stdout(log).stderr(log_too);
        let child =
            command.spawn().unwrap_or_else(|error| panic!("cannot start {name} ({error}); run {}", suite_command()));
        let mut running = ExternalProcess { name, child, log_path, address };
        running.wait_listening();
        running
    }

    fn wait_listening(&mut self) {
        eventually(&format!("{} listens", self.name), || {
            let ended = self.child.try_wait().expect("a child can be looked after");
            assert!(ended.is_none(), "{} ended with {ended:?}", self.name);
            HttpConnection::connect(self.address, DEADLINE)
        });
    }

    /// All it printed so far.
    pub fn printed(&self) -> String {
        fs::read_to_string(&self.log_path).unwrap_or_default()
    }

    /// Its process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends it a signal.
    pub fn signal(&self, signal: Signal) {
        if let Some(id) = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw) {
            kill_process(id, signal).expect("a running process can be signalled");
        }
    }

    /// Asks it to stop and waits for its end, so that all it held has been sent.
    pub fn stop(mut self) {
        self.signal(Signal::TERM);
        eventually(&format!("{} has stopped", self.name), || {
            self.child.try_wait().expect("a child can be looked after")
        });
    }
}

impl Drop for ExternalProcess {
    fn drop(&mut self) {
        ignore_error(self.child.kill(), "the guest has ended already");
        ignore_error(self.child.wait(), "the guest has been waited for already");
        if thread::panicking() {
            eprintln!("{} printed:\n{}", self.name, self.printed());
        }
    }
}

/// A real Envoy in front of the two services.
#[derive(Debug)]
pub struct Gateway {
    running: ExternalProcess,
}

impl Gateway {
    /// Starts it; its access log, its spans and its statistics go to `otlp_grpc`.
    fn start(work_dir: &Path, otlp_grpc: SocketAddr, python: &ExternalProcess, node: &ExternalProcess) -> Gateway {
        let address = reserve_address().expect("a port is free");
        let admin = reserve_address().expect("a port is free");
        let mut config = fs::read_to_string(repository().join("tests/real-input/gateway/envoy.yaml"))
            .expect("the gateway's configuration is in the repository");
        for (name, address) in [
            ("@ADMIN_PORT@", admin),
            ("@GATEWAY_PORT@", address),
            ("@OTLP_GRPC_PORT@", otlp_grpc),
            ("@PYTHON_PORT@", python.address),
            ("@NODE_PORT@", node.address),
        ] {
            config = config.replace(name, &address.port().to_string());
        }
        let config_path = work_dir.join("envoy.yaml");
        fs::write(&config_path, config).expect("the work directory can be written");
        let mut command = Command::new(real_input_dir().join("venv/bin/envoy"));
        command.arg("--config-path").arg(config_path);
        command.args(["--use-dynamic-base-id", "--concurrency", "1", "--log-level", "warning"]);
        Gateway { running: ExternalProcess::start("edge", command, address, work_dir) }
    }

    /// Sends a request through the gateway, within the trace `trace_id` (32 hex digits).
    pub fn get(&self, path: &str, trace_id: &str) -> HttpResponse {
        let traceparent = format!("00-{trace_id}-00f067aa0ba902b7-01");
        let mut connection = HttpConnection::connect(self.running.address, DEADLINE).expect("the gateway listens");
        connection.request("GET", path, &[("traceparent", &traceparent)], &[]).expect("the gateway answers")
    }

    /// Sends a request through the gateway without a trace; the gateway begins one.
    pub fn get_untraced(&self, path: &str) -> HttpResponse {
        http_client::get(self.running.address, path, DEADLINE).expect("the gateway answers")
    }
}
