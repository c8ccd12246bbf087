//! Numbers as Prometheus writes them into labels, warnings and infos.

/// The shortest decimals that give the number back, never with an exponent.
pub(crate) fn plain(value: f64) -> String {
    if value.is_nan() {
        "NaN".to_owned()
    } else if value.is_infinite() {
        if value > 0.0 { "+Inf" } else { "-Inf" }.to_owned()
    } else {
        value.to_string()
    }
}

/// Like `plain`, but `1e+06` and `1e-05` for numbers that would be long.
pub(crate) fn short(value: f64) -> String {
    if !value.is_finite() || value == 0.0 {
        return plain(value);
    }
    let scientific = format!("{value:e}");
    let (digits, exponent) = scientific.split_once('e').expect("`{:e}` writes an exponent");
    let exponent: i32 = exponent.parse().expect("`{:e}` writes a number there");
    if (-4..6).contains(&exponent) {
        return plain(value);
    }
    let sign = if exponent < 0 { '-' } else { '+' };
    format!("{digits}e{sign}{:02}", exponent.abs())
}

/// Two digits, as in `0.012` or `1.2e+03`.
pub(crate) fn rough(value: f64) -> String {
    if !value.is_finite() || value == 0.0 {
        return plain(value);
    }
    let rounded: f64 = format!("{value:.1e}").parse().expect("`{:e}` writes a number");
    let exponent = rounded.abs().log10().floor();
    if !(-4.0..2.0).contains(&exponent) {
        let scientific = format!("{rounded:e}");
        let (digits, exponent) = scientific.split_once('e').expect("`{:e}` writes an exponent");
        let exponent: i32 = exponent.parse().expect("`{:e}` writes a number there");
        let sign = if exponent < 0 { '-' } else { '+' };
        return format!("{digits}e{sign}{:02}", exponent.abs());
    }
    plain(rounded)
}

/// A label of an OpenMetrics page, such as the `0.5` or `1.0` of a quantile.
pub(crate) fn open_metrics(value: f64) -> String {
    let text = if value.is_finite() && value != 0.0 && !(1e-4..1e21).contains(&value.abs()) {
        short(value)
    } else {
        plain(value)
    };
    let is_whole = value.is_finite() && !text.contains(['.', 'e']);
    if is_whole { text + ".0" } else { text }
}

#[cfg(test)]
mod tests;
