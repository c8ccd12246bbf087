//! Writes a log pattern or an exception group that was found as a part of the response.

use api_types::names::{MessageHit, NameQuery};
use basics::Timestamp;
use names::FoundMessage;
use service::json::Time;

/// Clients keep times in milliseconds, so a range is widened to whole ones.
const MILLISECOND_NANOS: i64 = 1_000_000;

pub(super) fn render_message(found: FoundMessage) -> MessageHit {
    let end = whole_millisecond(found.last).saturating_add(MILLISECOND_NANOS);
    MessageHit {
        text: found.text,
        exception_id: found.exception_id.map(|id| format!("{id:016x}")),
        service: found.service.into(),
        count: found.count,
        last_seen: Time::new(found.last),
        has_all_words: found.has_all_words,
        query: NameQuery { signal: found.signal.name().to_owned(), q: found.query },
        start: Time::new(Timestamp(whole_millisecond(found.first))),
        end: Time::new(Timestamp(end)),
    }
}

/// Rounds down, and returns nanoseconds.
fn whole_millisecond(time: Timestamp) -> i64 {
    time.0.saturating_sub(time.0.rem_euclid(MILLISECOND_NANOS))
}
