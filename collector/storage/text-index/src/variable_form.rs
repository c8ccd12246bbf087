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
        if self == other {
            return *self;
        }
        let left = self.beginning();
        let right = other.beginning();
        let head = left.common_prefix(right);
        let left_end = self.end_behind(left, head);
        let right_end = other.end_behind(right, head);
        let tail = left_end.common_suffix(right_end);
        let (left_set, left_bytes) = self.between_known(left.after(head), left_end.before_last(tail));
        let (right_set, right_bytes) = other.between_known(right.after(head), right_end.before_last(tail));
        let known = left.first(head).number | left_end.after(left_end.length - tail).number << (8 * KNOWN_BYTES_MAX);
        VariableForm {
            between: left_set.or(right_set),
            shortest: capped_length(left_bytes.min(right_bytes)),
            head_bytes: capped_length(head),
            tail_bytes: capped_length(tail),
            known: known.to_le_bytes(),
        }
    }

    /// The known prefix of all values; for a single value, all of it.
    fn beginning(&self) -> KnownBytes {
        let head = self.known_bytes().first(usize::from(self.head_bytes));
        if self.between.is_empty() { head.followed_by(self.known_tail()) } else { head }
    }

    /// The known suffix of all values, without the first `head` bytes of their `beginning`.
    fn end_behind(&self, beginning: KnownBytes, head: usize) -> KnownBytes {
        if self.between.is_empty() { beginning.after(head) } else { self.known_tail() }
    }

    /// The characters between a shorter head and tail, and their minimum length in bytes, given what those leave of both ends.
    fn between_known(&self, begin: KnownBytes, end: KnownBytes) -> (CharacterSet, usize) {
        // Both ends of a single value are the same bytes.
        let begin = if self.between.is_empty() { begin.first(0) } else { begin };
        (self.between.or(begin.characters()).or(end.characters()), begin.length + self.shortest() + end.length)
    }

    fn known_tail(&self) -> KnownBytes {
        self.known_bytes().after(KNOWN_BYTES_MAX).first(usize::from(self.tail_bytes))
    }

    fn known_bytes(&self) -> KnownBytes {
        KnownBytes { number: u128::from_le_bytes(self.known), length: self.known.len() }
    }
}

/// Converts a length to a byte, capped at [`SHORTEST_MAX`].
fn capped_length(length: usize) -> u8 {
    u8::try_from(length.min(SHORTEST_MAX)).unwrap_or(u8::MAX)
}

/// Up to 16 bytes as a little-endian number. Each row group joins its forms anew, and copies of unknown length would take most of that time.
#[derive(Clone, Copy)]
struct KnownBytes {
    /// Zero behind `length`.
    number: u128,
    length: usize,
}

impl KnownBytes {
    fn first(self, length: usize) -> KnownBytes {
        KnownBytes { number: self.number & !u128::MAX.unbounded_shl(bits(length)), length }
    }

    fn after(self, length: usize) -> KnownBytes {
        KnownBytes { number: self.number.unbounded_shr(bits(length)), length: self.length - length }
    }

    fn before_last(self, length: usize) -> KnownBytes {
        self.first(self.length - length)
    }

    fn followed_by(self, next: KnownBytes) -> KnownBytes {
        let number = self.number | next.number.unbounded_shl(bits(self.length));
        KnownBytes { number, length: self.length + next.length }
    }

    /// How many bytes both begin with, up to [`KNOWN_BYTES_MAX`].
    fn common_prefix(self, other: KnownBytes) -> usize {
        let equal_bytes = (self.number ^ other.number).trailing_zeros() as usize / 8;
        equal_bytes.min(self.length).min(other.length).min(KNOWN_BYTES_MAX)
    }

    /// How many bytes both end with, up to [`KNOWN_BYTES_MAX`].
    fn common_suffix(self, other: KnownBytes) -> usize {
        let equal_bytes = (self.right_aligned() ^ other.right_aligned()).leading_zeros() as usize / 8;
        equal_bytes.min(self.length).min(other.length).min(KNOWN_BYTES_MAX)
    }

    fn right_aligned(self) -> u128 {
        self.number.unbounded_shl(u128::BITS - bits(self.length))
    }

    fn characters(self) -> CharacterSet {
        CharacterSet::from_bytes(&self.number.to_le_bytes()[..self.length])
    }
}

fn bits(bytes: usize) -> u32 {
    8 * u32::from(capped_length(bytes))
}

#[cfg(test)]
mod tests;
