//! Reads the scrape jobs of Prometheus configuration files.
//!
//! The other sections of such a file belong to other settings of the collector, and are not used. Within a job, a key that is not
//! supported is an error that names it.
//!
//! Start at [`load`].

mod http;
mod sources;
mod values;

pub(crate) use self::http::{HttpSettings, tls_config};
pub(crate) use sources::{HttpSourceSettings, SourceSettings};
pub(crate) use values::parse_duration;

use crate::limits::{FILE_BYTES_MAX, FILE_DEPTH_MAX, PAGE_BYTES_MAX};
use crate::relabel::Rule;
use discovery::{ADDRESS_LABEL, TargetLabels};
use regex::Regex;
use service::secret::shown_value;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use values::{flag, texts};
use yaml::{LocatedError, Node, YamlError};

const SECTIONS: [&str; 11] = [
    "global",
    "scrape_configs",
    "scrape_config_files",
    "rule_files",
    "alerting",
    "remote_write",
    "remote_read",
    "storage",
    "tracing",
    "otlp",
    "runtime",
];
/// The keys of a job whose defaults are in `global`.
const INHERITED: [&str; 7] = [
    "scrape_interval",
    "scrape_timeout",
    "body_size_limit",
    "sample_limit",
    "label_limit",
    "label_name_length_limit",
    "label_value_length_limit",
];
const OWN: [&str; 10] = [
    "job_name",
    "metrics_path",
    "scheme",
    "params",
    "honor_labels",
    "honor_timestamps",
    "track_timestamps_staleness",
    "enable_compression",
    "relabel_configs",
    "metric_relabel_configs",
];
/// They choose how the same samples are transferred, or concern native histograms and dropped targets, which we do not have.
const WITHOUT_EFFECT: [&str; 8] = [
    "scrape_protocols",
    "fallback_scrape_protocol",
    "metric_name_validation_scheme",
    "metric_name_escaping_scheme",
    "always_scrape_classic_histograms",
    "native_histogram_bucket_limit",
    "native_histogram_min_bucket_factor",
    "keep_dropped_targets",
];
/// Features that we lack, with the value that turns each off. Generated configurations often spell that out.
const ONLY_OFF: [(&str, &str); 4] = [
    ("scrape_native_histograms", "false"),
    ("convert_classic_histograms_to_nhcb", "false"),
    ("extra_scrape_metrics", "false"),
    ("target_limit", "0"),
];

/// The jobs of all files.
#[derive(Debug, Default)]
pub struct Jobs {
    pub(crate) jobs: Vec<Job>,
    /// The patterns of `scrape_config_files`.
    pub(crate) included: Vec<PathBuf>,
}

/// A job, and where its targets are.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) settings: Arc<JobSettings>,
    pub(crate) sources: Vec<SourceSettings>,
}

/// How the targets of a job are scraped.
#[derive(Debug, PartialEq)]
pub(crate) struct JobSettings {
    pub(crate) name: String,
    pub(crate) interval: Duration,
    pub(crate) timeout: Duration,
    pub(crate) scheme: String,
    pub(crate) path: String,
    pub(crate) params: Vec<(String, Vec<String>)>,
    pub(crate) honors_labels: bool,
    pub(crate) honors_timestamps: bool,
    /// A series with its own timestamps is marked stale too.
    pub(crate) tracks_staleness: bool,
    pub(crate) wants_compression: bool,
    pub(crate) target_rules: Vec<Rule>,
    pub(crate) metric_rules: Vec<Rule>,
    pub(crate) limits: PageLimits,
    pub(crate) http: HttpSettings,
}

impl JobSettings {
    /// A job without rules or limits.
    #[cfg(any(test, feature = "fuzz"))]
    pub(crate) fn plain() -> JobSettings {
        let node = parse("job_name: plain").expect("it is valid YAML");
        settings(&node, None, Path::new("")).expect("all other keys have defaults")
    }
}

/// A page beyond one of these fails its scrape.
#[derive(Debug, PartialEq)]
pub(crate) struct PageLimits {
    pub(crate) bytes: u64,
    pub(crate) samples: usize,
    pub(crate) labels: usize,
    pub(crate) name_bytes: usize,
    pub(crate) value_bytes: usize,
}

/// What is wrong with the configuration files. It is shown with one problem on each line.
#[derive(Debug, thiserror::Error)]
#[error("{}", problems.join("\n  "))]
pub struct ConfigError {
    /// The first error of each job, with its file and line.
    pub(crate) problems: Vec<String>,
}

/// Reads configuration files. Paths in a file are relative to its folder.
pub fn load(files: &[PathBuf]) -> Result<Jobs, ConfigError> {
    let mut all = Jobs::default();
    let mut errors = Vec::new();
    for path in files {
        match read(path).and_then(|root| included_by(&root, path).map_err(|error| shown(path, &error))) {
            Err(error) => errors.push(error),
            Ok((root, patterns)) => {
                all.add(&root, root.get("global"), path, &mut errors);
                for other in patterns.iter().flat_map(|pattern| matching(pattern)) {
                    match read(&other) {
                        Ok(included) => all.add(&included, root.get("global"), &other, &mut errors),
                        Err(error) => errors.push(error),
                    }
                }
                all.included.extend(patterns);
            }
        }
    }
    if errors.is_empty() { Ok(all) } else { Err(ConfigError { problems: errors }) }
}

/// Parses a file of `file_sd_configs`, in JSON or YAML.
pub(crate) fn parse_targets(path: &Path, text: &str) -> Result<Vec<TargetLabels>, String> {
    let root = parse(text).map_err(|error| shown(path, &error))?;
    root.list().and_then(sources::groups).map_err(|error| shown(path, &error))
}

/// The files that a path names, whose last part may have `*`.
pub(crate) fn matching(pattern: &Path) -> Vec<PathBuf> {
    let name = pattern.file_name().unwrap_or_default().to_string_lossy();
    let regex = match Regex::new(&format!("^{}$", regex::escape(&name).replace(r"\*", ".*"))) {
        Ok(regex) if name.contains('*') => regex,
        _ if pattern.exists() => return vec![pattern.to_owned()],
        _ => return Vec::new(),
    };
    let folder = pattern.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths: Vec<_> = entries
        .filter(|entry| regex.is_match(&entry.file_name().to_string_lossy()))
        .map(|entry| entry.path())
        .collect();
    paths.sort();
    paths
}

impl Jobs {
    fn add(&mut self, root: &Node, global: Option<&Node>, path: &Path, errors: &mut Vec<String>) {
        let nodes = root.allow_keys(&SECTIONS).and_then(|()| root.list_for("scrape_configs"));
        for node in nodes.inspect_err(|error| errors.push(shown(path, error))).unwrap_or_default() {
            match job(node, global, parent_folder(path)) {
                Ok(job) if self.jobs.iter().any(|other| other.settings.name == job.settings.name) => {
                    errors.push(shown(
                        path,
                        &node.error(format!("there is another job named {:?}", shown_value(&job.settings.name))),
                    ));
                }
                Ok(job) => self.jobs.push(job),
                Err(error) => errors.push(shown(path, &error)),
            }
        }
    }
}

fn read(path: &Path) -> Result<Node, String> {
    parse(&read_text(path)?).map_err(|error| shown(path, &error))
}

pub(crate) fn read_text(path: &Path) -> Result<String, String> {
    let mut text = String::new();
    let read =
        std::fs::File::open(path).and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_string(&mut text));
    if read.map_err(|error| format!("cannot read {}: {error}", path.display()))? > FILE_BYTES_MAX {
        return Err(format!("{} is larger than {FILE_BYTES_MAX} bytes; split it", path.display()));
    }
    Ok(text)
}

fn parse(text: &str) -> Result<Node, LocatedError> {
    let settings = yaml::Settings {
        expands_aliases: true,
        bytes_max: FILE_BYTES_MAX,
        values_max: FILE_BYTES_MAX,
        depth_max: FILE_DEPTH_MAX,
    };
    let documents = yaml::documents(text, settings)
        .map_err(|(YamlError::Syntax(error) | YamlError::Expansion(error) | YamlError::TooLarge(error))| error)?;
    documents.into_iter().next().map_or_else(|| parse("~"), |first| Ok(first.root))
}

fn included_by(root: &Node, path: &Path) -> Result<(Node, Vec<PathBuf>), LocatedError> {
    Ok((
        root.clone(),
        texts(root.list_for("scrape_config_files")?)?.iter().map(|file| parent_folder(path).join(file)).collect(),
    ))
}

pub(crate) fn parent_folder(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new(""))
}

fn shown(path: &Path, error: &LocatedError) -> String {
    format!("{}:{}:{}: {}", path.display(), error.line, error.column, error.message)
}

fn job(node: &Node, global: Option<&Node>, folder: &Path) -> Result<Job, LocatedError> {
    check_keys(node)?;
    let sources = sources::parse(node, folder)?;
    let settings = settings(node, global, folder)?;
    // Rules may turn anything into an address, as they do for the blackbox exporter.
    if settings.target_rules.is_empty()
        && let Some(SourceSettings::Static(targets)) = sources.first()
        && let Some((_, address)) =
            targets.iter().flatten().find(|(name, value)| name == ADDRESS_LABEL && value.contains('/'))
    {
        let address = shown_value(address);
        return Err(
            node.error(format!("the target {address:?} must be HOST:PORT; set scheme and metrics_path for the rest"))
        );
    }
    Ok(Job { settings: Arc::new(settings), sources })
}

fn check_keys(job: &Node) -> Result<(), LocatedError> {
    for (key, value) in job.entries()? {
        let name = key.text()?;
        if [&OWN[..], &INHERITED, &WITHOUT_EFFECT, &sources::KEYS, &http::KEYS].iter().any(|keys| keys.contains(&name))
        {
            continue;
        }
        if let Some((_, off)) = ONLY_OFF.into_iter().find(|(feature, _)| *feature == name) {
            if value.text()? == off {
                continue;
            }
            return Err(key.error(format!("{name} is not supported; remove it, or set it to {off}")));
        }
        let name = key.shown_as_key_of(value)?;
        return Err(key.error(match name.ends_with("_sd_configs") {
            true => format!(
                "{name} is not supported; use one of {}, or let a Prometheus agent discover these targets and send their \
                 samples by remote write",
                sources::KEYS.join(", ")
            ),
            false => format!("{name} is not supported in a scrape job"),
        }));
    }
    Ok(())
}

fn settings(node: &Node, global: Option<&Node>, folder: &Path) -> Result<JobSettings, LocatedError> {
    let name = Some(text_or(node, "job_name", "")?)
        .filter(|name| !name.is_empty())
        .ok_or_else(|| node.error("the job has no job_name"))?;
    let interval = inherited_duration(node, global, "scrape_interval")?.unwrap_or(Duration::from_secs(60));
    let timeout = inherited_duration(node, global, "scrape_timeout")?.unwrap_or(Duration::from_secs(10));
    if let Some(timeout_node) = node.get("scrape_timeout")
        && timeout > interval
    {
        return Err(timeout_node.error("scrape_timeout must not be longer than scrape_interval"));
    }
    let scheme = Some(text_or(node, "scheme", "http")?).filter(|scheme| matches!(scheme.as_str(), "http" | "https"));
    let params =
        node.map_for("params")?.into_iter().map(|(name, values)| Ok((name.to_owned(), texts(values.list()?)?)));
    Ok(JobSettings {
        name,
        interval,
        timeout: timeout.min(interval),
        scheme: scheme.ok_or_else(|| node.error("scheme must be http or https"))?,
        path: text_or(node, "metrics_path", "/metrics")?,
        params: params.collect::<Result<_, _>>()?,
        honors_labels: flag(node, "honor_labels", false)?,
        honors_timestamps: flag(node, "honor_timestamps", true)?,
        tracks_staleness: flag(node, "track_timestamps_staleness", false)?,
        wants_compression: flag(node, "enable_compression", true)?,
        target_rules: parse_rules(node, "relabel_configs")?,
        metric_rules: parse_rules(node, "metric_relabel_configs")?,
        limits: PageLimits {
            bytes: inherited(node, global, "body_size_limit")
                .map(parse_size)
                .transpose()?
                .filter(|bytes| *bytes > 0)
                .unwrap_or(u64::MAX)
                .min(PAGE_BYTES_MAX),
            samples: inherited_limit(node, global, "sample_limit")?,
            labels: inherited_limit(node, global, "label_limit")?,
            name_bytes: inherited_limit(node, global, "label_name_length_limit")?,
            value_bytes: inherited_limit(node, global, "label_value_length_limit")?,
        },
        http: HttpSettings::parse(node, folder)?,
    })
}

/// Reads the text of an optional key.
fn text_or(node: &Node, key: &str, default: &str) -> Result<String, LocatedError> {
    node.get(key).map_or(Ok(default), Node::text).map(str::to_owned)
}

/// Reads the list of relabelling rules under a key.
fn parse_rules(node: &Node, key: &str) -> Result<Vec<Rule>, LocatedError> {
    node.list_for(key)?.iter().map(Rule::parse).collect::<Result<Vec<_>, _>>()
}

/// Reads a limit from a job or the global section. Zero or no value means unlimited.
fn inherited_limit(node: &Node, global: Option<&Node>, key: &str) -> Result<usize, LocatedError> {
    let count = inherited(node, global, key)
        .map(|node| node.text()?.parse().map_err(|_| node.error("expected a whole number")));
    Ok(count.transpose()?.filter(|count| *count > 0).unwrap_or(usize::MAX))
}

/// Reads a duration from a job or the global section.
fn inherited_duration(node: &Node, global: Option<&Node>, key: &str) -> Result<Option<Duration>, LocatedError> {
    inherited(node, global, key)
        .map(|node| parse_duration(node.text()?).map_err(|problem| node.error(problem)))
        .transpose()
}

/// Looks a key up in a job, then in the global section.
fn inherited<'a>(node: &'a Node, global: Option<&'a Node>, key: &str) -> Option<&'a Node> {
    node.get(key).or_else(|| global?.get(key))
}

/// In Prometheus, `MB` is 1,048,576 bytes too.
fn parse_size(node: &Node) -> Result<u64, LocatedError> {
    let text = node.text()?;
    let (number, unit) = text.split_at(text.find(|next: char| !next.is_ascii_digit()).unwrap_or(text.len()));
    let power = ["", "K", "M", "G"].iter().position(|name| *name == unit.trim_end_matches('B').trim_end_matches('i'));
    let bytes = power.zip(number.parse::<u64>().ok()).and_then(|(power, number)| number.checked_mul(1 << (10 * power)));
    bytes.ok_or_else(|| node.error("expected a size such as 100MB"))
}

#[cfg(test)]
pub(crate) mod tests;
