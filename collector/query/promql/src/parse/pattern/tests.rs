use super::compile;
use crate::limits::PATTERN_BYTES_MAX;

#[track_caller]
fn check(pattern: &str, matching: &[&str], others: &[&str]) {
    let compiled = compile(pattern, PATTERN_BYTES_MAX).unwrap();
    for text in matching {
        assert!(compiled.is_match(text), "`{pattern}` should match {text:?}, as {compiled}");
    }
    for text in others {
        assert!(!compiled.is_match(text), "`{pattern}` should not match {text:?}, as {compiled}");
    }
}

#[track_caller]
fn refused(pattern: &str, reason: &str) {
    let problem = compile(pattern, PATTERN_BYTES_MAX).unwrap_err();
    assert!(problem.contains(reason), "{problem}");
}

#[test]
fn an_expression_matches_whole_texts_with_their_line_ends() {
    check("a|b", &["a", "b"], &["ab", "xa"]);
    check("a.c", &["abc", "a\nc"], &["ac"]);
}

#[test]
fn classes_of_characters_know_ascii_only() {
    check(r"\d+", &["123"], &["١٢٣"]);
    check(r"[\d_]+", &["1_2"], &["٣"]);
    check(r"\w", &["a"], &["é"]);
    check(r"[^\W]", &["a"], &["é", "-"]);
    check(r"a\b.*", &["a-", "aé"], &["ab"]);
}

#[test]
fn signs_inside_a_class_stand_for_themselves() {
    check("[a&&b]", &["a", "&", "b"], &["c"]);
    check("[[a]b]", &["[b]", "ab]"], &["a", "b"]);
    check("[a~~b]", &["~"], &["c"]);
    check("[]a]", &["]", "a"], &["b"]);
    check("[a-c-]", &["b", "-"], &["d"]);
    check("[[:alpha:]0]", &["x", "0"], &["1", ":"]);
}

#[test]
fn braces_that_count_nothing_stand_for_themselves() {
    check("a{", &["a{"], &["a"]);
    check("a{,2}", &["a{,2}"], &["aa"]);
    check("a{2,3}", &["aa", "aaa"], &["a", "aaaa"]);
    check("{{x}}", &["{{x}}"], &[]);
}

#[test]
fn quotations_octals_and_flags_are_read() {
    check(r"\Qa.b\E.", &["a.bc"], &["axbc"]);
    check(r"\0101", &["\u{8}1"], &[]);
    check(r"\101", &["A"], &[]);
    check(r"\x41\x{42}", &["AB"], &[]);
    check("(?i)get|PUT", &["GET", "put"], &["post"]);
    check("(?i:g)et", &["Get"], &["GET"]);
    check(r"a\/b\-c\_", &["a/b-c_"], &[]);
}

#[test]
fn what_re2_refuses_is_refused_with_its_reason() {
    refused("a**", "nested repetition");
    refused("x{2}{3}", "nested repetition");
    refused("x{1001}", "more than 1000 times");
    refused("a)(b", "unmatched `)`");
    refused("(a", "unclosed `(`");
    refused("[a", "unclosed `[`");
    refused(r"(a)\1", "backreference");
    refused("(?x) a", "unknown");
    refused("(?=a)", "unknown");
    refused("a\\", "trailing");
}
