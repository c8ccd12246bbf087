//! Sizes in bytes, as people write them.

use std::fmt;
use std::str::FromStr;

use crate::quantity::{QuantityError, SCALE, scaled_bytes};

/// 1,024 bytes.
pub const KIB: u64 = 1024;
/// 1,048,576 bytes.
pub const MIB: u64 = 1024 * KIB;
/// 1,073,741,824 bytes.
pub const GIB: u64 = 1024 * MIB;

const PRINTED_UNITS: [(u64, &str); 4] = [(1024 * GIB, "TiB"), (GIB, "GiB"), (MIB, "MiB"), (KIB, "KiB")];

/// A number of bytes that reads and prints as `64MiB`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ByteSize(pub u64);

/// Why a text is not a size.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ByteSizeError {
    /// The text is not a number with a unit.
    #[error("expected a number with a unit, such as 64MiB")]
    Malformed,
    /// The unit is unknown.
    #[error("unknown unit {0:?}: expected B, KiB, MiB, GiB, TiB, kB, MB, GB or TB")]
    UnknownUnit(String),
    /// The size does not fit 64 bits.
    #[error("the size is larger than 16 EiB")]
    TooLarge,
}

impl ByteSize {
    /// Formats the size with at most one decimal, such as `11.6GiB`. `Display` is exact.
    pub fn rounded(self) -> String {
        let (unit, name) = PRINTED_UNITS.into_iter().find(|(unit, _)| self.0 >= *unit).unwrap_or((1, "B"));
        let number = format!("{:.1}", self.0 as f64 / unit as f64);
        format!("{}{name}", number.trim_end_matches(".0"))
    }
}

impl FromStr for ByteSize {
    type Err = ByteSizeError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let bytes = match scaled_bytes(text) {
            Ok(scaled) => u64::try_from(scaled.div_ceil(SCALE)).ok(),
            // A whole number without a unit counts bytes.
            Err(QuantityError::NoUnit) if !text.contains('.') => text.parse().ok(),
            Err(QuantityError::NoUnit | QuantityError::Malformed) => return Err(ByteSizeError::Malformed),
            Err(QuantityError::UnknownUnit(unit)) => return Err(ByteSizeError::UnknownUnit(unit.to_owned())),
            Err(QuantityError::TooLarge) => None,
        };
        bytes.map(ByteSize).ok_or(ByteSizeError::TooLarge)
    }
}

impl fmt::Display for ByteSize {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (unit, name) in PRINTED_UNITS {
            if self.0 >= unit && self.0.is_multiple_of(unit) {
                return write!(out, "{}{name}", self.0 / unit);
            }
        }
        write!(out, "{}B", self.0)
    }
}

#[cfg(test)]
mod tests;
