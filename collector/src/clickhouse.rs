//! Connects the stores of logs and spans to ClickHouse, and starts and stops the tasks that write there.

use crate::components::Components;
use crate::config::ClickHouseConfig;
use crate::error::CollectorError;
use basics::{ErrorClass, error_chain};
use clickhouse_store::{ClickHouseStore, Client};
use clickhouse_writer::{Presence, Writer, WriterError, WriterResources, WriterStats, has_written};
use service::{Environment, Shutdown, Tasks};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// A later start waits this long for ClickHouse before it accepts requests without it.
const START_TIMEOUT: Duration = Duration::from_secs(3);

/// The tasks that write to ClickHouse and read its commits.
pub(crate) struct InClickHouse {
    presence: Presence,
    writers: Vec<Writer>,
    tasks: Tasks,
    shutdown: Shutdown,
}

impl InClickHouse {
    /// Must precede the replay. On the first start ClickHouse must be reachable; later, records wait for it in the log.
    pub(crate) async fn connect(
        config: Option<&ClickHouseConfig>,
        components: &Components,
        environment: &Environment,
    ) -> Result<Option<InClickHouse>, CollectorError> {
        let Environment { disk, data_dir, clock, .. } = environment;
        let has_written = has_written(&**disk, data_dir);
        let Some(config) = config else {
            return if has_written {
                Err(CollectorError::NoClickHouse { data_dir: data_dir.clone() })
            } else {
                Ok(None)
            };
        };
        let client = Client::new(config.settings()).map_err(WriterError::from)?;
        let prepared =
            timeout(if has_written { START_TIMEOUT } else { Duration::MAX }, clickhouse_store::prepare(&client)).await;
        let is_reachable = matches!(prepared, Ok(Ok(())));
        match prepared {
            Ok(Err(error)) if !has_written || error.class() != ErrorClass::Unavailable => {
                return Err(WriterError::from(error).into());
            }
            Ok(Err(error)) => tracing::warn!(error = error_chain(&error), "starting without ClickHouse"),
            Err(_) => tracing::warn!("starting without ClickHouse, which does not answer"),
            Ok(Ok(())) => {}
        }
        let (store, mut writers) = (ClickHouseStore::new(client.clone(), clock.clone()), Vec::new());
        for of in components.signals() {
            let writer =
                Writer::open(WriterResources { client: &client, disk, data_dir }, of.ingest.clone(), &of.store).await?;
            of.store.continue_in(Arc::new(store.clone()), writer.position());
            writers.push(writer);
        }
        let collector = components.logs.store.collector();
        let presence = Presence {
            name: service::machine::host_name()
                .map_or_else(|| collector.to_string(), |host| format!("{host}-{collector}")),
            ingest: components.logs.ingest.clone(),
            writers: writers.iter().map(Writer::stats).collect(),
            missing: components.missing.clone(),
            client,
            store,
            collector,
        };
        if is_reachable {
            let first = timeout(START_TIMEOUT, async { tokio::join!(presence.announce(), presence.refresh()) });
            basics::ignore_error(first.await, "both are repeated");
        }
        Ok(Some(InClickHouse { presence, writers, tasks: Tasks::new(), shutdown: Shutdown::new() }))
    }

    pub(crate) fn stats(&self) -> Vec<Arc<WriterStats>> {
        self.presence.writers.clone()
    }

    pub(crate) fn start(&mut self) {
        self.writers
            .drain(..)
            .for_each(|writer| self.tasks.spawn("clickhouse writer", writer.run(self.shutdown.clone())));
        self.tasks.spawn("clickhouse presence", self.presence.clone().run(self.shutdown.clone()));
    }

    /// Stores what is left, and says so. What misses the deadline stays in the log for the next start.
    pub(crate) async fn stop(&self, within: Duration) -> Vec<&'static str> {
        let end = Instant::now() + within;
        self.shutdown.request();
        let late = self.tasks.join(within.mul_f32(0.7)).await;
        let announced = timeout_at(end, self.presence.announce()).await;
        basics::ignore_error(announced, "the others report this collector as overdue until it is back");
        late
    }
}
