//! Limits, and what happens at them.

/// Longest needle, in bytes, that is compared in place. In-place comparison may look at each byte of the text once per
/// byte of the needle; a longer needle takes the path that folds the text first and stays linear.
pub(crate) const IN_PLACE_NEEDLE_BYTES_MAX: usize = 64;

/// How many occurrences that are not at word boundaries are skipped one by one. Each new start may cost the length of
/// the needle; from then on the rest of the text is searched by a slower method that stays linear whatever the text
/// repeats.
pub(crate) const RESTARTS_MAX: usize = 32;

/// Largest set of words of a row group. One that would need more has none, and counts as holding every word.
pub const WORD_SET_BYTES_MAX: usize = 1 << 20;
/// The word set of a row group's messages has one false positive in this many absent words.
pub const MESSAGE_WORD_ODDS: u16 = 80;
/// The same rate for the words of attributes, including ids. An id is looked for in all row groups of a day, and each
/// false positive costs reading a column of ids.
pub const VALUE_WORD_ODDS: u16 = 400;

/// Longest shape, in bytes of UTF-8. A longer one is refused, and its record is stored without a shape.
pub const SHAPE_BYTES_MAX: usize = 1024;

/// The capacity of a table of shapes. Further messages are stored without a shape, with all their words in the word
/// sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShapeLimits {
    /// Most shapes.
    pub count_max: u32,
    /// Most bytes of all their texts together.
    pub text_bytes_max: usize,
}

/// For a part that is sealed.
pub const SEALED_SHAPES: ShapeLimits = ShapeLimits { count_max: 131_072, text_bytes_max: 32 << 20 };
/// For a part that others are merged into; also the most that is read.
pub const MERGED_SHAPES: ShapeLimits = ShapeLimits { count_max: 262_144, text_bytes_max: 64 << 20 };
const _: () = assert!(SEALED_SHAPES.count_max <= MERGED_SHAPES.count_max);
const _: () = assert!(SEALED_SHAPES.text_bytes_max <= MERGED_SHAPES.text_bytes_max);
// Offsets in a table's text and in a stored index are 32-bit numbers.
const _: () = assert!(MERGED_SHAPES.text_bytes_max < u32::MAX as usize / 2);

/// Most forms of variables of a part: 8 MiB in memory. Later shapes have only their texts.
pub(crate) const FORMS_MAX: usize = 262_144;
/// A shape with more variables has no forms: it is the text of a table, or of a list.
pub(crate) const FORMS_PER_SHAPE_MAX: usize = 64;

/// How many slots of a shape table are probed for one text. An attacker can craft texts whose hashes cluster; past this
/// limit the text is refused, as if the table were full.
pub(crate) const TABLE_PROBES_MAX: usize = 64;

/// Shapes in one compressed block of a stored index.
pub(crate) const SHAPES_PER_BLOCK: usize = 256;
/// The same where each shape is stored without what it shares with the one before.
pub(crate) const FRONT_CODED_SHAPES_PER_BLOCK: usize = 1_024;

/// With more distinct words than this there is no index of words: it would take as many bytes as the texts, whose words
/// are hardly repeated. The texts are scanned then.
pub(crate) const WORD_INDEX_WORDS_MAX: usize = 65_536;
/// A block of the index of words has about this many bytes, unpacked. A lookup unpacks one.
pub(crate) const WORD_BLOCK_BYTES: usize = 16 << 10;
/// Most blocks of words; beyond it they grow.
pub(crate) const WORD_BLOCKS_MAX: usize = 4_096;
/// Largest block of words. Only crafted words fill one so far; the part then has no index of words.
pub(crate) const WORD_BLOCK_BYTES_MAX: usize = 8 << 20;
