//! `outrigger send`: loads log files and pipes into a collector, and follows files as they grow.
//!
//! A thread reads and translates (`read`, `watch`), while this task uploads its batches one by one.
//!
//! Always true:
//! - only a few batches are in memory, whatever the size of the input. Only a request in an OTLP file is read whole, up to a limit;
//! - the position of a followed file is saved after the collector has acknowledged everything before it.

mod batch;
mod dry_run;
mod follow;
mod open_file;
mod otlp_file;
mod patterns;
mod positions;
mod read;
mod rotation;
mod source;
mod summary;
mod unpack;
mod upload;
mod watch;

use crate::client::connection::{ConnectionArgs, OtlpArgs};
use crate::failure::Failure;
use crate::output::response::JsonArgs;
use crate::signals::Signals;
use crate::zone;
use batch::{Batch, Batcher};
use collector::client::{DefaultZone, Encoding, FileSettings, Regex, Signal, TimeFormat, Zone};
use dry_run::DryRun;
use indicatif::{ProgressBar, ProgressStyle};
use patterns::Argument;
use positions::PositionStore;
use service::{Shutdown, Tasks, ThreadKind};
use source::{Source, SourceSettings};
use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use summary::Summary;
use tokio::sync::{mpsc, oneshot};
use upload::Uploader;
use watch::WatchSettings;

/// Batches that wait for their upload.
const BATCHES_MAX: usize = 2;
/// After Ctrl-C, how long what was read may take to be sent.
const STOP_WITHIN: Duration = Duration::from_secs(5);

/// Load log files or a pipe, or follow files with -f. Times, levels and stack traces are recognised.
#[derive(Debug, clap::Args)]
#[command(mut_arg("json", |json| json.requires("dry_run").help("With --dry-run, print the records as JSON")))]
pub(crate) struct SendArgs {
    /// Files of log lines or of OTLP requests in JSON, tar archives, or quoted patterns such as 'logs/*.log'; gzip and zstd
    /// are decompressed; - is standard input
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Keep reading as the files grow and are rotated, and resume where the last run stopped
    #[arg(long, short)]
    follow: bool,
    /// On the first run, skip what the files already hold
    #[arg(long, requires = "follow")]
    from_end: bool,
    /// Leave out the files whose name or path matches this pattern; can be repeated
    #[arg(long = "exclude", value_name = "PATTERN")]
    excluded: Vec<glob::Pattern>,
    /// Print what was understood of each file, and send nothing
    #[arg(long, conflicts_with = "follow")]
    dry_run: bool,
    /// With --dry-run, also apply this file of ingestion rules
    #[arg(long, value_name = "FILE", requires = "dry_run")]
    rules: Option<PathBuf>,
    #[command(flatten)]
    output: JsonArgs,
    /// Regular expression for the first line of a record; all other lines continue one [default: learned from each file]
    #[arg(long, value_name = "REGEX", allow_hyphen_values = true)]
    record_start: Option<Regex>,
    /// Format of timestamps, such as 'dd/MM/yy HH:mm:ss' or '%d/%m/%y %T' [default: learned from each file]
    #[arg(long, value_name = "FORMAT", value_parser = TimeFormat::new)]
    time_format: Option<TimeFormat>,
    /// Encoding of the files, such as euc-kr, shift_jis or latin1 [default: utf-8]
    #[arg(long, value_name = "NAME", value_parser = encoding)]
    encoding: Option<&'static Encoding>,
    /// Service of all records [default: from each line, or else from the file's name]
    #[arg(long, value_name = "NAME")]
    service: Option<String>,
    /// Resource attribute of all records, such as host.name=web-1; can be repeated
    #[arg(long = "attribute", value_name = "KEY=VALUE", value_parser = pair)]
    attributes: Vec<(String, String)>,
    /// Zone of timestamps that name none, such as UTC or Asia/Seoul [default: that of --tz, or else this machine's, unless a file shows another]
    #[arg(long, value_name = "ZONE", value_parser = zone::parse, allow_hyphen_values = true)]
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

fn encoding(name: &str) -> Result<&'static Encoding, &'static str> {
    // Java and Windows have these names for their extension of EUC-KR.
    let label = if ["cp949", "ms949"].contains(&name.to_ascii_lowercase().as_str()) { "euc-kr" } else { name };
    let encoding =
        Encoding::for_label(label.as_bytes()).ok_or("expected a name such as euc-kr, shift_jis, gbk or latin1")?;
    if encoding.is_ascii_compatible() {
        Ok(encoding)
    } else {
        Err("convert it with `iconv -f ENCODING FILE | outrigger send -`")
    }
}

/// What is read.
enum Inputs {
    Whole(Vec<Source>),
    Followed(WatchSettings),
}

/// The thread that reads.
struct Reader {
    batches: mpsc::Receiver<Batch>,
    outcome: oneshot::Receiver<Result<(), Failure>>,
}

/// `outrigger send`
pub(crate) async fn run(mut args: SendArgs) -> Result<(), Failure> {
    args.attributes
        .extend(args.connection.environment.take().map(|name| ("deployment.environment.name".to_owned(), name)));
    let settings = Arc::new(source_settings(&args));
    let arguments: Vec<Argument> = args.files.iter().map(|path| Argument::new(path)).collect::<Result<_, _>>()?;
    let sources = sources(&args, &arguments, &settings)?;
    // A pipe ends by itself, so there is nothing to follow.
    let has_pipe = sources.iter().any(Source::is_pipe);
    let is_following = args.follow && !(has_pipe && arguments.len() == 1);
    if is_following {
        watch::check(&sources)?;
    }
    if args.dry_run {
        return dry_run(&args, sources).await;
    }
    let endpoint = crate::client::otlp::otlp_endpoint(&args.connection, &args.otlp).await?;
    let tenant = args.connection.resolve().tenant;
    let uploader = Uploader::new(endpoint, tenant.as_deref(), is_following || has_pipe);
    if !is_following {
        return upload(Inputs::Whole(sources), &uploader).await;
    }
    // Its lock is held until the last position is saved.
    let store = Arc::new(PositionStore::open(args.state_dir.as_deref(), uploader.destination())?);
    let watch = WatchSettings {
        arguments,
        excluded: args.excluded,
        source: settings,
        begins_at_end: args.from_end,
        store: store.clone(),
    };
    upload(Inputs::Followed(watch), &uploader).await
}

fn source_settings(args: &SendArgs) -> SourceSettings {
    // `OUTRIGGER_TZ` does not count: it is set for reading results, and must not move the times that are stored.
    let given_zone = args.timezone.or(args.connection.tz);
    let file = FileSettings {
        zone: given_zone.map_or(DefaultZone::Assumed(zone::local()), DefaultZone::Given),
        time_format: args.time_format.clone(),
        record_start: args.record_start.clone(),
        encoding: args.encoding,
    };
    SourceSettings { service: args.service.clone(), attributes: args.attributes.clone(), file }
}

/// The inputs, each once and checked. With `-f` they lack the matches of patterns, which keep changing.
fn sources(args: &SendArgs, arguments: &[Argument], settings: &Arc<SourceSettings>) -> Result<Vec<Source>, Failure> {
    let mut sources = Vec::new();
    let mut seen = HashSet::new();
    for argument in arguments.iter().filter(|argument| !(args.follow && argument.is_pattern)) {
        let paths = argument.expand(&args.excluded);
        if paths.is_empty() && argument.is_pattern {
            return Err(Failure::usage(format!("no file matches {}", argument.path.display())));
        }
        sources.extend(
            paths
                .into_iter()
                .filter(|path| seen.insert(path.clone()))
                .map(|path| Source { path, settings: settings.clone() }),
        );
    }
    let changes_lines = args.follow || args.service.is_some() || !args.attributes.is_empty();
    for source in &sources {
        if !args.follow {
            source.check_readable()?;
        }
        if changes_lines && otlp_file::has_requests(&source.path) {
            return Err(Failure::usage(format!(
                "{} holds OTLP requests, which are sent as they are; leave out -f, --service, --attribute and --environment",
                source.path.display()
            )));
        }
    }
    Ok(sources)
}

async fn dry_run(args: &SendArgs, sources: Vec<Source>) -> Result<(), Failure> {
    let rules = args.rules.as_deref().map(collector::read_ingestion_rules).transpose();
    let mut rules = rules.map_err(|error| Failure::invalid(error.to_string()))?.unwrap_or_default();
    let tenant = args.connection.resolve().tenant.unwrap_or_else(|| "default".to_owned());
    let tenant = tenant.parse::<basics::TenantName>().map_err(|error| Failure::usage(error.to_string()))?;
    rules.retain(|rule| rule.signal == Signal::Logs && rule.applies_to(&tenant));
    let mut dry_run = DryRun::new(rules);
    if args.output.json {
        dry_run.print_records();
    }
    let mut reader = Reader::start(Inputs::Whole(sources), Shutdown::new(), ProgressBar::hidden())?;
    while let Some(batch) = reader.batches.recv().await {
        dry_run.add(batch)?;
    }
    dry_run.finish()
}

async fn upload(inputs: Inputs, uploader: &Uploader) -> Result<(), Failure> {
    let is_following = matches!(inputs, Inputs::Followed(_));
    let progress = progress_bar(match &inputs {
        Inputs::Whole(sources) => sources.iter().map(Source::bytes).sum(),
        Inputs::Followed(_) => None,
    });
    let stop = Shutdown::new();
    let mut signals = Signals::listen()?;
    let mut reader = Reader::start(inputs, stop.clone(), progress.clone())?;
    let mut summary = Summary::new(progress.clone());
    let upload = async {
        while let Some(Batch { request, positions, counts, errors, .. }) = reader.batches.recv().await {
            summary.note_errors(errors);
            let result = uploader.upload(request.as_ref(), &progress).await?;
            summary.add(counts, request.as_ref(), result);
            positions::save(&positions)?;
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
    reader.outcome.try_recv().unwrap_or(Ok(()))?;
    crate::terminal::print(&summary.text())?;
    outcome?;
    if stop.is_requested() && !is_following {
        return Err(Failure::unavailable("interrupted before the end of the input".to_owned()));
    }
    summary.outcome()
}

impl Reader {
    fn start(inputs: Inputs, stop: Shutdown, progress: ProgressBar) -> Result<Reader, Failure> {
        let (tx, batches) = mpsc::channel(BATCHES_MAX);
        let (outcome_tx, outcome) = oneshot::channel();
        let mut batcher = Batcher::new(tx, stop, progress);
        let started = Tasks::new().thread("reader", ThreadKind::Writer, move || {
            // Nobody waits for it if the uploader has failed, which then says why.
            outcome_tx.send(read_inputs(inputs, &mut batcher)).unwrap_or_default();
        });
        started.map_err(|error| Failure::unavailable(format!("cannot start: {error}")))?;
        Ok(Reader { batches, outcome })
    }
}

fn read_inputs(inputs: Inputs, out: &mut Batcher) -> Result<(), Failure> {
    match inputs {
        Inputs::Followed(settings) => watch::run(settings, out),
        Inputs::Whole(sources) => {
            for source in &sources {
                if out.is_stopped() {
                    break;
                }
                read::read_all(source, out);
            }
            out.hand_over(Vec::new());
            Ok(())
        }
    }
}

/// It is drawn only on a terminal.
fn progress_bar(total_bytes: Option<u64>) -> ProgressBar {
    let (bar, template) = match total_bytes {
        Some(bytes) => (ProgressBar::new(bytes), "{bar:30} {bytes} of {total_bytes}, {eta} left; {msg}"),
        None => (ProgressBar::no_length(), "{bytes} read; {msg}"),
    };
    bar.with_style(ProgressStyle::with_template(template).expect("the template is valid"))
}
