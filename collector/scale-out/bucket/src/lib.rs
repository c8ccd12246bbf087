//! A client for an object store with the S3 API, and a cache of its files on the local disk.
//!
//! Always true:
//! - objects are created or written whole, never replaced on a condition or copied: stores differ there;
//! - every request has a deadline and every response a limit, and a failed request is retried a few times;
//! - requests run on a thread of their own, so transfers never delay the event loop;
//! - no secret is in an error, a log line or `Debug`.
//!
//! Start at [`Bucket`]; [`FileCache`] reads its objects like files.

mod cache;
mod client;
mod credentials;
mod crypto;
mod error;
mod key;
pub mod limits;
mod probe;
mod settings;
mod transport;
mod upload;

pub use cache::{CacheStats, Fetch, FileCache};
pub use client::{Bucket, BucketStats, CreateOutcome, ObjectInfo, Operation};
pub use error::{BucketError, Refusal};
pub use key::Key;
pub use settings::{BucketSettings, BucketUrl, Variables};

#[cfg(test)]
mod tests;
