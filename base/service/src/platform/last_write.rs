//! What the operating system has reported about the writing of a file.

/// The last thing that a writer did to a file since it has been watched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastWrite {
    /// Nothing was reported, or the writer has closed the file.
    Unknown,
    /// The file was created, and has been neither written nor closed.
    Created,
    /// The file was written or truncated, and has not been closed.
    Unclosed,
    /// The file got its name by a rename.
    Renamed,
}
