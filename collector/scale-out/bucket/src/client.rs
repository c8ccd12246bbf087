//! The requests to a bucket, with their retries.
//!
//! Always true:
//! - a request runs on the client's own runtime, and is cancelled when its future is dropped;
//! - a write that failed may have happened, or may happen later. The caller repeats it with the same bytes.
//!
//! Start at [`Bucket::create`].

use crate::credentials::{self, Profile};
use crate::crypto::Ring;
use crate::error::BucketError;
use crate::key::Key;
use crate::limits::{
    ATTEMPTS_MAX, DELETES_AT_ONCE, LIST_NAMES_MAX, LIST_PAGES_MAX, OBJECT_BYTES_MAX, RETRY_PAUSE, RETRY_WITHIN,
    UPLOADS_AT_ONCE,
};
use crate::settings::{BucketSettings, BucketUrl, Variables};
use crate::transport::{Connector, ResponseBytesMax};
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::{GetOptions, ObjectStore, ObjectStoreExt, PutMode, RetryConfig};
use service::Backoff;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Instant;
use tokio::runtime::{Handle, Runtime};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// A bucket, or the part of it below a prefix. Clones share the connections.
#[derive(Debug, Clone)]
pub struct Bucket {
    pub(crate) client: Arc<Client>,
    runtime: Arc<OwnRuntime>,
}

/// The outcome of [`Bucket::create`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use]
pub enum CreateOutcome {
    /// The object has the bytes that were given.
    Yes,
    /// The object has these other bytes.
    Taken(Bytes),
}

/// An object in a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectInfo {
    /// Its path below the folder that was listed.
    pub name: String,
    /// Its length.
    pub bytes: u64,
}

/// A kind of request, as stores bill them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// Reads an object or a range of it.
    Read,
    /// Writes an object or a piece of it.
    Write,
    /// Reads a page of a list.
    List,
    /// Deletes an object.
    Delete,
}

/// The counters of one kind of request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BucketStats {
    /// Requests, with each retry.
    pub requests: u64,
    /// Those that failed. A missing object and a taken name are not failures.
    pub failures: u64,
    /// Bytes of objects that were read or written.
    pub bytes: u64,
}

pub(crate) struct Client {
    pub(crate) store: AmazonS3,
    pub(crate) url: BucketUrl,
    pub(crate) uploads: Semaphore,
    /// Set when a probe found that the store ignores conditions.
    pub(crate) is_unsafe: AtomicBool,
    is_unreachable: AtomicBool,
    responses: AtomicU64,
    /// Requests, failures and bytes of each operation.
    counters: [[AtomicU64; 3]; 4],
}

#[derive(Debug)]
struct OwnRuntime {
    handle: Handle,
    runtime: Option<Runtime>,
}

/// The attempts of one request.
struct Attempts {
    begun: Instant,
    count: u32,
    backoff: Backoff,
}

impl Operation {
    /// All operations.
    pub const ALL: [Operation; 4] = [Operation::Read, Operation::Write, Operation::List, Operation::Delete];

    /// The verb in messages and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Operation::Read => "read",
            Operation::Write => "write",
            Operation::List => "list",
            Operation::Delete => "delete",
        }
    }
}

impl Bucket {
    /// Prepares a client, without a request. `variables` is the environment of the process.
    ///
    /// # Errors
    /// When a setting, the credentials or the authorities cannot be used.
    pub fn open(settings: &BucketSettings, variables: Variables<'_>) -> Result<Bucket, BucketError> {
        let client = Client {
            store: open_store(settings, variables)?,
            url: settings.url.clone(),
            uploads: Semaphore::new(UPLOADS_AT_ONCE),
            is_unsafe: AtomicBool::new(false),
            is_unreachable: AtomicBool::new(false),
            responses: AtomicU64::new(0),
            counters: Default::default(),
        };
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(1).thread_name("bucket").enable_all().build();
        let runtime = runtime.map_err(BucketError::Thread)?;
        let runtime = OwnRuntime { handle: runtime.handle().clone(), runtime: Some(runtime) };
        Ok(Bucket { client: Arc::new(client), runtime: Arc::new(runtime) })
    }

    /// The bucket and the prefix.
    pub fn url(&self) -> &BucketUrl {
        &self.client.url
    }

    /// Creates an object unless it exists. An object that has these very bytes counts as created, so they must hold
    /// something that only this writer knows.
    ///
    /// # Errors
    /// The object may have been created all the same. A repeated call with the same bytes finds out.
    pub async fn create(&self, key: &Key, bytes: Bytes) -> Result<CreateOutcome, BucketError> {
        if self.client.is_unsafe.load(Relaxed) {
            return Err(BucketError::IgnoresConditions { url: self.url().to_string() });
        }
        self.run(key, |client, key| async move { client.create(&key, bytes).await }).await
    }

    /// Writes an object. Its key must always stand for the same bytes, since a request may arrive late or twice.
    pub async fn put(&self, key: &Key, bytes: Bytes) -> Result<(), BucketError> {
        self.run(key, |client, key| async move { client.put(&key, bytes).await }).await
    }

    /// Reads an object of at most `bytes_max`; `None` when it does not exist.
    pub async fn get(&self, key: &Key, bytes_max: u64) -> Result<Option<Bytes>, BucketError> {
        self.run(key, move |client, key| async move { client.get(&key, None, bytes_max).await }).await
    }

    /// Reads exactly this range of an object.
    ///
    /// # Errors
    /// [`BucketError::Missing`] when the object does not exist or ends earlier.
    pub async fn get_range(&self, key: &Key, range: Range<u64>) -> Result<Bytes, BucketError> {
        self.run(key, |client, key| async move { client.get_range(&key, range).await }).await
    }

    /// The objects below a folder at any depth, sorted by name. The newest may be missing.
    pub async fn list(&self, folder: &Key) -> Result<Vec<ObjectInfo>, BucketError> {
        let found = self.run(folder, |client, key| async move { client.list(&key, ListKind::Objects).await }).await?;
        Ok(found.into_iter().map(|(name, bytes)| ObjectInfo { name, bytes }).collect())
    }

    /// The names of the folders directly below a folder, sorted. The newest may be missing.
    pub async fn folders(&self, folder: &Key) -> Result<Vec<String>, BucketError> {
        let found = self.run(folder, |client, key| async move { client.list(&key, ListKind::Folders).await }).await?;
        Ok(found.into_keys().collect())
    }

    /// Deletes objects, in any order. Missing ones are fine.
    pub async fn delete(&self, keys: &[Key]) -> Result<(), BucketError> {
        let client = self.client.clone();
        let keys = keys.to_vec();
        // One request each: not every store deletes many at once, and deletes cost nothing.
        let deletes = stream::iter(keys).map(move |key| {
            let client = client.clone();
            async move { client.delete(&key).await }
        });
        self.on_own_thread(Box::pin(deletes.buffer_unordered(DELETES_AT_ONCE).try_collect::<()>())).await
    }

    /// Blocks this thread until a future is done. The future may use timers.
    pub fn wait<T>(&self, future: impl Future<Output = T>) -> T {
        struct Unpark(std::thread::Thread);
        impl Wake for Unpark {
            fn wake(self: Arc<Self>) {
                self.0.unpark();
            }
        }
        let _entered = self.runtime.handle.enter();
        let waker = Waker::from(Arc::new(Unpark(std::thread::current())));
        let mut future = std::pin::pin!(tokio::task::unconstrained(future));
        loop {
            match future.as_mut().poll(&mut Context::from_waker(&waker)) {
                Poll::Ready(value) => return value,
                Poll::Pending => std::thread::park(),
            }
        }
    }

    /// Tells whether the last request failed for a reason that may pass, with no response to another one meanwhile.
    pub fn is_unreachable(&self) -> bool {
        self.client.is_unreachable()
    }

    /// The counters of an operation since the start.
    pub fn stats(&self, operation: Operation) -> BucketStats {
        let [requests, failures, bytes] = self.client.counters[operation as usize].each_ref().map(|n| n.load(Relaxed));
        BucketStats { requests, failures, bytes }
    }

    pub(crate) fn handle(&self) -> &Handle {
        &self.runtime.handle
    }

    pub(crate) async fn run<T: Send + 'static, F: Future<Output = T> + Send + 'static>(
        &self,
        key: &Key,
        work: impl FnOnce(Arc<Client>, Key) -> F,
    ) -> T {
        self.on_own_thread(Box::pin(work(self.client.clone(), key.clone()))).await
    }

    async fn on_own_thread<T: Send + 'static>(&self, work: futures_util::future::BoxFuture<'static, T>) -> T {
        // A set cancels its task when it is dropped.
        let mut task = JoinSet::new();
        task.spawn_on(work, self.handle());
        let joined = task.join_next().await.expect("the set has a task");
        joined.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }
}

impl Drop for OwnRuntime {
    fn drop(&mut self) {
        // The last clone may be dropped by a task, which must not block.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn open_store(settings: &BucketSettings, variables: Variables<'_>) -> Result<AmazonS3, BucketError> {
    let variable = |name: &str| variables(name).map(|value| value.trim().to_owned()).filter(|value| !value.is_empty());
    let profile = Profile::find(&variable)?;
    let first = |set: &Option<String>, names: [&str; 2], in_profile| {
        set.clone().or_else(|| names.into_iter().find_map(variable)).or_else(|| profile.get(in_profile))
    };
    let region = first(&settings.region, ["AWS_REGION", "AWS_DEFAULT_REGION"], "region");
    let region = region.unwrap_or_else(|| "us-east-1".to_owned());
    if !Key::is_piece(&region) {
        return Err(BucketError::Settings(format!("{region:?} is not a region: expected a name such as eu-central-1")));
    }
    let endpoint = first(&settings.endpoint, ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"], "endpoint_url");
    endpoint.as_deref().map_or(Ok(()), check_endpoint)?;
    let builder = AmazonS3Builder::new()
        .with_bucket_name(&settings.url.bucket)
        .with_region(region)
        .with_crypto_provider(Arc::new(Ring))
        .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() });
    let credentials = credentials::find(&variable, &profile, builder.clone())?;
    let is_plain = endpoint.as_ref().is_some_and(|endpoint| endpoint.starts_with("http://"));
    let ca_file = settings.ca_file.clone().or_else(|| variable("AWS_CA_BUNDLE").map(PathBuf::from));
    let builder = match endpoint {
        Some(endpoint) => builder.with_endpoint(endpoint),
        // AWS' certificates do not cover the host name of a bucket with a dot.
        None => builder.with_virtual_hosted_style_request(!settings.url.bucket.contains('.')),
    };
    let builder = builder.with_credentials(credentials).with_allow_http(is_plain).with_disable_bulk_delete(true);
    let built = builder.with_http_connector(Connector { needs_tls: !is_plain, ca_file }).build();
    built.map_err(|error| {
        let cause = std::error::Error::source(&error).map_or_else(|| error.to_string(), ToString::to_string);
        BucketError::Settings(format!("cannot use the bucket {}: {cause}", settings.url))
    })
}

fn check_endpoint(endpoint: &str) -> Result<(), BucketError> {
    let is_valid = endpoint.parse::<http::Uri>().is_ok_and(|uri| {
        let Some(host) = uri.host() else { return false };
        let origin = uri.port_u16().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"));
        let is_plain_origin =
            uri.authority().is_some_and(|all| all.as_str() == origin) && !endpoint.contains(['?', '#']);
        matches!(uri.scheme_str(), Some("http" | "https")) && is_plain_origin && !host.is_empty()
    });
    let shown = service::secret::shown(endpoint);
    let message = format!("{shown:?} is not a valid endpoint: expected http://HOST:PORT or https://HOST");
    if is_valid { Ok(()) } else { Err(BucketError::Settings(message)) }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ListKind {
    Objects,
    Folders,
}

impl Client {
    pub(crate) fn path(&self, key: &Key) -> Path {
        Path::from(self.url.path(key))
    }

    pub(crate) fn is_unreachable(&self) -> bool {
        self.is_unreachable.load(Relaxed)
    }

    pub(crate) fn url(&self, key: &Key) -> String {
        format!("{}/{key}", self.url)
    }

    pub(crate) async fn create(&self, key: &Key, bytes: Bytes) -> Result<CreateOutcome, BucketError> {
        let path = self.path(key);
        let mut attempts = Attempts::new();
        loop {
            let request = self.store.put_opts(&path, bytes.clone().into(), PutMode::Create.into());
            let Err(error) = self.once(Operation::Write, key, request).await else {
                self.count_bytes(Operation::Write, bytes.len());
                return Ok(CreateOutcome::Yes);
            };
            let is_taken = matches!(error.status(), Some(304 | 412));
            if !is_taken && !error.class().is_retryable() {
                return Err(error);
            }
            // The name may be taken by this very request, whose response was lost. A 409 says nothing about it.
            match self.get(key, None, OBJECT_BYTES_MAX).await {
                Ok(Some(found)) => {
                    return Ok(if found == bytes { CreateOutcome::Yes } else { CreateOutcome::Taken(found) });
                }
                Ok(None) if attempts.pause().await => {}
                Ok(None) if is_taken => {
                    let reason = "the store reports that the object exists, but does not return it".to_owned();
                    return Err(BucketError::Unreachable { action: "create", url: self.url(key), reason });
                }
                Err(unread) if is_taken => return Err(unread),
                Ok(None) | Err(_) => return Err(error),
            }
        }
    }

    pub(crate) async fn put(&self, key: &Key, bytes: Bytes) -> Result<(), BucketError> {
        let path = self.path(key);
        self.retried(Operation::Write, key, || self.store.put(&path, bytes.clone().into())).await?;
        self.count_bytes(Operation::Write, bytes.len());
        Ok(())
    }

    pub(crate) async fn get(
        &self,
        key: &Key,
        range: Option<Range<u64>>,
        bytes_max: u64,
    ) -> Result<Option<Bytes>, BucketError> {
        let mut options = GetOptions { range: range.map(Into::into), ..GetOptions::default() };
        options.extensions.insert(ResponseBytesMax(bytes_max.min(OBJECT_BYTES_MAX)));
        let path = self.path(key);
        let read = || async { self.store.get_opts(&path, options.clone()).await?.bytes().await };
        match self.retried(Operation::Read, key, read).await {
            Ok(bytes) => {
                self.count_bytes(Operation::Read, bytes.len());
                Ok(Some(bytes))
            }
            Err(error) if error.is_absent() || error.status() == Some(416) => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(crate) async fn get_range(&self, key: &Key, range: Range<u64>) -> Result<Bytes, BucketError> {
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        let length = range.end - range.start;
        let found = self.get(key, Some(range), length).await?;
        found.filter(|bytes| bytes.len() as u64 == length).ok_or_else(|| BucketError::Missing { url: self.url(key) })
    }

    /// Stores list in different orders, so only the store's own token continues a list, and the names are sorted here.
    pub(crate) async fn list(&self, folder: &Key, listed: ListKind) -> Result<BTreeMap<String, u64>, BucketError> {
        let prefix = format!("{}/", self.url.path(folder));
        let delimiter = (listed == ListKind::Folders).then_some("/".into());
        let mut options = PaginatedListOptions { delimiter, ..PaginatedListOptions::default() };
        let mut found = BTreeMap::new();
        for _ in 0..LIST_PAGES_MAX {
            let page = self
                .retried(Operation::List, folder, || self.store.list_paginated(Some(prefix.as_str()), options.clone()))
                .await?;
            let entries: Vec<(Path, u64)> = match listed {
                ListKind::Objects => {
                    page.result.objects.into_iter().map(|found| (found.location, found.size)).collect()
                }
                ListKind::Folders => page.result.common_prefixes.into_iter().map(|path| (path, 0)).collect(),
            };
            for (path, bytes) in entries {
                found.extend(path.as_ref().strip_prefix(&prefix).map(|name| (name.to_owned(), bytes)));
            }
            options.page_token = page.page_token.filter(|token| !token.is_empty());
            if found.len() > LIST_NAMES_MAX {
                break;
            } else if options.page_token.is_none() {
                return Ok(found);
            }
        }
        Err(BucketError::TooLarge { url: self.url(folder), limit: LIST_NAMES_MAX as u64, unit: "names" })
    }

    pub(crate) async fn delete(&self, key: &Key) -> Result<(), BucketError> {
        let path = self.path(key);
        match self.retried(Operation::Delete, key, || self.store.delete(&path)).await {
            Err(error) if error.is_absent() => Ok(()),
            other => other,
        }
    }

    /// Repeats a request that does no harm when it arrives twice.
    pub(crate) async fn retried<T, F: Future<Output = object_store::Result<T>>>(
        &self,
        operation: Operation,
        key: &Key,
        request: impl Fn() -> F,
    ) -> Result<T, BucketError> {
        let mut attempts = Attempts::new();
        let responses = self.responses.load(Relaxed);
        loop {
            let error = match self.once(operation, key, request()).await {
                Err(error) if error.class().is_retryable() => error,
                done => return done,
            };
            // A single quick failure is no reason to fail readers.
            let is_lasting = attempts.count >= 2 || attempts.begun.elapsed() > RETRY_WITHIN / 4;
            if is_lasting && self.responses.load(Relaxed) == responses {
                self.is_unreachable.store(true, Relaxed);
            }
            if !attempts.pause().await {
                return Err(error);
            }
        }
    }

    async fn once<T>(
        &self,
        operation: Operation,
        key: &Key,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, BucketError> {
        let [requests, failures, _] = &self.counters[operation as usize];
        requests.fetch_add(1, Relaxed);
        let outcome = request.await.map_err(|error| BucketError::new(operation.name(), self.url(key), &error));
        match &outcome {
            Err(error) if !error.is_absent() && !matches!(error.status(), Some(304 | 412)) => {
                failures.fetch_add(1, Relaxed);
            }
            _ => {
                self.responses.fetch_add(1, Relaxed);
                self.is_unreachable.store(false, Relaxed);
            }
        }
        outcome
    }

    pub(crate) fn count_bytes(&self, operation: Operation, bytes: usize) {
        self.counters[operation as usize][2].fetch_add(bytes as u64, Relaxed);
    }
}

impl std::fmt::Debug for Client {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Client").field("url", &self.url).finish_non_exhaustive()
    }
}

impl Attempts {
    fn new() -> Attempts {
        let backoff = Backoff::new(RETRY_PAUSE, RETRY_WITHIN).with_first_pause_jittered();
        Attempts { begun: Instant::now(), count: 0, backoff }
    }

    /// Waits before the next attempt; false when there is none.
    async fn pause(&mut self) -> bool {
        self.count += 1;
        if self.count >= ATTEMPTS_MAX || self.begun.elapsed() >= RETRY_WITHIN {
            return false;
        }
        tokio::time::sleep(self.backoff.next_pause()).await;
        true
    }
}
