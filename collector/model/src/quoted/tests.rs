use super::*;

#[track_caller]
fn check(text: &str, want: Option<usize>) {
    let bytes = text.as_bytes();
    assert_eq!(find_closing_quote(bytes, 1, bytes[0]), want, "input: {text}");
}

#[test]
fn a_string_ends_at_the_first_unescaped_quote_of_its_kind() {
    check("''", Some(1));
    check("'ab' 'c'", Some(3));
    check(r#""a'b""#, Some(4));
    check(r"'a\'b'", Some(5));
    check(r"'a\\'b'", Some(4));
    check(r"'\é'", Some(4));
}

#[test]
fn a_truncated_string_has_no_end() {
    check("'", None);
    check("'ab", None);
    check(r"'ab\", None);
    check(r"'ab\'", None);
}
