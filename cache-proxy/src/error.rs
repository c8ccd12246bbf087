//! Why the cache-proxy does not start, or had to stop.

use basics::ErrorClass;
use std::io;

/// Why the cache-proxy does not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum CacheProxyError {
    /// A listener cannot be bound.
    #[error(transparent)]
    Listen(#[from] service::BindError),
    /// There are rules for services, but clients are not required to authenticate.
    #[error(
        "cache.services requires tokens or client certificates to identify services; set security.token_file or \
         security.client_certificates, or remove cache.services"
    )]
    NoTokens,
    /// The backend needs TLS, but the certificate authorities cannot be loaded.
    #[error("cannot use TLS for cache.backend.url")]
    Tls(#[from] service::tls::TlsError),
    /// Another process uses its directory.
    #[error(transparent)]
    Locked(#[from] service::DataLockError),
    /// The log of durable namespaces cannot be used.
    #[error("cannot use the log of durable cache namespaces")]
    Log(#[from] wal::WalError),
    /// A later release has written the log.
    #[error(
        "the log of durable cache keys has an entry of format {version}, which this release cannot read; run the release \
         that wrote it, or move cache/wal out of the data directory to start without those keys"
    )]
    LogVersion {
        /// The version of the entry.
        version: u8,
    },
    /// The keys of the last stop cannot be read.
    #[error("cannot load the saved cache keys; to start without them, delete cache/saved-keys in the data directory")]
    SavedKeys(#[source] io::Error),
    /// The file that says which keys are durable cannot be read.
    #[error("cannot tell which cache keys are durable; delete the file, and start with the settings that name them")]
    Remembered(#[source] basics::StateError),
    /// There is a log of durable keys, but neither the directory nor the configuration says which keys are durable.
    #[error(
        "the data directory has durable cache keys, but no setting names them; start once with your usual configuration, or set \
         `cache.durable_databases: []` to continue without them"
    )]
    UnknownDurability,
    /// A thread cannot be started.
    #[error("cannot start the cache threads")]
    Thread(#[source] io::Error),
}

impl CacheProxyError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            CacheProxyError::Listen(error) => error.class(),
            CacheProxyError::NoTokens | CacheProxyError::UnknownDurability => ErrorClass::Invalid,
            CacheProxyError::Locked(error) => error.class(),
            CacheProxyError::Tls(error) => error.class(),
            CacheProxyError::Log(error) => error.class(),
            CacheProxyError::LogVersion { .. } => ErrorClass::Corrupt,
            CacheProxyError::Remembered(error) => error.class(),
            CacheProxyError::SavedKeys(_) | CacheProxyError::Thread(_) => ErrorClass::Unavailable,
        }
    }
}
