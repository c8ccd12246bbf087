//! `field>5`, `field<="m"`, `level>=warn`, `time>-1h`: compares a value with a literal.
//!
//! Numbers are compared by value, as are strings that consist entirely of a number; amounts with a unit by magnitude;
//! strings with a text by code point. Values that cannot be compared do not match. An array matches if an element does.

use super::memo::Memo;
use super::number::Number;
use super::value_test::ValueTest;
use model::{Amount, AmountKind, Comparison};
use std::cmp::Ordering;

/// Whether a value with this ordering to the literal matches.
#[inline]
pub(crate) fn holds(comparison: Comparison, ordering: Ordering) -> bool {
    // A bit each for less, equal and greater, so that a loop over values has no branch.
    let passing: u8 = match comparison {
        Comparison::Less => 0b001,
        Comparison::LessOrEqual => 0b011,
        Comparison::Greater => 0b100,
        Comparison::GreaterOrEqual => 0b110,
    };
    passing >> (ordering as i8 + 1) & 1 == 1
}

/// A comparison with a number.
#[derive(Debug, Clone)]
pub(crate) struct CompareNumber {
    pub(crate) comparison: Comparison,
    pub(crate) literal: Number,
    /// The upper end of a range, which the same value must pass.
    pub(crate) upper: Option<Box<CompareNumber>>,
    pub(crate) memo: Box<Memo>,
}

impl CompareNumber {
    #[inline(always)]
    fn number(&self, number: Number) -> bool {
        self.passes_end(number) && self.upper.as_ref().is_none_or(|upper| upper.passes_end(number))
    }

    #[inline(always)]
    fn passes_end(&self, number: Number) -> bool {
        number.compare(self.literal).is_some_and(|ordering| holds(self.comparison, ordering))
    }
}

impl ValueTest for CompareNumber {
    fn memo(&self) -> Option<&Memo> {
        Some(&self.memo)
    }

    fn text(&self, text: &str) -> bool {
        Number::parse(text).is_some_and(|number| self.number(number))
    }

    #[inline(always)]
    fn int(&self, number: i64) -> bool {
        self.number(Number::Int(number))
    }

    #[inline(always)]
    fn double(&self, number: f64) -> bool {
        self.number(Number::Double(number))
    }

    fn id(&self, id: &[u8]) -> bool {
        self.text(&hex::encode(id))
    }
}

/// A comparison with an amount: durations with durations, sizes with sizes.
#[derive(Debug, Clone)]
pub(crate) struct CompareAmount {
    pub(crate) comparison: Comparison,
    pub(crate) literal: Amount,
    /// The upper end of a range, which the same value must pass.
    pub(crate) upper: Option<Box<CompareAmount>>,
    pub(crate) memo: Box<Memo>,
}

impl CompareAmount {
    /// Decides a duration in nanoseconds.
    #[expect(clippy::cast_precision_loss, reason = "exact up to 104 days")]
    pub(crate) fn nanos(&self, nanos: i64) -> bool {
        self.passes_end(Amount { kind: AmountKind::Duration, quantity: nanos as f64 })
    }

    fn passes_end(&self, amount: Amount) -> bool {
        let ordering = amount.quantity.partial_cmp(&self.literal.quantity);
        amount.kind == self.literal.kind && ordering.is_some_and(|ordering| holds(self.comparison, ordering))
    }
}

/// Plain numbers never pass: their unit is unknown.
impl ValueTest for CompareAmount {
    fn memo(&self) -> Option<&Memo> {
        Some(&self.memo)
    }

    fn text(&self, text: &str) -> bool {
        let Some(amount) = Amount::parse(text) else { return false };
        self.passes_end(amount) && self.upper.as_ref().is_none_or(|upper| upper.passes_end(amount))
    }
}

/// A comparison with a text.
#[derive(Debug, Clone)]
pub(crate) struct CompareText {
    pub(crate) comparison: Comparison,
    pub(crate) literal: Box<str>,
    /// The upper end of a range, which the same value must pass.
    pub(crate) upper: Option<Box<CompareText>>,
}

impl ValueTest for CompareText {
    /// UTF-8 sorts by its bytes as by its code points.
    fn text(&self, text: &str) -> bool {
        holds(self.comparison, text.cmp(&self.literal)) && self.upper.as_ref().is_none_or(|upper| upper.text(text))
    }

    fn id(&self, id: &[u8]) -> bool {
        self.text(&hex::encode(id))
    }
}

#[cfg(test)]
mod tests;
