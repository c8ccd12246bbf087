//! The changes that the web UI makes to a dashboard.

use crate::dashboard::{Dashboard, Panel};
use crate::validation::require_none;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;

/// One change. Panels are counted from 0.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum DashboardChange {
    /// Changes the name, the default range or the default environment.
    Settings { name: Option<String>, since: Option<String>, environment: Option<String> },
    /// Renames or resizes a panel.
    EditPanel { panel: usize, title: Option<String>, width: Option<u8>, height: Option<u8> },
    /// Moves a panel, so that it has the position `to`.
    MovePanel { panel: usize, to: usize },
    /// Removes a panel.
    RemovePanel { panel: usize },
}

impl DashboardChange {
    /// Changes a dashboard. The caller validates the dashboard's own keys afterwards.
    pub(crate) fn apply_to(self, dashboard: &mut Dashboard) -> Result<(), ApiError> {
        let panels = &mut dashboard.panels;
        match self {
            DashboardChange::Settings { name, since, environment } => {
                set(&mut dashboard.name, name);
                set(&mut dashboard.since, since);
                set(&mut dashboard.environment, environment);
            }
            DashboardChange::EditPanel { panel, title, width, height } => {
                let index = existing(panels, panel)?;
                let panel = &mut panels[index];
                set(&mut panel.title, title);
                set(&mut panel.width, width);
                set(&mut panel.height, height);
                require_none(panel.layout_violations())?;
            }
            DashboardChange::MovePanel { panel, to } => {
                let to = existing(panels, to)?;
                let moved = panels.remove(existing(panels, panel)?);
                panels.insert(to, moved);
            }
            DashboardChange::RemovePanel { panel } => {
                panels.remove(existing(panels, panel)?);
            }
        }
        Ok(())
    }
}

fn set<T>(target: &mut T, value: Option<T>) {
    if let Some(value) = value {
        *target = value;
    }
}

fn existing(panels: &[Panel], index: usize) -> Result<usize, ApiError> {
    if index < panels.len() {
        return Ok(index);
    }
    Err(ApiError::parameter("panel", format!("the dashboard has no panel {index}; panels are counted from 0")))
}
