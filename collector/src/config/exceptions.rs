//! The section `collector.exceptions`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;

/// How exceptions are grouped.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ExceptionsConfig {
    /// The packages of your own code, such as `com.example.shop`, each with its subpackages. An exception is grouped by its innermost
    /// frame in one of them. Without such a frame, the innermost one outside known libraries counts.
    pub application_packages: Vec<String>,
}

impl ExceptionsConfig {
    /// Reports the names that could match no frame.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        for (index, package) in self.application_packages.iter().enumerate() {
            if package.is_empty() || package.contains(['*', ' ', ',']) || package.ends_with(['.', '/', ':']) {
                check.refuse(
                    &[&format!("collector.exceptions.application_packages[{index}]")],
                    format!("{package:?} is not the name of a package"),
                    "a name such as com.example.shop, without a wildcard or a final dot",
                );
            }
        }
    }
}
