//! What all values of one variable of a shape have in common: how they begin and end, and which characters occur
//! between.
//!
//! `27121ms`, `426ms` and `9ms` begin with nothing, end in `ms`, and hold digits between. For many shapes this proves,
//! without any text, that a needle cannot occur in their variables, or that an expression matches whatever they are.
//!
//! Always true: a form covers each value that it was made of, joined or widened with; it may cover others.

/// A set of characters. Each digit, each ASCII letter regardless of case, and each punctuation mark that variables hold
/// has its own bit; all other ASCII characters share one bit, and so do all beyond ASCII.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct CharacterSet(u64);

/// The bit of the first letter.
const LETTERS: u8 = 10;
/// Some letter is a capital.
const CAPITALS: u64 = 1 << 36;
const UNDERSCORE: u64 = 1 << 37;
const HYPHEN: u64 = 1 << 38;
const OTHER: u64 = 1 << 39;
const BEYOND_ASCII: u64 = 1 << 40;
const ALL: u64 = (1 << 41) - 1;

/// The bit of each byte, capitals as letters.
const BITS: [u64; 256] = {
    let mut bits = [OTHER; 256];
    let mut byte: u8 = 0;
    loop {
        bits[byte as usize] = match byte {
            b'0'..=b'9' => 1 << (byte - b'0'),
            b'a'..=b'z' => 1 << (byte - b'a' + LETTERS),
            b'A'..=b'Z' => (1 << (byte - b'A' + LETTERS)) | CAPITALS,
            b'_' => UNDERSCORE,
            b'-' => HYPHEN,
            0x80.. => BEYOND_ASCII,
            _ => OTHER,
        };
        if byte == u8::MAX {
            break;
        }
        byte += 1;
    }
    bits
};

impl CharacterSet {
    /// The characters of some bytes of UTF-8.
    #[inline]
    pub fn from_bytes(bytes: &[u8]) -> CharacterSet {
        CharacterSet(bytes.iter().fold(0, |set, byte| set | BITS[usize::from(*byte)]))
    }

    /// Every character.
    pub const fn all() -> CharacterSet {
        CharacterSet(ALL)
    }

    /// Its stored form.
    pub fn bits(self) -> u64 {
        self.0
    }

    /// The set that was stored; `None` when there are undefined bits.
    pub fn from_bits(bits: u64) -> Option<CharacterSet> {
        (bits & !ALL == 0).then_some(CharacterSet(bits))
    }

    /// True when nothing is in it.
    pub fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// The characters of both.
    pub fn or(self, other: CharacterSet) -> CharacterSet {
        CharacterSet(self.0 | other.0)
    }

    /// True when a character is in both.
    pub fn meets(self, other: CharacterSet) -> bool {
        self.0 & other.0 != 0
    }

    /// True when all of the other set's characters are in it.
    pub fn holds(self, other: CharacterSet) -> bool {
        other.0 & !self.0 == 0
    }

    /// True when a text of these characters may be folded to one that holds those of `folded`. A character beyond ASCII
    /// may become anything, and with a backslash it may be written as an escape.
    pub fn may_fold_to(self, folded: CharacterSet) -> bool {
        let escaped = if self.0 & OTHER != 0 { BEYOND_ASCII } else { 0 };
        self.0 & BEYOND_ASCII != 0 || folded.0 & !(self.0 | escaped) == 0
    }

    /// True when the byte may be part of a character of the set.
    pub fn has_byte(self, byte: u8) -> bool {
        BITS[usize::from(byte)] & !self.0 == 0
    }
}

/// The longest known prefix, and the longest known suffix.
pub(crate) const KNOWN_BYTES_MAX: usize = 8;
/// A longer minimum between them is capped at this.
const SHORTEST_MAX: usize = u8::MAX as usize;

/// The form of all values of a variable: `head`, then at least `shortest` bytes of characters of `between`, then `tail`.
/// When `between` is empty, it is one value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VariableForm {
    between: CharacterSet,
    shortest: u8,
    head_bytes: u8,
    tail_bytes: u8,
    /// The head in the first half, the tail in the second.
    known: [u8; 2 * KNOWN_BYTES_MAX],
}

impl VariableForm {
    /// The form that covers every text, including the empty one.
    pub const ANY: VariableForm = VariableForm {
        between: CharacterSet::all(),
        shortest: 0,
        head_bytes: 0,
        tail_bytes: 0,
        known: [0; 2 * KNOWN_BYTES_MAX],
    };

    /// The form of one value.
    pub fn from_value(value: &str) -> VariableForm {
        let bytes = value.as_bytes();
        let (head, rest) = bytes.split_at(bytes.len().min(KNOWN_BYTES_MAX));
        let (between, tail) = rest.split_at(rest.len().saturating_sub(KNOWN_BYTES_MAX));
        VariableForm::new(head, CharacterSet::from_bytes(between), between.len(), tail)
    }

    /// Both ends are short enough.
    pub(crate) fn new(head: &[u8], between: CharacterSet, shortest: usize, tail: &[u8]) -> VariableForm {
        let mut known = [0; 2 * KNOWN_BYTES_MAX];
        known[..head.len()].copy_from_slice(head);
        known[KNOWN_BYTES_MAX..KNOWN_BYTES_MAX + tail.len()].copy_from_slice(tail);
        VariableForm {
            between,
            shortest: capped_length(shortest),
            head_bytes: capped_length(head.len()),
            tail_bytes: capped_length(tail.len()),
            known,
        }
    }

    /// How all values begin.
    pub fn head(&self) -> &[u8] {
        &self.known[..usize::from(self.head_bytes)]
    }

    /// How all values end. It does not overlap the head.
    pub fn tail(&self) -> &[u8] {
        &self.known[KNOWN_BYTES_MAX..][..usize::from(self.tail_bytes)]
    }

    /// The characters between both.
    pub fn between(&self) -> CharacterSet {
        self.between
    }

    /// Fewest bytes between both.
    pub fn shortest(&self) -> usize {
        usize::from(self.shortest)
    }

    /// All characters that a value may hold.
    pub fn characters(&self) -> CharacterSet {
        self.between.or(CharacterSet::from_bytes(self.head())).or(CharacterSet::from_bytes(self.tail()))
    }

    /// Widens the form to cover a value.
    pub fn widen(&mut self, value: &str) {
        if !self.covers(value.as_bytes()) {
            *self = self.joined(&VariableForm::from_value(value));
        }
    }

    /// True when the value is of this form.
    pub fn covers(&self, value: &[u8]) -> bool {
        let head = self.head();
        let tail = self.tail();
        let between = value.strip_prefix(head).and_then(|rest| rest.strip_suffix(tail));
        between.is_some_and(|between| {
            between.len() >= self.shortest() && self.between.holds(CharacterSet::from_bytes(between))
        })
    }

    /// Like [`VariableForm::covers`] without a branch, for one to eight ASCII letters and digits as a little-endian number.
    #[inline]
    pub(crate) fn covers_short(&self, value: u64, length: usize) -> bool {
        let known = self.known.as_chunks::<KNOWN_BYTES_MAX>().0;
        let head_bits = 8 * u32::from(self.head_bytes);
        let tail_at = length.saturating_sub(usize::from(self.tail_bytes));
        let tail_at = 8 * u32::try_from(tail_at).unwrap_or(u32::MAX / 8);
        let behind_head = u64::MAX.unbounded_shl(head_bits);
        let tail = u64::MAX.unbounded_shl(tail_at);
        // The bytes that are masked out count as `OTHER`, which no letter or digit is.
        let between = CharacterSet::from_bytes(&(value & behind_head & !tail).to_le_bytes());
        (usize::from(self.head_bytes) + self.shortest() + usize::from(self.tail_bytes) <= length)
            & (value & !behind_head == u64::from_le_bytes(known[0]))
            & (value.unbounded_shr(tail_at) == u64::from_le_bytes(known[1]))
            & self.between.holds(CharacterSet(between.0 & !OTHER))
    }

    /// The form of the values of both.
    pub fn joined(&self, other: &VariableForm) -> VariableForm {
        let left = self.beginning();
        let right = other.beginning();
        let head = common(left.bytes().iter().zip(right.bytes()));
        let left_end = self.end_behind(head);
        let right_end = other.end_behind(head);
        let tail = common(left_end.bytes().iter().rev().zip(right_end.bytes().iter().rev()));
        let (left_set, left_bytes) = self.between_known(head, tail);
        let (right_set, right_bytes) = other.between_known(head, tail);
        let between = left_set.or(right_set);
        let end = left_end.bytes();
        VariableForm::new(&left.bytes()[..head], between, left_bytes.min(right_bytes), &end[end.len() - tail..])
    }

    /// The known prefix of all values; for a single value, all of it.
    fn beginning(&self) -> KnownBytes {
        let tail = if self.between.is_empty() { self.tail() } else { &[] };
        KnownBytes::new(self.head(), tail)
    }

    /// The known suffix of all values, without their first `head` bytes.
    fn end_behind(&self, head: usize) -> KnownBytes {
        if self.between.is_empty() {
            KnownBytes::new(&self.beginning().bytes()[head..], &[])
        } else {
            KnownBytes::new(self.tail(), &[])
        }
    }

    /// The characters between the first `head` and the last `tail` bytes, and their minimum length in bytes.
    fn between_known(&self, head: usize, tail: usize) -> (CharacterSet, usize) {
        let begin = self.beginning();
        let begin = if self.between.is_empty() { &[] } else { &begin.bytes()[head..] };
        let end = self.end_behind(head);
        let end = &end.bytes()[..end.bytes().len() - tail];
        let set = self.between.or(CharacterSet::from_bytes(begin)).or(CharacterSet::from_bytes(end));
        (set, begin.len() + self.shortest() + end.len())
    }
}

/// Converts a length to a byte, capped at [`SHORTEST_MAX`].
fn capped_length(length: usize) -> u8 {
    u8::try_from(length.min(SHORTEST_MAX)).unwrap_or(u8::MAX)
}

/// Bytes that are known, on the stack.
struct KnownBytes {
    bytes: [u8; 2 * KNOWN_BYTES_MAX],
    length: usize,
}

impl KnownBytes {
    /// Concatenates two pieces.
    fn new(first: &[u8], second: &[u8]) -> KnownBytes {
        let mut bytes = [0; 2 * KNOWN_BYTES_MAX];
        let length = first.len() + second.len();
        bytes[..first.len()].copy_from_slice(first);
        bytes[first.len()..length].copy_from_slice(second);
        KnownBytes { bytes, length }
    }

    fn bytes(&self) -> &[u8] {
        &self.bytes[..self.length]
    }
}

fn common<'a>(pairs: impl Iterator<Item = (&'a u8, &'a u8)>) -> usize {
    pairs.take(KNOWN_BYTES_MAX).take_while(|(left, right)| left == right).count()
}

#[cfg(test)]
mod tests;
