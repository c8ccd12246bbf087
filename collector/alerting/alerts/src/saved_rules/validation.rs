//! Validates a rule that a caller wants to save.

use super::{SAVED_RULES_FILE, SavedRule, signal_named};
use crate::limits::{
    SAVED_RULE_NAME_CHARS_MAX, SAVED_RULE_QUERY_BYTES_MAX, SAVED_RULE_REGEX_BYTES_MAX, SAVED_RULE_WINDOW_MINUTES_MAX,
};
use crate::search::StoredRecords;
use basics::Timestamp;
use model::Present;
use rules::RuleFile;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::tenant_file::one_line;
use std::time::Duration;

/// A rule to save.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(description = "")]
pub struct NewRule {
    /// The alert name.
    #[schemars(length(min = 1, max = SAVED_RULE_NAME_CHARS_MAX))]
    name: String,
    #[schemars(extend("enum" = ["logs", "spans"]))]
    signal: String,
    /// A search without pipes.
    q: String,
    /// The threshold: the alert fires while more records than this match within the window.
    above: u32,
    #[schemars(range(min = 1, max = SAVED_RULE_WINDOW_MINUTES_MAX))]
    window_minutes: u16,
    /// The `service` label of the alert.
    #[serde(default)]
    service: String,
}

impl NewRule {
    /// Validates the rule. `by` is its author. An error names the invalid field.
    pub fn checked(self, by: String, now: Timestamp) -> Result<SavedRule, ApiError> {
        let NewRule { name, signal, q, above, window_minutes, service } = self;
        let name = one_line("name", &name, SAVED_RULE_NAME_CHARS_MAX)?;
        let service =
            if service.is_empty() { service } else { one_line("service", &service, SAVED_RULE_NAME_CHARS_MAX)? };
        // A label is a template.
        if service.contains("{{") {
            return Err(ApiError::parameter("service", "a service name must not contain {{"));
        }
        let signal =
            signal_named(&signal).ok_or_else(|| ApiError::parameter("signal", "signal must be logs or spans"))?;
        if !(1..=SAVED_RULE_WINDOW_MINUTES_MAX).contains(&window_minutes) {
            let message = format!("the window of a saved rule must be 1 to {SAVED_RULE_WINDOW_MINUTES_MAX} minutes");
            return Err(ApiError::parameter("window_minutes", message));
        }
        let q = if q.trim().is_empty() { "*" } else { q.trim() };
        let present = Present { signal, ..Present::from(now) };
        if q.len() > SAVED_RULE_QUERY_BYTES_MAX || search_lang::regex_bytes(q, present) > SAVED_RULE_REGEX_BYTES_MAX {
            return Err(ApiError::parameter(
                "q",
                "this search is too large for a saved rule; shorten it, or use a rule file",
            ));
        }
        search_lang::parse(q, present)
            .map_err(|error| ApiError::new(error.class(), error.message).in_query(error.span, error.suggestion))?;
        let saved_ms = now.as_millis();
        let rule = SavedRule { name, signal, q: q.to_owned(), above, window_minutes, service, by, saved_ms };
        // The two pipes must be all that there are, and must not have become part of the caller's text.
        if !search_lang::parse_pipeline(&rule.search(), present).is_ok_and(|(_, pipes)| pipes.len() == 2) {
            return Err(ApiError::parameter("q", "a saved rule cannot contain pipes"));
        }
        let file = RuleFile::parse(SAVED_RULES_FILE, &SavedRule::file(std::slice::from_ref(&rule)), Duration::ZERO);
        let file = StoredRecords::with_empty(|none| file.with_searches_checked(none));
        match file.problems.into_iter().next() {
            Some(problem) => Err(ApiError::parameter("q", problem.message)),
            None => Ok(rule),
        }
    }
}
