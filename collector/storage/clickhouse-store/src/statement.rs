//! SQL with bound parameters.

use crate::limits::{NUMBERS_PER_PARAMETER_MAX, PARAMETER_BYTES_MAX, PARAMETERS_MAX, STATEMENT_BYTES_MAX};
use std::fmt::Display;

/// Stands in SQL for a value that only the scan can read; see [`token`](crate::token).
pub(crate) const DOUBT: &str = "'?'";
/// The last time that is sent as a bound, in 2096. Later ones overflow ClickHouse's dates, and no record has one.
const NANOS_MAX: i64 = 4_000_000_000_000_000_000;

/// The values of a statement, escaped. Each method adds one, and returns its placeholder.
#[derive(Debug, Clone, Default)]
pub(crate) struct Parameters(Vec<String>);

/// A statement that has no rows of its own.
#[derive(Debug, Clone)]
pub(crate) struct Statement {
    pub(crate) sql: String,
    pub(crate) parameters: Parameters,
}

impl Statement {
    /// Whether ClickHouse accepts its length and its values.
    pub(crate) fn fits(&self) -> bool {
        self.sql.len() as u64 <= STATEMENT_BYTES_MAX && self.parameters.fit()
    }

    /// A statement without parameters.
    pub(crate) fn plain(sql: impl Into<String>) -> Statement {
        Statement { sql: sql.into(), parameters: Parameters::default() }
    }
}

impl Parameters {
    pub(crate) fn text(&mut self, text: &str) -> String {
        self.add("String", escaped(text.as_bytes()))
    }

    pub(crate) fn texts<'a>(&mut self, texts: impl IntoIterator<Item = &'a str>) -> String {
        self.list("String", texts.into_iter().map(|text| format!("'{}'", escaped(text.as_bytes()))))
    }

    /// Ids of this many bytes.
    pub(crate) fn ids(&mut self, bytes: usize, ids: &[Vec<u8>]) -> String {
        self.list(&format!("FixedString({bytes})"), ids.iter().map(|id| format!("'{}'", escaped(id))))
    }

    /// `kind` is the number's type in ClickHouse.
    pub(crate) fn number(&mut self, kind: &str, number: impl Display) -> String {
        self.add(kind, number.to_string())
    }

    /// Sends the bits, since ClickHouse may read a decimal number one bit off.
    pub(crate) fn double(&mut self, number: f64) -> String {
        format!("reinterpretAsFloat64({})", self.number("UInt64", number.to_bits()))
    }

    /// `kind` is the type of the numbers in ClickHouse.
    pub(crate) fn list(&mut self, kind: &str, numbers: impl IntoIterator<Item = impl Display>) -> String {
        let numbers: Vec<String> = numbers.into_iter().map(|number| number.to_string()).collect();
        self.add(&format!("Array({kind})"), format!("[{}]", numbers.join(",")))
    }

    /// Like [`Parameters::list`], for more numbers than ClickHouse accepts in one value.
    pub(crate) fn long_list(&mut self, numbers: impl IntoIterator<Item = u64>) -> String {
        let numbers = Vec::from_iter(numbers);
        if numbers.len() <= NUMBERS_PER_PARAMETER_MAX {
            return self.list("UInt64", numbers);
        }
        let pieces = Vec::from_iter(numbers.chunks(NUMBERS_PER_PARAMETER_MAX).map(|piece| self.list("UInt64", piece)));
        format!("arrayConcat({})", pieces.join(", "))
    }

    /// ClickHouse compares a time with a bare integer as seconds.
    pub(crate) fn time(&mut self, nanos: i64) -> String {
        format!("fromUnixTimestamp64Nano({}, 'UTC')", self.number("Int64", nanos.clamp(0, NANOS_MAX)))
    }

    /// Whether ClickHouse accepts this many values of this size.
    pub(crate) fn fit(&self) -> bool {
        self.0.len() <= PARAMETERS_MAX && self.0.iter().all(|value| value.len() as u64 <= PARAMETER_BYTES_MAX)
    }

    /// Each with its name.
    pub(crate) fn named(&self) -> impl Iterator<Item = (String, &str)> {
        self.0.iter().enumerate().map(|(number, value)| (format!("param_p{number}"), value.as_str()))
    }

    fn add(&mut self, kind: &str, value: String) -> String {
        let index = self.0.iter().position(|known| *known == value).unwrap_or(self.0.len());
        if index == self.0.len() {
            self.0.push(value);
        }
        format!("{{p{index}:{kind}}}")
    }
}

/// The SQL for `body`, in which `name` stands for `value`. Unlike with an alias, ClickHouse analyses that value only once.
pub(crate) fn bind(name: &str, value: &str, body: &str) -> String {
    format!("arrayMap({name} -> {body}, [{value}])[1]")
}

/// Like [`bind`], for an `expression` that reads the column `body` in some of its branches.
///
/// ClickHouse computes what does not depend on a lambda's variables beforehand, for all rows; see
/// tests/upstream/clickhouse-lambda-runs-guarded-branch.sh. So the column becomes a variable too.
pub(crate) fn bind_with_body(name: &str, value: &str, expression: &str) -> String {
    format!("arrayMap(({name}, body) -> {expression}, [{value}], [body])[1]")
}

/// Escapes all but letters and digits, which suits a text alone and within a list, and leaves no line break.
fn escaped(text: &[u8]) -> String {
    text.iter()
        .copied()
        .map(|byte| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("\\x{byte:02x}") })
        .collect()
}
