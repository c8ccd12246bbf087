use crate::entry::Entry;
use crate::*;

const SUBJECTS: [&[Entry]; 16] = [
    access::ENTRIES,
    alerting::ENTRIES,
    bridge::ENTRIES,
    dashboard::ENTRIES,
    file::ENTRIES,
    finding::ENTRIES,
    grafana::ENTRIES,
    incident::ENTRIES,
    infrastructure::ENTRIES,
    ingestion::ENTRIES,
    pipe::ENTRIES,
    query::ENTRIES,
    search::ENTRIES,
    step::ENTRIES,
    storage::ENTRIES,
    view::ENTRIES,
];

/// The words that a template has in braces: `name` for `{name}` and `{name:?}`.
fn placeholders(template: &str) -> Vec<&str> {
    let insides = template.split('{').skip(1).filter_map(|rest| rest.split_once('}'));
    let names = insides.map(|(inside, _)| inside.trim_end_matches(":?"));
    names.filter(|name| name.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_')).collect()
}

#[test]
fn every_placeholder_is_an_argument_and_the_english_text_shows_all_arguments() {
    for entry in SUBJECTS.into_iter().flatten() {
        for name in placeholders(entry.en).into_iter().chain(placeholders(entry.ko)) {
            assert!(entry.arguments.contains(&name), "{} has no argument {name}", entry.code);
        }
        for name in entry.arguments {
            assert!(placeholders(entry.en).contains(name), "{} does not show {name}", entry.code);
        }
    }
}

#[test]
fn every_entry_with_words_of_its_own_has_korean_ones() {
    for entry in SUBJECTS.into_iter().flatten() {
        let own_words =
            entry.arguments.iter().fold(entry.en.to_owned(), |text, name| text.replace(&format!("{{{name}}}"), ""));
        let has_korean = entry.ko.contains(|letter| ('가'..='힣').contains(&letter));
        assert!(has_korean || !own_words.contains(char::is_alphabetic), "{}", entry.code);
    }
}

#[test]
fn a_nested_wording_is_written_in_each_language() {
    let error = search::at_character(7, search::with_suggestion("\"a\"", search::unclosed_quote()));
    assert_eq!(error.text(Language::English), "at character 7: unclosed quote; did you mean `\"a\"`?");
    assert_eq!(error.text(Language::Korean), "7번째 문자: 따옴표가 닫히지 않았습니다. 수정 제안: \"a\"");
    assert_eq!(error.code(), Some("search.at_character"));
}

#[test]
fn braces_in_an_argument_and_in_an_example_stay_text() {
    assert_eq!(
        dashboard::hidden_by_file("{name}", "{file}"),
        "{name} hides the saved dashboard \"{file}\"; change the name in that file"
    );
    assert!(search::invalid_range().contains("{a TO b}"));
}

#[test]
fn a_text_without_an_entry_is_the_same_in_both_languages() {
    let errors = Wording::join([Wording::from("no moon"), search::empty_quotes()], "\n");
    assert_eq!(errors.text(Language::Korean), "no moon\n따옴표 안이 비어 있습니다");
}
