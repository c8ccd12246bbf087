use super::unescaped;

#[test]
fn names_that_fit_no_path_come_back() {
    let cases =
        [("job", "job"), ("U__http_2e_route", "http.route"), ("U__a__b", "a_b"), ("U__a_110000_b", "U__a_110000_b")];
    for (written, expected) in cases {
        assert_eq!(unescaped(written), expected);
    }
}
