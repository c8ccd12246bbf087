//! The settings that every statement sends, so that no profile of the server changes its result.

use parking_lot::Mutex;
use std::collections::BTreeSet;

/// With another mode, ClickHouse ends a statement at a limit and reports success. That also cuts an `INSERT … SELECT` short.
const OVERFLOW_MODES: [&str; 11] = [
    "read_overflow_mode",
    "read_overflow_mode_leaf",
    "group_by_overflow_mode",
    "sort_overflow_mode",
    "result_overflow_mode",
    "timeout_overflow_mode",
    "timeout_overflow_mode_leaf",
    "set_overflow_mode",
    "join_overflow_mode",
    "transfer_overflow_mode",
    "distinct_overflow_mode",
];
/// ClickHouse's defaults for the other settings that drop rows, return old ones, or change their types.
const DEFAULTS: &str = "limit=0&offset=0&use_query_cache=0&empty_result_for_aggregation_by_empty_set=0\
    &aggregate_functions_null_for_empty=0&transform_null_in=0&prefer_column_name_to_alias=0\
    &input_format_allow_errors_num=0&input_format_allow_errors_ratio=0";

/// The settings that results depend on, as a URL's query. If a profile forbids one, ClickHouse's error names it.
pub(crate) fn required_settings() -> String {
    let modes = OVERFLOW_MODES.map(|name| format!("{name}=throw")).join("&");
    format!("{modes}&{DEFAULTS}")
}

/// The limits on resources that the user's profile does not let a statement set. The profile's own values then apply.
#[derive(Debug, Default)]
pub(crate) struct RefusedSettings(Mutex<BTreeSet<&'static str>>);

impl RefusedSettings {
    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.lock().contains(name)
    }

    /// Notes which of the settings that were sent an error message names. Returns false if it names none.
    pub(crate) fn learn(&self, sent: &[(&'static str, u64)], message: &str) -> bool {
        let named = sent.iter().find(|(name, _)| message.split_whitespace().any(|word| word == *name));
        let Some((setting, _)) = named else { return false };
        if self.0.lock().insert(setting) {
            tracing::info!(
                setting,
                "the ClickHouse user's profile constrains a setting, so the profile's value applies"
            );
        }
        true
    }
}
