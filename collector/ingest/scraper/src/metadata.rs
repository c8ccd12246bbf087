//! The `HELP`, `TYPE` and `UNIT` lines of a page, as remote write has them.

use crate::memory::{Charge, NoMemory};
use codecs::exposition;
use codecs::remote_write::write::push_metadata;
use codecs::remote_write::{MetricType, WrittenMetadata};
use xxhash_rust::xxh3::xxh3_64;

/// The most that a family adds to its texts in a request.
const FRAME_BYTES_MAX: usize = 48;
/// The most that a byte of a text takes while it is decoded. An invalid one becomes three, in a buffer that doubles, and
/// resolving escapes makes a copy.
const DECODING_FACTOR: usize = 12;

/// The families of a page.
#[derive(Debug, Default)]
pub(crate) struct Metadata {
    encoded: Vec<u8>,
    /// Where each family ends.
    ends: Vec<usize>,
}

/// The family that is being read.
#[derive(Default)]
pub(crate) struct Family<'p> {
    pub(crate) name: &'p [u8],
    pub(crate) kind: MetricType,
    pub(crate) help: &'p [u8],
    pub(crate) unit: &'p [u8],
}

impl Metadata {
    pub(crate) fn len(&self) -> usize {
        self.ends.len()
    }

    pub(crate) fn get(&self, index: usize) -> Option<&[u8]> {
        let end = *self.ends.get(index)?;
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        Some(&self.encoded[start..end])
    }

    pub(crate) fn hash(&self) -> u64 {
        xxh3_64(&self.encoded)
    }

    /// Adds a family, unless it has no name.
    pub(crate) fn push(&mut self, family: &Family<'_>, charge: &mut Charge) -> Result<(), NoMemory> {
        if family.name.is_empty() {
            return Ok(());
        }
        let texts = [family.name, family.help, family.unit];
        charge.need_scratch(FRAME_BYTES_MAX + DECODING_FACTOR * texts.iter().map(|text| text.len()).sum::<usize>())?;
        let [name, help, unit] = texts.map(String::from_utf8_lossy);
        let help = if help.contains('\\') { exposition::unescaped(&help).into() } else { help };
        charge.reserve(&mut self.encoded, name.len() + help.len() + unit.len() + FRAME_BYTES_MAX)?;
        charge.reserve(&mut self.ends, 1)?;
        push_metadata(&WrittenMetadata { name: &name, kind: family.kind, help: &help, unit: &unit }, &mut self.encoded);
        self.ends.push(self.encoded.len());
        Ok(())
    }
}
