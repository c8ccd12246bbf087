use super::*;
use proptest::prelude::*;
use proptest::sample::select;

const ATOMS: &[&str] =
    &["a", "ab", " ", r"\|", "가", ".", r"\d", r"\w", r"\S", "[^|]", "[a-b1]", "[^가]", "(?s:.)", "(?i:a)", "$", "^"];
const REPEATS: &[&str] = &["", "", "+", "*", "?", "+?", "*?", "??", "{2}", "{1,3}", "{1,3}?", "{2,}"];
const LETTERS: &[&str] = &["a", "b", "A", "1", "2", " ", "|", "가", "٣", "\n"];

fn piece() -> impl Strategy<Value = String> {
    (select(ATOMS), select(REPEATS), any::<bool>()).prop_map(|(atom, repeat, is_group)| {
        let repeated = format!("(?:{atom}){repeat}");
        if is_group { format!("({repeated})") } else { repeated }
    })
}

#[test]
fn usual_patterns_of_lines_need_no_regex_engine() {
    let text = "2026-11-24 10:30:00 [main 1] 경고 paid - in 7 ms";
    for pattern in [r"^(\S+ \S+) \[([^\]]+)\] (\w+) (.*)$", r"(\d{4})-\d\d-\d\d [\d:]+ \[(.*?)\] (.+?) - (.*)"] {
        let row = Pattern::new(pattern).unwrap().row.unwrap();
        assert!(match_row(&row, text, &mut vec![None; 5]).is_some(), "{pattern}");
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(400))]

    #[test]
    fn the_shortcut_finds_the_groups_that_the_regex_engine_finds(
        pieces in prop::collection::vec(piece(), 1..5),
        texts in prop::collection::vec(prop::collection::vec(select(LETTERS), 0..8), 40),
    ) {
        let pattern = Pattern::new(&pieces.concat()).unwrap();
        let guard = query_testkit::standing_guard();
        for text in texts.iter().map(|letters| letters.concat()) {
            let mut groups = Groups::new();
            let is_found = pattern.find(&text, &mut groups, &guard).unwrap();
            let captures = pattern.regex.plain().captures(&text);
            let want = captures.map(|captures| captures.iter().skip(1).map(|group| Some(group?.range())).collect());
            prop_assert_eq!(is_found.then(|| groups[1..].to_vec()), want, "{:?}", text);
        }
    }
}
