//! The limits of all templates. A template that exceeds one fails. Callers limit bytes through [`crate::Settings`].

/// Actions, operands and loop iterations of one expansion.
pub(crate) const EXPANSION_STEPS_MAX: usize = 200_000;
/// Variables in scope, which are searched one by one.
pub(crate) const VARIABLES_MAX: usize = 1_000;
/// Nesting of blocks, parentheses, template calls and values.
pub const DEPTH_MAX: usize = 64;
/// Longest format of `printf`. A call cannot be interrupted, and a directive may take long and print little.
pub(crate) const FORMAT_BYTES_MAX: usize = 64 << 10;
