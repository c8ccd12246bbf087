//! Counts the messages that disappear from a subscription's queue, or never reach it. Decides only.
//!
//! AMQP reports no purge, no removed binding, and no drop from a queue without a dead letter exchange. So the queue's owner keeps a
//! balance: what waited at a sample, and what was confirmed since, must still wait, have been fetched, or be a dead letter.
//!
//! Always true: the result is reported as unexplained, because a native consumer or another binding can cause it too. Messages of
//! other publishers and replicas count only once a sample has seen them, and nothing is counted while the queue has another consumer.
//!
//! Start at [`Audits::end_sample`].

use queue_broker::Queue;
use std::collections::{HashMap, HashSet, VecDeque};
use std::time::{Duration, Instant};

/// The shortest time between two samples.
const SAMPLE_INTERVAL_MIN: Duration = Duration::from_secs(8);
/// After a longer gap, another replica may have consumed the queue.
const SAMPLE_INTERVAL_MAX: Duration = Duration::from_secs(25);
/// A shortfall must last this long. A silent connection, which may hold deliveries, is given up after 20 seconds.
const SHORTFALL_AGE_MIN: Duration = Duration::from_secs(25);
/// Routing keys that are remembered for one queue. Messages with further keys count only once a sample has seen them.
const ROUTED_KEYS_MAX: usize = 256;

/// What the broker says about a queue.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading {
    pub(super) waiting: u64,
    pub(super) consumer_count: u32,
    /// The records that its stream of dead letters has ever had, read before `waiting`.
    pub(super) dead_records: u64,
}

/// Identifies the time between two samples of a queue, or that of one sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Period(u64);

#[derive(Debug, Clone, Copy)]
struct Sample {
    at: Instant,
    /// The messages that wait, were fetched or are dead letters, less the confirmed ones. It falls only when messages are lost, or
    /// while they are on their way to the consumer or to the dead letters.
    level: i128,
    fetched: u64,
    dead_records: u64,
}

/// The samples of a time in which only this replica has taken messages from a queue.
#[derive(Debug, Default)]
struct Balance {
    /// The highest level, less the losses that were reported since.
    peak: Option<i128>,
    /// The newest ones, back to the first that is [`SHORTFALL_AGE_MIN`] old.
    recent: VecDeque<Sample>,
}

impl Balance {
    /// Adds a sample, and returns the messages that are newly missing. Up to `prefetch` may be on their way to the consumer.
    fn add(&mut self, sample: Sample, prefetch: u16) -> u64 {
        // The stream was deleted and declared again.
        if self.recent.back().is_some_and(|last| sample.dead_records < last.dead_records) {
            *self = Balance::default();
        }
        let peak = self.peak.get_or_insert(sample.level);
        *peak = sample.level.max(*peak);
        self.recent.push_back(sample);
        while self.recent.get(1).is_some_and(|second| second.at + SHORTFALL_AGE_MIN <= sample.at) {
            self.recent.pop_front();
        }
        let oldest = self.recent[0];
        // While dead letters arrive, the broker may hold any number of further ones, which are in no count.
        if sample.at < oldest.at + SHORTFALL_AGE_MIN || sample.dead_records > oldest.dead_records {
            return 0;
        }
        let highest = self.recent.iter().map(|recent| recent.level).fold(sample.level, i128::max);
        let in_transit = if sample.fetched > oldest.fetched { i128::from(prefetch) } else { 0 };
        let lost_count = u64::try_from(*peak - highest - in_transit).unwrap_or(0);
        *peak -= i128::from(lost_count);
        lost_count
    }
}

#[derive(Debug)]
struct Audit {
    queue: Queue,
    period: Period,
    sampled_at: Instant,
    is_sampling: bool,
    /// Whether this replica has a consumer on the queue.
    is_consumed: bool,
    /// That of its latest consumer.
    prefetch: u16,
    fetched: u64,
    fetched_before_sample: u64,
    /// Messages whose publish began and was confirmed between the same two samples.
    confirmed: u64,
    /// Keys with which messages have arrived from the topic. They stand in for bindings, which AMQP cannot list.
    routed_keys: HashSet<String>,
    balance: Balance,
}

impl Audit {
    /// Whether a message with this routing key is known to belong in the queue.
    fn expects(&self, key: &str) -> bool {
        let patterns = &self.queue.binding_keys;
        if patterns.is_empty() {
            return self.queue.is_managed || self.routed_keys.contains(key);
        }
        patterns.iter().any(|pattern| is_routed(pattern, key))
    }
}

/// The audits of the subscriptions that this replica has counted, by their names.
#[derive(Debug, Default)]
pub(super) struct Audits {
    audits: HashMap<String, Audit>,
    period_count: u64,
}

impl Audits {
    fn next_period(&mut self) -> Period {
        self.period_count += 1;
        Period(self.period_count)
    }

    /// Begins a sample, if one is due. The caller then reads the queue, and calls [`Audits::end_sample`].
    pub(super) fn begin_sample(&mut self, queue: &Queue, now: Instant) -> Option<Period> {
        queue.topic.as_ref()?;
        self.audits.retain(|_, audit| audit.is_consumed || now < audit.sampled_at + SAMPLE_INTERVAL_MAX);
        let period = self.next_period();
        let audit = self.audit(queue, now);
        if audit.balance.peak.is_some() && audit.queue == *queue && now < audit.sampled_at + SAMPLE_INTERVAL_MIN {
            return None;
        }
        if audit.queue != *queue {
            audit.routed_keys.clear();
        }
        if audit.is_sampling || audit.queue != *queue || now > audit.sampled_at + SAMPLE_INTERVAL_MAX {
            audit.queue = queue.clone();
            audit.balance = Balance::default();
        }
        audit.period = period;
        audit.sampled_at = now;
        audit.is_sampling = true;
        audit.fetched_before_sample = audit.fetched;
        Some(period)
    }

    fn audit(&mut self, queue: &Queue, now: Instant) -> &mut Audit {
        let period = self.next_period();
        self.audits.entry(queue.name.clone()).or_insert_with(|| Audit {
            queue: queue.clone(),
            period,
            sampled_at: now,
            is_sampling: false,
            is_consumed: false,
            prefetch: 0,
            fetched: 0,
            fetched_before_sample: 0,
            confirmed: 0,
            routed_keys: HashSet::new(),
            balance: Balance::default(),
        })
    }

    /// Records a sample, and returns how many messages are newly missing.
    pub(super) fn end_sample(&mut self, queue: &str, period: Period, reading: Reading) -> u64 {
        let next_period = self.next_period();
        let Some(audit) = self.audits.get_mut(queue).filter(|audit| audit.period == period) else { return 0 };
        audit.period = next_period;
        audit.is_sampling = false;
        // A quorum queue without a leader reports no consumers and no messages.
        let is_only_consumer = reading.consumer_count == u32::from(audit.is_consumed);
        // The owner always consumes a queue of ours. Without that consumer, another replica may be taking its turn.
        if !is_only_consumer || (audit.queue.is_managed && !audit.is_consumed) {
            audit.balance = Balance::default();
            return 0;
        }
        let accounted = reading.waiting + audit.fetched_before_sample + reading.dead_records;
        let sample = Sample {
            at: audit.sampled_at,
            level: i128::from(accounted) - i128::from(audit.confirmed),
            fetched: audit.fetched_before_sample,
            dead_records: reading.dead_records,
        };
        audit.balance.add(sample, audit.prefetch)
    }

    /// Starts again from the next sample, after the queue was emptied on purpose or its loss was reported.
    pub(super) fn reset(&mut self, queue: &str) {
        let period = self.next_period();
        if let Some(audit) = self.audits.get_mut(queue) {
            audit.period = period;
            audit.balance = Balance::default();
        }
    }

    /// Notes that this replica begins to consume a queue.
    pub(super) fn begin_consuming(&mut self, queue: &Queue, prefetch: u16, now: Instant) {
        if queue.topic.is_some() {
            let audit = self.audit(queue, now);
            audit.is_consumed = true;
            audit.prefetch = prefetch;
        }
    }

    pub(super) fn end_consuming(&mut self, queue: &str) {
        let Some(audit) = self.audits.get_mut(queue) else { return };
        audit.is_consumed = false;
        if audit.queue.is_managed {
            self.reset(queue);
        }
    }

    /// Notes the routing keys of messages that the topic's exchange has routed to a queue by their keys alone.
    pub(super) fn note_routed<'k>(&mut self, queue: &str, keys: impl Iterator<Item = &'k str>) {
        let Some(audit) = self.audits.get_mut(queue) else { return };
        for key in keys {
            if audit.routed_keys.len() < ROUTED_KEYS_MAX && !audit.routed_keys.contains(key) {
                audit.routed_keys.insert(key.to_owned());
            }
        }
    }

    pub(super) fn note_fetched(&mut self, queue: &str, count: u64) {
        if let Some(audit) = self.audits.get_mut(queue) {
            audit.fetched += count;
        }
    }

    /// The current periods of the queues of a topic, to be passed to [`Audits::note_confirmed`] after a publish.
    pub(super) fn periods(&self, topic: &str) -> Vec<(String, Period)> {
        let audits =
            self.audits.values().filter(|audit| !audit.is_sampling && audit.queue.topic.as_deref() == Some(topic));
        audits.map(|audit| (audit.queue.name.clone(), audit.period)).collect()
    }

    /// Notes confirmed messages by their routing keys. They are left out if a sample may have seen them.
    pub(super) fn note_confirmed(&mut self, periods: &[(String, Period)], routing_keys: &[&str]) {
        for (queue, period) in periods {
            let Some(audit) = self.audits.get_mut(queue).filter(|audit| audit.period == *period) else { continue };
            let expected_count = routing_keys.iter().filter(|key| audit.expects(key)).count();
            audit.confirmed += expected_count as u64;
        }
    }
}

/// Whether a topic exchange routes a key to a binding: `*` stands for one word, and `#` for any number of words.
fn is_routed(pattern: &str, key: &str) -> bool {
    if pattern == "#" || pattern == key {
        return true;
    }
    let words = if key.is_empty() { Vec::new() } else { Vec::from_iter(key.split('.')) };
    // For each number of words: whether the pattern so far matches exactly these.
    let mut matches = vec![false; words.len() + 1];
    matches[0] = true;
    for part in pattern.split('.') {
        if part == "#" {
            for count in 1..=words.len() {
                matches[count] |= matches[count - 1];
            }
        } else {
            for count in (1..=words.len()).rev() {
                matches[count] = matches[count - 1] && (part == "*" || part == words[count - 1]);
            }
            matches[0] = false;
        }
    }
    matches[words.len()]
}

#[cfg(test)]
mod tests;
