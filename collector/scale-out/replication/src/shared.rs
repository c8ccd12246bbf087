//! A small document that a collector keeps in its bucket: `shared/DOCUMENT/N`, of which the highest N counts.
//!
//! Always true:
//! - a change creates the next number, so of two concurrent changes one fails and is made again on the other's result;
//! - a version is deleted only when one that is [`VERSIONS_KEPT`] higher has existed for minutes. A process that slept
//!   may find its next number free again. Therefore the folder is listed now and then and after a change, and a version
//!   that far below the highest does not count. A list may lack the objects of the last minutes without harm.
//!
//! Start at [`Document::refresh`] and [`Document::try_write`].

use crate::format::{FormatError, frame};
use crate::keys::number_from_name;
use crate::limits::OBJECT_BYTES_MAX;
use basics::{Clock, Timestamp, ignore_error};
use bucket::{Bucket, BucketError, CreateOutcome, Key};
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;

const MAGIC: [u8; 8] = *b"ORBUCDOC";
/// The random bytes before the content, by which a writer recognises its own object.
const NONCE_BYTES: usize = 16;
/// So many of the newest versions are never deleted.
const VERSIONS_KEPT: u64 = 16;
/// The folder is listed at this interval.
const LIST_INTERVAL: Duration = Duration::from_secs(30);
/// The age of a version at which those far below it are deleted.
const DELETE_AFTER: Duration = Duration::from_secs(300);
/// Numbers stay below this, so that adding to them cannot overflow.
const NUMBER_END: u64 = 1 << 62;

const _: () = assert!(LIST_INTERVAL.as_secs() * 10 <= DELETE_AFTER.as_secs());

/// Why a document cannot be read or changed.
#[derive(Debug, thiserror::Error)]
pub enum SharedError {
    /// A request failed.
    #[error(transparent)]
    Bucket(#[from] BucketError),
    /// A newer program wrote the document.
    #[error("cannot read {0}: {1}")]
    Format(Key, FormatError),
}

/// One process's view of a document.
pub struct Document {
    bucket: Bucket,
    folder: Key,
    clock: Arc<dyn Clock>,
    number: u64,
    content: Option<Bytes>,
    /// When the last list was requested, by both clocks: the monotonic one stands still while a machine is suspended.
    listed_at: Option<(Duration, Timestamp)>,
    listed: Vec<u64>,
    /// A number, and a time at which it existed.
    aged: Option<(u64, Duration)>,
}

impl Document {
    /// A document of which nothing is known yet.
    pub fn new(bucket: Bucket, name: &str, clock: Arc<dyn Clock>) -> Document {
        let folder = Key::join(&["shared", name]).expect("the names of documents are ours");
        Document { bucket, folder, clock, number: 0, content: None, listed_at: None, listed: Vec::new(), aged: None }
    }

    /// The newest version that is known; 0 for none.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Its content. That of a damaged version is the content of the one before.
    pub fn content(&self) -> Option<&Bytes> {
        self.content.as_ref()
    }

    /// Reads the versions that others have written. Usually this is one request.
    pub async fn refresh(&mut self) -> Result<(), SharedError> {
        if self.is_list_due() {
            self.list().await?;
        }
        if self.listed.last().is_some_and(|newest| *newest > self.number) {
            self.jump().await?;
        }
        for _ in 0..4 * VERSIONS_KEPT {
            let Some(object) = self.bucket.get(&self.key(self.number + 1), OBJECT_BYTES_MAX).await? else { break };
            self.accept(self.number + 1, &object)?;
        }
        Ok(())
    }

    /// Makes `content` the successor of the known version. False when another was first: refresh, and try again.
    ///
    /// # Errors
    /// The change may have been made all the same.
    pub async fn try_write(&mut self, content: Bytes) -> Result<bool, SharedError> {
        let number = self.number + 1;
        let mut nonce = [0; NONCE_BYTES];
        service::fill_random(&mut nonce);
        let object = frame::wrap(MAGIC, &[&nonce[..], &content].concat());
        if self.bucket.create(&self.key(number), object).await? != CreateOutcome::Yes {
            return Ok(false);
        }
        if self.is_list_due() {
            self.list().await?;
        } else {
            ignore_error(self.list().await, "both clocks say that this process has not slept");
        }
        if self.listed.last().is_some_and(|newest| *newest >= number + VERSIONS_KEPT) {
            return Ok(false);
        }
        self.number = number;
        self.content = Some(content);
        self.delete_old().await;
        Ok(true)
    }

    fn key(&self, number: u64) -> Key {
        self.folder.child(&format!("{number:016x}")).expect("digits are a valid piece")
    }

    fn is_list_due(&self) -> bool {
        self.listed_at.is_none_or(|(monotonic, time)| {
            self.clock.monotonic() >= monotonic + LIST_INTERVAL
                || self.clock.now().saturating_sub(LIST_INTERVAL) >= time
        })
    }

    async fn list(&mut self) -> Result<(), SharedError> {
        let begun = (self.clock.monotonic(), self.clock.now());
        let found = self.bucket.list(&self.folder).await?;
        let numbers = found.iter().filter_map(|object| number_from_name(&object.name));
        let listed: Vec<u64> = numbers.filter(|number| *number < NUMBER_END).collect();
        let is_ahead = listed.last().copied().unwrap_or(0) < self.number;
        if is_ahead && self.bucket.get(&self.key(self.number), OBJECT_BYTES_MAX).await?.is_none() {
            tracing::warn!(document = %self.folder, "a shared document is missing from the bucket; recreating it");
            self.number = 0;
            self.content = None;
            self.aged = None;
        }
        self.aged = self.aged.or(listed.last().map(|newest| (*newest, self.clock.monotonic())));
        self.listed = listed;
        self.listed_at = Some(begun);
        Ok(())
    }

    /// Reads the newest intact version among those that were listed.
    async fn jump(&mut self) -> Result<(), SharedError> {
        let newer: Vec<u64> = self.listed.iter().rev().copied().take_while(|number| *number > self.number).collect();
        let mut newest = None;
        for number in newer {
            let Some(object) = self.bucket.get(&self.key(number), OBJECT_BYTES_MAX).await? else { continue };
            newest = newest.or(Some(number));
            if let Some(content) = self.open(number, &object)? {
                self.content = Some(content);
                break;
            }
        }
        self.number = newest.unwrap_or(self.number);
        Ok(())
    }

    fn accept(&mut self, number: u64, object: &[u8]) -> Result<(), SharedError> {
        self.content = self.open(number, object)?.or(self.content.take());
        self.number = number;
        Ok(())
    }

    /// `None` for a damaged version.
    fn open(&self, number: u64, object: &[u8]) -> Result<Option<Bytes>, SharedError> {
        match frame::open(MAGIC, object) {
            Ok(plain) => Ok(build_content(&plain)),
            Err(error @ FormatError::OtherVersion(_)) => Err(SharedError::Format(self.key(number), error)),
            Err(error) => {
                tracing::error!(key = %self.key(number), %error, "a shared document is damaged; its last change is lost");
                Ok(None)
            }
        }
    }

    async fn delete_old(&mut self) {
        let now = self.clock.monotonic();
        let Some((aged, _)) = self.aged.take_if(|(_, at)| now >= *at + DELETE_AFTER) else { return };
        let old = self.listed.iter().filter(|number| **number + VERSIONS_KEPT <= aged);
        let keys: Vec<Key> = old.map(|number| self.key(*number)).collect();
        ignore_error(self.bucket.delete(&keys).await, "they are listed and deleted later");
    }
}

/// For fuzzers: reads any bytes as the version of a document.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_document(bytes: &[u8]) {
    let content = frame::open(MAGIC, bytes).ok().and_then(|plain| build_content(&plain));
    assert!(content.is_none() || bytes.starts_with(&MAGIC), "only a document has content");
}

fn build_content(plain: &Bytes) -> Option<Bytes> {
    (plain.len() >= NONCE_BYTES).then(|| plain.slice(NONCE_BYTES..))
}

#[cfg(test)]
mod tests;
