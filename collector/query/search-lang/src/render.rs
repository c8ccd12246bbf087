//! Renders a filter as a query, for showing users a reworded search.

use crate::field::spell_field;
use crate::scanner::quote;
use basics::Timestamp;
use model::{Comparison, Field, Filter, Level, Literal, Present, RecordField, Signal, Term, TextTarget};

/// A query over a signal's records that parses to this filter; `None` if the language cannot express it.
pub fn render(filter: &Filter, signal: Signal) -> Option<String> {
    match filter {
        Filter::All => Some("*".to_owned()),
        Filter::And(parts) => joined(parts, signal, " ", "*"),
        Filter::Or(parts) => joined(parts, signal, " OR ", "NOT *"),
        Filter::Not(inner) => Some(format!("NOT ({})", render(inner, signal)?)),
        Filter::Text { target, term } => {
            let location = location(target, signal, |field| has_words(field, term))?;
            let bare = format!("{location}{}", with_stars(term));
            // A text that would not parse as this term is quoted.
            let is_plain = is_word(&term.text) && is_read_as(&bare, filter, signal);
            Some(if is_plain { bare } else { format!("{location}{}", starred(term)) })
        }
        Filter::Exact { target, term } => {
            let term = Term { text: single_quoted(&term.text).into(), ..term.clone() };
            Some(format!("{}{}", location(target, signal, takes_words)?, with_stars(&term)))
        }
        Filter::Wildcard { target, wildcard } => {
            // A query has no quotes within a word, so its pieces hold nothing that ends one.
            let text = wildcard.pieces.join("*");
            let is_bare = text.split('*').all(|piece| {
                !piece.is_empty() && piece.chars().all(|next: char| next.is_alphanumeric() && !matches!(next, '*'))
            });
            let is_open_start = wildcard.is_open_start;
            let is_open_end = wildcard.is_open_end;
            let term = Term { text: text.into(), is_open_start, is_open_end };
            is_bare.then(|| Some(format!("{}{}", location(target, signal, takes_words)?, with_stars(&term)))).flatten()
        }
        Filter::Regex { target, regex } => {
            let slashed = slashed(regex)?;
            Some(format!("{}{slashed}", location(target, signal, |_| true)?))
        }
        Filter::OneOf { field, values } => {
            let is_askable = !values.is_empty() && values.iter().all(|value| is_askable(field, value));
            let values: Vec<String> = values.iter().map(|value| quote(value)).collect();
            is_askable.then(|| format!("{} in ({})", spell_field(field, signal), values.join(", ")))
        }
        Filter::InIpRange { field, range } => match field {
            Field::Level | Field::TraceId | Field::SpanId | Field::Record(RecordField::ObservedTime) => None,
            _ => Some(format!("{}:[{} TO {}]", spell_field(field, signal), range.first(), range.last())),
        },
        Filter::Equals { field, value } => {
            let bare = format!("{}={value}", spell_field(field, signal));
            let is_plain = is_word(value) && is_read_as(&bare, filter, signal);
            is_askable(field, value)
                .then(|| if is_plain { bare } else { format!("{}={}", spell_field(field, signal), quote(value)) })
        }
        Filter::Exists(field) => Some(format!("{}:*", spell_field(field, signal))),
        Filter::Compare { field, comparison, literal } => {
            Some(format!("{}{}{}", spell_field(field, signal), sign(*comparison), render_literal(*comparison, literal)))
        }
        Filter::Range { field, ends } => {
            let open = if ends[0].comparison == Comparison::GreaterOrEqual { '[' } else { '{' };
            let close = if ends[1].comparison == Comparison::LessOrEqual { ']' } else { '}' };
            let [from, to] = ends.each_ref().map(|end| render_literal(end.comparison, &end.literal));
            Some(format!("{}:{open}{from} TO {to}{close}", spell_field(field, signal)))
        }
    }
}

fn is_read_as(query: &str, filter: &Filter, signal: Signal) -> bool {
    crate::parse(query, Present { signal, ..Present::from(Timestamp(0)) }).is_ok_and(|read| read == *filter)
}

/// True for a text that means the same in any context.
fn is_word(text: &str) -> bool {
    let ends = text.starts_with(char::is_alphanumeric) && text.ends_with(char::is_alphanumeric);
    ends && text.chars().all(|next: char| next.is_alphanumeric() || matches!(next, '_' | '-' | '.'))
        && !matches!(text, "in" | "IN")
}

fn joined(parts: &[Filter], signal: Signal, between: &str, empty: &str) -> Option<String> {
    if parts.is_empty() {
        return Some(empty.to_owned());
    }
    let parts: Option<Vec<String>> = parts
        .iter()
        .map(|part| {
            let text = render(part, signal)?;
            Some(if matches!(part, Filter::And(_) | Filter::Or(_)) { format!("({text})") } else { text })
        })
        .collect();
    Some(parts?.join(between))
}

fn location(target: &TextTarget, signal: Signal, is_sayable: impl Fn(&Field) -> bool) -> Option<String> {
    match target {
        TextTarget::Anywhere => Some(String::new()),
        TextTarget::Printed(_) => None,
        TextTarget::Field(field) => is_sayable(field).then(|| format!("{}:", spell_field(field, signal))),
    }
}

fn starred(term: &Term) -> String {
    with_stars(&Term { text: quote(&term.text).into(), ..term.clone() })
}

fn with_stars(term: &Term) -> String {
    let start = if term.is_open_start { "*" } else { "" };
    let end = if term.is_open_end { "*" } else { "" };
    format!("{start}{}{end}", term.text)
}

fn single_quoted(text: &str) -> String {
    format!("'{}'", text.replace('\\', "\\\\").replace('\'', "\\'"))
}

/// `None` if the result would parse as a word instead of an expression.
pub(crate) fn slashed(regex: &str) -> Option<String> {
    if regex.is_empty() || regex.starts_with(char::is_whitespace) || regex.ends_with(char::is_whitespace) {
        return None;
    }
    // A slash that is escaped already stays so.
    Some(format!("/{}/", regex.replace('/', "\\/")))
}

fn is_hexadecimal(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// A level's name selects the level, and an id is matched whole, even though a filter could express more.
fn has_words(field: &Field, term: &Term) -> bool {
    let is_open = term.is_open_start || term.is_open_end;
    match field {
        _ if !takes_words(field) => false,
        Field::Level => is_open || Level::parse(&term.text).is_none(),
        Field::TraceId => is_open || is_hexadecimal(&term.text, 32),
        Field::SpanId => is_open || is_hexadecimal(&term.text, 16),
        _ => true,
    }
}

/// Times are compared, not searched.
fn takes_words(field: &Field) -> bool {
    !matches!(field, Field::Time | Field::Record(RecordField::ObservedTime))
}

fn is_askable(field: &Field, value: &str) -> bool {
    match field {
        _ if !takes_words(field) => false,
        Field::Level => !value.is_empty() && Level::parse(value).is_none_or(|level| level.name() == value),
        Field::TraceId => is_hexadecimal(value, 32),
        Field::SpanId => is_hexadecimal(value, 16),
        _ => true,
    }
}

fn render_literal(comparison: Comparison, literal: &Literal) -> String {
    match literal {
        Literal::Number(number) => format!("{number:?}"),
        Literal::Int(number) => number.to_string(),
        Literal::Amount(amount) => amount.to_string(),
        Literal::Text(text) => quote(text),
        // With fewer digits the time would stand for its whole second, and these two compare with the end of that.
        Literal::Time(time) if matches!(comparison, Comparison::LessOrEqual | Comparison::Greater) => {
            let text = time.to_string();
            let to_the_second = text.split(['.', 'Z']).next().unwrap_or(&text);
            format!("{to_the_second}.{:09}Z", time.0.rem_euclid(1_000_000_000))
        }
        Literal::Time(time) => time.to_string(),
        Literal::Level(level) => level.to_string(),
    }
}

fn sign(comparison: Comparison) -> &'static str {
    match comparison {
        Comparison::Less => "<",
        Comparison::LessOrEqual => "<=",
        Comparison::Greater => ">",
        Comparison::GreaterOrEqual => ">=",
    }
}
