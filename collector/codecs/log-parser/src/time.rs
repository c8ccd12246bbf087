//! Times as loggers write them, and which of them are believed.
//!
//! Admission has judged a record by its observed time, or by its time of receipt. The line's time therefore counts only
//! if it is close to one of these. Otherwise the record keeps the time that was judged.

use crate::bounds::Bounds;
use crate::limits::{LINE_AGE_MAX, LINE_CLOCK_SKEW_MAX, LINE_ZONELESS_SKEW_MAX};
use basics::Timestamp;
use model::{Zone, json};

/// The times that a line may have.
#[derive(Debug, Clone, Copy, Default)]
pub struct Window {
    received: i64,
    oldest: i64,
    /// The observed time, else the time of receipt.
    evaluated: i64,
    /// Set before admission, when every time is believed. It is the zone of times that name none.
    zone: Option<Zone>,
}

impl Window {
    pub(crate) fn new(bounds: &Bounds, observed_unix_nano: u64) -> Window {
        let observed = i64::try_from(observed_unix_nano).ok().filter(|observed| *observed != 0);
        let evaluated = observed.unwrap_or(bounds.received.0);
        Window { received: bounds.received.0, oldest: bounds.oldest.0, evaluated, zone: None }
    }

    /// Every time since 1970, for a record that admission has yet to judge.
    pub fn any(zone: Zone) -> Window {
        Window { zone: Some(zone), ..Window::default() }
    }

    fn admit(self, time: Timestamp) -> Option<u64> {
        if self.zone.is_some() {
            return u64::try_from(time.0).ok();
        }
        let received = Timestamp(self.received);
        let evaluated = Timestamp(self.evaluated);
        let is_recent =
            (received.saturating_sub(LINE_AGE_MAX)..=received.saturating_add(LINE_CLOCK_SKEW_MAX)).contains(&time);
        let is_just_before = (evaluated.saturating_sub(LINE_CLOCK_SKEW_MAX)..=evaluated).contains(&time);
        if (is_recent || is_just_before) && time.0 >= self.oldest { u64::try_from(time.0).ok() } else { None }
    }

    /// A time without a zone is UTC only if it is too close to the judged time for any other zone.
    fn admit_zoneless(self, time: Timestamp) -> Option<u64> {
        if let Some(zone) = self.zone {
            return self.admit(zone.moment(time));
        }
        let is_close = u128::from(time.0.abs_diff(self.evaluated)) <= LINE_ZONELESS_SKEW_MAX.as_nanos();
        if is_close { self.admit(time) } else { None }
    }
}

/// Reads a date and time, or a number of seconds, milliseconds, microseconds or nanoseconds since 1970.
pub fn from_text(text: &str, window: Window) -> Option<u64> {
    match text.as_bytes() {
        [_, _, _, _, b'-' | b'/', _, _, b'-' | b'/', ..] => {
            // A date alone is not the time of a record.
            let (clock, rest) = text.split_at_checked(CLOCK_BYTES)?;
            match Timestamp::parse_rfc3339(text) {
                Some(time) => window.admit(time),
                None => from_parts(clock.as_bytes().try_into().ok()?, rest, window),
            }
        }
        [_, _, b'/', ..] => from_common_log_format(text, window),
        _ => window.admit(from_number(text)?),
    }
}

/// Reads whole seconds and nanoseconds, as Log4j and Google write them, or the time in an object of MongoDB or loguru.
pub(crate) fn from_object(object: &str, window: Window) -> Option<u64> {
    let mut seconds = None;
    let mut nanos = None;
    let mut whole = None;
    json::members(object, &mut |key, value| match key {
        "epochSecond" | "seconds" => seconds = value.parse::<i64>().ok(),
        "nanoOfSecond" | "nanos" => nanos = value.parse::<i64>().ok(),
        "$date" | "timestamp" => whole = Some(json::string(value).unwrap_or(value)),
        _ => {}
    });
    if let Some(text) = whole {
        return from_text(text, window);
    }
    window.admit(Timestamp(Timestamp::from_seconds(seconds?).0.checked_add(nanos.unwrap_or(0))?))
}

/// The length of `2026-12-25T10:30:00`.
const CLOCK_BYTES: usize = 19;

/// Reads what is nearly RFC 3339: `2026/12/25 10:30:00`, then maybe `,123`, then maybe `+0900`, ` +09:00` or ` UTC`.
fn from_parts(mut clock: [u8; CLOCK_BYTES], rest: &str, window: Window) -> Option<u64> {
    for byte in clock.iter_mut().filter(|byte| **byte == b'/') {
        *byte = b'-';
    }
    let mut text = [b'Z'; CLOCK_BYTES + 1];
    *text.first_chunk_mut()? = clock;
    let whole = Timestamp::parse_rfc3339(str::from_utf8(&text).ok()?)?;
    let rest = rest.strip_prefix(['.', ',']).unwrap_or(rest);
    let (fraction, zone) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
    let time = whole.0.checked_add(scaled_fraction(fraction, 9)?)?;
    // Go appends the name of the zone to its offset.
    let (sign, offset) = match zone.split_whitespace().next() {
        None => return window.admit_zoneless(Timestamp(time)),
        Some("Z" | "UTC" | "GMT") => return window.admit(Timestamp(time)),
        Some(offset) => offset.trim_start_matches("GMT").trim_start_matches("UTC").split_at_checked(1)?,
    };
    let (hours, minutes) = offset.split_at_checked(2)?;
    let minutes = minutes.strip_prefix(':').unwrap_or(minutes);
    let minutes = i64::from(hours.parse::<u8>().ok()?) * 60 + i64::from(minutes.parse::<u8>().unwrap_or(0));
    let east = match sign {
        "+" => minutes,
        "-" => -minutes,
        _ => return None,
    };
    window.admit(Timestamp(time.checked_sub(Timestamp::from_seconds(east * 60).0)?))
}

/// Reads `25/Dec/2026:10:30:00 +0900`.
fn from_common_log_format(text: &str, window: Window) -> Option<u64> {
    let (date, rest) = text.split_once(':')?;
    let (time, zone) = rest.split_at_checked(8)?;
    let [d0, d1, b'/', m0, m1, m2, b'/', y0, y1, y2, y3] = *date.as_bytes() else { return None };
    let month = parse_month(&[m0, m1, m2])?;
    let mut clock = [0; CLOCK_BYTES];
    *clock.first_chunk_mut()? = [y0, y1, y2, y3, b'-', b'0' + month / 10, b'0' + month % 10, b'-', d0, d1, b'T'];
    *clock.last_chunk_mut::<8>()? = time.as_bytes().try_into().ok()?;
    from_parts(clock, zone, window)
}

/// The number of a month, from `Jan` to `Dec`.
pub fn parse_month(name: &[u8]) -> Option<u8> {
    const MONTHS: [&[u8]; 12] =
        [b"Jan", b"Feb", b"Mar", b"Apr", b"May", b"Jun", b"Jul", b"Aug", b"Sep", b"Oct", b"Nov", b"Dec"];
    (1u8..).zip(MONTHS).find(|(_, known)| *known == name).map(|(month, _)| month)
}

/// Reads a time since 1970. The count of whole digits tells the unit, from the year 2001 to 2262.
pub fn from_number(text: &str) -> Option<Timestamp> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let whole_digits = whole.len().checked_add(exponent.parse().ok()?)?;
    if !matches!(whole_digits, 10 | 13 | 16 | 19) {
        return None;
    }
    // In every unit the first 19 digits are the nanoseconds.
    let rest = 19 - whole.len();
    let whole = whole.parse::<i64>().ok()?.checked_mul(10i64.checked_pow(u32::try_from(rest).ok()?)?)?;
    whole.checked_add(scaled_fraction(fraction, rest)?).map(Timestamp)
}

/// The first `digit_count` digits of a fraction, as a number.
pub(crate) fn scaled_fraction(fraction: &str, digit_count: usize) -> Option<i64> {
    let mut digits = fraction.bytes().chain(std::iter::repeat(b'0')).take(digit_count);
    digits.try_fold(0i64, |number, digit| digit.is_ascii_digit().then(|| number * 10 + i64::from(digit - b'0')))
}
