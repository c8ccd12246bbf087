//! The work of a query: what was read, and what was pruned and why.

/// The work of a query.
///
/// Data in memory is always read; data in parts is pruned when its times, its sequences or its index show that nothing
/// in it can match.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Work {
    /// Batches in memory.
    pub batches: u64,
    /// Parts of the tenant.
    pub parts: u64,
    /// Parts pruned by their times or sequences.
    pub parts_outside: u64,
    /// Row groups of the other parts.
    pub groups: u64,
    /// Row groups pruned by their times or sequences.
    pub groups_outside: u64,
    /// Row groups pruned by the words, letters, streams and field names in their index.
    pub groups_without_words: u64,
    /// Row groups answered from rollups or summaries, without reading a record.
    pub groups_counted: u64,
    /// Row groups that were opened. Any that no counter includes were never reached: the result was full before their
    /// turn.
    pub groups_opened: u64,
    /// Opened row groups whose message texts were read. In the others shapes, or columns beside the text, decided.
    pub groups_with_texts: u64,
    /// Bytes read from indexes of parts. What earlier queries left in the cache is not read again.
    pub index_bytes_read: u64,
    /// Bytes read from records of parts, compressed as on the disk.
    pub record_bytes_read: u64,
}

impl Work {
    /// Adds the bytes that an earlier scan of the same sources has read. The sources count once.
    #[must_use]
    pub(crate) fn after(self, earlier: Work) -> Work {
        let Work { index_bytes_read, record_bytes_read, .. } = self.and(earlier);
        Work { index_bytes_read, record_bytes_read, ..self }
    }

    /// Adds the work of another scan.
    #[must_use]
    pub fn and(self, other: Work) -> Work {
        Work {
            batches: self.batches + other.batches,
            parts: self.parts + other.parts,
            parts_outside: self.parts_outside + other.parts_outside,
            groups: self.groups + other.groups,
            groups_outside: self.groups_outside + other.groups_outside,
            groups_without_words: self.groups_without_words + other.groups_without_words,
            groups_counted: self.groups_counted + other.groups_counted,
            groups_opened: self.groups_opened + other.groups_opened,
            groups_with_texts: self.groups_with_texts + other.groups_with_texts,
            index_bytes_read: self.index_bytes_read + other.index_bytes_read,
            record_bytes_read: self.record_bytes_read + other.record_bytes_read,
        }
    }
}
