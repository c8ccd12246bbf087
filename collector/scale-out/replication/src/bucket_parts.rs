//! Reads the parts of one collector and signal from the bucket, through the cache on the local disk.

use crate::keys::Folder;
use basics::DiskFile;
use bucket::{Fetch, FileCache};
use engine::{RemoteFile, RemoteParts};
use model::Telemetry;
use std::io;

/// The parts of one store in the bucket.
pub(crate) struct BucketParts {
    cache: FileCache,
    folder: Folder,
    signal: Telemetry,
}

impl BucketParts {
    /// The parts of `signal` in `folder`.
    pub(crate) fn new(cache: FileCache, folder: Folder, signal: Telemetry) -> BucketParts {
        BucketParts { cache, folder, signal }
    }
}

impl RemoteParts for BucketParts {
    fn open(&self, file: &RemoteFile) -> io::Result<Box<dyn DiskFile>> {
        self.cache.file(&self.folder.part_file(self.signal, file), file.bytes, file_fetch(file))
    }

    fn prefetch(&self, files: &[RemoteFile]) {
        for file in files {
            self.cache.prefetch(&self.folder.part_file(self.signal, file), file.bytes, file_fetch(file));
        }
    }
}

fn file_fetch(file: &RemoteFile) -> Fetch {
    if file.is_index { Fetch::Whole } else { Fetch::Ranges }
}
