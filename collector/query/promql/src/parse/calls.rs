//! Calls of functions and aggregations, and the arguments that each takes.

use super::Parser;
use super::tokens::{Kind as TokenKind, Token};
use crate::PromqlError;
use crate::plan::function::{Function, Math, OverRange};
use crate::plan::{Aggregate, AggregateOperator, Edges, Kind, LabelChoice, Node, ValueKind, function};
use ValueKind::{Range, Scalar, Text, Vector};

const AGGREGATIONS: [(&str, AggregateOperator); 14] = [
    ("sum", AggregateOperator::Sum),
    ("avg", AggregateOperator::Avg),
    ("min", AggregateOperator::Min),
    ("max", AggregateOperator::Max),
    ("count", AggregateOperator::Count),
    ("group", AggregateOperator::Group),
    ("stddev", AggregateOperator::Stddev),
    ("stdvar", AggregateOperator::Stdvar),
    ("quantile", AggregateOperator::Quantile),
    ("topk", AggregateOperator::Topk),
    ("bottomk", AggregateOperator::Bottomk),
    ("limitk", AggregateOperator::Limitk),
    ("limit_ratio", AggregateOperator::LimitRatio),
    ("count_values", AggregateOperator::CountValues),
];

/// Functions that are keywords too, so their case does not matter.
const KEYWORDS: [&str; 6] = ["start", "end", "step", "range", "min_of", "max_of"];

/// The kinds of the arguments, of which the last may repeat, and their least and greatest number.
type Signature = (&'static [ValueKind], usize, usize);

fn signature(function: Function) -> Signature {
    match function {
        Function::Time | Function::Pi => exactly(&[]),
        Function::QueryStart | Function::QueryEnd | Function::QueryStep | Function::QueryRange => exactly(&[]),
        Function::Vector => exactly(&[Scalar]),
        Function::MinOf | Function::MaxOf => exactly(&[Scalar, Scalar]),
        Function::Math(Math::Clamp) => exactly(&[Vector, Scalar, Scalar]),
        Function::Math(Math::ClampMin | Math::ClampMax) => exactly(&[Vector, Scalar]),
        Function::Math(Math::Round) => (&[Vector, Scalar], 1, 2),
        Function::Date(_) => (&[Vector], 0, 1),
        Function::OverRange(OverRange::PredictLinear) => exactly(&[Range, Scalar]),
        Function::OverRange(OverRange::DoubleExponentialSmoothing) => exactly(&[Range, Scalar, Scalar]),
        Function::OverRange(OverRange::Quantile) => exactly(&[Scalar, Range]),
        Function::OverRange(_) | Function::AbsentOverTime => exactly(&[Range]),
        Function::LabelReplace => exactly(&[Vector, Text, Text, Text, Text]),
        Function::LabelJoin => (&[Vector, Text], 3, usize::MAX),
        Function::SortByLabel | Function::SortByLabelDesc => (&[Vector, Text], 1, usize::MAX),
        Function::Info => (&[Vector], 1, 2),
        Function::HistogramQuantile => exactly(&[Scalar, Vector]),
        Function::HistogramQuantiles => (&[Vector, Text, Scalar], 3, 12),
        Function::HistogramFraction => exactly(&[Scalar, Scalar, Vector]),
        _ => exactly(&[Vector]),
    }
}

/// Builds a signature without optional arguments.
fn exactly(kinds: &'static [ValueKind]) -> Signature {
    (kinds, kinds.len(), kinds.len())
}

pub(super) fn aggregation(token: Token<'_>) -> Option<AggregateOperator> {
    AGGREGATIONS.iter().find(|(name, _)| token.is(name)).map(|(_, operator)| *operator)
}

impl Parser<'_, '_> {
    pub(super) fn call(&mut self) -> Result<Kind, PromqlError> {
        let token = self.take();
        let name = KEYWORDS.into_iter().find(|keyword| token.is(keyword)).unwrap_or(token.text);
        let Some(function) = Function::by_name(name) else {
            return self.fail(token.start, format!("unknown function `{name}`{}", suggestion(name)));
        };
        let arguments = self.arguments(token, signature(function))?;
        for argument in &arguments {
            let Kind::Range(range) = &argument.kind else { continue };
            let (modifier, allowed) = match range.selector.edges {
                Edges::Plain => continue,
                Edges::Anchored => ("anchored", "changes, delta, increase, rate, resets"),
                Edges::Smoothed => ("smoothed", "delta, increase, rate"),
            };
            if !allowed.split(", ").any(|allowed| allowed == name) {
                let message = format!("{modifier} modifier can only be used with: {allowed} - not with {name}");
                return self.fail(token.start, message);
            }
        }
        Ok(Kind::Call(function, arguments))
    }

    pub(super) fn aggregate(&mut self, operator: AggregateOperator) -> Result<Kind, PromqlError> {
        use AggregateOperator::{Bottomk, CountValues, LimitRatio, Limitk, Quantile, Topk};
        let name = self.take();
        let before = self.grouping(Some(name))?;
        let first = self.ahead(1);
        if operator == CountValues && first.kind == TokenKind::Quoted && is_binary(first.text) {
            return self.fail(first.start, format!("invalid label name {}", first.text));
        }
        let kinds: &[ValueKind] = match operator {
            Quantile | Topk | Bottomk | Limitk | LimitRatio => &[Scalar, Vector],
            CountValues => &[Text, Vector],
            _ => &[Vector],
        };
        let mut arguments = self.arguments(name, (kinds, kinds.len(), kinds.len()))?;
        let argument = arguments.pop().expect("the arguments were counted");
        let grouping = if before.is_some() { before } else { self.grouping(None)? }.unwrap_or_default();
        Ok(Kind::Aggregate(Box::new(Aggregate { operator, argument, parameter: arguments.pop(), grouping })))
    }

    /// `by (…)` or `without (…)`. `before_arguments` is the aggregation, if its arguments follow.
    fn grouping(&mut self, before_arguments: Option<Token<'_>>) -> Result<Option<LabelChoice>, PromqlError> {
        let word = self.peek();
        if !(self.takes("by") || self.takes("without")) {
            return Ok(None);
        }
        let first = self.peek();
        if first.kind != TokenKind::Word {
            return Ok(Some(LabelChoice { names: self.labels()?, is_without: word.is("without") }));
        }
        let mut labels = self.take().text.to_owned();
        while before_arguments.is_some() && self.takes(",") && self.peek().kind == TokenKind::Word {
            labels.extend([", ", self.take().text]);
        }
        let written = match before_arguments {
            Some(name) => format!("{} {} ({labels}) (…)", name.text, word.text),
            None => format!("{} ({labels})", word.text),
        };
        self.fail(first.start, format!("labels must be in parentheses: `{written}`"))
    }

    fn arguments(&mut self, name: Token<'_>, signature: Signature) -> Result<Vec<Node>, PromqlError> {
        let (kinds, least, most) = signature;
        self.expect("(", "`(`")?;
        let mut arguments = Vec::new();
        while !self.takes(")") {
            if !arguments.is_empty() {
                self.expect(",", "an operator, `,` or `)`")?;
            }
            let is_info_labels = name.text == "info" && arguments.len() == 1;
            arguments.push(if is_info_labels { self.info_labels()? } else { self.expression(0)? });
        }
        let position = name.start;
        let name = name.text;
        let count = arguments.len();
        if count < least || count > most {
            let (bound, wanted) = if count < least { ("at least ", least) } else { ("at most ", most) };
            let bound = if least == most { "" } else { bound };
            let plural = if wanted == 1 { "" } else { "s" };
            return self.fail(position, format!("`{name}` takes {bound}{wanted} argument{plural}, but got {count}"));
        }
        for (index, argument) in arguments.iter().enumerate() {
            let wanted = kind_name(kinds[index.min(kinds.len() - 1)]);
            let got = kind_name(argument.value_kind());
            if wanted != got {
                let hint = if wanted == kind_name(Range) { "; write a range as `x[5m]`" } else { "" };
                return self
                    .fail(position, format!("expected type {wanted} in call to function '{name}', got {got}{hint}"));
            }
        }
        Ok(arguments)
    }
}

/// Whether a string literal decodes to invalid UTF-8.
fn is_binary(literal: &str) -> bool {
    basics::go_string::parse(literal).is_ok_and(|(bytes, _)| str::from_utf8(&bytes).is_err())
}

/// As in the `resultType` of a result.
fn kind_name(kind: ValueKind) -> &'static str {
    match kind {
        Scalar => "scalar",
        Text => "string",
        Vector => "instant vector",
        Range => "range vector",
    }
}

/// Names the nearest function that exists, if it is near.
fn suggestion(name: &str) -> String {
    let nearest = function::names()
        .chain(AGGREGATIONS.iter().map(|(known, _)| *known))
        .filter(|known| known.len().abs_diff(name.len()) <= 2)
        .map(|known| (strsim::osa_distance(name, known), !known.starts_with(name), known))
        .min();
    match nearest {
        Some((steps, _, known)) if steps <= 2 && steps < name.len() => format!("; did you mean `{known}`?"),
        _ => String::new(),
    }
}
