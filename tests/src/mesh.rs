//! A service mesh of real Envoys that are set up as Istio sets them up.
//!
//! `istio-ingressgateway` calls `checkout` and `stock`. `checkout` (Python SDK) calls `cart` (JavaScript SDK) and `stock`,
//! which has no SDK. All three are in the namespace `shop` and have a sidecar.
//!
//! Start at [`Mesh::start`].

use crate::environment::{real_input_dir, repository};
use crate::real_input::{Encoding, ExternalProcess};
use basics::ignore_error;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::Command;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::OutriggerProcess;
use testkit::{DEADLINE, reserve_address};

const RETRY_ONCE: &str = ", retry_policy: { retry_on: gateway-error, num_retries: 1 }";
const ALWAYS_OPEN: &str = "circuit_breakers: { thresholds: [ { max_pending_requests: 0, max_requests: 0 } ] },";
const NO_TOKENS: &str = r#"{ match: { prefix: /stock/limited }, route: { cluster: "inbound|80||" }, typed_per_filter_config: { limit: {
    "@type": type.googleapis.com/envoy.extensions.filters.http.local_ratelimit.v3.LocalRateLimit, stat_prefix: limit,
    token_bucket: { max_tokens: 0, fill_interval: 3600s },
    filter_enabled: { default_value: { numerator: 100 } }, filter_enforced: { default_value: { numerator: 100 } } } } }"#;

/// The proxies and the services.
#[derive(Debug)]
pub struct Mesh {
    gateway: SocketAddr,
    programs: Vec<ExternalProcess>,
}

/// The configuration of one Envoy.
struct Proxy {
    app: &'static str,
    is_gateway: bool,
    listeners: String,
    clusters: String,
}

impl Mesh {
    /// Starts all of them; they report to `collector`.
    ///
    /// `/checkout/cart/REST` makes `checkout` call `cart`, or `stock` for `stock/REST`. For the gateway and for `checkout`,
    /// `/stock/flaky` succeeds at the second attempt, `/stock/broken` fails and `/stock/limited` exceeds a rate limit. For
    /// `checkout`, `full` meets an open circuit breaker and `none` has no host.
    pub fn start(work_dir: &Path, collector: &OutriggerProcess) -> Mesh {
        assert!(
            real_input_dir().join("prepared").is_file(),
            "the real senders are not installed; run `cargo xtask test sdks`"
        );
        let [gateway, checkout_in, checkout_out, cart_in, stock_in] =
            [(); 5].map(|()| reserve_address().expect("a port is free"));
        let cart = ExternalProcess::node_service(work_dir, collector.otlp_http, Encoding::HttpJson);
        let checkout = ExternalProcess::python_service(work_dir, collector.otlp_grpc, Encoding::Grpc, checkout_out);

        let mut of_gateway = Proxy::new("istio-ingressgateway", true);
        let routes = [
            of_gateway.route("/checkout", "checkout", "", Some(checkout_in), ""),
            of_gateway.route("/stock", "stock", "", Some(stock_in), RETRY_ONCE),
        ];
        of_gateway.listen(gateway, "OUTBOUND", &routes);

        let mut of_checkout = Proxy::sidecar("checkout", checkout_in, checkout.address);
        let routes = [
            of_checkout.route("/cart/stock/full", "stock", "full", Some(stock_in), ""),
            of_checkout.route("/cart/stock/none", "stock", "none", None, ""),
            of_checkout.route(
                "/cart/stock",
                "stock",
                "",
                Some(stock_in),
                &format!("{RETRY_ONCE}, prefix_rewrite: /stock"),
            ),
            of_checkout.route("/cart", "cart", "", Some(cart_in), ""),
        ];
        of_checkout.listen(checkout_out, "OUTBOUND", &routes);

        let proxies = [
            (Proxy::sidecar("stock", stock_in, serve_stock()), "stock-proxy", stock_in),
            (Proxy::sidecar("cart", cart_in, cart.address), "cart-proxy", cart_in),
            (of_checkout, "checkout-proxy", checkout_out),
            (of_gateway, "gateway", gateway),
        ];
        let mut programs = vec![checkout, cart];
        programs
            .extend(proxies.map(|(proxy, name, address)| proxy.start(name, address, work_dir, collector.otlp_grpc)));
        Mesh { gateway, programs }
    }

    /// Sends a request to the gateway, and returns the status of its response. Sidecars deny a stranger.
    pub fn get(&self, path: &str, is_stranger: bool) -> u16 {
        let headers = [("x-stranger", if is_stranger { "INBOUND" } else { "no" })];
        let mut connection = HttpConnection::connect(self.gateway, DEADLINE).expect("the gateway listens");
        connection.request("GET", path, &headers, &[]).expect("the gateway answers").status
    }

    /// Ends all of them.
    pub fn stop(self) {
        for program in self.programs {
            program.stop();
        }
    }
}

impl Proxy {
    fn new(app: &'static str, is_gateway: bool) -> Proxy {
        Proxy { app, is_gateway, listeners: String::new(), clusters: String::new() }
    }

    fn sidecar(app: &'static str, inbound: SocketAddr, service: SocketAddr) -> Proxy {
        let mut proxy = Proxy::new(app, false);
        proxy.cluster("inbound|80||", Some(service), "");
        proxy.listen(inbound, "INBOUND", &[NO_TOKENS.replace('\n', ""), route("/", app, "inbound|80||", "")]);
        proxy
    }

    /// Adds the cluster of a service's subset, and returns a route to it.
    fn route(&mut self, prefix: &str, service: &str, subset: &str, host: Option<SocketAddr>, more: &str) -> String {
        let cluster = format!("outbound|80|{subset}|{service}.shop.svc.cluster.local");
        self.cluster(&cluster, host, if subset == "full" { ALWAYS_OPEN } else { "" });
        route(prefix, service, &cluster, more)
    }

    fn cluster(&mut self, name: &str, host: Option<SocketAddr>, more: &str) {
        let host = host.map_or_else(String::new, |host| {
            format!(
                "{{ endpoint: {{ address: {{ socket_address: {{ address: 127.0.0.1, port_value: {} }} }} }} }}",
                host.port()
            )
        });
        let hosts = format!("{{ cluster_name: hosts, endpoints: [ {{ lb_endpoints: [ {host} ] }} ] }}");
        self.clusters += &format!("  - {{ name: \"{name}\", {more} load_assignment: {hosts} }}\n");
    }

    fn listen(&mut self, address: SocketAddr, direction: &str, routes: &[String]) {
        self.listeners += &template("listener.yaml")
            .replace("@PORT@", &address.port().to_string())
            .replace("@DIRECTION@", direction)
            .replace("@ROUTES@", &routes.join(", "))
            .replace("@HAS_ATTEMPT_SPANS@", &self.is_gateway.to_string());
    }

    fn start(self, name: &'static str, address: SocketAddr, work_dir: &Path, otlp_grpc: SocketAddr) -> ExternalProcess {
        let (node_type, namespace) = if self.is_gateway { ("router", "istio-system") } else { ("sidecar", "shop") };
        let config = template("proxy.yaml")
            .replace("@LISTENERS@", &self.listeners)
            .replace("@CLUSTERS@", &self.clusters)
            .replace("@NODE_TYPE@", node_type)
            .replace("@APP@", self.app)
            .replace("@NAMESPACE@", namespace)
            .replace("@OTLP_GRPC_PORT@", &otlp_grpc.port().to_string());
        let config_path = work_dir.join(format!("{name}.yaml"));
        fs::write(&config_path, config).expect("the work directory can be written");
        let mut command = Command::new(real_input_dir().join("venv/bin/envoy"));
        command.arg("--config-path").arg(config_path);
        command.args(["--disable-hot-restart", "--concurrency", "1", "--log-level", "warning"]);
        ExternalProcess::start(name, command, address, work_dir)
    }
}

fn template(name: &str) -> String {
    fs::read_to_string(repository().join("tests/real-input/mesh").join(name))
        .expect("the template is in the repository")
}

fn route(prefix: &str, service: &str, cluster: &str, more: &str) -> String {
    let decorator = format!("decorator: {{ operation: \"{service}.shop.svc.cluster.local:80/*\" }}");
    format!("{{ match: {{ prefix: {prefix} }}, {decorator}, route: {{ cluster: \"{cluster}\"{more} }} }}")
}

/// Serves `stock` until the process ends.
fn serve_stock() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("a listener has an address");
    std::thread::spawn(move || {
        let mut is_failing = false;
        for mut connection in listener.incoming().flatten() {
            let head: Vec<String> =
                BufReader::new(&connection).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
            let asks_for = |path: &str| head.first().is_some_and(|line| line.contains(path));
            is_failing ^= asks_for("/flaky");
            let status = match () {
                () if asks_for("/broken") => 500,
                () if asks_for("/flaky") && is_failing => 503,
                () => 200,
            };
            let response = format!("HTTP/1.1 {status} -\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
            ignore_error(connection.write_all(response.as_bytes()), "the test notices a missing answer");
        }
    });
    address
}
