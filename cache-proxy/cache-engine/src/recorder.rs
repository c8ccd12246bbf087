//! How a collection tells the journal what changes inside it.
//!
//! To take part, a collection
//! - has a [`Recorder`] field, which is on only while `Database::edit` runs for a key that is recorded;
//! - describes every mutation to it as bytes: the change ([`Recorder::redo`]) and its inverse ([`Recorder::undo`]);
//! - implements [`RecordedCollection`], whose `apply` reads those bytes. Undo and restart both go through it.

/// A collection whose changes are recorded.
pub(crate) trait RecordedCollection {
    fn recorder(&mut self) -> &mut Recorder;

    /// Applies the change at the front of `changes`, and advances past it. `None` if the bytes are no change.
    ///
    /// A change may meet a value that lacks elements: one that [`RecordedCollection::copy_piece`] has not completed, or one whose
    /// earlier changes were lost to damage. It then does what it can.
    fn apply(&mut self, changes: &mut &[u8]) -> Option<()>;

    /// Starts to copy a large value into the log, and returns the value that the pieces are applied to.
    fn begin_copy(&mut self) -> Self;

    /// Writes about `bytes_max` of changes that set elements to what they are, from `cursor` on (0 at first). Returns
    /// the next cursor, or `None` after the last element. The value may change between two pieces.
    fn copy_piece(&mut self, cursor: u128, bytes_max: usize, out: &mut Vec<u8>) -> Option<u128>;
}

/// Where a collection describes its changes. While it is off, that costs one comparison.
#[derive(Debug, Default)]
pub(crate) struct Recorder(pub(crate) Option<Box<Edit>>);

/// One `Database::edit` that is being recorded. It has the journal's buffers meanwhile.
#[derive(Debug, Default)]
pub(crate) struct Edit {
    pub(crate) redo: Vec<u8>,
    pub(crate) undo: Vec<u8>,
    /// Where its record and its changes begin in `redo`, if the key is durable.
    pub(crate) logged_at: Option<(usize, usize)>,
    /// Where its inverses begin in `undo`, if it can be undone.
    pub(crate) undone_at: Option<usize>,
}

impl Recorder {
    /// Notes a change, which `write` appends to the bytes.
    pub(crate) fn redo(&mut self, write: impl FnOnce(&mut Vec<u8>)) {
        if let Some(edit) = &mut self.0
            && edit.logged_at.is_some()
        {
            write(&mut edit.redo);
        }
    }

    /// Notes the changes that undo one. Those of one call are applied in order, and the last call comes first.
    pub(crate) fn undo(&mut self, write: impl FnOnce(&mut Vec<u8>)) {
        if let Some(edit) = &mut self.0
            && edit.undone_at.is_some()
        {
            let begin = edit.undo.len();
            write(&mut edit.undo);
            edit.undo.extend_from_slice(&begin.to_ne_bytes());
        }
    }
}
