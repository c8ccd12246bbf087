//! What follows an expression and says which time it reads: ranges, subqueries, `offset`, `@`, `anchored`, `smoothed`.
//!
//! A duration is read as any other expression, and then calculated here.

use super::tokens::Kind as TokenKind;
use super::{Parser, literals};
use crate::PromqlError;
use crate::limits::{DURATION_MS_MAX, TIME_MS_MAX};
use crate::operators::apply_to_scalars;
use crate::plan::function::Function;
use crate::plan::{Arithmetic, At, BinaryOperator, Edges, Kind, Moment, Node, Range, Subquery, ValueKind};

/// What `step()` and `range()` mean in durations. Both are 0 in an instant query.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Extent {
    pub(crate) step_ms: i64,
    pub(crate) range_ms: i64,
}

const A_DURATION: &str = "a duration such as `5m`";

impl Parser<'_, '_> {
    /// An operand with its modifiers.
    pub(super) fn modified(&mut self) -> Result<Node, PromqlError> {
        let first = self.peek();
        let mut node = self.primary()?;
        // What is in parentheses takes a subquery, and nothing else.
        let mut is_enclosed = first.is("(");
        let mut has_offset = false;
        let mut has_at = false;
        loop {
            let word = self.peek();
            if self.takes("[") {
                let is_bare = !(is_enclosed || has_offset || has_at);
                node = Node::new(first.start, self.range(node, word.start, is_bare)?);
                is_enclosed = false;
                has_offset = false;
                has_at = false;
                continue;
            }
            if !["offset", "@", "anchored", "smoothed"].iter().any(|modifier| self.takes(modifier)) {
                return Ok(node);
            }
            let refusal = |why: &str| format!("`{}` {why}", word.text);
            let (moment, edges) = match &mut node.kind {
                Kind::Selector(selector) | Kind::Range(Range { selector, .. }) if !is_enclosed => {
                    (&mut selector.moment, Some(&mut selector.edges))
                }
                Kind::Subquery(subquery) if !is_enclosed => (&mut subquery.moment, None),
                _ => return self.fail(word.start, refusal("must directly follow a selector, a range or a subquery")),
            };
            let is_repeated = if word.is("offset") {
                moment.offset_ms = self.offset(word.start)?;
                std::mem::replace(&mut has_offset, true)
            } else if word.is("@") {
                moment.at = Some(self.pinned(word.start)?);
                std::mem::replace(&mut has_at, true)
            } else {
                let Some(edges) = edges else { return self.fail(word.start, refusal("does not apply to a subquery")) };
                let had_modifier = *edges != Edges::Plain;
                *edges = if word.is("anchored") { Edges::Anchored } else { Edges::Smoothed };
                had_modifier
            };
            if is_repeated {
                return self.fail(word.start, refusal("repeats or conflicts with an earlier modifier"));
            }
        }
    }

    /// The rest of `[5m]` or `[1h:5m]`, whose bracket is at `position`.
    fn range(&mut self, inner: Node, position: usize, is_bare: bool) -> Result<Kind, PromqlError> {
        let range_ms = self.length()?;
        if !self.takes(":") {
            self.expect("]", "`]` or `:`")?;
            return match inner.kind {
                Kind::Selector(selector) if is_bare => Ok(Kind::Range(Range { selector, range_ms })),
                _ => self.fail(position, "a range must directly follow a selector; write a subquery as `[5m:]`"),
            };
        }
        let step_ms = if self.peek().is("]") { None } else { Some(self.length()?) };
        self.expect("]", "`]`")?;
        if inner.value_kind() != ValueKind::Vector {
            return self.fail(position, "a subquery must follow an instant vector");
        }
        Ok(Kind::Subquery(Box::new(Subquery { inner, range_ms, step_ms, moment: Moment::default() })))
    }

    /// A range or a step, in milliseconds.
    fn length(&mut self) -> Result<i64, PromqlError> {
        let first = self.peek();
        if first.is("]") || first.is(":") || first.kind == TokenKind::End {
            return self.unexpected(A_DURATION);
        }
        let node = self.expression(0)?;
        match self.milliseconds(&node, first.start)? {
            Some(..1) => self.fail(first.start, "a range or step must be at least a millisecond"),
            length => Ok(length.unwrap_or(1)),
        }
    }

    /// Operators after an offset apply to the series, so arithmetic in it needs parentheses.
    fn offset(&mut self, position: usize) -> Result<i64, PromqlError> {
        let is_negative = self.sign() < 0.0;
        let first = self.peek();
        if first.kind == TokenKind::End {
            return self.fail(position, "expected a duration after `offset`");
        }
        if first.kind == TokenKind::Sign && !first.is("(") {
            return self.unexpected(A_DURATION);
        }
        let node = self.primary()?;
        let offset_ms = self.milliseconds(&node, first.start)?.unwrap_or(0);
        Ok(if is_negative { -offset_ms } else { offset_ms })
    }

    fn pinned(&mut self, position: usize) -> Result<At, PromqlError> {
        for (name, at) in [("start", At::Start), ("end", At::End)] {
            if self.takes(name) {
                self.expect("(", "`()`")?;
                return self.expect(")", "`)`").map(|()| at);
            }
        }
        let sign = self.sign();
        if !self.peek().is_number() {
            return self.unexpected("a Unix time, `start()` or `end()`");
        }
        let time = (sign * self.number()? * 1e3).round();
        #[expect(clippy::cast_possible_truncation, reason = "the cast saturates, and is checked")]
        match time as i64 {
            time_ms if !time.is_nan() && (-TIME_MS_MAX..=TIME_MS_MAX).contains(&time_ms) => Ok(At::Time(time_ms)),
            _ => self.fail(position, "the time after `@` is out of range"),
        }
    }

    /// The duration that was just read from `position` on; `None` while it depends on an unknown [`Extent`].
    fn milliseconds(&mut self, node: &Node, position: usize) -> Result<Option<i64>, PromqlError> {
        self.check_depth(node, self.level)?;
        let Some(seconds) = self.seconds(node)? else { return Ok(None) };
        // Fractions of a millisecond are cut off, but 1.001 seconds must not become 1,000.999 ms first.
        let milliseconds = (seconds * 1e6).round() / 1e3;
        let written = self.text[position..self.peek().start].trim_end();
        if milliseconds.is_nan() {
            return self.fail(position, format!("`{written}` is not a number"));
        }
        if milliseconds.abs() > DURATION_MS_MAX {
            return self.fail(position, literals::too_long(written));
        }
        #[expect(clippy::cast_possible_truncation, reason = "at most a thousand years")]
        Ok(Some(milliseconds as i64))
    }

    fn seconds(&mut self, node: &Node) -> Result<Option<f64>, PromqlError> {
        use Arithmetic::{Add, Divide, Modulo, Multiply, Power, Subtract};
        Ok(match &node.kind {
            Kind::Number(value) => Some(*value),
            Kind::Negated(inner) => self.seconds(inner)?.map(|value| -value),
            Kind::Call(function @ (Function::QueryStep | Function::QueryRange), _) => {
                self.needs_extent = true;
                let is_step = *function == Function::QueryStep;
                #[expect(clippy::cast_precision_loss, reason = "longer durations than 2^53 ms are refused")]
                self.extent.map(|extent| (if is_step { extent.step_ms } else { extent.range_ms }) as f64 / 1e3)
            }
            Kind::Call(function @ (Function::MinOf | Function::MaxOf), arguments) => {
                let choose = if *function == Function::MinOf { f64::min } else { f64::max };
                let both = self.seconds(&arguments[0])?.zip(self.seconds(&arguments[1])?);
                both.map(|(left, right)| if left.is_nan() || right.is_nan() { f64::NAN } else { choose(left, right) })
            }
            Kind::Binary(binary)
                if let BinaryOperator::Arithmetic(operator @ (Add | Subtract | Multiply | Divide | Modulo | Power)) =
                    binary.operator =>
            {
                let left = self.seconds(&binary.left)?;
                let right = self.seconds(&binary.right)?;
                if matches!(operator, Divide | Modulo) && right == Some(0.0) {
                    return self.fail(binary.right.position, "division by zero in a duration");
                }
                left.zip(right).map(|(left, right)| apply_to_scalars(binary.operator, left, right))
            }
            _ => {
                let allowed = "with arithmetic, `step()`, `range()`, `min_of` and `max_of` if needed";
                return self.fail(node.position, format!("expected {A_DURATION}, {allowed}"));
            }
        })
    }
}
