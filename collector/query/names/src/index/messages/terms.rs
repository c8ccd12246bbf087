//! Turns messages and queries into the terms by which they are compared.
//!
//! All terms are written as [`NameKey`]s. A word with a digit has no term, because it is a variable of its message.
//!
//! | Text | Terms of a message | Why |
//! |---|---|---|
//! | `rounding` | `rounding`, `round` | The stem matches other forms, and the whole word matches typing errors |
//! | `KeyError` | `key`, `error`, `keyerror` | |
//! | `접근권한이` | `접근`, `근권`, `권한`, `한이` | Korean joins nouns, particles and endings, so pairs of syllables are compared |
//! | `없음` | `없음`, `없` | A stem of one syllable is in no pair |
//!
//! A query leaves out Korean particles and endings, and the most common English words.
//!
//! Start at [`Analyzer::message_terms`] and [`Analyzer::query_words`].

use crate::limits::{MESSAGE_QUERY_WORDS_MAX, TERM_BYTES_MAX};
use crate::name_key::NameKey;
use std::collections::{BTreeSet, HashMap};
use tantivy::tokenizer::{Language, RawTokenizer, Stemmer, TextAnalyzer};
use text_index::{CharacterKind, character_kind};
use unicode_normalization::UnicodeNormalization;

const STOP_WORDS: [&str; 22] = [
    "an", "and", "are", "as", "at", "be", "been", "by", "for", "from", "in", "is", "it", "of", "on", "or", "that",
    "the", "this", "to", "was", "with",
];
/// Korean particles, and the endings of verbs and adjectives.
const ENDINGS: &str = "이 가 은 는 을 를 의 에 와 과 도 만 로 으로 에서 에게 에는 에서는 으로는 부터 까지 보다 \
                       다 음 고 지 기 어 아 요 함 됨 된 될 할 어요 아요 어서 아서 는데 으면 었다 았다 었음 았음 었어요 았어요 \
                       니다 습니다 입니다 었습니다 았습니다";
/// The first syllables of the forms of `하다` and `되다`, which make a verb of a noun: `실패했습니다`.
const VERB_SYLLABLES: [char; 12] = ['하', '한', '할', '합', '해', '했', '되', '된', '될', '됩', '돼', '됐'];

/// Splits texts into terms, and remembers the terms of each word.
pub(super) struct Analyzer {
    stemmer: TextAnalyzer,
    /// The terms of each word, each followed by a space.
    known: HashMap<Box<str>, Box<str>>,
}

/// One word of a query, or one pair of its syllables.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct QueryWord {
    /// As it was typed.
    pub(super) term: String,
    /// Its stem, or the term again.
    pub(super) stem: String,
    /// The share of the typed word that it stands for.
    pub(super) weight: f32,
}

impl Analyzer {
    pub(super) fn new() -> Analyzer {
        let stemmer = TextAnalyzer::builder(RawTokenizer::default()).filter(Stemmer::new(Language::English)).build();
        Analyzer { stemmer, known: HashMap::new() }
    }

    /// Appends the terms of a message, each followed by a space, and returns the number of its words.
    pub(super) fn message_terms(&mut self, text: &str, terms: &mut String) -> usize {
        let words = split_words(text);
        for word in &words {
            if !self.known.contains_key(word.as_str()) {
                let of_word: String = self.word_terms(word).into_iter().map(|term| term + " ").collect();
                self.known.insert(word.as_str().into(), of_word.into());
            }
            terms.push_str(&self.known[word.as_str()]);
        }
        words.len()
    }

    /// The terms of all messages so far.
    pub(super) fn all_terms(&self) -> BTreeSet<&str> {
        self.known.values().flat_map(|terms| terms.split_terminator(' ')).collect()
    }

    /// Splits a query into distinct words.
    pub(super) fn query_words(&mut self, text: &str) -> Vec<QueryWord> {
        let mut words: Vec<QueryWord> = Vec::new();
        for typed in split_words(text) {
            let of_typed = if is_syllabic(&typed) { syllabic_query_words(&typed) } else { self.stemmed_words(&typed) };
            for word in of_typed {
                if !word.term.is_empty() && !words.iter().any(|known| known.term == word.term) {
                    words.push(word);
                }
            }
        }
        words.truncate(MESSAGE_QUERY_WORDS_MAX);
        words
    }

    fn word_terms(&mut self, word: &str) -> BTreeSet<String> {
        if is_syllabic(word) {
            let mut terms: BTreeSet<String> = syllable_pairs(word).into_iter().collect();
            let stem = korean_stem(word);
            if stem.chars().count() == 1 {
                terms.insert(key(stem));
            }
            return terms;
        }
        let name_key = NameKey::new(word, TERM_BYTES_MAX);
        let mut terms = BTreeSet::from([name_key.letters.clone()]);
        for part in name_key.words() {
            terms.insert(part.to_owned());
            terms.insert(self.stem(part));
        }
        terms
    }

    fn stemmed_words(&mut self, typed: &str) -> Vec<QueryWord> {
        let name_key = NameKey::new(typed, TERM_BYTES_MAX);
        let parts = name_key.words().filter(|part| part.len() > 1 && !STOP_WORDS.contains(part));
        parts.map(|part| QueryWord { term: part.to_owned(), stem: self.stem(part), weight: 1.0 }).collect()
    }

    fn stem(&mut self, word: &str) -> String {
        let mut tokens = self.stemmer.token_stream(word);
        tokens.next().map_or_else(|| word.to_owned(), |token| token.text.clone())
    }
}

/// Splits at separators and between scripts, and leaves out the words with a digit.
fn split_words(text: &str) -> Vec<String> {
    let characters: Vec<char> = if text.is_ascii() { text.chars().collect() } else { text.nfc().collect() };
    let runs = characters.chunk_by(|left, right| character_kind(*left) == character_kind(*right));
    let words = runs.filter(|run| character_kind(run[0]) != CharacterKind::Separator);
    words.filter(|word| !word.iter().any(char::is_ascii_digit)).map(String::from_iter).collect()
}

/// True for Hangul, Han and Kana.
fn is_syllabic(word: &str) -> bool {
    word.starts_with(|first: char| character_kind(first) == CharacterKind::Single)
}

fn syllabic_query_words(typed: &str) -> Vec<QueryWord> {
    // A particle after a Latin word or a number is a word of its own here: `password를`.
    if is_ending(typed) {
        return Vec::new();
    }
    let stem = korean_stem(typed);
    if stem.chars().count() == 1 {
        // `경로` is a noun, although it looks like `경` with a particle.
        let term = syllable_pairs(typed).into_iter().next().unwrap_or_else(|| key(stem));
        return vec![QueryWord { term, stem: key(stem), weight: 1.0 }];
    }
    let pairs = syllable_pairs(stem);
    // Most nouns have two syllables, so every second pair of a compound spans two of them and counts for little.
    let weights = [1.0, 0.3].into_iter().cycle();
    pairs.into_iter().zip(weights).map(|(term, weight)| QueryWord { stem: term.clone(), term, weight }).collect()
}

/// Removes the longest particle or ending: `결제가` and `결제했습니다` give `결제`.
fn korean_stem(word: &str) -> &str {
    for (syllables_before, (at, _)) in word.char_indices().enumerate().skip(1) {
        let rest = &word[at..];
        let is_verb = syllables_before >= 2 && rest.starts_with(VERB_SYLLABLES) && rest.chars().count() >= 2;
        if is_verb || is_ending(rest) {
            return &word[..at];
        }
    }
    word
}

fn is_ending(text: &str) -> bool {
    ENDINGS.split(' ').any(|ending| ending == text)
}

fn syllable_pairs(word: &str) -> Vec<String> {
    let syllables: Vec<char> = word.chars().collect();
    syllables.windows(2).map(|pair| key(&String::from_iter(pair))).collect()
}

fn key(text: &str) -> String {
    NameKey::new(text, TERM_BYTES_MAX).letters
}
