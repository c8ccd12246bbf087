//! Why a collector cannot publish, or cannot be adopted.

use crate::published::ReadError;
use basics::ErrorClass;
use bucket::BucketError;
use std::io;
use std::path::{Path, PathBuf};

/// Why a collector cannot publish, or cannot be adopted.
#[derive(Debug, thiserror::Error)]
pub enum PublishError {
    /// Another process has created this run's next log object.
    #[error(
        "another process has taken over the name {name} in the bucket, so this one is stopping; give each collector \
         its own collector.bucket.name"
    )]
    Replaced {
        /// The name.
        name: String,
    },
    /// The name belongs to another data directory.
    #[error(
        "the name {name} in the bucket belongs to another data directory; give this collector its own collector.bucket.name, \
         or start with an empty data directory to become {name}"
    )]
    OtherCollector {
        /// The name.
        name: String,
    },
    /// The bucket has data of this collector that the directory lacks.
    #[error(
        "this data directory is older than what {name} has published: it is a restored copy, or another machine has become \
         {name}; move it away and start with an empty one to continue from the bucket, or start it without collector.bucket \
         to read it"
    )]
    Behind {
        /// The name.
        name: String,
    },
    /// Evicted parts cannot be read without their bucket.
    #[error(
        "{parts} parts of this data directory are only in the bucket that it published to; set collector.bucket as it was, \
         and run `outrigger data fetch` before you change or remove that setting"
    )]
    Evicted {
        /// Their number.
        parts: usize,
    },
    /// The collector to adopt still publishes.
    #[error(
        "{name} is running and publishes to the bucket; give each collector its own collector.bucket.name, or stop {name} \
         first; `outrigger data adopt` with --force stops it, and loses what it has not published"
    )]
    Alive {
        /// Its name.
        name: String,
    },
    /// The collector to adopt has not uploaded all its parts.
    #[error(
        "{name} has not uploaded all its older parts yet; let it finish, or accept their loss by adopting it with --force"
    )]
    Partial {
        /// Its name.
        name: String,
    },
    /// A log object of the collector to adopt is damaged or missing.
    #[error(
        "some recent data of {name} cannot be read in the bucket; start {name} on its own disk, or accept that loss by \
         adopting it with --force"
    )]
    Unreadable {
        /// Its name.
        name: String,
        /// The first such object.
        source: Box<ReadError>,
    },
    /// There is no collector to adopt.
    #[error("no collector named {name} has published to the bucket; known collectors: {known}")]
    Unknown {
        /// The name.
        name: String,
        /// The names of the collectors that have.
        known: String,
    },
    /// The directory to restore into holds a collector.
    #[error(
        "{} already contains a collector's data; use an empty data directory, or adopt from a running collector with \
         --url",
        dir.display()
    )]
    NotEmpty {
        /// The directory.
        dir: PathBuf,
    },
    /// The bucket failed.
    #[error(transparent)]
    Bucket(#[from] BucketError),
    /// An object cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A store failed.
    #[error(transparent)]
    Store(#[from] engine::StoreError),
    /// A part cannot be read for its upload.
    #[error("cannot read a part: {0}")]
    Unread(String),
    /// The write-ahead log failed.
    #[error(transparent)]
    Log(#[from] wal::WalError),
    /// A small file of the data directory cannot be read or written.
    #[error(transparent)]
    State(#[from] basics::StateError),
    /// The disk failed.
    #[error("cannot write {}", path.display())]
    Disk {
        /// The file or directory.
        path: PathBuf,
        /// The error of the disk.
        source: io::Error,
    },
}

impl PublishError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            PublishError::Replaced { .. }
            | PublishError::OtherCollector { .. }
            | PublishError::Behind { .. }
            | PublishError::Evicted { .. }
            | PublishError::Alive { .. }
            | PublishError::Partial { .. }
            | PublishError::Unreadable { .. }
            | PublishError::Unknown { .. }
            | PublishError::NotEmpty { .. } => ErrorClass::Invalid,
            PublishError::Bucket(error) => error.class(),
            PublishError::Read(error) => error.class(),
            PublishError::Store(error) => error.class(),
            PublishError::Log(error) => error.class(),
            PublishError::State(error) => error.class(),
            PublishError::Unread(_) | PublishError::Disk { .. } => ErrorClass::Unavailable,
        }
    }

    /// True when the name is not, or is no longer, this data directory's.
    pub fn has_lost_name(&self) -> bool {
        use PublishError::{Behind, OtherCollector, Replaced};
        matches!(self, Replaced { .. } | OtherCollector { .. } | Behind { .. })
    }

    /// True when a publisher must stop. It retries after all other errors.
    pub(super) fn is_refusal(&self) -> bool {
        self.has_lost_name() || matches!(self, PublishError::Evicted { .. })
    }

    pub(crate) fn disk(path: &Path) -> impl FnOnce(io::Error) -> PublishError {
        move |source| PublishError::Disk { path: path.to_owned(), source }
    }
}
