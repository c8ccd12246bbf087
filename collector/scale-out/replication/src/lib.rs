//! Publishes the data of a collector to a bucket, and follows the collectors that publish there.

mod bucket_parts;
mod follower;
pub mod format;
mod inbox;
pub mod keys;
pub mod limits;
mod published;
mod publisher;
mod restore;
pub mod shared;

pub use bucket_parts::BucketParts;
pub use follower::{Follower, FollowerResources, FollowerStats, PeerState, PeerStatus};
pub use inbox::{DeleteSeries, InboxError, Inboxes};
pub use keys::Folder;
pub use published::{LogEnd, ReadError, find_end, read_log, read_side_file, read_state};
pub use publisher::{
    PublishError, PublishStatus, PublishedData, Publisher, PublisherSettings, has_published, note_start_without_bucket,
    published_name,
};
pub use restore::{Adopted, Adoption, Fetched, evicted_parts, fetch, is_vacant, remove_folder};
