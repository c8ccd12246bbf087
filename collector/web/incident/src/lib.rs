//! Incident files: the telemetry of one tenant and time range in one file (docs/formats/incident.md).
//!
//! [`save()`] writes a file as a single query, and [`read_incident`] reads one. `api` has the routes.
//!
//! Always true:
//! - the data is read as a search reads it, so deleted records are not in the file;
//! - everything passes the masker, and the file holds no index: indexes are built from the masked data when it is opened;
//! - a file is complete or refused, and what is written is within the limits of the reader.

mod archive;
mod findings;
mod headlines;
mod limits;
mod masking;
mod output;
mod read;
mod records;
mod save;
mod series;
mod summary;

pub use archive::IncidentError;
pub use read::{IncidentData, IncidentFile, read_incident};
pub use save::{MEDIA_TYPE, SaveParams, save};
pub use summary::{FiredAlert, IncidentSummary, MaskedCount};

#[cfg(test)]
mod tests;
