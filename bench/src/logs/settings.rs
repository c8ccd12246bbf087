//! What may be said on the command line of `bench logs` besides what holds for every day.

use crate::day::DaySettings;
use std::path::PathBuf;

/// How a run is to be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogsSettings {
    /// What holds for every day.
    pub day: DaySettings,
    /// The older build that queries about fields are asked of as well; `None` leaves these queries out.
    pub before: Option<Before>,
}

/// The build that this one is compared with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Before {
    /// Its program.
    pub binary: PathBuf,
    /// When, and on what.
    pub compared: Compared,
}

/// When two builds are compared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Compared {
    /// When everything else has been measured.
    Last,
    /// And nothing else is measured.
    Alone,
    /// And nothing else is measured, on the records that an earlier run has left in its directory.
    AsStored,
}

impl LogsSettings {
    /// Reads the arguments behind `logs`; the error says what is allowed.
    pub fn parse(arguments: &[String]) -> Result<LogsSettings, String> {
        let (mut binary, mut compared) = (None, Compared::Last);
        let mut others = Vec::new();
        let mut words = arguments.iter();
        while let Some(word) = words.next() {
            match word.as_str() {
                "--before" => binary = Some(words.next().ok_or_else(|| format!("--before needs a value; {ALLOWED}"))?),
                "--only-fields" if compared == Compared::Last => compared = Compared::Alone,
                "--only-fields" => {}
                "--stored" => compared = Compared::AsStored,
                _ => others.extend([word.clone()].into_iter().chain(words.next().cloned())),
            }
        }
        let day = DaySettings::parse(&others).map_err(|error| format!("{error}; {ALLOWED}"))?;
        if compared == Compared::AsStored && day.dir.is_none() {
            return Err(format!("--stored needs the --dir of an earlier run; {ALLOWED}"));
        }
        let before = binary.map(|binary| Before { binary: PathBuf::from(binary), compared });
        if before.is_none() && compared != Compared::Last {
            return Err(format!("questions about fields need a build to compare with; {ALLOWED}"));
        }
        Ok(LogsSettings { day, before })
    }
}

const ALLOWED: &str = "behind logs also: --before BINARY (an older build, which questions about fields are asked of in turns with \
                       this one), --only-fields (nothing else), --stored (nothing else, on what an earlier run left in --dir)";

#[cfg(test)]
mod tests;
