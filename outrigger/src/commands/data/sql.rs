//! `outrigger data sql`: prints DuckDB views of the stored logs and spans. It takes no lock, so it works beside a running collector.

use super::{CheckDataArgs, data_dir};
use crate::failure::Failure;
use basics::{Disk, OsDisk, TenantName};
use clap::Args;
use std::sync::Arc;

/// The options of `data sql`.
#[derive(Debug, Args)]
pub(crate) struct SqlArgs {
    /// Tenant whose records the views show
    #[arg(long, value_name = "NAME", default_value = "default")]
    tenant: TenantName,
    /// Add a column for a rare or nested field, such as body.retry.count; can be repeated
    #[arg(long = "field", value_name = "NAME")]
    fields: Vec<String>,
    #[command(flatten)]
    data: CheckDataArgs,
}

/// Prints the SQL, with absolute paths.
pub(crate) fn sql(args: &SqlArgs) -> Result<(), Failure> {
    let SqlArgs { tenant, fields, data } = args;
    let dir = data_dir(data.dir.as_ref(), &data.config)?;
    let dir = std::path::absolute(&dir).unwrap_or(dir);
    let disk: Arc<dyn Disk> = Arc::new(OsDisk);
    let views =
        collector::sql_views(&disk, &dir, tenant, fields).map_err(|error| Failure::new(error.class(), &error))?;
    let views = views.ok_or_else(|| Failure::usage(format!("{} has no tenant {tenant}", dir.display())))?;
    crate::terminal::print(&format!(
        "-- DuckDB views of the tenant {tenant}. They lack the newest records, which are not sealed into parts yet.\n\
         -- Run `outrigger data sql` again to see later records and deletions, or when a merge has removed a file.\n\n{views}"
    ))
}
