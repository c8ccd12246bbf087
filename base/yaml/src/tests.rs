use super::*;

const SETTINGS: Settings = Settings { expands_aliases: true, bytes_max: 300, values_max: 8, depth_max: 3 };

#[test]
fn aliases_and_merge_keys_are_expanded_only_on_request() {
    let read = |settings| documents("a: &a {b: 1}\n<<: *a\n", settings).unwrap().remove(0).root;
    assert_eq!(read(SETTINGS).text_for("b").unwrap(), "1");
    let written = read(Settings { expands_aliases: false, ..SETTINGS });
    assert!(written.get("a").unwrap().has_anchor && written.get("b").is_none());
    assert!(matches!(written.get("<<").unwrap().content(), Content::Alias));
}

#[test]
fn bytes_values_and_depth_are_limited() {
    assert!(documents("{a: 1, b: 2, c: 3, d: 4, e: [[5]]}", SETTINGS).is_ok());
    for text in ["[1, 2, 3, 4, 5, 6, 7, 8]", "[&a [[1]], [*a]]", &format!("[&a {}, *a]", "x".repeat(150))] {
        assert!(matches!(documents(text, SETTINGS), Err(YamlError::TooLarge(_))), "{text}");
    }
}

#[test]
fn a_special_space_that_breaks_the_syntax_is_named() {
    for (text, line, name) in [
        ("a:\u{a0}1\nb: 2\n", 1, "a no-break space (U+00A0)"),
        ("a: 1\nb:\u{3000}2\nc: 3\n", 2, "a special space (U+3000)"),
    ] {
        let Err(YamlError::Syntax(error)) = documents(text, SETTINGS) else { panic!("{text:?} was read") };
        assert!(error.message.contains(name) && (error.line, error.column) == (line, 3), "{error:?}");
    }
}
