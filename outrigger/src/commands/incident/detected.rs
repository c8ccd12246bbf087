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
use std::time::Duration;

/// The most findings of each kind that the API returns.
const FINDINGS_MAX: usize = 50;
/// An incident is searched for this long before and after the time in its id.
const SEARCHED_AROUND: Duration = Duration::from_secs(30 * 60);
/// Two searches may differ this much about the start of one incident.
const START_TOLERANCE: Duration = Duration::from_secs(2 * 60);
const NANOS_PER_SECOND: i64 = 1_000_000_000;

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

/// Finds the incident with this id. Without a range, it is looked for in the last hour, and then around the time in its id.
pub(super) async fn find_by_id(
    connection: &Connection,
    times: &TimesArgs,
    id: &str,
) -> Result<Option<Incident>, Failure> {
    let found = find(connection, times, &[]).await?.into_iter().find(|incident| incident.id == id);
    if found.is_some() || times.has_start() {
        return Ok(found);
    }
    let Some(began) = start_in_id(id) else { return Ok(None) };
    let around = TimesArgs::between(began.saturating_sub(SEARCHED_AROUND), began.saturating_add(SEARCHED_AROUND));
    // Another range can move the start, and with it the id, by a little.
    let second = (began.0 / NANOS_PER_SECOND).to_string();
    let mut candidates = find(connection, &around, &[]).await?;
    candidates.retain(|incident| {
        let own_second = (incident.since.timestamp().0 / NANOS_PER_SECOND).to_string();
        distance(incident, began) <= START_TOLERANCE && incident.id.replace(&own_second, &second) == id
    });
    Ok(candidates.into_iter().min_by_key(|incident| distance(incident, began)))
}

/// How far the start of an incident is from a time.
fn distance(incident: &Incident, time: Timestamp) -> Duration {
    Duration::from_nanos(incident.since.timestamp().0.abs_diff(time.0))
}

/// Reads the second at which an incident began from an id such as `cart-1799216195` or `cart-1799216195-production`.
pub(super) fn start_in_id(id: &str) -> Option<Timestamp> {
    let second: i64 = id.rsplit('-').filter(|piece| piece.len() == 10).find_map(|piece| piece.parse().ok())?;
    second.checked_mul(NANOS_PER_SECOND).map(Timestamp)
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
