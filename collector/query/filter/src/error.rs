//! Why there is no result at all.

use crate::limits::{BUCKETS_MAX, FILTER_CONDITIONS_MAX, FILTER_DEPTH_MAX};
use basics::ErrorClass;

/// Why there is no result at all.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// The caller has gone.
    #[error("the query was cancelled")]
    Cancelled,
    /// Parentheses are nested too deeply.
    #[error("a filter can be nested at most {FILTER_DEPTH_MAX} levels deep")]
    FilterTooDeep,
    /// Too many words and comparisons.
    #[error("a filter can have at most {FILTER_CONDITIONS_MAX} conditions")]
    FilterTooLarge,
    /// A regular expression is invalid, too long or too large. The query language reports the details; this is for
    /// filters that were built without it.
    #[error("a regular expression of the filter is invalid or too large")]
    RegexRefused,
    /// Two columns of one name could not be told apart.
    #[error("two columns have the same name; rename one with `as`")]
    ColumnTwice,
    /// A pipe asks for a column that the table before it does not have.
    #[error("unknown column `{name}`: expected one of {columns}")]
    UnknownColumn {
        /// The requested column.
        name: Box<str>,
        /// The available columns.
        columns: Box<str>,
    },
    /// All fields that are named are also left out.
    #[error("`fields` would remove every column")]
    NoColumns,
    /// A record always has its time, and a body is left out whole.
    #[error("cannot exclude time or parts of the body; list the fields to show instead")]
    FieldStays,
    /// Context is only available for whole records.
    #[error("context works on records; put it before fields, stats, top and patterns")]
    ContextWithoutRecords,
    /// The name of a label does not say which attribute is meant.
    #[error("too many attribute keys map to the same label in this query; use /api/v1/logs/search with the exact key")]
    TooManyKeys,
    /// A bucket of a histogram has no width.
    #[error("the bucket interval must be greater than 0")]
    BucketWithoutWidth,
    /// The range is too long for buckets that narrow.
    #[error("the histogram would have {buckets} buckets; the limit is {BUCKETS_MAX}")]
    TooManyBuckets {
        /// How many it would have.
        buckets: u128,
    },
}

impl QueryError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            // No caller is left to read it.
            QueryError::Cancelled => ErrorClass::Unavailable,
            QueryError::FilterTooDeep
            | QueryError::FilterTooLarge
            | QueryError::RegexRefused
            | QueryError::ColumnTwice
            | QueryError::UnknownColumn { .. }
            | QueryError::NoColumns
            | QueryError::FieldStays
            | QueryError::ContextWithoutRecords
            | QueryError::TooManyKeys
            | QueryError::BucketWithoutWidth
            | QueryError::TooManyBuckets { .. } => ErrorClass::Invalid,
        }
    }
}

impl basics::ClientError for QueryError {
    fn class(&self) -> ErrorClass {
        QueryError::class(self)
    }
}
