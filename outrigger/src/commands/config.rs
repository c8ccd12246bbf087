//! `outrigger config default` and `outrigger config schema`.

use crate::config::OutriggerConfig;
use clap::Subcommand;

/// Every key with its default, as YAML.
pub(crate) fn default_text() -> String {
    let keys = service::config::default_yaml::<OutriggerConfig>();
    format!(
        "# Outrigger's default configuration. Your own file only needs the settings that you change.\n\
         # ${{env:NAME}} and ${{env:NAME:-default}} expand to environment variables.\n\n\
         {keys}"
    )
}

/// The JSON Schema, for editors and for tools that generate configuration.
pub(crate) fn schema_text() -> String {
    format!("{:#}\n", service::config::json_schema::<OutriggerConfig>())
}

/// The subcommands of `outrigger config`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Subcommand)]
pub(crate) enum ConfigCommand {
    /// Print every setting with its default and description, as YAML
    Default,
    /// Print the JSON Schema of the configuration file
    Schema,
}
