//! Finds the field of a header in which most lines have a level.

use crate::{level, plain};
use model::Level;
use std::collections::BTreeSet;

/// The fields on each side of the time that may hold the level.
const FIELDS_MAX: usize = 8;
const SEPARATORS: [char; 10] = [' ', '\t', '|', ',', ';', ':', '^', ']', '>', '"'];
/// Levels of some programs that more often begin a message or report an outcome.
const COMMON_WORDS: [&str; 7] = ["log", "로그", "note", "system", "success", "fail", "config"];
/// Levels that also begin sentences, as in `Alert sent` or `Error count is 0`.
const SENTENCE_WORDS: [&str; 12] = [
    "alert",
    "critical",
    "emergency",
    "error",
    "exception",
    "fatal",
    "fine",
    "notice",
    "panic",
    "severe",
    "trace",
    "warning",
];
/// Letters for rare levels, which are more often flags. They count in a column that other letters have shown to hold levels.
const RARE_LETTERS: [(&str, Level); 2] = [("C", Level::Fatal), ("N", Level::Info)];
/// Fewer different letters may be a flag, such as `I` and `E` for import and export.
const EVIDENT_LETTERS_MIN: usize = 3;
/// The lines with a time that must agree, where the other lines say nothing.
pub(super) const RECORDS_MIN: usize = 5;

/// The text on both sides of a line's time.
#[derive(Debug, Clone, Copy)]
pub(super) struct Surroundings<'t> {
    pub(super) before: &'t str,
    pub(super) after: &'t str,
}

/// The position of the level.
#[derive(Debug, Clone, Copy)]
pub(super) struct LevelField {
    is_before_time: bool,
    index: usize,
    /// Each line alone shows the same level, so the field need not be read.
    pub(super) is_usual: bool,
    /// The writer spells its levels like words of a sentence, as in `10:00:00 Info started`.
    has_lower_case: bool,
    has_only_letters: bool,
    /// All its names are letters that could mean something else.
    pub(super) may_be_flag: bool,
}

/// A field of a header that has the name of a level.
#[derive(Debug, Clone, Copy)]
struct LevelName<'t> {
    text: &'t str,
    severity: u8,
    /// Neither upper case nor punctuation sets it apart from the word after it.
    is_bare: bool,
}

impl LevelName<'_> {
    fn is_word(self) -> bool {
        self.text.len() > 1
    }

    /// False for a letter that may also be a flag, a direction or a drive.
    fn is_evident(self) -> bool {
        self.is_word() || self.text == "I"
    }

    fn is_rare(self) -> bool {
        RARE_LETTERS.iter().any(|(letter, _)| *letter == self.text)
    }

    fn is_among(self, words: &[&str]) -> bool {
        words.iter().any(|word| word.eq_ignore_ascii_case(self.text))
    }

    fn may_begin_sentence(self) -> bool {
        self.is_bare && (self.is_among(&SENTENCE_WORDS) || self.is_among(&COMMON_WORDS))
    }
}

impl LevelField {
    /// Learns from the headers of lines that begin a record.
    pub(super) fn learn(records: &[(&str, Surroundings<'_>)]) -> Option<LevelField> {
        let is_usual = records.iter().all(|(header, _)| plain::has_level(header));
        let found = LevelField::find(records, are_levels)?;
        Some(LevelField { is_usual, ..found })
    }

    /// Like [`LevelField::learn`], for a few lines that may be no records at all.
    pub(super) fn learn_strictly(records: &[(&str, Surroundings<'_>)]) -> Option<LevelField> {
        LevelField::find(records, |names, count| are_levels(names, count) && are_nothing_else(names, count))
    }

    /// The first position whose names are accepted. One with whole words is preferred, since letters may also be flags.
    fn find(
        records: &[(&str, Surroundings<'_>)],
        accepts: impl Fn(&[LevelName<'_>], usize) -> bool,
    ) -> Option<LevelField> {
        let mut with_letters = None;
        for position in LevelField::all() {
            let mut names: Vec<_> = records.iter().filter_map(|(_, line)| position.name(*line)).collect();
            let has_only_letters = !names.iter().any(|name| name.is_word());
            let rare: Vec<_> = names.extract_if(.., |name| name.is_rare()).collect();
            let rare_count = if has_only_letters { rare.len() } else { 0 };
            if 2 * rare_count > records.len() || !accepts(&names, records.len() - rare_count) {
                continue;
            }
            let has_lower_case = names.iter().any(|name| has_lower_case(name.text) && !name.may_begin_sentence());
            let may_be_flag = has_only_letters && may_be_flags(&names, &rare);
            let found = LevelField { has_lower_case, has_only_letters, may_be_flag, ..position };
            if names.iter().any(|name| name.is_word() && !name.is_bare) || with_letters.is_none() && has_lower_case {
                return Some(found);
            }
            with_letters.get_or_insert(found);
        }
        with_letters
    }

    fn all() -> impl Iterator<Item = LevelField> {
        let sides = [true, false].into_iter();
        sides.flat_map(|is_before_time| {
            (0..FIELDS_MAX).map(move |index| LevelField {
                is_before_time,
                index,
                is_usual: false,
                has_lower_case: false,
                has_only_letters: false,
                may_be_flag: false,
            })
        })
    }

    /// The severity number in this field of a line.
    pub(super) fn read(self, line: Surroundings<'_>) -> Option<u8> {
        self.level_name(line).map(|name| name.severity)
    }

    /// The level as this line spells it.
    pub(super) fn text(self, line: Surroundings<'_>) -> Option<&str> {
        self.level_name(line).map(|name| name.text)
    }

    fn level_name(self, line: Surroundings<'_>) -> Option<LevelName<'_>> {
        let name = self.name(line)?;
        let is_text = !self.has_lower_case && name.may_begin_sentence() || !self.has_only_letters && name.is_rare();
        (!is_text).then_some(name)
    }

    fn name(self, line: Surroundings<'_>) -> Option<LevelName<'_>> {
        let side = if self.is_before_time { line.before } else { line.after };
        let (field, rest) = fields(side).nth(self.index)?;
        // Android writes `E/Tag`, and others `level=E` or `*ERROR*`.
        let value = field.rsplit('=').next()?.split('/').next()?;
        let text = value.trim_matches(|next: char| !next.is_alphanumeric());
        let rare = RARE_LETTERS.iter().find(|(letter, _)| *letter == text);
        let severity = rare.map(|(_, level)| level.lowest().0).or_else(|| level::from_field(text))?;
        let is_before_word = rest.strip_prefix(' ').is_some_and(|next| next.starts_with(char::is_alphanumeric));
        Some(LevelName { text, severity, is_bare: has_lower_case(text) && text == field && is_before_word })
    }
}

fn has_lower_case(text: &str) -> bool {
    text.bytes().any(|byte| byte.is_ascii_lowercase())
}

/// Whether so few letters could mean something else, and that would give records a wrong level of a problem.
fn may_be_flags(names: &[LevelName<'_>], rare: &[LevelName<'_>]) -> bool {
    let different: BTreeSet<&str> = names.iter().map(|name| name.text).collect();
    different.len() < EVIDENT_LETTERS_MIN
        && names.iter().chain(rare).any(|name| name.severity >= Level::Warn.lowest().0)
}

/// Whether the names in one field of so many records are their levels.
fn are_levels(names: &[LevelName<'_>], records: usize) -> bool {
    let Some(first) = names.first() else { return false };
    if names.iter().all(|name| name.may_begin_sentence()) {
        return false;
    }
    // A message may be repeated, and `Error` or `I` may be one of its words. So one name alone must look like a level.
    let is_varied = names.iter().any(|name| name.text != first.text);
    let is_distinct = first.text.len() > 2 && first.text.bytes().all(|byte| byte.is_ascii_uppercase());
    let is_calm = first.severity < Level::Warn.lowest().0;
    let is_enough = names.len() >= 2 && (is_varied || is_distinct || is_calm);
    // Different names that are whole words are no chance, so the other lines may have names that are unknown here.
    let tenths_min = if is_varied && names.iter().all(|name| name.text.len() > 2) { 5 } else { 9 };
    is_enough && 10 * names.len() >= tenths_min * records
}

/// Whether nearly all records have a name that is unlikely to be a word of a message, a flag, a direction or the letter of a drive.
fn are_nothing_else(names: &[LevelName<'_>], records: usize) -> bool {
    let names: Vec<_> = names.iter().filter(|name| !name.is_among(&COMMON_WORDS)).collect();
    let has_evident_name = names.iter().any(|name| name.is_evident());
    has_evident_name && names.len() >= RECORDS_MIN && 10 * names.len() >= 9 * records
}

/// Whether a header has the whole name of a level anywhere.
pub(super) fn has_level_word(header: &str) -> bool {
    let mut words = header.split(|next: char| !next.is_alphanumeric());
    words.any(|word| {
        level::from_text(word).is_some() && !COMMON_WORDS.iter().any(|common| common.eq_ignore_ascii_case(word))
    })
}

/// Whether a line without a known level may be a warning or an error.
///
/// This depends on the line alone, and errs towards yes: any word of the header counts.
pub fn may_state_problem(line: &str) -> bool {
    let header = super::header(line);
    let mut severities = header.split(|next: char| !next.is_alphanumeric()).filter_map(level::from_field);
    severities.any(|severity| severity >= Level::Warn.lowest().0)
}

/// The words of a text, each with the text after it. A group in brackets is one word, and so is all between two bars or tabs that separate columns.
fn fields(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let column_mark = match text.trim_start_matches([' ', ']']).chars().next() {
        Some(first @ ('|' | '\t' | ';')) => Some(first),
        // A dash separates columns only if it directly follows the time.
        Some('-') if text.starts_with('-') => Some('-'),
        _ => None,
    };
    let mut rest = text;
    std::iter::from_fn(move || {
        if let Some(mark) = column_mark {
            rest = rest.split_once(mark)?.1;
            return Some(rest.split_at(rest.find(mark).unwrap_or(rest.len())));
        }
        rest = rest.trim_start_matches(SEPARATORS);
        let end = match rest.chars().next()? {
            '[' => rest.find(']'),
            '<' => rest.find('>'),
            _ => rest.find(|next| SEPARATORS.contains(&next) || next == '['),
        };
        let field;
        (field, rest) = rest.split_at(end.unwrap_or(rest.len()));
        Some((field, rest))
    })
}
