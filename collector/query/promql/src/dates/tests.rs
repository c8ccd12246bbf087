use super::part;
use crate::plan::function::DatePart;

#[track_caller]
fn check(seconds: f64, want: [f64; 8]) {
    let parts = [
        DatePart::Year,
        DatePart::Month,
        DatePart::DayOfMonth,
        DatePart::Hour,
        DatePart::Minute,
        DatePart::DayOfWeek,
        DatePart::DayOfYear,
        DatePart::DaysInMonth,
    ];
    assert_eq!(parts.map(|wanted| part(wanted, seconds)), want, "{seconds}");
}

#[test]
fn dates_are_those_of_the_calendar() {
    check(0.0, [1970.0, 1.0, 1.0, 0.0, 0.0, 4.0, 1.0, 31.0]);
    check(-1.0, [1969.0, 12.0, 31.0, 23.0, 59.0, 3.0, 365.0, 31.0]);
    // 29 February 2024, 12:34:56.
    check(1_709_210_096.7, [2024.0, 2.0, 29.0, 12.0, 34.0, 4.0, 60.0, 29.0]);
    // 31 December 2000, a leap year that ends a century.
    check(978_220_800.0, [2000.0, 12.0, 31.0, 0.0, 0.0, 0.0, 366.0, 31.0]);
    // 1 March 1900, no leap year.
    check(-2_203_891_200.0, [1900.0, 3.0, 1.0, 0.0, 0.0, 4.0, 60.0, 31.0]);
}

#[test]
fn times_that_are_no_dates_do_no_harm() {
    assert!(part(DatePart::Year, f64::NAN).is_nan());
    assert!(part(DatePart::Year, f64::INFINITY).is_finite());
}
