//! Finds where the next line of a file ends. In a file that is a JSON array of objects, each object counts as one line.
//! In a table, a line break within quotes does not end its row.

/// UTF-8's byte order mark.
const MARK_BYTES: [u8; 3] = [0xef, 0xbb, 0xbf];

/// What has been seen of a file so far.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Framing {
    /// Only white space.
    #[default]
    Start,
    /// A bracket, with which a time may begin too.
    AfterBracket,
    /// A bracket and a brace, as Python and Node.js print them too.
    AfterBrace,
    /// The closing bracket. Another array may follow.
    AfterArray,
    /// The rest of the file is no array.
    Lines,
    BetweenObjects,
    /// Something else between the objects. It ends with its line.
    InText,
    InObject {
        depth: usize,
    },
    InString {
        depth: usize,
        is_escaped: bool,
    },
    Table {
        delimiter: u8,
        cell: Cell,
    },
}

/// The position within a value of a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cell {
    /// At its start, or after a quote that may be the first of two.
    Open,
    Bare,
    Quoted,
}

impl Cell {
    pub(super) fn after(self, byte: u8, delimiter: u8) -> Cell {
        match self {
            Cell::Quoted if byte == b'"' => Cell::Open,
            Cell::Quoted => Cell::Quoted,
            Cell::Open if byte == b'"' => Cell::Quoted,
            Cell::Open | Cell::Bare if byte == delimiter || byte == b'\n' => Cell::Open,
            Cell::Open | Cell::Bare => Cell::Bare,
        }
    }
}

impl Framing {
    /// The state at the end of any line of the file that begins with these bytes.
    pub(super) fn from_head(head: &[u8]) -> Framing {
        let mut framing = Framing::Start;
        let mut has_array = false;
        for byte in head {
            framing = framing.after(*byte).0;
            if framing == Framing::Lines {
                return framing;
            }
            has_array |= framing.is_array();
        }
        if has_array { Framing::BetweenObjects } else { Framing::Lines }
    }

    pub(super) fn is_array(self) -> bool {
        !matches!(
            self,
            Framing::Start | Framing::AfterBracket | Framing::AfterBrace | Framing::Lines | Framing::Table { .. }
        )
    }

    /// The length of the line that these bytes end; `None` if it goes on after them.
    pub(super) fn line_length(&mut self, bytes: &[u8]) -> Option<usize> {
        if *self == Framing::Lines {
            return memchr::memchr(b'\n', bytes).map(|index| index + 1);
        }
        for (index, byte) in bytes.iter().enumerate() {
            let is_end;
            (*self, is_end) = self.after(*byte);
            if is_end {
                return Some(index + 1);
            }
        }
        None
    }

    /// The next state, and whether the byte ends a line.
    fn after(self, byte: u8) -> (Framing, bool) {
        let is_break = byte == b'\n';
        match self {
            Framing::Table { delimiter, cell } => {
                let next = cell.after(byte, delimiter);
                (Framing::Table { delimiter, cell: next }, is_break && next == Cell::Open)
            }
            Framing::Start | Framing::AfterArray | Framing::BetweenObjects if byte == b'[' => {
                (Framing::AfterBracket, false)
            }
            Framing::Start | Framing::AfterArray if byte.is_ascii_whitespace() || MARK_BYTES.contains(&byte) => {
                (Framing::Start, is_break)
            }
            Framing::AfterBracket | Framing::AfterBrace if byte.is_ascii_whitespace() => (self, false),
            Framing::AfterBracket if byte == b'{' => (Framing::AfterBrace, false),
            Framing::AfterBrace if byte == b'"' => (Framing::InString { depth: 1, is_escaped: false }, false),
            Framing::Start | Framing::AfterBracket | Framing::AfterBrace | Framing::AfterArray | Framing::Lines => {
                (Framing::Lines, is_break)
            }
            Framing::BetweenObjects if byte == b'{' => (Framing::InObject { depth: 1 }, false),
            Framing::BetweenObjects if byte == b']' => (Framing::AfterArray, true),
            Framing::BetweenObjects if is_punctuation(byte.into()) => (self, is_break),
            // No valid string has a line break, so the object was cut off.
            Framing::BetweenObjects | Framing::InText | Framing::InString { .. } if is_break => {
                (Framing::BetweenObjects, true)
            }
            Framing::BetweenObjects | Framing::InText => (Framing::InText, false),
            Framing::InObject { depth } => match byte {
                b'"' => (Framing::InString { depth, is_escaped: false }, false),
                b'{' => (Framing::InObject { depth: depth + 1 }, false),
                b'}' if depth == 1 => (Framing::BetweenObjects, true),
                b'}' => (Framing::InObject { depth: depth - 1 }, false),
                _ => (self, false),
            },
            Framing::InString { depth, is_escaped: false } if byte == b'"' => (Framing::InObject { depth }, false),
            Framing::InString { depth, is_escaped } => {
                (Framing::InString { depth, is_escaped: !is_escaped && byte == b'\\' }, false)
            }
        }
    }
}

/// The text of a line of an array, without the brackets and commas before it, and with plain line breaks.
pub(super) fn element(line: &str) -> String {
    line.trim_start_matches(|next| is_punctuation(next) || next == '\u{feff}').replace("\r\n", "\n")
}

fn is_punctuation(character: char) -> bool {
    matches!(character, '[' | ']' | ',') || character.is_ascii_whitespace()
}
