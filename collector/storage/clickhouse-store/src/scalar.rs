//! Tests a single string, number or bool in SQL, wherever a record has it.
//!
//! A *verdict* is SQL that gives 1 for a match, 0 for none, and NULL where only the scan can tell.

use crate::pattern::Pattern;
use crate::statement::{Parameters, bind};
use crate::words::is_respelled_number;
use model::{Amount, Comparison, Filter, IpRange, Literal};
use std::net::IpAddr;

/// The units of durations and sizes that are compared in SQL.
const UNITS: [&str; 14] = ["ns", "us", "ms", "s", "m", "h", "B", "kB", "KB", "MB", "GB", "KiB", "MiB", "GiB"];

/// A value, as two SQL expressions that are cheap to repeat.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Scalar<'a> {
    /// A string without its quotes, or a number or bool as JSON writes it.
    pub(crate) text: &'a str,
    pub(crate) is_string: &'a str,
}

impl<'a> Scalar<'a> {
    pub(crate) fn string(text: &'a str) -> Scalar<'a> {
        Scalar { text, is_string: "1" }
    }

    /// The verdict of a condition on a field that has only this value; `None` without a translation.
    pub(crate) fn verdict(self, filter: &Filter, parameters: &mut Parameters) -> Option<String> {
        match filter {
            Filter::Exists(_) => Some("1".to_owned()),
            Filter::Equals { value, .. } => Some(self.equals(std::slice::from_ref(value), parameters)),
            Filter::OneOf { values, .. } => Some(self.equals(values, parameters)),
            Filter::Compare { comparison, literal, .. } => self.compare(*comparison, literal, parameters),
            Filter::Range { ends, .. } => {
                let [lower, upper] = ends.each_ref().map(|end| self.compare(end.comparison, &end.literal, parameters));
                Some(format!("({} AND {})", lower?, upper?))
            }
            Filter::InIpRange { range, .. } => self.in_range(range, parameters),
            Filter::Text { .. } | Filter::Exact { .. } | Filter::Wildcard { .. } | Filter::Regex { .. } => {
                self.search(filter, parameters)
            }
            Filter::All | Filter::And(_) | Filter::Or(_) | Filter::Not(_) => None,
        }
    }

    /// Its value as a double; NULL unless it is a plain decimal number whose whole part a double holds exactly.
    fn number(self) -> String {
        format!("if({} OR {}, toFloat64OrZero({}), NULL)", self.is_integer(), self.is_decimal(), self.text)
    }

    /// ClickHouse does not report an overflow, so the length is limited.
    pub(crate) fn is_integer(self) -> String {
        let text = self.text;
        format!("(length({text}) < 16 AND isNotNull(toInt64OrNull({text})))")
    }

    pub(crate) fn is_decimal(self) -> String {
        format!("match({}, '^-?[0-9]{{1,15}}[.][0-9]+$')", self.text)
    }

    /// Whether it is surely no number, duration or size. The text of an infinite double begins with a brace.
    pub(crate) fn is_not_numeric(self) -> String {
        format!("NOT match({}, '^[^A-Za-z]*[0-9{{]')", self.text)
    }

    fn equals(self, values: &[Box<str>], parameters: &mut Parameters) -> String {
        let Scalar { text, is_string } = self;
        let is_listed = format!("{text} IN {}", parameters.texts(values.iter().map(|value| &**value)));
        if is_string == "1" {
            return is_listed;
        }
        // A JSON number with more digits than a double has counts as a string.
        let bits = number_bits(values, parameters);
        let is_equal = bind(
            "number",
            &self.number(),
            &format!("if(isNull(number), NULL, reinterpretAsUInt64(assumeNotNull(number) + 0.0) IN {bits})"),
        );
        format!(
            "multiIf({is_string} OR {text} IN ('true', 'false'), {is_listed}, length({text}) > 18, NULL, {is_equal})"
        )
    }

    fn compare(self, comparison: Comparison, literal: &Literal, parameters: &mut Parameters) -> Option<String> {
        let operator = operator(comparison);
        let verdict = match literal {
            Literal::Int(_) | Literal::Number(_) => {
                format!("{} {operator} {}", self.number(), parameters.double(to_double(literal)?))
            }
            Literal::Amount(amount) => self.compare_amount(operator, *amount, parameters),
            Literal::Text(limit) => {
                return Some(format!(
                    "if({}, {} {operator} {}, NULL)",
                    self.is_string,
                    self.text,
                    parameters.text(limit)
                ));
            }
            Literal::Time(_) | Literal::Level(_) => return None,
        };
        Some(bind("holds", &verdict, &format!("if(isNull(holds) AND {}, 0, holds)", self.is_not_numeric())))
    }

    fn compare_amount(self, operator: &str, limit: Amount, parameters: &mut Parameters) -> String {
        let mut units = Vec::new();
        let mut factors = Vec::new();
        for unit in UNITS {
            if let Some(amount) = Amount::parse(&format!("1{unit}")).filter(|amount| amount.kind == limit.kind) {
                units.push(unit);
                factors.push(amount.quantity);
            }
        }
        let text = self.text;
        let units = parameters.texts(units);
        let factors = parameters.list("Float64", factors);
        let quantity = format!(
            "toFloat64OrNull(extract({text}, '^([0-9]{{1,9}}(?:[.][0-9]{{1,9}})?)[A-Za-z]+$')) \
             * nullIf({factors}[indexOf({units}, extract({text}, '[A-Za-z]+$'))], 0)"
        );
        // The scan may round the product differently.
        let margin = parameters.double(1.0 + limit.quantity.abs() * 1e-9);
        let limit = parameters.double(limit.quantity);
        bind(
            "quantity",
            &quantity,
            &format!("if(abs(quantity - {limit}) > {margin}, quantity {operator} {limit}, NULL)"),
        )
    }

    /// Only IPv4 addresses in their usual spelling are decided.
    fn in_range(self, range: &IpRange, parameters: &mut Parameters) -> Option<String> {
        let text = self.text;
        let address = format!("toIPv4OrDefault({text})");
        let is_within = match range.first() {
            IpAddr::V4(first) => {
                let IpAddr::V4(last) = range.last() else { return None };
                let first = parameters.number("UInt32", first.to_bits());
                format!("toUInt32({address}) BETWEEN {first} AND {}", parameters.number("UInt32", last.to_bits()))
            }
            IpAddr::V6(_) => "0".to_owned(),
        };
        Some(format!("multiIf(toString({address}) = {text}, {is_within}, match({text}, '^[0-9A-Fa-f.:]+$'), NULL, 0)"))
    }

    fn search(self, filter: &Filter, parameters: &mut Parameters) -> Option<String> {
        let Scalar { text, is_string } = self;
        let verdict = Pattern::from_filter(filter)?.verdict(text, parameters);
        if is_string == "1" {
            return Some(verdict);
        }
        if let Filter::Text { term, .. } | Filter::Exact { term, .. } = filter
            && is_respelled_number(&term.text)
        {
            return Some(format!("if({is_string}, {verdict}, NULL)"));
        }
        // Any other number may be printed differently than it was sent.
        Some(format!(
            "if({is_string} OR {text} IN ('true', 'false') OR toString(toInt64OrZero({text})) = {text}, {verdict}, NULL)"
        ))
    }
}

/// The verdict of a condition on a field whose only value is the double `number`; `None` unless it compares numbers.
pub(crate) fn number_verdict(number: &str, filter: &Filter, parameters: &mut Parameters) -> Option<String> {
    let values = match filter {
        Filter::Equals { value, .. } => std::slice::from_ref(value),
        Filter::OneOf { values, .. } => values,
        Filter::Compare { comparison, literal, .. } => {
            return Some(format!("{number} {} {}", operator(*comparison), parameters.double(to_double(literal)?)));
        }
        _ => return None,
    };
    Some(format!("reinterpretAsUInt64({number} + 0.0) IN {}", number_bits(values, parameters)))
}

/// A list with the bits of those values that are numbers. Adding zero turns minus zero into zero.
fn number_bits(values: &[Box<str>], parameters: &mut Parameters) -> String {
    let numbers = values.iter().filter_map(|value| to_double(&Literal::number(value)?));
    parameters.list("UInt64", numbers.map(|number| (number + 0.0).to_bits()))
}

pub(crate) fn operator(comparison: Comparison) -> &'static str {
    match comparison {
        Comparison::Less => "<",
        Comparison::LessOrEqual => "<=",
        Comparison::Greater => ">",
        Comparison::GreaterOrEqual => ">=",
    }
}

/// A large integer is rounded, but stays beyond every number that [`Scalar::number`] reads.
fn to_double(literal: &Literal) -> Option<f64> {
    match literal {
        Literal::Int(whole) => Some(*whole as f64),
        Literal::Number(number) => Some(*number),
        Literal::Amount(_) | Literal::Text(_) | Literal::Time(_) | Literal::Level(_) => None,
    }
}
