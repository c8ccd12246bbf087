//! Parts of a date, in UTC, of a time in seconds.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DatePart {
    Minute,
    Hour,
    DayOfWeek,
    DayOfMonth,
    DayOfYear,
    DaysInMonth,
    Month,
    Year,
}

/// The part of a time, fractions of a second left out.
pub(crate) fn part(part: DatePart, seconds: f64) -> f64 {
    if seconds.is_nan() {
        return f64::NAN;
    }
    // Beyond some 290,000 years the calendar says nothing; the arithmetic must only not overflow.
    let seconds = seconds.trunc().clamp(-9e12, 9e12);
    let day = (seconds / 86_400.0).floor();
    let in_day = seconds - day * 86_400.0;
    let date = Date::of(day);
    match part {
        DatePart::Minute => (in_day / 60.0).floor() % 60.0,
        DatePart::Hour => (in_day / 3_600.0).floor(),
        DatePart::DayOfWeek => (day + 4.0).rem_euclid(7.0),
        DatePart::DayOfMonth => date.day,
        DatePart::DayOfYear => day - first_day(date.year, 1.0) + 1.0,
        DatePart::DaysInMonth => {
            let (year, month) = if date.month == 12.0 { (date.year + 1.0, 1.0) } else { (date.year, date.month + 1.0) };
            first_day(year, month) - first_day(date.year, date.month)
        }
        DatePart::Month => date.month,
        DatePart::Year => date.year,
    }
}

struct Date {
    year: f64,
    month: f64,
    day: f64,
}

impl Date {
    /// The date of a day since 1970. Years are counted from March, so that the leap day is the last of its year.
    fn of(day: f64) -> Date {
        let since_march_of_0 = day + 719_468.0;
        let era = (since_march_of_0 / 146_097.0).floor();
        let in_era = since_march_of_0 - era * 146_097.0;
        let leaps = (in_era / 1_460.0).floor() - (in_era / 36_524.0).floor() + (in_era / 146_096.0).floor();
        let year_of_era = ((in_era - leaps) / 365.0).floor();
        let in_year = in_era - (365.0 * year_of_era + (year_of_era / 4.0).floor() - (year_of_era / 100.0).floor());
        let from_march = ((5.0 * in_year + 2.0) / 153.0).floor();
        let month = if from_march < 10.0 { from_march + 3.0 } else { from_march - 9.0 };
        let year = year_of_era + era * 400.0 + if month <= 2.0 { 1.0 } else { 0.0 };
        Date { year, month, day: in_year - ((153.0 * from_march + 2.0) / 5.0).floor() + 1.0 }
    }
}

/// The first day of a month, counted from 1970.
fn first_day(year: f64, month: f64) -> f64 {
    let (year, from_march) = if month > 2.0 { (year, month - 3.0) } else { (year - 1.0, month + 9.0) };
    let era = (year / 400.0).floor();
    let year_of_era = year - era * 400.0;
    let in_year = ((153.0 * from_march + 2.0) / 5.0).floor();
    let in_era = year_of_era * 365.0 + (year_of_era / 4.0).floor() - (year_of_era / 100.0).floor() + in_year;
    era * 146_097.0 + in_era - 719_468.0
}

#[cfg(test)]
mod tests;
