//! `outrigger data clickhouse-schema`: prints the SQL that creates the tables in ClickHouse.

use crate::failure::Failure;
use clap::Args;
use collector::clickhouse_schema::{Deployment, is_identifier, migrations, schema};

/// The options of `data clickhouse-schema`.
#[derive(Debug, Args)]
pub(crate) struct ClickhouseSchemaArgs {
    /// Database to create, as in collector.clickhouse.database
    #[arg(long, value_name = "NAME", default_value = "outrigger", value_parser = identifier)]
    database: String,
    /// Spread the records over the shards of this cluster; run the SQL on each server
    #[arg(long, value_name = "NAME", value_parser = identifier)]
    cluster: Option<String>,
    /// Use replicated tables, which need ClickHouse Keeper; run the SQL on one server
    #[arg(long, requires = "cluster")]
    replicated: bool,
    /// Print the SQL that upgrades existing tables instead
    #[arg(long)]
    upgrade: bool,
}

/// Prints the statements, each followed by a semicolon and an empty line.
pub(crate) fn clickhouse_schema(args: &ClickhouseSchemaArgs) -> Result<(), Failure> {
    let deployment = match args.cluster.as_deref() {
        None => Deployment::Server,
        Some(cluster) if args.replicated => Deployment::Replicas(cluster),
        Some(cluster) => Deployment::Shards(cluster),
    };
    let statements = if args.upgrade { migrations } else { schema };
    crate::terminal::print(&(statements(&args.database, deployment).join(";\n\n") + ";\n"))
}

fn identifier(name: &str) -> Result<String, &'static str> {
    is_identifier(name).then(|| name.to_owned()).ok_or("use only letters, digits, _ and -")
}
