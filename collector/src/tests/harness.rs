//! A collector on a temporary directory, spoken to without sockets.

use crate::components::{self, ComponentSettings, Components, MetricComponents, Resources, Workers};
use crate::own_metrics::OwnMetrics;
use basics::{Disk, GIB, MIB, MemoryBudget, OsDisk};
use bytes::{BufMut, Bytes, BytesMut};
use flate2::Compression;
use flate2::write::GzEncoder;
use http::{HeaderMap, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use maintenance::ConfiguredRetention;
use maintenance::{Maintenance, SealPolicy};
use opentelemetry_proto::tonic::collector::logs::v1::{ExportLogsServiceRequest, ExportLogsServiceResponse};
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue, any_value::Value};
use opentelemetry_proto::tonic::logs::v1::{LogRecord, ResourceLogs, ScopeLogs};
use opentelemetry_proto::tonic::resource::v1::Resource;
use pipeline::IngestSettings;
use prost::Message;
use scheduler::QuerySettings;
use service::auth::{Auth, TokenFile, TokenRequest, new_token};
use service::{Body, Caller, ConnectionInfo, Registry, ResponseBody, Scope, SystemClock};
use std::io::Write;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::mpsc::SyncSender;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use testkit::faulty_disk::FaultyDisk;
use testkit::{DEADLINE, eventually, eventually_async};

pub(crate) const PROTOBUF: &str = "application/x-protobuf";
pub(crate) const JSON: &str = "application/json";
pub(crate) const EXPORT: &str = "/opentelemetry.proto.collector.logs.v1.LogsService/Export";

pub(super) struct Harness {
    pub(super) components: Components,
    budget: MemoryBudget,
    threads: Vec<JoinHandle<()>>,
    start_of_replay: Option<SyncSender<()>>,
    pub(super) maintenance: Mutex<Maintenance>,
    setup: Setup,
}

/// What a collector is opened with. Clones share the disk or the directory.
#[derive(Clone)]
pub(super) struct Setup {
    pub(super) location: Location,
    pub(super) memory_bytes: u64,
    pub(super) wal_budget_bytes: u64,
    pub(super) metrics: live_series::LiveSeriesSettings,
    pub(super) ingest: IngestSettings,
    pub(super) api: QuerySettings,
    /// Nothing is sealed but by [`Harness::seal`].
    pub(super) sealing: SealPolicy,
}

/// Where the data is stored.
#[derive(Clone)]
pub(super) enum Location {
    Directory(Arc<tempfile::TempDir>),
    /// A disk in memory that can be made to fail.
    Faulty(FaultyDisk),
}

impl Default for Setup {
    fn default() -> Setup {
        Setup {
            location: Location::Directory(Arc::new(tempfile::tempdir().unwrap())),
            memory_bytes: GIB,
            wal_budget_bytes: 64 * MIB,
            metrics: live_series::LiveSeriesSettings::default(),
            ingest: IngestSettings::default(),
            api: api_settings(),
            sealing: SealPolicy::default(),
        }
    }
}

impl Setup {
    pub(super) fn on(disk: &FaultyDisk) -> Setup {
        Setup { location: Location::Faulty(disk.clone()), ..Setup::default() }
    }

    /// This setup on a file-by-file copy of the directory as it is now: what a killed process would leave.
    pub(super) fn copied(&self) -> Setup {
        let Location::Directory(from) = &self.location else { panic!("a faulty disk is copied by itself") };
        let to = tempfile::tempdir().unwrap();
        copy_dir(from.path(), to.path());
        Setup { location: Location::Directory(Arc::new(to)), ..self.clone() }
    }

    /// The directory of the data.
    pub(super) fn dir(&self) -> &Path {
        match &self.location {
            Location::Directory(dir) => dir.path(),
            Location::Faulty(_) => Path::new("/data"),
        }
    }

    fn disk(&self) -> Arc<dyn Disk> {
        match &self.location {
            Location::Directory(_) => Arc::new(OsDisk),
            Location::Faulty(disk) => Arc::new(disk.clone()),
        }
    }
}

/// The defaults, with a timeout that no query of a test reaches.
pub(super) fn api_settings() -> QuerySettings {
    QuerySettings { query_timeout: DEADLINE, ..QuerySettings::default() }
}

fn copy_dir(from: &Path, to: &Path) {
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            std::fs::create_dir(&target).unwrap();
            copy_dir(&entry.path(), &target);
        } else if let Err(error) = std::fs::copy(entry.path(), &target) {
            // The preparer renames and removes its own files meanwhile.
            assert_eq!(error.kind(), std::io::ErrorKind::NotFound, "{error}");
        }
    }
}

/// A response, read whole.
pub(super) struct TestResponse {
    pub(super) status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
    pub(super) trailers: HeaderMap,
}

impl Harness {
    pub(super) fn start() -> Harness {
        Harness::open(Setup::default())
    }

    pub(super) fn with_memory(memory_bytes: u64) -> Harness {
        Harness::open(Setup { memory_bytes, ..Setup::default() })
    }

    pub(super) fn with_wal_budget(wal_budget_bytes: u64) -> Harness {
        Harness::open(Setup { wal_budget_bytes, ..Setup::default() })
    }

    pub(super) fn open(setup: Setup) -> Harness {
        let collector = Harness::open_held(setup);
        collector.begin_replay();
        // What is sent now waits to be readable only behind a replay that is over.
        eventually("the replay is over", || !collector.components.metrics.ingest.is_replaying());
        collector
    }

    /// A collector that serves, and whose replay begins with [`Harness::begin_replay`].
    pub(super) fn open_held(setup: Setup) -> Harness {
        let retention = ConfiguredRetention { default: Some(setup.ingest.retention), ..ConfiguredRetention::default() };
        let settings = ComponentSettings {
            data_dir: setup.dir().to_owned(),
            segment_bytes: MIB,
            wal_budget_bytes: setup.wal_budget_bytes,
            ingest: setup.ingest.clone(),
            api: setup.api.clone(),
            application_packages: Arc::default(),
            logs: setup.sealing,
            spans: setup.sealing,
            metrics: setup.metrics.clone(),
            retention: model::Telemetry::ALL.map(|signal| (signal, retention.clone())).into(),
            rules: crate::config::RulesConfig::default().settings(&[]),
            forward: Vec::new(),
        };
        let budget = MemoryBudget::new(setup.memory_bytes);
        let resources =
            Resources { disk: setup.disk(), clock: Arc::new(SystemClock::new()), budget: budget.clone(), salt_seed: 7 };
        let (components, workers) = components::open(settings, resources).unwrap();
        let Workers { wal_writer, segment_preparer, store_writer, .. } = workers;
        let (start_of_replay, start) = std::sync::mpsc::sync_channel(1);
        let threads = vec![
            std::thread::spawn(move || wal_writer.run()),
            std::thread::spawn(move || segment_preparer.run()),
            std::thread::spawn(move || {
                // A harness that is dropped before its replay began gets none.
                let Ok(()) = start.recv() else { return };
                store_writer.replay().unwrap();
                store_writer.run();
            }),
        ];
        let maintenance = Mutex::new(workers.maintenance);
        Harness { components, budget, threads, start_of_replay: Some(start_of_replay), maintenance, setup }
    }

    pub(super) fn begin_replay(&self) {
        if let Some(start) = &self.start_of_replay {
            start.try_send(()).unwrap();
        }
    }

    /// What it was opened with; opening that again is a restart.
    pub(super) fn setup(&self) -> Setup {
        self.setup.clone()
    }

    /// Stops as the process does: no new requests, what was taken is stored.
    pub(super) fn stop(self) -> Setup {
        self.setup()
    }

    /// Ends the head, which then waits to be sealed.
    pub(super) fn freeze(&self) {
        assert!(self.components.logs.store.freeze());
    }

    /// Seals the head that was ended.
    pub(super) fn seal(&self) {
        assert!(self.components.logs.store.seal().unwrap().is_some());
    }

    /// Turns requests away, as the first step of a stop does.
    pub(super) fn stop_admission(&self) {
        self.components.log.stop_admission();
    }

    /// Bytes in use of the whole memory budget, searches and their responses included.
    pub(super) fn used_memory_in_all(&self) -> u64 {
        self.budget.used_bytes()
    }

    /// Bytes in use of what requests and records may take.
    pub(super) fn used_memory(&self) -> u64 {
        self.components.logs.ingest.budget().used_bytes()
    }

    /// Sends as `caller` instead of the local caller.
    pub(super) async fn otlp_as(&self, caller: Option<Caller>, mut request: Request<Full<Bytes>>) -> TestResponse {
        if let Some(caller) = caller {
            request.extensions_mut().insert(caller);
        }
        read(self.components.otlp.handle(request).await).await
    }

    /// Queries as `caller` instead of the local caller.
    pub(super) async fn get_as(&self, caller: Caller, path_and_query: &str) -> (StatusCode, serde_json::Value) {
        let mut request = Request::get(path_and_query).body(Full::new(Bytes::new())).unwrap();
        request.extensions_mut().insert(caller);
        let response = read(self.components.api.handle(request).await).await;
        let json = serde_json::from_slice(&response.body).unwrap_or(serde_json::Value::Null);
        (response.status, json)
    }

    pub(super) async fn otlp(&self, request: Request<Full<Bytes>>) -> TestResponse {
        self.otlp_as(Some(caller()), request).await
    }

    /// POSTs to `/v1/logs` with these headers.
    pub(super) async fn post(&self, headers: &[(&str, &str)], body: impl Into<Bytes>) -> TestResponse {
        self.otlp(post("/v1/logs", headers, body)).await
    }

    /// Calls Export with one message, compressed when `encoding` names something.
    pub(super) async fn export(&self, message: &[u8], encoding: Option<&str>) -> TestResponse {
        let mut headers = vec![("content-type", "application/grpc"), ("te", "trailers")];
        headers.extend(encoding.map(|name| ("grpc-encoding", name)));
        self.otlp(post(EXPORT, &headers, grpc_frame(message, encoding.is_some()))).await
    }

    pub(super) async fn get(&self, path_and_query: &str) -> (StatusCode, serde_json::Value) {
        self.get_as(caller(), path_and_query).await
    }

    /// POSTs to the API.
    pub(super) async fn post_as(
        &self,
        caller: Caller,
        path: &str,
        content_type: &str,
        body: String,
    ) -> (StatusCode, serde_json::Value) {
        let mut request = post(path, &[("content-type", content_type)], body);
        request.extensions_mut().insert(caller);
        let response = read(self.components.api.handle(request).await).await;
        (response.status, response.json())
    }

    /// Sends a DELETE to the API.
    pub(super) async fn delete(&self, path_and_query: &str) -> (u16, serde_json::Value) {
        let mut request = Request::delete(path_and_query).body(Full::new(Bytes::new())).unwrap();
        request.extensions_mut().insert(caller());
        let response = read(self.components.api.handle(request).await).await;
        (response.status.as_u16(), response.json())
    }

    /// Refuses a request to the ports for telemetry, as the front of the server does.
    pub(super) fn refuse(&self, refusal: &service::Refusal, request: &http::request::Parts) {
        self.components.otlp.refuse(refusal, request);
    }

    /// Refuses a request to the port of the API, as the front of the server does.
    pub(super) fn refuse_on_web(&self, refusal: &service::Refusal, request: &http::request::Parts) {
        crate::access::refuse_and_note(&self.components.otlp, refusal, request);
    }

    pub(super) fn store(&self) -> &record_store::RecordStore {
        &self.components.logs.store
    }

    /// An API response whose body has not been read yet.
    pub(super) async fn get_unread(&self, path_and_query: &str) -> Response<ResponseBody> {
        self.get_unread_as(caller(), path_and_query).await
    }

    pub(super) async fn get_unread_as(&self, caller: Caller, path_and_query: &str) -> Response<ResponseBody> {
        let mut request = Request::get(path_and_query).body(Full::new(Bytes::new())).unwrap();
        request.extensions_mut().insert(caller);
        self.components.api.handle(request).await
    }

    pub(super) async fn get_text(&self, path_and_query: &str) -> String {
        let mut request = Request::get(path_and_query).body(Full::new(Bytes::new())).unwrap();
        request.extensions_mut().insert(caller());
        let response = read(self.components.api.handle(request).await).await;
        String::from_utf8(response.body.to_vec()).unwrap()
    }

    /// Saves the newest metrics, after which their log is trimmed.
    pub(super) fn save_metrics(&self) {
        self.maintenance.lock().unwrap().seal_unlogged();
        let MetricComponents { fleet, history, .. } = &self.components.metrics;
        assert_eq!(fleet.next(), history.sealed(), "the disk of a test takes parts");
    }

    /// What stores the process's own metrics, which are those of `registry`.
    pub(super) fn own_metrics(&self, registry: Registry) -> OwnMetrics {
        let MetricComponents { fleet, history, ingest, .. } = self.components.metrics.clone();
        let clock = Arc::new(SystemClock::new());
        let instance = "here".to_owned();
        OwnMetrics { registry, fleet, history, ingest, rules: self.components.book.clone(), clock, instance }
    }

    /// Has the process see to it that its own metrics can be saved, and waits until they can.
    pub(super) fn move_log_of_metrics(&self) {
        let self_metrics = self.own_metrics(Registry::new());
        self_metrics.move_log();
        eventually("the log of metrics has moved", || self_metrics.fleet.next() > self_metrics.history.sealed());
    }

    /// Moves all records into parts.
    pub(super) fn seal_head(&self) {
        self.freeze();
        self.seal();
    }

    /// Waits until the spans that were acknowledged are searchable.
    pub(super) async fn wait_for_spans(&self) {
        eventually_async("no span is in flight", async || {
            self.components.spans.ingest.ledger().view().values().all(|account| account.in_flight == 0)
                && self.get("/api/v1/spans/search?limit=1").await.1["cut_short"].is_null()
        })
        .await;
    }

    /// Moves all spans into parts.
    pub(super) fn seal_spans(&self) {
        assert!(self.components.spans.store.freeze());
        assert!(self.components.spans.store.seal().unwrap().is_some());
    }

    /// Ends the responses that go on for as long as their readers like, as the first step of a stop does.
    pub(super) fn end_streams(&self) {
        self.components.api.end_streams();
    }

    /// Asks with a JSON body.
    pub(super) async fn ask_by_post(&self, path: &str, body: &serde_json::Value) -> (StatusCode, serde_json::Value) {
        let request = Request::post(path).header("content-type", JSON);
        let mut request = request.body(Full::new(Bytes::from(body.to_string()))).unwrap();
        request.extensions_mut().insert(caller());
        let response = read(self.components.api.handle(request).await).await;
        (response.status, response.json())
    }

    /// The first pieces of a response that does not end.
    pub(super) async fn first_frames(&self, path_and_query: &str, count: usize) -> String {
        let mut body = self.get_unread(path_and_query).await.into_body();
        let mut text = String::new();
        for _ in 0..count {
            let bytes = body.frame().await.unwrap().unwrap().into_data().unwrap();
            text.push_str(std::str::from_utf8(&bytes).unwrap());
        }
        text
    }

    /// Asks with a header.
    pub(super) async fn get_with(&self, path_and_query: &str, name: &str, value: &str) -> Response<ResponseBody> {
        let mut request = Request::get(path_and_query).header(name, value).body(Full::new(Bytes::new())).unwrap();
        request.extensions_mut().insert(caller());
        self.components.api.handle(request).await
    }

    /// Searches with a JSON body.
    pub(super) async fn search_by_post(&self, search: &serde_json::Value) -> (StatusCode, serde_json::Value) {
        let request = Request::post("/api/v1/logs/search").header("content-type", JSON);
        let mut request = request.body(Full::new(Bytes::from(search.to_string()))).unwrap();
        request.extensions_mut().insert(caller());
        let response = read(self.components.api.handle(request).await).await;
        (response.status, response.json())
    }

    /// Bodies of the records that a query finds among all, once everything acknowledged is searchable.
    pub(super) async fn found(&self, query: &str) -> Vec<String> {
        self.wait_until_stored().await;
        let (status, response) = self.get(&format!("/api/v1/logs/search?start=0&q={}", encoded(query))).await;
        assert_eq!(status, 200, "{response}");
        assert_eq!(response["cut_short"], serde_json::Value::Null);
        let records = response["records"].as_array().unwrap();
        records.iter().map(|record| record["body"].as_str().unwrap_or_default().to_owned()).collect()
    }

    pub(super) async fn record(&self, query: &str) -> serde_json::Value {
        self.wait_until_stored().await;
        let (_, mut response) = self.get(&format!("/api/v1/logs/search?start=0&q={}", encoded(query))).await;
        assert_eq!(response["records"].as_array().map(Vec::len), Some(1), "{response}");
        response["records"][0].take()
    }

    /// The account of the default tenant; checks the equation of every account.
    pub(super) async fn account(&self) -> serde_json::Value {
        let (status, mut page) = self.get("/api/v1/ingest").await;
        assert_eq!(status, 200);
        let sum = |value: &serde_json::Value| -> u64 {
            value.as_object().map_or(0, |map| map.values().filter_map(serde_json::Value::as_u64).sum())
        };
        let mut own_account = serde_json::Value::Null;
        for account in page["accounts"].as_array_mut().unwrap() {
            let count = |name: &str| account[name].as_u64().unwrap();
            let placed = count("stored") + sum(&account["rejected"]) + sum(&account["dropped"]) + count("in_flight");
            assert_eq!(count("received"), placed, "{account}");
            assert_eq!(account["is_balanced"], true);
            if account["tenant"] == "default" {
                own_account = account.take();
            }
        }
        own_account
    }

    /// Waits for the records of all tenants.
    pub(super) async fn wait_until_stored(&self) {
        eventually_async("no record is in flight", async || {
            let view = self.components.logs.ingest.ledger().view();
            let (_, response) = self.get("/api/v1/logs/search?limit=1").await;
            let is_stored = view.values().all(|account| account.in_flight + account.maybe_duplicate == 0);
            if is_stored && response["cut_short"].is_null() { Ok(()) } else { Err(view) }
        })
        .await;
    }
}

/// Every test ends with an orderly stop and a look at the ledger.
impl Drop for Harness {
    fn drop(&mut self) {
        self.components.log.close();
        self.components.log.close_queue();
        self.start_of_replay = None;
        for thread in self.threads.drain(..) {
            let ended = thread.join();
            assert!(ended.is_ok() || std::thread::panicking(), "a thread of the collector panicked");
        }
        if !std::thread::panicking() {
            let view = self.components.logs.ingest.ledger().view();
            assert!(view.values().all(pipeline::AccountView::is_balanced), "{view:?}");
        }
    }
}

/// Who calls where no credentials are configured.
pub(super) fn caller() -> Caller {
    Caller::local(SocketAddr::from(([127, 0, 0, 1], 9)))
}

/// A caller whose token can be taken away.
pub(super) struct TokenHolder {
    pub(super) caller: Caller,
    file: Arc<TokenFile>,
    _dir: tempfile::TempDir,
}

impl TokenHolder {
    /// Of the local caller's tenant.
    pub(super) fn new(scopes: &[Scope]) -> TokenHolder {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("tokens.yaml");
        let tenants = vec![caller().tenant.to_string()];
        let made = new_token(&TokenRequest { name: "kim".to_owned(), scopes: scopes.to_vec(), tenants });
        std::fs::write(&path, format!("tokens:\n{}", made.entry)).unwrap();
        let file = Arc::new(TokenFile::open(&path).unwrap());
        let auth = Auth::new(Some(file.clone()), Vec::new());
        let mut headers = http::HeaderMap::new();
        headers.insert("authorization", format!("Bearer {}", made.token.expose()).parse().unwrap());
        let connection = ConnectionInfo { peer: caller().peer, is_tls: false, client_certificate: None };
        let caller = auth.authenticate(&headers, &connection).unwrap();
        TokenHolder { caller, file, _dir: dir }
    }

    pub(super) fn revoke(&self) {
        std::fs::write(self.file.path(), "tokens: []\n").unwrap();
        assert!(self.file.reload_if_changed(service::reload::Settling::NONE).unwrap());
    }
}

pub(super) fn post(path: &str, headers: &[(&str, &str)], body: impl Into<Bytes>) -> Request<Full<Bytes>> {
    let mut request = Request::post(path);
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    request.body(Full::new(body.into())).unwrap()
}

pub(super) async fn read<B>(response: Response<B>) -> TestResponse
where
    B: http_body::Body<Data = Bytes>,
    B::Error: std::fmt::Debug,
{
    let (parts, body) = response.into_parts();
    let collected = body.collect().await.unwrap();
    let trailers = collected.trailers().cloned().unwrap_or_default();
    TestResponse { status: parts.status, headers: parts.headers, body: collected.to_bytes(), trailers }
}

impl TestResponse {
    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }

    /// gRPC's status, from the trailers or from a reply that has nothing else.
    pub(super) fn grpc_status(&self) -> &str {
        let value = self.trailers.get("grpc-status").or_else(|| self.headers.get("grpc-status"));
        value.map_or("none", |value| value.to_str().unwrap())
    }

    pub(super) fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    pub(super) fn protobuf(&self) -> ExportLogsServiceResponse {
        ExportLogsServiceResponse::decode(self.body.clone()).unwrap()
    }
}

pub(crate) fn grpc_frame(message: &[u8], is_compressed: bool) -> Bytes {
    let mut frame = BytesMut::new();
    frame.put_u8(u8::from(is_compressed));
    frame.put_u32(u32::try_from(message.len()).unwrap());
    frame.put_slice(message);
    frame.freeze()
}

pub(super) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

pub(super) fn text(value: &str) -> Option<AnyValue> {
    Some(AnyValue { value: Some(Value::StringValue(value.to_owned())) })
}

pub(super) fn attribute(key: &str, value: Option<AnyValue>) -> KeyValue {
    KeyValue { key: key.to_owned(), value, ..KeyValue::default() }
}

/// A record with this body and everything else absent.
pub(crate) fn record(body: &str) -> LogRecord {
    LogRecord { body: text(body), ..LogRecord::default() }
}

/// A request of one resource and scope.
pub(crate) fn request(records: Vec<LogRecord>) -> ExportLogsServiceRequest {
    let resource = Resource { attributes: vec![attribute("service.name", text("shop"))], ..Resource::default() };
    let scope_logs = vec![ScopeLogs { log_records: records, ..ScopeLogs::default() }];
    ExportLogsServiceRequest {
        resource_logs: vec![ResourceLogs { resource: Some(resource), scope_logs, ..ResourceLogs::default() }],
    }
}

pub(crate) fn encoded_request(records: Vec<LogRecord>) -> Vec<u8> {
    request(records).encode_to_vec()
}

/// Percent-encodes everything that has a meaning in a query.
pub(super) fn encoded(text: &str) -> String {
    text.bytes()
        .map(|byte| if byte.is_ascii_alphanumeric() { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

/// Unused by the handlers here; names the body that the server hands them.
#[expect(dead_code, reason = "keeps the harness honest about the type that production uses")]
fn accepts_the_body_of_the_kit(receiver: &receivers::Receiver, request: Request<Body>) -> impl Future {
    receiver.handle(request)
}
