//! The limits of this crate, and what happens at each.

use codecs::limits::RECORD_BYTES_MAX;

/// Longest text that is searched for secrets; a longer one is masked whole. No record can hold one, only a resource or scope.
pub(crate) const MASK_TEXT_BYTES_MAX: usize = 1024 * 1024;
const _: () = assert!(MASK_TEXT_BYTES_MAX as u64 >= RECORD_BYTES_MAX);

/// Most levels of escapes that are decoded in a search for secrets; a text with more is masked whole.
pub(crate) const MASK_LEVELS_MAX: u8 = 6;

/// Most matches of one pattern in one text; the rest of the text is then masked. Each search is linear, but may read to the end.
pub(crate) const MASK_MATCHES_MAX: usize = 4_096;

/// How often the searches that follow matches may read one text, over all patterns and levels; the rest is then masked.
pub(crate) const MASK_REREADS_MAX: usize = 256;

/// The same for the default preset alone, which may run on the event loop. Only values that overlap are read again.
pub(crate) const MASK_DEFAULT_REREADS_MAX: usize = 16;

/// With the default preset alone, the copies of a text without its escapes take at most this much at once, or twice its length.
pub(crate) const MASK_DEFAULT_DECODED_BYTES: usize = 256 * 1024;

/// How often one text may be read to find the ends of its objects, if the operator has named a dotted field; the rest is then masked.
pub(crate) const MASK_NESTING_REREADS_MAX: usize = 128;

/// Most different secrets of one record that are also masked in its other texts.
pub(crate) const MASK_FOLLOWED_MAX: usize = 64;

/// How much of the keys around a field counts when its path is matched.
pub(crate) const MASK_PATH_BYTES_MAX: usize = 256;

/// Largest compiled pattern; a larger one is an error in the configuration.
pub(crate) const MASK_REGEX_BYTES_MAX: usize = 2 * 1024 * 1024;

/// The cache of a pattern on each thread. When it is too small, the pattern runs on a slower engine.
pub(crate) const MASK_REGEX_CACHE_BYTES: usize = 512 * 1024;
