//! Serves the web UI and the API from a bucket alone: `outrigger --read-only`.
//!
//! The process has empty stores of its own, and shows the sealed parts of every collector in the bucket, with their views,
//! silences and saved rules. Nothing is received, sealed, published or evaluated.
//!
//! Always true: nothing is written to the bucket, and everything in the data directory can be deleted.

use crate::access;
use crate::apps::{ResponseFuture, WebApp};
use crate::bucket::{BucketUse, OpenBucket};
use crate::components::{self, Components, Resources};
use crate::config::{CollectorConfig, LocalBridges, WEB_KEY};
use crate::error::CollectorError;
use crate::listeners::{bind_one, web_front};
use crate::share::{self, Storage};
use crate::threads::Threads;
use api::KnownCollectors;
use api_types::collectors::{Collector, Collectors};
use basics::{Disk, ErrorClass};
use http::header::CACHE_CONTROL;
use http::{HeaderName, HeaderValue, Method, Request, Response, StatusCode};
use pipeline::WAL_DIR;
use replication::{PartsReader, ReadCollector, ReaderResources};
use service::{Access, Body, BoxFuture, Environment, Listener, ListenerGroup, ResponseBody, Scope, Shutdown, Tasks};
use sign_in::{SESSION_PATH, SignIn};
use std::convert::Infallible;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tower_service::Service;

/// The directory of the empty stores, relative to the data directory. Each start empties it.
const EMPTY_STORES_DIR: &str = "read-only";
const REFUSAL: &str = "this process is read-only; send changes and telemetry to a collector";

/// A read-only process whose port is bound. Clients that connect wait until it is served.
#[must_use = "a prepared reader answers no requests until it is served"]
pub struct PreparedReader {
    components: Components,
    listener: Listener,
    web: WebApp,
    bucket: OpenBucket,
    reader: Arc<Reader>,
    threads: Threads,
    environment: Environment,
}

/// A running read-only process.
#[must_use = "a reader that is dropped is not stopped"]
pub struct BucketReader {
    components: Components,
    listeners: ListenerGroup,
    sign_in: SignIn,
    threads: Threads,
    tasks: Tasks,
    shutdown: Shutdown,
}

/// Refuses every request that would change something.
#[derive(Clone)]
pub(crate) struct ReadOnly {
    pub(crate) web: WebApp,
    /// The message of a refusal.
    pub(crate) refusal: &'static str,
    /// For an incident file: the `Server-Timing` of every response. The web UI can read this header of its own HTML before it
    /// draws anything, without another request.
    pub(crate) timing: Option<HeaderValue>,
}

/// The reader of the bucket, as the API asks it.
struct Reader(PartsReader);

impl KnownCollectors for Reader {
    fn collectors(&self) -> Collectors {
        let collector = |ReadCollector { name, heard }| Collector {
            name: name.to_string(),
            is_self: false,
            state: heard
                .as_ref()
                .map_or("behind", |(_, has_stopped)| if *has_stopped { "stopped" } else { "live" })
                .to_owned(),
            stored_until: heard
                .as_ref()
                .ok()
                .filter(|(_, has_stopped)| !has_stopped)
                .map(|(time, _)| service::json::Time::of(*time)),
            problem: heard.err(),
        };
        Collectors { is_read_only: true, collectors: self.0.collectors().into_iter().map(collector).collect() }
    }
}

impl PreparedReader {
    /// The address of the web UI and the API, with the actual port.
    pub fn address(&self) -> SocketAddr {
        self.listener.address()
    }

    /// Starts to read the bucket and to serve requests; this cannot fail. Must be called inside a runtime.
    pub fn serve(self) -> BucketReader {
        let PreparedReader { components, listener, web, bucket, reader, threads, environment } = self;
        let (listeners, tasks, shutdown) = (ListenerGroup::new(), Tasks::new(), Shutdown::new());
        crate::metrics::show_bucket(&environment.registry, bucket.clone());
        tasks.spawn("bucket probe", bucket.probe_later(shutdown.clone()));
        let stop = shutdown.clone();
        tasks.spawn("bucket reader", async move {
            tokio::select! {
                () = reader.0.run() => {}
                () = stop.requested() => {}
            }
        });
        let (sign_in, front) = (web.sign_in.clone(), web_front(&web, &environment));
        let app = ReadOnly { web, refusal: REFUSAL, timing: None };
        listeners.serve("API listener", listener, environment.server.for_page(), front, app);
        BucketReader { components, listeners, sign_in, threads, tasks, shutdown }
    }
}

impl BucketReader {
    /// Fails if the data directory is that of a collector: its data would not be shown, and could be mistaken for a cache.
    ///
    /// # Errors
    /// [`CollectorError::NotACache`].
    pub fn refuse_collector_data(disk: &dyn Disk, data_dir: &Path) -> Result<(), CollectorError> {
        match disk.list(&data_dir.join(WAL_DIR)) {
            Ok(_) => Err(CollectorError::NotACache { data_dir: data_dir.to_owned() }),
            Err(_) => Ok(()),
        }
    }

    /// Binds the port, and checks that the bucket can be read. Must be called inside a runtime.
    ///
    /// # Errors
    /// Without a bucket, or when one of these steps fails.
    pub fn prepare(
        config: &CollectorConfig,
        environment: Environment,
    ) -> BoxFuture<'_, Result<PreparedReader, CollectorError>> {
        Box::pin(BucketReader::open(config, environment))
    }

    async fn open(config: &CollectorConfig, environment: Environment) -> Result<PreparedReader, CollectorError> {
        let bucket = config.bucket.as_ref().ok_or(CollectorError::NoBucket)?;
        let listener = bind_one(WEB_KEY, &config.http.listen, config, &environment)?;
        let bucket = OpenBucket::open(bucket, BucketUse::ReadOnly, &environment).await?;
        let Environment { disk, clock, budget, salt_seed, .. } = environment.clone();
        let dir = environment.data_dir.join(EMPTY_STORES_DIR);
        let emptied = disk.remove_dir_all(&dir).or_else(|error| match error.kind() {
            ErrorKind::NotFound => Ok(()),
            _ => Err(error),
        });
        let created = emptied.and_then(|()| disk.create_dir_all(&dir));
        created.map_err(|source| CollectorError::Cache { dir: dir.clone(), source })?;
        let settings = CollectorConfig { forward: Vec::new(), ..config.clone() }.component_settings(dir)?;
        let (mut components, mut workers) = components::open(settings, Resources { disk, clock, budget, salt_seed })?;
        let reader = Arc::new(Reader(PartsReader::new(ReaderResources {
            bucket: bucket.bucket.clone(),
            cache: bucket.cache.clone(),
            tenants: components.logs.ingest.tenants().clone(),
            records: components.signals().map(|of| of.store.clone()),
            metrics: components.metrics.history.clone(),
            missing: components.missing.clone(),
        })));
        components.api.configure(|state| state.collectors = Some(reader.clone()));
        let web = WebApp::without_ingestion(&components, config, listener.address(), &environment)?;
        share::connect(Some(Storage::of_bucket(&bucket)), &components, &mut workers, &environment);
        let threads = Threads::start_read_only(workers)?;
        Ok(PreparedReader { components, listener, web, bucket, reader, threads, environment })
    }

    /// Stops, and returns the names of the tasks that missed the deadline.
    pub async fn stop(self, within: Duration) -> Vec<&'static str> {
        self.components.api.end_streams();
        let mut late = self.listeners.stop(within / 2).await;
        late.extend(self.sign_in.stop(within / 4).await);
        self.shutdown.request();
        late.extend(self.threads.stop_parts(within / 8).await);
        late.extend(self.tasks.join(within / 8).await);
        late
    }
}

impl WebApp {
    /// The web UI and the API of a process that has no other port.
    pub(crate) fn without_ingestion(
        components: &Components,
        config: &CollectorConfig,
        address: SocketAddr,
        environment: &Environment,
    ) -> Result<WebApp, CollectorError> {
        let Environment { budget, registry, .. } = environment;
        let [caches, queues] = config.bridges.settings(LocalBridges::default());
        Ok(WebApp {
            targets: scraper::Targets::of(basics::TenantName::default_tenant()),
            api: components.api.clone(),
            bridges: api::Bridges::new(caches, queues, budget.clone()),
            forward: forwarder::ForwardApi::new([]),
            sign_in: SignIn::open(&config.sign_in, environment)?,
            receiver: components.otlp.clone(),
            endpoints: ui::Endpoints {
                otlp_grpc: address,
                otlp_http: address,
                web: address,
                queue: None,
                has_tls: environment.tls.is_some(),
                has_credentials: environment.auth.is_configured(),
            },
            health: environment.health.clone(),
            readiness: crate::readiness::Readiness::new(environment, components.log.clone()),
            registry: registry.clone(),
            metrics: service::RequestMetrics::new(registry, "web"),
        })
    }
}

impl Service<Request<Body>> for ReadOnly {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = ResponseFuture<ResponseBody>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let (method, path) = (request.method(), request.uri().path());
        // Saving a view is the only change that the scope `query` allows.
        let is_query = matches!(access::web(method, path), Access::Needs(Scope::Query)) && path != "/api/v1/views";
        // A file has no directory in which sessions could be kept.
        let is_sign_in = path.starts_with(SESSION_PATH) && self.timing.is_none();
        if !is_query && !is_sign_in && !matches!(*method, Method::GET | Method::HEAD) {
            let refusal = access::error_page(StatusCode::FORBIDDEN, ErrorClass::Forbidden, self.refusal);
            return Box::pin(std::future::ready(Ok(refusal)));
        }
        let pending = self.web.call(request);
        let Some(timing) = self.timing.clone() else { return pending };
        Box::pin(async move {
            let mut response = pending.await?;
            response.headers_mut().insert(HeaderName::from_static("server-timing"), timing);
            // Another server may have this port tomorrow.
            response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
            Ok(response)
        })
    }
}
