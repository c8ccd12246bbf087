//! Shapes' texts in memory, by number.

use memchr::memchr_iter;

/// Follows each text. No shape holds a digit, and a terminator compresses better than a length.
pub(super) const END: u8 = b'0';

/// Concatenated texts, each followed by [`END`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShapeList {
    texts: String,
    /// Where each ends.
    ends: Vec<usize>,
}

impl ShapeList {
    pub(super) fn with_capacity(bytes: usize) -> ShapeList {
        ShapeList { texts: String::with_capacity(bytes), ends: Vec::new() }
    }

    pub(super) fn push(&mut self, text: &str) {
        self.texts.push_str(text);
        self.ends.push(self.texts.len());
        self.texts.push(char::from(END));
    }

    /// The texts of an unpacked block. `None` when it is not one.
    pub(super) fn from_block(plain: Vec<u8>, entries: usize) -> Option<ShapeList> {
        let ends: Vec<usize> = memchr_iter(END, &plain).collect();
        let is_whole = ends.len() == entries && plain.last() == Some(&END);
        is_whole.then_some(ShapeList { texts: String::from_utf8(plain).ok()?, ends })
    }

    /// How many texts there are.
    pub fn count(&self) -> usize {
        self.ends.len()
    }

    /// The text of a number.
    pub fn get(&self, number: usize) -> Option<&str> {
        let end = *self.ends.get(number)?;
        let start = number.checked_sub(1).map_or(0, |before| self.ends[before] + 1);
        Some(&self.texts[start..end])
    }

    /// All texts in their order.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        let mut start = 0;
        self.ends.iter().map(move |end| {
            let text = &self.texts[start..*end];
            start = *end + 1;
            text
        })
    }

    /// Memory that the list holds.
    pub fn memory_bytes(&self) -> usize {
        self.texts.capacity() + self.ends.capacity() * size_of::<usize>()
    }
}
