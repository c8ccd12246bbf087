//! What a consumer settles a message with.

use crate::QueueError;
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
        parse_receipt(text).ok_or_else(|| {
            let shown: String = text.chars().take(60).collect();
            QueueError::Invalid(format!("{shown:?} is not a receipt; a pull returns one with each message"))
        })
    }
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
