//! Silences. `S` is a [`ShownSilence`], and `M` a `Matcher` of the crate `alerts`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SilenceId {
    pub id: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AddedSilence {
    pub id: String,
    pub until: Time,
    /// The first period in which it applies.
    pub period: SilencePeriod,
    /// How many pending and firing alerts it matches now.
    pub alerts: usize,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SilenceList<S> {
    pub silences: Vec<S>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Silence")]
pub struct ShownSilence<M> {
    pub id: String,
    pub matchers: Vec<M>,
    pub since: Time,
    pub until: Time,
    /// The weekly schedule of a recurring silence.
    pub repeat: Option<SilenceSchedule>,
    /// The current period in which it applies, or else the next one.
    pub period: SilencePeriod,
    pub by: String,
    pub reason: String,
    /// How many pending and firing alerts it matches.
    pub alerts: usize,
    /// The Alertmanager that created the silence and can expire it; `null` if it was created here.
    pub made_in: Option<String>,
    /// The Alertmanagers that have not confirmed the silence yet. They are retried every ten seconds.
    pub missing_in: Vec<String>,
}

/// The whole time of a silence, or one occurrence of a recurring one.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SilencePeriod {
    pub start: Time,
    pub end: Time,
    /// Whether it has started.
    pub is_active: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SilenceSchedule {
    /// The days on which an occurrence starts, as `mon` to `sun`.
    pub days: Vec<String>,
    /// A time of day, such as `22:00`.
    pub from: String,
    /// If it is not after `from`, it is on the next day.
    pub to: String,
    pub time_zone: String,
}
