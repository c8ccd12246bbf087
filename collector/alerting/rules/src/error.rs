//! Why the query of a rule cannot be parsed or evaluated.

/// The failure of one rule. Its message is shown to the rule's author.
#[derive(Debug, thiserror::Error)]
pub enum RuleError {
    /// A PromQL query is invalid, or has failed.
    #[error(transparent)]
    Promql(#[from] promql::PromqlError),
    /// A LogQL query is invalid.
    #[error(transparent)]
    Logql(#[from] logql::LogqlError),
    /// A search is invalid.
    #[error(transparent)]
    Search(#[from] search_lang::SearchLangError),
    /// Series could not be read within the limits on time and memory.
    #[error(transparent)]
    Series(#[from] model::SeriesError),
    /// The query or its result does not suit a rule.
    #[error("{0}")]
    Invalid(String),
    /// The rule has exceeded a limit on rows, series, depth or time.
    #[error("{0}")]
    Limit(String),
    /// A store has failed, or has returned an incomplete result.
    #[error("{0}")]
    Store(String),
    /// The last error of a slow search, which is not due to run again yet.
    #[error("{0}")]
    Repeated(String),
}
