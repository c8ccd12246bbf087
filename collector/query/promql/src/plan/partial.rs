//! Tells which plans give only true results when some series are out of reach.

use super::function::Function;
use super::{AggregateOperator, BinaryOperator, Comparison, Kind, Node};

impl Node {
    /// Whether each series of its result would also be there with all data.
    pub(crate) fn tolerates_missing_series(&self) -> bool {
        let Kind::Binary(binary) = &self.kind else { return self.is_series_wise() };
        match binary.operator {
            BinaryOperator::And | BinaryOperator::Or => self.children().all(Node::tolerates_missing_series),
            BinaryOperator::Comparison(Comparison::Greater | Comparison::GreaterOrEqual) => {
                binary.left.is_lower_bound() && binary.right.is_series_wise()
            }
            BinaryOperator::Comparison(_)
            | BinaryOperator::Arithmetic(_)
            | BinaryOperator::Trim(_)
            | BinaryOperator::Unless => self.is_series_wise(),
        }
    }

    /// Whether missing series can only lower its values. Sums are taken to be of values that are not negative.
    fn is_lower_bound(&self) -> bool {
        let Kind::Aggregate(aggregate) = &self.kind else { return self.is_series_wise() };
        matches!(aggregate.operator, AggregateOperator::Sum | AggregateOperator::Count | AggregateOperator::Max)
            && aggregate.argument.is_lower_bound()
    }

    /// Whether missing series change none of the values that remain, and add none.
    fn is_series_wise(&self) -> bool {
        let depends_on_others = match &self.kind {
            Kind::Aggregate(_) => true,
            Kind::Call(function, _) => matches!(
                function,
                Function::Absent
                    | Function::AbsentOverTime
                    | Function::Scalar
                    | Function::Vector
                    | Function::Info
                    | Function::HistogramQuantile
                    | Function::HistogramQuantiles
                    | Function::HistogramFraction
            ),
            Kind::Binary(binary) => {
                let fills = binary.matching.fill_left.or(binary.matching.fill_right).is_some();
                fills || matches!(binary.operator, BinaryOperator::Or | BinaryOperator::Unless)
            }
            Kind::Number(_)
            | Kind::Text(_)
            | Kind::Selector(_)
            | Kind::Range(_)
            | Kind::Subquery(_)
            | Kind::Negated(_) => false,
        };
        !depends_on_others && self.children().all(Node::is_series_wise)
    }
}
