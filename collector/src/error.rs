//! Why the collector does not start, or had to stop.

use basics::ErrorClass;
use ingest::Telemetry;

/// Why the collector does not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum CollectorError {
    /// The write-ahead log cannot be opened.
    #[error("cannot open the write-ahead log")]
    Log(#[source] wal::WalError),
    /// The data directory has one write-ahead log for each signal.
    #[error(
        "{} was written by an earlier build, whose formats this one does not read; its data is untouched: \
         move it away to start empty, or run the build that wrote it",
        data_dir.display()
    )]
    EarlierBuild {
        /// The directory.
        data_dir: std::path::PathBuf,
    },
    /// The id of the collector cannot be read or written.
    #[error(
        "cannot open the id of the collector; restore its file from a backup, or delete it to give the records new ids"
    )]
    Id(#[source] basics::StateError),
    /// The tenant directory cannot be read.
    #[error("cannot open the tenant directory")]
    Tenants(#[from] ingest::TenantDirectoryError),
    /// The store of a signal cannot be opened.
    #[error("cannot open the store of {}", signal.name())]
    Store {
        /// Whose.
        signal: Telemetry,
        /// Why.
        source: signals::StoreError,
    },
    /// The history of metrics cannot be opened.
    #[error("cannot open the store of metrics")]
    Metrics(#[from] metric_store::MetricStoreError),
    /// The newest metrics of an earlier life are whole, and not understood.
    #[error("the newest values in the store of metrics cannot be read: {0}; was it written by a newer program?")]
    NewestMetrics(&'static str),
    /// The write-ahead log is not the one that the store was filled from.
    #[error(
        "the write-ahead log ends before position {log_next}, and the store of {} holds everything before {sealed}: \
         the log's directory was emptied or replaced; put the old one back, or move the whole data directory away",
        signal.name()
    )]
    LogBehindStore {
        /// Whose.
        signal: Telemetry,
        /// The log's next position.
        log_next: u64,
        /// Where the store would go on.
        sealed: u64,
    },
    /// What is needed to reach a destination of `collector.forward` cannot be read.
    #[error(transparent)]
    Forward(#[from] forwarder::DestinationError),
    /// A listener cannot be had.
    #[error(transparent)]
    Listen(#[from] service::BindError),
    /// A thread cannot be had.
    #[error("cannot start the thread {name:?}")]
    Thread {
        /// What it would do.
        name: &'static str,
        /// What the system said.
        source: std::io::Error,
    },
    /// What was acknowledged before the start cannot be read back. The next start tries again.
    #[error("cannot read back what the write-ahead log holds")]
    Replay(#[source] wal::WalError),
}

impl CollectorError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            CollectorError::Log(source) | CollectorError::Replay(source) => source.class(),
            CollectorError::Id(error) => error.class(),
            CollectorError::Tenants(error) => error.class(),
            CollectorError::Store { source, .. } => source.class(),
            CollectorError::Metrics(error) => error.class(),
            CollectorError::EarlierBuild { .. }
            | CollectorError::LogBehindStore { .. }
            | CollectorError::NewestMetrics(_) => ErrorClass::Corrupt,
            CollectorError::Forward(_) => ErrorClass::Invalid,
            CollectorError::Listen(error) => error.class(),
            CollectorError::Thread { .. } => ErrorClass::Unavailable,
        }
    }
}
