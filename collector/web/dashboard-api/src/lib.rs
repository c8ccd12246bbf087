//! Dashboards: named pages of pinned charts and tables, their YAML, their store, and their export for Grafana.
//!
//! A dashboard holds queries, never results. The web UI sends each panel's query to its ordinary route, and
//! [`SharedResults`] lets open tabs share the responses. The crate `api` adds the routes to its router.
//!
//! Start at [`Dashboard`] and [`declare`].

mod dashboard;
mod encoding;
mod file;
mod limits;
mod validation;

mod change;
mod provisioning;
mod store;

mod grafana;
mod responses;
mod routes;
mod shared_results;

pub use dashboard::{Dashboard, Overlay, Panel, PanelKind, PanelLanguage, PanelUnit, TraceOrder};
pub use file::InvalidDashboard;
pub use provisioning::{DashboardFolder, read_dashboard_file};
pub use responses::{
    AppliedDashboard, ApplyOutcome, DashboardExport, DashboardList, DashboardSummary, PanelNote, ShownDashboard,
};
pub use routes::declare;
pub use shared_results::SharedResults;
pub use store::DashboardStore;
