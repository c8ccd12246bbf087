//! Reads a field as a number in SQL, for sums, extremes and quantiles.

use super::{Detail, NONE, Translator, all_of, not};
use crate::body_field::path_token;
use crate::scalar::{Scalar, UNREADABLE_KIND};
use crate::statement::bind;
use crate::token::{IS_COMPLEX, IS_PLAIN, IS_STRING, SCALAR, TEXT};
use model::{AttributeScope, Field, RecordField, Signal, ValueKind};

/// About 78 hours. Longer spans are rare, and lie beyond the classes of TraceQL's histograms.
pub(crate) const DURATION_NANOS_MAX: i64 = 1 << 48;
/// A smaller double has bits beyond the pieces of a sum.
const MAGNITUDE_MIN: &str = "1e-14";
/// LogQL reads some words as numbers, and an escape may hide their letters.
const IS_NUMBER_WORD: &str = r#"match(token, '^"[-+]?(?i:inf|nan)|\\\\u00[2-7]')"#;

impl Translator<'_> {
    /// The SQL for a pair: the kind of a field's value, and that value as a double. `None` without a translation.
    pub(crate) fn number(&mut self, field: &Field) -> Option<String> {
        if let Some(derived) = self.find_derived(field) {
            let is_word = if derived.is_label { IS_NUMBER_WORD } else { NONE };
            return Some(self.read_token(&derived.token.clone(), is_word));
        }
        match field {
            Field::Record(RecordField::Duration) if self.signal == Signal::Spans => Some(format!(
                "(if(duration BETWEEN 0 AND {DURATION_NANOS_MAX}, 1, {UNREADABLE_KIND}), toFloat64(duration))"
            )),
            Field::Attribute(key) if self.may_be_of_streams(key) => None,
            Field::Attribute(key) | Field::Scoped(AttributeScope::Record, key) => {
                let attribute = self.own_attribute(key);
                let is_readable = format!("{} OR {}", attribute.is_scalar, attribute.is_absent);
                Some(self.read(attribute.scalar(), &is_readable))
            }
            Field::BodyPath(path) if self.signal == Signal::Logs => {
                let token = path_token(path.as_str(), &mut self.parameters)?;
                Some(self.read_token(&token, NONE))
            }
            _ => None,
        }
    }

    /// A token for which `is_special` holds is left to the scan.
    fn read_token(&mut self, token: &str, is_special: &str) -> String {
        if self.detail_max != Detail::Full {
            let is_readable = all_of([IS_PLAIN.to_owned(), not(is_special)]);
            return bind("token", token, &self.read(SCALAR, &is_readable));
        }
        let scalar = Scalar { text: "text", is_string: IS_STRING };
        let number = self.read(scalar, &all_of([not(IS_COMPLEX), not(is_special)]));
        bind("token", token, &bind("text", TEXT, &number))
    }

    fn read(&mut self, scalar: Scalar<'_>, is_readable: &str) -> String {
        let plain = read_plain(scalar, is_readable);
        if self.detail_max != Detail::Full {
            return plain;
        }
        // A text with a unit begins with a digit, and ends with a letter.
        let text = scalar.text;
        let has_unit = format!("right({text}, 1) > '9' AND left({text}, 1) BETWEEN '0' AND '9' AND ({is_readable})");
        format!("if({has_unit}, {}, {plain})", scalar.amount(&mut self.parameters))
    }
}

/// Like [`Translator::number`], for the length of the body in bytes.
pub(crate) fn body_length() -> String {
    let [empty, text, map] = [ValueKind::Empty, ValueKind::Str, ValueKind::Map].map(|kind| kind as u8);
    format!("(if(body_kind IN ({empty}, {text}, {map}), 1, {UNREADABLE_KIND}), toFloat64(length(body)))")
}

fn read_plain(scalar: Scalar<'_>, is_readable: &str) -> String {
    let text = scalar.text;
    let number = format!("ifNotFinite(toFloat64OrZero({text}), 0)");
    // Minus zero counts as less than zero, and a tiny number may have been read as zero.
    let kind = format!(
        "multiIf(NOT ({is_readable}), {UNREADABLE_KIND}, empty({text}), 0, {}, 1, \
         {} AND (abs({number}) >= {MAGNITUDE_MIN} OR empty(trimBoth({text}, '0.'))), 2, {}, 0, {UNREADABLE_KIND})",
        scalar.is_integer(),
        scalar.is_decimal(),
        scalar.is_not_numeric()
    );
    format!("({kind}, {number})")
}
