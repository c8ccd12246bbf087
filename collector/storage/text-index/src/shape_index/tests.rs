use super::*;
use crate::limits::WORD_INDEX_WORDS_MAX;
use crate::splitter::PLACEHOLDER;
use crate::tests::{rich_text_and_term, term_needle};
use crate::{Needle, ShapeTable, Splitter, for_each_key_in_variables};
use proptest::prelude::*;

const LEVEL: i32 = 3;

fn whole(text: &str) -> Needle<'_> {
    Needle { text, is_open_start: false, is_open_end: false }
}

fn opened(texts: &[&str]) -> ShapeIndex {
    ShapeIndex::open(ShapeIndex::encode(texts, LEVEL)).unwrap()
}

/// Sorted texts of words of letters: `word a … p` times as many as wanted.
fn many_texts(count: usize) -> Vec<String> {
    let letters = |number: usize| -> String {
        (0..5).map(|digit| char::from(b"abcdefghijklmnop"[(number >> (4 * digit)) & 15])).collect()
    };
    let mut texts: Vec<String> = (0..count)
        .map(|number| format!("user {} failed {PLACEHOLDER} 검색{}", letters(number % 4096), letters(number)))
        .collect();
    texts.sort();
    texts
}

fn slices(texts: &[String]) -> Vec<&str> {
    texts.iter().map(String::as_str).collect()
}

#[test]
fn every_text_comes_back_under_its_number() {
    for count in [0, 1, 255, 256, 257, 1000] {
        let texts = many_texts(count);
        let index = opened(&slices(&texts));
        assert_eq!(usize::try_from(index.count()).unwrap(), count);
        let mut all = Vec::new();
        index.for_each(&mut |number, text| all.push((number, text.to_owned()))).unwrap();
        assert_eq!(all, (0..).zip(texts.iter().cloned()).collect::<Vec<_>>());
        for (number, text) in (0..).zip(&texts) {
            assert_eq!(index.text(number).unwrap().as_ref(), Some(text));
        }
        assert_eq!(index.text(index.count()).unwrap(), None);
        let list = index.unpack().unwrap();
        assert!(list.count() == count && list.iter().eq(texts.iter()));
        assert_eq!(list.get(count), None);
    }
}

#[track_caller]
fn check(index: &ShapeIndex, needle: Needle<'_>) -> ShapeResult {
    let matcher = ShapeMatcher::new(needle);
    let mut want = ShapeResult::default();
    index.for_each(&mut |number, text| want.take(number, matcher.verdict(ShapeText::new(text, None)))).unwrap();
    assert_eq!(index.find(&matcher, EscapedWords::Possible, None).unwrap(), want, "{needle:?}");
    want
}

#[test]
fn an_index_of_words_answers_as_a_scan_does() {
    let texts = many_texts(32_768);
    let index = opened(&slices(&texts));
    assert!(index.layout.words.len() > 1);
    assert_eq!(check(&index, whole("FAILED")).always.len(), texts.len());
    assert_eq!(check(&index, whole("abcba")).always.len(), 1 + check(&index, whole("user abcba")).always.len());
    assert_eq!(check(&index, whole("user aabaa failed")).always.len(), 8);
    assert_eq!(check(&index, whole("검색")).always.len(), texts.len());
    assert_eq!(check(&index, whole("absent")), ShapeResult::default());
    assert_eq!(check(&index, whole("user aabaa failed 42")).depends.len(), 8);
    assert_eq!(check(&index, whole("42")).depends.len(), texts.len());
    let open = Needle { text: "failed", is_open_start: true, is_open_end: true };
    assert_eq!(check(&index, open).always.len(), texts.len());
}

#[test]
fn shapes_of_too_many_words_are_scanned() {
    let texts = many_texts(WORD_INDEX_WORDS_MAX);
    let index = opened(&slices(&texts));
    assert!(index.layout.words.is_empty());
    assert_eq!(check(&index, whole("user aabaa")).always.len(), 16);
    assert!(index.needs_forms(&ShapeMatcher::new(whole("user")), EscapedWords::Absent));
}

#[test]
fn a_word_is_found_without_the_texts_of_shapes() {
    let mut bytes = ShapeIndex::encode(&["disk full", "full\\n", "job\\nfull"], LEVEL);
    let block = ShapeIndex::open(bytes.clone()).unwrap().layout.blocks[0].offset;
    bytes[block] ^= 1;
    let index = ShapeIndex::open(bytes).unwrap();
    let matcher = ShapeMatcher::new(whole("Full"));
    let want = ShapeResult { always: vec![0, 1], depends: Vec::new() };
    assert_eq!(index.find(&matcher, EscapedWords::Absent, None), Ok(want));
    assert!(!index.needs_forms(&matcher, EscapedWords::Absent));
    assert!(index.find(&matcher, EscapedWords::Possible, None).is_err(), "the last shape must be judged");
}

#[test]
fn each_flipped_bit_of_a_small_index_is_found() {
    let texts = many_texts(300);
    let bytes = ShapeIndex::encode(&slices(&texts), LEVEL);
    for at in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[at] ^= 1 << (at % 8);
        let read = ShapeIndex::open(damaged).and_then(|index| {
            index.unpack()?;
            index.find(&ShapeMatcher::new(whole("failed")), EscapedWords::Absent, None)
        });
        assert!(read.is_err(), "byte {at}");
    }
    for length in (0..bytes.len()).step_by(7) {
        assert!(ShapeIndex::open(bytes[..length].to_vec()).is_err(), "{length} bytes");
    }
    assert!(ShapeIndex::open([&bytes[..], &[0]].concat()).is_err());
}

#[test]
fn damage_says_where_and_what() {
    let mut bytes = ShapeIndex::encode(&["a", "b"], LEVEL);
    let last = bytes.len() - 1;
    bytes[last] ^= 1;
    let index = ShapeIndex::open(bytes.clone()).unwrap();
    let error = index.find(&ShapeMatcher::new(whole("a")), EscapedWords::Absent, None).unwrap_err().to_string();
    assert!(error.starts_with("block of words at byte "), "{error}");
    assert_eq!(index.unpack().unwrap().count(), 2);
    bytes[52] ^= 1;
    let error = ShapeIndex::open(bytes).unwrap().text(0).unwrap_err().to_string();
    assert!(error.starts_with("block of shapes at byte 52 has checksum "), "{error}");
    let mut bytes = ShapeIndex::encode(&["a", "b"], LEVEL);
    bytes[12] = 9;
    let error = ShapeIndex::open(bytes).unwrap_err().to_string();
    assert_eq!(error, "shape index has version 9; this program reads only version 1");
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(1024))]

    /// The whole road: split, number, sort, store, open, find.
    #[test]
    fn an_index_never_misleads(all in proptest::collection::vec(rich_text_and_term(), 1..20)) {
        let mut splitter = Splitter::new();
        let mut table = ShapeTable::new(MERGED_SHAPES);
        let numbers: Vec<Option<u32>> =
            all.iter().map(|(text, _)| splitter.split(text).and_then(|split| table.number(split.shape))).collect();
        let sorted = table.sorted();
        let index = opened(&sorted.texts);
        for (_, term) in &all {
            let matcher = ShapeMatcher::new(term_needle(term));
            for ((text, _), number) in all.iter().zip(&numbers) {
                let Some(number) = number.map(|number| sorted.final_number[usize::try_from(number).unwrap()]) else { continue };
                // The text is a row group of its own, so that no other text's keys hide a missing one.
                let mut keys = Vec::new();
                for_each_key_in_variables(splitter.split(text).unwrap(), &mut |key| keys.push(key));
                let escaped = matcher.escaped_words(|wanted| wanted.iter().all(|key| keys.contains(key)));
                let result = index.find(&matcher, escaped, None).unwrap();
                let is_match = testkit::naive::term_matches(term, text);
                prop_assert!(is_match || !result.always.contains(&number), "{:?} in {:?}", term, text);
                prop_assert!(!is_match || result.always.contains(&number) || result.depends.iter().any(|(depends, _)| *depends == number), "{:?} in {:?}", term, text);
            }
        }
    }
}
