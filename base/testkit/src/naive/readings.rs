//! The raw and the decoded forms of a text; see "Escape sequences and colour codes" in docs/reference/query-language.md.

use super::is_word_character;
use unicode_normalization::char::canonical_combining_class;

/// The text and its other readings: each is the one before with its escapes resolved, four at most.
pub fn readings(text: &str) -> Vec<String> {
    let mut all = vec![text.to_owned()];
    while let Some(last) = all.last()
        && all.len() < 4
    {
        let next = without_codes(&resolved(&last.chars().collect::<Vec<char>>()));
        if next == *last {
            break;
        }
        all.push(next);
    }
    all
}

fn resolved(text: &[char]) -> Vec<char> {
    let mut out = Vec::new();
    let mut at = 0;
    while at < text.len() {
        let escape = if text[at] == '\\' { escape(&text[at + 1..]) } else { None };
        let escape = escape.filter(|(_, length)| !is_marked(text, at + 1 + length));
        match escape {
            Some((character, length)) => {
                out.push(character);
                at += 1 + length;
            }
            None => {
                out.push(text[at]);
                at += 1;
            }
        }
    }
    out
}

/// What stands for a character behind a backslash, and its length.
fn escape(behind: &[char]) -> Option<(char, usize)> {
    let of_letter = |letter| match letter {
        'n' => Some('\n'),
        'r' => Some('\r'),
        't' => Some('\t'),
        'b' => Some('\u{8}'),
        'f' => Some('\u{c}'),
        '"' | '\'' | '/' | '\\' => Some(letter),
        _ => None,
    };
    let begins = |with: &str| behind.iter().copied().take(with.len()).eq(with.chars());
    if let Some(character) = of_letter(*behind.first()?) {
        return Some((character, 1));
    }
    if begins("e[") {
        return Some(('\u{1b}', 1));
    }
    if begins("033[") {
        return Some(('\u{1b}', 3));
    }
    let (character, length) = if begins("u{") {
        let digits = behind[2..].iter().position(|character| *character == '}').filter(|digits| *digits <= 6)?;
        (char::from_u32(number(&behind[2..2 + digits])?)?, digits + 3)
    } else if begins("u") {
        let first = number(behind.get(1..5)?)?;
        match first {
            0xd800..0xdc00 if behind.get(5..7)? == ['\\', 'u'] => {
                let second = number(behind.get(7..11)?).filter(|second| (0xdc00..0xe000).contains(second))?;
                (char::from_u32(0x1_0000 + ((first - 0xd800) << 10) + (second - 0xdc00))?, 11)
            }
            _ => (char::from_u32(first)?, 5),
        }
    } else if begins("x") {
        (char::from_u32(number(behind.get(1..3)?).filter(|number| *number < 0x80)?)?, 3)
    } else {
        return None;
    };
    let is_left_alone = character.is_ascii_alphanumeric() || "-_\u{1a}\u{17f}\u{212a}".contains(character);
    (!is_left_alone).then_some((character, length))
}

fn number(digits: &[char]) -> Option<u32> {
    if digits.is_empty() {
        return None;
    }
    digits.iter().try_fold(0, |sum: u32, digit| Some(sum * 16 + digit.to_digit(16)?))
}

/// Takes out what colours a text. Between two word characters a space is left.
fn without_codes(text: &[char]) -> String {
    let mut out: Vec<char> = Vec::new();
    let mut at = 0;
    let mut is_behind_code = false;
    while at < text.len() {
        if let Some(length) = code(&text[at..]).filter(|length| !is_marked(text, at + length)) {
            at += length;
            is_behind_code = true;
            continue;
        }
        let letter = out.iter().rfind(|last| canonical_combining_class(**last) == 0 || **last == '\u{345}');
        if is_behind_code && is_word_character(&text[at]) && letter.is_some_and(is_word_character) {
            out.push(' ');
        }
        is_behind_code = false;
        out.push(text[at]);
        at += 1;
    }
    out.into_iter().collect()
}

/// True when a combining mark stands here. It changes the character before it, which then ends no escape and no code.
/// Among several, U+0345 does not count: folded it is a letter.
fn is_marked(text: &[char], at: usize) -> bool {
    let marks = text[at..].iter().take_while(|character| canonical_combining_class(**character) != 0);
    marks.filter(|mark| **mark != '\u{345}').count() > 0
}

/// Length of the code that a text begins with.
fn code(text: &[char]) -> Option<usize> {
    match text {
        ['\u{1b}', '(' | ')', '0' | 'A' | 'B', ..] => Some(3),
        ['\u{1b}', '[', rest @ ..] => {
            let end = rest.iter().position(|character| !(' '..='?').contains(character))?;
            ('@'..='~').contains(&rest[end]).then_some(end + 3)
        }
        _ => None,
    }
}
