//! The fields of a line of an access log, under the names that nginx has for most of them.

use super::{Format, RequestLine, quoted};
use crate::limits::LINE_FIELDS_MAX;
use crate::names::id_key;
use core::net::SocketAddr;

/// Istio writes up to this many details between Envoy's flags and its figures.
const ISTIO_DETAILS_MAX: usize = 3;
/// What follows the figures in the default formats of Envoy, and from the sixth on of Istio. An empty name is left out.
const ENVOY_TEXTS: [&str; 6] = ["", "user_agent", "request_id", "vhost", "upstream_addr", "upstream_cluster"];

/// The logger with which Spring Cloud Gateway writes its access log.
const NETTY_LOGGER: &str = "http.server.AccessLog";

/// The attributes of a line.
#[derive(Debug, Default)]
pub struct AccessFields<'t> {
    /// Those whose values are texts.
    pub texts: Vec<(&'t str, &'t str)>,
    /// Those whose values are numbers.
    pub numbers: Vec<(&'static str, i64)>,
}

impl<'t> RequestLine<'t> {
    /// Reads all that the line has.
    pub fn fields(&self) -> AccessFields<'t> {
        let mut fields = AccessFields::default();
        fields.numbers.push(("status", i64::from(self.status)));
        fields.add_request(self.request);
        if self.format == Format::Haproxy {
            fields.add_haproxy(self.client, self.between);
            fields.add_appended(self.after, |_, _| {});
        } else if self.format == Format::LoadBalancer {
            fields.add_load_balancer(self.before, self.after);
        } else if let Some(flags) = self.response_flags() {
            fields.add_text("response_flags", flags);
            fields.add_envoy(self.after);
        } else {
            fields.add_client(self.client);
            if self.has_common_time() && !self.client.is_empty() && !self.between.contains(' ') {
                fields.add_text("vhost", self.between);
            }
            fields.add_combined(self.after);
            // Other servers write microseconds in this place.
            if self.before.contains(NETTY_LOGGER) {
                fields.add_number("duration_ms", values(self.after).nth(1).unwrap_or(""));
            }
        }
        fields
    }
}

impl<'t> AccessFields<'t> {
    /// The first value of a key counts. A dash stands for none, and so do Apache's empty quotes.
    fn add_text(&mut self, key: &'t str, value: &'t str) {
        if !key.is_empty() && !matches!(value, "" | "-" | "\"\"") && self.texts.iter().all(|(known, _)| *known != key) {
            self.texts.push((key, value));
        }
    }

    fn add_number(&mut self, key: &'static str, digits: &str) {
        self.numbers.extend(digits.parse().ok().map(|number| (key, number)));
    }

    /// Reads `GET /pay?id=7 HTTP/1.1`. Anything may have been sent in its place.
    fn add_request(&mut self, request: &'t str) {
        let Some((method, rest)) = request.split_once(' ') else { return };
        let (target, protocol) = rest.split_once(' ').unwrap_or((rest, ""));
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        for (key, value) in [("method", method), ("path", path), ("query", query), ("protocol", protocol)] {
            self.add_text(key, value);
        }
    }

    /// Reads `10.0.0.7 - anna`. Apache may write a virtual host before it, and a logger its header.
    fn add_client(&mut self, client: &'t str) {
        let words: Vec<&str> = client.split(' ').collect();
        let (host, address, user) = match words[..] {
            [host, address, "-", user] if !host.ends_with(':') => (host, address, user),
            [.., address, "-", user] => ("", address, user),
            // The second word is what identd has said about the client.
            [address, _, user] if address.contains(['.', ':']) => ("", address, user),
            _ => return,
        };
        self.add_text("remote_addr", address);
        self.add_text("remote_user", user);
        self.add_text("vhost", host);
    }

    /// Reads `5 "referer" "agent"`, and what operators append. APISIX has the seconds before the referer.
    fn add_combined(&mut self, after_status: &'t str) {
        let (bytes, mut rest) = next_value(after_status);
        self.add_number("bytes", bytes);
        let (first, after_first) = next_value(rest);
        if is_seconds(first) {
            self.add_text("request_time", first);
            rest = after_first;
        }
        let Some((referer, rest)) = quoted(rest) else { return };
        let (agent, rest) = quoted(rest).unwrap_or_default();
        self.add_text("referer", referer);
        self.add_text("user_agent", agent);
        self.add_appended(rest, AccessFields::add_unnamed);
    }

    /// Reads pairs, and passes other values to `add_unnamed`.
    fn add_appended(&mut self, mut rest: &'t str, add_unnamed: fn(&mut Self, &'t str)) {
        for _ in 0..LINE_FIELDS_MAX {
            let is_key = |key: &str| key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            let (key, written) = rest.split_once('=').filter(|(key, _)| is_key(key)).unwrap_or(("", rest));
            let value;
            (value, rest) = next_value(written);
            // The ids of a trace become fields of the record itself.
            if key.is_empty() {
                add_unnamed(self, value);
            } else if id_key(key).is_none() {
                self.add_text(key, value);
            }
            if rest.is_empty() {
                return;
            }
        }
    }

    /// Reads the values that show what they are, as ingress-nginx, APISIX and Traefik append them.
    fn add_unnamed(&mut self, value: &'t str) {
        let has = |key: &str| self.texts.iter().any(|(known, _)| *known == key);
        if is_seconds(value) {
            let is_second = has("request_time");
            self.add_text(if is_second { "upstream_response_time" } else { "request_time" }, value);
        } else if value.parse::<SocketAddr>().is_ok() {
            self.add_text("upstream_addr", value);
        } else if let Some(name) = value.strip_prefix('[').and_then(|name| name.strip_suffix(']')) {
            self.add_text("proxy_upstream_name", name);
        } else if value
            .rsplit_once('@')
            .is_some_and(|(_, provider)| provider.bytes().all(|byte| byte.is_ascii_lowercase()))
        {
            self.add_text("RouterName", value);
        } else if let Some(address) = value.strip_prefix("http://")
            && has("RouterName")
        {
            self.add_text("upstream_addr", address);
        } else if let Some(millis) = value.strip_suffix("ms") {
            self.add_number("duration_ms", millis);
        }
    }

    /// Reads the twelve words before the request, and `"agent" cipher protocol arn:…:targetgroup/pay/73e2` after it.
    fn add_load_balancer(&mut self, before: &'t str, after: &'t str) {
        let words: Vec<&str> = before.split(' ').collect();
        let [_, _, elb, client, target, first, of_target, last, _, target_status, _, sent] = words[..] else { return };
        self.add_number("bytes", sent);
        // A step that did not happen has -1.
        let millis = [first, of_target, last].map(|seconds| seconds.replace('.', "").parse().unwrap_or(0).max(0));
        self.numbers.push(("duration_ms", millis.into_iter().fold(0, i64::saturating_add)));
        self.add_text("elb", elb);
        self.add_text("remote_addr", without_port(client));
        self.add_text("upstream_addr", target);
        self.add_text("upstream_status", target_status);
        self.add_text("upstream_response_time", if is_seconds(of_target) { of_target } else { "" });
        let mut values = values(after);
        self.add_text("user_agent", values.next().unwrap_or(""));
        self.add_text("target_group", values.nth(2).and_then(|arn| arn.split('/').nth(1)).unwrap_or(""));
    }

    /// Reads `UF 0 91 30 - "forwarded for" "agent" "id" "host" "10.0.0.9:8080"`.
    fn add_envoy(&mut self, after_status: &'t str) {
        let mut values = values(after_status).skip(1).peekable();
        for _ in 0..ISTIO_DETAILS_MAX {
            values.next_if(|value| value.parse::<u64>().is_err());
        }
        let figures: Vec<&str> = values.by_ref().take(4).collect();
        let [_received, sent, duration_ms, upstream_ms] = figures[..] else { return };
        self.add_number("bytes", sent);
        self.add_number("duration_ms", duration_ms);
        self.add_number("upstream_service_time", upstream_ms);
        for (key, value) in ENVOY_TEXTS.into_iter().zip(&mut values) {
            // Operators append their own values where Istio has its cluster, such as `outbound|8080||pay`.
            if key != "upstream_cluster" || value.contains('|') || value.ends_with("Cluster") {
                self.add_text(key, value);
            }
        }
        // Istio goes on with its own two addresses, the client's, the name of the server, and the route.
        if let Some(client) = values.nth(2).filter(|client| client.parse::<SocketAddr>().is_ok()) {
            self.add_text("remote_addr", without_port(client));
            self.add_text("route_name", values.nth(1).unwrap_or(""));
        }
    }

    /// Reads `10.0.0.7:5000` and `front back/web1 0/0/1/2/3 200 5 - - ---- 1/1/0/0/0 0/0`.
    fn add_haproxy(&mut self, client: &'t str, figures: &'t str) {
        let words: Vec<&str> = figures.split(' ').collect();
        let [frontend, route, timers, _status, bytes, ref rest @ ..] = words[..] else { return };
        let (backend, server) = route.split_once('/').unwrap_or((route, ""));
        self.add_number("bytes", bytes);
        self.add_number("duration_ms", timers.rsplit('/').next().unwrap_or(""));
        self.add_text("remote_addr", without_port(client.rsplit(' ').next().unwrap_or("")));
        self.add_text("frontend", frontend);
        self.add_text("backend", backend);
        self.add_text("server", server);
        self.add_text("termination_state", rest.get(2).unwrap_or(&""));
        // The fourth timer is the wait for the server's headers, or -1.
        self.add_number("upstream_service_time", timers.split('/').nth(3).filter(|timer| *timer != "-1").unwrap_or(""));
        let captured = figures.split_once(" {").and_then(|(_, rest)| rest.split_once('}'));
        self.add_text("captured_request_headers", captured.map_or("", |(headers, _)| headers));
    }
}

/// The first word or quoted text, and what follows it.
fn next_value(text: &str) -> (&str, &str) {
    quoted(text).or_else(|| text.split_once(' ')).unwrap_or((text, ""))
}

fn values(mut rest: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        if rest.is_empty() {
            return None;
        }
        let value;
        (value, rest) = next_value(rest);
        Some(value)
    })
}

/// True for seconds with three decimals, as nginx writes them.
fn is_seconds(value: &str) -> bool {
    matches!(value.as_bytes(), [.., b'.', _, _, _]) && value.len() < 10 && value.parse::<f64>().is_ok()
}

fn without_port(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host.trim_matches(['[', ']']))
}
