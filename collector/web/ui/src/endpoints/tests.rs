use super::*;

fn endpoints(ip: &str, has_tls: bool) -> Endpoints {
    let at = |port| SocketAddr::new(ip.parse().unwrap(), port);
    Endpoints {
        otlp_grpc: at(14317),
        otlp_http: at(14318),
        web: at(17070),
        queue: Some(at(17072)),
        has_tls,
        has_credentials: false,
    }
}

#[track_caller]
fn check(endpoints: Endpoints, host: Option<&str>, want: &str) {
    assert_eq!(endpoints.shown(host).otlp_http, want);
}

#[test]
fn senders_are_reported_the_ports_that_are_open() {
    check(endpoints("127.0.0.1", false), Some("localhost:17070"), "http://127.0.0.1:14318");
    check(endpoints("127.0.0.1", true), None, "https://127.0.0.1:14318");
}

#[test]
fn a_listener_on_all_addresses_is_named_as_the_reader_reached_it() {
    check(endpoints("0.0.0.0", false), Some("telemetry.example:17070"), "http://telemetry.example:14318");
    check(endpoints("0.0.0.0", false), None, "http://0.0.0.0:14318");
    assert_eq!(endpoints("0.0.0.0", false).shown(Some("shop:17070")).queue.unwrap(), "http://shop:17072");
}

#[test]
fn a_host_that_could_be_more_than_a_host_is_not_shown() {
    assert_eq!(plain_host("telemetry.example:7070"), Some("telemetry.example"));
    for host in ["<script>", "a b", "$(reboot)", "", ":7070", "x'y:1"] {
        assert_eq!(plain_host(host), None, "{host}");
    }
}
