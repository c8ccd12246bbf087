//! Finds the parts of a query that have one value for all steps, since `@` pins all that they select.

use super::function::Function;
use super::{Kind, Node};

impl Node {
    /// Marks this node and those inside of it. Numbers and texts fit a fixed part, but make none by themselves.
    pub(crate) fn mark_fixed(&mut self) -> bool {
        self.is_fixed = match &mut self.kind {
            Kind::Number(_) | Kind::Text(_) => return true,
            Kind::Selector(selector) => selector.moment.at.is_some(),
            Kind::Range(range) => range.selector.moment.at.is_some(),
            Kind::Subquery(subquery) => {
                subquery.inner.mark_fixed();
                subquery.moment.at.is_some()
            }
            Kind::Call(function, arguments) => {
                let is_selector = arguments.first().is_some_and(|argument| matches!(argument.kind, Kind::Selector(_)));
                // The time of a pinned sample is fixed as well, but not that of anything calculated.
                let may_be = !function.depends_on_steps() || *function == Function::Timestamp && is_selector;
                let are_all = mark_all(arguments.iter_mut());
                are_all && may_be && !arguments.is_empty()
            }
            Kind::Aggregate(aggregate) => {
                mark_all(aggregate.parameter.iter_mut().chain(std::iter::once(&mut aggregate.argument)))
            }
            Kind::Binary(binary) => {
                let are_both = mark_all([&mut binary.left, &mut binary.right].into_iter());
                are_both && (binary.left.is_fixed || binary.right.is_fixed)
            }
            Kind::Negated(inner) => inner.mark_fixed(),
        };
        self.is_fixed
    }
}

/// Marks all of them, even after one that is not fixed.
fn mark_all<'n>(nodes: impl Iterator<Item = &'n mut Node>) -> bool {
    let mut are_all = true;
    for node in nodes {
        are_all &= node.mark_fixed();
    }
    are_all
}
