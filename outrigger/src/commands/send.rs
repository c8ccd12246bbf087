//! `outrigger send`: loads log files and pipes into a collector, and follows files as they grow.
//!
//! A thread reads and translates (`read`, `follow`), while this task uploads its batches one by one.
//!
//! Always true:
//! - only a few batches are in memory, whatever the size of the input. A request in an OTLP file is one batch, however large;
//! - the position of a followed file is saved after the collector has acknowledged everything before it.

mod follow;
mod otlp_file;
mod positions;
mod read;
mod rotation;
mod summary;
mod upload;

use crate::client::connection::{ConnectionArgs, OtlpArgs};
use crate::failure::Failure;
use crate::signals::Signals;
use collector::client::Zone;
use follow::Follower;
use indicatif::{ProgressBar, ProgressStyle};
use positions::PositionFile;
use read::{Batch, Batcher, Source};
use service::{Shutdown, Tasks, ThreadKind};
use std::path::PathBuf;
use std::time::Duration;
use summary::Summary;
use tokio::sync::mpsc;
use upload::Uploader;

/// Batches that wait for their upload.
const BATCHES_MAX: usize = 2;
/// After Ctrl-C, how long what was read may take to be sent.
const STOP_WITHIN: Duration = Duration::from_secs(5);

/// Load log files or a pipe, or follow files with -f. Times, levels and stack traces are recognised.
#[derive(Debug, clap::Args)]
pub(crate) struct SendArgs {
    /// Files of log lines or of OTLP requests in JSON, plain or compressed with gzip; - is standard input
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Keep reading as the files grow and are rotated, and resume where the last run stopped
    #[arg(long, short)]
    follow: bool,
    /// Service of all records [default: from each line, or else from the file's name]
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Resource attribute of all records, such as host.name=web-1; can be repeated
    #[arg(long = "attribute", value_name = "KEY=VALUE", value_parser = pair)]
    attributes: Vec<(String, String)>,
    /// Zone of timestamps that name none, such as UTC or Asia/Seoul [default: this machine's]
    #[arg(long, value_name = "ZONE", value_parser = zone, allow_hyphen_values = true)]
    timezone: Option<Zone>,
    /// Directory for the positions of followed files [default: $XDG_STATE_HOME/outrigger/send]
    #[arg(long, value_name = "DIR", requires = "follow")]
    state_dir: Option<PathBuf>,
    #[command(flatten)]
    otlp: OtlpArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

fn pair(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').filter(|(key, _)| !key.is_empty()).ok_or("expected KEY=VALUE")?;
    if key == "service.name" { Err("use --service for the service") } else { Ok((key.to_owned(), value.to_owned())) }
}

fn zone(text: &str) -> Result<Zone, &'static str> {
    Zone::parse(text).ok_or("expected UTC, an offset such as +09:00, or a name such as Asia/Seoul")
}

/// `outrigger send`
pub(crate) async fn run(mut args: SendArgs) -> Result<(), Failure> {
    args.attributes
        .extend(args.connection.environment.take().map(|name| ("deployment.environment.name".to_owned(), name)));
    let zone = args
        .timezone
        .or_else(|| service::clock::local_zone_name().and_then(|name| Zone::parse(&name)))
        .unwrap_or(Zone::Utc);
    let sources = args
        .files
        .iter()
        .map(|path: &PathBuf| Source::new(path, args.service.as_deref(), &args.attributes, zone))
        .collect::<Result<Vec<_>, _>>()?;
    // A pipe ends by itself, so there is nothing to follow.
    let is_following = args.follow && !matches!(&sources[..], [only] if only.is_pipe());
    if !is_following {
        for source in &sources {
            source.check_readable()?;
        }
    }
    let changes_lines = args.follow || args.service.is_some() || !args.attributes.is_empty();
    if changes_lines && let Some(source) = sources.iter().find(|source| otlp_file::has_requests(&source.path)) {
        return Err(Failure::usage(format!(
            "{} holds OTLP requests, which are sent as they are; leave out -f, --service, --attribute and --environment",
            source.path.display()
        )));
    }
    let endpoint = crate::client::otlp::otlp_endpoint(&args.connection, &args.otlp).await?;
    let tenant = args.connection.resolve().tenant;
    let uploader = Uploader::new(endpoint, tenant.as_deref(), is_following || sources.iter().any(Source::is_pipe));
    let total_bytes: Option<u64> = if is_following { None } else { sources.iter().map(Source::bytes).sum() };
    let progress = progress_bar(total_bytes);
    let mut position_files = Vec::new();
    if is_following {
        follow::check(&sources)?;
        position_files = sources
            .iter()
            .map(|source: &Source| PositionFile::open(args.state_dir.as_deref(), uploader.destination(), &source.path))
            .collect::<Result<_, _>>()?;
    }

    let stop = Shutdown::new();
    let (tx, mut rx) = mpsc::channel(BATCHES_MAX);
    let batcher = Batcher::new(tx, stop.clone(), progress.clone());
    let positions: Vec<_> = position_files.iter().map(PositionFile::saved).collect();
    let mut signals = Signals::listen()?;
    let tasks = Tasks::new();
    tasks
        .thread("reader", ThreadKind::Writer, move || read_sources(sources, positions, is_following, batcher))
        .map_err(|error| Failure::unavailable(format!("cannot start: {error}")))?;

    let mut summary = Summary::new(progress.clone());
    let upload = async {
        while let Some(Batch { request, positions, counts, errors }) = rx.recv().await {
            summary.note_errors(errors);
            summary.add(counts, uploader.upload(request, &progress).await?);
            for (file, position) in position_files.iter_mut().zip(positions) {
                file.save(position)?;
            }
        }
        Ok(())
    };
    let interrupted = async {
        signals.next().await;
        stop.request();
        tokio::select! {
            _ = signals.next() => {}
            () = tokio::time::sleep(STOP_WITHIN) => {}
        }
        Err(Failure::unavailable("stopped before everything that was read could be sent".to_owned()))
    };
    let outcome: Result<(), Failure> = tokio::select! {
        outcome = upload => outcome,
        outcome = interrupted => outcome,
    };
    progress.finish_and_clear();
    crate::terminal::print(&summary.text(args.connection.url.as_deref()))?;
    outcome?;
    if stop.is_requested() && !is_following {
        return Err(Failure::unavailable("interrupted before the end of the input".to_owned()));
    }
    summary.outcome()
}

/// Reads or follows the sources, and then flushes the last batch.
fn read_sources(
    sources: Vec<Source>,
    positions: Vec<Option<positions::Position>>,
    is_following: bool,
    mut batcher: Batcher,
) {
    if is_following {
        follow::run(
            sources.into_iter().zip(positions).map(|(source, saved)| Follower::new(source, saved)).collect(),
            &mut batcher,
        );
    } else {
        for source in &sources {
            source.read_all(&mut batcher);
        }
    }
    batcher.hand_over(Vec::new());
}

/// It is drawn only on a terminal.
fn progress_bar(total_bytes: Option<u64>) -> ProgressBar {
    let (bar, template) = match total_bytes {
        Some(bytes) => (ProgressBar::new(bytes), "{bar:30} {bytes} of {total_bytes}, {eta} left; {msg}"),
        None => (ProgressBar::no_length(), "{bytes} read; {msg}"),
    };
    bar.with_style(ProgressStyle::with_template(template).expect("the template is valid"))
}
