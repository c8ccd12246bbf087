use super::*;

#[track_caller]
fn check(text: &str, want: &str) {
    assert_eq!(NameKey::new(text, 256).terms(), want, "text: {text}");
}

#[test]
fn names_are_split_at_separators_capitals_and_changes_of_script() {
    check("GET /api/v2/order_items", "get api v2 order items");
    check("HTTPServer.placeOrder", "http server place order");
    check("Café Ｍenu", "cafe menu");
    check("결제API", "RUFWP api WP");
    check(" /-/ ", "");
}

#[test]
fn every_state_of_korean_typing_is_a_prefix_of_the_finished_name() {
    let typed: [&[&str]; 3] = [
        &["ㅈ", "주", "줌", "주무", "주문"],
        &["겨", "결", "겱", "결고", "결과"],
        &["호", "화", "환", "환ㅂ", "환부", "환불"],
    ];
    for states in typed {
        let finished = NameKey::new(states[states.len() - 1], 256).letters;
        for state in states {
            let letters = NameKey::new(state, 256).letters;
            assert!(!letters.is_empty() && finished.starts_with(&letters), "{state}: {letters} in {finished}");
        }
    }
}

#[test]
fn every_modern_jamo_has_keys_and_decomposed_text_equals_composed() {
    for character in ('ㄱ'..='ㅣ').chain('가'..='힣') {
        let letters = NameKey::new(&character.to_string(), 256).letters;
        assert!(!letters.is_empty() && letters.bytes().all(|key| key.is_ascii_uppercase()), "{character}: {letters}");
    }
    check(&"결제".nfd().collect::<String>(), "RUFWP WP");
}
