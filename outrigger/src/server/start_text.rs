//! The text printed after a start: what listens where, where the data is, what to try first.
//!
//! It is a pure function of [`StartFacts`], so every variant has a unit test. It goes to standard output; log records
//! go to standard error.

use crate::client::connection::URL_DEFAULT;
use crate::client::otlp::OTLP_DEFAULT;
use crate::output::table::Table;
use crate::plural::counted;
use collector::{Addresses, OidcConfig};
use std::net::SocketAddr;

/// The facts that the start text is built from.
#[derive(Debug, Clone)]
pub(crate) struct StartFacts {
    /// Each of these three is set when its service runs.
    pub(crate) collector: Option<CollectorFacts>,
    pub(crate) cache_proxy: Option<cache_proxy::Addresses>,
    /// `None` with a backend.
    pub(crate) embedded_cache: Option<EmbeddedCacheFacts>,
    pub(crate) queue_bridge: Option<queue_bridge::Addresses>,
    /// As an absolute path.
    pub(crate) data_dir: String,
    /// Where the configuration is from.
    pub(crate) configuration: String,
    pub(crate) memory_budget_bytes: u64,
    pub(crate) memory_budget_written: String,
    pub(crate) has_tls: bool,
    /// Whether clients must present a certificate.
    pub(crate) wants_certificates: bool,
    pub(crate) has_tokens: bool,
    /// How this program was called.
    pub(crate) program: String,
}

/// Facts about the embedded cache for the start text.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EmbeddedCacheFacts {
    pub(crate) keys_bytes_max: u64,
    pub(crate) when_full: cache_proxy::WhenFull,
    pub(crate) saves_on_stop: bool,
}

/// Facts about the collector for the start text.
#[derive(Debug, Clone)]
pub(crate) struct CollectorFacts {
    pub(crate) addresses: Addresses,
    /// The syslog listeners, as URLs.
    pub(crate) syslog: Vec<String>,
    /// The Prometheus configuration files.
    pub(crate) scrape_files: Vec<String>,
    /// Days until no more parts fit, at the rate of the last days; `None` when old parts expire by age first.
    pub(crate) storage_left_days: Option<f64>,
    /// Which retention is remembered, and which data this start removes or holds back.
    pub(crate) retention_notes: Vec<String>,
    pub(crate) wal_budget_bytes: u64,
    pub(crate) request_bytes_max: u64,
    /// Whether the log records of this process can be searched here.
    pub(crate) keeps_own_logs: bool,
    /// The identity provider that people sign in with.
    pub(crate) oidc: Option<OidcConfig>,
    /// The URL of its bucket, and its name there.
    pub(crate) bucket: Option<(String, String)>,
}

/// A line of the table: name, value, and the key that sets it.
type Row = (&'static str, String, &'static str);

/// The record that the first command sends.
const FIRST_RECORD: &str = r#"{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"shop"}}]},"scopeLogs":[{"logRecords":[{"severityText":"INFO","body":{"stringValue":"hello outrigger"}}]}]}]}"#;

/// Says how to get a credential: the collector's token file holds only hashes, so there is no token to copy.
const CREDENTIAL: &str = "
`outrigger token new NAME --scope ingest,query > FILE-WITH-TOKEN` creates a TOKEN and prints what to add to security.token_file.
";

/// With an identity provider alone, the commands that are suggested otherwise would be refused.
const ONLY_PEOPLE: &str =
    "Senders on this machine need no token. The CLI, Grafana and Prometheus need one: see `outrigger token new --help`.
";

impl StartFacts {
    /// The text, with a final newline.
    pub(crate) fn text(&self) -> String {
        let version = crate::VERSION;
        let rows = self.rows();
        let table = Table::new(rows.iter().map(|(name, value, key)| [*name, value.as_str(), *key])).indent(2);
        let mut text = format!("Outrigger {version} is running.\n\n{table}");
        if let Some(collector) = &self.collector {
            if !collector.retention_notes.is_empty() {
                text.push('\n');
            }
            for note in &collector.retention_notes {
                text.push_str(&format!("Retention: {note}.\n"));
            }
            let addresses = &collector.addresses;
            match &collector.oidc {
                None => text.push_str(&format!("\nOpen {} in a browser.\n", self.local_url(addresses.web))),
                Some(oidc) => {
                    let page = oidc.public_origin();
                    let name = oidc.shown_name();
                    let redirect = oidc.redirect_uri();
                    text.push_str(&format!("\nOpen {page} in a browser, and sign in with {name}.\n"));
                    text.push_str(&format!("The provider must allow the redirect URI {redirect}\n"));
                }
            }
            if collector.oidc.is_some() && !self.has_tokens && !self.wants_certificates {
                return text + ONLY_PEOPLE + &self.last_lines();
            }
            text.push_str("From another terminal, send your first log record and search for it:\n");
            text.push_str(&format!("  {}\n  {}\n", self.send_command(addresses), self.find_command(addresses)));
            if self.is_found_by_default(addresses) {
                let program = &self.program;
                text.push_str(&format!("Nothing to send yet? Run `{program} demo` for sample data.\n"));
            }
            if self.has_tokens {
                text.push_str(CREDENTIAL);
            }
            let web = self.local_url(addresses.web);
            text.push_str(&format!("\nPrometheus can scrape the metrics of all services at {web}/metrics/fleet\n"));
        }
        text + &self.last_lines()
    }

    /// Says how to stop, and what survives that.
    fn last_lines(&self) -> String {
        let mut text = "\nPress Ctrl-C to stop.".to_owned();
        match (self.collector.is_some(), self.queue_bridge.is_some()) {
            (true, true) => text.push_str(" Acknowledged telemetry and messages survive a stop or a crash."),
            (true, false) => text.push_str(" Acknowledged telemetry survives a stop or a crash."),
            (false, true) => text.push_str(" Acknowledged messages survive a stop or a crash."),
            (false, false) => {}
        }
        if let Some(cache) = self.embedded_cache
            && self.cache_proxy.is_some()
        {
            text.push_str(if cache.saves_on_stop {
                "\nThe cache is saved at a stop; only its durable keys survive a crash."
            } else {
                "\nThe cache is not saved; only its durable keys survive a stop or a crash."
            });
        }
        text + "\n\n"
    }

    fn rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        if let Some(collector) = &self.collector {
            let Addresses { otlp_grpc, otlp_http, web } = collector.addresses;
            rows.push(("OTLP gRPC", self.url(otlp_grpc), "collector.otlp.grpc.listen"));
            rows.push(("OTLP HTTP", self.url(otlp_http), "collector.otlp.http.listen"));
            rows.push(("web UI, API", self.url(web), "collector.http.listen"));
            rows.extend(collector.syslog.iter().map(|url| ("syslog", url.clone(), "collector.syslog")));
            rows.extend(
                collector.scrape_files.iter().map(|file| ("scrape jobs", file.clone(), "collector.scrape.files")),
            );
            if let Some((url, name)) = collector.bucket.clone() {
                rows.push(("bucket", url, "collector.bucket.url"));
                rows.push(("name in bucket", name, "collector.bucket.name"));
            }
        }
        if let Some(cache) = &self.cache_proxy {
            let scheme = if self.has_tls { "rediss" } else { "redis" };
            rows.push(("cache, Redis", format!("{scheme}://{}", cache.resp), "cache.resp.listen"));
            rows.push(("cache HTTP", self.url(cache.http), "cache.http.listen"));
        }
        if let Some(queue) = &self.queue_bridge {
            rows.push(("queue HTTP", self.url(queue.http), "queue.http.listen"));
        }
        rows.push(("data", self.data_dir.clone(), "data_dir"));
        rows.push(("memory", self.memory(), "memory.budget"));
        if let Some(EmbeddedCacheFacts { keys_bytes_max: bytes, when_full, .. }) = self.embedded_cache
            && self.cache_proxy.is_some()
        {
            let when_full = match when_full {
                cache_proxy::WhenFull::Evict => "evict the least frequently used keys",
                cache_proxy::WhenFull::Refuse => "refuse new data",
            };
            rows.push(("cache memory", format!("at most {}", basics::ByteSize(bytes).rounded()), "cache.memory"));
            rows.push(("when cache full", when_full.to_owned(), "cache.when_full"));
        }
        if let Some(collector) = &self.collector {
            let own_logs = if collector.keeps_own_logs { "kept as tenant _self" } else { "not kept" };
            rows.push(("write-ahead log", format_limit(collector.wal_budget_bytes), "collector.wal.budget"));
            rows.push(("request size", format_limit(collector.request_bytes_max), "collector.otlp.request_size"));
            rows.push(("own logs", own_logs.to_owned(), "telemetry.self_logs"));
            let days_left = collector.storage_left_days;
            rows.extend(days_left.map(|days| ("storage left", storage_left(days), "collector.logs.retention_bytes")));
        }
        rows.push(("configuration", self.configuration.clone(), "see `outrigger config default`"));
        rows
    }

    fn url(&self, address: SocketAddr) -> String {
        format!("{}://{address}", if self.has_tls { "https" } else { "http" })
    }

    /// The URL by which a command on this machine reaches an address.
    fn local_url(&self, address: SocketAddr) -> String {
        let ip = address.ip();
        let host = match (ip.is_unspecified(), ip.is_ipv6()) {
            (true, false) => "127.0.0.1".to_owned(),
            (true, true) => "[::1]".to_owned(),
            (false, false) => ip.to_string(),
            (false, true) => format!("[{ip}]"),
        };
        format!("{}://{host}:{}", if self.has_tls { "https" } else { "http" }, address.port())
    }

    /// Whether commands need no options.
    fn is_found_by_default(&self, addresses: &Addresses) -> bool {
        let is_open = !self.has_tls && !self.has_tokens && !self.wants_certificates;
        is_open && self.local_url(addresses.web) == URL_DEFAULT && self.local_url(addresses.otlp_http) == OTLP_DEFAULT
    }

    fn memory(&self) -> String {
        let bytes = basics::ByteSize(self.memory_budget_bytes).rounded();
        if self.memory_budget_written.ends_with('%') {
            format!("at most {bytes}, {} of the machine", self.memory_budget_written)
        } else {
            format!("at most {bytes}")
        }
    }

    fn send_command(&self, addresses: &Addresses) -> String {
        let mut command = format!("curl -sS {}/v1/logs", self.local_url(addresses.otlp_http));
        if self.has_tls {
            command.push_str(" --cacert AUTHORITY.pem");
        }
        if self.wants_certificates {
            command.push_str(" --cert CERTIFICATE.pem --key KEY.pem");
        }
        if self.has_tokens {
            command.push_str(" -H 'authorization: Bearer TOKEN'");
        }
        format!("{command} -H 'content-type: application/json' -d '{FIRST_RECORD}'")
    }

    fn find_command(&self, addresses: &Addresses) -> String {
        let url = self.local_url(addresses.web);
        let mut command = format!("{} logs hello", self.program);
        if url != URL_DEFAULT {
            command.push_str(&format!(" --url {url}"));
        }
        if self.has_tls {
            command.push_str(" --ca-file AUTHORITY.pem");
        }
        if self.wants_certificates {
            command.push_str(" --certificate-file CERTIFICATE.pem --key-file KEY.pem");
        }
        if self.has_tokens {
            command.push_str(" --token-file FILE-WITH-TOKEN");
        }
        command
    }
}

/// Formats a size limit, rounded for display.
fn format_limit(bytes: u64) -> String {
    format!("at most {}", basics::ByteSize(bytes).rounded())
}

/// How long the space lasts, rounded to the precision of the estimate.
fn storage_left(days: f64) -> String {
    let hours = days * 24.0;
    match days {
        days if days > 3_650.0 => "years at this rate".to_owned(),
        days if days >= 2.0 => format!("about {days:.0} days at this rate"),
        _ if hours >= 1.0 => format!("about {} at this rate", counted(hours.round(), "hour")),
        _ => "less than an hour at this rate".to_owned(),
    }
}

/// The name by which this program was called; a name that a shell would misread is replaced.
pub(crate) fn program_name(called: Option<&str>) -> String {
    called.filter(|name| is_plain_path(name)).unwrap_or("outrigger").to_owned()
}

/// Whether a path can be pasted into a shell without quotes.
fn is_plain_path(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|sign| sign.is_ascii_alphanumeric() || matches!(sign, '/' | '.' | '_' | '-'))
}

#[cfg(test)]
mod tests;
