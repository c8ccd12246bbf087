//! Reads a field as a number in SQL, for sums, extremes and quantiles.

use super::Translator;
use crate::body_field::{IS_COMPLEX, SCALAR, path_token};
use crate::scalar::Scalar;
use crate::statement::bind;
use model::{Field, RecordField, Signal};

/// The kind of a value that only the scan can read. The lower kinds are those of [`record_store::NumberKind`], in their order.
pub(crate) const UNREADABLE_KIND: u8 = 3;
/// About 78 hours. Longer spans are rare, and lie beyond the classes of TraceQL's histograms.
pub(crate) const DURATION_NANOS_MAX: i64 = 1 << 48;
/// A smaller double has bits beyond the pieces of a sum.
const MAGNITUDE_MIN: &str = "1e-14";

impl Translator<'_> {
    /// The SQL for a pair: the kind of a field's value, and that value as a double. `None` without a translation.
    pub(crate) fn number(&mut self, field: &Field) -> Option<String> {
        match field {
            Field::Record(RecordField::Duration) if self.signal == Signal::Spans => Some(format!(
                "(if(duration BETWEEN 0 AND {DURATION_NANOS_MAX}, 1, {UNREADABLE_KIND}), toFloat64(duration))"
            )),
            Field::Attribute(key) if !self.may_be_of_streams(key) => {
                let attribute = self.own_attribute(key);
                Some(read(attribute.scalar(), &format!("{} OR {}", attribute.is_scalar, attribute.is_absent)))
            }
            Field::BodyPath(path) if self.signal == Signal::Logs => {
                let token = path_token(path.as_str(), &mut self.parameters)?;
                Some(bind("token", &token, &read(SCALAR, &format!("token = 'null' OR NOT {IS_COMPLEX}"))))
            }
            _ => None,
        }
    }
}

fn read(scalar: Scalar<'_>, is_readable: &str) -> String {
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
