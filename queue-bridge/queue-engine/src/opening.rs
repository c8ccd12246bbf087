//! Opens the queue: reads the state, then what the log holds since.
//!
//! Start at [`open`].

use crate::QueueError;
use crate::administration::TopicView;
use crate::bytes_at::Reader;
use crate::checkpoint::Maintenance;
use crate::clocks::Clocks;
use crate::edit::Edit;
use crate::engine::{ENTRY_EDITS, ENTRY_MARK, ENTRY_MESSAGES, Engine, EngineShared, OnReady};
use crate::message::Message;
use crate::settings::EngineSettings;
use crate::state::QueueState;
use crate::state_file::{self, Positions};
use basics::{Clock, Disk, MemoryBudget, ignore_error};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use wal::{Position, ReadEntry, Recovery, SegmentPreparer, Wal, WalError, WalWriter};

/// The engine's dependencies.
pub struct EngineContext {
    /// Where its files are.
    pub disk: Arc<dyn Disk>,
    /// What time it is.
    pub clock: Arc<dyn Clock>,
    /// Memory for recent messages.
    pub budget: MemoryBudget,
    /// A number that differs from start to start.
    pub salt_seed: u64,
    /// A random number that identifies this start in receipts. Callers see it, so it must not reveal `salt_seed`.
    pub run_id: u64,
    /// Called when a subscription may have messages to hand out. Never under a lock of the engine.
    pub on_ready: OnReady,
}

/// The engine, and the bodies of its log's threads.
pub struct OpenedEngine {
    /// The engine.
    pub engine: Engine,
    /// The writer of the log.
    pub wal_writer: WalWriter,
    /// Prepares segment files for the log.
    pub segment_preparer: SegmentPreparer,
    /// What was found.
    pub report: OpenReport,
}

/// What was found when the queue was opened.
#[derive(Debug, Clone)]
pub struct OpenReport {
    /// The result of the log's recovery.
    pub recovery: Recovery,
    /// Entries of the log that were read back.
    pub entries: u64,
    /// Entries of the log that cannot be read: what they held is lost.
    pub lost_entries: u64,
    /// Parts that the state names and that are missing or short, by the names of their files.
    pub damaged_parts: Vec<String>,
}

/// Opens the queue in `settings.dir`, which is created when it is missing. Blocks until the log is read back.
///
/// # Errors
/// When the disk fails, or the state is damaged.
pub fn open(settings: EngineSettings, context: EngineContext) -> Result<OpenedEngine, QueueError> {
    let EngineContext { disk, clock, budget, salt_seed, run_id, on_ready } = context;
    let parts_dir = settings.dir.join("parts");
    disk.create_dir_all(&parts_dir).map_err(QueueError::disk("create", &parts_dir))?;
    let stored = state_file::read(disk.as_ref(), &settings.dir)?;
    let wal::OpenedLog { wal, writer, preparer, recovery } =
        wal::open(disk.clone(), settings.wal.clone(), salt_seed).map_err(QueueError::Log)?;
    if stored.is_none() && recovery.first > Position(1) {
        let path = settings.dir.join("state");
        return Err(QueueError::Corrupt { path, reason: "it is missing, and the log begins later" });
    }
    let (mut state, positions) = stored.unwrap_or_else(empty_state);
    // Directory entries from the previous run may not have been synced.
    disk.sync_dir(&settings.dir).map_err(QueueError::disk("sync", &settings.dir))?;
    let Replayed { entries, lost_entries } = replay_log(&wal, &mut state, positions)?;
    wal.end_replay().map_err(QueueError::Log)?;
    let damaged_parts = compare_parts(&state, disk.as_ref(), &parts_dir)?;
    let mut memory = budget.try_reserve(0).expect("zero bytes fit into any budget");
    // Acknowledged messages are kept whatever the budget says; publishes wait until they are in parts.
    let is_charged = memory.try_grow_to(state.recent_bytes);
    debug_assert!(is_charged || state.recent_bytes > 0, "charging zero bytes always succeeds");
    drop(std::mem::take(&mut state.remains));
    // Logged before the first entry of this start, so that opening itself writes nothing.
    let run = Edit::Run { id: run_id };
    let number = state.next_entry();
    let mut bytes = Vec::new();
    run.write(&mut bytes);
    state.unwritten.insert(number, bytes.into());
    state.apply(run);
    let clocks = Clocks::resume(clock, state.clocks);
    let stored_bytes = AtomicU64::new(state.stored_bytes());
    let shared = EngineShared {
        disk,
        clocks,
        run_id,
        settings,
        parts_dir,
        wal,
        state: Mutex::new(state),
        on_ready,
        is_disk_full: AtomicBool::new(false),
        retention_clock: std::sync::OnceLock::new(),
        is_space_wanted: AtomicBool::new(false),
        stored_bytes,
        memory: Mutex::new(memory),
        maintenance: Mutex::new(Maintenance::new(positions.messages_from)),
    };
    let report = OpenReport { recovery, entries, lost_entries, damaged_parts };
    let engine = Engine { shared: Arc::new(shared) };
    Ok(OpenedEngine { engine, wal_writer: writer, segment_preparer: preparer, report })
}

/// Reads the topics of the queue in `dir` without changing it. Its log is copied into the directory `scratch` for that. The queue may be
/// running, but must not make a checkpoint meanwhile.
///
/// # Errors
/// As [`open`].
pub fn read_topics(
    disk: &Arc<dyn Disk>,
    clock: Arc<dyn Clock>,
    dir: &Path,
    scratch: &Path,
) -> Result<Vec<TopicView>, QueueError> {
    let (mut state, positions) = state_file::read(disk.as_ref(), dir)?.unwrap_or_else(empty_state);
    let copy = EngineSettings::new(scratch).wal;
    wal::copy(disk, &EngineSettings::new(dir).wal.dir, &copy.dir).map_err(QueueError::Log)?;
    let opened = wal::open(disk.clone(), copy, 0).map_err(QueueError::Log)?;
    replay_log(&opened.wal, &mut state, positions)?;
    let now = Clocks::resume(clock, state.clocks).now();
    Ok(state.estimated_views(now))
}

fn empty_state() -> (QueueState, Positions) {
    (QueueState::new(), Positions { messages_from: Position(1), edits_from: Position(1) })
}

/// The entries of a replay.
#[derive(Default)]
struct Replayed {
    entries: u64,
    lost_entries: u64,
}

fn replay_log(wal: &Wal, state: &mut QueueState, positions: Positions) -> Result<Replayed, QueueError> {
    let mut replayed = Replayed::default();
    let mut reader = wal.replay(positions.messages_from);
    loop {
        match reader.next() {
            Ok(Some(entry)) => {
                replayed.entries += 1;
                replayed.lost_entries += u64::from(!replay(state, entry, positions));
            }
            Ok(None) => return Ok(replayed),
            Err(WalError::Lost { first, last, .. }) => replayed.lost_entries += last.0 - first.0 + 1,
            Err(error) => return Err(QueueError::Log(error)),
        }
    }
}

/// Applies an entry unless the state already has it; `false` when it cannot be decoded.
fn replay(state: &mut QueueState, entry: ReadEntry, positions: Positions) -> bool {
    match entry.kind {
        ENTRY_MESSAGES => {
            let messages = Message::all_of(Bytes::from(entry.body));
            let is_whole = messages.is_some();
            for message in messages.into_iter().flatten() {
                state.add_message(message);
            }
            is_whole
        }
        ENTRY_EDITS if entry.position >= positions.edits_from => {
            let mut reader = Reader(&entry.body);
            while !reader.0.is_empty() {
                let Some(edit) = Edit::read(&mut reader) else { return false };
                state.apply(edit);
            }
            true
        }
        ENTRY_EDITS | ENTRY_MARK => true,
        _ => false,
    }
}

/// Marks parts whose files are missing or short, and removes files that the state does not name.
fn compare_parts(state: &QueueState, disk: &dyn Disk, dir: &Path) -> Result<Vec<String>, QueueError> {
    let listing = disk.list(dir).map_err(QueueError::disk("list", dir))?;
    let files: BTreeMap<&str, u64> = listing.iter().map(|entry| (entry.name.as_str(), entry.bytes)).collect();
    let mut damaged = Vec::new();
    let mut named = BTreeSet::new();
    for part in state.topics.values().flat_map(|topic| topic.parts.values()) {
        let path = part.path(dir);
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        if files.get(name.as_str()).is_none_or(|bytes| *bytes < part.bytes()) {
            for group in &part.groups {
                group.is_damaged.store(true, Ordering::Relaxed);
            }
            damaged.push(name.clone());
        }
        named.insert(name);
    }
    for name in files.keys().filter(|name| !named.contains(**name)) {
        ignore_error(disk.remove_file(&dir.join(name)), "it is harmless, and a later start removes it");
    }
    Ok(damaged)
}
