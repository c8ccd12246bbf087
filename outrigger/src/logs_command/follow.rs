//! `-f`: prints new records from the collector's live tail.
//!
//! Always true: a record is printed once, whatever its time, and records that were already stored when following began
//! are never printed here. A broken stream is reopened after the last record received, and the user is told about
//! records that the collector left out.

use super::client::{ApiClient, Page, decode, encoded};
use super::events::{Event, Events};
use super::{LogsArgs, Printer, note, view};
use crate::connection::Connection;
use crate::failure::Failure;
use crate::plural::counted;
use api_types::completeness::{Completeness, MissingCollector};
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
        let opened = match ApiClient::of(connection, &path) {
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

/// True for a place in the order of arrival that can be sent back as it is.
pub(super) fn is_cursor(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_'))
}

pub(super) fn is_replaying(page: &Page) -> bool {
    page.cut_short.as_deref() == Some("replaying")
}

/// What a response lacks, and what helps; `None` when it is complete.
pub(crate) fn incomplete_text(completeness: &Completeness) -> Option<String> {
    Some(cut_short_text(completeness.reason()?, &completeness.missing))
}

/// Like [`incomplete_text`], for the values of `cut_short` and `missing`.
pub(crate) fn cut_short_text(reason: &str, missing: &[MissingCollector]) -> String {
    let lacks = missing.iter().map(|missing| {
        let whose = format!("collector {}", missing.collector);
        let since = missing.since.map(|since| format!(" since {since}")).unwrap_or_default();
        view::escaped(&format!("; data from {whose}{since} may be missing"))
    });
    let advice = match reason {
        "replaying" => "the collector is still replaying its write-ahead log after a restart; try again in a moment",
        "deadline" | "memory" => "the query is too broad; narrow the time range or add filters",
        "missing" => "a collector is unavailable or lagging",
        "unreachable" => "some data could not be fetched from remote storage; try again",
        "revoked" => "the token is no longer authorised for this request",
        "damaged" => {
            "some data cannot be read from disk; see the collector's log for the files, then repair indexes with \
             `outrigger data rebuild-index` or restore records from a backup"
        }
        _ => "try again",
    };
    format!("the result is incomplete ({}): {advice}{}", view::escaped(reason), lacks.collect::<String>())
}

#[cfg(test)]
mod tests;
