//! Finds the field of a header in which most lines have a level.

use crate::{level, plain};

/// The fields on each side of the time that may hold the level.
const FIELDS_MAX: usize = 8;
const SEPARATORS: [char; 10] = [' ', '\t', '|', ',', ';', ':', '^', ']', '>', '"'];
/// Levels of some programs that more often begin a message or report an outcome.
const COMMON_WORDS: [&str; 7] = ["log", "로그", "note", "system", "success", "fail", "config"];
/// The lines with a time that must agree, where the other lines say nothing.
const RECORDS_MIN: usize = 5;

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
}

impl LevelField {
    /// Learns from the headers of lines that begin a record.
    pub(super) fn learn(records: &[(&str, Surroundings<'_>)]) -> Option<LevelField> {
        let is_usual = records.iter().all(|(header, _)| plain::has_level(header));
        let found = LevelField::all().find(|position| position.holds_levels(records))?;
        Some(LevelField { is_usual, ..found })
    }

    /// Like [`LevelField::learn`], for a few lines that may be no records at all.
    pub(super) fn learn_strictly(records: &[(&str, Surroundings<'_>)]) -> Option<LevelField> {
        LevelField::all().find(|position| position.holds_levels(records) && position.holds_nothing_else(records))
    }

    fn all() -> impl Iterator<Item = LevelField> {
        let sides = [true, false].into_iter();
        sides.flat_map(|is_before_time| {
            (0..FIELDS_MAX).map(move |index| LevelField { is_before_time, index, is_usual: false })
        })
    }

    /// The severity number in this field of a line.
    pub(super) fn read(self, line: Surroundings<'_>) -> Option<u8> {
        level::from_field(self.text(line)?)
    }

    fn holds_levels(self, records: &[(&str, Surroundings<'_>)]) -> bool {
        let texts = records.iter().filter_map(|(_, line)| self.text(*line));
        let names: Vec<&str> = texts.filter(|text| level::from_field(text).is_some()).collect();
        let Some(first) = names.first() else { return false };
        // A message may be repeated, and `Error` or `I` may be one of its words. So one name alone must look like a level.
        let is_varied = names.iter().any(|name| name != first);
        let is_distinct = first.len() > 2 && first.bytes().all(|byte| byte.is_ascii_uppercase());
        let is_calm = level::from_field(first) < Some(model::Level::Warn.lowest().0);
        let is_enough = self.is_usual || names.len() >= 2 && (is_varied || is_distinct || is_calm);
        // Different names that are whole words are no chance, so the other lines may have names that are unknown here.
        let tenths_min = if is_varied && names.iter().all(|name| name.len() > 2) { 5 } else { 9 };
        is_enough && 10 * names.len() >= tenths_min * records.len()
    }

    /// Whether nearly all lines have a name here that is unlikely to be a word of a message, a flag or the letter of a drive.
    fn holds_nothing_else(self, records: &[(&str, Surroundings<'_>)]) -> bool {
        let texts = records.iter().filter_map(|(_, line)| self.text(*line));
        let is_common_word = |text: &str| COMMON_WORDS.iter().any(|word| word.eq_ignore_ascii_case(text));
        let names: Vec<&str> =
            texts.filter(|text| level::from_field(text).is_some() && !is_common_word(text)).collect();
        let has_word = names.iter().any(|name| name.len() > 1);
        let has_letters_of_levels = names.contains(&"I") || names.contains(&"W") && names.contains(&"E");
        (has_word || has_letters_of_levels) && names.len() >= RECORDS_MIN && 10 * names.len() >= 9 * records.len()
    }

    fn text(self, line: Surroundings<'_>) -> Option<&str> {
        let field = fields(if self.is_before_time { line.before } else { line.after }).nth(self.index)?;
        // Android writes `E/Tag`, and others `level=E` or `*ERROR*`.
        let value = field.rsplit('=').next()?.split('/').next()?;
        Some(value.trim_matches(|next: char| !next.is_alphanumeric()))
    }
}

/// The words of a text. A group in brackets is one word, and so is all between two bars or tabs that separate columns.
fn fields(text: &str) -> impl Iterator<Item = &str> {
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
            return rest.split(mark).next();
        }
        rest = rest.trim_start_matches(SEPARATORS);
        let end = match rest.chars().next()? {
            '[' => rest.find(']'),
            '<' => rest.find('>'),
            _ => rest.find(|next| SEPARATORS.contains(&next) || next == '['),
        };
        let field;
        (field, rest) = rest.split_at(end.unwrap_or(rest.len()));
        Some(field)
    })
}
