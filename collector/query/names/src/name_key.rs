//! The form in which names are compared: the keys that a person presses to type them.
//!
//! Case, accents and punctuation are dropped. Hangul becomes its keys on the standard two-set keyboard, written as
//! upper-case ASCII, which no folded text contains. A wrong jamo is then one wrong letter, and every state of a syllable
//! under composition is a prefix of the finished text: `줌` (`WNA`) is on the way to `주문` (`WNANS`). Shift is ignored,
//! so `ㄲ` equals `ㄱ` and `ㅖ` equals `ㅔ`.
//!
//! Start at [`NameKey::new`].

use std::ops::Range;
use text_index::{CharacterKind, character_kind, fold_character};
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::decompose_compatible;

/// The keys of the leading consonants, from U+1100.
const LEADING: [&str; 19] =
    ["R", "R", "S", "E", "E", "F", "A", "Q", "Q", "T", "T", "D", "W", "W", "C", "Z", "X", "V", "G"];
/// The keys of the vowels, from U+1161.
const VOWELS: [&str; 21] =
    ["K", "O", "I", "O", "J", "P", "U", "P", "H", "HK", "HO", "HL", "Y", "N", "NJ", "NP", "NL", "B", "M", "ML", "L"];
/// The keys of the trailing consonants, from U+11A8.
const TRAILING: [&str; 27] = [
    "R", "R", "RT", "S", "SW", "SG", "E", "F", "FR", "FA", "FQ", "FT", "FX", "FV", "FG", "A", "Q", "QT", "T", "T", "D",
    "W", "C", "Z", "X", "V", "G",
];

/// A text as its letters, with the places of its words.
#[derive(Debug, Default)]
pub(crate) struct NameKey {
    /// All words without separators.
    pub(crate) letters: String,
    words: Vec<Range<usize>>,
    /// Where a syllable of Hangul, Han or Kana starts inside a word. These scripts join words without a separator.
    syllables: Vec<usize>,
}

impl NameKey {
    /// Splits at separators, between scripts and at the capitals of `camelCase`. Stops after about `bytes_max` of letters.
    pub(crate) fn new(text: &str, bytes_max: usize) -> NameKey {
        let characters: Vec<char> = text.nfc().collect();
        let mut key = NameKey::default();
        let mut start = 0;
        for (at, character) in characters.iter().enumerate() {
            if key.letters.len() >= bytes_max {
                break;
            }
            let kind = character_kind(*character);
            if at > 0 && starts_word(characters[at - 1], *character, characters.get(at + 1).copied()) {
                start = key.end_word(start);
            }
            if kind == CharacterKind::Single && start < key.letters.len() {
                key.syllables.push(key.letters.len());
            }
            if kind != CharacterKind::Separator {
                decompose_compatible(*character, |part| push_letter(part, &mut key.letters));
            }
        }
        key.end_word(start);
        key
    }

    fn end_word(&mut self, start: usize) -> usize {
        if start < self.letters.len() {
            self.words.push(start..self.letters.len());
        }
        self.letters.len()
    }

    pub(crate) fn words(&self) -> impl Iterator<Item = &str> {
        self.words.iter().map(|word| &self.letters[word.clone()])
    }

    /// The words, and the rest of a word from each of its syllables on, separated by spaces.
    pub(crate) fn terms(&self) -> String {
        let tails = self.syllables.iter().filter_map(|start| {
            let word = self.words.get(self.words.partition_point(|word| word.end <= *start))?;
            Some(&self.letters[*start..word.end])
        });
        self.words().chain(tails).collect::<Vec<_>>().join(" ")
    }

    /// What the same keys give in the other keyboard layout: Hangul for Latin, and Latin for Hangul.
    pub(crate) fn in_other_layout(self) -> NameKey {
        NameKey { letters: self.letters.chars().map(swap_case).collect(), ..self }
    }
}

/// Inverts the case of an ASCII letter.
fn swap_case(letter: char) -> char {
    if letter.is_ascii_lowercase() { letter.to_ascii_uppercase() } else { letter.to_ascii_lowercase() }
}

fn starts_word(before: char, character: char, after: Option<char>) -> bool {
    let ends_acronym = before.is_uppercase() && after.is_some_and(char::is_lowercase);
    character_kind(before) != character_kind(character)
        || (character.is_uppercase() && (before.is_lowercase() || ends_acronym))
}

fn push_letter(character: char, letters: &mut String) {
    let code = character as usize;
    match character {
        '\u{1100}'..='\u{1112}' => letters.push_str(LEADING[code - 0x1100]),
        '\u{1161}'..='\u{1175}' => letters.push_str(VOWELS[code - 0x1161]),
        '\u{11a8}'..='\u{11c2}' => letters.push_str(TRAILING[code - 0x11a8]),
        // A lone `ㅀ` or `ㅄ` decomposes to an archaic leading consonant.
        '\u{111a}' => letters.push_str("FG"),
        '\u{1121}' => letters.push_str("QT"),
        // Accents.
        '\u{300}'..='\u{36f}' => {}
        _ if character_kind(character) == CharacterKind::Separator => {}
        _ => letters.push(fold_character(character)),
    }
}

#[cfg(test)]
mod tests;
