//! What a consumer settles a message with.

use crate::QueueError;
use crate::limits::PULL_MESSAGES_MAX;
use std::fmt;
use std::str::FromStr;

/// Identifies one delivery of one message. It stays valid, even across restarts, until the message is redelivered or
/// the cursor is moved.
///
/// The counters alone are the same in every queue, and an id of the data directory would be the same in a restored
/// copy. So each start draws a random id, which its leases keep and its receipts carry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Receipt {
    pub(crate) subscription: u32,
    pub(crate) sequence: u64,
    pub(crate) delivery: u32,
    /// Of the subscription: raised by each seek, after which deliveries are counted anew.
    pub(crate) epoch: u32,
    /// The start of the queue that made the delivery; 0 for a lease that was stored without one.
    pub(crate) run_id: u64,
}

impl Receipt {
    /// A receipt for the `delivery`th delivery of a message that a broker gave to a session under `tag`.
    pub fn from_session(session: u64, tag: u64, delivery: u32) -> Receipt {
        Receipt { subscription: 0, sequence: tag, delivery, epoch: 0, run_id: session }
    }

    /// The tag and the delivery, if [`Receipt::from_session`] made the receipt for this session.
    pub fn in_session(self, session: u64) -> Option<(u64, u32)> {
        (self == Receipt::from_session(session, self.sequence, self.delivery)).then_some((self.sequence, self.delivery))
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:x}-{:x}-{:x}", self.subscription, self.sequence, self.delivery)?;
        if self.epoch != 0 {
            write!(out, "-{:x}", self.epoch)?;
        }
        write!(out, ".{:x}", self.run_id)
    }
}

impl FromStr for Receipt {
    type Err = QueueError;

    fn from_str(text: &str) -> Result<Receipt, QueueError> {
        parse_receipt(text).ok_or_else(|| invalid_receipt(text))
    }
}

/// The receipts of one pull as one text: runs of `RECEIPT+COUNT` with consecutive sequences, separated by commas.
///
/// It refers to no state of its own, so it is valid wherever and as long as its receipts are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BatchReceipt(Vec<Receipt>);

impl BatchReceipt {
    /// Combines the receipts of one pull; `None` if there are none.
    pub fn new(mut receipts: Vec<Receipt>) -> Option<BatchReceipt> {
        receipts.sort_unstable_by_key(|receipt| receipt.sequence);
        (!receipts.is_empty()).then_some(BatchReceipt(receipts))
    }

    /// Tells the text of a batch from that of a single receipt.
    pub fn is_batch(text: &str) -> bool {
        text.contains('+')
    }

    /// Its receipts.
    pub fn receipts(&self) -> &[Receipt] {
        &self.0
    }
}

impl fmt::Display for BatchReceipt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "";
        for run in self.0.chunk_by(|current, next| following(*current, 1) == Some(*next)) {
            write!(out, "{separator}{}+{:x}", run[0], run.len())?;
            separator = ",";
        }
        Ok(())
    }
}

impl FromStr for BatchReceipt {
    type Err = QueueError;

    fn from_str(text: &str) -> Result<BatchReceipt, QueueError> {
        parse_batch(text).ok_or_else(|| invalid_receipt(text))
    }
}

/// The same delivery of a later message.
fn following(receipt: Receipt, distance: u64) -> Option<Receipt> {
    Some(Receipt { sequence: receipt.sequence.checked_add(distance)?, ..receipt })
}

fn invalid_receipt(text: &str) -> QueueError {
    let shown: String = text.chars().take(60).collect();
    QueueError::Invalid(format!("{shown:?} is not a receipt; a pull returns one with each message"))
}

fn parse_batch(text: &str) -> Option<BatchReceipt> {
    let mut receipts = Vec::new();
    for run in text.split(',') {
        let (first, count) = run.split_once('+')?;
        let first = parse_receipt(first)?;
        let count = usize::from_str_radix(count, 16).ok()?;
        if count > PULL_MESSAGES_MAX - receipts.len() {
            return None;
        }
        for distance in 0..count as u64 {
            receipts.push(following(first, distance)?);
        }
    }
    BatchReceipt::new(receipts)
}

/// Parses the hexadecimal fields of a receipt. The epoch and run ID default to zero.
fn parse_receipt(text: &str) -> Option<Receipt> {
    let (counters, run_id) = text.split_once('.').unwrap_or((text, "0"));
    let run_id = u64::from_str_radix(run_id, 16).ok()?;
    let mut numbers = counters.split('-');
    let subscription = u32::from_str_radix(numbers.next()?, 16).ok()?;
    let sequence = u64::from_str_radix(numbers.next()?, 16).ok()?;
    let delivery = u32::from_str_radix(numbers.next()?, 16).ok()?;
    let epoch = numbers.next().map_or(Some(0), |epoch| u32::from_str_radix(epoch, 16).ok())?;
    numbers.next().is_none().then_some(Receipt { subscription, sequence, delivery, epoch, run_id })
}

#[cfg(test)]
mod tests;
