//! The incidents that a search of a time range finds, but that were never opened: minor ones, very new ones, and those in imported data.

use crate::client::api::decode;
use crate::client::connection::Connection;
use crate::client::queries::get;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::response::cut_short_text;
use crate::terminal::note;
use api_types::findings::{Findings, Incident};
use api_types::incidents::TrackedIncident;
use basics::Timestamp;
use service::json::Time;

/// The most findings of each kind that the API returns.
const FINDINGS_MAX: usize = 50;

/// Finds the incidents of the range, by default the last hour, that are not among the tracked ones.
pub(super) async fn find(
    connection: &Connection,
    times: &TimesArgs,
    tracked: &[TrackedIncident],
) -> Result<Vec<Incident>, Failure> {
    let mut parameters = times.parameters();
    parameters.push(("limit", FINDINGS_MAX.to_string()));
    let Findings { mut incidents, effort, .. } =
        decode::<Findings>(get(connection, "/api/v1/findings", &parameters, "").await?)?;
    if let Some(reason) = effort.cut_short.reason() {
        note(&format!("detected incidents may be missing: {}", cut_short_text(reason, &effort.cut_short.missing)));
    }
    incidents
        .retain(|found| !found.is_open && !found.is_dismissed && !tracked.iter().any(|known| is_same(known, found)));
    Ok(incidents)
}

/// The word for it in a list.
pub(super) fn state(incident: &Incident) -> &'static str {
    if incident.until.is_none() { "detected" } else { "ended" }
}

/// A search knows the ids of the last two days. An older incident is recognised by its cause and its time.
fn is_same(tracked: &TrackedIncident, found: &Incident) -> bool {
    let mut ids =
        tracked.faults.iter().map(|fault| &fault.id).chain(tracked.patterns.iter().map(|pattern| &pattern.id));
    let overlaps = found.since.timestamp() <= end(tracked.until) && tracked.since.timestamp() <= end(found.until);
    tracked.id == found.id || (overlaps && ids.any(|id| *id == found.finding))
}

fn end(until: Option<Time>) -> Timestamp {
    until.map_or(Timestamp::MAX, Time::timestamp)
}
