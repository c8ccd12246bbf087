//! The regular expression of a `parse` step.
//!
//! Most patterns of log lines are a row of literals and runs, such as `(\S+) \[([^\]]+)\] (.*)`. Such a row is first tried at the
//! start of the text, with each run as long as it prefers, and without going back. If that succeeds it is the match that `regex`
//! would find, at a fraction of what its engines for groups cost. Otherwise `regex` decides.

use filter::{QueryError, QueryGuard, Stop, compile_regex};
use memchr::memmem::Finder;
use model::InterruptibleRegex;
use regex_syntax::hir::{Class, ClassUnicode, ClassUnicodeRange, Hir, HirKind, Look};
use std::ops::Range;

/// The bytes of each group, by its number; `None` for a group that took no part in the match. Group 0 is not always set.
pub(crate) type Groups = Vec<Option<Range<usize>>>;

#[derive(Debug)]
pub(crate) struct Pattern {
    regex: InterruptibleRegex,
    /// The named groups, with their numbers.
    pub(crate) named: Vec<(usize, Box<str>)>,
    row: Option<Vec<Piece>>,
}

#[derive(Debug)]
enum Piece {
    Literal(Box<[u8]>),
    Run(Box<Run>),
    Open(usize),
    Close(usize),
    Start,
    End,
}

/// A repetition of one class of characters.
#[derive(Debug)]
struct Run {
    /// For each byte, whether it is an ASCII character of the class.
    ascii: [bool; 256],
    class: ClassUnicode,
    /// The only character that the class lacks, as in `.` and `[^"]`.
    stop: Option<u8>,
    count_min: usize,
    count_max: usize,
    is_greedy: bool,
    /// The literal after a lazy run.
    until: Option<Finder<'static>>,
}

impl Pattern {
    pub(crate) fn new(text: &str) -> Result<Pattern, QueryError> {
        let regex = compile_regex(text)?;
        let named =
            regex.capture_names().enumerate().filter_map(|(number, name)| Some((number, name?.into()))).collect();
        let row = regex_syntax::parse(text).ok().and_then(|expression| row_of(&expression));
        Ok(Pattern { regex: InterruptibleRegex::new(regex), named, row })
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.named.iter().map(|(_, name)| &**name)
    }

    /// Fills `groups` from the first match. False without one.
    pub(crate) fn find(&self, text: &str, groups: &mut Groups, guard: &QueryGuard) -> Result<bool, Stop> {
        groups.clear();
        groups.resize(self.regex.plain().captures_len(), None);
        if self.row.as_ref().is_some_and(|row| match_row(row, text, groups).is_some()) {
            return Ok(true);
        }
        groups.clear();
        for piece in self.regex.groups(text, &|work| guard.spend(work))? {
            groups.push(piece.map(|piece| {
                let start = piece.as_ptr().addr() - text.as_ptr().addr();
                start..start + piece.len()
            }));
        }
        Ok(!groups.is_empty())
    }
}

impl Run {
    /// One character of a class, or one given character.
    fn once(expression: &Hir) -> Option<Box<Run>> {
        let class = match expression.kind() {
            HirKind::Class(Class::Unicode(class)) => class.clone(),
            HirKind::Class(Class::Bytes(class)) => class.to_unicode_class()?,
            HirKind::Literal(literal) => {
                let letter: char = str::from_utf8(&literal.0).ok()?.parse().ok()?;
                ClassUnicode::new([ClassUnicodeRange::new(letter, letter)])
            }
            _ => return None,
        };
        let mut ascii = [false; 256];
        for byte in 0..128 {
            ascii[usize::from(byte)] = contains(&class, char::from(byte));
        }
        let mut others = class.clone();
        others.negate();
        let stop = others.literal().and_then(|bytes| <[u8; 1]>::try_from(bytes).ok()).map(|[byte]| byte);
        Some(Box::new(Run { ascii, class, stop, count_min: 1, count_max: 1, is_greedy: true, until: None }))
    }

    /// The bytes that the run takes of the start of a text.
    #[inline]
    fn length(&self, text: &str) -> Option<usize> {
        let Some(until) = &self.until else { return self.longest(text) };
        let length = until.find(text.as_bytes())?;
        self.longest(text.get(..length)?).filter(|taken| *taken == length)
    }

    #[inline]
    fn longest(&self, text: &str) -> Option<usize> {
        if let (Some(stop), 0 | 1, usize::MAX) = (self.stop, self.count_min, self.count_max) {
            let length = memchr::memchr(stop, text.as_bytes()).unwrap_or(text.len());
            return (length >= self.count_min).then_some(length);
        }
        let window = &text.as_bytes()[..text.len().min(self.count_max)];
        let mut length = window.iter().position(|byte| !self.ascii[usize::from(*byte)]).unwrap_or(window.len());
        let mut count = length;
        if window.get(length).is_some_and(|byte| !byte.is_ascii()) {
            let letters = text[length..].chars().take(self.count_max - count);
            for letter in letters.take_while(|letter| contains(&self.class, *letter)) {
                length += letter.len_utf8();
                count += 1;
            }
        }
        (count >= self.count_min).then_some(length)
    }
}

fn contains(class: &ClassUnicode, letter: char) -> bool {
    let index = class.ranges().partition_point(|range| range.end() < letter);
    class.ranges().get(index).is_some_and(|range| range.start() <= letter)
}

fn match_row(row: &[Piece], text: &str, groups: &mut Groups) -> Option<()> {
    let mut at = 0;
    for piece in row {
        match piece {
            Piece::Literal(literal) => {
                // Literals are a few bytes long, for which a call of `memcmp` costs more than the comparison.
                if !text
                    .as_bytes()
                    .get(at..at + literal.len())?
                    .iter()
                    .zip(literal)
                    .all(|(found, wanted)| found == wanted)
                {
                    return None;
                }
                at += literal.len();
            }
            Piece::Run(run) => at += run.length(text.get(at..)?)?,
            Piece::Open(number) => *groups.get_mut(*number)? = Some(at..at),
            Piece::Close(number) => groups.get_mut(*number)?.as_mut()?.end = at,
            Piece::Start if at == 0 => {}
            Piece::End if at == text.len() => {}
            Piece::Start | Piece::End => return None,
        }
    }
    Some(())
}

/// The expression as a row; `None` if it has another form.
fn row_of(expression: &Hir) -> Option<Vec<Piece>> {
    let mut row = Vec::new();
    push_pieces(expression, &mut row)?;
    let mut next_literal: Option<&[u8]> = None;
    for piece in row.iter_mut().rev() {
        match piece {
            Piece::Literal(literal) => next_literal = Some(literal),
            Piece::Run(run) if !run.is_greedy => run.until = Some(Finder::new(next_literal.take()?).into_owned()),
            Piece::Run(_) | Piece::Start | Piece::End => next_literal = None,
            Piece::Open(_) | Piece::Close(_) => {}
        }
    }
    Some(row)
}

fn push_pieces(expression: &Hir, row: &mut Vec<Piece>) -> Option<()> {
    match expression.kind() {
        HirKind::Empty => {}
        HirKind::Literal(literal) => row.push(Piece::Literal(literal.0.clone())),
        HirKind::Class(_) => row.push(Piece::Run(Run::once(expression)?)),
        HirKind::Look(Look::Start) => row.push(Piece::Start),
        HirKind::Look(Look::End) => row.push(Piece::End),
        HirKind::Repetition(repetition) => {
            let mut run = Run::once(&repetition.sub)?;
            run.count_min = repetition.min as usize;
            run.count_max = repetition.max.map_or(usize::MAX, |max| max as usize);
            run.is_greedy = repetition.greedy;
            row.push(Piece::Run(run));
        }
        HirKind::Capture(group) => {
            row.push(Piece::Open(group.index as usize));
            push_pieces(&group.sub, row)?;
            row.push(Piece::Close(group.index as usize));
        }
        HirKind::Concat(parts) => {
            for part in parts {
                push_pieces(part, row)?;
            }
        }
        HirKind::Look(_) | HirKind::Alternation(_) => return None,
    }
    Some(())
}

#[cfg(test)]
mod tests;
