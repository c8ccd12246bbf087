//! Stores a message once although it is published again with its idempotency key.
//!
//! A broker cannot look up a key, so each replica remembers those that it has stored, in memory.
//!
//! Always true: a key is remembered only after its message is stored. A repeat that overtakes the first publish is stored too, and
//! is never acknowledged for a message that may still fail.
//!
//! Start at [`BrokerBackend::store_once`].

use super::BrokerBackend;
use super::publishing::AdmittedMessages;
use crate::names;
use crate::queue::Destination;
use basics::{TenantName, Timestamp};
use queue_backend::{BackendError, QueueBackend, Verdicts};
use queue_engine::{IdempotencyKey, Name, NewMessage, PublishOutcome, QueueError};
use std::collections::HashMap;

/// What a message of a publish is to the earlier ones.
#[derive(Clone, Copy)]
enum Novelty {
    /// It is passed on, or has been refused.
    New(Option<IdempotencyKey>),
    /// An earlier publish has stored it with this sequence.
    Stored(u64),
    /// It repeats the message with this index in its own publish.
    Repeats(usize),
    /// Its key was used for another payload.
    Reused,
}

impl BrokerBackend {
    /// Validates messages, and passes those to `store` that repeat no earlier one.
    pub(crate) async fn store_once<'m, F: Future<Output = Result<Verdicts, BackendError>>>(
        &self,
        tenant: &TenantName,
        topic: &Name,
        messages: &'m [NewMessage],
        store: impl FnOnce(AdmittedMessages<'m>) -> F,
    ) -> Result<Verdicts, BackendError> {
        let now = self.context.clock.now();
        let admitted = self.admit(messages, now)?;
        if !messages.iter().any(|message| message.is_id_idempotent) {
            return store(admitted).await;
        }
        let novelties = self.find_repeats(&self.scope_of_keys(tenant, topic), &admitted, now);
        let mut new: AdmittedMessages<'m> = Vec::new();
        for (outgoing, novelty) in admitted.into_iter().zip(&novelties) {
            if matches!(novelty, Novelty::New(_)) {
                new.push(outgoing);
            }
        }
        let stored = if new.is_empty() { Vec::new() } else { store(new).await? };
        // The publish may have created the topic.
        let scope = self.scope_of_keys(tenant, topic);
        let mut recent_ids = self.recent_ids.lock();
        let mut stored = stored.into_iter();
        let mut verdicts: Verdicts = Vec::with_capacity(messages.len());
        for novelty in novelties {
            let verdict = match novelty {
                Novelty::New(_) => stored.next().unwrap_or(Err(BackendError::Internal)),
                Novelty::Stored(sequence) => Ok(PublishOutcome { sequence, is_duplicate: true }),
                Novelty::Repeats(index) => match &verdicts[index] {
                    Ok(first) => Ok(PublishOutcome { sequence: first.sequence, is_duplicate: true }),
                    Err(error) => Err(error.repeated(self.kind())),
                },
                Novelty::Reused => Err(QueueError::IdReused.into()),
            };
            if let (Novelty::New(Some(key)), Ok(outcome)) = (novelty, &verdict) {
                recent_ids.add(&scope, key, outcome.sequence, now);
            }
            verdicts.push(verdict);
        }
        drop(recent_ids);
        self.note_duplicates(tenant, topic, &verdicts);
        Ok(verdicts)
    }

    /// Tells a topic from all others, and from a deleted one of its name.
    fn scope_of_keys(&self, tenant: &TenantName, topic: &Name) -> String {
        let name = names::topic(tenant, topic);
        let generation = self.catalogue.read().generation(&Destination::Topic(name.clone()));
        format!("{name} {generation:?}")
    }

    fn find_repeats(&self, scope: &str, admitted: &AdmittedMessages<'_>, now: Timestamp) -> Vec<Novelty> {
        let key_of = |index: usize| IdempotencyKey::from_message(admitted[index].as_ref().ok()?.message);
        let keys: Vec<Option<IdempotencyKey>> = (0..admitted.len()).map(key_of).collect();
        let recent_ids = self.recent_ids.lock();
        let mut firsts: HashMap<u128, usize> = HashMap::new();
        let mut novelties = Vec::with_capacity(keys.len());
        for (index, key) in keys.iter().enumerate() {
            let Some(key) = *key else {
                novelties.push(Novelty::New(None));
                continue;
            };
            let first = *firsts.entry(key.id()).or_insert(index);
            novelties.push(match recent_ids.find(scope, key, now) {
                Some((earlier, sequence)) if earlier == key => Novelty::Stored(sequence),
                None if first == index => Novelty::New(Some(key)),
                None if keys[first] == Some(key) => Novelty::Repeats(first),
                Some(_) | None => Novelty::Reused,
            });
        }
        novelties
    }

    fn note_duplicates(&self, tenant: &TenantName, topic: &Name, verdicts: &Verdicts) {
        let count = verdicts.iter().flatten().filter(|outcome| outcome.is_duplicate).count();
        if count > 0 {
            self.counts.lock().for_topic(&names::topic(tenant, topic)).counts.duplicates += count as u64;
        }
    }
}
