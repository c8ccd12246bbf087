//! The limits of dashboards, and of the results that their tabs share.

use std::ops::RangeInclusive;
use std::time::Duration;

/// The name of a dashboard, its environment, and the title, legend or a column of a panel. A longer one is refused.
pub(crate) const NAME_CHARS_MAX: usize = 100;
/// Panels of one dashboard; one more is refused.
pub(crate) const PANELS_MAX: usize = 48;
/// Further queries of one chart, and columns of one list of records. More are refused.
pub(crate) const OVERLAYS_MAX: usize = 7;
pub(crate) const COLUMNS_MAX: usize = 16;
/// A query must fit into the URL of its request. A longer one is refused.
pub(crate) const QUERY_BYTES_MAX: usize = 8 << 10;
/// The width of a panel in twelfths of the page, and its height in rows.
pub(crate) const WIDTHS: RangeInclusive<u8> = 3..=12;
pub(crate) const HEIGHTS: RangeInclusive<u8> = 1..=3;
/// One dashboard in its stored format. A larger one is refused.
pub(crate) const DASHBOARD_BYTES_MAX: usize = 64 << 10;
/// The YAML of one dashboard, with room for escapes and comments. A larger file is refused.
pub(crate) const FILE_BYTES_MAX: usize = 8 * DASHBOARD_BYTES_MAX;
/// A request that carries such a file as a JSON string.
pub(crate) const APPLY_BODY_BYTES_MAX: usize = 2 * FILE_BYTES_MAX;

/// Saved dashboards of one tenant, and their memory. More are refused.
pub(crate) const DASHBOARDS_PER_TENANT_MAX: usize = 200;
pub(crate) const BYTES_PER_TENANT_MAX: usize = 2 << 20;
/// The memory of all tenants' saved dashboards. More are refused.
pub(crate) const DASHBOARDS_BYTES_MAX: u64 = 32 << 20;
/// Files in the folder of provisioned dashboards. Further ones are reported, and not read.
pub(crate) const PROVISIONED_FILES_MAX: usize = 200;
/// Errors that are listed for one file. The number of the others is reported.
pub(crate) const PROBLEMS_MAX: usize = 50;

/// How long a result may be shared. Tabs request the same range for 30 seconds.
pub(crate) const RESULT_AGE_MAX: Duration = Duration::from_secs(60);
/// Shared results take at most this fraction of the memory budget. Beyond it the oldest are evicted.
pub(crate) const RESULTS_SHARE_OF_BUDGET: u64 = 32;
/// The number of shared results. Beyond it the oldest is evicted.
pub(crate) const RESULTS_MAX: usize = 2_048;
/// A larger response is not shared.
pub(crate) const RESULT_BYTES_MAX: u64 = 4 << 20;
/// How long a request waits for an equal one. Then it runs by itself.
pub(crate) const RESULT_WAIT_MAX: Duration = Duration::from_secs(30);
