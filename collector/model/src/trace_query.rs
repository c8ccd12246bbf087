//! Queries on whole traces, in the terms of TraceQL. Their conditions on stored fields are [`Filter`]s.
//!
//! A query works on *span sets*. It begins with one for each trace, which has all of its spans. A trace matches if a set is
//! left at the end. Sets are never empty.
//!
//! Start at [`Spanset`].

use crate::filter::{Comparison, Field, Filter, Literal};
use crate::value::Value;

/// Makes span sets of span sets.
#[derive(Debug, Clone, PartialEq)]
pub enum Spanset {
    /// Keeps the spans for which this is true.
    Select(SpanExpr),
    /// The spans of both, if both have some.
    And(Box<Spanset>, Box<Spanset>),
    /// The spans of both.
    Or(Box<Spanset>, Box<Spanset>),
    /// The spans of the second that are related to a span of the first.
    Related(Box<Spanset>, Relation, Box<Spanset>),
    /// Each works on the sets of the one before.
    Pipeline(Vec<Spanset>),
    /// Splits a set by this value of its spans. The text names the value in results.
    By(Box<str>, SpanExpr),
    /// Joins the sets of a trace.
    Coalesce,
    /// Keeps the sets for which this comparison of aggregates is true.
    Test(SpanExpr),
}

/// A structural operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Relation {
    /// What a span of the right side is to one of the left.
    pub kind: RelationKind,
    /// The result is the spans of the right side without such a relative.
    pub is_negated: bool,
    /// The result also has the relatives on the left side.
    pub is_union: bool,
}

/// What one span is to another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it")]
pub enum RelationKind {
    Child,
    Parent,
    Descendant,
    Ancestor,
    Sibling,
}

/// A value for each span. Durations are nanoseconds, and a missing value is [`Value::Empty`].
#[derive(Debug, Clone, PartialEq)]
pub enum SpanExpr {
    /// The same for all.
    Constant(Value),
    /// Whether the span matches.
    Matches(Filter),
    /// One of its fields.
    Field(Field),
    /// Whether a span without a parent in its trace matches.
    RootMatches(Filter),
    /// A field of the first such span.
    RootField(Field),
    /// From the first start to the last end in its trace.
    TraceDuration,
    /// The number of its children.
    ChildCount,
    /// True unless the value is.
    Not(Box<SpanExpr>),
    /// A missing operand makes a comparison false, and a calculation missing. A list is compared by its elements.
    Binary(Box<SpanExpr>, BinaryOperator, Box<SpanExpr>),
    /// A figure of the numbers in the span's set. The text names it in results.
    Aggregate(Box<str>, Aggregate, Box<SpanExpr>),
}

/// An operator between two values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it")]
pub enum BinaryOperator {
    And,
    Or,
    Equal,
    NotEqual,
    Compare(Comparison),
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    Power,
}

/// A figure of some numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the names say it")]
pub enum Aggregate {
    Count,
    Sum,
    Min,
    Max,
    Average,
}

/// Series over the spans that a query has left, with a value for each step of time.
#[derive(Debug, Clone, PartialEq)]
pub struct TraceMetric {
    /// What is computed for a step.
    pub function: MetricFunction,
    /// The number of each span that it is computed from.
    pub of: SpanExpr,
    /// That value is a duration in seconds.
    pub is_duration: bool,
    /// The names and values of the labels.
    pub labels: Vec<(Box<str>, SpanExpr)>,
    /// What is then done with the series, in order.
    pub stages: Vec<MetricStage>,
}

/// What is computed from the numbers of a step.
#[derive(Debug, Clone, PartialEq)]
pub enum MetricFunction {
    /// Their count per second.
    Rate,
    /// One figure.
    Aggregate(Aggregate),
    /// A series for each of these shares from 0 to 1, with the label `p`.
    Quantiles(Vec<f64>),
    /// A count for each power of two, with that upper bound in the label `__bucket`.
    Histogram,
}

/// Removes values from series.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum MetricStage {
    /// Keeps the highest values of each step.
    Top(usize),
    /// Keeps the lowest.
    Bottom(usize),
    /// Keeps the values that compare so with a number.
    Keep(BinaryOperator, f64),
}

impl BinaryOperator {
    /// Whether it gives a number.
    pub fn is_arithmetic(self) -> bool {
        use BinaryOperator::{And, Compare, Equal, NotEqual, Or};
        !matches!(self, And | Or | Equal | NotEqual | Compare(_))
    }

    /// The result of an arithmetic operator; `None` for another.
    fn calculate(self, left: f64, right: f64) -> Option<f64> {
        Some(match self {
            BinaryOperator::Add => left + right,
            BinaryOperator::Subtract => left - right,
            BinaryOperator::Multiply => left * right,
            BinaryOperator::Divide => left / right,
            BinaryOperator::Remainder => left % right,
            BinaryOperator::Power => left.powf(right),
            BinaryOperator::And | BinaryOperator::Or => return None,
            BinaryOperator::Equal | BinaryOperator::NotEqual | BinaryOperator::Compare(_) => return None,
        })
    }

    /// Like [`BinaryOperator::calculate`], for integers. A quotient is rounded towards 0. `None` also without such a result.
    fn calculate_whole(self, left: i64, right: i64) -> Option<i64> {
        match self {
            BinaryOperator::Add => left.checked_add(right),
            BinaryOperator::Subtract => left.checked_sub(right),
            BinaryOperator::Multiply => left.checked_mul(right),
            BinaryOperator::Divide => left.checked_div(right),
            BinaryOperator::Remainder => left.checked_rem(right),
            BinaryOperator::Power => left.checked_pow(u32::try_from(right).ok()?),
            BinaryOperator::And | BinaryOperator::Or => None,
            BinaryOperator::Equal | BinaryOperator::NotEqual | BinaryOperator::Compare(_) => None,
        }
    }

    /// Whether a comparison holds for operands in this order.
    pub fn holds(self, order: std::cmp::Ordering) -> bool {
        match self {
            BinaryOperator::Compare(Comparison::Less) => order.is_lt(),
            BinaryOperator::Compare(Comparison::LessOrEqual) => order.is_le(),
            BinaryOperator::Compare(Comparison::Greater) => order.is_gt(),
            BinaryOperator::Compare(Comparison::GreaterOrEqual) => order.is_ge(),
            _ => self == if order.is_eq() { BinaryOperator::Equal } else { BinaryOperator::NotEqual },
        }
    }
}

impl Value {
    /// Its number. A string counts if it is a number in full.
    #[expect(clippy::cast_precision_loss, reason = "exact up to 2^53")]
    pub fn as_number(&self) -> Option<f64> {
        match self {
            Value::Int(number) => Some(*number as f64),
            Value::Double(number) => Some(*number),
            Value::Str(text) => Literal::number(text).and_then(|_| text.parse().ok()),
            Value::Empty | Value::Bool(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_) => None,
        }
    }

    /// The result of an arithmetic operator. Two integers give an integer, if there is one. Without two numbers the result is
    /// [`Value::Empty`].
    pub fn calculate(&self, operator: BinaryOperator, other: &Value) -> Value {
        if let Value::Int(left) = self
            && let Value::Int(right) = other
            && let Some(result) = operator.calculate_whole(*left, *right)
        {
            return Value::Int(result);
        }
        let result = self.as_number().zip(other.as_number()).and_then(|(left, right)| operator.calculate(left, right));
        result.filter(|number| number.is_finite()).map_or(Value::Empty, Value::Double)
    }
}

impl Spanset {
    /// The spans that match a filter.
    pub fn matching(filter: Filter) -> Spanset {
        Spanset::Select(SpanExpr::Matches(filter))
    }

    /// Passes each of its expressions, and all expressions within them, to `each`.
    pub fn visit<'q>(&'q self, each: &mut dyn FnMut(&'q SpanExpr)) {
        match self {
            Spanset::Select(expr) | Spanset::By(_, expr) | Spanset::Test(expr) => expr.visit(each),
            Spanset::And(left, right) | Spanset::Or(left, right) | Spanset::Related(left, _, right) => {
                for side in [left, right] {
                    side.visit(each);
                }
            }
            Spanset::Pipeline(stages) => {
                for stage in stages {
                    stage.visit(each);
                }
            }
            Spanset::Coalesce => {}
        }
    }
}

impl SpanExpr {
    /// Two expressions with an operator between them.
    pub fn binary(left: SpanExpr, operator: BinaryOperator, right: SpanExpr) -> SpanExpr {
        SpanExpr::Binary(Box::new(left), operator, Box::new(right))
    }

    /// Passes itself and all expressions within it to `each`.
    pub fn visit<'q>(&'q self, each: &mut dyn FnMut(&'q SpanExpr)) {
        each(self);
        match self {
            SpanExpr::Not(inner) | SpanExpr::Aggregate(.., inner) => inner.visit(each),
            SpanExpr::Binary(left, _, right) => {
                for side in [left, right] {
                    side.visit(each);
                }
            }
            SpanExpr::Constant(_) | SpanExpr::Matches(_) | SpanExpr::Field(_) | SpanExpr::ChildCount => {}
            SpanExpr::RootMatches(_) | SpanExpr::RootField(_) | SpanExpr::TraceDuration => {}
        }
    }
}
