use super::{Labels, pairs};

fn labels(given: &[(&str, &str)]) -> Labels {
    let mut labels = Labels::default();
    for (key, value) in given {
        labels.add(key, (*value).to_owned());
    }
    labels
}

#[test]
fn labels_are_sorted_escaped_and_never_doubled() {
    let text = labels(&[("url.path", "a\"b\\c\nd"), ("http.method", "GET"), ("http_method", "POST"), ("empty", "")]);
    assert_eq!(&*text.into_text(), "http_method=\"GET;POST\",url_path=\"a\\\"b\\\\c\\nd\"");
}

#[test]
fn names_that_the_source_has_are_left_out() {
    let text = labels(&[("job", "mine"), ("route", "/")]).without(|name| name == "job").into_text();
    assert_eq!(&*text, "route=\"/\"");
}

#[test]
fn written_labels_can_be_told_apart_again() {
    let text = labels(&[("a", "x\",b=\"y\\"), ("c", "z")]).into_text();
    let found: Vec<_> = pairs(&text).collect();
    assert_eq!(found, [("a", "x\\\",b=\\\"y\\\\"), ("c", "z")]);
}

#[test]
fn a_long_value_is_cut_at_a_character() {
    let long = "ä".repeat(super::LABEL_BYTES_MAX);
    let text = labels(&[("a", &long)]).into_text();
    assert!(text.len() < super::LABEL_BYTES_MAX + 8 && text.ends_with("ä\""));
}

#[test]
fn values_of_colliding_attributes_are_ordered_by_their_original_names() {
    for given in [[("user.id", "1"), ("user_id", "2")], [("user_id", "2"), ("user.id", "1")]] {
        assert_eq!(&*labels(&given).into_text(), "user_id=\"1;2\"");
    }
    let three = labels(&[("a_b", "1"), ("a.c", "0"), ("a/b", "2"), ("a-b", "3")]);
    assert_eq!(&*three.into_text(), "a_b=\"3;2;1\",a_c=\"0\"");
    let renamed = labels(&[("job", "1"), ("exported.job", "2")]).beside_source();
    assert_eq!(&*renamed.into_text(), "exported_job=\"2;1\"");
}
