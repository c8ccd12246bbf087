//! Limits on what a client may send, and what happens at each. Those that Redis also has are equal to its own, because
//! clients and their tests rely on them.

/// Longest argument: `proto-max-bulk-len` of Redis. A longer one ends the connection.
pub const ARGUMENT_BYTES_MAX: u64 = 512 * 1024 * 1024;
/// Most arguments of a request. An argument takes at least six bytes on the wire, so a false count costs nothing.
pub const ARGUMENTS_MAX: u64 = 0x7fff_ffff;
/// Longest line: an inline command, or a length. A longer one ends the connection.
pub const LINE_BYTES_MAX: usize = 64 * 1024;
/// Most arguments from an unauthenticated client.
pub const ANONYMOUS_ARGUMENTS_MAX: u64 = 10;
/// Longest argument from an unauthenticated client.
pub const ANONYMOUS_ARGUMENT_BYTES_MAX: u64 = 16 * 1024;
const _: () = assert!(ANONYMOUS_ARGUMENT_BYTES_MAX <= ARGUMENT_BYTES_MAX && ANONYMOUS_ARGUMENTS_MAX <= ARGUMENTS_MAX);
/// Most bytes of a command that an error quotes: of its name, and of its arguments together.
pub const REPEATED_BYTES_MAX: usize = 128;
/// Bytes that a reply buffer may hold before its memory is reserved. A reading client takes this much at once.
pub const UNCHARGED_REPLY_BYTES: usize = 16 * 1024;
