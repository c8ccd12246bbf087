//! Go's `time.Time` and `time.Duration`. All times are in UTC.

use super::buffer::TextBuffer;
use super::value::Value;
use crate::error::RunError;
use chrono::format::{Parsed, StrftimeItems};
use chrono::{DateTime, Datelike, Timelike};

const SECOND: i64 = 1_000_000_000;
/// Nanoseconds from the year 1, where Go's times begin, to 1970.
const YEAR_ONE: i128 = 62_135_596_800 * SECOND as i128;

/// The elements of Go's layouts, longer ones first, and their `strftime` forms.
#[rustfmt::skip]
const LAYOUT: &[(&str, &str)] = &[
    ("January", "%B"), ("Jan", "%b"), ("Monday", "%A"), ("Mon", "%a"), ("MST", "UTC"), ("2006", "%Y"), ("_2006", "_%Y"),
    ("002", "%j"), ("__2", "%_j"), ("_2", "%e"), ("01", "%m"), ("02", "%d"), ("03", "%I"), ("04", "%M"), ("05", "%S"),
    ("06", "%y"), ("15", "%H"), ("1", "%-m"), ("2", "%-d"), ("3", "%-I"), ("4", "%-M"), ("5", "%-S"), ("PM", "%p"),
    ("pm", "%P"), ("-07:00:00", "+00:00:00"), ("-070000", "+000000"), ("-07:00", "+00:00"), ("-0700", "+0000"),
    ("-07", "+00"), ("Z07:00:00", "Z"), ("Z070000", "Z"), ("Z07:00", "Z"), ("Z0700", "Z"), ("Z07", "Z"),
];

pub(super) fn method(value: &Value, name: &str, arguments: &[Value], bytes_max: usize) -> Result<Value, RunError> {
    if let Value::Time(time) = value
        && let "Format" = name
        && let [layout] = arguments
    {
        return Ok(Value::text(&format_time(*time, layout.as_text()?, bytes_max)?));
    }
    let result = match value {
        Value::Time(time) => time_method(*time, name, arguments),
        Value::Duration(duration) => duration_method(*duration, name, arguments),
        _ => None,
    };
    result.ok_or_else(|| {
        RunError::Invalid(format!("can't evaluate {name} with these arguments in type {}", value.type_name()))
    })
}

fn time_method(nanos: i64, name: &str, arguments: &[Value]) -> Option<Value> {
    let time = DateTime::from_timestamp_nanos(nanos);
    Some(match (name, arguments) {
        ("UTC" | "Local", []) => Value::Time(nanos),
        ("String", []) => Value::text(&time_text(nanos)),
        ("IsZero", []) => Value::Bool(false),
        ("Unix", []) => Value::Int(time.timestamp()),
        ("UnixMilli", []) => Value::Int(time.timestamp_millis()),
        ("UnixMicro", []) => Value::Int(time.timestamp_micros()),
        ("UnixNano", []) => Value::Int(nanos),
        ("Year", []) => Value::Int(time.year().into()),
        ("Month", []) => Value::text(&time.format("%B").to_string()),
        ("Weekday", []) => Value::text(&time.format("%A").to_string()),
        ("YearDay", []) => Value::Int(time.ordinal().into()),
        ("Day", []) => Value::Int(time.day().into()),
        ("Hour", []) => Value::Int(time.hour().into()),
        ("Minute", []) => Value::Int(time.minute().into()),
        ("Second", []) => Value::Int(time.second().into()),
        ("Nanosecond", []) => Value::Int(time.nanosecond().into()),
        ("Add", [Value::Duration(later) | Value::Int(later)]) => Value::Time(nanos.checked_add(*later)?),
        ("Sub", [Value::Time(other)]) => Value::Duration(nanos.saturating_sub(*other)),
        ("Before", [Value::Time(other)]) => Value::Bool(nanos < *other),
        ("After", [Value::Time(other)]) => Value::Bool(nanos > *other),
        ("Equal", [Value::Time(other)]) => Value::Bool(nanos == *other),
        ("Round" | "Truncate", [Value::Duration(unit) | Value::Int(unit)]) => {
            Value::Time(i64::try_from(rounded(i128::from(nanos) + YEAR_ONE, name, *unit) - YEAR_ONE).ok()?)
        }
        _ => return None,
    })
}

fn duration_method(nanos: i64, name: &str, arguments: &[Value]) -> Option<Value> {
    Some(match (name, arguments) {
        ("String", []) => Value::text(&duration_text(nanos)),
        ("Abs", []) => Value::Duration(nanos.saturating_abs()),
        ("Hours", []) => Value::Float(nanos as f64 / 3_600e9),
        ("Minutes", []) => Value::Float(nanos as f64 / 60e9),
        ("Seconds", []) => Value::Float(nanos as f64 / 1e9),
        ("Milliseconds", []) => Value::Int(nanos / 1_000_000),
        ("Microseconds", []) => Value::Int(nanos / 1_000),
        ("Nanoseconds", []) => Value::Int(nanos),
        ("Round" | "Truncate", [Value::Duration(unit) | Value::Int(unit)]) => {
            Value::Duration(i64::try_from(rounded(nanos.into(), name, *unit)).ok()?)
        }
        _ => return None,
    })
}

fn rounded(nanos: i128, method: &str, unit: i64) -> i128 {
    let unit = i128::from(unit.max(1));
    let half = if method == "Round" { unit / 2 } else { 0 };
    (nanos + nanos.signum() * half) / unit * unit
}

pub(super) fn time_text(nanos: i64) -> String {
    format_time(nanos, "2006-01-02 15:04:05.999999999 -0700 MST", usize::MAX).unwrap_or_default()
}

/// `1h2m3.5s`, `250ms`.
pub(super) fn duration_text(nanos: i64) -> String {
    let sign = if nanos < 0 { "-" } else { "" };
    let size = nanos.unsigned_abs();
    let minutes = size / 60_000_000_000;
    let seconds = format_in_unit(size % 60_000_000_000, 9, "s");
    let text = match (size, minutes) {
        (1..1_000, _) => format!("{size}ns"),
        (1_000..1_000_000, _) => format_in_unit(size, 3, "µs"),
        (1_000_000..1_000_000_000, _) => format_in_unit(size, 6, "ms"),
        (_, 0) => seconds,
        (_, 1..60) => format!("{minutes}m{seconds}"),
        _ => format!("{}h{}m{seconds}", minutes / 60, minutes % 60),
    };
    format!("{sign}{text}")
}

/// Formats `size / 10^digits` without trailing zeros.
fn format_in_unit(size: u64, digits: u32, unit: &str) -> String {
    let scale = 10u64.pow(digits);
    let width = digits as usize;
    let text = format!("{}.{:0width$}", size / scale, size % scale);
    format!("{}{unit}", text.trim_end_matches('0').trim_end_matches('.'))
}

/// A piece of a layout.
enum Piece<'l> {
    /// Of a second: its separator, and its zeros or nines.
    Fraction(char, &'l str),
    /// An entry of [`LAYOUT`].
    Element(&'static str, &'static str),
    Literal(char),
}

fn pieces(mut layout: &str) -> impl Iterator<Item = Piece<'_>> {
    std::iter::from_fn(move || {
        let first = layout.chars().next()?;
        let after = &layout[first.len_utf8()..];
        let digits =
            &after[..if ".,".contains(first) { after.bytes().take_while(u8::is_ascii_digit).count() } else { 0 }];
        let is_fraction = !digits.is_empty() && ['0', '9'].iter().any(|digit| digits.trim_matches(*digit).is_empty());
        let (piece, length) = if is_fraction {
            (Piece::Fraction(first, digits), 1 + digits.len())
        } else if let Some((element, form)) = LAYOUT.iter().find(|(element, _)| is_element(layout, element)) {
            (Piece::Element(element, form), element.len())
        } else {
            (Piece::Literal(first), first.len_utf8())
        };
        layout = &layout[length..];
        Some(piece)
    })
}

/// Writes nanoseconds since 1970 in a layout of Go, such as `2006-01-02`. Fails beyond `bytes_max`.
pub fn format_time(nanos: i64, layout: &str, bytes_max: usize) -> Result<String, RunError> {
    let time = DateTime::from_timestamp_nanos(nanos);
    let mut out = TextBuffer::new(bytes_max);
    for piece in pieces(layout) {
        out.append(&match piece {
            Piece::Fraction(separator, digits) => {
                let fraction = format!("{separator}{}", &format!("{:09}", time.nanosecond())[..digits.len().min(9)]);
                let short = fraction.trim_end_matches('0').trim_end_matches(separator);
                if digits.starts_with('9') { short.to_owned() } else { fraction.clone() }
            }
            Piece::Element(_, form) => time.format(form).to_string(),
            Piece::Literal(letter) => letter.to_string(),
        })?;
    }
    Ok(out.text)
}

/// A time as it was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ParsedTime {
    /// The clock reading, as nanoseconds since 1970.
    pub shown_nanos: i64,
    /// How far that clock is ahead of UTC, if the text says so.
    pub offset_seconds: Option<i32>,
}

/// Reads a time in a layout of Go. A missing year is 1970, and the name of a zone is ignored.
pub fn parse_time(layout: &str, text: &str) -> Option<ParsedTime> {
    let form = pieces(layout).map(parsing_specifier).collect::<String>();
    let mut parsed = Parsed::new();
    chrono::format::parse(&mut parsed, text, StrftimeItems::new(&form)).ok()?;
    let year = parsed.year().or(parsed.year_mod_100().map(|year| year + if year < 69 { 2000 } else { 1900 }));
    let date = match parsed.ordinal() {
        Some(day) => chrono::NaiveDate::from_yo_opt(year.unwrap_or(1970), day)?,
        None => chrono::NaiveDate::from_ymd_opt(
            year.unwrap_or(1970),
            parsed.month().unwrap_or(1),
            parsed.day().unwrap_or(1),
        )?,
    };
    let [half, hour, minute, second, nanos] =
        [parsed.hour_div_12(), parsed.hour_mod_12(), parsed.minute(), parsed.second(), parsed.nanosecond()]
            .map(Option::unwrap_or_default);
    let shown_nanos =
        date.and_hms_nano_opt(12 * half + hour, minute, second, nanos)?.and_utc().timestamp_nanos_opt()?;
    Some(ParsedTime { shown_nanos, offset_seconds: parsed.offset() })
}

/// Translates a piece of a Go layout into the specifier that parses it.
fn parsing_specifier(piece: Piece<'_>) -> String {
    match piece {
        // Go takes a fraction after the seconds, whether or not the layout has one.
        Piece::Element("05" | "5", _) => "%S%.f".to_owned(),
        Piece::Fraction('.', _) => String::new(),
        Piece::Fraction(_, digits) => format!(",%{}f", digits.len()),
        Piece::Element("MST", _) => "%Z".to_owned(),
        Piece::Element(element, _) if element.contains("07") => "%#z".to_owned(),
        Piece::Element(_, form) => form.to_owned(),
        Piece::Literal(letter) => letter.to_string().replace('%', "%%"),
    }
}

/// `Jan` and `Mon` are no elements at the start of a longer word, such as `Month`.
fn is_element(text: &str, element: &str) -> bool {
    let is_in_word = |after: &str| matches!(element, "Jan" | "Mon") && after.starts_with(char::is_lowercase);
    text.strip_prefix(element).is_some_and(|after| !is_in_word(after))
}
