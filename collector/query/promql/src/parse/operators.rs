//! Unary and binary operators, by precedence, and the modifiers that say how vectors are matched.

use super::Parser;
use super::tokens::Token;
use crate::PromqlError;
use crate::plan::{Arithmetic, Binary, BinaryOperator, Comparison, Kind, Many, Matching, Node, Trim, ValueKind};

/// The precedence of `^`, which is right-associative and the only operator that binds tighter than a sign.
const POWER: u8 = 6;

/// Each operator with its precedence.
const OPERATORS: [(&str, BinaryOperator, u8); 18] = [
    ("or", BinaryOperator::Or, 1),
    ("and", BinaryOperator::And, 2),
    ("unless", BinaryOperator::Unless, 2),
    ("==", BinaryOperator::Comparison(Comparison::Equal), 3),
    ("!=", BinaryOperator::Comparison(Comparison::NotEqual), 3),
    ("<", BinaryOperator::Comparison(Comparison::Less), 3),
    ("<=", BinaryOperator::Comparison(Comparison::LessOrEqual), 3),
    (">", BinaryOperator::Comparison(Comparison::Greater), 3),
    (">=", BinaryOperator::Comparison(Comparison::GreaterOrEqual), 3),
    ("</", BinaryOperator::Trim(Trim::Upper), 3),
    (">/", BinaryOperator::Trim(Trim::Lower), 3),
    ("+", BinaryOperator::Arithmetic(Arithmetic::Add), 4),
    ("-", BinaryOperator::Arithmetic(Arithmetic::Subtract), 4),
    ("*", BinaryOperator::Arithmetic(Arithmetic::Multiply), 5),
    ("/", BinaryOperator::Arithmetic(Arithmetic::Divide), 5),
    ("%", BinaryOperator::Arithmetic(Arithmetic::Modulo), 5),
    ("atan2", BinaryOperator::Arithmetic(Arithmetic::Atan2), 5),
    ("^", BinaryOperator::Arithmetic(Arithmetic::Power), POWER),
];

pub(super) fn binary(token: Token<'_>) -> Option<(BinaryOperator, u8)> {
    OPERATORS.iter().find(|(text, ..)| token.is(text)).map(|&(_, operator, precedence)| (operator, precedence))
}

impl Parser<'_, '_> {
    /// Reads up to the first operator whose precedence is below `lowest`.
    pub(super) fn expression(&mut self, lowest: u8) -> Result<Node, PromqlError> {
        let first = self.peek();
        self.level += 1;
        self.check_level(first.start, self.level)?;
        let mut left = if first.is("-") || first.is("+") { self.signed()? } else { self.modified()? };
        while let Some((operator, precedence)) = binary(self.peek()).filter(|(_, precedence)| *precedence >= lowest) {
            let token = self.take();
            let is_bool = self.takes("bool");
            let matching = self.matching()?;
            let right = self.expression((precedence + 1).min(POWER))?;
            let is_scalar = left.value_kind() == ValueKind::Scalar && right.value_kind() == ValueKind::Scalar;
            let value_kind = if is_scalar { ValueKind::Scalar } else { ValueKind::Vector };
            let binary = Box::new(Binary { operator, left, right, value_kind, is_bool, matching });
            if let Some(error) = error_in(&binary) {
                return self.fail(token.start, format!("`{}` {error}", token.text));
            }
            left = Node::new(first.start, Kind::Binary(binary));
        }
        self.level -= 1;
        Ok(left)
    }

    fn signed(&mut self) -> Result<Node, PromqlError> {
        let sign = self.take();
        let inner = self.expression(POWER)?;
        let kind = match inner.kind {
            _ if !is_operand(&inner) => return self.fail(sign.start, format!("`{}` {NO_OPERAND}", sign.text)),
            _ if sign.is("+") => return Ok(inner),
            Kind::Number(value) => Kind::Number(-value),
            _ => Kind::Negated(Box::new(inner)),
        };
        Ok(Node::new(sign.start, kind))
    }

    fn matching(&mut self) -> Result<Matching, PromqlError> {
        let mut matching = Matching::default();
        matching.labels.is_without = !self.peek().is("on");
        let has_labels = self.takes("on") || self.takes("ignoring");
        matching.labels.names = if has_labels { self.labels()? } else { Vec::new() };
        let group = self.peek();
        if self.takes("group_left") || self.takes("group_right") {
            if !has_labels {
                return self.fail(group.start, format!("`{}` needs `on (…)` or `ignoring (…)` before it", group.text));
            }
            matching.many = if group.is("group_left") { Many::Left } else { Many::Right };
            matching.included = if self.peek().is("(") { self.labels()? } else { Vec::new() };
            if !matching.labels.is_without
                && let Some(name) = matching.included.iter().find(|name| matching.labels.lists(name))
            {
                return self.fail(group.start, format!("label {name:?} is in `on`: remove it from `{}`", group.text));
            }
        }
        while self.ahead(1).is("(") && ["fill", "fill_left", "fill_right"].iter().any(|word| self.peek().is(word)) {
            let word = self.take();
            self.take();
            let value = self.sign() * self.number()?;
            self.expect(")", "`)`")?;
            for (side, other) in [(&mut matching.fill_left, "fill_right"), (&mut matching.fill_right, "fill_left")] {
                if !word.is(other) && side.replace(value).is_some() {
                    return self.fail(word.start, "duplicate fill modifier for this side");
                }
            }
        }
        Ok(matching)
    }
}

const NO_OPERAND: &str = "requires scalars or instant vectors; wrap a range vector in a function such as `rate`";

fn is_operand(node: &Node) -> bool {
    matches!(node.value_kind(), ValueKind::Scalar | ValueKind::Vector)
}

/// What is wrong with an operation, as a sentence that follows its operator.
fn error_in(binary: &Binary) -> Option<&'static str> {
    let Binary { operator, left, right, value_kind, is_bool, matching } = binary;
    let has_scalar = left.value_kind() == ValueKind::Scalar || right.value_kind() == ValueKind::Scalar;
    let is_scalar = *value_kind == ValueKind::Scalar;
    let is_comparison = matches!(operator, BinaryOperator::Comparison(_));
    let is_set = matches!(operator, BinaryOperator::And | BinaryOperator::Or | BinaryOperator::Unless);
    let groups_or_fills = matching.many != Many::Neither || matching.fill_left.or(matching.fill_right).is_some();
    let errors = [
        (!is_operand(left) || !is_operand(right), NO_OPERAND),
        (*is_bool && !is_comparison, "does not support `bool`, which is only for comparisons"),
        (is_comparison && is_scalar && !is_bool, "between two scalars requires the `bool` modifier"),
        (
            is_scalar && matches!(operator, BinaryOperator::Trim(_)),
            "trims histograms and cannot be applied to two scalars",
        ),
        (is_set && has_scalar, "requires vectors: write `vector(0)` for the number 0"),
        (is_set && groups_or_fills, "always matches many-to-many and does not support group or fill modifiers"),
        (
            has_scalar && (groups_or_fills || !matching.labels.names.is_empty()),
            "has a scalar on one side: vector matching is only allowed between vectors",
        ),
    ];
    errors.into_iter().find_map(|(is_made, error)| is_made.then_some(error))
}
