//! The limits of the routes about ingestion.

use std::time::Duration;

/// A service with fewer records than this gets no advice about what all of them lack.
pub(crate) const ADVICE_RECORDS_LEAST: u64 = 20;
/// A search that found nothing looks for advice this long, and then goes without.
pub(crate) const ADVICE_TIME: Duration = Duration::from_secs(1);

/// The stored records of each signal on which draft rules are tried.
pub(crate) const PREVIEW_RECORDS: usize = 300;
/// The examples of a preview: by default, and at most.
pub(crate) const PREVIEW_EXAMPLES_DEFAULT: usize = 5;
pub(crate) const PREVIEW_EXAMPLES_MAX: usize = 100;
/// A longer value in an example is cut.
pub(crate) const PREVIEW_VALUE_BYTES_MAX: usize = 4 * 1024;

/// The services, and the patterns, that are ranked by their size: by default, and at most.
pub(crate) const USAGE_ROWS_DEFAULT: usize = 10;
pub(crate) const USAGE_ROWS_MAX: usize = 100;

/// Longest text of ingestion rules that are saved together. A longer one is refused.
pub(crate) const SAVED_RULE_SET_BYTES_MAX: usize = 8 * 1024;
/// Most ingestion rules that a tenant may save.
pub(crate) const SAVED_INGESTION_RULES_MAX: usize = 50;
/// Most memory that the regular expressions of a tenant's saved rules may take, by their estimate. A save beyond it is refused.
pub(crate) const SAVED_REGEX_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Largest file of saved ingestion rules, which all tenants share.
pub(crate) const SAVED_INGESTION_RULES_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Most services whose records without a level are searched for one. Those with the most such records come first.
pub(crate) const LEVEL_SERVICES_MAX: usize = 100;
/// The records of each that are read for that.
pub(crate) const LEVEL_SAMPLE_RECORDS: usize = 256;
