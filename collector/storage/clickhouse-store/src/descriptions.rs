//! The types, units and help texts of metrics, which each collector learns from its own senders.

use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::row_binary::{RowReader, RowWriter};
use crate::statement::{Parameters, Statement};
use crate::table_insert::TableInsert;
use basics::TenantName;
use service::tenant_file::tenant_named;
use std::time::Duration;

/// What senders said about a metric. It is kept for a day after it was last published.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct MetricDescription {
    /// The tenant of the metric.
    pub tenant: TenantName,
    /// Its name in Prometheus.
    pub name: Box<str>,
    /// Its type in Prometheus.
    pub kind: Box<str>,
    /// Its unit.
    pub unit: Box<str>,
    /// Its help text.
    pub help: Box<str>,
}

impl MetricDescription {
    /// Replaces the descriptions of these metrics.
    pub async fn publish(client: &Client, all: &[MetricDescription]) -> Result<(), ClickHouseError> {
        let mut rows = Vec::new();
        for MetricDescription { tenant, name, kind, unit, help } in all {
            for text in [tenant.as_str(), name, kind, unit, help] {
                rows.text(text);
            }
        }
        let columns = "tenant String, name String, type String, unit String, help String";
        TableInsert::new("descriptions", columns).with("seen", "now()").send_copies(client, &rows).await
    }

    /// The latest one of each metric, among those that were published this recently.
    pub async fn read_recent(client: &Client, age_max: Duration) -> Result<Vec<MetricDescription>, ClickHouseError> {
        let mut parameters = Parameters::default();
        let table = client.table("descriptions");
        let age = parameters.number("UInt32", age_max.as_secs());
        let sql = format!(
            "SELECT tenant, name, argMax((type, unit, help), seen) FROM {table} WHERE seen >= now() - {age} GROUP BY tenant, name"
        );
        client
            .look_up(&Statement { sql, parameters }, Shards::Reachable, |row: &mut RowReader<'_>| {
                let tenant = tenant_named(row.text()?)?;
                Some(MetricDescription {
                    tenant,
                    name: row.text()?.into(),
                    kind: row.text()?.into(),
                    unit: row.text()?.into(),
                    help: row.text()?.into(),
                })
            })
            .await
    }
}
