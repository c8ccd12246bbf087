use super::*;

#[test]
fn escapes_are_resolved_except_in_backquotes() {
    assert_eq!(parse(r#""é\n\"\x41\101\u00e9\U0001f600" x"#), Ok(("é\n\"AAé😀".into(), " x")));
    assert_eq!(parse(r"'\xff'"), Ok((vec![0xff], "")));
    assert_eq!(parse(r"`\d\`x"), Ok((r"\d\".into(), "x")));
    assert_eq!(parse(r"'a\'"), Err(GoStringError::Unclosed));
    for text in [r"'\d'", r"'\é'", r"'\x4'", r"'\400'", r"'\ud800'", r"'\"] {
        assert_eq!(parse(text), Err(GoStringError::InvalidEscape), "{text}");
    }
}
