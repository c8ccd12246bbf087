//! `outrigger data backup`: copies the data of all services into a new directory, or into an archive on standard output.
//!
//! Always true:
//! - a backup holds everything that was acknowledged before the command began, whichever services are running;
//! - an unfinished backup is never taken for a whole one: a directory has a marker file, and an archive lacks its manifest.
//!
//! Start at [`backup`]. `snapshot` makes the files of each service hold still.

mod snapshot;

use super::{archive, data_dir, files};
use crate::client::connection::ConnectionArgs;
use crate::config::ConfigArgs;
use crate::failure::Failure;
use crate::output::follow_up::shell_word;
use crate::plural::counted;
use basics::{Disk, OsDisk};
use clap::Args;
use collector::Telemetry;
use snapshot::Snapshot;
use std::fs::{self, File};
use std::io::{self, BufWriter, IsTerminal};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The source and the target of a backup.
#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    /// Directory to write the backup to, which must be new or empty; `-` writes a tar archive to standard output
    to: PathBuf,
    /// Path to the data directory [default: `data_dir` in the configuration]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    #[command(flatten)]
    config: ConfigArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// Makes a backup and says what it holds.
pub(crate) async fn backup(args: BackupArgs) -> Result<(), Failure> {
    let data_dir = data_dir(args.data_dir.as_ref(), &args.config)?;
    let is_archive = args.to == Path::new("-");
    if !is_archive {
        refuse_used(&args.to)?;
        refuse_among_data(&args.to, &data_dir)?;
    } else if io::stdout().is_terminal() {
        return Err(Failure::usage(
            "refusing to write an archive to a terminal; add `> backup.tar`, and omit `-t` after `exec`".to_owned(),
        ));
    }
    let mut snapshots = vec![Snapshot::for_collector(&data_dir, &args).await?];
    for folder in files::BRIDGE_FOLDERS.into_iter().filter(|folder| data_dir.join(folder).is_dir()) {
        snapshots.push(Snapshot::for_bridge(&data_dir, folder)?);
    }
    let mut entries = Vec::new();
    for snapshot in &snapshots {
        entries.extend(snapshot.entries().map_err(|error| cannot(&args.to, &error))?);
    }
    if collector::uses_clickhouse(&OsDisk, &data_dir) {
        eprintln!("warning: the backup lacks the telemetry in ClickHouse; back that up with the tools of ClickHouse");
    }
    let contents = files::describe(&entries);
    if is_archive {
        write_to_stdout(&entries)
            .map_err(|error| Failure::unavailable(format!("cannot write the archive: {error}")))?;
        warn_of_evicted(snapshots[0].dir(), "on a restored copy");
        eprintln!("backed up {}: {contents}; restore with `outrigger data restore - < FILE`", data_dir.display());
        return Ok(());
    }
    write_directory(&entries, &args.to)?;
    let from = data_dir.display();
    let to = args.to.display();
    warn_of_evicted(&args.to, &format!("on {to}"));
    crate::terminal::print(&format!(
        "backed up {from} to {to}: {contents}; to use the backup, run `outrigger --data-dir {}`\n",
        shell_word(&args.to.to_string_lossy())
    ))
}

/// Writes the archive to standard output, bypassing its line buffering.
fn write_to_stdout(entries: &[files::Entry]) -> io::Result<()> {
    archive::write(entries, &mut BufWriter::new(File::from(io::stdout().as_fd().try_clone_to_owned()?)))
}

fn cannot(to: &Path, error: &io::Error) -> Failure {
    Failure::unavailable(format!("cannot write the backup to {}: {error}", to.display()))
}

/// Says that a backup lacks the parts that are only in the bucket.
fn warn_of_evicted(collector_dir: &Path, location: &str) {
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let evicted = Telemetry::ALL.into_iter().filter_map(|signal| {
        basics::ignore_error(
            collector::evicted_parts(&disk, collector_dir, signal),
            "`data check` reports a damaged manifest",
        )
    });
    let parts: usize = evicted.map(|parts| parts.len()).sum();
    if parts > 0 {
        eprintln!(
            "warning: the backup lacks {} stored only in the bucket, where parts are deleted once they are \
             merged or expire; run `outrigger data fetch` {location} now to complete the backup",
            counted(parts, "part")
        );
    }
}

/// Later backups would include such a backup.
fn refuse_among_data(to: &Path, data_dir: &Path) -> Result<(), Failure> {
    let absolute = |path| std::path::absolute(path).map_err(|error| cannot(to, &error));
    let target = absolute(to)?;
    let data_dir = absolute(data_dir)?;
    if target.strip_prefix(&data_dir).is_ok_and(|inner| files::is_inside(inner) && !inner.starts_with(files::BACKUPS)) {
        return Err(Failure::usage(format!(
            "{} is inside the live data; choose a path outside the data directory, or in {}",
            to.display(),
            data_dir.join(files::BACKUPS).display()
        )));
    }
    Ok(())
}

fn refuse_used(to: &Path) -> Result<(), Failure> {
    if to.extension().is_some_and(|extension| extension == "tar") {
        let to = shell_word(&to.to_string_lossy());
        return Err(Failure::usage(format!(
            "{to} would be a directory; for an archive, run `outrigger data backup - > {to}`"
        )));
    }
    match fs::read_dir(to) {
        Ok(mut entries) => match entries.next() {
            None => Ok(()),
            Some(_) => Err(Failure::usage(format!("{} is not empty; choose a new or empty directory", to.display()))),
        },
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(Failure::usage(format!("cannot use {}: {error}", to.display()))),
    }
}

/// A partial copy is removed on failure.
fn write_directory(entries: &[files::Entry], to: &Path) -> Result<(), Failure> {
    copy_and_sync(entries, to).map_err(|error| {
        basics::ignore_error(fs::remove_dir_all(to), "the error is reported, and names the directory");
        cannot(to, &error)
    })
}

/// Copies the entries into a new directory, which is marked as unfinished meanwhile.
fn copy_and_sync(entries: &[files::Entry], to: &Path) -> io::Result<()> {
    files::create_dir(to)?;
    files::while_unfinished(to, || files::copy_all(entries, to))?;
    files::sync(&to.join(".."))
}

#[cfg(test)]
mod tests;
