//! Functions that change each value by itself.

use crate::evaluate::change::{Change, each, each_with};
use crate::plan::function::Math;
use crate::rows::{GAP, Numbers};

/// The function, with the scalar arguments after its vector.
pub(crate) fn change(math: Math, mut numbers: Vec<Numbers>) -> Change<'static> {
    match math {
        Math::Abs => each(f64::abs),
        Math::Acos => each(f64::acos),
        Math::Acosh => each(f64::acosh),
        Math::Asin => each(f64::asin),
        Math::Asinh => each(f64::asinh),
        Math::Atan => each(f64::atan),
        Math::Atanh => each(f64::atanh),
        Math::Ceil => each(f64::ceil),
        Math::Clamp => clamp(next_or(&mut numbers, f64::NEG_INFINITY), next_or(&mut numbers, f64::INFINITY)),
        Math::ClampMax => clamp(Numbers::Same(f64::NEG_INFINITY), next_or(&mut numbers, f64::INFINITY)),
        Math::ClampMin => clamp(next_or(&mut numbers, f64::NEG_INFINITY), Numbers::Same(f64::INFINITY)),
        Math::Cos => each(f64::cos),
        Math::Cosh => each(f64::cosh),
        Math::Deg => each(|value| value * 180.0 / std::f64::consts::PI),
        Math::Exp => each(f64::exp),
        Math::Floor => each(f64::floor),
        Math::Ln => each(f64::ln),
        Math::Log10 => each(f64::log10),
        Math::Log2 => each(f64::log2),
        Math::Rad => each(|value| value * std::f64::consts::PI / 180.0),
        // The inverse first, as Prometheus does: `round(x, 0.1)` gives fewer long fractions that way.
        Math::Round => each_with(next_or(&mut numbers, 1.0), |value, nearest| {
            let inverse = 1.0 / nearest;
            (value * inverse + 0.5).floor() / inverse
        }),
        Math::Sgn => each(sign),
        Math::Sin => each(f64::sin),
        Math::Sinh => each(f64::sinh),
        Math::Sqrt => each(f64::sqrt),
        Math::Tan => each(f64::tan),
        Math::Tanh => each(f64::tanh),
    }
}

/// Takes the next argument, or `missing` if none is left.
fn next_or(numbers: &mut Vec<Numbers>, missing: f64) -> Numbers {
    if numbers.is_empty() { Numbers::Same(missing) } else { numbers.remove(0) }
}

/// Nothing is left when the minimum exceeds the maximum, and a NaN bound makes every value NaN.
fn clamp(least: Numbers, most: Numbers) -> Change<'static> {
    crate::evaluate::change::each_step(move |value: f64, step: usize| {
        let least = least.at(step);
        let most = most.at(step);
        if most < least {
            GAP
        } else if value.is_nan() || least.is_nan() || most.is_nan() {
            f64::NAN
        } else {
            value.max(least).min(most)
        }
    })
}

fn sign(value: f64) -> f64 {
    if value < 0.0 {
        -1.0
    } else if value > 0.0 {
        1.0
    } else {
        value
    }
}
