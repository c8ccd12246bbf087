use super::*;
use crate::Splitter;
use proptest::prelude::*;

fn collect_shapes(lines: &[&str]) -> Vec<String> {
    let mut splitter = Splitter::new();
    let mut shapes: Vec<String> = lines.iter().map(|line| splitter.split(line).unwrap().shape.to_owned()).collect();
    shapes.dedup();
    shapes
}

#[track_caller]
fn check(lines: &[&str], want: &[&str]) {
    let shapes = collect_shapes(lines);
    let joined = join_shapes(&shapes.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(joined.iter().map(|group| group.pattern.replace(PLACEHOLDER, "<_>")).collect::<Vec<_>>(), want);
}

#[test]
fn signs_units_dates_paths_and_hosts_are_values() {
    check(&["deleting blk_123 now", "deleting blk_-456 now"], &["deleting <_> now"]);
    check(&["sent 3.1 KB (done)", "sent 12 MB (done)"], &["sent <_> (done)"]);
    check(&["login at Fri Jun 17", "login at Sat Jul 2"], &["login at <_>"]);
    check(&["cannot open /var/a: denied", "cannot open /etc/b/c: denied"], &["cannot open <_> denied"]);
    check(&["lookup of a.example.com failed", "lookup of b.example.org failed"], &["lookup of <_> failed"]);
}

#[test]
fn four_names_in_one_place_are_one_pattern_and_three_are_not() {
    let lines = ["unknown user=anna, closing", "unknown user=bob, closing", "unknown user=cy, closing"];
    check(&lines, &lines);
    check(&[&lines[..], &["unknown user=dora, closing"]].concat(), &["unknown user=<_>, closing"]);
}

#[test]
fn a_name_joins_the_value_in_its_place() {
    check(&["no profile of user7", "no profile of anna"], &["no profile of <_>"]);
}

#[test]
fn messages_that_differ_in_their_first_word_or_in_half_of_their_words_stay_apart() {
    for lines in
        [["started the job", "stopped the job", "paused the job", "killed the job"], ["a b", "a c", "a d", "a e"]]
    {
        check(&lines, &lines);
    }
}

#[test]
fn a_name_before_a_value_joins_two_values_in_a_row() {
    let names = ["git", "curl", "make", "cmake", "libc6:amd64"];
    let lines = names.map(|name| format!("set up {name} (1.2) now"));
    check(&lines.each_ref().map(String::as_str), &["set up <_>) now"]);
}

#[test]
fn one_word_with_a_value_takes_in_many_names_but_not_a_few() {
    let lines: Vec<String> = ('a'..='o').map(|name| format!("Adding {name}")).collect();
    let lines: Vec<&str> = ["Adding x1"].into_iter().chain(lines.iter().map(String::as_str)).collect();
    check(&lines[..3], &["Adding <_>", "Adding a", "Adding b"]);
    check(&lines, &["Adding <_>"]);
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn each_shape_is_in_one_pattern_whose_texts_it_has_in_any_order(
        shapes in proptest::collection::btree_set("(get |put |of |=|\\(|é|\u{1a}|/a/b |[a-e] ){0,6}", 0..40),
    ) {
        let mut shapes: Vec<&str> = shapes.iter().map(String::as_str).collect();
        let joined = join_shapes(&shapes);
        let mut indexes: Vec<usize> = joined.iter().flat_map(|group| group.shapes.clone()).collect();
        indexes.sort_unstable();
        prop_assert_eq!(indexes, (0..shapes.len()).collect::<Vec<_>>());
        for JoinedShapes { pattern, shapes: members } in &joined {
            prop_assert!(members.iter().all(|index| pattern.split(PLACEHOLDER).all(|text| shapes[*index].contains(text))));
        }
        shapes.reverse();
        let sorted = |joined: Vec<JoinedShapes>| joined.into_iter().map(|group| group.pattern).collect::<std::collections::BTreeSet<_>>();
        prop_assert_eq!(sorted(join_shapes(&shapes)), sorted(joined));
    }
}
