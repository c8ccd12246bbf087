//! `outrigger data restore`: puts the data of an archive into a data directory.
//!
//! Always true:
//! - the whole archive is unpacked and verified before anything in the data directory changes;
//! - existing data is never deleted. With `--replace`, it moves into `backups`.
//!
//! Start at [`restore`].

use super::files::{self, BACKUPS, BRIDGE_FOLDERS, data_names};
use super::{archive, refuse_foreign};
use crate::config::{self, ConfigArgs};
use crate::failure::Failure;
use crate::server::unfinished::refuse_unfinished;
use basics::Clock;
use clap::Args;
use service::{DataLock, SystemClock};
use std::fs::{self, File};
use std::io::{self, BufReader, IsTerminal, Read};
use std::path::{Path, PathBuf};

/// The source and the target of a restore.
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// Archive created by `outrigger data backup -`; `-` reads it from standard input
    from: PathBuf,
    /// Path to the data directory [default: `data_dir` in the configuration]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Restore even if the directory contains data. Existing data of the restored services is moved to its `backups`
    /// subdirectory
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    config: ConfigArgs,
}

/// Restores an archive, and says what it held.
pub(crate) fn restore(args: &RestoreArgs) -> Result<(), Failure> {
    let dir = match &args.data_dir {
        Some(dir) => dir.clone(),
        None => config::load(&args.config)?.config.data_dir,
    };
    let mut input = open(&args.from)?;
    // A mistyped path must not have its files moved aside. An interrupted restore may have left any part of the data.
    if data_names(&dir).is_ok_and(|names| !names.is_empty()) && refuse_unfinished(&dir).is_ok() {
        refuse_foreign(&dir)?;
    }
    let bridges = BRIDGE_FOLDERS.map(|folder| dir.join(folder));
    let locks =
        [&dir].into_iter().chain(bridges.iter().filter(|bridge| bridge.is_dir())).map(|dir| DataLock::take(dir));
    let _locks = locks.collect::<Result<Vec<_>, _>>().map_err(|error| Failure::new(error.class(), &error))?;
    if !args.replace && !data_names(&dir).map_err(|error| restore_failure(&dir, error))?.is_empty() {
        let message = format!(
            "{} already contains data; add --replace to move it aside, or choose another directory with --data-dir",
            dir.display()
        );
        return Err(Failure::usage(message));
    }
    let unpacked = dir.join(BACKUPS).join("restoring");
    let restored = unpack(&mut *input, &unpacked).and_then(|contents| Ok((contents, install(&unpacked, &dir)?)));
    basics::ignore_error(fs::remove_dir_all(&unpacked), "the next restore empties it");
    let (contents, replaced) = restored.map_err(|error| restore_failure(&dir, error))?;
    let replaced = replaced.map(|path| format!("; the previous data is in {}", path.display())).unwrap_or_default();
    crate::terminal::print(&format!("restored into {}: {contents}{replaced}\n", dir.display()))
}

/// Distinguishes a damaged archive from a failure of the disk.
fn restore_failure(dir: &Path, error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidData => {
            Failure::corrupt(format!("the archive is not a complete backup: {error}; nothing was restored"))
        }
        _ => Failure::unavailable(format!("cannot restore into {}: {error}", dir.display())),
    }
}

fn open(from: &Path) -> Result<Box<dyn Read>, Failure> {
    if from == Path::new("-") {
        if io::stdin().is_terminal() {
            return Err(Failure::usage("refusing to read an archive from a terminal; add `< backup.tar`".to_owned()));
        }
        return Ok(Box::new(io::stdin().lock()));
    }
    if from.is_dir() {
        return Err(Failure::usage(format!(
            "{} is a directory; use it directly with --data-dir, or copy it with `cp -a`",
            from.display()
        )));
    }
    let file = File::open(from).map_err(|error| Failure::usage(format!("cannot open {}: {error}", from.display())))?;
    Ok(Box::new(BufReader::new(file)))
}

/// Returns what the archive holds, in words.
fn unpack(input: &mut dyn Read, to: &Path) -> io::Result<String> {
    files::create_dir(to)?;
    files::remove_all_but_lock(to)?;
    archive::read(input, to)?;
    // The writer of a pipe fails if its last bytes are not read.
    io::copy(input, &mut io::sink())?;
    Ok(files::describe(&files::list(to, Path::new(""), &[])?))
}

/// Moves unpacked data into the data directory. Returns where the earlier data of the same services went, if there was any.
fn install(unpacked: &Path, dir: &Path) -> io::Result<Option<PathBuf>> {
    let new = data_names(unpacked)?;
    let mut old = data_names(dir)?;
    // After an interrupted restore, the data of any service may be incomplete.
    if refuse_unfinished(dir).is_ok() {
        old.retain(|old| new.iter().any(|new| bridge_index(new) == bridge_index(old)));
    }
    let replaced = dir.join(BACKUPS).join(format!("replaced-{}", SystemClock::new().now().0 / 1_000_000));
    files::while_unfinished(dir, || {
        if !old.is_empty() {
            files::create_dir(&replaced)?;
            for name in &old {
                fs::rename(dir.join(name), replaced.join(name))?;
            }
            files::sync(&replaced)?;
            files::sync(&dir.join(BACKUPS))?;
        }
        for name in &new {
            fs::rename(unpacked.join(name), dir.join(name))?;
        }
        files::sync(dir)
    })?;
    Ok((!old.is_empty()).then_some(replaced))
}

/// Identifies the bridge that owns a folder; `None` stands for the collector.
fn bridge_index(name: &str) -> Option<usize> {
    BRIDGE_FOLDERS.iter().position(|folder| *folder == name)
}
