//! Reads the spans of other collectors as sides of the calls that wait here, and counts those calls.
//!
//! The two steps are apart so that the sides can pass through the write-ahead log. A replay then reaches the same totals.

use super::{CountedSpan, SpanReader, service_id};
use crate::calls::{RemoteRole, RemoteSide, SpanKey};
use crate::snapshot::read_remote;
use crate::table::Table;
use crate::table::counted::WithHistory;
use crate::timing::Timing;
use basics::Timestamp;
use model::{DecodedRecords, SpanKind, Stream};

impl Table {
    /// The sides among the spans of other collectors that waiting calls need, by service.
    pub(crate) fn needed_sides(&self, batch: &DecodedRecords) -> Vec<RemoteSide> {
        let services = Vec::from_iter(
            batch
                .streams
                .iter()
                .map(|stream: &Stream| self.service(service_id(stream), stream.proxy(), stream.environment())),
        );
        let spans = SpanReader::new(batch, &services);
        let mut needed = Vec::new();
        for (row, stream) in batch.stream.iter().enumerate() {
            let span = CountedSpan::at(&spans, row, &services[*stream as usize], Timing::Live, self.counting.received);
            let roles = span_roles(&span).into_iter();
            let sides = roles.filter_map(|(role, key)| Some(RemoteSide { role, key: key?, side: span.side() }));
            needed.extend(sides.filter(|side| self.counted.calls.needs(side)));
        }
        needed.sort_by_key(|remote| (remote.side.service.hash, remote.side.service.proxy.map(|role| role as u8)));
        needed
    }

    /// Counts the calls that encoded remote sides complete.
    pub(crate) fn count_remote(&mut self, sides: &[u8], received: Timestamp, history: WithHistory<'_>) {
        let sides = read_remote(sides, &mut |id, proxy, environment| {
            self.counted.learn(&id, proxy);
            self.service(id, proxy, environment)
        });
        for remote in sides.unwrap_or_default() {
            for outcome in self.counted.calls.add_remote(remote, received) {
                self.count_outcome(outcome, received);
            }
            if self.has_many_late() {
                self.flush_late(history);
            }
        }
        self.end_waiting(received, history);
    }
}

/// What a span may be to others, in the order in which [`Table::count_spans`] tries that.
fn span_roles(span: &CountedSpan<'_>) -> Vec<(RemoteRole, Option<SpanKey>)> {
    let [span_key, parent] = span.keys();
    let of_request = [(RemoteRole::Request, span_key), (RemoteRole::Callee, parent)];
    match (span.proxy_role(), span.kind) {
        (Some(role), _) if span_key.is_some() && span.spans.is_attempt(span.row, role) => {
            vec![(RemoteRole::Attempt, parent)]
        }
        (Some(_), _) => vec![(RemoteRole::Callee, parent)],
        (None, SpanKind::Server) => of_request.into(),
        (None, SpanKind::Producer) => vec![(RemoteRole::Producer, span_key)],
        (None, SpanKind::Consumer) => {
            let producers = span.spans.links(span.row).into_iter().chain(parent);
            producers.map(|key| (RemoteRole::Consumer, Some(key))).chain(of_request).collect()
        }
        (None, SpanKind::Client | SpanKind::Internal | SpanKind::Unspecified) => Vec::new(),
    }
}
