//! Entry points for fuzzing: any stored bytes are safe to read, and any text is safe to split.

use crate::{EscapedWords, LetterTrigrams, Needle, ShapeForms, ShapeIndex, ShapeMatcher, ShapeText, Splitter, WordSet};

/// Reads any bytes as stored shapes, once as they are and once with valid checksums, so that the code behind the
/// checksums is reached.
pub fn shape_index(data: &[u8]) {
    read_shapes(data.to_vec());
    let mut repaired = data.to_vec();
    crate::shape_index::repair_checksums(&mut repaired);
    read_shapes(repaired);
}

fn read_shapes(bytes: Vec<u8>) {
    let Ok(index) = ShapeIndex::open(bytes) else { return };
    let count = index.count();
    let mut handed_out = 0;
    if index.for_each(&mut |_, _| handed_out += 1).is_ok() {
        assert_eq!(handed_out, count, "a whole index hands out all of its shapes");
    }
    for needle in ["timeout ", "node-23", "검색", "*"] {
        let matcher = ShapeMatcher::new(Needle { text: needle, is_open_start: false, is_open_end: true });
        if let Ok(result) = index.find(&matcher, EscapedWords::Possible, None) {
            assert!(
                result
                    .always
                    .iter()
                    .chain(result.depends.iter().map(|(number, _)| number))
                    .all(|number| *number < count),
                "a number has a text"
            );
        }
    }
}

/// Reads any bytes as a set of words, as trigrams and as forms of variables.
pub fn word_set(data: &[u8]) {
    let mut repaired = data.to_vec();
    crate::word_set::repair_checksum(&mut repaired);
    if let Ok(set) = WordSet::read(repaired) {
        let keys = [0, 1 << 32, 1 << 63, u64::MAX];
        assert!(!set.may_hold_all(&keys) || keys.iter().all(|key| set.may_hold(*key)), "a set answers alike");
    }
    if let Ok(trigrams) = LetterTrigrams::read(data) {
        assert!(trigrams.may_hold_all(&[]), "nothing is always held");
    }
    let mut repaired = data.to_vec();
    crate::shape_forms::repair_checksum(&mut repaired);
    for bytes in [data, &repaired] {
        let count =
            bytes.get(8..).and_then(|rest| rest.first_chunk::<4>()).map_or(0, |count| u32::from_le_bytes(*count));
        if let Ok(forms) = ShapeForms::read(bytes, count) {
            let again = ShapeForms::read(&forms.encode(count, 1), count).expect("what was written is read");
            assert!((0..count.min(1_000)).all(|shape| again.get(shape) == forms.get(shape)), "forms are written alike");
        }
    }
}

/// Splits any text, and judges its first bytes as a needle by the shape of the rest.
pub fn splitter(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let middle = (0..=text.len().min(12)).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
    let (needle, text) = text.split_at(middle);
    let mut splitter = Splitter::new();
    let Some(split) = splitter.split(text) else { return };
    assert!(!split.shape.bytes().any(|byte| byte.is_ascii_digit()), "digits are in variables");
    for is_open in [false, true] {
        let matcher = ShapeMatcher::new(Needle { text: needle, is_open_start: is_open, is_open_end: is_open });
        let mut forms = ShapeForms::default();
        forms.widen(0, split.variables());
        for forms in [None, forms.get(0)] {
            let is_match = matcher.needles()[0].is_match(text);
            match matcher.verdict(ShapeText::new(split.shape, forms)) {
                crate::ShapeVerdict::Always => assert!(is_match, "always: {needle:?} in {text:?}"),
                crate::ShapeVerdict::Never => assert!(!is_match, "never: {needle:?} in {text:?}"),
                crate::ShapeVerdict::Depends(_) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests;
