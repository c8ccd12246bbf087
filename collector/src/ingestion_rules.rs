//! Reads the file of `collector.ingestion_rules`, and reads it again when it changes.
//!
//! A file with an error prevents the start. Later it changes nothing: the earlier rules stay in effect, and the error is shown.

use ingest_rules::limits::FILE_BYTES_MAX;
use ingest_rules::{ActiveRules, Rule, RuleError, parse_rules};
use service::Shutdown;
use service::reload::{self, Reload, Settling};
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use wording::Wording;

/// A file of ingestion rules that cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cannot load the ingestion rules in {}:\n  {}", path.display(), Wording::in_english(problems).join("\n  "))]
pub struct InvalidIngestionRules {
    path: PathBuf,
    problems: Vec<Wording>,
}

/// A file of ingestion rules, and which version of it is in effect.
pub(crate) struct WatchedRules {
    path: PathBuf,
    reload: Reload,
}

/// Reads and compiles a file of ingestion rules.
///
/// # Errors
/// When it cannot be read, or has invalid rules.
pub fn read_ingestion_rules(path: &Path) -> Result<Vec<Rule>, InvalidIngestionRules> {
    compile(path, &read_text(path)?)
}

impl WatchedRules {
    /// Notes the version of the file. Call it before the file is first read, so that no change is missed.
    pub(crate) fn new(path: &Path) -> WatchedRules {
        WatchedRules { path: path.to_owned(), reload: Reload::in_use(&[path]) }
    }

    /// Keeps `rules` equal to the file until the stop.
    pub(crate) async fn watch(self, rules: Arc<ActiveRules>, stop: Shutdown) {
        reload::poll(move || self.check(&rules), stop).await;
    }

    fn check(&self, rules: &ActiveRules) {
        let read = self.reload.check(&[&self.path], Settling::CONFIGURATION, || read_text(&self.path));
        let Some(text) = read.transpose() else { return };
        let file = self.path.display();
        match text.and_then(|text| compile(&self.path, &text)) {
            Ok(compiled) => {
                rules.replace(compiled);
                tracing::info!(%file, "ingestion rules reloaded");
            }
            Err(InvalidIngestionRules { problems, .. }) => {
                let error = Wording::join(problems, "; ");
                tracing::error!(%file, %error, "cannot reload the ingestion rules; the old ones stay in effect");
                rules.note_error(error);
            }
        }
    }
}

fn read_text(path: &Path) -> Result<String, InvalidIngestionRules> {
    let mut text = String::new();
    let problem = match File::open(path).and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_string(&mut text))
    {
        Ok(length) if length <= FILE_BYTES_MAX => return Ok(text),
        Ok(_) => wording::file::too_large(FILE_BYTES_MAX),
        Err(error) => error.to_string().into(),
    };
    Err(InvalidIngestionRules { path: path.to_owned(), problems: vec![problem] })
}

fn compile(path: &Path, text: &str) -> Result<Vec<Rule>, InvalidIngestionRules> {
    parse_rules(text, &|_| true).map_err(|errors| InvalidIngestionRules {
        path: path.to_owned(),
        problems: errors.iter().map(RuleError::wording).collect(),
    })
}
