//! What can be done with values in a text.

use super::Given;
use model::limits::REGEX_PROGRAM_BYTES_MAX;
use regex::{Regex, RegexBuilder};

/// Longest text that replacing may make: an annotation has some hundred bytes.
const TEXT_BYTES_MAX: usize = 64 * 1024;

/// The functions, and how many values each takes at least and at most.
pub(super) const ARGUMENTS: &[(&str, usize, usize)] = &[
    ("humanize", 1, 1),
    ("humanize1024", 1, 1),
    ("humanizeDuration", 1, 1),
    ("humanizePercentage", 1, 1),
    ("humanizeTimestamp", 1, 1),
    ("printf", 1, 16),
    ("print", 1, 16),
    ("title", 1, 1),
    ("toUpper", 1, 1),
    ("toLower", 1, 1),
    ("stripPort", 1, 1),
    ("stripDomain", 1, 1),
    ("match", 2, 2),
    ("reReplaceAll", 3, 3),
    ("eq", 2, 2),
    ("ne", 2, 2),
    ("lt", 2, 2),
    ("le", 2, 2),
    ("gt", 2, 2),
    ("ge", 2, 2),
    ("and", 1, 16),
    ("or", 1, 16),
    ("not", 1, 1),
];

pub(super) fn call(name: &str, arguments: &[Given]) -> Result<Given, String> {
    let text = |place: usize| arguments.get(place).map(Given::text).unwrap_or_default();
    let number = |place: usize| arguments.get(place).map_or(Err("a value is missing".to_owned()), Given::number);
    let compare = |is_so: fn(f64, f64) -> bool| Ok::<_, String>(Given::Truth(is_so(number(0)?, number(1)?)));
    let regex = |text: &str| {
        let compiled = RegexBuilder::new(text).size_limit(REGEX_PROGRAM_BYTES_MAX).build();
        compiled.map_err(|_| format!("{text:?} is not a valid regular expression, or is too large"))
    };
    Ok(match name {
        "humanize" => Given::Text(scaled(number(0)?, 1_000.0, &["", "k", "M", "G", "T", "P", "E", "Z", "Y"])),
        "humanize1024" => {
            Given::Text(scaled(number(0)?, 1_024.0, &["", "ki", "Mi", "Gi", "Ti", "Pi", "Ei", "Zi", "Yi"]))
        }
        "humanizeDuration" => Given::Text(duration(number(0)?)),
        "humanizePercentage" => Given::Text(format!("{}%", figures(number(0)? * 100.0))),
        "humanizeTimestamp" => Given::Text(timestamp(number(0)?)),
        "printf" => Given::Text(printf(&text(0), arguments.get(1..).unwrap_or_default())?),
        "print" => Given::Text(arguments.iter().map(Given::text).collect::<Vec<_>>().join(" ")),
        "title" => Given::Text(title(&text(0))),
        "toUpper" => Given::Text(text(0).to_uppercase()),
        "toLower" => Given::Text(text(0).to_lowercase()),
        "stripPort" => Given::Text(strip_port(&text(0)).to_owned()),
        "stripDomain" => Given::Text(strip_domain(&text(0))),
        "match" => Given::Truth(regex(&text(0))?.is_match(&text(1))),
        "reReplaceAll" => Given::Text(replaced(&regex(&text(0))?, &text(2), &text(1))?),
        "eq" => Given::Truth(text(0) == text(1)),
        "ne" => Given::Truth(text(0) != text(1)),
        "lt" => compare(|one, other| one < other)?,
        "le" => compare(|one, other| one <= other)?,
        "gt" => compare(|one, other| one > other)?,
        "ge" => compare(|one, other| one >= other)?,
        "and" => {
            arguments.iter().find(|one| !one.is_true()).or(arguments.last()).cloned().unwrap_or(Given::Truth(true))
        }
        "or" => arguments.iter().find(|one| one.is_true()).or(arguments.last()).cloned().unwrap_or(Given::Truth(false)),
        "not" => Given::Truth(!arguments.first().is_some_and(Given::is_true)),
        _ => return Err(format!("{name} is not known")),
    })
}

/// Each match may be replaced by several copies of the whole text, and the result may be replaced again.
fn replaced(regex: &Regex, text: &str, replacement: &str) -> Result<String, String> {
    let mut out = String::new();
    let mut behind = 0;
    for found in regex.captures_iter(text) {
        let whole = found.get(0).expect("the whole match is the first group");
        out.push_str(&text[behind..whole.start()]);
        behind = whole.end();
        // No group is longer than the whole.
        let most = replacement.len() + replacement.matches('$').count() * whole.len();
        if out.len() + most > TEXT_BYTES_MAX {
            return Err(format!("a text becomes longer than {TEXT_BYTES_MAX} bytes"));
        }
        found.expand(replacement, &mut out);
    }
    out.push_str(&text[behind..]);
    Ok(out)
}

/// A number as Go prints it when nothing else is asked for.
pub(super) fn plain(number: f64) -> String {
    let size = number.abs();
    if number.is_infinite() {
        return if number > 0.0 { "+Inf" } else { "-Inf" }.to_owned();
    }
    if number != 0.0 && !(1e-4..1e21).contains(&size) && !number.is_nan() {
        let text = format!("{number:e}");
        let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let (sign, exponent) = exponent.strip_prefix('-').map_or(('+', exponent), |exponent| ('-', exponent));
        return format!("{digits}e{sign}{exponent:0>2}");
    }
    number.to_string()
}

/// Four significant digits.
fn figures(number: f64) -> String {
    if !number.is_finite() || number == 0.0 {
        return plain(number);
    }
    let text = format!("{number:.3e}");
    plain(text.parse().unwrap_or(number))
}

fn scaled(number: f64, step: f64, prefixes: &[&str]) -> String {
    let mut left = number;
    let mut place = 0;
    if !number.is_finite() || number == 0.0 {
        return plain(number);
    }
    if number.abs() < 1.0 && step < 1_024.0 {
        for prefix in ["m", "u", "n", "p", "f", "a", "z", "y"] {
            left *= step;
            if left.abs() >= 1.0 {
                return format!("{}{prefix}", figures(left));
            }
        }
        return figures(number);
    }
    while left.abs() >= step && place + 1 < prefixes.len() {
        left /= step;
        place += 1;
    }
    format!("{}{}", figures(left), prefixes.get(place).copied().unwrap_or_default())
}

fn duration(seconds: f64) -> String {
    if !seconds.is_finite() {
        return plain(seconds);
    }
    if seconds.abs() < 1.0 {
        return if seconds == 0.0 { "0s".to_owned() } else { format!("{}s", scaled(seconds, 1_000.0, &[""])) };
    }
    let sign = if seconds < 0.0 { "-" } else { "" };
    let size = seconds.abs();
    if size < 60.0 {
        return format!("{sign}{}s", figures(size));
    }
    // Days of millions of years are whole numbers too.
    let (days, hours) = ((size / 86_400.0).floor(), (size / 3_600.0).floor() % 24.0);
    let (minutes, rest) = ((size / 60.0).floor() % 60.0, size.floor() % 60.0);
    let parts = [(days, "d"), (hours, "h"), (minutes, "m"), (rest, "s")];
    let parts = parts.iter().skip_while(|(count, _)| *count == 0.0).map(|(count, unit)| format!("{count:.0}{unit}"));
    format!("{sign}{}", parts.collect::<Vec<_>>().join(" "))
}

fn timestamp(seconds: f64) -> String {
    #[allow(clippy::cast_possible_truncation)]
    let nanos = (seconds * 1e9) as i64;
    if seconds.is_finite() { basics::Timestamp(nanos).to_string() } else { plain(seconds) }
}

fn title(text: &str) -> String {
    let mut is_start = true;
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        if is_start {
            out.extend(letter.to_uppercase())
        } else {
            out.push(letter)
        }
        is_start = !letter.is_alphanumeric() && letter != '\'';
    }
    out
}

fn strip_port(text: &str) -> &str {
    match text.rsplit_once(':') {
        // An IPv6 address is in brackets when a port follows.
        Some((host, port))
            if port.bytes().all(|byte| byte.is_ascii_digit()) && (!host.contains(':') || host.ends_with(']')) =>
        {
            host.trim_start_matches('[').trim_end_matches(']')
        }
        _ => text,
    }
}

fn strip_domain(text: &str) -> String {
    let host = strip_port(text);
    let port = text.strip_prefix(host).unwrap_or_default();
    if host.parse::<core::net::IpAddr>().is_ok() {
        return text.to_owned();
    }
    format!("{}{port}", host.split('.').next().unwrap_or(host))
}

/// The verbs that rules use: `%s`, `%v`, `%d`, `%f`, `%g`, `%q`, `%%`, with a number of decimals.
fn printf(format: &str, values: &[Given]) -> Result<String, String> {
    let mut out = String::new();
    let mut values = values.iter();
    let mut letters = format.chars();
    while let Some(letter) = letters.next() {
        if letter != '%' {
            out.push(letter);
            continue;
        }
        let mut options = String::new();
        let verb = loop {
            match letters.next() {
                Some(option) if option.is_ascii_digit() || ".+- ".contains(option) => options.push(option),
                Some(verb) => break verb,
                None => return Err(format!("{format:?} ends with a percent sign")),
            }
        };
        if verb == '%' {
            out.push('%');
            continue;
        }
        let value = values.next().ok_or_else(|| format!("{format:?} has more placeholders than values"))?;
        let decimals = options.split_once('.').map(|(_, decimals)| decimals.parse().unwrap_or(0).min(100));
        let text = match verb {
            's' | 'v' => value.text(),
            'q' => format!("{:?}", value.text()),
            'd' => format!("{:.0}", value.number()?.trunc()),
            'f' | 'F' => format!("{:.*}", decimals.unwrap_or(6), value.number()?),
            'g' | 'G' => plain(value.number()?),
            'e' => format!("{:.*e}", decimals.unwrap_or(6), value.number()?),
            _ => return Err(format!("%{verb} is not known; there are %s, %v, %q, %d, %f, %g, %e and %%")),
        };
        let width: usize =
            options.split('.').next().unwrap_or_default().trim_start_matches(['+', ' ', '0']).parse().unwrap_or(0);
        out.push_str(&format!("{text:>width$}", width = width.min(100)));
    }
    Ok(out)
}
