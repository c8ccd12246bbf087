//! A query as a tree of what is to be done.
//!
//! Parentheses are gone from it, and each node knows where its text begins, since warnings and infos name that place.

mod fixed;
pub(crate) mod function;
mod partial;

use function::Function;
use model::LabelMatcher;
use std::slice;
use std::sync::Arc;

#[derive(Debug, Clone)]
pub(crate) struct Node {
    /// Where its text begins, in bytes.
    pub(crate) position: usize,
    pub(crate) kind: Kind,
    /// Its value is the same at every step, so that one is calculated: all that it selects is pinned by `@`.
    pub(crate) is_fixed: bool,
}

#[derive(Debug, Clone)]
pub(crate) enum Kind {
    Number(f64),
    Text(String),
    Selector(Selector),
    /// `x[5m]`: what functions over ranges take.
    Range(Range),
    Subquery(Box<Subquery>),
    Call(Function, Vec<Node>),
    Aggregate(Box<Aggregate>),
    Binary(Box<Binary>),
    Negated(Box<Node>),
}

/// Which kind of value a node has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ValueKind {
    Scalar,
    Text,
    Vector,
    Range,
}

impl Node {
    pub(crate) fn new(position: usize, kind: Kind) -> Node {
        Node { position, kind, is_fixed: false }
    }

    pub(crate) fn value_kind(&self) -> ValueKind {
        match &self.kind {
            Kind::Number(_) => ValueKind::Scalar,
            Kind::Text(_) => ValueKind::Text,
            Kind::Selector(_) | Kind::Aggregate(_) => ValueKind::Vector,
            Kind::Range(_) | Kind::Subquery(_) => ValueKind::Range,
            Kind::Call(function, _) if function.gives_scalar() => ValueKind::Scalar,
            Kind::Call(_, _) => ValueKind::Vector,
            Kind::Binary(binary) => binary.value_kind,
            Kind::Negated(inner) => inner.value_kind(),
        }
    }
}

/// The time that a selector reads, relative to a step of the query.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Moment {
    /// `@`: the step does not count.
    pub(crate) at: Option<At>,
    /// `offset`: how much earlier, in milliseconds.
    pub(crate) offset_ms: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum At {
    /// Of the whole query.
    Start,
    /// Of the whole query.
    End,
    Time(i64),
}

#[derive(Debug, Clone)]
pub(crate) struct Selector {
    pub(crate) matchers: Vec<LabelMatcher>,
    /// The matchers as text: equal selectors have equal ones.
    pub(crate) key: String,
    pub(crate) moment: Moment,
    pub(crate) edges: Edges,
}

impl Selector {
    pub(crate) fn new(matchers: Vec<LabelMatcher>) -> Selector {
        Selector { key: format!("{matchers:?}"), matchers, moment: Moment::default(), edges: Edges::Plain }
    }
}

/// How a selector treats the samples just outside of its range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Edges {
    Plain,
    Anchored,
    Smoothed,
}

#[derive(Debug, Clone)]
pub(crate) struct Range {
    pub(crate) selector: Selector,
    pub(crate) range_ms: i64,
}

#[derive(Debug, Clone)]
pub(crate) struct Subquery {
    pub(crate) inner: Node,
    pub(crate) range_ms: i64,
    pub(crate) step_ms: Option<i64>,
    pub(crate) moment: Moment,
}

#[derive(Debug, Clone)]
pub(crate) struct Aggregate {
    pub(crate) operator: AggregateOperator,
    pub(crate) argument: Node,
    /// The `5` of `topk(5, x)`.
    pub(crate) parameter: Option<Node>,
    pub(crate) grouping: LabelChoice,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AggregateOperator {
    Sum,
    Avg,
    Min,
    Max,
    Count,
    Group,
    Stddev,
    Stdvar,
    Quantile,
    Topk,
    Bottomk,
    Limitk,
    LimitRatio,
    CountValues,
}

/// `by`, `without`, `on` and `ignoring`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct LabelChoice {
    /// Sorted, each once.
    pub(crate) names: Vec<Arc<str>>,
    /// All labels but these are meant.
    pub(crate) is_without: bool,
}

impl LabelChoice {
    /// Whether a name is in the list.
    pub(crate) fn lists(&self, name: &str) -> bool {
        self.names.binary_search_by(|listed| (**listed).cmp(name)).is_ok()
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Binary {
    pub(crate) operator: BinaryOperator,
    pub(crate) left: Node,
    pub(crate) right: Node,
    pub(crate) value_kind: ValueKind,
    /// Comparisons give 0 or 1 instead of leaving elements out.
    pub(crate) is_bool: bool,
    pub(crate) matching: Matching,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BinaryOperator {
    Arithmetic(Arithmetic),
    Comparison(Comparison),
    Trim(Trim),
    And,
    Or,
    Unless,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Power,
    Atan2,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// Which observations are removed from a histogram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trim {
    /// `</`: those above the number.
    Upper,
    /// `>/`: those below the number.
    Lower,
}

/// Which elements of two vectors belong together.
#[derive(Debug, Clone, Default)]
pub(crate) struct Matching {
    /// Labels that have to be equal.
    pub(crate) labels: LabelChoice,
    pub(crate) many: Many,
    /// Labels that are taken over from the side that has one: `group_left(x)`.
    pub(crate) included: Vec<Arc<str>>,
    /// The value for elements that the left side lacks.
    pub(crate) fill_left: Option<f64>,
    /// The value for elements that the right side lacks.
    pub(crate) fill_right: Option<f64>,
}

/// The side that may have several elements for one of the other side.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Many {
    #[default]
    Neither,
    Left,
    Right,
}

impl Node {
    /// The nodes directly inside of this one, in the order of the text.
    pub(crate) fn children(&self) -> impl Iterator<Item = &Node> {
        let (first, rest): (Option<&Node>, &[Node]) = match &self.kind {
            Kind::Number(_) | Kind::Text(_) | Kind::Selector(_) | Kind::Range(_) => (None, &[]),
            Kind::Subquery(subquery) => (Some(&subquery.inner), &[]),
            Kind::Call(_, arguments) => (None, arguments),
            Kind::Aggregate(aggregate) => (aggregate.parameter.as_ref(), slice::from_ref(&aggregate.argument)),
            Kind::Binary(binary) => (Some(&binary.left), slice::from_ref(&binary.right)),
            Kind::Negated(inner) => (Some(inner), &[]),
        };
        first.into_iter().chain(rest)
    }

    /// Calls `each` for every selector, in the order of the text.
    pub(crate) fn each_selector<'n>(&'n self, each: &mut dyn FnMut(&'n Selector)) {
        if let Kind::Selector(selector) | Kind::Range(Range { selector, .. }) = &self.kind {
            each(selector);
        }
        for child in self.children() {
            child.each_selector(each);
        }
    }
}
