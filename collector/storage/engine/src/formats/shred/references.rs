//! Replaces a record's own time and ids in a string by a reference, and back.
//!
//! They are the least compressible bytes of most lines, and the record has them in columns already.

use basics::Timestamp;

const DAY_NANOS: i64 = 86_400_000_000_000;
const DATE_BYTES: usize = "2026-12-27".len();
const SECONDS_BYTES: usize = "2026-12-27T20:01:02".len();
const TIME_REFERENCES: [&str; 10] = ["\\0", "\\1", "\\2", "\\3", "\\4", "\\5", "\\6", "\\7", "\\8", "\\9"];
/// The references to ids, each with the bytes of its id.
const ID_REFERENCES: [(&str, usize); 2] = [("\\T", 16), ("\\S", 8)];

/// True for a stored string that begins with a reference.
pub(crate) fn is_reference(stored: &str) -> bool {
    matches!(stored.as_bytes(), [b'\\', b'T' | b'S' | b'0'..=b'9', ..])
}

/// True for a reference to the time that is followed by nothing, or by the zone of UTC.
pub(crate) fn is_time_reference(stored: &str) -> bool {
    let [b'\\', b'0'..=b'9', zone @ ..] = stored.as_bytes() else { return false };
    matches!(zone, b"" | b"Z" | b"+00:00" | b"+0000")
}

/// The columns that references stand for. Each is loaded when it is first needed.
pub(crate) struct ReferencedColumns<'a> {
    load_times: &'a dyn Fn() -> &'a [i64],
    /// The concatenated ids of this width; empty if there is no such column.
    load_ids: &'a dyn Fn(usize) -> &'a [u8],
    times: Option<&'a [i64]>,
    /// In the order of [`ID_REFERENCES`].
    ids: [Option<&'a [u8]>; 2],
    /// The day of `time`.
    day: Option<i64>,
    time: [u8; 29],
    id: [u8; 32],
}

impl<'a> ReferencedColumns<'a> {
    pub(crate) fn new(
        load_times: &'a dyn Fn() -> &'a [i64],
        load_ids: &'a dyn Fn(usize) -> &'a [u8],
    ) -> ReferencedColumns<'a> {
        ReferencedColumns {
            load_times,
            load_ids,
            times: None,
            ids: [None; 2],
            day: None,
            time: *b"0000-00-00T00:00:00.000000000",
            id: [0; _],
        }
    }

    /// The reference that a record's string can begin with, and the rest of the string.
    #[inline]
    pub(super) fn shorten<'t>(&mut self, row: usize, text: &'t str) -> Option<(&'static str, &'t str)> {
        // A time must equal the record's up to the second. The reference also covers the digits of the fraction that
        // match. The rest, such as the zone, stays text, so the string comes back exactly.
        if text.len() >= SECONDS_BYTES && text.as_bytes()[DATE_BYTES] == b'T' {
            let same = self.time(row).iter().zip(text.bytes()).take_while(|(byte, other)| **byte == *other).count();
            let digits = same.checked_sub(SECONDS_BYTES)?.saturating_sub(1);
            return Some((TIME_REFERENCES[digits], &text[time_bytes(digits)..]));
        }
        // An id is replaced only when it is the whole string and in lower case, as `expand` writes it.
        let index = ID_REFERENCES.iter().position(|(_, width)| text.len() == 2 * width)?;
        (self.id(index, row)? == text.as_bytes()).then_some((ID_REFERENCES[index].0, ""))
    }

    /// Appends a stored string as its line has it.
    pub(crate) fn expand(&mut self, row: usize, stored: &str, out: &mut Vec<u8>) {
        let (meant, rest) = match stored.as_bytes() {
            [b'\\', digits @ b'0'..=b'9', rest @ ..] => (&self.time(row)[..time_bytes((digits - b'0').into())], rest),
            all => match ID_REFERENCES.iter().position(|(reference, _)| stored.starts_with(reference)) {
                Some(index) => (self.id(index, row).unwrap_or_default(), &all[ID_REFERENCES[index].0.len()..]),
                None => (all, &[][..]),
            },
        };
        out.extend_from_slice(meant);
        out.extend_from_slice(rest);
    }

    fn id(&mut self, index: usize, row: usize) -> Option<&[u8]> {
        let (_, width) = ID_REFERENCES[index];
        let ids = self.ids[index].get_or_insert_with(|| (self.load_ids)(width));
        let digits = &mut self.id[..2 * width];
        hex::encode_to_slice(ids.get(row * width..(row + 1) * width)?, digits).ok()?;
        Some(digits)
    }

    fn time(&mut self, row: usize) -> &[u8] {
        let nanos = self.times.get_or_insert_with(self.load_times)[row];
        let day = nanos.div_euclid(DAY_NANOS);
        // The date is formatted only when the day changes, since this runs for every record.
        if self.day.replace(day) != Some(day) {
            self.time[..DATE_BYTES].copy_from_slice(&Timestamp(nanos).to_string().as_bytes()[..DATE_BYTES]);
        }
        let nanos = nanos.rem_euclid(DAY_NANOS).unsigned_abs();
        let seconds = nanos / 1_000_000_000;
        put_digits(seconds / 3_600, &mut self.time[11..13]);
        put_digits(seconds / 60 % 60, &mut self.time[14..16]);
        put_digits(seconds % 60, &mut self.time[17..19]);
        put_digits(nanos, &mut self.time[20..]);
        &self.time
    }
}

/// The length of a time whose fraction has this many digits.
fn time_bytes(digits: usize) -> usize {
    SECONDS_BYTES + digits + usize::from(digits > 0)
}

/// Fills `out` with the last digits of a number.
#[inline]
fn put_digits(mut number: u64, out: &mut [u8]) {
    for digit in out.iter_mut().rev() {
        *digit = b'0' + (number % 10) as u8;
        number /= 10;
    }
}
