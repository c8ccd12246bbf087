//! `outrigger data adopt` and `outrigger data fetch`: the commands that bring data back from a bucket.

use super::{check_dir, data_dir};
use crate::config::{self, ConfigArgs};
use crate::failure::Failure;
use crate::plural::counted;
use crate::terminal::text::escaped;
use basics::{Disk, OsDisk};
use clap::Args;
use collector::{AdoptionResult, BucketConfig, CollectorError, FetchStats};
use service::DataLock;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The collector to adopt, and where it goes.
#[derive(Debug, Args)]
pub(crate) struct AdoptArgs {
    /// The collector's name in the bucket
    name: String,
    /// Adopt the collector even if it is still running, or some of its data is unpublished or unreadable
    #[arg(long)]
    force: bool,
    /// Empty data directory to restore into [default: `data_dir` in the configuration]
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// URL of the bucket, as s3://BUCKET/PREFIX [default: `collector.bucket.url` in the configuration]
    #[arg(long, value_name = "URL")]
    bucket: Option<String>,
    #[command(flatten)]
    config: ConfigArgs,
}

/// The data directory to complete.
#[derive(Debug, Args)]
pub(crate) struct FetchArgs {
    /// Path to the data directory or backup [default: `data_dir` in the configuration]
    dir: Option<PathBuf>,
    /// URL of the bucket, as s3://BUCKET/PREFIX [default: `collector.bucket.url` in the configuration]
    #[arg(long, value_name = "URL")]
    bucket: Option<String>,
    #[command(flatten)]
    config: ConfigArgs,
}

/// Restores a collector into a data directory.
pub(crate) async fn adopt(args: AdoptArgs) -> Result<(), Failure> {
    let name = &args.name;
    let bucket = bucket_config(args.bucket.as_deref(), &args.config)?;
    let dir = match args.data_dir {
        Some(dir) => dir,
        None => config::load(&args.config)?.config.data_dir,
    };
    let (_lock, disk) = lock(&dir)?;
    let adopted = collector::adopt_into(&bucket, name, args.force, &disk, &dir).await.map_err(failure)?;
    let AdoptionResult { parts, requests, lost_since, lost_objects } = adopted;
    warn_of_loss(name, lost_since.map(|since| since.to_string()), lost_objects);
    crate::terminal::print(&format!(
        "{} is now {name}: {} in the bucket, and {} not yet in parts; start it with the same bucket\n",
        dir.display(),
        counted(parts, "part"),
        counted(requests, "request")
    ))
}

/// Downloads all evicted parts, and verifies the directory.
pub(crate) async fn fetch(args: FetchArgs) -> Result<(), Failure> {
    let bucket = bucket_config(args.bucket.as_deref(), &args.config)?;
    let dir = data_dir(args.dir.as_ref(), &args.config)?;
    let (_lock, disk) = lock(&dir)?;
    let (FetchStats { files, bytes, missing }, others) =
        collector::fetch_evicted(&bucket, &disk, &dir).await.map_err(failure)?;
    crate::terminal::print(&format!("fetched {} ({bytes} bytes)\n", counted(files, "file")))?;
    if let Some(first) = missing.first() {
        return Err(Failure::corrupt(format!(
            "the bucket is missing {}, such as {first}; check collector.bucket.url; to start without them, \
             remove the file `published` from the data directory",
            counted(missing.len(), "file")
        )));
    }
    if !others.is_empty() {
        let others = escaped(&others.join(", "));
        eprintln!("warning: the data of other collectors stays in the bucket, and is not shown without it: {others}");
    }
    check_dir(&dir)
}

fn warn_of_loss(name: &str, since: Option<String>, objects: u64) {
    if let Some(since) = since {
        let since = crate::output::times::second_from_text(&since);
        eprintln!("warning: data that {name} acknowledged after {since} is lost unless it reached the bucket");
    }
    if objects > 0 {
        eprintln!(
            "warning: {} of {name} could not be read; those requests are not included",
            counted(objects, "log object")
        );
    }
}

fn bucket_config(url: Option<&str>, config: &ConfigArgs) -> Result<BucketConfig, Failure> {
    match (config::load(config)?.config.collector.bucket, url) {
        (Some(configured), Some(url)) => Ok(BucketConfig { url: url.to_owned(), ..configured }),
        (Some(configured), None) => Ok(configured),
        (None, Some(url)) => Ok(BucketConfig::new(url)),
        (None, None) => Err(Failure::usage(
            "no bucket is configured; pass --bucket s3://BUCKET/PREFIX or set collector.bucket.url".to_owned(),
        )),
    }
}

fn lock(dir: &Path) -> Result<(DataLock, Arc<dyn Disk>), Failure> {
    let lock = DataLock::take(dir).map_err(|error| Failure::new(error.class(), &error))?;
    Ok((lock, Arc::new(OsDisk)))
}

fn failure(error: CollectorError) -> Failure {
    Failure::new(error.class(), &error)
}
