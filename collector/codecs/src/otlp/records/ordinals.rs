//! Counts the records of a request while it is decoded, and knows which are left out.

/// Tracks a decoder's current ordinal against those that validation rejected.
pub(super) struct Ordinals<'a> {
    /// The ordinal of the next record.
    next: u32,
    /// Still to be left out, ascending.
    rejected: &'a [u32],
}

impl<'a> Ordinals<'a> {
    pub(super) fn new(rejected: &'a [u32]) -> Ordinals<'a> {
        Ordinals { next: 0, rejected }
    }

    /// Counts the next record; tells whether it is to be left out.
    pub(super) fn is_next_rejected(&mut self) -> bool {
        let ordinal = self.next;
        self.next += 1;
        match self.rejected.split_first() {
            Some((first, rest)) if *first == ordinal => {
                self.rejected = rest;
                true
            }
            _ => false,
        }
    }
}
