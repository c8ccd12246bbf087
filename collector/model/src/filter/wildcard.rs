//! `conn*refused`: pieces of a text with anything but white space between them.
//!
//! Text and pieces are folded like a [`Term`](super::Term) and its text, each piece by itself. It matches where the
//! pieces appear in order and without overlapping, with no white space between one piece's end and the next one's
//! start; they may be adjacent. No run of word characters that begins the first piece or ends the last one continues
//! beyond it; `is_open_start` / `is_open_end` drop that condition at that side. Inside, words may continue. White space
//! within a piece matches any run of white space.

/// Pieces of a text with anything but white space between them.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Wildcard {
    /// At least two, none of them empty; at most [`WILDCARD_STARS_MAX`](crate::limits::WILDCARD_STARS_MAX) plus one.
    pub pieces: Vec<Box<str>>,
    /// `*x*y`: a run of word characters may continue before the first piece.
    pub is_open_start: bool,
    /// `x*y*`: a run of word characters may continue after the last piece.
    pub is_open_end: bool,
}
