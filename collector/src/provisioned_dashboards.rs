//! Reads the folder of `collector.dashboards`, and reads it again when a file changes.

use dashboard_api::{DashboardFolder, DashboardStore};
use service::Shutdown;
use service::reload::Settling;
use std::sync::Arc;

/// Keeps the provisioned dashboards equal to the folder until the stop.
pub(crate) async fn watch(mut folder: DashboardFolder, store: Arc<DashboardStore>, stop: Shutdown) {
    service::reload::poll(move || reload(&mut folder, &store), stop).await;
}

fn reload(folder: &mut DashboardFolder, store: &DashboardStore) {
    if !folder.reload(Settling::CONFIGURATION) {
        return;
    }
    store.provision(folder);
    let (dashboards, problems) = folder.report();
    for problem in problems {
        tracing::error!(problem, "a dashboard cannot be provisioned; the others are in effect");
    }
    tracing::info!(dashboards, "dashboards loaded");
}
