//! Why ClickHouse cannot be used.

use crate::schema::{SERVER_VERSION_MIN, VERSION};
use basics::ErrorClass;
use std::path::PathBuf;

/// Why ClickHouse cannot be used. Each message says what to check.
#[derive(Debug, thiserror::Error)]
pub enum ClickHouseError {
    /// The password file cannot be read.
    #[error("cannot read collector.clickhouse.password_file {}", service::secret::shown_file(path))]
    PasswordFile {
        /// The file.
        path: PathBuf,
        /// The error of the disk.
        source: std::io::Error,
    },
    /// The certificates to trust cannot be read.
    #[error("cannot read the certificates for collector.clickhouse.url")]
    Tls(#[from] service::tls::TlsError),
    /// No complete response came.
    #[error(
        "cannot reach ClickHouse at {url}; check collector.clickhouse.url, that the server is running, and for TLS ca_file"
    )]
    Unreachable {
        /// The configured address.
        url: String,
        /// What went wrong.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// Something else answers at the address.
    #[error(
        "{url} is not the HTTP interface of ClickHouse (status {status}); its usual ports are 8123, and 8443 with TLS"
    )]
    OtherServer {
        /// The configured address.
        url: String,
        /// The status of its response.
        status: u16,
    },
    /// A proxy has answered with status 413. Later inserts are split.
    #[error(
        "a proxy in front of ClickHouse has refused a request of {request_bytes} bytes; raise its limit, such as nginx's client_max_body_size"
    )]
    RequestTooLarge {
        /// The size of its body.
        request_bytes: usize,
    },
    /// The user's profile forbids a setting that results depend on.
    #[error("the ClickHouse user's profile forbids a setting that Outrigger needs; remove that constraint: {0}")]
    Constraint(String),
    /// The user or the password is wrong.
    #[error("ClickHouse has refused the user {user:?}; check collector.clickhouse.user and password_file")]
    Credentials {
        /// The configured user.
        user: String,
    },
    /// The user lacks a right.
    #[error("the ClickHouse user lacks a right; the guide to ClickHouse lists the grants: {0}")]
    Rights(String),
    /// The database or a table does not exist.
    #[error("a table is missing in ClickHouse; `outrigger data clickhouse-schema` prints the SQL that creates it: {0}")]
    NoTable(String),
    /// The server belongs to a cluster, and has no tables yet.
    #[error(
        "ClickHouse has no tables for Outrigger, and it belongs to the cluster {0:?}; create them with the SQL of \
         `outrigger data clickhouse-schema --cluster {0}`, or without --cluster to use this server alone"
    )]
    NoClusterTables(String),
    /// The replicas of the cluster would not all hold each row once.
    #[error("cannot use the replicas of the ClickHouse cluster {cluster:?}; {remedy}")]
    Replicas {
        /// Its name.
        cluster: String,
        /// What to change.
        remedy: &'static str,
    },
    /// The server that was asked cannot reach a shard.
    #[error("a shard of ClickHouse cannot be reached: {0}")]
    Shard(String),
    /// A statement has failed for another reason.
    #[error("ClickHouse has refused a statement: {0}")]
    Refused(String),
    /// The server lacks features that the tables need.
    #[error("ClickHouse {0} is too old; upgrade it to {major}.{minor} or later", major = SERVER_VERSION_MIN.0, minor = SERVER_VERSION_MIN.1)]
    OldServer(String),
    /// The tables were created by another version of Outrigger.
    #[error(
        "the tables in ClickHouse have version {0}, and this program needs version {VERSION}; upgrade it, or use another database"
    )]
    SchemaVersion(u32),
    /// A response is not what its statement selects.
    #[error("cannot read a response of ClickHouse: {0}")]
    Malformed(&'static str),
}

impl ClickHouseError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            ClickHouseError::PasswordFile { .. }
            | ClickHouseError::Tls(_)
            | ClickHouseError::NoTable(_)
            | ClickHouseError::NoClusterTables(_)
            | ClickHouseError::OldServer(_)
            | ClickHouseError::SchemaVersion(_) => ErrorClass::Invalid,
            ClickHouseError::Credentials { .. } | ClickHouseError::Rights(_) => ErrorClass::Forbidden,
            ClickHouseError::Unreachable { .. }
            | ClickHouseError::OtherServer { .. }
            | ClickHouseError::Replicas { .. }
            | ClickHouseError::RequestTooLarge { .. }
            | ClickHouseError::Constraint(_)
            | ClickHouseError::Shard(_)
            | ClickHouseError::Refused(_) => ErrorClass::Unavailable,
            ClickHouseError::Malformed(_) => ErrorClass::Corrupt,
        }
    }
}
