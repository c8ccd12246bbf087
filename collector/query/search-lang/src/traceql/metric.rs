//! The functions that make series of spans, such as `| rate() by (name)`, and the stages after them.

use super::comparison::Operator;
use super::expression::{AGGREGATES, is_duration, parse_number};
use super::token::{Token, with_leading_zero};
use super::{ParseResult, Parser, unsupported};
use crate::error::SearchLangError;
use model::{Aggregate, BinaryOperator, MetricFunction, MetricStage, SpanExpr, TraceMetric, Value};

const NANOS_PER_SECOND: f64 = 1e9;

/// The function of this name. Its quantiles are not read yet.
fn function_named(name: &str) -> Option<MetricFunction> {
    Some(match name.strip_suffix("_over_time") {
        None => (name == "rate").then_some(MetricFunction::Rate)?,
        Some("quantile") => MetricFunction::Quantiles(Vec::new()),
        Some("histogram") => MetricFunction::Histogram,
        Some(name) => MetricFunction::Aggregate(AGGREGATES.into_iter().find(|(known, _)| *known == name)?.1),
    })
}

impl Parser<'_> {
    fn next_function(&self) -> Option<MetricFunction> {
        let [.., (Token::Word(name), _), (Token::Sign("|"), _)] = self.tokens[..] else { return None };
        function_named(name)
    }

    pub(super) fn is_before_metric(&self) -> bool {
        self.next_function().is_some()
    }

    /// The end of a query, from the `|` of its function on.
    pub(super) fn metric(&mut self) -> ParseResult<Option<TraceMetric>> {
        let Some(mut function) = self.next_function() else { return Ok(None) };
        self.advance();
        self.advance();
        self.expect("(")?;
        let counts = matches!(function, MetricFunction::Rate | MetricFunction::Aggregate(Aggregate::Count));
        let mut of = if counts { SpanExpr::Constant(Value::Int(1)) } else { self.value()? };
        // Series show durations in seconds.
        let is_duration = is_duration(&of);
        if is_duration {
            of = SpanExpr::binary(of, BinaryOperator::Divide, SpanExpr::Constant(Value::Double(NANOS_PER_SECOND)));
        }
        if let MetricFunction::Quantiles(shares) = &mut function {
            self.expect(",")?;
            while shares.is_empty() || self.take(",") {
                self.count_operator()?;
                shares.push(self.number("a quantile from 0 to 1", 1.0, |share| (0.0..=1.0).contains(&share))?);
            }
        }
        self.expect(")")?;
        let labels = if self.take_word("by") { self.labels()? } else { Vec::new() };
        let mut stages = Vec::new();
        while let Some(stage) = self.metric_stage(if is_duration { NANOS_PER_SECOND } else { 1.0 })? {
            self.count_operator()?;
            stages.push(stage);
        }
        Ok(Some(TraceMetric { function, of, is_duration, labels, stages }))
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a whole number above 0")]
    fn metric_stage(&mut self, unit_nanos: f64) -> ParseResult<Option<MetricStage>> {
        let operator = match self.tokens.last().and_then(|(token, _)| Operator::from_token(token)) {
            Some(Operator::Equal) => Some(BinaryOperator::Equal),
            Some(Operator::NotEqual) => Some(BinaryOperator::NotEqual),
            Some(Operator::Compare(comparison)) => Some(BinaryOperator::Compare(comparison)),
            Some(Operator::Matches | Operator::MatchesNot) | None => None,
        };
        if let Some(operator) = operator {
            self.advance();
            return Ok(Some(MetricStage::Keep(operator, self.number("a number or a duration", unit_nanos, |_| true)?)));
        }
        if !self.take("|") {
            return Ok(None);
        }
        let stage = match self.tokens.last() {
            Some((Token::Word("topk"), _)) => MetricStage::Top,
            Some((Token::Word("bottomk"), _)) => MetricStage::Bottom,
            Some((Token::Word(word), span)) => {
                return Err(unsupported(span.clone(), &format!("`{word}` after a metrics function")));
            }
            _ => return Err(self.unexpected("topk or bottomk")),
        };
        self.advance();
        self.expect("(")?;
        let count = self.number("a count above 0", 1.0, |count| count >= 1.0 && count.fract() == 0.0)?;
        self.expect(")").map(|()| Some(stage(count as usize)))
    }

    /// A constant. A duration is in units of `unit_nanos`.
    fn number(&mut self, expected: &str, unit_nanos: f64, is_valid: fn(f64) -> bool) -> ParseResult<f64> {
        let Some((Token::Word(word), span)) = self.tokens.last().cloned() else {
            return Err(self.unexpected(expected));
        };
        self.advance();
        let number = parse_number(with_leading_zero(word).as_deref().unwrap_or(word))
            .and_then(|(number, is_duration)| Some(number.as_number()? / if is_duration { unit_nanos } else { 1.0 }));
        number
            .filter(|number| is_valid(*number))
            .ok_or_else(|| SearchLangError::new(span, format!("expected {expected}")))
    }
}
