//! The fields of a line of an access log, under the names that nginx has for most of them.

use super::{RequestLine, quoted};
use crate::limits::LINE_FIELDS_MAX;
use crate::names::id_key;
use core::net::SocketAddr;

/// Istio writes up to this many details between Envoy's flags and its figures.
const ISTIO_DETAILS_MAX: usize = 3;
/// What follows the figures in the default formats of Envoy, and from the sixth on of Istio. An empty name is left out.
const ENVOY_TEXTS: [&str; 6] = ["", "user_agent", "request_id", "vhost", "upstream_addr", "upstream_cluster"];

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
        if self.is_haproxy {
            fields.add_haproxy(self.client, self.between);
        } else if let Some(flags) = self.response_flags() {
            fields.add_text("response_flags", flags);
            fields.add_envoy(self.after);
        } else {
            fields.add_client(self.client);
            if self.has_common_time() && !self.client.is_empty() && !self.between.contains(' ') {
                fields.add_text("vhost", self.between);
            }
            fields.add_combined(self.after);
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
        self.add_appended(rest);
    }

    /// Reads pairs, and the values that show what they are: nginx's `$request_time` and `$upstream_addr`.
    fn add_appended(&mut self, mut rest: &'t str) {
        for _ in 0..LINE_FIELDS_MAX {
            let is_key = |key: &str| key.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            let (key, written) = rest.split_once('=').filter(|(key, _)| is_key(key)).unwrap_or(("", rest));
            let value;
            (value, rest) = next_value(written);
            let key = match key {
                "" if is_seconds(value) => "request_time",
                "" if value.parse::<SocketAddr>().is_ok() => "upstream_addr",
                _ => key,
            };
            // The ids of a trace become fields of the record itself.
            if id_key(key).is_none() {
                self.add_text(key, value);
            }
            if rest.is_empty() {
                return;
            }
        }
    }

    /// Reads `UF 0 91 30 - "forwarded for" "agent" "id" "host" "10.0.0.9:8080"`.
    fn add_envoy(&mut self, after_status: &'t str) {
        let mut values = values(after_status).skip(1).peekable();
        for _ in 0..ISTIO_DETAILS_MAX {
            values.next_if(|value| value.parse::<u64>().is_err());
        }
        let figures: Vec<&str> = values.by_ref().take(4).collect();
        let [_received, sent, duration_ms, _upstream_ms] = figures[..] else { return };
        self.add_number("bytes", sent);
        self.add_number("duration_ms", duration_ms);
        for (key, value) in ENVOY_TEXTS.into_iter().zip(&mut values) {
            // Operators append their own values where Istio has its cluster, such as `outbound|8080||pay`.
            if key != "upstream_cluster" || value.contains('|') || value.ends_with("Cluster") {
                self.add_text(key, value);
            }
        }
        // Istio goes on with its own two addresses, and then the client's.
        if let Some(client) = values.nth(2).filter(|client| client.parse::<SocketAddr>().is_ok()) {
            self.add_text("remote_addr", without_port(client));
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
