use super::*;
use proptest::prelude::*;

const NAMES: [(&str, &str); 10] = [
    ("checkout", ""),
    ("checkout-worker", ""),
    ("paymentservice", ""),
    ("POST /api/checkout", ""),
    ("http_server_request_duration_seconds", "Duration of inbound requests."),
    ("OrderService.placeOrder", ""),
    ("결제 승인", ""),
    ("주문취소처리", "고객이 요청한 환불"),
    ("500", ""),
    ("503", ""),
];

fn build_index<'a>(names: impl IntoIterator<Item = (&'a str, &'a str)>) -> NameIndex {
    let mut builder = NameIndexBuilder::new().unwrap();
    for (name, description) in names {
        builder.add(name, description).unwrap();
    }
    builder.finish().unwrap()
}

/// Compares the matches, best first. One with a typing error is marked with `~`.
#[track_caller]
fn check(query: &str, want: &[&str]) {
    let mut matches = build_index(NAMES).search(query, &|_| true, &|| true).unwrap();
    matches.sort_by_key(|found| found.cost);
    let shown = |found: &NameMatch| format!("{}{}", if found.has_typo() { "~" } else { "" }, NAMES[found.number].0);
    assert_eq!(matches.iter().map(shown).collect::<Vec<_>>(), want, "query: {query}");
}

#[test]
fn the_whole_name_comes_before_its_beginning_and_that_before_a_later_word() {
    check("checkout", &["checkout", "checkout-worker", "POST /api/checkout"]);
    check("worker check", &["checkout-worker"]);
    check("service", &["OrderService.placeOrder", "paymentservice"]);
}

#[test]
fn separators_and_case_do_not_matter() {
    check("http.server.request", &["http_server_request_duration_seconds"]);
    check("CHECKOUTWORKER", &["checkout-worker"]);
    check("place_order", &["OrderService.placeOrder"]);
    check("결제승인", &["결제 승인"]);
}

#[test]
fn a_description_is_searched_too() {
    check("inbound dur", &["http_server_request_duration_seconds"]);
    check("환불", &["주문취소처리"]);
}

#[test]
fn typing_errors_are_forgiven_but_not_in_numbers() {
    check("chekcout", &["~checkout", "~checkout-worker", "~POST /api/checkout"]);
    check("htp duraiton", &["~http_server_request_duration_seconds"]);
    check("paymnetservise", &["~paymentservice"]);
    check("결재 승", &["~결제 승인"]);
    check("취소처라", &["~주문취소처리"]);
    check("503", &["503"]);
    check("inventory", &[]);
}

#[test]
fn a_half_typed_syllable_is_no_error() {
    for query in ["줌", "주문ㅊ", "주문췻", "취소"] {
        check(query, &["주문취소처리"]);
    }
}

#[test]
fn a_query_in_the_wrong_keyboard_layout_is_understood() {
    check("rufwp", &["~결제 승인"]);
    check("ㅔ묘ㅡ둣", &["~paymentservice"]);
}

#[test]
fn an_empty_query_lists_the_wanted_names_and_an_empty_index_none() {
    let found = build_index(NAMES).search(" / ", &|number| number < 2, &|| true).unwrap();
    assert_eq!(found, [NameMatch { number: 0, cost: 0 }, NameMatch { number: 1, cost: 0 }]);
    assert_eq!(build_index([]).search("a", &|_| true, &|| true).unwrap(), []);
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(128))]

    #[test]
    fn any_name_is_found_by_itself(names in prop::collection::vec("\\PC{0,100}", 1..4)) {
        let index = build_index(names.iter().map(|name| (name.as_str(), name.as_str())));
        for (number, name) in names.iter().enumerate() {
            let want = NameMatch { number, cost: 0 };
            prop_assert!(index.search(name, &|_| true, &|| true).unwrap().contains(&want));
        }
    }
}
