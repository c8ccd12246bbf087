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
    pub by: String,
    pub reason: String,
    /// How many pending and firing alerts it matches.
    pub alerts: usize,
    /// The Alertmanager that created the silence and can expire it; `null` if it was created here.
    pub made_in: Option<String>,
    /// The Alertmanagers that have not confirmed the silence yet. They are retried every ten seconds.
    pub missing_in: Vec<String>,
}
