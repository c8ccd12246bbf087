//! Uploads a file with bounded memory: whole when it is small, else in pieces.

use crate::client::{Bucket, Client, Operation};
use crate::error::BucketError;
use crate::key::Key;
use crate::limits::{UPLOAD_PIECE_BYTES, UPLOAD_PIECES_MAX, UPLOADS_AT_ONCE};
use basics::{Disk, DiskFile, OpenMode};
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use object_store::MultipartId;
use object_store::multipart::{MultipartStore, PartId};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::SemaphorePermit;
use tokio::task::block_in_place;

struct Upload {
    client: Arc<Client>,
    key: Key,
    path: PathBuf,
    file: Box<dyn DiskFile>,
    bytes: u64,
}

impl Bucket {
    /// Writes a file as an object, which appears whole or not at all. The same holds as for [`Bucket::put`].
    pub async fn put_file(&self, key: &Key, disk: &Arc<dyn Disk>, path: &Path) -> Result<(), BucketError> {
        let disk = disk.clone();
        let path = path.to_owned();
        self.run(key, |client, key| async move {
            let opened = disk.open(&path, OpenMode::Read).and_then(|file| Ok((file.len()?, file)));
            let (bytes, file) = opened.map_err(|source| unreadable(&path, source))?;
            Upload { client, key, path, file, bytes }.run().await
        })
        .await
    }
}

impl Upload {
    async fn run(self) -> Result<(), BucketError> {
        let client = &*self.client;
        let key = &self.key;
        let path = self.client.path(&self.key);
        if self.bytes <= UPLOAD_PIECE_BYTES {
            let (bytes, _turn) = self.read(0..self.bytes).await?;
            return client.put(key, bytes).await;
        }
        let id = client.retried(Operation::Write, key, || client.store.create_multipart(&path)).await?;
        let sent = self.send_pieces(&id).await;
        if sent.is_err() && !client.is_unreachable() {
            let aborted = client.store.abort_multipart(&path, &id).await;
            basics::ignore_error(aborted, "pieces of an unfinished upload are invisible, and stores expire them");
        }
        sent
    }

    async fn send_pieces(&self, id: &MultipartId) -> Result<(), BucketError> {
        let client = &*self.client;
        let key = &self.key;
        let path = self.client.path(&self.key);
        let piece_bytes = UPLOAD_PIECE_BYTES.max(self.bytes.div_ceil(UPLOAD_PIECES_MAX));
        let starts = (0..self.bytes.div_ceil(piece_bytes)).map(|number| number * piece_bytes).enumerate();
        let sends: Vec<_> = starts
            .map(|(index, start)| self.send_piece(id, index, start..self.bytes.min(start + piece_bytes)))
            .collect();
        let pieces: Vec<PartId> = stream::iter(sends).buffered(UPLOADS_AT_ONCE).try_collect().await?;
        let complete = || client.store.complete_multipart(&path, id, pieces.clone());
        let Err(error) = client.retried(Operation::Write, key, complete).await else { return Ok(()) };
        // After a lost answer the upload is unknown, because it is complete.
        let is_complete = error.is_absent() && client.get_range(key, self.bytes - 1..self.bytes).await.is_ok();
        if is_complete { Ok(()) } else { Err(error) }
    }

    async fn send_piece(&self, id: &MultipartId, index: usize, range: Range<u64>) -> Result<PartId, BucketError> {
        let client = &*self.client;
        let path = self.client.path(&self.key);
        let (bytes, _turn) = self.read(range).await?;
        let piece = client
            .retried(Operation::Write, &self.key, || client.store.put_part(&path, id, index, bytes.clone().into()))
            .await?;
        client.count_bytes(Operation::Write, bytes.len());
        Ok(piece)
    }

    /// Waits for a turn among the uploads, and reads a piece.
    async fn read(&self, range: Range<u64>) -> Result<(Bytes, SemaphorePermit<'_>), BucketError> {
        let turn = self.client.uploads.acquire().await.expect("the semaphore is never closed");
        let mut bytes = vec![0; usize::try_from(range.end - range.start).expect("a piece fits into memory")];
        let read = block_in_place(|| self.file.read_exact_at(&mut bytes, range.start));
        read.map_err(|source| unreadable(&self.path, source))?;
        Ok((bytes.into(), turn))
    }
}

fn unreadable(path: &Path, source: io::Error) -> BucketError {
    BucketError::Disk { action: "read", path: path.to_owned(), source }
}
