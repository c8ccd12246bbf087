//! Amounts with a unit, as logs write them: durations (`12.5s`, `900ms`, `1h2m`) and sizes (`3MiB`, `300Mi`, `10 kB`).

use basics::quantity::{SCALE, scaled_bytes, scaled_nanos};

/// What an amount measures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AmountKind {
    /// Time; counted in nanoseconds.
    Duration,
    /// Data; counted in bytes.
    Size,
}

/// A duration or a size.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Amount {
    /// Which of the two it is.
    pub kind: AmountKind,
    /// How much: nanoseconds or bytes.
    pub quantity: f64,
}

impl Amount {
    /// A duration of this many nanoseconds.
    pub fn from_nanos(nanos: i64) -> Amount {
        #[expect(clippy::cast_precision_loss, reason = "exact up to 104 days")]
        let quantity = nanos as f64;
        Amount { kind: AmountKind::Duration, quantity }
    }

    /// Parses a text that is entirely an amount, in the grammar of [`basics::quantity`] with an optional minus sign.
    /// `None` for anything else, including plain numbers.
    pub fn parse(text: &str) -> Option<Amount> {
        // Most texts are not amounts, and their last character shows it.
        if !text.ends_with(['s', 'm', 'h', 'd', 'w', 'y', 'n', 'B', 'e', 'i']) {
            return None;
        }
        let (is_negative, unsigned) = match text.strip_prefix('-') {
            Some(unsigned) => (true, unsigned),
            None => (false, text),
        };
        if !unsigned.starts_with(|first: char| first.is_ascii_digit()) {
            return None;
        }
        let (kind, scaled) = match scaled_nanos(unsigned) {
            Ok(scaled) => (AmountKind::Duration, scaled),
            Err(_) => (AmountKind::Size, scaled_bytes(unsigned).ok()?),
        };
        #[expect(clippy::cast_precision_loss, reason = "exact up to 104 days and 9 PB, and rounded alike beyond")]
        let quantity = scaled as f64 / SCALE as f64;
        Some(Amount { kind, quantity: if is_negative { -quantity } else { quantity } })
    }
}

/// The shortest text that reads back as the amount: `12.5s`, `900ms`, `3MiB`.
impl std::fmt::Display for Amount {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let units: &[(&str, f64)] = match self.kind {
            AmountKind::Duration => &[("s", 1e9), ("ms", 1e6), ("µs", 1e3), ("ns", 1.0)],
            AmountKind::Size if self.quantity % 1024.0 == 0.0 => {
                &[("GiB", 1_073_741_824.0), ("MiB", 1_048_576.0), ("KiB", 1_024.0), ("B", 1.0)]
            }
            AmountKind::Size => &[("GB", 1e9), ("MB", 1e6), ("kB", 1e3), ("B", 1.0)],
        };
        let fitting = units.iter().find(|(_, unit)| self.quantity.abs() >= *unit);
        match (fitting, units.last()) {
            (Some((name, unit)), _) => write!(out, "{}{name}", self.quantity / unit),
            (None, Some((name, _))) => write!(out, "{}{name}", self.quantity),
            (None, None) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
