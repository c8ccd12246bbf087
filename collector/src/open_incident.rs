//! Serves the web UI and the API on an incident file.
//!
//! The file's data goes straight into the heads of empty stores. No thread of a collector runs, so nothing is received, sealed,
//! expired or evaluated, and the directory is not used again once [`OpenIncident::load`] has returned. The clock stands still at
//! the end of the file's range.

use crate::access;
use crate::apps::WebApp;
use crate::components::{self, Components, Resources};
use crate::config::{CollectorConfig, WEB_KEY};
use crate::error::CollectorError;
use crate::read_only::ReadOnly;
use basics::{Clock, TenantId, Timestamp};
use http::HeaderValue;
use incident::{IncidentData, IncidentFile, read_incident};
use record_store::NewRecords;
use service::config::{ConfigDuration, ListenAddress};
use service::{AccessControl, BindRequest, ListenerGroup, ProcessContext, bind};
use std::io::Read;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Longer than the range of any file.
const RETENTION: Duration = Duration::from_secs(250 * 365 * 86_400);

/// An incident file in memory, served on the loopback interface.
pub struct OpenIncident {
    /// What the file says about itself.
    pub file: Arc<IncidentFile>,
    /// Where the web UI and the API are.
    pub address: SocketAddr,
    components: Components,
    listeners: ListenerGroup,
}

impl OpenIncident {
    /// Reads a file and serves it on `port`, or on a free port for 0. The data directory must be empty, and can be removed
    /// afterwards. Must be called inside a runtime.
    ///
    /// # Errors
    /// When the file cannot be read, or the port or the directory cannot be used.
    pub fn load(input: impl Read, port: u16, context: &ProcessContext) -> Result<OpenIncident, CollectorError> {
        let address = ListenAddress::new("127.0.0.1", port);
        let listener = bind(BindRequest { key: WEB_KEY, address: &address, has_credentials: false, tls: None })?;
        let mut config = CollectorConfig::default();
        let retention = Some(ConfigDuration(RETENTION));
        config.logs.retention = retention;
        config.traces.retention = retention;
        config.metrics.retention = retention;
        let clock = Arc::new(StoppedClock { end: OnceLock::new(), running: context.clock.clone() });
        let ProcessContext { disk, budget, salt_seed, .. } = context;
        let resources =
            Resources { disk: disk.clone(), clock: clock.clone(), budget: budget.clone(), salt_seed: *salt_seed };
        let (mut components, _) =
            components::open(config.component_settings(context.data_dir.clone(), budget.limit_bytes())?, resources)?;
        let file = Arc::new(fill(&components, input, context.clock.now())?);
        clock.end.get_or_init(|| file.end);

        let address = listener.address();
        components.api.configure(|state| state.incident = Some(file.clone()));
        let web = WebApp::without_ingestion(&components, &config, address, context)?;
        let timing = format!("incident;desc={}", file.end.0 / 1_000_000);
        let timing = HeaderValue::try_from(timing).expect("a number is valid in a header");
        let app = ReadOnly { web, timing };
        let guard = context.guard.clone().with_names_in(access::routes_with_names());
        let front = AccessControl::new(guard, context.auth.clone(), Arc::new(access::web));
        let front = Arc::new(front.refusing_with(Arc::new(access::refuse_on_web)));
        let listeners = ListenerGroup::new();
        listeners.serve("API listener", listener, context.server.for_page(), front, app);
        Ok(OpenIncident { file, address, components, listeners })
    }

    /// Stops serving.
    pub async fn stop(self, within: Duration) {
        self.components.api.end_streams();
        self.listeners.stop(within).await;
    }
}

fn fill(components: &Components, input: impl Read, received: Timestamp) -> Result<IncidentFile, CollectorError> {
    let tenant = TenantId::DEFAULT;
    let metrics = &components.metrics;
    let mut position = 0;
    let mut is_whole = true;
    let file = read_incident(input, &mut |data| match data {
        IncidentData::Records(signal, batch) => {
            let of = if signal == components.logs.signal() { &components.logs } else { &components.spans };
            position += 1;
            of.ingest.ledger().begin_with(tenant, signal.into(), batch.len() as u64);
            let new = NewRecords { tenant, position, received, batch: *batch, ordinals: None, reservation: None };
            of.store.append(vec![new]);
        }
        IncidentData::Series(labels, samples, exemplars) => metrics.history.write(tenant, |sink| {
            is_whole &= sink.series(&labels).is_some_and(|series| {
                samples.iter().all(|sample| sink.append_sample(series, sample.as_sample()))
                    && exemplars.iter().all(|exemplar| sink.append_exemplar(series, exemplar))
            });
        }),
        IncidentData::Metadata(metadata) => metrics.fleet.describe(tenant, received, metadata),
    })?;
    for of in &components.signals() {
        of.store.set_replaying(false);
    }
    if is_whole && metrics.history.refused_samples() == 0 {
        Ok(file)
    } else {
        Err(incident::IncidentError::TooLarge.into())
    }
}

/// Tells the end of the file as the wall time, once it is known.
struct StoppedClock {
    end: OnceLock<Timestamp>,
    running: Arc<dyn Clock>,
}

impl Clock for StoppedClock {
    fn now(&self) -> Timestamp {
        self.end.get().copied().unwrap_or_else(|| self.running.now())
    }

    fn monotonic(&self) -> Duration {
        self.running.monotonic()
    }
}
