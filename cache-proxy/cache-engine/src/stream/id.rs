//! The ID of a stream's entry: a time in milliseconds and a sequence number.

use std::fmt;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Id {
    pub(crate) ms: u64,
    pub(crate) sequence: u64,
}

impl Id {
    pub(crate) const MIN: Id = Id { ms: 0, sequence: 0 };
    pub(crate) const MAX: Id = Id { ms: u64::MAX, sequence: u64::MAX };

    /// Parses `ms-sequence`, or `ms` alone, which then gets the sequence number `missing`.
    pub(crate) fn parse(text: &[u8], missing: u64) -> Option<Id> {
        const TEXT_BYTES_MAX: usize = 127;
        let text = str::from_utf8(text.get(..=TEXT_BYTES_MAX).is_none().then_some(text)?).ok()?;
        Some(match text.split_once('-') {
            Some((ms, sequence)) => Id { ms: ms.parse().ok()?, sequence: sequence.parse().ok()? },
            None => Id { ms: text.parse().ok()?, sequence: missing },
        })
    }

    pub(crate) fn next(self) -> Option<Id> {
        u128::from_be_bytes(self.to_bytes()).checked_add(1).map(|number| Id::from_bytes(number.to_be_bytes()))
    }

    pub(crate) fn previous(self) -> Option<Id> {
        u128::from_be_bytes(self.to_bytes()).checked_sub(1).map(|number| Id::from_bytes(number.to_be_bytes()))
    }

    /// Both numbers, big-endian.
    pub(crate) fn to_bytes(self) -> [u8; 16] {
        (u128::from(self.ms) << 64 | u128::from(self.sequence)).to_be_bytes()
    }

    pub(crate) fn from_bytes(bytes: [u8; 16]) -> Id {
        let number = u128::from_be_bytes(bytes);
        Id { ms: low_half(number >> 64), sequence: low_half(number) }
    }
}

/// Keeps the lower 64 bits.
fn low_half(number: u128) -> u64 {
    u64::try_from(number & u128::from(u64::MAX)).unwrap_or_default()
}

impl fmt::Display for Id {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}-{}", self.ms, self.sequence)
    }
}
