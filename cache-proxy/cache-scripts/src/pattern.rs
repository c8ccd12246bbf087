//! Matches Lua's patterns, as section 5.4.1 of the Lua 5.1 manual defines them.
//!
//! Lua's own matcher can backtrack for hours inside one call, where no hook runs, and recurses without a limit. This one reports
//! its steps to the [`Meter`] and keeps its choices on the heap. As in Lua, a malformed part fails only when matching reaches it.
//!
//! Start at [`Matcher::match_at`].

use crate::limits::{BYTES_PER_STEP, PATTERN_CHOICES_MAX};
use crate::meter::Meter;
use mlua::{Error, Result};
use std::ops::Range;

/// Lua's limit of captures in a pattern.
const CAPTURES_MAX: usize = 32;

/// What a pair of parentheses has captured.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Capture {
    Text(Range<usize>),
    /// `()` captures its offset.
    Position(usize),
}

/// How far a match has come.
#[derive(Debug, Clone, Copy, Default)]
struct Progress {
    text: usize,
    pattern: usize,
    /// The captures that have begun.
    begun: usize,
    /// One bit for each of them that has not ended.
    open: u32,
}

/// Another way to continue when the rest of the pattern fails.
#[derive(Debug)]
enum Choice {
    /// A greedy repetition gives one byte back, but not those before `least`.
    Fewer { from: Progress, least: usize },
    /// A lazy repetition takes one more byte of its class.
    More { from: Progress, class: Range<usize> },
}

pub(crate) struct Matcher<'a> {
    text: &'a [u8],
    pattern: &'a [u8],
    meter: &'a Meter,
    at: Progress,
    captures: Vec<Capture>,
    choices: Vec<Choice>,
}

impl<'a> Matcher<'a> {
    /// The pattern must be without its anchor `^`. It ends at a zero byte.
    pub(crate) fn new(text: &'a [u8], pattern: &'a [u8], meter: &'a Meter) -> Result<Matcher<'a>> {
        meter.spend(pattern.len() / BYTES_PER_STEP)?;
        let pattern = pattern.split(|byte| *byte == 0).next().unwrap_or_default();
        Ok(Matcher { text, pattern, meter, at: Progress::default(), captures: Vec::new(), choices: Vec::new() })
    }

    /// Finds the first match that begins at one of these offsets.
    pub(crate) fn find(&mut self, starts: Range<usize>) -> Result<Option<Range<usize>>> {
        for start in starts {
            if let Some(end) = self.match_at(start)? {
                return Ok(Some(start..end));
            }
        }
        Ok(None)
    }

    /// Returns the end of the match that begins at `start`.
    pub(crate) fn match_at(&mut self, start: usize) -> Result<Option<usize>> {
        self.at = Progress { text: start, ..Progress::default() };
        self.choices.clear();
        while let Some(sign) = self.pattern.get(self.at.pattern) {
            self.meter.spend(1)?;
            if !self.advance(*sign)? && !self.backtrack()? {
                return Ok(None);
            }
        }
        Ok(Some(self.at.text))
    }

    /// The number of captures in the last match.
    pub(crate) fn capture_count(&self) -> usize {
        self.at.begun
    }

    /// A capture of the last match, counted from 0. Without any, the first is the whole match.
    pub(crate) fn capture(&self, index: usize, whole: &Range<usize>) -> Result<Capture> {
        match index {
            0 if self.at.begun == 0 => Ok(Capture::Text(whole.clone())),
            _ if index >= self.at.begun => Err(Error::runtime("invalid capture index")),
            _ if self.at.open & (1 << index) != 0 => Err(Error::runtime("unfinished capture")),
            _ => Ok(self.captures[index].clone()),
        }
    }

    /// Matches the next item of the pattern.
    fn advance(&mut self, sign: u8) -> Result<bool> {
        match (sign, self.pattern.get(self.at.pattern + 1)) {
            (b'(', Some(b')')) => self.begin_capture(Capture::Position(self.at.text)),
            (b'(', _) => self.begin_capture(Capture::Text(self.at.text..self.at.text)),
            (b')', _) => self.end_capture(),
            (b'$', None) => Ok(self.take(0, 1) && self.at.text == self.text.len()),
            (b'%', Some(b'b')) => self.balanced(),
            (b'%', Some(b'f')) => self.frontier(),
            (b'%', Some(digit @ b'0'..=b'9')) => self.repeat_capture(usize::from(digit - b'0')),
            _ => self.repetition(),
        }
    }

    fn take(&mut self, text_bytes: usize, pattern_bytes: usize) -> bool {
        self.at.text += text_bytes;
        self.at.pattern += pattern_bytes;
        true
    }

    fn backtrack(&mut self) -> Result<bool> {
        while let Some(choice) = self.choices.pop() {
            match choice {
                Choice::Fewer { from, least } => {
                    self.at = Progress { text: from.text - 1, ..from };
                    return self.may_give_back(least);
                }
                Choice::More { from, class } if self.is_in(&class, from.text)? => {
                    self.at = Progress { text: from.text + 1, ..from };
                    return self.remember(Choice::More { from: self.at, class });
                }
                Choice::More { .. } => {}
            }
        }
        Ok(false)
    }

    fn may_give_back(&mut self, least: usize) -> Result<bool> {
        if self.at.text > least { self.remember(Choice::Fewer { from: self.at, least }) } else { Ok(true) }
    }

    fn remember(&mut self, choice: Choice) -> Result<bool> {
        if self.choices.len() >= PATTERN_CHOICES_MAX {
            return Err(Error::runtime("pattern too complex"));
        }
        self.choices.push(choice);
        Ok(true)
    }

    /// Matches a class of bytes, and the quantifier behind it.
    fn repetition(&mut self) -> Result<bool> {
        let class = self.class_at(self.at.pattern)?;
        let (least, most) = match self.pattern.get(class.end) {
            Some(b'?') => (0, 1),
            Some(b'*') => (0, usize::MAX),
            Some(b'+') => (1, usize::MAX),
            Some(b'-') => {
                self.take(0, class.len() + 1);
                return self.remember(Choice::More { from: self.at, class });
            }
            _ => return Ok(self.is_in(&class, self.at.text)? && self.take(1, class.len())),
        };
        let start = self.at.text;
        let mut count = 0;
        while count < most && self.is_in(&class, start + count)? {
            count += 1;
        }
        Ok(count >= least && self.take(count, class.len() + 1) && self.may_give_back(start + least)?)
    }

    /// The extent of the class that begins at this offset of the pattern.
    fn class_at(&self, start: usize) -> Result<Range<usize>> {
        match self.pattern[start..] {
            [b'%'] => Err(Error::runtime("malformed pattern (ends with '%')")),
            [b'%', ..] => Ok(start..start + 2),
            [b'[', ..] => {
                let mut end = start + 1 + usize::from(self.pattern.get(start + 1) == Some(&b'^'));
                // The first member may be a bracket.
                while let Some(member) = self.pattern.get(end) {
                    end += if *member == b'%' { 2 } else { 1 };
                    if self.pattern.get(end) == Some(&b']') {
                        self.meter.spend(end - start)?;
                        return Ok(start..end + 1);
                    }
                }
                Err(Error::runtime("malformed pattern (missing ']')"))
            }
            _ => Ok(start..start + 1),
        }
    }

    /// Tells whether the text has a byte of the class at this offset.
    fn is_in(&self, class: &Range<usize>, offset: usize) -> Result<bool> {
        self.meter.spend(class.len())?;
        Ok(self.text.get(offset).is_some_and(|byte| class_has(&self.pattern[class.clone()], *byte)))
    }

    fn begin_capture(&mut self, capture: Capture) -> Result<bool> {
        if self.at.begun >= CAPTURES_MAX {
            return Err(Error::runtime("too many captures"));
        }
        let is_open = matches!(capture, Capture::Text(_));
        self.captures.truncate(self.at.begun);
        self.captures.push(capture);
        self.at.open |= u32::from(is_open) << self.at.begun;
        self.at.begun += 1;
        Ok(self.take(0, if is_open { 1 } else { 2 }))
    }

    fn end_capture(&mut self) -> Result<bool> {
        let innermost = self.at.open.checked_ilog2().ok_or_else(|| Error::runtime("invalid pattern capture"))?;
        self.at.open &= !(1 << innermost);
        if let Capture::Text(range) = &mut self.captures[innermost as usize] {
            range.end = self.at.text;
        }
        Ok(self.take(0, 1))
    }

    /// Matches `%1` to `%9`.
    fn repeat_capture(&mut self, number: usize) -> Result<bool> {
        let index = number.checked_sub(1).filter(|index| *index < self.at.begun && self.at.open & (1 << index) == 0);
        let index = index.ok_or_else(|| Error::runtime("invalid capture index"))?;
        let Capture::Text(range) = self.captures[index].clone() else { return Ok(false) };
        self.meter.spend(range.len() / BYTES_PER_STEP)?;
        Ok(self.text[self.at.text..].starts_with(&self.text[range.clone()]) && self.take(range.len(), 2))
    }

    /// Matches `%bxy`.
    fn balanced(&mut self) -> Result<bool> {
        let [_, _, open, close, ..] = self.pattern[self.at.pattern..] else {
            return Err(Error::runtime("unbalanced pattern"));
        };
        let Some(inside) = self.text[self.at.text..].strip_prefix(&[open]) else { return Ok(false) };
        let mut depth = 1_usize;
        for (offset, byte) in inside.iter().enumerate() {
            self.meter.spend(1)?;
            depth = if *byte == close { depth - 1 } else { depth + usize::from(*byte == open) };
            if depth == 0 {
                return Ok(self.take(offset + 2, 4));
            }
        }
        Ok(false)
    }

    /// Matches `%f[set]`: a place where the text enters the set. Zero bytes surround the text.
    fn frontier(&mut self) -> Result<bool> {
        if self.pattern.get(self.at.pattern + 2) != Some(&b'[') {
            return Err(Error::runtime("missing '[' after '%f' in pattern"));
        }
        let set = &self.pattern[self.class_at(self.at.pattern + 2)?];
        let has =
            |offset: Option<usize>| class_has(set, *offset.and_then(|offset| self.text.get(offset)).unwrap_or(&0));
        Ok(!has(self.at.text.checked_sub(1)) && has(Some(self.at.text)) && self.take(0, set.len() + 2))
    }
}

fn class_has(class: &[u8], byte: u8) -> bool {
    match class {
        [b'.'] => true,
        [b'%', name] => named_has(*name, byte),
        [b'[', b'^', members @ .., b']'] => !set_has(members, byte),
        [b'[', members @ .., b']'] => set_has(members, byte),
        literal => literal == [byte],
    }
}

fn set_has(mut members: &[u8], byte: u8) -> bool {
    loop {
        let (is_member, rest) = match members {
            [] => return false,
            // A range has taken the first of two percent signs, so the second escapes the closing bracket.
            [b'%'] => return byte == b']',
            [b'%', name, rest @ ..] => (named_has(*name, byte), rest),
            [first, b'-', last, rest @ ..] => ((*first..=*last).contains(&byte), rest),
            [member, rest @ ..] => (*member == byte, rest),
        };
        if is_member {
            return true;
        }
        members = rest;
    }
}

/// Tells whether a byte is in a class such as `%d`, in the C locale.
fn named_has(name: u8, byte: u8) -> bool {
    let is_member = match name.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => matches!(byte, b'\t'..=b'\r' | b' '),
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return name == byte,
    };
    is_member != name.is_ascii_uppercase()
}
