//! Publishes the data of a collector to a bucket, and restores a collector from there.

mod bucket_parts;
pub mod format;
pub mod keys;
pub mod limits;
mod published;
mod publisher;
mod restore;
pub mod shared;

pub use keys::Folder;
pub use published::{LogEnd, ReadError, find_end, read_log, read_side_file, read_state};
pub use publisher::{
    PublishError, PublishStatus, PublishedData, Publisher, PublisherSettings, has_published, note_start_without_bucket,
    published_name,
};
pub use restore::{Adoption, AdoptionResult, FetchStats, evicted_parts, fetch, is_vacant};
