//! Labels as a scrape shows them: `job="shop/cart",instance="cart-1"`, sorted by name and escaped.

use crate::limits::LABEL_BYTES_MAX;
use crate::names::label_name;
use crate::numbers;
use model::{AttributeRows, Value, ValueKind, find_closing_quote};
use std::borrow::Cow;

/// Labels that are being collected.
#[derive(Debug, Clone, Default)]
pub(crate) struct Labels {
    pairs: Vec<Label>,
}

#[derive(Debug, Clone)]
struct Label {
    name: String,
    /// The name of its attribute.
    key: String,
    value: String,
}

impl Labels {
    /// Adds an attribute under its Prometheus name. Skips it when its name has no character that Prometheus accepts.
    pub(crate) fn add(&mut self, key: &str, value: String) {
        let key = cut(key, LABEL_BYTES_MAX);
        if let Some(name) = label_name(key) {
            self.pairs.push(Label { name, key: key.to_owned(), value });
        }
    }

    /// Adds the attributes of a point.
    pub(crate) fn add_entries(&mut self, rows: &AttributeRows, point: usize) {
        for entry in rows.entries(point) {
            self.add(&rows.keys[rows.key[entry] as usize], entry_text(rows, entry));
        }
    }

    /// Adds an attribute unless a label has its name already.
    pub(crate) fn add_if_absent(&mut self, key: &str, value: &str) {
        let name = label_name(cut(key, LABEL_BYTES_MAX));
        if !self.pairs.iter().any(|label| Some(&label.name) == name.as_ref()) {
            self.add(key, value.to_owned());
        }
    }

    /// Adds an attribute that tells resources apart. Where its name is taken by another value, or by the labels of buckets and
    /// quantiles, it gets the prefix `resource_`.
    pub(crate) fn add_identifying(&mut self, key: &str, value: &str) {
        let Some(name) = label_name(cut(key, LABEL_BYTES_MAX)) else { return };
        let taken = self.pairs.iter().find(|label| label.name == name && !label.value.is_empty());
        if taken.is_some_and(|label| label.value == value) {
            return;
        }
        if taken.is_some() || matches!(&*name, "le" | "quantile") {
            self.add(&format!("resource.{name}"), value.to_owned());
        } else {
            self.pairs.retain(|label| label.name != name);
            self.add(key, value.to_owned());
        }
    }

    /// How many there are.
    pub(crate) fn len(&self) -> usize {
        self.pairs.len()
    }

    /// Avoids collisions with the labels of sources: an attribute with such a name gets the prefix that Prometheus
    /// would give it.
    pub(crate) fn beside_source(mut self) -> Labels {
        for Label { name, .. } in &mut self.pairs {
            if matches!(&**name, "job" | "instance") {
                name.insert_str(0, "exported_");
            }
        }
        self
    }

    /// Leaves out those whose names `is_taken`.
    pub(crate) fn without(mut self, is_taken: impl Fn(&str) -> bool) -> Labels {
        self.pairs.retain(|label| !is_taken(&label.name));
        self
    }

    /// The labels as text. The values of attributes that share a name are joined, since a label may not appear twice.
    pub(crate) fn into_text(mut self) -> Box<str> {
        // By their original names, as the specification asks, so that the order of attributes makes no second series.
        self.pairs.sort_by(|left, right| (&left.name, &left.key).cmp(&(&right.name, &right.key)));
        let mut text = String::new();
        let mut pairs = self.pairs.into_iter().peekable();
        while let Some(Label { name, mut value, .. }) = pairs.next() {
            while let Some(more) = pairs.next_if(|next| next.name == name) {
                value.push(';');
                value.push_str(&more.value);
            }
            // Prometheus treats an empty label as absent.
            if !value.is_empty() {
                push_label(&mut text, &name, &value);
            }
        }
        text.into()
    }
}

/// Appends `name="value"`, after a comma unless it is the first label.
pub(crate) fn push_label(out: &mut String, name: &str, value: &str) {
    if !out.is_empty() && !out.ends_with('{') {
        out.push(',');
    }
    out.push_str(name);
    out.push_str("=\"");
    push_escaped(out, cut(value, LABEL_BYTES_MAX), true);
    out.push('"');
}

/// A text of labels with one more, which replaces any of its name. An empty value removes it.
pub(crate) fn with_label(text: &str, name: &str, value: &str) -> Box<str> {
    let mut labels: Vec<_> = pairs(text).filter(|(other, _)| *other != name).chain([(name, value)]).collect();
    labels.retain(|(_, value)| !value.is_empty());
    labels.sort_by_key(|(name, _)| *name);
    let mut text = String::new();
    for (name, value) in labels {
        push_label(&mut text, name, &unescaped(value));
    }
    text.into()
}

/// Appends a text with its line ends and backslashes escaped, and its quotes too if `is_quoted`.
pub(crate) fn push_escaped(out: &mut String, text: &str, is_quoted: bool) {
    for letter in text.chars() {
        match letter {
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '"' if is_quoted => out.push_str("\\\""),
            other => out.push(other),
        }
    }
}

/// The longest prefix of `text` that has at most `bytes_max` bytes and ends at a character boundary.
pub(crate) fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

/// The names and values in a text of labels; values stay escaped.
pub(crate) fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let (name, behind) = rest.split_once("=\"")?;
        let end = find_closing_quote(behind.as_bytes(), 0, b'"')?;
        rest = behind[end + 1..].trim_start_matches(',');
        Some((name, &behind[..end]))
    })
}

/// The inverse of [`push_escaped`].
pub(crate) fn unescaped(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len());
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => plain.extend(letters.next().map(|escaped| if escaped == 'n' { '\n' } else { escaped })),
            other => plain.push(other),
        }
    }
    Cow::Owned(plain)
}

/// The text of an attribute of a resource or scope.
pub(crate) fn value_text(value: &Value) -> String {
    let mut text = String::new();
    value.plain_text(&mut text);
    text
}

fn entry_text(rows: &AttributeRows, entry: usize) -> String {
    let bits = rows.bits[entry];
    let mut text = String::new();
    match rows.kind[entry] {
        ValueKind::Empty => {}
        ValueKind::Bool => text.push_str(if bits == 0 { "false" } else { "true" }),
        ValueKind::Int => numbers::push(&mut text, bits.cast_signed()),
        ValueKind::Double => numbers::push_value(&mut text, f64::from_bits(bits)),
        ValueKind::Str | ValueKind::Bytes | ValueKind::Array | ValueKind::Map => {
            text.push_str(cut(rows.text.get(entry), LABEL_BYTES_MAX));
        }
    }
    text
}

#[cfg(test)]
mod tests;
