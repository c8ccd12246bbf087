use super::*;

#[track_caller]
fn check(texts: &[&str], word: &str, want: &[u32]) {
    let blocks = encode(texts);
    let found = numbers_with(&blocks[word_block(word, blocks.len())], word, u32::try_from(texts.len()).unwrap());
    assert_eq!(found.as_deref(), Some(want), "{word:?}");
}

#[test]
fn texts_are_found_by_their_words() {
    let texts = ["Disk full", "disk_OK disk", "", "cafe\u{301} 검색이", "full\\ndisk", "disk"];
    check(&texts, "disk", &[0, 1, 5]);
    check(&texts, "full", &[0, 4]);
    check(&texts, "dis", &[]);
    for word in ["café", "검색", "색이"] {
        check(&texts, word, &[3]);
    }
    check(&texts, "검", &[]);
    check(&texts, ESCAPED, &[4]);
}

#[test]
fn long_runs_and_long_gaps_come_back() {
    let has_it = |number: &u32| (200..20_000).contains(number) || *number == 40_000;
    let texts: Vec<&str> = (0..40_001).map(|number| if has_it(&number) { "a b" } else { "b" }).collect();
    check(&texts, "a", &(0..40_001).filter(has_it).collect::<Vec<_>>());
    assert!(encode(&texts)[0].len() < 32, "runs take a few bytes each");
}

#[test]
fn a_malformed_block_names_no_text_that_does_not_exist() {
    let block = encode(&["a b", "a", "c", "a c"]).remove(0);
    assert_eq!(numbers_with(&block, "a", 3), None);
    assert_eq!(numbers_with(&block[..block.len() - 1], "c", 4), None);
    for (at, bit) in (0..block.len()).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
        let mut damaged = block.clone();
        damaged[at] ^= 1 << bit;
        let numbers = numbers_with(&damaged, "a", 4).unwrap_or_default();
        assert!(numbers.is_sorted() && numbers.iter().all(|number| *number < 4), "byte {at}, bit {bit}");
    }
}
