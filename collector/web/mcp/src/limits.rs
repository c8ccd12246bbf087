//! The limits of the results of tools.

/// The data in the response of an MCP tool: about 4,000 tokens. Lists are cut to fit, and the response says so.
pub(crate) const TOOL_DATA_BYTES_MAX: usize = 12_000;
/// One text from telemetry in it; the middle of a longer one is cut out.
pub(crate) const TOOL_TEXT_BYTES_MAX: usize = 600;
/// The attributes, or the body, of one record in it.
pub(crate) const TOOL_ENTRY_BYTES_MAX: usize = 2_000;
/// The entries of a list within one entry.
pub(crate) const TOOL_LIST_ENTRIES_MAX: usize = 20;
/// A link, or the arguments of a suggested call; longer ones are left out.
pub(crate) const TOOL_HINT_BYTES_MAX: usize = 4_000;
/// Faults for which `findings` suggests calls.
pub(crate) const TOOL_FINDINGS_SUGGESTED: usize = 5;
/// The largest response of a route that a tool shortens; a larger one is refused.
pub(crate) const TOOL_INPUT_BYTES_MAX: usize = 32 << 20;
/// Parsed JSON takes about this many times the memory of its text.
pub(crate) const TOOL_PARSED_TIMES: usize = 8;
