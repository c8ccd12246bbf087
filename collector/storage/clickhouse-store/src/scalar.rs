//! Tests a single string, number or bool in SQL, wherever a record has it.
//!
//! A *verdict* is SQL that gives 1 for a match, 0 for none, and NULL where only the scan can tell.

use crate::pattern::Pattern;
use crate::statement::{DOUBT, Parameters, bind};
use crate::words::is_respelled_number;
use basics::quantity::SCALE;
use model::{Amount, AmountKind, Comparison, Filter, IpRange, Literal};
use record_store::NumberKind;

/// The kind of a value that only the scan can read. The lower kinds are those of [`NumberKind`], in their order.
pub(crate) const UNREADABLE_KIND: u8 = NumberKind::Size as u8 + 1;
/// The units of durations and sizes that are read in SQL.
const UNITS: [&str; 23] = [
    "ns", "us", "µs", "μs", "ms", "s", "m", "min", "h", "d", "B", "bytes", "kB", "KB", "MB", "GB", "TB", "Ki", "KiB",
    "Mi", "MiB", "Gi", "GiB",
];
/// The whole part of a quantity has to fit 64 bits.
const QUANTITY_MAX: i64 = 1 << 62;
/// Matches every number. The text of an infinite double begins with a brace.
const MAYBE_NUMBER: &str = "^(?:[-+.0-9eE]+$|[{])";
/// Matches every spelling of an IPv6 address.
const MAYBE_IPV6: &str = "^[0-9A-Fa-f.:]*(?:::|(?::[0-9A-Fa-f]+){6})[0-9A-Fa-f.:]*$";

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
            Filter::InIpRange { range, .. } => Some(self.in_range(range, parameters)),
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
        let (verdict, is_incomparable) = match literal {
            Literal::Int(_) | Literal::Number(_) => {
                let verdict = format!("{} {operator} {}", self.number(), parameters.double(to_double(literal)?));
                (verdict, format!("NOT match({}, '{MAYBE_NUMBER}')", self.text))
            }
            Literal::Amount(amount) => (self.compare_amount(operator, *amount, parameters), self.is_not_numeric()),
            Literal::Text(limit) => {
                let limit = parameters.text(limit);
                return Some(format!("if({}, {} {operator} {limit}, NULL)", self.is_string, self.text));
            }
            Literal::Time(_) | Literal::Level(_) => return None,
        };
        Some(bind("holds", &verdict, &format!("if(isNull(holds) AND {is_incomparable}, 0, holds)")))
    }

    /// A plain number has no unit, and so never passes.
    fn compare_amount(self, operator: &str, limit: Amount, parameters: &mut Parameters) -> String {
        let verdict = format!(
            "multiIf(amount.1 = {}, amount.2 {operator} {}, amount.1 != {UNREADABLE_KIND} OR {} OR {}, 0, NULL)",
            amount_kind(limit.kind),
            parameters.double(limit.quantity),
            self.is_integer(),
            self.is_decimal()
        );
        bind("amount", &self.amount(parameters), &verdict)
    }

    /// A pair: the [kind](NumberKind) of a text that is one number with a unit, and its quantity. Any other has [`UNREADABLE_KIND`].
    ///
    /// The quantity has the bits that [`Amount::parse`] gives. Both round the exact product of the digits and the scaled unit once.
    pub(crate) fn amount(self, parameters: &mut Parameters) -> String {
        let mut kinds = Vec::new();
        let mut factors = Vec::new();
        for unit in UNITS {
            let amount = Amount::parse(&format!("1{unit}")).expect("it is a unit");
            kinds.push(amount_kind(amount.kind));
            factors.push(amount.quantity);
        }
        let text = self.text;
        let unit = format!("trimLeft({text}, '0123456789. ')");
        let index = format!("indexOf({}, {unit})", parameters.texts(UNITS));
        let digits = format!("trimRight(substring({text}, 1, length({text}) - length({unit})))");
        let places = "if(position(digits, '.') = 0, 0, length(digits) - position(digits, '.'))";
        let factor =
            format!("({}[{index}] * toFloat64({SCALE}) / intExp10({places}))", parameters.list("UInt64", factors));
        let quantity = format!("(toUInt64OrZero(replaceOne(digits, '.', '')) * factor / {SCALE})");
        let is_exact = format!(
            "factor > 0 AND factor = trunc(factor) AND {quantity} < {QUANTITY_MAX} AND length(digits) <= 15 \
             AND match(digits, '^[0-9]+(?:[.][0-9]{{1,9}})?$')"
        );
        let kind = format!("toUInt8(if({is_exact}, {}[{index}], {UNREADABLE_KIND}))", parameters.list("UInt8", kinds));
        bind("digits", &digits, &bind("factor", &factor, &format!("({kind}, {quantity})")))
    }

    /// Only addresses in their usual spelling are decided.
    fn in_range(self, range: &IpRange, parameters: &mut Parameters) -> String {
        let text = self.text;
        let [first, last] = [range.first(), range.last()].map(|address| parameters.text(&address.to_string()));
        let address = format!("toIPv6OrDefault({text})");
        let mut is_within = format!("{address} BETWEEN toIPv6({first}) AND toIPv6({last})");
        // ClickHouse keeps an IPv4 address as the IPv6 address that maps it.
        if range.first().is_ipv6() {
            is_within += &format!(" AND {address} NOT BETWEEN toIPv6('0.0.0.0') AND toIPv6('255.255.255.255')");
        }
        let is_usual =
            format!("toString({address}) = if(position({text}, ':') = 0, concat('::ffff:', {text}), lower({text}))");
        format!("multiIf({is_usual}, {is_within}, match({text}, '{MAYBE_IPV6}'), NULL, 0)")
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

/// The verdict of whether a text has an address of a range somewhere; see [`IpRange`] for how one is delimited.
pub(crate) fn address_verdict(text: &str, range: &IpRange, parameters: &mut Parameters) -> String {
    let core = r"[0-9][.][0-9]+[.][0-9]+[.][0-9]|::|(?::[0-9A-Fa-f]+){6}";
    // A character beyond ASCII and Hangul may continue a word, and so a run.
    let around = r"[0-9A-Za-z.:\x{80}-\x{abff}\x{d7a4}-\x{10ffff}]*";
    let runs = format!("extractAll({text}, {})", parameters.text(&format!("{around}(?:{core}){around}")));
    // Any run that is no IPv6 address may have an IPv4 one between its colons.
    let parts = format!(
        "multiIf(length(run) != lengthUTF8(run), [{DOUBT}], match(run, '{MAYBE_IPV6}'), [run], splitByChar(':', run))"
    );
    let candidates = format!("arrayMap(part -> trimBoth(part, '.'), arrayFlatten(arrayMap(run -> {parts}, {runs})))");
    let verdict = Scalar::string("candidate").in_range(range, parameters);
    for_any("candidate", &candidates, &format!("if(candidate = {DOUBT}, NULL, {verdict})"))
}

/// The verdict for an array, given that for its element `name`. One match is enough.
pub(crate) fn for_any(name: &str, array: &str, verdict: &str) -> String {
    // A doubt ranks between a mismatch and a match.
    format!("intDiv(nullIf(arrayMax({name} -> ifNull(2 * ({verdict}), 1), {array}), 1), 2)")
}

fn amount_kind(kind: AmountKind) -> u8 {
    match kind {
        AmountKind::Duration => NumberKind::Duration as u8,
        AmountKind::Size => NumberKind::Size as u8,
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
