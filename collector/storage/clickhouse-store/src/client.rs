//! Sends statements to the HTTP interface of one server, which passes them on to the shards.
//!
//! Always true:
//! - an insert returns only when every shard has written its rows, on all its replicas unless the user's profile sets a quorum;
//! - ClickHouse cancels a read when its future is dropped, because that closes the connection.
//!
//! Start at [`Client::select`].

use crate::error::ClickHouseError;
use crate::limits::{
    CONNECT_TIMEOUT, ERROR_BYTES_MAX, IDLE_CONNECTIONS_MAX, LOOKUP_BYTES_MAX, LOOKUP_TIMEOUT, REQUEST_BYTES_MIN,
    WRITE_TIMEOUT,
};
use crate::row_binary::RowReader;
use crate::settings::{RefusedSettings, required_settings};
use crate::statement::Statement;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderName, Request};
use http_body_util::{BodyExt, Full};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use service::Secret;
use service::http_client::{HttpClient, Incoming};
use service::tls::{ClientTlsFiles, client_config};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Without the first two, ClickHouse acknowledges an insert before the shards have it. Late records may be of many days.
const WRITE_SETTINGS: &str = "distributed_foreground_insert=1&async_insert=0&skip_unavailable_shards=0\
    &max_partitions_per_insert_block=0&wait_end_of_query=1&materialized_views_ignore_errors=0";
/// ClickHouse must not drop an insert because it equals an earlier one. Runs and commits decide which rows count.
const NO_DEDUPLICATION: &str = "insert_deduplicate=0&deduplicate_insert=disable";
/// By default, numbers are read one bit off.
const READ_SETTINGS: &str = "readonly=2&cancel_http_readonly_queries_on_client_close=1&default_format=RowBinary\
    &precise_float_parsing=1";
/// By default, a busy shard counts as down after a second.
const SHARD_CONNECT_MS: u64 = 3_000;
const ROLLUP_REVISION: u64 = 2;
/// Separates the fields of a form. No field has a line that begins with two hyphens.
const BOUNDARY: &str = "outrigger-field";

/// Where ClickHouse is, and who connects.
#[derive(Debug, Clone)]
pub struct ClientSettings {
    /// `http://host:port` or `https://host:port`, possibly with a path.
    pub url: String,
    /// The database of the tables. It must pass [`is_identifier`](crate::is_identifier).
    pub database: String,
    /// The user.
    pub user: String,
    /// The file with the user's password; `None` for no password.
    pub password_file: Option<PathBuf>,
    /// The certificates to trust instead of the system's.
    pub ca_file: Option<PathBuf>,
    /// The most memory of one read on each server.
    pub query_memory_bytes: u64,
}

/// A pool of connections to one server. Clones share it.
#[derive(Debug, Clone)]
pub struct Client {
    http: HttpClient,
    settings: Arc<ClientSettings>,
    authorization: Secret<String>,
    /// The name of the cluster that the tables are for, once it is known; empty for one server.
    pub(crate) cluster: Arc<OnceLock<String>>,
    /// The replicas of each shard that must confirm an insert; 0 leaves that to the server.
    pub(crate) quorum: Arc<AtomicU64>,
    /// The revision of the tables; 0 until it is known.
    pub(crate) revision: Arc<AtomicU64>,
    pub(crate) has_tried_migrations: Arc<AtomicBool>,
    refused_settings: Arc<RefusedSettings>,
    /// Inserts are split into requests of this size, after a proxy has refused a larger one.
    pub(crate) request_bytes_max: Arc<AtomicUsize>,
}

/// The shards that a read needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shards {
    All,
    /// ClickHouse does not say whether it has left one out.
    Reachable,
}

/// The response to a read.
#[derive(Debug)]
pub(crate) struct Rows {
    pub(crate) bytes: Vec<u8>,
    /// What was not read; the last row may then be cut. Dropping it cancels the read.
    pub(crate) rest: Option<Incoming>,
}

/// What one statement may take.
#[derive(Clone, Copy)]
struct RunLimits {
    within: Duration,
    /// Of its response, before the rest is left unread.
    bytes_max: u64,
    threads_max: Option<u64>,
}

impl Client {
    /// Reads the password and the certificates. Does not connect yet.
    pub fn new(settings: ClientSettings) -> Result<Client, ClickHouseError> {
        let password = settings
            .password_file
            .as_ref()
            .map(|path| {
                Secret::read(path).map_err(|source| ClickHouseError::PasswordFile { path: path.clone(), source })
            })
            .transpose()?;
        let credentials = format!("{}:{}", settings.user, password.as_ref().map_or("", |secret| secret.expose()));
        let files = ClientTlsFiles { ca: settings.ca_file.clone(), identity: None };
        let tls = settings.url.starts_with("https://").then(|| client_config(&files)).transpose()?;
        Ok(Client {
            http: HttpClient::parallel(tls, CONNECT_TIMEOUT, IDLE_CONNECTIONS_MAX),
            authorization: Secret::new(format!("Basic {}", BASE64_STANDARD.encode(credentials))),
            settings: Arc::new(settings),
            cluster: Arc::default(),
            quorum: Arc::default(),
            revision: Arc::default(),
            has_tried_migrations: Arc::default(),
            refused_settings: Arc::default(),
            request_bytes_max: Arc::new(usize::MAX.into()),
        })
    }

    pub(crate) fn database(&self) -> &str {
        &self.settings.database
    }

    pub(crate) fn query_memory_bytes(&self) -> u64 {
        self.settings.query_memory_bytes
    }

    /// Whether the tables are known to have the revision that added rollups.
    pub fn has_rollups(&self) -> bool {
        self.revision.load(Ordering::Relaxed) >= ROLLUP_REVISION
    }

    /// The full name of a table.
    pub(crate) fn table(&self, name: &str) -> String {
        format!("`{}`.{name}", self.settings.database)
    }

    /// The name of the cluster; `None` for one server. It is known once commits have been read.
    pub(crate) fn cluster(&self) -> Option<&str> {
        self.cluster.get().map(String::as_str).filter(|name| !name.is_empty())
    }

    /// The full name of the table that has one shard's rows.
    pub(crate) fn local_table(&self, name: &str) -> String {
        self.table(name) + self.cluster().map_or("", |_| "_local")
    }

    /// A table with the rows that each shard gives for a statement about its own tables.
    pub(crate) fn on_each_shard(&self, sql: &str) -> String {
        self.cluster().map_or_else(|| format!("({sql})"), |cluster| format!("cluster('{cluster}', view({sql}))"))
    }

    /// Runs a statement that changes something. `rows` are those of an insert, compressed with zstd.
    pub(crate) async fn execute(&self, sql: &str, rows: Option<Bytes>) -> Result<(), ClickHouseError> {
        self.execute_with(NO_DEDUPLICATION, sql, rows).await
    }

    /// Like [`Client::execute`], with further settings in the form of a URL's query.
    pub(crate) async fn execute_with(
        &self,
        settings: &str,
        sql: &str,
        rows: Option<Bytes>,
    ) -> Result<(), ClickHouseError> {
        let quorum = self.quorum_setting();
        let query = format!("{WRITE_SETTINGS}{quorum}&{settings}&query={}", utf8_percent_encode(sql, NON_ALPHANUMERIC));
        let header = rows.is_some().then(|| (CONTENT_ENCODING, "zstd".to_owned()));
        let header = header.unwrap_or_else(|| (http::header::CONTENT_LENGTH, "0".to_owned()));
        let run = async {
            let body = self.send(&query, header, rows.unwrap_or_default()).await?;
            self.read(body, Vec::new(), LOOKUP_BYTES_MAX).await.map(drop)
        };
        tokio::time::timeout(WRITE_TIMEOUT, run).await.map_err(|error| self.unreachable(error))?
    }

    /// Runs a long change, such as an `INSERT … SELECT`, with the limits of a read. After an error, any of its rows may be stored or arrive later.
    /// `threads_max` applies to each server; `None` leaves it to the profile.
    pub(crate) async fn execute_long(
        &self,
        statement: &Statement,
        within: Duration,
        threads_max: Option<u64>,
    ) -> Result<(), ClickHouseError> {
        let settings = format!(
            "{WRITE_SETTINGS}{}&{NO_DEDUPLICATION}&parallel_distributed_insert_select=0",
            self.quorum_setting()
        );
        let run = self.run(statement, &settings, RunLimits { within, bytes_max: LOOKUP_BYTES_MAX, threads_max });
        tokio::time::timeout(within, run).await.map_err(|error| self.unreachable(error))?.map(drop)
    }

    fn quorum_setting(&self) -> String {
        match self.quorum.load(Ordering::Relaxed) {
            0 => String::new(),
            replicas => format!("&insert_quorum={replicas}"),
        }
    }

    /// Runs a read, and returns its rows up to about `bytes_max`. ClickHouse ends it soon after `within`; the caller keeps its own
    /// deadline.
    pub(crate) async fn select(
        &self,
        statement: &Statement,
        shards: Shards,
        within: Duration,
        bytes_max: u64,
    ) -> Result<Rows, ClickHouseError> {
        let settings = format!("{READ_SETTINGS}&skip_unavailable_shards={}", u8::from(shards == Shards::Reachable));
        self.run(statement, &settings, RunLimits { within, bytes_max, threads_max: None }).await
    }

    async fn run(&self, statement: &Statement, settings: &str, run: RunLimits) -> Result<Rows, ClickHouseError> {
        let RunLimits { within, bytes_max, threads_max } = run;
        // The server's time limit is at least a second later than the caller's deadline, so the caller normally ends
        // the read first. A large aggregation spills to disk at a third of the memory limit.
        let mut limits = vec![
            ("max_execution_time", within.as_secs().min(u32::MAX.into()) + 2),
            ("max_memory_usage", self.settings.query_memory_bytes),
            ("max_bytes_before_external_group_by", self.settings.query_memory_bytes / 3),
            ("max_bytes_before_external_sort", self.settings.query_memory_bytes / 3),
            ("connect_timeout_with_failover_ms", SHARD_CONNECT_MS),
            ("connect_timeout_with_failover_secure_ms", SHARD_CONNECT_MS),
            // Otherwise a search for the newest few matches reads far beyond them.
            ("read_in_order_use_buffering", 0),
        ];
        limits.extend(threads_max.map(|count| ("max_threads", count)));
        // The statement and its parameters are sent as a form, because long lists would not fit into a URL.
        let fields = [("query".to_owned(), statement.sql.as_str())].into_iter().chain(statement.parameters.named());
        let mut form = String::new();
        for (name, value) in fields {
            form += &format!("--{BOUNDARY}\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n");
        }
        form += &format!("--{BOUNDARY}--\r\n");
        let header = (CONTENT_TYPE, format!("multipart/form-data; boundary={BOUNDARY}"));
        let form = Bytes::from(form);
        // On shared storage, a replica that lags would have a commit without its records. With a quorum of all replicas none lags,
        // and the setting would only make each read fail while Keeper is down.
        let may_lag = self.quorum.load(Ordering::Relaxed) == 0;
        // Each further pass has one limit less.
        loop {
            limits.retain(|(name, _)| !self.refused_settings.contains(name));
            let mut query = format!("{settings}&select_sequential_consistency={}", u8::from(may_lag));
            query.extend(limits.iter().map(|(name, value)| format!("&{name}={value}")));
            match self.send(&query, header.clone(), form.clone()).await {
                Err(ClickHouseError::Constraint(message)) if self.refused_settings.learn(&limits, &message) => {}
                sent => return self.read(sent?, Vec::new(), bytes_max).await,
            }
        }
    }

    /// Reads all rows of a statement about the small tables.
    pub(crate) async fn look_up<T>(
        &self,
        statement: &Statement,
        shards: Shards,
        row: impl FnMut(&mut RowReader<'_>) -> Option<T>,
    ) -> Result<Vec<T>, ClickHouseError> {
        let rows =
            tokio::time::timeout(LOOKUP_TIMEOUT, self.select(statement, shards, LOOKUP_TIMEOUT, LOOKUP_BYTES_MAX));
        match rows.await.map_err(|error| self.unreachable(error))?? {
            Rows { rest: Some(_), .. } => Err(ClickHouseError::Malformed("it is too long")),
            Rows { bytes, .. } => RowReader(&bytes).all(row).ok_or(ClickHouseError::Malformed("a row is invalid")),
        }
    }

    async fn send(&self, query: &str, header: (HeaderName, String), body: Bytes) -> Result<Incoming, ClickHouseError> {
        let request_bytes = body.len();
        let request =
            Request::post(format!("{}/?{}&{query}", self.settings.url.trim_end_matches('/'), required_settings()))
                .header(AUTHORIZATION, self.authorization.expose())
                .header(header.0, header.1)
                .body(Full::new(body));
        let request = request.map_err(|error| self.unreachable(error))?;
        let (head, body) = self.http.request(request).await.map_err(|error| self.unreachable(error))?.into_parts();
        let code = head.headers.get("x-clickhouse-exception-code").and_then(|code| code.to_str().ok()?.parse().ok());
        match code {
            // A success status alone is not enough. Another server at this address could answer 200 to an insert, and
            // the writer would then release records that were never stored.
            None if head.status.is_success() && head.headers.contains_key("x-clickhouse-summary") => Ok(body),
            None if head.status == http::StatusCode::PAYLOAD_TOO_LARGE => {
                self.request_bytes_max.fetch_min((request_bytes / 2).max(REQUEST_BYTES_MIN), Ordering::Relaxed);
                Err(ClickHouseError::RequestTooLarge { request_bytes })
            }
            None => Err(ClickHouseError::OtherServer {
                url: service::secret::shown(&self.settings.url).into_owned(),
                status: head.status.as_u16(),
            }),
            Some(code) => {
                let text = self
                    .read(body, Vec::new(), ERROR_BYTES_MAX as u64)
                    .await
                    .map(|rows| rows.bytes)
                    .unwrap_or_default();
                let text = String::from_utf8_lossy(&text[..text.len().min(ERROR_BYTES_MAX)]);
                Err(self.refusal(code, text.split_whitespace().collect::<Vec<_>>().join(" ")))
            }
        }
    }

    /// Appends a response to `bytes`, until they exceed `bytes_max`. After an error within a response, ClickHouse closes the connection
    /// without ending the body.
    pub(crate) async fn read(
        &self,
        mut body: Incoming,
        mut bytes: Vec<u8>,
        bytes_max: u64,
    ) -> Result<Rows, ClickHouseError> {
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|error| self.unreachable(error.without_url()))?;
            bytes.extend_from_slice(frame.data_ref().map_or(&[][..], |data| data));
            if bytes.len() as u64 > bytes_max {
                return Ok(Rows { bytes, rest: Some(body) });
            }
        }
        Ok(Rows { bytes, rest: None })
    }

    /// The codes are those of `system.errors`.
    fn refusal(&self, code: u32, message: String) -> ClickHouseError {
        match code {
            192..=194 | 516 => ClickHouseError::Credentials { user: self.settings.user.clone() },
            164 | 497 => ClickHouseError::Rights(message),
            452 => ClickHouseError::Constraint(message),
            60 | 81 => ClickHouseError::NoTable(message),
            // Network errors and timeouts between servers. After these, a read is repeated on the reachable shards.
            32 | 209 | 210 | 279 | 519 => ClickHouseError::Shard(message),
            _ => ClickHouseError::Refused(message),
        }
    }

    pub(crate) fn unreachable(&self, source: impl std::error::Error + Send + Sync + 'static) -> ClickHouseError {
        ClickHouseError::Unreachable {
            url: service::secret::shown(&self.settings.url).into_owned(),
            source: Box::new(source),
        }
    }
}
