//! What a consumer settles a message with.

use crate::QueueError;
use std::fmt;
use std::str::FromStr;

/// Identifies one delivery of one message. It stays valid, even across restarts, until the message is redelivered or
/// the cursor is moved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Receipt {
    pub(crate) subscription: u32,
    pub(crate) sequence: u64,
    pub(crate) delivery: u32,
    /// Of the subscription: raised by each seek, after which deliveries are counted anew.
    pub(crate) epoch: u32,
}

impl fmt::Display for Receipt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:x}-{:x}-{:x}", self.subscription, self.sequence, self.delivery)?;
        if self.epoch == 0 { Ok(()) } else { write!(out, "-{:x}", self.epoch) }
    }
}

impl FromStr for Receipt {
    type Err = QueueError;

    fn from_str(text: &str) -> Result<Receipt, QueueError> {
        let parse = || {
            let mut numbers = text.split('-');
            let subscription = u32::from_str_radix(numbers.next()?, 16).ok()?;
            let sequence = u64::from_str_radix(numbers.next()?, 16).ok()?;
            let delivery = u32::from_str_radix(numbers.next()?, 16).ok()?;
            let epoch = numbers.next().map_or(Some(0), |epoch| u32::from_str_radix(epoch, 16).ok())?;
            numbers.next().is_none().then_some(Receipt { subscription, sequence, delivery, epoch })
        };
        parse().ok_or_else(|| {
            let shown: String = text.chars().take(60).collect();
            QueueError::Invalid(format!("{shown:?} is not a receipt; a pull returns one with each message"))
        })
    }
}
