//! A column of texts: one buffer and where each text ends in it.

/// Concatenated texts. At most 4 GiB in all, which the request limits guarantee.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextColumn {
    text: String,
    ends: Vec<u32>,
}

impl TextColumn {
    /// A column with capacity for `rows` texts of `bytes` in all.
    pub fn with_capacity(rows: usize, bytes: usize) -> TextColumn {
        TextColumn { text: String::with_capacity(bytes), ends: Vec::with_capacity(rows) }
    }

    /// A column of the texts in one buffer, which end at these ascending bytes. Gives the parts back unless each text is UTF-8.
    pub fn from_utf8(bytes: Vec<u8>, ends: Vec<u32>) -> Result<TextColumn, (Vec<u8>, Vec<u32>)> {
        debug_assert!(ends.is_sorted() && ends.last().map_or(0, |end| *end as usize) == bytes.len());
        match String::from_utf8(bytes) {
            Ok(text) if ends.iter().all(|end| text.is_char_boundary(*end as usize)) => Ok(TextColumn { text, ends }),
            Ok(text) => Err((text.into_bytes(), ends)),
            Err(error) => Err((error.into_bytes(), ends)),
        }
    }

    /// Appends some texts of another column.
    pub fn extend_from(&mut self, other: &TextColumn, rows: std::ops::Range<usize>) {
        let start = other.start(rows.start);
        let before = self.text.len();
        self.text.push_str(&other.text[start..other.start(rows.end)]);
        self.ends.extend(
            other.ends[rows]
                .iter()
                .map(|end: &u32| u32::try_from(*end as usize - start + before).expect("a column stays under 4 GiB")),
        );
    }

    /// Appends a text.
    #[inline]
    pub fn push(&mut self, text: &str) {
        self.text.push_str(text);
        self.end_row();
    }

    /// Appends what `write` writes as one text.
    pub fn push_with(&mut self, write: impl FnOnce(&mut String)) {
        let before = self.text.len();
        write(&mut self.text);
        assert!(self.text.len() >= before, "a writer only appends");
        self.end_row();
    }

    /// The text of a row. Panics beyond the end.
    #[inline]
    pub fn get(&self, row: usize) -> &str {
        &self.text[self.start(row)..self.ends[row] as usize]
    }

    /// Number of texts.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// True without any text.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// All texts in order.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        (0..self.len()).map(|row| self.get(row))
    }

    /// All texts as one buffer, and the byte at which each ends.
    pub fn as_parts(&self) -> (&str, &[u32]) {
        (&self.text, &self.ends)
    }

    /// Gives up the buffer of all texts, and the byte at which each ends.
    pub fn into_parts(self) -> (String, Vec<u32>) {
        (self.text, self.ends)
    }

    /// Bytes of memory held.
    pub fn memory_bytes(&self) -> usize {
        self.text.capacity() + self.ends.capacity() * size_of::<u32>()
    }

    #[inline]
    fn start(&self, row: usize) -> usize {
        row.checked_sub(1).map_or(0, |before| self.ends[before] as usize)
    }

    #[inline]
    fn end_row(&mut self) {
        self.ends.push(u32::try_from(self.text.len()).expect("request limits keep a column under 4 GiB"));
    }
}

#[cfg(test)]
mod tests;
