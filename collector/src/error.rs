//! Why the collector does not start, or had to stop.

use basics::ErrorClass;
use pipeline::Telemetry;

/// Why the collector does not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum CollectorError {
    /// The write-ahead log cannot be opened.
    #[error("cannot open the write-ahead log")]
    Log(#[source] wal::WalError),
    /// The id of the collector cannot be read or written.
    #[error("cannot open the collector id; restore its file from a backup, or delete it to give the records new ids")]
    Id(#[source] basics::StateError),
    /// The file with the remembered retention cannot be read.
    #[error("cannot read the retention that the data directory remembers")]
    Retention(#[source] basics::StateError),
    /// A move to ClickHouse would remove data whose expiry is held back.
    #[error(
        "{held}; start the collector, and set the retention or run `outrigger data confirm-expiry`, before you move them"
    )]
    ExpiryHeld {
        /// What is kept, and why.
        held: String,
    },
    /// An incident file cannot be read.
    #[error(transparent)]
    Incident(#[from] incident::IncidentError),
    /// The tenant directory cannot be read.
    #[error("cannot open the tenant directory")]
    Tenants(#[from] pipeline::TenantDirectoryError),
    /// The store of a signal cannot be opened.
    #[error("cannot open the store of {}", signal.name())]
    Store {
        /// The signal of the store.
        signal: Telemetry,
        /// The cause.
        source: record_store::StoreError,
    },
    /// The history of metrics cannot be opened.
    #[error("cannot open the metric store")]
    Metrics(#[from] metric_store::MetricStoreError),
    /// The newest metric values of the previous run have a valid checksum, but cannot be decoded.
    #[error("cannot read the latest values in the metric store: {0}; a newer version may have written them")]
    NewestMetrics(live_series::SnapshotError),
    /// The write-ahead log is not the one that the store was filled from.
    #[error(
        "the write-ahead log ends before position {log_next}, and the store of {} holds everything before {sealed}: \
         the log's directory was emptied or replaced; put the old one back, or move the whole data directory away",
        signal.name()
    )]
    LogBehindStore {
        /// The signal of the store.
        signal: Telemetry,
        /// The log's next position.
        log_next: u64,
        /// The position from which the store would continue.
        sealed: u64,
    },
    /// The token or TLS files of a destination in `collector.forward` cannot be read.
    #[error(transparent)]
    Forward(#[from] forwarder::DestinationError),
    /// ClickHouse cannot be used.
    #[error(transparent)]
    ClickHouse(#[from] clickhouse_writer::WriterError),
    /// The data directory has used ClickHouse, and the configuration names none.
    #[error(
        "the data of {} is in ClickHouse; set collector.clickhouse.url, or delete its directory `clickhouse` to go on \
         without that data",
        data_dir.display()
    )]
    NoClickHouse {
        /// The directory.
        data_dir: std::path::PathBuf,
    },
    /// Some data is both in parts and in ClickHouse.
    #[error(
        "a move to ClickHouse was interrupted; repeat `outrigger data move-to-clickhouse` before you start the collector"
    )]
    HalfMoved,
    /// The bucket cannot be used.
    #[error(transparent)]
    Bucket(#[from] bucket::BucketError),
    /// The data directory cannot be published, or restored from the bucket.
    #[error(transparent)]
    Publish(Box<replication::PublishError>),
    /// `collector.bucket.name` is not the name that the data directory has in the bucket.
    #[error(
        "this data directory is the collector {known} in the bucket, but collector.bucket.name is {configured}; set it to \
         {known}, or use an empty data directory"
    )]
    Renamed {
        /// Its name in the bucket.
        known: String,
        /// The configured name.
        configured: String,
    },
    /// Several collectors divide the scrape targets, and this one cannot tell which are its own.
    #[error(
        "the host name does not end in a number, as collector-2 does; set collector.scrape.shard to this collector's index"
    )]
    NoShard,
    /// A name cannot be that of a collector.
    #[error("{name:?} is not a valid collector name; use letters, digits, dots, hyphens and underscores")]
    Name {
        /// The name.
        name: String,
    },
    /// An empty data directory may have to be restored from the bucket, which cannot be read.
    #[error("the bucket must be reachable on the first start, to check for existing data under this collector's name")]
    FirstStart(#[source] Box<replication::ReadError>),
    /// The data directory holds a part of a collector from a bucket.
    #[error(
        "the restore of a collector into {} was interrupted; start with the same bucket and name to repeat it, or move \
         the directory away",
        data_dir.display()
    )]
    HalfRestored {
        /// The directory.
        data_dir: std::path::PathBuf,
    },
    /// A rule of `collector.mask` cannot be compiled.
    #[error(transparent)]
    Mask(#[from] crate::config::InvalidMaskRule),
    /// The file of `collector.ingestion_rules` cannot be loaded.
    #[error(transparent)]
    IngestionRules(#[from] crate::ingestion_rules::InvalidIngestionRules),
    /// The files of `collector.sign_in.oidc` cannot be read.
    #[error(transparent)]
    SignIn(#[from] sign_in::ProviderError),
    /// A listener cannot be bound.
    #[error(transparent)]
    Listen(#[from] service::BindError),
    /// A thread cannot be started.
    #[error("cannot start the thread {name:?}")]
    Thread {
        /// The name of the thread.
        name: &'static str,
        /// The error of the operating system.
        source: std::io::Error,
    },
    /// The write-ahead log cannot be replayed. The next start tries again.
    #[error("cannot replay the write-ahead log")]
    Replay(#[source] wal::WalError),
}

impl From<replication::PublishError> for CollectorError {
    fn from(error: replication::PublishError) -> CollectorError {
        CollectorError::Publish(Box::new(error))
    }
}

impl CollectorError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            CollectorError::Incident(error) => error.class(),
            CollectorError::Log(source) | CollectorError::Replay(source) => source.class(),
            CollectorError::Id(error) | CollectorError::Retention(error) => error.class(),
            CollectorError::ExpiryHeld { .. } => ErrorClass::Invalid,
            CollectorError::Tenants(error) => error.class(),
            CollectorError::Store { source, .. } => source.class(),
            CollectorError::Metrics(error) => error.class(),
            CollectorError::LogBehindStore { .. } | CollectorError::NewestMetrics(_) => ErrorClass::Corrupt,
            CollectorError::Forward(_) | CollectorError::Mask(_) | CollectorError::IngestionRules(_) => {
                ErrorClass::Invalid
            }
            CollectorError::ClickHouse(error) => error.class(),
            CollectorError::NoClickHouse { .. } | CollectorError::HalfMoved => ErrorClass::Invalid,
            CollectorError::Bucket(error) => error.class(),
            CollectorError::Publish(error) => error.class(),
            CollectorError::Renamed { .. } | CollectorError::Name { .. } | CollectorError::NoShard => {
                ErrorClass::Invalid
            }
            CollectorError::HalfRestored { .. } => ErrorClass::Invalid,
            CollectorError::FirstStart(_) => ErrorClass::Unavailable,
            CollectorError::SignIn(error) => error.class(),
            CollectorError::Listen(error) => error.class(),
            CollectorError::Thread { .. } => ErrorClass::Unavailable,
        }
    }
}
