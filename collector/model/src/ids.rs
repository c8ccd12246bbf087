//! Ids, shown as lower-case hex. Those of traces and spans are never all zero (W3C Trace Context).

use std::fmt;
use std::str::FromStr;

/// A trace's id: 16 bytes, not all zero.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TraceId([u8; 16]);

/// A span's id: 8 bytes, not all zero.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SpanId([u8; 8]);

/// The id of a collector: a random number that its data directory keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct CollectorId(pub u32);

impl fmt::Display for CollectorId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:08x}", self.0)
    }
}

/// Why a text is not an id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum IdError {
    /// Not the right number of hex digits.
    #[error("a trace id must have 32 hexadecimal digits, and a span id 16")]
    Length,
    /// Something other than `0-9 a-f A-F`.
    #[error("an id must contain only hexadecimal digits")]
    Digit,
    /// All zero, which means "no id".
    #[error("an id must not be all zeroes")]
    Zero,
}

macro_rules! id {
    ($name:ident, $bytes:literal) => {
        impl $name {
            /// The id of these bytes; `None` when all are zero, which means "no id".
            pub fn new(bytes: [u8; $bytes]) -> Option<$name> {
                bytes.iter().any(|byte| *byte != 0).then_some($name(bytes))
            }

            /// The bytes.
            pub fn bytes(&self) -> &[u8; $bytes] {
                &self.0
            }
        }

        impl FromStr for $name {
            type Err = IdError;

            fn from_str(text: &str) -> Result<$name, IdError> {
                let digits = text.as_bytes();
                if digits.len() != $bytes * 2 {
                    return Err(IdError::Length);
                }
                let mut bytes = [0; $bytes];
                // Without a branch for each digit: ids are random, and log lines have them by the million.
                let mut seen = 0;
                for (byte, pair) in bytes.iter_mut().zip(digits.chunks_exact(2)) {
                    let high = NIBBLES[usize::from(pair[0])];
                    let low = NIBBLES[usize::from(pair[1])];
                    *byte = high << 4 | low;
                    seen |= high | low;
                }
                if seen == NO_DIGIT {
                    return Err(IdError::Digit);
                }
                $name::new(bytes).ok_or(IdError::Zero)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                for byte in self.0.iter() {
                    write!(out, "{byte:02x}")?;
                }
                Ok(())
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, out)
            }
        }
    };
}

id!(TraceId, 16);
id!(SpanId, 8);

const NO_DIGIT: u8 = 0xff;

/// The value of each byte as a hexadecimal digit.
const NIBBLES: [u8; 256] = {
    let mut nibbles = [NO_DIGIT; 256];
    let mut value = 0;
    while value < 16 {
        nibbles[b"0123456789abcdef"[value as usize] as usize] = value;
        nibbles[b"0123456789ABCDEF"[value as usize] as usize] = value;
        value += 1;
    }
    nibbles
};

#[cfg(test)]
mod tests;
