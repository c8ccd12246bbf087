//! Escapes the parts of the links that alerts and templates build.

use crate::limits::TEXT_BYTES_MAX;
use go_template::RunError;

/// Escapes a text for the query of a URL.
pub fn url_query(text: &str) -> Result<String, RunError> {
    go_template::url_query(text, TEXT_BYTES_MAX)
}
