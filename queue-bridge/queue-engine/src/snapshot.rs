//! The body of the state file, written piece by piece so that the engine is not blocked while millions of open messages
//! are encoded.
//!
//! The pieces reflect different moments, all after the log position where replay starts. An edit holds the new value,
//! so replaying all of them yields the state at the end of the log. This requires every change up to the last piece to
//! be in the log, which [`Engine::checkpoint`] ensures.

use crate::edit::Edit;
use crate::engine::EngineShared;
use crate::limits::EXAMINED_AT_ONCE;
use crate::state::QueueState;

/// The body, while it is written.
struct Body<'s> {
    shared: &'s EngineShared,
    bytes: Vec<u8>,
    bytes_max: u64,
}

/// Writes the edits that rebuild the state, without the messages in memory. Idempotency keys come last, and those
/// beyond `bytes_max` are left out: after a restart their repeats count as new messages, which is better than failing
/// to restart.
pub(crate) fn body(shared: &EngineShared, bytes_max: u64) -> Vec<u8> {
    let mut body = Body { shared, bytes: Vec::new(), bytes_max };
    body.piece(|state, take| {
        take(Edit::Ids { topic: state.next_topic, subscription: state.next_subscription, part: state.next_part });
        take(Edit::Clocks(shared.now().stored()));
        for id in &state.run_ids {
            take(Edit::Run { id: *id });
        }
    });
    body.topics();
    body.subscriptions();
    body.ids();
    body.bytes
}

impl Body<'_> {
    /// Adds the edits that `work` takes, under the lock. Returns whether they fit.
    fn piece<T>(&mut self, work: impl FnOnce(&QueueState, &mut dyn FnMut(Edit)) -> T) -> Option<T> {
        let mut piece = Vec::new();
        let result = work(&self.shared.lock(), &mut |edit| edit.write(&mut piece));
        let fits = (self.bytes.len() + piece.len()) as u64 <= self.bytes_max;
        self.bytes.extend_from_slice(&piece);
        fits.then_some(result)
    }

    fn topics(&mut self) {
        let mut next = Some(0);
        while let Some(from) = next {
            next = None;
            self.piece(|state, take| {
                let mut count = 0;
                for (id, topic) in state.topics.range(from..) {
                    if count >= EXAMINED_AT_ONCE {
                        next = Some(*id);
                        return;
                    }
                    take(topic.restated(*id));
                    for part in topic.parts.values() {
                        take(Edit::Part(part.clone()));
                    }
                    count += 1 + topic.parts.values().map(|part| part.groups.len()).sum::<usize>();
                }
            });
        }
    }

    fn subscriptions(&mut self) {
        // The subscription, and from which of its messages on.
        let mut next = Some((0, 0));
        while let Some((from, mut open_from)) = next {
            next = None;
            self.piece(|state, take| {
                let mut count = 0;
                for (id, subscription) in state.subscriptions.range(from..) {
                    if count >= EXAMINED_AT_ONCE {
                        next = Some((*id, 0));
                        return;
                    }
                    // The cursor before the messages: what is handed out meanwhile is found open behind it.
                    if open_from == 0 || *id != from {
                        open_from = 0;
                        for change in subscription.restated(*id) {
                            take(change);
                        }
                    }
                    for (sequence, message) in subscription.open_from(open_from) {
                        if count >= EXAMINED_AT_ONCE {
                            next = Some((*id, sequence));
                            return;
                        }
                        take(Edit::Open { subscription: *id, sequence, message: message.clone() });
                        count += 1;
                    }
                    count += 1 + subscription.entry_count() - subscription.open_count();
                }
            });
        }
    }

    fn ids(&mut self) {
        // The topic, and from which of its keys on.
        let mut next = Some((0, 0));
        while let Some((from, keys_from)) = next {
            next = None;
            let whole = self.bytes.len();
            let written = self.piece(|state, take| {
                let Some((id, topic)) = state.topics.range(from..).next() else { return };
                let keys_from = if *id == from { keys_from } else { 0 };
                let (keys, rest) = topic.ids.some_from(keys_from, EXAMINED_AT_ONCE);
                for known in keys {
                    take(Edit::Id { topic: *id, known: *known });
                }
                next = Some(rest.map_or((id + 1, 0), |rest| (*id, rest)));
            });
            if written.is_none() {
                self.bytes.truncate(whole);
                return;
            }
        }
    }
}
