//! Reads the file of `collector.ingestion_rules`, and reads it again when it changes.
//!
//! A file with an error prevents the start. Later it changes nothing: the earlier rules stay in effect, and the error is shown.

use ingest_rules::limits::FILE_BYTES_MAX;
use ingest_rules::{ActiveRules, Rule, parse_rules};
use service::Shutdown;
use service::limits::RELOAD_INTERVAL;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A file of ingestion rules that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cannot load the ingestion rules in {}:\n  {}", path.display(), problems.join("\n  "))]
pub struct InvalidIngestionRules {
    path: PathBuf,
    problems: Vec<String>,
}

/// The text of a file, or why it cannot be read.
type Version = Result<String, InvalidIngestionRules>;

/// Reads and compiles a file of ingestion rules.
///
/// # Errors
/// When it cannot be read, or has invalid rules.
pub fn read_ingestion_rules(path: &Path) -> Result<Vec<Rule>, InvalidIngestionRules> {
    compile(path, &read_text(path)?)
}

/// Keeps `rules` equal to the file until the stop.
pub(crate) async fn watch(path: PathBuf, rules: Arc<ActiveRules>, stop: Shutdown) {
    let mut watcher = Watcher { path, rules, seen: None, loaded: None };
    loop {
        let Ok(checked) = tokio::task::spawn_blocking(move || watcher.check()).await else { return };
        watcher = checked;
        tokio::select! {
            () = tokio::time::sleep(service::timers::scaled(RELOAD_INTERVAL / 2)) => {}
            () = stop.requested() => return,
        }
    }
}

struct Watcher {
    path: PathBuf,
    rules: Arc<ActiveRules>,
    seen: Option<Version>,
    loaded: Option<Version>,
}

impl Watcher {
    fn check(mut self) -> Watcher {
        let version = read_text(&self.path);
        // The first half of a file that is being written may be valid, and may drop what the whole would keep.
        let is_steady = self.seen.replace(version.clone()).is_some_and(|seen| seen == version);
        if !is_steady || self.loaded == self.seen {
            return self;
        }
        let is_reload = self.loaded.replace(version.clone()).is_some();
        let file = self.path.display();
        match version.and_then(|text| compile(&self.path, &text)) {
            Ok(rules) => {
                self.rules.replace(rules);
                if is_reload {
                    tracing::info!(%file, "ingestion rules reloaded");
                }
            }
            Err(InvalidIngestionRules { problems, .. }) => {
                let error = problems.join("; ");
                tracing::error!(%file, error, "cannot reload the ingestion rules; the old ones stay in effect");
                self.rules.note_error(error);
            }
        }
        self
    }
}

fn read_text(path: &Path) -> Version {
    let mut text = String::new();
    let problem = match File::open(path).and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_string(&mut text))
    {
        Ok(length) if length <= FILE_BYTES_MAX => return Ok(text),
        Ok(_) => format!("the file is larger than {FILE_BYTES_MAX} bytes"),
        Err(error) => error.to_string(),
    };
    Err(InvalidIngestionRules { path: path.to_owned(), problems: vec![problem] })
}

fn compile(path: &Path, text: &str) -> Result<Vec<Rule>, InvalidIngestionRules> {
    parse_rules(text, &|_| true).map_err(|errors| InvalidIngestionRules {
        path: path.to_owned(),
        problems: errors.iter().map(ToString::to_string).collect(),
    })
}
