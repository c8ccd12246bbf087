//! Follows the address of a single server when DNS, a Kubernetes Service or a managed Redis points it at another one.
//!
//! Open connections stay with the old server, which may go on replying. So a new connection checks regularly which server has the
//! address now.

use super::client::RedisClient;
use super::error::BackendError;
use super::{Backend, Topology, command_from_words, within};
use crate::limits::{ADDRESS_INTERVAL, BACKEND_CONNECT_TIMEOUT, BACKEND_PAUSE};
use redis::{InfoDict, from_redis_value};
use tokio::time::{sleep, timeout};

/// The server that a connection has reached.
struct Server {
    client: RedisClient,
    run_id: String,
    is_primary: bool,
}

impl Backend {
    /// Notes a failover whenever the address leads to another primary. Returns at once with Sentinels, and idles with a cluster.
    pub(super) async fn follow_address(&self) {
        if self.may_fail_over()
            || self.topology().wait_for(|topology| matches!(**topology, Topology::One(_))).await.is_err()
        {
            return;
        }
        let mut known: Option<Server> = None;
        loop {
            if self.is_up()
                && let Ok(Some(found)) = within(BACKEND_CONNECT_TIMEOUT, self.identify()).await
            {
                // A server that has restarted has closed all its connections, and those to its successor are good.
                known.take_if(|old| !old.client.is_reusable());
                let is_another = known.as_ref().is_some_and(|old| old.run_id != found.run_id);
                if is_another && found.is_primary {
                    tracing::info!(backend = self.url.address, "the backend address resolves to a new primary");
                    self.note_failover();
                }
                if !is_another || found.is_primary {
                    known = Some(found);
                }
            }
            sleep(BACKEND_PAUSE).await;
            basics::ignore_error(timeout(ADDRESS_INTERVAL, self.outdated.notified()).await, "the regular check is due");
        }
    }

    /// `None` if the server does not allow `INFO`.
    async fn identify(&self) -> Result<Option<Server>, BackendError> {
        let mut client = self.client(None).await?;
        let Ok(info) = from_redis_value::<InfoDict>(client.query(command_from_words(&[b"INFO"])).await?) else {
            return Ok(None);
        };
        let is_primary = info.get::<String>("role").is_some_and(|role| role == "master");
        Ok(info.get("run_id").map(|run_id| Server { client, run_id, is_primary }))
    }
}
