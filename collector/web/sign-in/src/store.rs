//! The table of sessions, and its file. docs/formats/sessions.md describes the format.
//!
//! Always true:
//! - a session that has ended never becomes valid again, and its secrets are gone;
//! - the file is not part of a backup, so a restore cannot undo a sign-out;
//! - a file that cannot be read costs its sessions, never the start.

use crate::cookie::BrowserKey;
use crate::holder::Holder;
use crate::limits::{FILE_BYTES_MAX, SESSIONS_MAX};
use basics::{ByteReader, Disk, StateError, StateFormat, StateLayout, Timestamp, error_chain};
use parking_lot::Mutex;
use ring::digest::{SHA256, digest};
use std::cmp::Reverse;
use std::collections::HashMap;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::Semaphore;

const FILE: &str = "sessions";
const FORMAT: StateFormat =
    StateFormat { magic: *b"OTRSESSN", version: 1, bytes_max: FILE_BYTES_MAX, layout: StateLayout::Single };

/// Why a session ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "SessionEnding")]
pub(crate) enum Ending {
    /// The session has reached `collector.sign_in.max_age`.
    Expired,
    /// The user signed out.
    SignedOut,
    /// Its token was removed from the token file, or lost the scope `query`.
    TokenRevoked,
    /// The identity provider no longer confirms the session.
    ProviderEnded,
    /// The user's groups no longer grant a role.
    RoleLost,
    /// The session is unknown to the server.
    Unknown,
}

impl Ending {
    pub(crate) fn message(self) -> &'static str {
        match self {
            Ending::Expired => "the session has expired",
            Ending::SignedOut => "the session was signed out",
            Ending::TokenRevoked => "the token of this session was revoked",
            Ending::ProviderEnded => "the identity provider has ended this session",
            Ending::RoleLost => "the user's groups no longer grant a role",
            Ending::Unknown => "the session has ended",
        }
    }
}

/// One signed-in browser.
#[derive(Debug)]
pub(crate) struct Session {
    /// A hash of the token's name or the person's subject, for sharing the table fairly.
    owner: u64,
    pub(crate) started: Timestamp,
    /// The encrypted holder.
    contents: Mutex<Result<Arc<[u8]>, Ending>>,
    /// Held during a recheck: a provider may revoke a refresh token that is used twice.
    pub(crate) recheck_turn: Arc<Semaphore>,
    /// When the last recheck failed, if it did.
    pub(crate) failed_at: Mutex<Option<Timestamp>>,
}

impl Session {
    fn new(owner: u64, started: Timestamp, contents: Arc<[u8]>) -> Arc<Session> {
        let contents = Mutex::new(Ok(contents));
        let recheck_turn = Arc::new(Semaphore::new(1));
        Arc::new(Session { owner, started, contents, recheck_turn, failed_at: Mutex::new(None) })
    }

    pub(crate) fn holder(&self, key: &BrowserKey) -> Result<Holder, Ending> {
        let contents = self.contents.lock().clone()?;
        key.decrypt(&contents).and_then(|bytes| Holder::decode(&bytes)).ok_or(Ending::Unknown)
    }

    /// Replaces the holder, unless the session has ended meanwhile.
    pub(crate) fn update(&self, key: &BrowserKey, holder: &Holder) {
        let encrypted = key.encrypt(holder.encode());
        if let Ok(contents) = &mut *self.contents.lock() {
            *contents = encrypted.into();
        }
    }

    /// Ends the session; false if it had ended before.
    pub(crate) fn end(&self, ending: Ending) -> bool {
        let mut contents = self.contents.lock();
        let was_open = contents.is_ok();
        if was_open {
            *contents = Err(ending);
        }
        was_open
    }
}

type Table = HashMap<[u8; 32], Arc<Session>>;

/// All sessions. Ended ones stay in memory while there is room, so that their browsers can be told why.
pub(crate) struct SessionStore {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    table: Mutex<Table>,
}

impl SessionStore {
    /// Reads the sessions that began after `oldest`.
    pub(crate) fn open(disk: Arc<dyn Disk>, data_dir: &Path, oldest: Timestamp) -> SessionStore {
        let path = data_dir.join(FILE);
        let read = FORMAT.read(&*disk, &path).and_then(|bytes| {
            parse(&bytes.unwrap_or_default()).ok_or_else(|| StateError::damaged(&path, "an entry is truncated"))
        });
        let table = read.unwrap_or_else(|error| {
            tracing::warn!(
                error = error_chain(&error).as_str(),
                "cannot read the saved sessions; all users must sign in again"
            );
            Table::new()
        });
        let store = SessionStore { disk, path, table: Mutex::new(table) };
        store.expire(oldest);
        store
    }

    pub(crate) fn find(&self, key: &BrowserKey) -> Option<Arc<Session>> {
        let id = key.derive("id");
        self.table.lock().get(&id).cloned()
    }

    /// Adds a session and returns its key. All sessions of one `owner` compete for the same share of the table.
    pub(crate) fn add(&self, owner: &str, holder: &Holder, now: Timestamp) -> BrowserKey {
        let key = BrowserKey::random();
        let owner = ByteReader(digest(&SHA256, owner.as_bytes()).as_ref()).u64().unwrap_or_default();
        let session = Session::new(owner, now, key.encrypt(holder.encode()).into());
        let mut table = self.table.lock();
        if table.len() >= SESSIONS_MAX {
            evict_one(&mut table);
        }
        table.insert(key.derive("id"), session);
        key
    }

    /// Ends the sessions that began at or before `oldest`.
    pub(crate) fn expire(&self, oldest: Timestamp) {
        for session in self.table.lock().values().filter(|session| session.started <= oldest) {
            session.end(Ending::Expired);
        }
    }

    /// Writes the open sessions; one call at a time. If that fails, the old file is removed, so that a restart cannot
    /// bring back a session that has ended. Fails only if that fails too.
    pub(crate) fn save(&self) -> Result<(), StateError> {
        let sessions: Vec<_> = self.table.lock().iter().map(|(id, session)| (*id, session.clone())).collect();
        let mut bytes = Vec::new();
        for (id, session) in sessions {
            let Ok(contents) = session.contents.lock().clone() else { continue };
            bytes.extend(id);
            bytes.extend(session.owner.to_le_bytes());
            bytes.extend(session.started.0.to_le_bytes());
            bytes.extend(u32::try_from(contents.len()).expect("a session has a few KiB").to_le_bytes());
            bytes.extend_from_slice(&contents);
        }
        let Err(error) = FORMAT.write(&*self.disk, &self.path, &[&bytes]) else { return Ok(()) };
        tracing::warn!(error = error_chain(&error).as_str(), "cannot save sessions; they will be lost on restart");
        match self.disk.remove_file(&self.path) {
            Err(cause) if cause.kind() != ErrorKind::NotFound => Err(error),
            _ => self.disk.sync_dir(self.path.parent().unwrap_or(&self.path)).map_err(|_| error),
        }
    }
}

/// Removes an ended session, or else the oldest one of the owner who has the most.
fn evict_one(table: &mut Table) {
    let mut counts: HashMap<u64, usize> = HashMap::new();
    for session in table.values() {
        *counts.entry(session.owner).or_default() += 1;
    }
    let rank = |session: &Session| (session.contents.lock().is_err(), counts[&session.owner], Reverse(session.started));
    let chosen = table.iter().max_by_key(|(_, session)| rank(session)).map(|(id, _)| *id);
    if let Some(session) = chosen.and_then(|id| table.remove(&id)) {
        session.end(Ending::Unknown);
    }
}

fn parse(bytes: &[u8]) -> Option<Table> {
    let mut input = ByteReader(bytes);
    let mut table = Table::new();
    while !input.0.is_empty() && table.len() < SESSIONS_MAX {
        let id = input.array()?;
        let owner = input.u64()?;
        let started = input.i64()?;
        let length = input.u32()?;
        let contents = input.take(usize::try_from(length).ok()?)?;
        table.insert(id, Session::new(owner, Timestamp(started), contents.into()));
    }
    Some(table)
}

#[cfg(test)]
mod tests;
