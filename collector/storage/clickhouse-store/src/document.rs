//! Small documents that every collector may read and change. The version with the highest number counts.
//!
//! A change inserts the next number with that number as its deduplication token. So of two concurrent changes ClickHouse keeps one,
//! and the other collector finds that it has lost. All documents are on the first shard, which makes that decision without ClickHouse
//! Keeper. docs/design/clickhouse-and-bucket.md#shared-state has the alternatives.
//!
//! Start at [`Document::refresh`] and [`Document::try_write`].

use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::limits::{POLLED_VERSIONS_AGE_MAX, VERSIONS_AGE_MAX, VERSIONS_KEPT};
use crate::row_binary::{RowReader, RowWriter};
use crate::statement::{Parameters, Statement};
use crate::table_insert::compressed;
use bytes::Bytes;
use std::collections::HashMap;
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// Asks only the shard that has the documents.
pub(crate) const ON_FIRST_SHARD: &str = "SETTINGS optimize_skip_unused_shards = 1";

/// The documents of a database. Their versions are read together.
#[derive(Debug, Clone)]
pub struct Documents {
    client: Client,
    newest: Arc<Mutex<Option<DocumentVersions>>>,
    /// Those of the last read of all small tables.
    polled: Arc<parking_lot::Mutex<Option<DocumentVersions>>>,
}

/// The newest version of each document at one time.
#[derive(Debug)]
pub struct DocumentVersions {
    read_at: Instant,
    by_name: HashMap<String, u64>,
}

/// One process's view of a document.
#[derive(Debug)]
pub struct Document {
    all: Documents,
    name: &'static str,
    number: u64,
    content: Option<Bytes>,
    /// When it was last read or written. A list of versions that was read earlier is too old to refresh it.
    known_at: Option<Instant>,
    /// A write has lost or failed since, so there may be a newer version than any list shows.
    is_outdated: bool,
}

impl DocumentVersions {
    pub(crate) fn new(rows: Vec<(String, u64)>, read_at: Instant) -> DocumentVersions {
        DocumentVersions { read_at, by_name: HashMap::from_iter(rows) }
    }

    fn number(&self, name: &str) -> u64 {
        self.by_name.get(name).copied().unwrap_or(0)
    }
}

impl Documents {
    /// Reads nothing yet.
    pub fn new(client: Client) -> Documents {
        Documents { client, newest: Arc::default(), polled: Arc::default() }
    }

    /// Tells [`Document::follow`] the versions that a read of the small tables has found, or that it has found none.
    pub fn learn(&self, versions: Option<DocumentVersions>) {
        *self.polled.lock() = versions;
    }

    /// A document of which nothing is known yet. Its name has only letters and hyphens.
    pub fn named(&self, name: &'static str) -> Document {
        Document { all: self.clone(), name, number: 0, content: None, known_at: None, is_outdated: false }
    }

    /// The newest version of a document, as it was read lately and after `since`.
    async fn newest(&self, name: &str, since: Option<Instant>) -> Result<u64, ClickHouseError> {
        // All documents share one cached list. A list from before the caller's last read or write is not used: after a
        // lost write it would lack the winner's version, and the caller would try the same number again.
        // Callers wait for a read that is running, instead of repeating it. In an outage they must not queue up.
        let mut known = tokio::time::timeout(VERSIONS_AGE_MAX, self.newest.lock()).await.ok();
        if let Some(all) = known.as_deref().and_then(Option::as_ref)
            && all.read_at.elapsed() < VERSIONS_AGE_MAX
            && Some(all.read_at) > since
        {
            return Ok(all.number(name));
        }
        // The time is taken before the read, because the response may lack any change that is made while it runs.
        let read_at = Instant::now();
        let statement = Statement::plain(format!("{} {ON_FIRST_SHARD}", versions_sql(&self.client)));
        let rows = self.client.look_up(&statement, Shards::All, read_version).await?;
        let versions = DocumentVersions::new(rows, read_at);
        let newest = versions.number(name);
        if let Some(known) = &mut known {
            known.replace(versions);
        }
        Ok(newest)
    }
}

impl Document {
    /// The newest version that is known; 0 for none.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Its content.
    pub fn content(&self) -> Option<&Bytes> {
        self.content.as_ref()
    }

    /// Reads the newest version. It may miss one that another collector has written within the last second.
    pub async fn refresh(&mut self) -> Result<(), ClickHouseError> {
        if self.all.newest(self.name, self.known_at).await? != self.number {
            self.read_newest().await?;
        }
        self.known_at = Some(Instant::now());
        self.is_outdated = false;
        Ok(())
    }

    /// Like [`Document::refresh`], but it may miss the versions of the last few seconds. It sends no statement while the reads of
    /// the small tables succeed and show no change.
    pub async fn follow(&mut self) -> Result<(), ClickHouseError> {
        match self.has_polled_change() {
            Some(false) => Ok(()),
            Some(true) => self.read_newest().await,
            None => self.refresh().await,
        }
    }

    /// Whether the last read of the small tables shows another version than the known one; `None` if it cannot tell.
    fn has_polled_change(&self) -> Option<bool> {
        let polled = self.all.polled.lock();
        let polled = polled.as_ref()?;
        if self.is_outdated || polled.read_at.elapsed() > POLLED_VERSIONS_AGE_MAX {
            return None;
        }
        let number = polled.number(self.name);
        // A lower number in a later list means that the table was emptied.
        let is_later = Some(polled.read_at) > self.known_at;
        Some(number > self.number || (number < self.number && is_later))
    }

    async fn read_newest(&mut self) -> Result<(), ClickHouseError> {
        // If a number has two rows, the lowest nonce wins. `try_write` applies the same rule.
        let newest = self
            .select("number, content", "ORDER BY number DESC, nonce LIMIT 1", |row: &mut RowReader<'_>| {
                Some((row.u64()?, Some(Bytes::copy_from_slice(row.bytes()?))))
            })
            .await?;
        (self.number, self.content) = newest.into_iter().next().unwrap_or_default();
        self.known_at = Some(Instant::now());
        Ok(())
    }

    /// Makes `content` the successor of the known version. False when another was first: refresh, and try again.
    ///
    /// # Errors
    /// The change may have been made all the same.
    pub async fn try_write(&mut self, content: Bytes) -> Result<bool, ClickHouseError> {
        // ClickHouse reports success for an insert that it drops as a duplicate. So the row carries a random nonce, and
        // the writer reads the version back to learn whose row was kept.
        self.is_outdated = true;
        let number = self.number + 1;
        let nonce = service::clock::random_u64();
        let mut row = Vec::new();
        row.text(self.name);
        row.extend(number.to_le_bytes());
        row.push(0);
        row.extend(nonce.to_le_bytes());
        row.bytes(&content);
        let sql = format!(
            "INSERT INTO {} (name, number, shard, nonce, content) FORMAT RowBinary",
            self.all.client.table("documents")
        );
        // A server that has crashed may remember a token although it has lost the row. It would then drop every insert
        // of this number. The second attempt uses another token, which is again the same for all collectors, so
        // ClickHouse still keeps only one of their rows.
        for attempt in 0..2 {
            let token = format!("insert_deduplication_token={}-{number}-{attempt}", self.name);
            self.all
                .client
                .execute_with(&format!("insert_deduplicate=1&{token}"), &sql, Some(compressed(&row)))
                .await?;
            let versions =
                self.select("number, nonce", "ORDER BY number, nonce", |row| Some((row.u64()?, row.u64()?))).await?;
            self.known_at = Some(Instant::now());
            // ClickHouse remembers only recent tokens, so it may accept a long outdated number from a process that was
            // suspended. The real row of that number may have been replaced by then, and this one must not pass as the
            // winner.
            if versions.last().is_some_and(|(newest, _)| *newest >= number + VERSIONS_KEPT) {
                return Ok(false);
            }
            if let Some((_, winner)) = versions.iter().find(|(other, _)| *other == number) {
                if *winner == nonce {
                    self.number = number;
                    self.content = Some(content);
                    self.is_outdated = false;
                }
                return Ok(*winner == nonce);
            }
        }
        Err(ClickHouseError::Malformed("it lacks a document that was just written"))
    }

    async fn select<T>(
        &self,
        columns: &str,
        order: &str,
        row: impl FnMut(&mut RowReader<'_>) -> Option<T>,
    ) -> Result<Vec<T>, ClickHouseError> {
        let mut parameters = Parameters::default();
        let table = self.all.client.table("documents");
        let name = parameters.text(self.name);
        let sql = format!("SELECT {columns} FROM {table} WHERE shard = 0 AND name = {name} {order} {ON_FIRST_SHARD}");
        self.all.client.look_up(&Statement { sql, parameters }, Shards::All, row).await
    }
}

/// The SQL for the newest version of each document. It needs the settings [`ON_FIRST_SHARD`].
pub(crate) fn versions_sql(client: &Client) -> String {
    format!("SELECT name, max(number) FROM {} WHERE shard = 0 GROUP BY name", client.table("documents"))
}

pub(crate) fn read_version(row: &mut RowReader<'_>) -> Option<(String, u64)> {
    Some((row.text()?.to_owned(), row.u64()?))
}
