//! The error of a delete in a database, which the stores of records and of series share.

use basics::ErrorClass;

/// Why a database has not taken a delete. The messages are for the caller of the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ExternalDeleteError {
    /// The tenant has reached the limit on deletes.
    #[error("nothing was deleted: ClickHouse keeps {limit} deletes of a tenant until their data has expired")]
    TooManyDeletes {
        /// The most deletes of one tenant.
        limit: usize,
    },
    /// The tenant's deletes together would list more ids than a query can hold in memory.
    #[error(
        "nothing was deleted: ClickHouse can hide {limit} records or series of a tenant; clear the list of finished \
         deletes as the guide to ClickHouse describes, or raise collector.clickhouse.query_memory"
    )]
    TooManyIds {
        /// The most ids in all deletes of one tenant.
        limit: u64,
    },
    /// The database has failed. The cause is in the log.
    #[error("the delete could not be written to ClickHouse, so it may not apply; check the server log and try again")]
    Unwritten,
}

impl ExternalDeleteError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            ExternalDeleteError::TooManyDeletes { .. } | ExternalDeleteError::TooManyIds { .. } => ErrorClass::TooLarge,
            ExternalDeleteError::Unwritten => ErrorClass::Unavailable,
        }
    }
}
