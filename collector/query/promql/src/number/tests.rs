use super::{open_metrics, plain, rough, short};

#[test]
fn numbers_look_as_in_prometheus() {
    assert_eq!([plain(0.5), plain(1e21), plain(f64::INFINITY)], ["0.5", "1000000000000000000000", "+Inf"]);
    assert_eq!([short(1e6), short(999_999.0), short(0.0001), short(0.000_01)], ["1e+06", "999999", "0.0001", "1e-05"]);
    assert_eq!([short(-1.1), short(1.25e-9), short(f64::NAN)], ["-1.1", "1.25e-09", "NaN"]);
    assert_eq!([rough(0.123), rough(1234.0), rough(12.0), rough(0.1)], ["0.12", "1.2e+03", "12", "0.1"]);
    assert_eq!([open_metrics(1.0), open_metrics(0.5), open_metrics(0.0)], ["1.0", "0.5", "0.0"]);
}
