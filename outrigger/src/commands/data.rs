//! `outrigger data`: maintains the stored data.
//!
//! `check` reads every byte and verifies its checksum, without starting. `rebuild-index` rebuilds damaged indexes.
//! `backup`, `restore`, `confirm-expiry`, `sql`, `clickhouse-schema`, `move-to-clickhouse` and the commands that need the bucket have modules of their own.

mod archive;
mod backup;
mod bucket;
mod clickhouse_schema;
mod confirm_expiry;
mod files;
mod move_to_clickhouse;
mod restore;
mod sql;

use crate::config::ConfigArgs;
use crate::server::data_version;
use crate::server::data_version::Downgrade;
use crate::server::services::ServiceSelection;
use crate::server::unfinished::refuse_unfinished;
pub(crate) use backup::{BackupArgs, backup};
pub(crate) use bucket::{AdoptArgs, FetchArgs, adopt, fetch};
pub(crate) use clickhouse_schema::{ClickhouseSchemaArgs, clickhouse_schema};
pub(crate) use confirm_expiry::{ConfirmExpiryArgs, confirm_expiry};
pub(crate) use move_to_clickhouse::move_to_clickhouse;
pub(crate) use restore::{RestoreArgs, restore};
pub(crate) use sql::{SqlArgs, sql};

use crate::config;
use crate::failure::Failure;
use crate::plural::counted;
use basics::{Disk, OsDisk};
use clap::{Args, Subcommand};
use collector::{PartId, RebuildReport, Signal, StoreCheck, Telemetry};
use service::DataLock;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The options that select a data directory.
#[derive(Debug, Args)]
pub(crate) struct CheckDataArgs {
    /// Path to the data directory [default: `data_dir` in the configuration]
    dir: Option<PathBuf>,
    #[command(flatten)]
    config: ConfigArgs,
}

impl CheckDataArgs {
    /// Locks the data directory, which must exist, so that no other process uses it.
    fn locked(&self) -> Result<(PathBuf, DataLock), Failure> {
        let dir = data_dir(self.dir.as_ref(), &self.config)?;
        // A running process could remove parts while this one reads them.
        let lock = DataLock::take(&dir).map_err(|error| Failure::new(error.class(), &error))?;
        Ok((dir, lock))
    }
}

/// The given data directory, or else the configured one.
fn data_dir(given: Option<&PathBuf>, config: &ConfigArgs) -> Result<PathBuf, Failure> {
    let dir = match given {
        Some(dir) => dir.clone(),
        None => config::load(config)?.config.data_dir,
    };
    if !dir.is_dir() {
        return Err(Failure::usage(format!("no such directory: {}", dir.display())));
    }
    refuse_unfinished(&dir)?;
    refuse_foreign(&dir)?;
    // A patch release changes no format, and these commands start no service.
    let directories = data_version::directories(&dir, ServiceSelection::ALL);
    data_version::refuse_newer(&OsDisk, &directories, crate::VERSION, Downgrade::Allowed)?;
    Ok(dir)
}

/// Fails for a directory that has files, but no service's data.
fn refuse_foreign(dir: &Path) -> Result<(), Failure> {
    let has_data = ["logs", "wal", "queue", "cache"].iter().any(|folder| dir.join(folder).is_dir());
    let has_other_files = OsDisk.list(dir).is_ok_and(|entries| entries.iter().any(|entry| entry.name != "lock"));
    if has_other_files && !has_data {
        return Err(Failure::usage(format!("{} is neither a data directory nor a backup", dir.display())));
    }
    Ok(())
}

/// Prints the findings; fails with exit code 65 when something is damaged.
pub(crate) fn check(args: &CheckDataArgs) -> Result<(), Failure> {
    let (dir, _lock) = args.locked()?;
    check_dir(&dir)
}

/// Like [`check`], for a directory that is locked already.
fn check_dir(dir: &Path) -> Result<(), Failure> {
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let mut worst = Ok(());
    for (signal, found) in collector::check_data(&disk, dir).map_err(|error| Failure::new(error.class(), &error))? {
        match found {
            None => crate::terminal::print(&format!("{}: nothing is stored yet\n", signal.name()))?,
            Some(mut found) => {
                excuse_evicted(&disk, dir, signal, &mut found.damaged)?;
                crate::terminal::print(&report(signal, &found))?;
                worst = worst.and(verdict(&found));
            }
        }
    }
    if collector::uses_clickhouse(&*disk, dir) {
        crate::terminal::print("the telemetry in ClickHouse is not checked\n")?;
    }
    for (file, found) in collector::check_alerting_files(&*disk, dir) {
        match found {
            Ok(0) => {}
            Ok(entries) => crate::terminal::print(&format!("{file}: intact; entries: {entries}\n"))?,
            Err(reason) => {
                crate::terminal::print(&format!("{file}: damaged: {reason}\n"))?;
                let message = format!("the file `{file}` is damaged; restore it from a backup, or remove it");
                worst = worst.and(Err(Failure::corrupt(message)));
            }
        }
    }
    worst
}

/// Prints what was rebuilt; fails with exit code 65 when records are damaged too.
pub(crate) fn rebuild_index(args: &CheckDataArgs) -> Result<(), Failure> {
    let (dir, _lock) = args.locked()?;
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let mut bad = 0;
    for (signal, done) in
        collector::rebuild_indexes(&disk, &dir).map_err(|error| Failure::new(error.class(), &error))?
    {
        match done {
            None => crate::terminal::print(&format!("{}: nothing is stored yet\n", signal.name()))?,
            Some(mut done) => {
                excuse_evicted(&disk, &dir, signal.into(), &mut done.damaged)?;
                crate::terminal::print(&rebuilt(signal, &done))?;
                bad += done.damaged.len();
            }
        }
    }
    match bad {
        0 => Ok(()),
        bad => Err(Failure::corrupt(format!(
            "found damaged records in {}; restore them from a backup",
            counted(bad, "part")
        ))),
    }
}

/// Removes the parts that are only in the bucket from `damaged`, and says how many they are.
fn excuse_evicted(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    signal: Telemetry,
    damaged: &mut Vec<(PartId, String)>,
) -> Result<(), Failure> {
    let evicted = collector::evicted_parts(disk, dir, signal).map_err(|error| Failure::new(error.class(), &error))?;
    if evicted.is_empty() {
        return Ok(());
    }
    damaged.retain(|(part, _)| !evicted.contains(part));
    let signal = signal.name();
    let parts = evicted.len();
    crate::terminal::print(&format!(
        "{signal}: skipped {} stored only in the bucket; download with `outrigger data fetch`\n",
        counted(parts, "part")
    ))
}

fn rebuilt(signal: Signal, done: &RebuildReport) -> String {
    let signal = signal.name();
    let RebuildReport { whole, rebuilt, damaged } = done;
    let mut text = format!("{signal}: {} intact, {} rebuilt\n", counted(whole, "part"), rebuilt.len());
    for (old, new) in rebuilt {
        text.push_str(&format!("{signal}: part {old} was reindexed as part {new}\n"));
    }
    for (part, what) in damaged {
        text.push_str(&format!("{signal}: part {part} has damaged records and was left unchanged: {what}\n"));
    }
    text
}

fn report(signal: Telemetry, found: &StoreCheck) -> String {
    let signal = signal.name();
    let StoreCheck { parts, records, file_bytes, damaged, unread, quarantined, damaged_side_files, orphans } = found;
    let mut text =
        format!("{signal}: {} with {} in {file_bytes} bytes\n", counted(parts, "part"), counted(records, "record"));
    for (part, what) in damaged {
        text.push_str(&format!("{signal}: part {part} is damaged: {what}\n"));
    }
    for (part, what) in unread {
        text.push_str(&format!("{signal}: part {part} cannot be read: {what}\n"));
    }
    for (part, what) in quarantined {
        text.push_str(&format!("{signal}: part {part} is in quarantine: {what}\n"));
    }
    for what in damaged_side_files {
        text.push_str(&format!("{signal}: {what}\n"));
    }
    for dir in orphans {
        text.push_str(&format!(
            "{signal}: {} belongs to no part or tombstone; the next start removes it\n",
            dir.display()
        ));
    }
    if found.is_sound() {
        text.push_str(&format!("{signal}: all checksums match\n"));
    }
    text
}

fn verdict(found: &StoreCheck) -> Result<(), Failure> {
    let bad = found.damaged.len() + found.quarantined.len();
    let parts = found.parts;
    let bad_side_files = found.damaged_side_files.len();
    match found.unread.len() {
        _ if bad == 0 && bad_side_files > 0 => {
            Err(Failure::corrupt("a tombstone or the file of newest values is damaged".to_owned()))
        }
        _ if bad > 0 => Err(Failure::corrupt(format!("found damage in {bad} of {}", counted(parts, "part")))),
        0 => Ok(()),
        unread => Err(Failure::unavailable(format!("{unread} of {} cannot be read", counted(parts, "part")))),
    }
}

/// The subcommands of `outrigger data`.
#[derive(Debug, Subcommand)]
pub(crate) enum DataCommand {
    /// Verify the checksums of all stored logs, spans and metrics, without changing anything
    Check(CheckDataArgs),
    /// Back up telemetry, the queue and durable cache keys to a directory or an archive; services can keep running
    Backup(BackupArgs),
    /// Verify a backup archive and restore it into a data directory
    Restore(RestoreArgs),
    /// Verify stored records and rebuild damaged indexes from them
    RebuildIndex(CheckDataArgs),
    /// Remove the data that a running collector keeps after a jump of the clock, or because its retention is unknown
    ConfirmExpiry(ConfirmExpiryArgs),
    /// Print SQL that creates DuckDB views of the stored logs and spans
    Sql(SqlArgs),
    /// Print SQL that creates the tables in ClickHouse
    ClickhouseSchema(ClickhouseSchemaArgs),
    /// Move the stored logs, spans and metrics of a stopped collector into ClickHouse; repeat it to resume
    MoveToClickhouse(CheckDataArgs),
    /// Restore a collector's data from the bucket into an empty data directory
    Adopt(AdoptArgs),
    /// Download the parts that exist only in the bucket, so that the data directory works without it
    Fetch(FetchArgs),
}

#[cfg(test)]
mod tests;
