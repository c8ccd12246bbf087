//! The operator's rules for masking secrets and dropping records. `admission/masking.rs` applies them.

use basics::{TenantName, Timestamp};
use filter::{CompiledFilter, QueryError};
use mask::MaskRule;
use model::{Filter, Present, Signal};
use std::hash::RandomState;
use std::sync::Arc;

/// The rules of all tenants.
#[derive(Debug, Clone)]
pub struct MaskSettings {
    /// What is masked.
    pub masks: Vec<NamedRule<MaskRule>>,
    /// What is dropped. A record that several rules match counts for the first.
    pub drops: Vec<NamedRule<DropRule>>,
    /// The random key of the tags in masked labels. It is never written, so a tag tells nothing about its secret.
    pub tag_key: RandomState,
}

/// A rule, with the name under which it is counted.
#[derive(Debug, Clone)]
pub struct NamedRule<R> {
    /// Its name.
    pub name: Arc<str>,
    /// The tenants that it applies to; all when empty.
    pub tenants: Vec<TenantName>,
    /// The rule.
    pub rule: R,
}

/// Drops the records that a query finds.
#[derive(Debug, Clone)]
pub struct DropRule {
    pub(crate) signal: Signal,
    pub(crate) filter: Filter,
}

/// Why a query cannot be a drop rule.
#[derive(Debug, thiserror::Error)]
pub enum DropRuleError {
    /// It has an error.
    #[error(transparent)]
    Syntax(#[from] search_lang::SearchLangError),
    /// It is too large.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// It has a time such as `-1h`.
    #[error("relative times are not supported here, because they would be evaluated only at start-up")]
    RelativeTime,
    /// It is empty, or a query such as `*`.
    #[error("the query would drop every record")]
    MatchesAll,
}

impl DropRule {
    /// Compiles a query without pipes.
    pub fn new(signal: Signal, query: &str) -> Result<DropRule, DropRuleError> {
        let parse = |seconds| search_lang::parse(query, Present { signal, ..Timestamp::from_seconds(seconds).into() });
        let filter = parse(1_700_000_000)?;
        if filter != parse(1_800_000_000)? {
            return Err(DropRuleError::RelativeTime);
        }
        if constant_result(&filter) == Some(true) {
            return Err(DropRuleError::MatchesAll);
        }
        CompiledFilter::compile(&filter)?;
        Ok(DropRule { signal, filter })
    }
}

/// The result of a filter, if its operators alone make it the same for every record.
fn constant_result(filter: &Filter) -> Option<bool> {
    if let Filter::And(filters) = filter {
        combine_constants(filters, false)
    } else if let Filter::Or(filters) = filter {
        combine_constants(filters, true)
    } else if let Filter::Not(inner) = filter {
        constant_result(inner).map(|result| !result)
    } else {
        (*filter == Filter::All).then_some(true)
    }
}

/// Evaluates an AND or OR without a record. One operand that is always `decisive` decides it.
fn combine_constants(filters: &[Filter], decisive: bool) -> Option<bool> {
    let results: Vec<_> = filters.iter().map(constant_result).collect();
    if results.contains(&Some(decisive)) { Some(decisive) } else { (!results.contains(&None)).then_some(!decisive) }
}
