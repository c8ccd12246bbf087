//! Names of metrics and labels for Prometheus: the rules of its own translation of OTLP ("underscore escaping with suffixes"),
//! which the OpenTelemetry specification shares.

/// What a name ends with, by the kind of its metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ending {
    /// `_total`: a sum that only grows.
    Total,
    /// `_ratio`, when the unit is `1`: a gauge.
    Ratio,
    /// Its unit alone.
    Unit,
}

/// Units of UCUM that OpenTelemetry uses, and their words.
const UNITS: [(&str, &str); 26] = [
    ("d", "days"),
    ("h", "hours"),
    ("min", "minutes"),
    ("s", "seconds"),
    ("ms", "milliseconds"),
    ("us", "microseconds"),
    ("ns", "nanoseconds"),
    ("By", "bytes"),
    ("KiBy", "kibibytes"),
    ("MiBy", "mebibytes"),
    ("GiBy", "gibibytes"),
    ("TiBy", "tibibytes"),
    ("KBy", "kilobytes"),
    ("MBy", "megabytes"),
    ("GBy", "gigabytes"),
    ("TBy", "terabytes"),
    ("m", "meters"),
    ("V", "volts"),
    ("A", "amperes"),
    ("J", "joules"),
    ("W", "watts"),
    ("g", "grams"),
    ("Cel", "celsius"),
    ("Hz", "hertz"),
    ("%", "percent"),
    ("1", ""),
];

/// Units in the denominator of a fraction.
const PER_UNITS: [(&str, &str); 7] =
    [("s", "second"), ("m", "minute"), ("h", "hour"), ("d", "day"), ("w", "week"), ("mo", "month"), ("y", "year")];

/// A metric's name for Prometheus, and the word of its unit when the name ends with it; `None` when nothing of the name is left.
pub(crate) fn metric_name(name: &str, unit: &str, ending: Ending) -> Option<(String, String)> {
    let mut words: Vec<&str> = name.split(|letter: char| !is_letter(letter)).filter(|word| !word.is_empty()).collect();
    if words.is_empty() {
        return None;
    }
    let (above, below) = unit.split_once('/').unwrap_or((unit, ""));
    let main = unit_word(above, &UNITS);
    let per = unit_word(below, &PER_UNITS);
    if !main.is_empty() && !words.contains(&&*main) {
        words.push(&main);
    }
    if !per.is_empty() && !words.contains(&&*per) {
        words.extend(["per", &*per]);
    }
    let has_ratio = ending == Ending::Ratio && unit == "1";
    let last = match ending {
        Ending::Total => Some("total"),
        Ending::Ratio | Ending::Unit => has_ratio.then_some("ratio"),
    };
    if let Some(last) = last {
        words.retain(|word| *word != last);
    }
    let is_last = !main.is_empty() && words.last() == Some(&&*main);
    words.extend(last);
    let mut joined = words.join("_");
    if joined.starts_with(|first: char| first.is_ascii_digit()) {
        joined.insert(0, '_');
    }
    Some((joined, if is_last { main } else { String::new() }))
}

/// The word for the numerator or denominator of a unit. Those in braces are annotations, such as `{request}`.
fn unit_word(half: &str, known: &[(&str, &str)]) -> String {
    let half = half.trim();
    if half.is_empty() || half.contains(['{', '}']) {
        return String::new();
    }
    let word = known.iter().find(|(unit, _)| *unit == half).map_or(half, |(_, word)| word);
    let parts: Vec<&str> = word.split(|letter: char| !is_letter(letter)).filter(|part| !part.is_empty()).collect();
    parts.join("_")
}

fn is_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == ':'
}

/// A label's name for Prometheus; `None` when nothing of it is left, and for the name of the metric itself: Prometheus refuses a
/// whole scrape in which one series has it twice.
pub(crate) fn label_name(key: &str) -> Option<String> {
    let mut name: String =
        key.chars().map(|letter| if letter.is_ascii_alphanumeric() { letter } else { '_' }).collect();
    if name.chars().all(|letter| letter == '_') || name == "__name__" {
        return None;
    }
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        name.insert_str(0, "key_");
    } else if name.starts_with('_') && !name.starts_with("__") {
        name.insert_str(0, "key");
    }
    Some(name)
}

#[cfg(test)]
mod tests;
