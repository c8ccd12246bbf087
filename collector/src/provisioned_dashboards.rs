//! Reads the folder of `collector.dashboards`, and reads it again when a file changes.

use dashboard_api::{DashboardFolder, DashboardStore};
use service::Shutdown;
use service::limits::RELOAD_INTERVAL;
use std::sync::Arc;

/// Keeps the provisioned dashboards equal to the folder until the stop.
pub(crate) async fn watch(mut folder: DashboardFolder, store: Arc<DashboardStore>, stop: Shutdown) {
    loop {
        let store = store.clone();
        let reloading = tokio::task::spawn_blocking(move || {
            reload(&mut folder, &store);
            folder
        });
        let Ok(reloaded) = reloading.await else { return };
        folder = reloaded;
        tokio::select! {
            () = tokio::time::sleep(service::timers::scaled(RELOAD_INTERVAL)) => {}
            () = stop.requested() => return,
        }
    }
}

fn reload(folder: &mut DashboardFolder, store: &DashboardStore) {
    if !folder.reload() {
        return;
    }
    store.provision(folder);
    let (dashboards, problems) = folder.report();
    for problem in problems {
        tracing::error!(problem, "a dashboard cannot be provisioned; the others are in effect");
    }
    tracing::info!(dashboards, "dashboards loaded");
}
