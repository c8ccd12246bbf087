//! Counts the messages that RabbitMQ drops from a queue of another program. Decides only.
//!
//! Such a queue may have a TTL or a length limit but no dead letter exchange, and AMQP reports neither. So its owner keeps a
//! balance: what waited at one sample, and what was confirmed after it, must still wait, have been fetched, or be a dead letter.
//!
//! Always true: the count is a lower bound. Messages of other publishers and replicas count only once a sample has seen them, and
//! nothing is counted while the queue has another consumer.
//!
//! Start at [`Audits::end_sample`].

use queue_broker::Queue;
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// The shortest time between two samples. It exceeds the five seconds by which the broker's count of a stream can lag.
const SAMPLE_INTERVAL_MIN: Duration = Duration::from_secs(8);
/// After a longer gap, another replica may have consumed the queue.
const SAMPLE_INTERVAL_MAX: Duration = Duration::from_secs(25);

/// What the broker says about a queue.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading {
    pub(super) waiting: u64,
    pub(super) consumer_count: u32,
    /// The records in its stream of dead letters, read before `waiting`.
    pub(super) dead_records: u64,
}

/// Identifies the time between two samples of a queue, or that of one sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Period(u64);

/// The messages that have left a queue in ways that are no loss, as running totals.
#[derive(Debug, Clone, Copy, Default)]
struct Outflow {
    fetched: u64,
    dead_records: u64,
}

#[derive(Debug, Clone, Copy)]
struct Sample {
    waiting: u64,
    outflow: Outflow,
}

/// The balance between two samples. It is closed at the next, since messages may have been on their way to a consumer.
#[derive(Debug, Clone, Copy)]
struct Balance {
    opening: Sample,
    confirmed: u64,
}

#[derive(Debug)]
struct Audit {
    queue: Queue,
    period: Period,
    sampled_at: Instant,
    is_sampling: bool,
    /// Whether this replica has a consumer on the queue.
    is_consumed: bool,
    fetched: u64,
    fetched_before_sample: u64,
    /// Messages whose publish began and was confirmed since the last sample.
    confirmed: u64,
    last: Option<Sample>,
    open: Option<Balance>,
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
        if queue.is_managed || queue.topic.is_none() {
            return None;
        }
        self.audits.retain(|_, audit| audit.is_consumed || now < audit.sampled_at + SAMPLE_INTERVAL_MAX);
        let period = self.next_period();
        let audit = self.audit(queue, now);
        if audit.last.is_some() && audit.queue == *queue && now < audit.sampled_at + SAMPLE_INTERVAL_MIN {
            return None;
        }
        if audit.is_sampling || audit.queue != *queue || now > audit.sampled_at + SAMPLE_INTERVAL_MAX {
            audit.queue = queue.clone();
            audit.last = None;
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
            fetched: 0,
            fetched_before_sample: 0,
            confirmed: 0,
            last: None,
            open: None,
        })
    }

    /// Records a sample, and returns how many messages were lost between the two before it.
    pub(super) fn end_sample(&mut self, queue: &str, period: Period, reading: Reading) -> u64 {
        let next_period = self.next_period();
        let Some(audit) = self.audits.get_mut(queue).filter(|audit| audit.period == period) else { return 0 };
        audit.period = next_period;
        audit.is_sampling = false;
        let confirmed = std::mem::take(&mut audit.confirmed);
        let open = audit.open.take();
        let last = audit.last.take();
        if reading.consumer_count > u32::from(audit.is_consumed) {
            return 0;
        }
        let outflow = Outflow { fetched: audit.fetched_before_sample, dead_records: reading.dead_records };
        audit.last = Some(Sample { waiting: reading.waiting, outflow });
        let Some(last) = last else { return 0 };
        audit.open = Some(Balance { opening: last, confirmed });
        let Some(Balance { opening, confirmed }) = open else { return 0 };
        let fetched = audit.fetched - opening.outflow.fetched;
        let dead_records = reading.dead_records.saturating_sub(opening.outflow.dead_records);
        // Deliveries that a broken connection took out of the last count are back in this one.
        let waiting = last.waiting.max(reading.waiting);
        (opening.waiting + confirmed).saturating_sub(waiting + fetched + dead_records)
    }

    /// Starts again from the next sample, after the queue was emptied on purpose or its loss was reported.
    pub(super) fn reset(&mut self, queue: &str) {
        let period = self.next_period();
        if let Some(audit) = self.audits.get_mut(queue) {
            audit.period = period;
            audit.last = None;
        }
    }

    /// Notes that this replica begins to consume a queue.
    pub(super) fn begin_consuming(&mut self, queue: &Queue, now: Instant) {
        if !queue.is_managed && queue.topic.is_some() {
            self.audit(queue, now).is_consumed = true;
        }
    }

    pub(super) fn end_consuming(&mut self, queue: &str) {
        if let Some(audit) = self.audits.get_mut(queue) {
            audit.is_consumed = false;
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
            let patterns = &audit.queue.binding_keys;
            let routed = routing_keys.iter().filter(|key| patterns.iter().any(|pattern| is_routed(pattern, key)));
            audit.confirmed += routed.count() as u64;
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
