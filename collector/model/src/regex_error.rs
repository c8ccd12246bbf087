//! The error of a regular expression in RE2's syntax. PromQL translates such expressions, and LogQL borrows its translator.

/// A syntax error in a regular expression.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{problem} in regular expression `{pattern}`")]
pub struct RegexSyntaxError {
    /// What is wrong.
    pub problem: String,
    /// The expression, shortened if it is long.
    pub pattern: String,
}
