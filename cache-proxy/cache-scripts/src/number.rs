//! Numbers as C reads, writes and converts them, since scripts see the results of Redis' C libraries.

/// Formats the argument of a command: an integer with all its digits, and any other number with the fewest that identify it.
pub(crate) fn format_argument(number: f64) -> String {
    let integer = truncate(number);
    if integer as f64 == number { integer.to_string() } else { resp::format_float(number) }
}

/// Formats like `%.{digits}g`.
pub(crate) fn format_general(number: f64, digits: usize) -> String {
    if !number.is_finite() {
        let sign = if number.is_sign_negative() { "-" } else { "" };
        return format!("{sign}{}", if number.is_nan() { "nan" } else { "inf" });
    }
    let integer = truncate(number);
    let is_short = integer.unsigned_abs().checked_ilog10().is_some_and(|log| (log as usize) < digits);
    if integer as f64 == number && is_short {
        return integer.to_string();
    }
    let decimals = digits.saturating_sub(1);
    let scientific = format!("{number:.decimals$e}");
    let (mantissa, exponent) = scientific.split_once('e').unwrap_or((&scientific, "0"));
    let exponent: isize = exponent.parse().unwrap_or(0);
    match decimals.checked_add_signed(-exponent) {
        Some(decimals) if exponent >= -4 => without_zeros(&format!("{number:.decimals$}")).to_owned(),
        _ => format!("{}e{exponent:+03}", without_zeros(mantissa)),
    }
}

fn without_zeros(text: &str) -> &str {
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text }
}

/// Drops the fraction. A number that does not fit becomes the smallest integer, as in Redis on x86-64.
#[expect(clippy::cast_possible_truncation, reason = "the range is checked")]
pub(crate) fn truncate(number: f64) -> i64 {
    if number.abs() < -(i64::MIN as f64) { number as i64 } else { i64::MIN }
}

/// The nearest number of single precision.
#[expect(clippy::cast_possible_truncation, reason = "rounding is the purpose")]
pub(crate) fn single(number: f64) -> f32 {
    number as f32
}

/// Reads the number at the start of a text like `strtod`, and returns it with its length.
pub(crate) fn parse_prefix(text: &[u8]) -> Option<(f64, usize)> {
    let signed = usize::from(matches!(text.first(), Some(b'+' | b'-')));
    let rest = &text[signed..];
    let words = [("infinity", f64::INFINITY), ("inf", f64::INFINITY), ("nan", f64::NAN)];
    let (number, length) = match words.into_iter().find(|(word, _)| starts_with_word(rest, word)) {
        Some((word, number)) => (number, word.len()),
        None if starts_with_word(rest, "0x") && rest.get(2).is_some_and(u8::is_ascii_hexdigit) => {
            let digits = rest[2..].iter().map_while(|byte| char::from(*byte).to_digit(16));
            digits.fold((0.0, 2), |(number, length), digit| (number * 16.0 + f64::from(digit), length + 1))
        }
        None => decimal(rest)?,
    };
    Some((if text.first() == Some(&b'-') { -number } else { number }, signed + length))
}

/// Tests for a prefix, ignoring ASCII case.
fn starts_with_word(rest: &[u8], word: &str) -> bool {
    rest.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word.as_bytes()))
}

fn decimal(text: &[u8]) -> Option<(f64, usize)> {
    let mut end = skip_digits(text, 0);
    if text.get(end) == Some(&b'.') {
        end = skip_digits(text, end + 1);
    }
    if matches!(text.get(end), Some(b'e' | b'E')) {
        let digits = end + 1 + usize::from(matches!(text.get(end + 1), Some(b'+' | b'-')));
        if skip_digits(text, digits) > digits {
            end = skip_digits(text, digits);
        }
    }
    Some((std::str::from_utf8(&text[..end]).ok()?.parse().ok()?, end))
}

/// Returns the offset after the digits that start at `from`.
fn skip_digits(text: &[u8], from: usize) -> usize {
    from + text.iter().skip(from).take_while(|byte| byte.is_ascii_digit()).count()
}
