//! Publishes the data of a collector to a bucket, restores a collector from there, and shows its parts in a read-only process.

mod bucket_parts;
pub mod format;
pub mod keys;
pub mod limits;
mod published;
mod publisher;
mod reader;
mod restore;
pub mod shared;

pub use bucket_parts::BucketParts;
pub use keys::Folder;
pub use published::{LogEnd, ReadError, find_end, read_log, read_side_file, read_state};
pub use publisher::{
    PublishError, PublishStatus, PublishedData, Publisher, PublisherSettings, has_published, note_start_without_bucket,
    published_name,
};
pub use reader::{PartsReader, ReadCollector, ReaderResources};
pub use restore::{Adopted, Adoption, Fetched, evicted_parts, fetch, is_vacant};
