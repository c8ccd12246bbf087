use super::*;
use crate::tests::rich_text;
use proptest::prelude::*;

fn readings(text: &str) -> Vec<String> {
    let mut all = Vec::new();
    any_reading(text, |reading| {
        all.push(reading.to_owned());
        false
    });
    all
}

/// The readings behind the text itself.
#[track_caller]
fn check(text: &str, want: &[&str]) {
    let found = readings(text);
    assert_eq!(found[0], text);
    assert_eq!(found[1..], *want, "{text:?}");
}

#[test]
fn a_text_without_escapes_has_one_reading() {
    check("disk full", &[]);
    check("", &[]);
    check(r"C:\Program Files\Windows", &[]);
    check("\u{1b} alone, \u{1b}[31", &[]);
}

#[test]
fn escapes_stand_for_their_characters() {
    check(r"a\nValueError\tb\r", &["a\nValueError\tb\r"]);
    check(r#"say \"hi\""#, &[r#"say "hi""#]);
    check(r"a=1\u0026b=\u003c2\u003E", &["a=1&b=<2>"]);
    check(r"caf\u00e9 \ud83d\ude00", &["café 😀"]);
    check(r"\/api\/v1", &["/api/v1"]);
    check(r"\x00end\u{7f}", &["\0end\u{7f}"]);
}

#[test]
fn what_is_no_escape_stays() {
    check(r"\users \u00 \ud83d \ude00x \xff \u{} \u{12345678}", &[]);
    check(r"\u0041 \u002d \u005f \u212a \x41", &[]);
    check("\\", &[]);
}

#[test]
fn json_within_json_is_resolved_step_by_step() {
    check(r"C:\\new", &[r"C:\new", "C:\new"]);
    check(r"\\\\n", &[r"\\n", r"\n", "\n"]);
    check(r"\\\\\\\\n", &[r"\\\\n", r"\\n", r"\n"]);
}

#[test]
fn colour_codes_are_borders_of_words_and_else_nothing() {
    check("\u{1b}[31mERROR\u{1b}[0m disk", &["ERROR disk"]);
    check("\u{1b}[1;38;5;9muser\u{1b}[0m=\u{1b}[mbob", &["user=bob"]);
    check("INFO\u{1b}[0m\u{1b}[36mstarted", &["INFO started"]);
    check("ERROR\u{1b}(B\u{1b}[m disk", &["ERROR disk"]);
    for escape in [r"\u001b", r"\u001B", r"\x1b", r"\033", r"\e", r"\u{1b}"] {
        check(&format!("{escape}[31mERROR{escape}[0m disk"), &["ERROR disk"]);
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(2048))]

    #[test]
    fn readings_are_those_of_the_reference(text in rich_text()) {
        prop_assert_eq!(readings(&text), testkit::naive::readings(&text), "{:?}", text);
    }

    #[test]
    fn letters_and_digits_of_a_reading_stand_in_the_text(text in rich_text()) {
        let folded = crate::fold(&text);
        for reading in readings(&text) {
            for run in crate::fold(&reading).split(|character: char| !character.is_ascii_alphanumeric()) {
                prop_assert!(folded.contains(run), "{:?} of {:?} in {:?}", run, reading, text);
            }
        }
    }
}
