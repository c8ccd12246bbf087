//! The changes of strings, and of the collections whose elements have names: hashes, sets and sorted sets.
//!
//! A change to a named element states its outcome, so it may be applied to an incomplete copy, and more than once.

use crate::encoding::{put_bytes, put_count, take_array, take_byte, take_bytes, take_count};
use crate::limits::TEXT_BYTES_MAX;
use crate::recorder::Recorder;
use crate::weight::Weigh;

const INSERT: u8 = 1;
const REMOVE: u8 = 2;
const WRITE: u8 = 1;
const CUT: u8 = 2;

/// What a table holds under a name.
pub(crate) trait Element: Weigh + Sized {
    fn write(&self, out: &mut Vec<u8>);
    fn read(rest: &mut &[u8]) -> Option<Self>;
}

impl Element for () {
    fn write(&self, _: &mut Vec<u8>) {}
    fn read(_: &mut &[u8]) -> Option<()> {
        Some(())
    }
}

impl Element for Box<[u8]> {
    fn write(&self, out: &mut Vec<u8>) {
        put_bytes(out, self);
    }
    fn read(rest: &mut &[u8]) -> Option<Self> {
        take_bytes(rest).map(Box::from)
    }
}

impl Element for f64 {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.to_le_bytes());
    }
    fn read(rest: &mut &[u8]) -> Option<f64> {
        take_array(rest).map(f64::from_le_bytes).filter(|score| !score.is_nan())
    }
}

/// Writes the change after which `name` holds `element`, or nothing.
pub(crate) fn write_outcome<V: Element>(out: &mut Vec<u8>, name: &[u8], element: Option<&V>) {
    out.push(if element.is_some() { INSERT } else { REMOVE });
    put_bytes(out, name);
    if let Some(element) = element {
        element.write(out);
    }
}

pub(crate) fn read_outcome<'c, V: Element>(changes: &mut &'c [u8]) -> Option<(&'c [u8], Option<V>)> {
    match take_byte(changes)? {
        INSERT => Some((take_bytes(changes)?, Some(V::read(changes)?))),
        REMOVE => Some((take_bytes(changes)?, None)),
        _ => None,
    }
}

pub(crate) fn note_insert<V: Element>(recorder: &mut Recorder, name: &[u8], new: &V, old: Option<&V>) {
    recorder.redo(|out| write_outcome(out, name, Some(new)));
    recorder.undo(|out| write_outcome(out, name, old));
}

pub(crate) fn note_remove<V: Element>(recorder: &mut Recorder, name: &[u8], old: &V) {
    recorder.redo(|out| write_outcome::<V>(out, name, None));
    recorder.undo(|out| write_outcome(out, name, Some(old)));
}

/// Overwrites a string from `begin` on. A shorter one is padded with zeros.
pub(crate) fn write_text(text: &mut Vec<u8>, recorder: &mut Recorder, begin: usize, part: &[u8]) {
    let end = begin + part.len();
    recorder.redo(|out| put_write(begin, out, part));
    recorder.undo(|out| {
        if let Some(old) = text.get(begin..end.min(text.len())) {
            put_write(begin, out, old);
        }
        out.push(CUT);
        put_count(out, text.len());
    });
    if text.len() < end {
        text.resize(end, 0);
    }
    text[begin..end].copy_from_slice(part);
}

/// Encodes the change that overwrites a string from offset `begin`.
fn put_write(begin: usize, out: &mut Vec<u8>, part: &[u8]) {
    out.push(WRITE);
    put_count(out, begin);
    put_bytes(out, part);
}

pub(crate) fn apply_to_text(text: &mut Vec<u8>, changes: &mut &[u8]) -> Option<()> {
    match take_byte(changes)? {
        WRITE => {
            let begin = take_count(changes)?;
            let part = take_bytes(changes)?;
            (begin + part.len() <= TEXT_BYTES_MAX).then(|| write_text(text, &mut Recorder::default(), begin, part))
        }
        CUT => {
            let length = take_count(changes)?;
            text.truncate(length);
            text.shrink_to(length * 2);
            Some(())
        }
        _ => None,
    }
}
