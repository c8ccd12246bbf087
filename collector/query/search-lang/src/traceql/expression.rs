//! The expressions in a selector, in `by(…)` and in the test of an aggregate.
//!
//! Constants are calculated here, so that `.size > 10 * 1024` is a filter that the indexes can answer.

use super::attribute::Subject;
use super::comparison::{NESTED_SETS, Operator, compare};
use super::token::{Token, with_leading_zero};
use super::{ParseResult, Parser, unsupported};
use crate::error::SearchLangError;
use model::{Aggregate, Amount, AmountKind, BinaryOperator, Field, Filter, Literal, RecordField, SpanExpr, Value};
use std::ops::Range;

/// The operators from the least to the most tightly binding, after the comparisons.
const ARITHMETIC: [&[(&str, BinaryOperator)]; 3] = [
    &[("+", BinaryOperator::Add), ("-", BinaryOperator::Subtract)],
    &[("*", BinaryOperator::Multiply), ("/", BinaryOperator::Divide), ("%", BinaryOperator::Remainder)],
    &[("^", BinaryOperator::Power)],
];

pub(super) const AGGREGATES: [(&str, Aggregate); 5] = [
    ("count", Aggregate::Count),
    ("sum", Aggregate::Sum),
    ("min", Aggregate::Min),
    ("max", Aggregate::Max),
    ("avg", Aggregate::Average),
];

/// A part of an expression, and its place.
type Operand = (Part, Range<usize>);

enum Part {
    /// A number, a duration or a keyword, as a query would write it.
    Word(String),
    Text(String),
    Attribute(Subject),
    /// It is true or false.
    Condition(SpanExpr),
    Number(SpanExpr),
}

impl Parser<'_> {
    /// What is inside a selector.
    pub(super) fn condition(&mut self) -> ParseResult<SpanExpr> {
        let operand = self.operand()?;
        self.truth(operand)
    }

    /// A stage such as `count() > 5`.
    pub(super) fn test_of_set(&mut self) -> ParseResult<SpanExpr> {
        self.is_of_set = true;
        let (part, span) = self.comparison()?;
        self.is_of_set = false;
        match part {
            Part::Condition(test) => Ok(test),
            _ => Err(SearchLangError::new(span, "expected a comparison, such as count() > 5")),
        }
    }

    /// An expression of any type.
    pub(super) fn value(&mut self) -> ParseResult<SpanExpr> {
        self.operand().and_then(operand_value)
    }

    /// Expressions in parentheses, each with its text.
    pub(super) fn labels(&mut self) -> ParseResult<Vec<(Box<str>, SpanExpr)>> {
        self.expect("(")?;
        let mut labels = Vec::new();
        while labels.is_empty() || self.take(",") {
            self.count_operator()?;
            let start = self.span().start;
            let value = self.value()?;
            labels.push((self.text[start..self.end].into(), value));
        }
        self.expect(")").map(|()| labels)
    }

    /// Joins two conditions. Filters become one filter, whose lists are flat.
    pub(super) fn logical(
        &mut self,
        left: SpanExpr,
        operator: BinaryOperator,
        right: SpanExpr,
    ) -> ParseResult<SpanExpr> {
        let join = if operator == BinaryOperator::And { Filter::And } else { Filter::Or };
        Ok(match (left, operator, right) {
            (SpanExpr::Matches(Filter::And(mut parts)), BinaryOperator::And, SpanExpr::Matches(next))
            | (SpanExpr::Matches(Filter::Or(mut parts)), BinaryOperator::Or, SpanExpr::Matches(next)) => {
                parts.push(next);
                SpanExpr::Matches(join(parts))
            }
            (left, _, right) => {
                self.count_operator()?;
                match (left, right) {
                    (SpanExpr::Matches(first), SpanExpr::Matches(next)) => SpanExpr::Matches(join(vec![first, next])),
                    (left, right) => SpanExpr::binary(left, operator, right),
                }
            }
        })
    }

    fn operand(&mut self) -> ParseResult<Operand> {
        let mut left = self.comparison()?;
        while let Some(operator) = self.take_of(&[("&&", BinaryOperator::And), ("||", BinaryOperator::Or)]) {
            let start = left.1.start;
            let first = self.truth(left)?;
            let next = self.comparison()?;
            let next = self.truth(next)?;
            left = (Part::Condition(self.logical(first, operator, next)?), start..self.end);
        }
        Ok(left)
    }

    fn take_of(&mut self, operators: &[(&str, BinaryOperator)]) -> Option<BinaryOperator> {
        operators.iter().find(|(sign, _)| self.take(sign)).map(|(_, operator)| *operator)
    }

    fn comparison(&mut self) -> ParseResult<Operand> {
        let left = self.arithmetic(0)?;
        let Some(operator) = self.tokens.last().and_then(|(token, _)| Operator::from_token(token)) else {
            return Ok(left);
        };
        self.advance();
        let start = left.1.start;
        let right = self.arithmetic(0)?;
        Ok((Part::Condition(self.compared(left, operator, right)?), start..self.end))
    }

    fn compared(&mut self, left: Operand, operator: Operator, right: Operand) -> ParseResult<SpanExpr> {
        let is_mirrored =
            is_constant(&left) && !is_constant(&right) && !matches!(operator, Operator::Matches | Operator::MatchesNot);
        let (left, operator, right) =
            if is_mirrored { (right, operator.mirrored(), left) } else { (left, operator, right) };
        let constant = match &right.0 {
            Part::Word(word) => Some(Token::Word(word)),
            Part::Text(text) => Some(Token::Text(text.clone())),
            Part::Attribute(_) | Part::Condition(_) | Part::Number(_) => None,
        };
        if let Part::Attribute(subject) = &left.0
            && let Some(constant) = &constant
            && let Some(condition) = compare(subject, operator, constant.clone(), right.1.clone(), &mut self.cost)?
        {
            return Ok(condition);
        }
        let operator = match operator {
            Operator::Equal => BinaryOperator::Equal,
            Operator::NotEqual => BinaryOperator::NotEqual,
            Operator::Compare(comparison) => BinaryOperator::Compare(comparison),
            Operator::Matches | Operator::MatchesNot => {
                return Err(SearchLangError::new(
                    right.1,
                    "expected an attribute, and a quoted regular expression after it",
                ));
            }
        };
        if matches!(left.0, Part::Condition(_))
            && constant.is_some_and(|token| !matches!(token, Token::Word("true" | "false")))
        {
            return Err(SearchLangError::new(left.1, "this is true or false; to negate a comparison, write !(…)"));
        }
        self.count_operator()?;
        Ok(SpanExpr::binary(operand_value(left)?, operator, operand_value(right)?))
    }

    fn arithmetic(&mut self, level: usize) -> ParseResult<Operand> {
        let Some(operators) = ARITHMETIC.get(level) else { return self.unary() };
        let mut left = self.arithmetic(level + 1)?;
        loop {
            // In `.a -1` the sign is part of the next word.
            let mut minus = None;
            if level == 0
                && let Some((Token::Word(word), _)) = self.tokens.last_mut()
                && let Some(rest) = word.strip_prefix('-')
            {
                *word = rest;
                minus = Some(BinaryOperator::Subtract);
            }
            let Some(operator) = minus.or_else(|| self.take_of(operators)) else {
                return Ok(left);
            };
            // A power binds from right to left.
            let next = if operator == BinaryOperator::Power { level } else { level + 1 };
            let right = self.nested(|parser| parser.arithmetic(next))?;
            left = self.calculated(left, operator, right)?;
        }
    }

    fn calculated(&mut self, left: Operand, operator: BinaryOperator, right: Operand) -> ParseResult<Operand> {
        let span = left.1.start..self.end;
        if let Part::Word(first) = &left.0
            && let Part::Word(second) = &right.0
        {
            let result = folded(first, operator, second)
                .ok_or_else(|| SearchLangError::new(span.clone(), "this has no numeric result"));
            return Ok((Part::Word(result?), span));
        }
        self.count_operator()?;
        Ok((Part::Number(SpanExpr::binary(numeric_operand(left)?, operator, numeric_operand(right)?)), span))
    }

    fn unary(&mut self) -> ParseResult<Operand> {
        let span = self.span();
        if self.take("!") {
            let inner = self.nested(|parser| parser.arithmetic(1))?;
            return Ok((Part::Condition(self.negated(inner)?), span.start..self.end));
        }
        if self.take("-") {
            let inner = self.nested(|parser| parser.arithmetic(1))?;
            return self.calculated((Part::Word("0".into()), span), BinaryOperator::Subtract, inner);
        }
        if self.take("(") {
            let (part, _) = self.nested(Self::operand)?;
            return self.expect(")").map(|()| (part, span.start..self.end));
        }
        self.count_clause()?;
        let token = match self.tokens.last() {
            Some((token @ (Token::Word(_) | Token::Text(_)), _)) => token.clone(),
            Some((Token::Sign(_), _)) | None => return Err(self.unexpected("an attribute or a value")),
        };
        self.advance();
        let part = match token {
            Token::Text(text) => Part::Text(text),
            Token::Word("minInt") => Part::Word(i64::MIN.to_string()),
            Token::Word("maxInt") => Part::Word(i64::MAX.to_string()),
            Token::Word(word) if token.is_value() => Part::Word(with_leading_zero(word).unwrap_or_else(|| word.into())),
            Token::Word(word) | Token::Sign(word) if self.is_of_set => self.aggregate(word, span.clone())?,
            Token::Word(word) | Token::Sign(word) => Part::Attribute(self.attribute(word, span.clone())?.subject),
        };
        Ok((part, span.start..self.end))
    }

    fn aggregate(&mut self, name: &str, span: Range<usize>) -> ParseResult<Part> {
        let Some((_, aggregate)) = AGGREGATES.into_iter().find(|(known, _)| *known == name) else {
            return Err(match self.take("(") {
                true => unsupported(span, &format!("`{name}` at this place")),
                false => {
                    SearchLangError::new(span, format!("expected a selector such as {{ name = \"GET\" }} at `{name}`"))
                }
            });
        };
        self.expect("(")?;
        self.is_of_set = false;
        let of =
            if aggregate == Aggregate::Count { SpanExpr::Constant(Value::Int(1)) } else { self.nested(Self::value)? };
        self.is_of_set = true;
        self.expect(")")?;
        Ok(Part::Number(SpanExpr::Aggregate(self.text[span.start..self.end].into(), aggregate, Box::new(of))))
    }

    /// An attribute alone is compared with `false`, so a span without it does not match.
    fn negated(&mut self, operand: Operand) -> ParseResult<SpanExpr> {
        if let Part::Attribute(Subject::Span(Field::Attribute(_) | Field::Scoped(..))) = operand.0 {
            let constant = (Part::Word("false".into()), operand.1.clone());
            return self.compared(operand, Operator::Equal, constant);
        }
        Ok(match self.truth(operand)? {
            SpanExpr::Matches(filter) => SpanExpr::Matches(Filter::Not(Box::new(filter))),
            other => SpanExpr::Not(Box::new(other)),
        })
    }

    /// An attribute alone is compared with `true`.
    fn truth(&mut self, operand: Operand) -> ParseResult<SpanExpr> {
        let (part, span) = operand;
        match part {
            Part::Condition(condition) => Ok(condition),
            Part::Word(word) if word == "true" => Ok(SpanExpr::Matches(Filter::All)),
            Part::Word(word) if word == "false" => Ok(SpanExpr::Matches(Filter::Or(Vec::new()))),
            Part::Attribute(Subject::Span(Field::Attribute(_) | Field::Scoped(..))) => {
                self.compared((part, span.clone()), Operator::Equal, (Part::Word("true".into()), span))
            }
            Part::Word(_) | Part::Text(_) | Part::Attribute(_) | Part::Number(_) => {
                Err(SearchLangError::new(span, "expected a comparison"))
            }
        }
    }
}

/// Converts an operand of arithmetic, and refuses strings and conditions.
fn numeric_operand(operand: Operand) -> ParseResult<SpanExpr> {
    match &operand.0 {
        Part::Text(_) | Part::Condition(_) => Err(SearchLangError::new(operand.1, "expected a number or a duration")),
        Part::Word(_) | Part::Attribute(_) | Part::Number(_) => operand_value(operand),
    }
}

/// Whether the operand is a bare or quoted literal.
fn is_constant(operand: &Operand) -> bool {
    matches!(operand.0, Part::Word(_) | Part::Text(_))
}

/// Whether the value of an expression is a duration, as opposed to a plain number.
pub(super) fn is_duration(expr: &SpanExpr) -> bool {
    matches!(expr, SpanExpr::TraceDuration | SpanExpr::Field(Field::Record(RecordField::Duration)))
}

fn operand_value(operand: Operand) -> ParseResult<SpanExpr> {
    let (part, span) = operand;
    Ok(match part {
        Part::Word(word) => SpanExpr::Constant(match (&*word, parse_number(&word)) {
            (_, Some((number, _))) => number,
            ("true" | "false", _) => Value::Bool(word == "true"),
            ("nil", _) => return Err(SearchLangError::new(span, "only an attribute can be compared with nil")),
            _ if word.starts_with(char::is_alphabetic) => Value::Str(word.into()),
            _ => return Err(SearchLangError::new(span, "expected a number or a duration")),
        }),
        Part::Text(text) => SpanExpr::Constant(Value::Str(text.into())),
        Part::Attribute(Subject::Span(field)) => SpanExpr::Field(field),
        Part::Attribute(Subject::Root(field)) => SpanExpr::RootField(field),
        Part::Attribute(Subject::TraceDuration) => SpanExpr::TraceDuration,
        Part::Attribute(Subject::ChildCount) => SpanExpr::ChildCount,
        Part::Attribute(Subject::NestedSetParent) => return Err(unsupported(span, NESTED_SETS)),
        Part::Condition(expr) | Part::Number(expr) => expr,
    })
}

/// A number, and whether it was written as a duration. That is in nanoseconds.
pub(super) fn parse_number(word: &str) -> Option<(Value, bool)> {
    match Literal::number(word) {
        Some(Literal::Int(number)) => Some((Value::Int(number), false)),
        Some(Literal::Number(number)) => Some((Value::Double(number), false)),
        _ => {
            let amount = Amount::parse(word).filter(|amount| amount.kind == AmountKind::Duration);
            amount.map(|amount| (Value::Double(amount.quantity), true))
        }
    }
}

/// The result of two constants, as a query would write it.
fn folded(left: &str, operator: BinaryOperator, right: &str) -> Option<String> {
    let (left, is_left_duration) = parse_number(left)?;
    let (right, is_right_duration) = parse_number(right)?;
    let is_ratio = operator == BinaryOperator::Divide && is_right_duration;
    let unit = if (is_left_duration || is_right_duration) && !is_ratio { "ns" } else { "" };
    match left.calculate(operator, &right) {
        Value::Int(number) => Some(number.to_string()),
        Value::Double(number) if number.is_finite() && unit.is_empty() => Some(format!("{number:?}")),
        Value::Double(number) if number.is_finite() => Some(format!("{number}{unit}")),
        _ => None,
    }
}
