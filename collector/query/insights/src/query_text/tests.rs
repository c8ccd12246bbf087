use super::*;
use model::{Present, Signal};

#[track_caller]
fn check(query_text: &str, wanted: &str) {
    assert_eq!(query_text, wanted);
    let present = Present { signal: Signal::Logs, ..Present::from(basics::Timestamp(0)) };
    search_lang::parse(query_text, present).unwrap_or_else(|error| panic!("{query_text}: {error}"));
}

#[test]
fn values_are_quoted_where_the_language_would_read_them_otherwise() {
    check(&equals("service", "payment"), "service=payment");
    check(&equals("service.version", "2.14.0"), "service.version=2.14.0");
    check(&equals("name", "POST /charges"), r#"name="POST /charges""#);
    check(&equals("name", r#"say "hi" \o/"#), r#"name="say \"hi\" \\o/""#);
    check(&equals("name", "OR"), r#"name="OR""#);
    check(&equals("name", "결제"), r#"name="결제""#);
    check(&one_of("name", ["a", "b c"].into_iter()), r#"name in (a, "b c")"#);
    check(&one_of("name", ["a"].into_iter()), "name=a");
    check(&for_service(UNNAMED_SERVICE), "(NOT service:* OR service=unknown_service)");
}

#[test]
fn a_message_is_queried_by_its_fixed_words() {
    check(
        &for_shape("charge of \u{1a},\u{1a} KRW failed: \u{1a} (x)"),
        r#"body:"charge of" body:"KRW failed:" body:"(x)""#,
    );
    check(&for_shape("first\n  second\t\u{1a}"), r#"body:"first" body:"second""#);
    check(&for_shape("\u{1a}"), "body:*");
}

#[test]
fn a_long_message_is_queried_by_its_prefix() {
    let query_text = for_shape(&"word ".repeat(1_000));
    assert!(query_text.len() < 200 && query_text.ends_with("word\""), "{query_text}");
    assert_eq!(for_shape(&"x".repeat(1_000)), "body:*");
}
