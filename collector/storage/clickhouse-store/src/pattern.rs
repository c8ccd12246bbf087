//! Writes terms, wildcards and regular expressions for RE2, which ClickHouse's `match` uses.
//!
//! RE2 has another syntax than ours, and knows neither Unicode's word boundaries nor its normal forms. So a regular expression is
//! printed from its syntax tree, and each pattern says on which texts it agrees with the scan.

use crate::limits::{CLASS_RANGES_MAX, PATTERN_ELEMENTS_MAX};
use crate::statement::{DOUBT, Parameters, bind};
use model::{Filter, Term, Wildcard};
use regex_syntax::hir::{Capture, Class, ClassUnicode, ClassUnicodeRange, Hir, HirKind, Look};
use std::ops::RangeInclusive;
use text_index::{compose, fold};

const WORD_START: &str = "(?:^|[^0-9A-Za-z])";
const WORD_END: &str = "(?:$|[^0-9A-Za-z])";

/// Hangul syllables, dashes, quotes, arrows and emoji have no case, are composed already, and do not continue a word.
const WORD_CHARACTERS: [RangeInclusive<char>; 5] = [
    '\0'..='\x7f',
    '\u{2010}'..='\u{2027}',
    '\u{2190}'..='\u{21ff}',
    '\u{ac00}'..='\u{d7a3}',
    '\u{1f300}'..='\u{1faff}',
];
/// A large class of a regular expression also keeps these.
const LATIN_CHARACTERS: RangeInclusive<char> = '\u{80}'..='\u{ff}';

/// The texts on which a pattern is right, from the fewest to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Alphabet {
    Ascii,
    /// See [`WORD_CHARACTERS`].
    Words,
    WordsAndLatin,
    Any,
}

impl Alphabet {
    /// Its characters, unless it has all or only ASCII.
    fn class(self) -> ClassUnicode {
        let mut ranges = Vec::from(WORD_CHARACTERS);
        if self == Alphabet::WordsAndLatin {
            ranges.push(LATIN_CHARACTERS);
        }
        ClassUnicode::new(ranges.iter().map(|range| ClassUnicodeRange::new(*range.start(), *range.end())))
    }

    /// The SQL for `known` if a text has only these characters, and for `unknown` otherwise.
    fn guard(self, text: &str, known: &str, unknown: &str, parameters: &mut Parameters) -> String {
        let is_ascii = format!("length({text}) = lengthUTF8({text})");
        match self {
            Alphabet::Any => known.to_owned(),
            Alphabet::Ascii => format!("if({is_ascii}, {known}, {unknown})"),
            Alphabet::Words | Alphabet::WordsAndLatin => {
                let other = parameters.text(&format!("[^{}]", class_ranges(&self.class())));
                format!("if({is_ascii} OR NOT match({text}, {other}), {known}, {unknown})")
            }
        }
    }
}

/// A test of a text.
#[derive(Debug)]
pub(crate) struct Pattern {
    source: String,
    alphabet: Alphabet,
    is_for_lower_case: bool,
    /// Whether a text also matches if it does once its escape sequences are resolved.
    resolves_escapes: bool,
    /// The only group that captures.
    group: Option<Group>,
}

/// A named group of a regular expression.
#[derive(Debug)]
struct Group {
    name: String,
    /// The length of the shortest text that it captures; `None` until it has been printed.
    bytes_min: Option<usize>,
}

impl Pattern {
    /// `None` for a filter that searches no text, and for one that RE2 cannot express.
    pub(crate) fn from_filter(filter: &Filter) -> Option<Pattern> {
        let source = match filter {
            Filter::Regex { regex, .. } => return Pattern::from_regex(regex, None),
            Filter::Text { term, .. } => term_source(term, &fold(&term.text))?,
            Filter::Exact { term, .. } => term_source(term, &compose(&term.text))?,
            Filter::Wildcard { wildcard, .. } => wildcard_source(wildcard)?,
            _ => return None,
        };
        let is_for_lower_case = !matches!(filter, Filter::Exact { .. });
        Some(Pattern { source, alphabet: Alphabet::Words, is_for_lower_case, resolves_escapes: true, group: None })
    }

    /// The SQL for the [token](crate::token) of a named group in the first match of a regular expression in a text.
    ///
    /// `extract` does not tell an empty group from one that took no part in the match. Such a match gives `if_empty`.
    pub(crate) fn capture(
        regex: &str,
        name: &str,
        text: &str,
        if_empty: &str,
        parameters: &mut Parameters,
    ) -> Option<String> {
        let pattern = Pattern::from_regex(regex, Some(Group { name: name.to_owned(), bytes_min: None }))?;
        let source = parameters.text(&pattern.source);
        let mut token =
            bind("captured", &format!("extract({text}, {source})"), "if(empty(captured), '', toJSONString(captured))");
        if pattern.group.as_ref()?.bytes_min? == 0 && if_empty != "''" {
            token = format!("if(match({text}, {source}), ifNull(nullIf({token}, ''), {if_empty}), '')");
        }
        Some(pattern.alphabet.guard(text, &token, DOUBT, parameters))
    }

    fn from_regex(regex: &str, group: Option<Group>) -> Option<Pattern> {
        let tree = regex_syntax::parse(regex).ok()?;
        let mut pattern = Pattern {
            source: String::new(),
            alphabet: Alphabet::Any,
            is_for_lower_case: false,
            resolves_escapes: false,
            group,
        };
        let parts = if let HirKind::Concat(parts) = tree.kind() { parts } else { std::slice::from_ref(&tree) };
        let mut size = 0_u32;
        for part in parts {
            // ClickHouse first searches for the plain letters of a pattern. Only those at the top are sure to be in a match.
            if let HirKind::Literal(bytes) = part.kind() {
                pattern.source += &literal(str::from_utf8(&bytes.0).ok()?);
            } else {
                size = size.saturating_add(pattern.push(part)?);
            }
        }
        (size <= PATTERN_ELEMENTS_MAX).then_some(pattern)
    }

    /// The SQL that tells whether a text matches; NULL where the scan has to decide.
    pub(crate) fn verdict(&self, text: &str, parameters: &mut Parameters) -> String {
        let searched = if self.is_for_lower_case { format!("lower({text})") } else { text.to_owned() };
        let mut verdict = format!("match({searched}, {})", parameters.text(&self.source));
        if self.resolves_escapes {
            verdict = format!(r"multiIf({verdict}, 1, position({text}, '\\') + position({text}, '\x1b') > 0, NULL, 0)");
        }
        self.alphabet.guard(text, &verdict, "NULL", parameters)
    }

    /// Appends an expression, and returns the number of its elements. The parser limits the depth of the recursion.
    fn push(&mut self, tree: &Hir) -> Option<u32> {
        match tree.kind() {
            HirKind::Empty => self.source += "(?:)",
            HirKind::Literal(bytes) => {
                self.source.extend(str::from_utf8(&bytes.0).ok()?.chars().map(escaped));
                return bytes.0.len().try_into().ok();
            }
            HirKind::Class(Class::Unicode(class)) => self.push_class(class.clone()),
            HirKind::Class(Class::Bytes(class)) => self.push_class(class.to_unicode_class()?),
            HirKind::Look(look) => self.push_look(*look)?,
            HirKind::Capture(capture) => return self.push_capture(capture),
            HirKind::Concat(parts) => return self.push_group(parts, ""),
            HirKind::Alternation(parts) => return self.push_group(parts, "|"),
            HirKind::Repetition(repetition) => {
                // Engines differ in where a loop over an empty match ends, and so in what the groups capture.
                let may_loop = repetition.max != Some(1) && repetition.sub.properties().minimum_len() == Some(0);
                if self.group.is_some() && may_loop {
                    return None;
                }
                let size = self.push_group(std::slice::from_ref(&repetition.sub), "")?;
                let most = repetition.max.map(|most| most.to_string()).unwrap_or_default();
                self.source += &format!("{{{},{most}}}", repetition.min);
                if !repetition.greedy {
                    self.source.push('?');
                }
                return size.checked_mul(repetition.max.unwrap_or(repetition.min).max(1));
            }
        }
        Some(1)
    }

    fn push_capture(&mut self, capture: &Capture) -> Option<u32> {
        let wanted = self.group.as_mut().filter(|group| capture.name.as_deref() == Some(&group.name));
        let Some(group) = wanted else { return self.push(&capture.sub) };
        group.bytes_min = capture.sub.properties().minimum_len();
        self.source.push('(');
        let size = self.push(&capture.sub)?;
        self.source.push(')');
        Some(size)
    }

    fn push_group(&mut self, parts: &[Hir], separator: &str) -> Option<u32> {
        let mut size = 0_u32;
        for (index, part) in parts.iter().enumerate() {
            self.source += if index == 0 { "(?:" } else { separator };
            size = size.checked_add(self.push(part)?)?;
        }
        self.source.push(')');
        Some(size)
    }

    fn push_class(&mut self, mut class: ClassUnicode) {
        if class.ranges().len() > CLASS_RANGES_MAX {
            self.alphabet = self.alphabet.min(Alphabet::WordsAndLatin);
            class.intersect(&Alphabet::WordsAndLatin.class());
        }
        self.source += if class.ranges().is_empty() { r"[^\x{0}-\x{10ffff}" } else { "[" };
        self.source += &class_ranges(&class);
        self.source.push(']');
    }

    fn push_look(&mut self, look: Look) -> Option<()> {
        let (source, alphabet) = match look {
            Look::Start => ("^", Alphabet::Any),
            Look::End => ("$", Alphabet::Any),
            Look::StartLF => ("(?m:^)", Alphabet::Any),
            Look::EndLF => ("(?m:$)", Alphabet::Any),
            Look::WordAscii => (r"\b", Alphabet::Any),
            Look::WordUnicode => (r"\b", Alphabet::Ascii),
            Look::WordAsciiNegate | Look::WordUnicodeNegate => (r"\B", Alphabet::Ascii),
            _ => return None,
        };
        self.source += source;
        self.alphabet = self.alphabet.min(alphabet);
        Some(())
    }
}

/// What stands between the brackets of a class.
fn class_ranges(class: &ClassUnicode) -> String {
    let ranges = class.ranges().iter();
    ranges.map(|range| format!(r"\x{{{:x}}}-\x{{{:x}}}", u32::from(range.start()), u32::from(range.end()))).collect()
}

/// The pattern that matches exactly this text.
pub(crate) fn literal(text: &str) -> String {
    text.chars().map(|next| if next.is_alphanumeric() { next.to_string() } else { escaped(next) }).collect()
}

fn escaped(character: char) -> String {
    format!(r"[\x{{{:x}}}]", u32::from(character))
}

/// `needle` is the term's text in the form in which it is compared.
fn term_source(term: &Term, needle: &str) -> Option<String> {
    if needle.is_empty() || needle.trim() != needle {
        return None;
    }
    let words = Vec::from_iter(needle.split_whitespace().map(literal)).join(r"[\x{9}-\x{d}\x{20}]+");
    let start = if !term.is_open_start && needle.starts_with(is_word_character) { WORD_START } else { "" };
    let end = if !term.is_open_end && needle.ends_with(is_word_character) { WORD_END } else { "" };
    Some(format!("{start}{words}{end}"))
}

fn wildcard_source(wildcard: &Wildcard) -> Option<String> {
    let mut pieces = Vec::new();
    for (index, piece) in wildcard.pieces.iter().enumerate() {
        let is_open_start = wildcard.is_open_start || index > 0;
        let is_open_end = wildcard.is_open_end || index + 1 < wildcard.pieces.len();
        pieces.push(term_source(&Term { text: piece.clone(), is_open_start, is_open_end }, &fold(piece))?);
    }
    Some(pieces.join(r"[^\x{9}-\x{d}\x{20}]*"))
}

fn is_word_character(character: char) -> bool {
    character.is_ascii_alphanumeric()
}
