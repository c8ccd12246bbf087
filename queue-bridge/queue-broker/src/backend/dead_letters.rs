//! Lists, redrives and deletes dead letters. Each request reads through them, one request of a subscription at a time.

use super::BrokerBackend;
use crate::broker::{DeadLetterScan, OutgoingMessage};
use crate::envelope::Envelope;
use crate::limits::DEAD_LISTED_MAX;
use crate::queue::{Destination, Queue, ReceivedMessage};
use queue_backend::BackendError;
use queue_engine::limits::SELECTED_MAX;
use queue_engine::{DeadLetter, DeadLetterSelection, DeadReason, PageSize, QueueError, Redriven};
use std::collections::{BTreeMap, HashMap, HashSet};

/// What happens to the selected dead letters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Redrive,
    Delete,
}

impl BrokerBackend {
    /// Waits until no other request reads or counts the dead letters of a queue.
    pub(super) async fn lock_dead(&self, queue: &Queue) -> tokio::sync::OwnedMutexGuard<()> {
        self.lock(&format!("dead/{}", queue.name)).await
    }

    pub(super) async fn list_dead(
        &self,
        queue: &Queue,
        from: u64,
        limit: PageSize,
    ) -> Result<(Vec<DeadLetter>, Option<u64>), BackendError> {
        let _guard = self.lock_dead(queue).await;
        let mut scan = self.broker.scan_dead_letters(queue).await?;
        let page = self.read_page(scan.as_mut(), from, limit).await;
        scan.finish().await;
        page
    }

    /// Keeps the lowest sequences from `from` on that fit into a page. Dead letters with one sequence share a page.
    async fn read_page(
        &self,
        scan: &mut dyn DeadLetterScan,
        from: u64,
        limit: PageSize,
    ) -> Result<(Vec<DeadLetter>, Option<u64>), BackendError> {
        let mut page: BTreeMap<u64, Vec<DeadLetter>> = BTreeMap::new();
        let mut read_count = 0;
        let mut count = 0;
        let mut bytes = 0;
        let mut next = None;
        while read_count < DEAD_LISTED_MAX {
            let batch = scan.next_batch().await?;
            if batch.is_empty() {
                break;
            }
            read_count += batch.len();
            for (letter, _) in batch.into_iter().map(|received| self.open_dead(received)) {
                let sequence = letter.message.sequence();
                if sequence < from || next.is_some_and(|next| sequence >= next) {
                    continue;
                }
                count += 1;
                bytes += letter.message.stored_len() as u64;
                page.entry(sequence).or_default().push(letter);
                while (count > limit.messages || bytes > limit.bytes)
                    && page.len() > 1
                    && let Some((last, letters)) = page.pop_last()
                {
                    count -= letters.len();
                    bytes -= stored_bytes(&letters);
                    next = Some(last);
                }
            }
        }
        Ok((page.into_values().flatten().collect(), next))
    }

    pub(super) async fn take_dead(
        &self,
        queue: &Queue,
        selection: &DeadLetterSelection,
        fate: Fate,
    ) -> Result<Redriven, BackendError> {
        if matches!(selection, DeadLetterSelection::Sequences(sequences) if sequences.len() > SELECTED_MAX) {
            return Err(QueueError::Invalid(format!("a request may select at most {SELECTED_MAX} dead letters")).into());
        }
        let _guard = self.lock_dead(queue).await;
        if let DeadLetterSelection::Sequences(sequences) = selection
            && let Fate::Delete = fate
        {
            let mut scan = self.broker.scan_dead_letters(queue).await?;
            let checked = self.check_unambiguous(scan.as_mut(), sequences).await;
            scan.finish().await;
            checked?;
        }
        let mut scan = self.broker.scan_dead_letters(queue).await?;
        let taken = self.take_selected(scan.as_mut(), queue, selection, fate).await;
        scan.finish().await;
        taken
    }

    /// Two replicas can give one sequence to different messages. Deleting those takes the sequence once for each.
    async fn check_unambiguous(&self, scan: &mut dyn DeadLetterScan, sequences: &[u64]) -> Result<(), BackendError> {
        let mut selected: HashMap<u64, (usize, HashSet<String>)> = HashMap::new();
        for sequence in sequences {
            selected.entry(*sequence).or_default().0 += 1;
        }
        loop {
            let batch = scan.next_batch().await?;
            if batch.is_empty() {
                return Ok(());
            }
            for (DeadLetter { message, .. }, _) in batch.into_iter().map(|received| self.open_dead(received)) {
                let Some((mentions, ids)) = selected.get_mut(&message.sequence()) else { continue };
                if ids.insert(message.id().to_owned()) && ids.len() > *mentions {
                    let sequence = message.sequence();
                    let message = format!(
                        "several dead letters have the sequence {sequence}; name it once for each to delete them all"
                    );
                    return Err(QueueError::Invalid(message).into());
                }
            }
        }
    }

    async fn take_selected(
        &self,
        scan: &mut dyn DeadLetterScan,
        queue: &Queue,
        selection: &DeadLetterSelection,
        fate: Fate,
    ) -> Result<Redriven, BackendError> {
        let sequences: HashSet<u64> = match selection {
            DeadLetterSelection::Sequences(sequences) => sequences.iter().copied().collect(),
            DeadLetterSelection::All | DeadLetterSelection::Reason(_) => HashSet::new(),
        };
        let is_selected = |letter: &DeadLetter| match selection {
            DeadLetterSelection::All => true,
            DeadLetterSelection::Reason(reason) => letter.reason == *reason,
            DeadLetterSelection::Sequences(_) => sequences.contains(&letter.message.sequence()),
        };
        let destination = Destination::Queue(queue.name.clone());
        let mut taken = Redriven::default();
        loop {
            let batch = scan.next_batch().await?;
            if batch.is_empty() {
                return Ok(taken);
            }
            let mut tags: Vec<u64> = Vec::new();
            let mut letters = Vec::new();
            for received in batch {
                let tag = received.tag;
                let (letter, envelope) = self.open_dead(received);
                if is_selected(&letter) {
                    tags.push(tag);
                    letters.push((letter.message.to_new(), envelope));
                }
            }
            let mut failure = Ok(());
            if fate == Fate::Redrive {
                taken.without_ttl += letters.iter().filter(|(_, envelope)| envelope.expires_at.is_some()).count();
                let again = letters.iter().map(|(message, Envelope { sequence, published_at, .. })| {
                    let envelope = Envelope {
                        sequence: *sequence,
                        published_at: *published_at,
                        is_requeued: true,
                        ..Envelope::default()
                    };
                    (OutgoingMessage { message, envelope }, &destination)
                });
                let outcomes = self.send(again.collect()).await;
                tags = tags
                    .into_iter()
                    .zip(&outcomes)
                    .filter(|(_, outcome)| outcome.is_ok())
                    .map(|(tag, _)| tag)
                    .collect();
                failure = outcomes.into_iter().collect();
            }
            scan.remove(&tags).await?;
            taken.count += tags.len();
            failure?;
        }
    }

    fn open_dead(&self, received: ReceivedMessage) -> (DeadLetter, Envelope) {
        let (message, envelope) = Envelope::open(received, &self.context.sequences, self.context.clock.now());
        let (reason, dead_since) = envelope.dead.unwrap_or((DeadReason::Refused, message.published_at()));
        (
            DeadLetter { message, reason, error: envelope.error.clone(), attempts: envelope.attempts, dead_since },
            envelope,
        )
    }
}

/// Sums the stored sizes of the messages.
fn stored_bytes(letters: &[DeadLetter]) -> u64 {
    letters.iter().map(|letter| letter.message.stored_len() as u64).sum::<u64>()
}
