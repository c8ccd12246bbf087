//! Amounts with a unit, as logs write them: durations (`12.5s`, `900ms`, `1h2m`) and sizes (`3MiB`, `300Mi`, `10 kB`).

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

/// A unit, and its value in millionths of the kind's base unit.
type Unit = (&'static str, i128);

/// Longest first where one begins like another.
const DURATIONS: [Unit; 10] = [
    ("ns", MILLION),
    ("us", MILLION * 1_000),
    ("µs", MILLION * 1_000),
    ("μs", MILLION * 1_000),
    ("ms", MILLION * 1_000_000),
    ("s", MILLION * 1_000_000_000),
    ("m", MILLION * 60_000_000_000),
    ("h", MILLION * 3_600_000_000_000),
    ("d", MILLION * 86_400_000_000_000),
    ("w", MILLION * 604_800_000_000_000),
];
const SIZES: [Unit; 20] = [
    ("KiB", MILLION << 10),
    ("MiB", MILLION << 20),
    ("GiB", MILLION << 30),
    ("TiB", MILLION << 40),
    ("PiB", MILLION << 50),
    // As Kubernetes writes them; listed after the longer units that begin with them.
    ("Ki", MILLION << 10),
    ("Mi", MILLION << 20),
    ("Gi", MILLION << 30),
    ("Ti", MILLION << 40),
    ("Pi", MILLION << 50),
    ("kB", MILLION * 1_000),
    ("KB", MILLION * 1_000),
    ("MB", MILLION * 1_000_000),
    ("GB", MILLION * 1_000_000_000),
    ("TB", MILLION * 1_000_000_000_000),
    ("PB", MILLION * 1_000_000_000_000_000),
    ("bytes", MILLION),
    ("byte", MILLION),
    ("kiB", MILLION << 10),
    ("B", MILLION),
];
const MILLION: i128 = 1_000_000;
/// Most digits that are read before and after the point; no real amount has more.
const DIGITS_MAX: usize = 18;

impl Amount {
    /// A duration of this many nanoseconds.
    pub fn of_nanos(nanos: i64) -> Amount {
        #[expect(clippy::cast_precision_loss, reason = "exact up to 104 days")]
        let quantity = nanos as f64;
        Amount { kind: AmountKind::Duration, quantity }
    }

    /// Parses a text that is entirely an amount; one space may precede the unit. Durations may have several units in a
    /// row, as Go writes them. `None` for anything else, including plain numbers.
    pub fn parse(text: &str) -> Option<Amount> {
        // Most texts are not amounts, and their last character shows it.
        if !text.ends_with(['s', 'm', 'h', 'd', 'w', 'B', 'e', 'i']) {
            return None;
        }
        let (is_negative, unsigned) = match text.strip_prefix('-') {
            Some(unsigned) => (true, unsigned),
            None => (false, text),
        };
        let (kind, millionths) = match duration(unsigned) {
            Some(millionths) => (AmountKind::Duration, millionths),
            None => (AmountKind::Size, part(unsigned, &SIZES).filter(|(_, rest)| rest.is_empty())?.0),
        };
        #[expect(clippy::cast_precision_loss, reason = "exact up to 104 days and 9 PB, and rounded alike beyond")]
        let quantity = millionths as f64 / MILLION as f64;
        Some(Amount { kind, quantity: if is_negative { -quantity } else { quantity } })
    }
}

fn duration(text: &str) -> Option<i128> {
    let (mut total, mut rest) = part(text, &DURATIONS)?;
    while !rest.is_empty() {
        let (more, behind) = part(rest, &DURATIONS)?;
        total = total.checked_add(more)?;
        rest = behind;
    }
    Some(total)
}

/// A number with its unit, and the rest of the text.
fn part<'t>(text: &'t str, units: &[Unit]) -> Option<(i128, &'t str)> {
    let (whole, rest) = digits(text)?;
    let (fraction, rest) = match rest.strip_prefix('.') {
        Some(rest) => digits(rest)?,
        None => ("", rest),
    };
    let rest = rest.strip_prefix(' ').unwrap_or(rest);
    let (name, unit) = units.iter().find(|(name, _)| rest.starts_with(name))?;
    let number: i128 = format!("{whole}{fraction}").parse().ok()?;
    let scale = 10i128.pow(u32::try_from(fraction.len()).ok()?);
    Some((number.checked_mul(*unit)? / scale, rest.get(name.len()..)?))
}

fn digits(text: &str) -> Option<(&str, &str)> {
    let length = text.bytes().take_while(u8::is_ascii_digit).count();
    (1..=DIGITS_MAX).contains(&length).then(|| text.split_at(length))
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
