//! The write path: a request is validated, decoded, made durable, acknowledged, and only then added to the store.
//!
//! Always true:
//! - a request is acknowledged only after its entry is durable in the write-ahead log;
//! - the verdict on its records is decided before that, from the bytes and the limits alone, and is stored in the
//!   entry, so a replay reaches the verdict that was acknowledged. The verdict on points beyond a limit of series
//!   follows in a second entry (`series_limit.rs`);
//! - where masking or a rule changes a request, the entry holds the masked request, not the one that came;
//! - admission decodes a request on its sender's thread, and hands the records to the store writer. A replay decodes the entry
//!   with the same function, and gets the same records;
//! - records reach the store in the order of their entries, before and after a restart;
//! - the memory of a request is reserved before it is admitted, so only new series are dropped for memory after
//!   that;
//! - a request that is sent again within ten minutes gets the same response and is stored once, and so is a record with an
//!   id that comes again in another request;
//! - a tenant's quota is checked once, at admission; a replay never checks it, since its requests were acknowledged;
//! - [`Ledger`]: received = stored + rejected + dropped + in_flight, at every moment.
//!
//! Logs, spans and metrics share one [`TelemetryLog`], one queue and one [`StoreWriter`]. Each signal has an
//! [`Ingest`], which validates its requests and paces its senders, and a store with a position in the log
//! ([`LogConsumer`]).
//!
//! Nothing here waits for a network: receivers submit a request and a callback. The threads (the log's writer and
//! [`StoreWriter::run`]) are started by `collector`.
//!
//! Start at [`Ingest::admit`], then [`StoreWriter::run`].

mod admission;
mod backup;
mod collector_id;
mod decoding;
mod entry;
mod entry_map;
mod error;
mod ledger;
pub mod limits;
mod log_consumer;
mod log_reader;
mod log_view;
mod mask_rules;
mod outbox;
mod pace;
mod quota;
mod record_copies;
mod recorded;
mod refused_requests;
mod request;
mod retries;
mod series_limit;
mod series_verdict;
mod settings;
mod store_queue;
mod telemetry_log;
mod tenant_directory;
mod writer;
mod written_series;

pub use admission::Ingest;
pub use backup::{
    BACKUPS_DIR, BackedUp, BackupError, BackupTarget, DataBackup, MetricBackupSource, PUBLISHED_FILE, RETENTION_FILE,
    RecordBackupSource, WAL_DIR, seal_metrics,
};
pub use collector_id::{open_collector_id, read_collector_id, write_collector_id};
pub use entry::{EntryError, IngestEntry, OmittedRecords, SeriesNote, entry_kind};
pub use error::IngestError;
pub use ledger::{AccountView, DropReason, EarlierRecords, Ledger, Protocol, RefusalCounts, RefuseReason, RuleCounts};
pub use log_consumer::LogConsumer;
pub use log_reader::{LogReader, ReadRequests, SentRequest};
pub use log_view::LogView;
pub use mask_rules::{MaskSettings, NamedRule};
pub use model::{Signal, Telemetry};
pub use outbox::{Outbox, OutboxEntries, blank_entry};
pub use quota::{OverQuota, Quota, QuotaSettings};
pub use recorded::RecordedSamples;
pub use refused_requests::{RefusedLine, RefusedRequest, RefusedRequests};
pub use request::{Format, IngestRequest, Receipt, Submission};
pub use series_verdict::SeriesVerdict;
pub use settings::IngestSettings;
pub use telemetry_log::{ReplayProgress, TelemetryLog};
pub use tenant_directory::{TenantDirectory, TenantDirectoryError};
pub use writer::{ReadRequest, RecordReader, ReplayReport, StoreWriter};

#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz {
    //! Entry points for fuzzers: any bytes are safe to read.
    pub use crate::entry::fuzz_entry;
    pub use crate::retries::fuzz_retries;
    pub use crate::tenant_directory::fuzz_tenant_directory;
}

#[cfg(test)]
mod tests;
