//! The reference for searches: decides whether a record matches a filter, slowly and plainly.
//!
//! It follows docs/reference/query-language.md sentence by sentence and shares no code with what it checks, apart from the tables of the
//! Unicode Character Database, [`Literal::number`] and [`Amount::parse`]. Where it and the product differ, one of them is wrong.
//!
//! Start at [`matches`].

mod ip;
mod readings;
mod regex;
mod structured;

pub use readings::readings;

use model::{
    Amount, Attributes, Comparison, Field, Filter, Level, Literal, Record, RecordField, Term, TextTarget, Value,
    Wildcard,
};
use std::cmp::Ordering;
use unicode_general_category::get_general_category;
use unicode_normalization::UnicodeNormalization;
use unicode_script::{Script, UnicodeScript};

/// Tells whether the record matches.
pub fn matches(filter: &Filter, record: &Record) -> bool {
    match filter {
        _ if has_service_label(filter, record) => true,
        Filter::All => true,
        Filter::And(filters) => filters.iter().all(|filter| matches(filter, record)),
        Filter::Or(filters) => filters.iter().any(|filter| matches(filter, record)),
        Filter::Not(filter) => !matches(filter, record),
        Filter::Text { target, term } => {
            is_found(target, record, &Sought { test: &|text| term_matches(term, text), number: parse_number(term) })
        }
        Filter::Exact { target, term } => {
            let test =
                |text: &str| readings(text).iter().any(|text| occurs(term, &composed(&term.text), &composed(text)));
            is_found(target, record, &Sought { test: &test, number: parse_number(term) })
        }
        Filter::Wildcard { target, wildcard } => {
            is_found(target, record, &Sought { test: &|text| wildcard_matches(wildcard, text), number: None })
        }
        Filter::Regex { target, regex } => {
            let regex = regex::parse(regex);
            is_found(target, record, &Sought { test: &|text| regex::matches(&regex, text), number: None })
        }
        Filter::OneOf { field, values } => {
            let found = field_values(field, record);
            values.iter().any(|value| found.iter().any(|found| equals(found, value)))
        }
        Filter::InIpRange { field, range } => {
            field_values(field, record).iter().flat_map(strings).any(|text| match field {
                Field::Body => ip::addresses_in(text).into_iter().any(|address| range.contains(address)),
                _ => text.parse().is_ok_and(|address| range.contains(address)),
            })
        }
        Filter::Equals { field, value } => field_values(field, record).iter().any(|found| equals(found, value)),
        Filter::Exists(Field::Time) => true,
        Filter::Exists(field) => !field_values(field, record).is_empty(),
        Filter::Compare { field, comparison, literal } => {
            compares(field, *comparison, literal, record, &elements(field, record))
        }
        Filter::Range { field, ends } => elements(field, record)
            .chunks(1)
            .any(|element| ends.iter().all(|end| compares(field, end.comparison, &end.literal, record, element))),
    }
}

/// A condition on `service` also holds when its whole text is the name with namespaces, or stands for no name.
fn has_service_label(filter: &Filter, record: &Record) -> bool {
    let (texts, is_case_ignored) = match filter {
        Filter::Equals { field: Field::Service, value } => (vec![value.clone()], false),
        Filter::OneOf { field: Field::Service, values } => (values.clone(), false),
        Filter::Exact { target: TextTarget::Field(Field::Service), term } => (vec![term.text.clone()], false),
        Filter::Text { target: TextTarget::Field(Field::Service), term } => (vec![term.text.clone()], true),
        _ => return false,
    };
    let stream = &record.stream;
    let name = stream.service().unwrap_or("unknown_service");
    let namespace = stream.resource_text("service.namespace");
    let of_k8s = stream.resource_text("k8s.namespace.name");
    let labels = [
        stream.service().is_none().then(|| name.to_owned()),
        namespace.map(|namespace| format!("{name}.{namespace}")),
        of_k8s.map(|of_k8s| format!("{name}.{of_k8s}")),
        of_k8s.map(|of_k8s| format!("{name}.{of_k8s}.svc")),
        namespace.zip(of_k8s).map(|(namespace, of_k8s)| format!("{name}.{namespace}.{of_k8s}")),
        namespace.map(|namespace| format!("{namespace}/{name}")),
        of_k8s.map(|of_k8s| format!("{of_k8s}/{name}")),
    ];
    let folded = |text: &str| if is_case_ignored { text.to_lowercase() } else { text.to_owned() };
    labels.iter().flatten().any(|label| texts.iter().any(|text| folded(text) == folded(label)))
}

/// What a field holds; nothing when the record lacks it. A level has up to two texts. Time is only compared.
fn field_values(field: &Field, record: &Record) -> Vec<Value> {
    let text = |text: &str| Value::Str(text.into());
    let nonempty = |value: &str| if value.is_empty() { vec![] } else { vec![text(value)] };
    match field {
        Field::Time => vec![],
        Field::Body if record.body == Value::Empty => vec![],
        Field::Body => vec![record.body.clone()],
        Field::Service => record.stream.service().map(text).into_iter().collect(),
        Field::Level => {
            let name = record.severity.level().map(Level::name).unwrap_or_default();
            [nonempty(name), nonempty(&record.severity_text)].concat()
        }
        Field::TraceId => record.trace_id.map(|id| text(&id.to_string())).into_iter().collect(),
        Field::SpanId => record.span_id.map(|id| text(&id.to_string())).into_iter().collect(),
        Field::EventName => nonempty(&record.event_name),
        Field::ScopeName => nonempty(&record.stream.scope_name),
        Field::Record(RecordField::Message) => [nonempty(&record.message()), attribute("message", record)].concat(),
        Field::Record(field) => own_value(*field, record).into_iter().collect(),
        Field::Attribute(key) => attribute(key, record),
        Field::Scoped(scope, key) => scope.values(record, key).into_iter().cloned().collect(),
        Field::BodyPath(path) => body_values(&record.body, path.as_str()),
    }
}

/// The one value that stands for a field in a table: the first, and of a path into lists all that it names.
pub fn shown_value(field: &Field, record: &Record) -> Option<Value> {
    if let Field::BodyPath(path) = field {
        return shown_body_value(&record.body, path.as_str());
    }
    let mut values = field_values(field, record);
    let is_of_lists = matches!(field, Field::Attribute(key) if record.attribute(key).is_none());
    if values.len() > 1 && is_of_lists {
        Some(Value::Array(values))
    } else {
        (!values.is_empty()).then(|| values.remove(0))
    }
}

/// What records also have.
fn own_value(field: RecordField, record: &Record) -> Option<Value> {
    let text = |text: &str| (!text.is_empty()).then(|| Value::Str(text.into()));
    let count = |count: u32| (count > 0).then(|| Value::Int(i64::from(count)));
    match field {
        RecordField::Message => text(&record.message()),
        RecordField::SeverityNumber => count(u32::from(record.severity.0)),
        RecordField::SeverityText => text(&record.severity_text),
        RecordField::ObservedTime => text(&record.observed.to_string()),
        RecordField::Flags => count(record.flags),
        RecordField::DroppedAttributes => count(record.dropped_attributes),
        RecordField::ScopeVersion => text(&record.stream.scope_version),
        RecordField::Sequence => text(&record.position.sequence.to_string()),
        RecordField::Name => Some(record.body.clone()).filter(|name| *name != Value::Empty),
        RecordField::Duration => text(&record.span?.duration().to_string()),
        RecordField::Kind => text(record.span?.kind.name()),
        RecordField::Status => text(record.span?.status.name()),
        RecordField::ParentSpanId => text(&record.span?.parent_span_id?.to_string()),
    }
}

/// All values of a key in the first place that has it; else what it names as a path.
fn attribute(key: &str, record: &Record) -> Vec<Value> {
    let positions = [&record.attributes, &record.stream.scope, &record.stream.resource];
    let of_key = |index: &Attributes| -> Vec<Value> {
        index.iter().filter(|(name, _)| **name == *key).map(|(_, value)| value.clone()).collect()
    };
    let in_values = |index: &Attributes| structured::inside(index, key);
    let found = positions.iter().map(|index| of_key(index)).chain(positions.iter().map(|index| in_values(index)));
    found.into_iter().find(|values| !values.is_empty()).unwrap_or_default()
}

/// What a path names in a structured body.
pub fn body_values(body: &Value, path: &str) -> Vec<Value> {
    structured::body_fields(body).map(|fields| structured::at_path(&fields, path)).unwrap_or_default()
}

/// The one value that stands for a path into a structured body in a table.
pub fn shown_body_value(body: &Value, path: &str) -> Option<Value> {
    structured::shown_at_path(&structured::body_fields(body)?, path)
}

/// All strings of a value, at any depth. Map keys do not count.
fn strings(value: &Value) -> Vec<&str> {
    match value {
        Value::Str(text) => vec![text],
        Value::Array(values) => values.iter().flat_map(strings).collect(),
        Value::Map(entries) => entries.iter().flat_map(|(_, value)| strings(value)).collect(),
        Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) => vec![],
    }
}

/// What is looked for in texts.
struct Sought<'a> {
    test: &'a dyn Fn(&str) -> bool,
    /// What a number may also equal.
    number: Option<&'a str>,
}

/// A term without stars also finds a number that equals it.
fn parse_number(term: &Term) -> Option<&str> {
    if !term.is_open_start && !term.is_open_end { Some(&*term.text) } else { None }
}

fn is_found(target: &TextTarget, record: &Record, sought: &Sought<'_>) -> bool {
    match target {
        TextTarget::Anywhere => {
            let attribute_values = record.attributes.iter().map(|(_, value)| value);
            value_has(&record.body, sought)
                || attribute_values.clone().flat_map(strings).any(|text| (sought.test)(text))
                || attribute_values
                    .into_iter()
                    .any(|value| sought.number.is_some_and(|number| has_number(value, number)))
        }
        TextTarget::Field(field) => field_values(field, record).iter().any(|value| value_has(value, sought)),
        TextTarget::Printed(field) => field_values(field, record).iter().any(|value| match value {
            Value::Bytes(_) | Value::Array(_) | Value::Map(_) => (sought.test)(&value.to_string()),
            Value::Empty | Value::Str(_) | Value::Bool(_) | Value::Int(_) | Value::Double(_) => {
                value_has(value, sought)
            }
        }),
    }
}

/// In a value's strings, or in the text of a number or bool, or equal to it as a number.
fn value_has(value: &Value, sought: &Sought<'_>) -> bool {
    match value {
        Value::Str(_) | Value::Array(_) | Value::Map(_) => strings(value).iter().any(|text| (sought.test)(text)),
        Value::Bool(_) | Value::Int(_) | Value::Double(_) => {
            (sought.test)(&value.to_string()) || sought.number.is_some_and(|number| is_same_number(value, number))
        }
        Value::Bytes(_) => printed(value).is_some_and(|text| (sought.test)(&text)),
        Value::Empty => false,
    }
}

/// Bytes as they are printed: the base64 of their text form.
fn printed(value: &Value) -> Option<String> {
    if !matches!(value, Value::Bytes(_)) {
        return None;
    }
    value.to_string().split('"').nth(3).map(str::to_owned)
}

/// A number that equals it, at any depth.
fn has_number(value: &Value, number: &str) -> bool {
    match value {
        Value::Int(_) | Value::Double(_) => is_same_number(value, number),
        Value::Array(values) => values.iter().any(|value| has_number(value, number)),
        Value::Map(entries) => entries.iter().any(|(_, value)| has_number(value, number)),
        Value::Empty | Value::Str(_) | Value::Bool(_) | Value::Bytes(_) => false,
    }
}

fn equals(value: &Value, text: &str) -> bool {
    match value {
        Value::Empty => false,
        Value::Str(found) => **found == *text,
        Value::Int(_) | Value::Double(_) => is_same_number(value, text),
        Value::Array(values) if values.iter().any(|value| value.is_scalar() && equals(value, text)) => true,
        Value::Bool(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => {
            value.to_string() == text || printed(value).is_some_and(|printed| printed == text)
        }
    }
}

fn is_same_number(value: &Value, text: &str) -> bool {
    Literal::number(text).is_some_and(|literal| number_ordering(value, &literal) == Some(Ordering::Equal))
}

/// The values of a field, with each array replaced by its elements.
fn elements(field: &Field, record: &Record) -> Vec<Value> {
    field_values(field, record)
        .into_iter()
        .flat_map(|value| if let Value::Array(elements) = value { elements } else { vec![value] })
        .collect()
}

/// Whether one of the values has this relation to the literal. One that cannot be compared does not.
fn compares(field: &Field, comparison: Comparison, literal: &Literal, record: &Record, values: &[Value]) -> bool {
    let is_so = |ordering: Option<Ordering>| ordering.is_some_and(|ordering| stands_in(ordering, comparison));
    match (field, literal) {
        (Field::Time, Literal::Time(time)) => is_so(Some(record.position.time.cmp(time))),
        (Field::Record(RecordField::ObservedTime), Literal::Time(time)) => is_so(Some(record.observed.cmp(time))),
        (Field::Level, Literal::Level(level)) => is_so(record.severity.level().map(|found| found.cmp(level))),
        (Field::Time | Field::Level | Field::Record(RecordField::ObservedTime), _)
        | (_, Literal::Time(_) | Literal::Level(_)) => false,
        (_, Literal::Text(text)) => values.iter().any(|value| match value {
            Value::Str(found) => is_so(Some(found.chars().cmp(text.chars()))),
            _ => false,
        }),
        (_, Literal::Amount(amount)) => values.iter().any(|value| match value {
            Value::Str(found) => {
                let found = Amount::parse(found).filter(|found| found.kind == amount.kind);
                is_so(found.and_then(|found| found.quantity.partial_cmp(&amount.quantity)))
            }
            _ => false,
        }),
        (_, Literal::Number(_) | Literal::Int(_)) => values.iter().any(|value| is_so(number_ordering(value, literal))),
    }
}

/// Compares by value, without rounding. A string counts when it is a number in full.
fn number_ordering(value: &Value, literal: &Literal) -> Option<Ordering> {
    let left = match value {
        Value::Int(number) => Literal::Int(*number),
        Value::Double(number) => Literal::Number(*number),
        Value::Str(text) => Literal::number(text)?,
        _ => return None,
    };
    match (left, literal) {
        (Literal::Int(left), Literal::Int(right)) => Some(left.cmp(right)),
        (Literal::Int(left), Literal::Number(right)) => int_to_double(left, *right),
        (Literal::Number(left), Literal::Int(right)) => int_to_double(*right, left).map(Ordering::reverse),
        (Literal::Number(left), Literal::Number(right)) => left.partial_cmp(right),
        _ => None,
    }
}

/// A double of less than 2^100 has an exact whole part in 128 bits; beyond, its sign decides.
fn int_to_double(int: i64, double: f64) -> Option<Ordering> {
    if double.is_nan() {
        return None;
    }
    if double.abs() >= 1e30 {
        return 0.0.partial_cmp(&double);
    }
    #[expect(clippy::cast_possible_truncation, reason = "the whole part is below 2^100")]
    let whole = double.trunc() as i128;
    Some(i128::from(int).cmp(&whole).then(0.0.partial_cmp(&double.fract())?))
}

fn stands_in(ordering: Ordering, comparison: Comparison) -> bool {
    match comparison {
        Comparison::Less => ordering.is_lt(),
        Comparison::LessOrEqual => ordering.is_le(),
        Comparison::Greater => ordering.is_gt(),
        Comparison::GreaterOrEqual => ordering.is_ge(),
    }
}

/// Tells whether the term occurs in a reading of the text.
pub fn term_matches(term: &Term, text: &str) -> bool {
    readings(text).iter().any(|text| term_matches_as_written(term, text))
}

/// Tells whether the term occurs in the text as it stands.
pub fn term_matches_as_written(term: &Term, text: &str) -> bool {
    occurs(term, &comparable(&term.text), &comparable(text))
}

/// Tells whether the needle, which is the term in another form, occurs in the text.
fn occurs(term: &Term, needle: &[char], text: &[char]) -> bool {
    (0..=text.len()).any(|start| {
        let Some(end) = match_end(needle, text, start) else { return false };
        let goes_on_before = !term.is_open_start && goes_on_before(needle, text, start);
        let goes_on_behind = !term.is_open_end && goes_on_behind(needle, text, end);
        !goes_on_before && !goes_on_behind
    })
}

fn goes_on_before(needle: &[char], text: &[char], start: usize) -> bool {
    let before = start.checked_sub(1).and_then(|before| text.get(before));
    needle.first().is_some_and(is_word_character) && before.is_some_and(is_word_character)
}

fn goes_on_behind(needle: &[char], text: &[char], end: usize) -> bool {
    needle.last().is_some_and(is_word_character) && text.get(end).is_some_and(is_word_character)
}

/// Tells whether the wildcard occurs in a reading of the text.
pub fn wildcard_matches(wildcard: &Wildcard, text: &str) -> bool {
    readings(text).iter().any(|text| wildcard_matches_as_written(wildcard, text))
}

/// Tells whether the wildcard occurs in the text as it stands: follows every place where a piece may end to every place where the next
/// one may begin.
fn wildcard_matches_as_written(wildcard: &Wildcard, text: &str) -> bool {
    let text = comparable(text);
    let pieces: Vec<Vec<char>> = wildcard.pieces.iter().map(|piece| comparable(piece)).collect();
    let Some(first) = pieces.first() else { return true };
    let Some(last) = pieces.last() else { return true };
    let mut ends: Vec<usize> = (0..=text.len())
        .filter(|start| wildcard.is_open_start || !goes_on_before(first, &text, *start))
        .filter_map(|start| match_end(first, &text, start))
        .collect();
    for piece in pieces.iter().skip(1) {
        let starts = ends.iter().flat_map(|end| {
            let free = text[*end..].iter().take_while(|character| !character.is_whitespace()).count();
            *end..=*end + free
        });
        ends = starts.filter_map(|start| match_end(piece, &text, start)).collect();
        ends.sort_unstable();
        ends.dedup();
    }
    ends.iter().any(|end| wildcard.is_open_end || !goes_on_behind(last, &text, *end))
}

/// NFC.
pub fn composed(text: &str) -> Vec<char> {
    text.nfc().collect()
}

/// NFC, simple case folding, NFC.
fn comparable(text: &str) -> Vec<char> {
    let folded: String = text
        .nfc()
        .map(|character| match unicode_case_mapping::case_folded(character) {
            Some(folded) => char::from_u32(folded.get()).expect("a fold is a character"),
            None => character,
        })
        .collect();
    folded.nfc().collect()
}

/// Where the needle ends when it begins at `start`: character for character, white space run for white space run.
fn match_end(needle: &[char], text: &[char], start: usize) -> Option<usize> {
    let mut at = start;
    let mut index = 0;
    while let Some(want) = needle.get(index) {
        if want.is_whitespace() {
            let run = |characters: &[char]| characters.iter().take_while(|found| found.is_whitespace()).count();
            let found = run(&text[at..]);
            if found == 0 {
                return None;
            }
            at += found;
            index += run(&needle[index..]);
        } else if text.get(at) == Some(want) {
            at += 1;
            index += 1;
        } else {
            return None;
        }
    }
    Some(at)
}

/// A letter, mark or number outside Han, Kana and Hangul. What only these scripts share counts as theirs.
fn is_word_character(character: &char) -> bool {
    let is_syllabic = |script| matches!(script, Script::Han | Script::Hiragana | Script::Katakana | Script::Hangul);
    let shared: Vec<Script> = character.script_extension().iter().collect();
    let is_of_these = is_syllabic(character.script()) || !shared.is_empty() && shared.into_iter().all(is_syllabic);
    get_general_category(*character).abbreviation().starts_with(['L', 'M', 'N']) && !is_of_these
}

#[cfg(test)]
mod tests;
