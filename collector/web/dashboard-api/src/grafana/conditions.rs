//! Reduces the conditions of a search to the tests that both LogQL and TraceQL have.

use model::{
    AmountKind, Comparison, ENVIRONMENT_KEYS, Environment, Field, Filter, Level, Literal, Signal, Term, TextTarget,
};
use wording::Wording;

/// A test of one value.
pub(super) enum Test {
    Equals(String),
    /// A regular expression that must match the whole value.
    MatchesWhole(String),
    /// A regular expression that may match anywhere.
    Contains(String),
    /// With a number or a duration, as both languages write it.
    Compare(Comparison, String),
    Exists,
}

/// The test of a condition that is no combination of others. The field is `None` for a text anywhere in a record.
pub(super) fn simple_test(filter: &Filter) -> Option<(Option<&Field>, Test)> {
    let (field, test) = match filter {
        Filter::Text { target, term } => (target_field(target), Test::Contains(format!("(?i:{})", words(term)))),
        Filter::Exact { target, term } => (target_field(target), Test::Contains(words(term))),
        Filter::Regex { target, regex } => (target_field(target), Test::Contains(format!("(?:{regex})"))),
        Filter::Wildcard { target, wildcard } => {
            let text = wildcard.pieces.join("*");
            let term =
                Term { text: text.into(), is_open_start: wildcard.is_open_start, is_open_end: wildcard.is_open_end };
            (target_field(target), Test::Contains(format!("(?i:{})", words(&term).replace("\\*", "\\S*"))))
        }
        Filter::Equals { field, value } => (Some(field), Test::Equals(value.to_string())),
        Filter::OneOf { field, values } => {
            let escaped: Vec<String> = values.iter().map(|value| regex::escape(value)).collect();
            (Some(field), Test::MatchesWhole(escaped.join("|")))
        }
        Filter::Exists(field) => (Some(field), Test::Exists),
        Filter::Compare { field, comparison, literal } => (Some(field), comparison_test(*comparison, literal)?),
        Filter::All
        | Filter::And(_)
        | Filter::Or(_)
        | Filter::Not(_)
        | Filter::InIpRange { .. }
        | Filter::Range { .. } => return None,
    };
    Some((field, test))
}

/// The conditions that must all hold, without nested `And`.
pub(super) fn conjuncts(filter: &Filter) -> Vec<&Filter> {
    match filter {
        Filter::All => Vec::new(),
        Filter::And(parts) => parts.iter().flat_map(conjuncts).collect(),
        other => vec![other],
    }
}

/// Rewrites the conditions that both languages lack.
///
/// A range becomes two comparisons. `service:cart.shop` gets an equality, so that it also matches the service `cart` in the
/// namespace `shop`.
pub(super) fn rewrite(filter: Filter) -> Filter {
    match filter {
        Filter::And(parts) => Filter::And(parts.into_iter().map(rewrite).collect()),
        Filter::Or(parts) => Filter::Or(parts.into_iter().map(rewrite).collect()),
        Filter::Not(inner) => Filter::Not(Box::new(rewrite(*inner))),
        Filter::Range { field, ends } => Filter::And(ends.iter().map(|end| end.to_filter(&field)).collect()),
        Filter::Text { ref target, ref term }
            if target_field(target) == Some(&Field::Service) && term.text.contains(['.', '/']) =>
        {
            let qualified = Filter::Equals { field: Field::Service, value: term.text.to_lowercase().into() };
            Filter::Or(vec![filter, qualified])
        }
        other => other,
    }
}

/// Matches the records of an environment.
pub(super) fn environment_filter(Environment(name): &Environment) -> Filter {
    let fields = ENVIRONMENT_KEYS.map(|key| Field::Attribute(key.into()));
    if &**name == Environment::NONE {
        return Filter::And(fields.map(|field| Filter::Not(Box::new(Filter::Exists(field)))).into());
    }
    Filter::Or(fields.map(|field| Filter::Equals { field, value: name.clone() }).into())
}

/// The reason why a condition is not translated.
pub(super) fn unsupported(filter: &Filter, signal: Signal) -> Wording {
    let text = search_lang::render(filter, signal).unwrap_or_default();
    wording::grafana::unsupported_condition(language_name(signal), text)
}

pub(super) fn language_name(signal: Signal) -> &'static str {
    match signal {
        Signal::Logs => "LogQL",
        Signal::Spans => "TraceQL",
    }
}

/// A regular expression for the whole of a value that contains a match of another.
pub(super) fn containing(pattern: &str) -> String {
    format!("(?s:.*){pattern}(?s:.*)")
}

/// A string literal of either language.
pub(super) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

pub(super) fn operator(comparison: Comparison) -> &'static str {
    match comparison {
        Comparison::Less => "<",
        Comparison::LessOrEqual => "<=",
        Comparison::Greater => ">",
        Comparison::GreaterOrEqual => ">=",
    }
}

fn target_field(target: &TextTarget) -> Option<&Field> {
    match target {
        TextTarget::Anywhere => None,
        TextTarget::Field(field) | TextTarget::Printed(field) => Some(field),
    }
}

/// A regular expression for a term. `\b` would not do, because an underscore ends a word in a search.
fn words(term: &Term) -> String {
    let is_word = |character: char| character.is_ascii_alphanumeric();
    let start = if !term.is_open_start && term.text.starts_with(is_word) { "(?:^|[^0-9A-Za-z])" } else { "" };
    let end = if !term.is_open_end && term.text.ends_with(is_word) { "(?:[^0-9A-Za-z]|$)" } else { "" };
    let escaped: Vec<String> = term.text.split_whitespace().map(regex::escape).collect();
    format!("{start}{}{end}", escaped.join("\\s+"))
}

fn comparison_test(comparison: Comparison, literal: &Literal) -> Option<Test> {
    let value = match literal {
        Literal::Int(number) => number.to_string(),
        Literal::Number(number) => number.to_string(),
        Literal::Amount(amount) if amount.kind == AmountKind::Duration => format!("{}ms", amount.quantity / 1e6),
        Literal::Level(level) => return Some(Test::MatchesWhole(levels(comparison, *level))),
        Literal::Amount(_) | Literal::Text(_) | Literal::Time(_) => return None,
    };
    Some(Test::Compare(comparison, value))
}

/// The names of the levels that pass a comparison, as a regular expression.
fn levels(comparison: Comparison, bound: Level) -> String {
    let passing = Level::ALL.into_iter().filter(|level| {
        let order = level.lowest().0.cmp(&bound.lowest().0);
        match comparison {
            Comparison::Less => order.is_lt(),
            Comparison::LessOrEqual => order.is_le(),
            Comparison::Greater => order.is_gt(),
            Comparison::GreaterOrEqual => order.is_ge(),
        }
    });
    passing.map(Level::name).collect::<Vec<_>>().join("|")
}
