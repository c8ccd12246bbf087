//! `-f`: prints new records from the collector's live tail.
//!
//! Always true: a record is printed once, whatever its time, and records that were already stored when following began
//! are never printed here. A broken stream is reopened after the last record received, and the user is told about
//! records that the collector left out.

use super::events::{Event, Events};
use super::{LogsArgs, Printer};
use crate::client::api::{ApiClient, Page, decode, encoded, is_cursor};
use crate::client::connection::Connection;
use crate::failure::Failure;
use crate::output::response::cut_short_text;
use crate::plural::counted;
use crate::terminal::note;
use api_types::tail::{TailEnd, TailMissed, TailMissing};
use http_body_util::BodyExt;
use serde_json::Value;
use std::time::Duration;

/// The pause between attempts to reopen the stream.
const PAUSE: Duration = Duration::from_millis(500);
/// Attempts before giving up: half a minute, enough for a collector to restart.
const TRIES_MAX: u32 = 60;

/// The position in the stream.
#[derive(Debug, Default)]
struct Follower {
    /// The `id` of the last event; `None` before anything was stored.
    after: Option<String>,
}

/// What to print for an event.
#[derive(Debug, Default, PartialEq)]
struct EventOutput {
    record: Option<Value>,
    note: Option<String>,
}

/// Prints the records that arrive after a search, until the output is closed.
pub(super) async fn run(
    args: &LogsArgs,
    connection: &Connection,
    after: Option<String>,
    out: &mut Printer,
) -> Result<(), Failure> {
    let mut follower = Follower { after };
    let mut tries = 0;
    loop {
        let path = follower.path(&args.query);
        let opened = match ApiClient::from_connection(connection, &path) {
            Ok(client) => client.open(&args.query).await,
            Err(failure) => Err(failure),
        };
        let mut body = match opened {
            Ok(body) => body,
            // A failure of the first attempt is final; later the collector may be restarting, or its files may be
            // changing.
            Err(failure) if tries == 0 || tries >= TRIES_MAX || failure.is_of_credential => return Err(failure),
            Err(_) => {
                tries += 1;
                tokio::time::sleep(PAUSE).await;
                continue;
            }
        };
        tries = 1;
        let mut events = Events::default();
        while let Some(Ok(frame)) = body.frame().await {
            let Some(bytes) = frame.data_ref() else { continue };
            let Some(arrived) = events.take(bytes) else {
                return Err(Failure::unavailable("the collector sent an event that is too long".to_owned()));
            };
            for event in arrived {
                let update = follower.take(event)?;
                if let Some(text) = &update.note {
                    note(text);
                }
                if out.print(update.record.iter())?.is_gone() {
                    return Ok(());
                }
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}

impl Follower {
    /// The path of the stream that continues from here.
    fn path(&self, query: &str) -> String {
        let after = self.after.as_deref().unwrap_or("start");
        format!("/api/v1/logs/tail?q={}&after={after}", encoded(query))
    }

    fn take(&mut self, event: Event) -> Result<EventOutput, Failure> {
        if let Some(id) = event.id.filter(|id| is_cursor(id)) {
            self.after = Some(id);
        }
        let data = || serde_json::from_str::<Value>(&event.data).unwrap_or_default();
        Ok(match event.name.as_str() {
            "message" if !event.data.is_empty() => EventOutput { record: Some(data()), note: None },
            "missed" => {
                let TailMissed { reason, records } = decode(data())?;
                let note = match (records, reason.as_str()) {
                    (None, "damaged") => "records may be missing: a part is damaged".to_owned(),
                    (None, "unreachable") => {
                        "records may be missing: some data could not be fetched from remote storage; search for them"
                            .to_owned()
                    }
                    (Some(records), _) => format!(
                        "skipped {}: the output cannot keep up; narrow the query, or search without --follow",
                        counted(records, "record")
                    ),
                    (None, _) => {
                        "skipped some records: they arrive faster than they can be scanned; narrow the query".to_owned()
                    }
                };
                EventOutput { record: None, note: Some(note) }
            }
            "missing" => {
                let TailMissing { missing } = decode(data())?;
                let note = match missing.as_slice() {
                    [] => "following all collectors again".to_owned(),
                    missing => cut_short_text("missing", missing),
                };
                EventOutput { record: None, note: Some(note) }
            }
            "end" => {
                let TailEnd { reason } = decode(data())?;
                let text = match reason.as_str() {
                    "revoked" => "the token is no longer authorised for this request",
                    _ => "the collector is stopping; waiting for it to come back",
                };
                EventOutput { record: None, note: Some(text.to_owned()) }
            }
            _ => EventOutput::default(),
        })
    }
}

pub(super) fn is_replaying(page: &Page) -> bool {
    page.cut_short.as_deref() == Some("replaying")
}

#[cfg(test)]
mod tests;
