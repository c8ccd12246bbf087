//! Keeps views, dashboards, silences, saved rules and incidents in ClickHouse or in the bucket. With ClickHouse, leases decide which collector
//! evaluates rules and watches findings.
//!
//! A data directory joins each document once: it adds its own entries, together with a random token that it keeps. From then
//! on the document counts, and the local file is its copy. A start without either storage forgets the token, so what is saved
//! meanwhile is carried over again.

use crate::components::{Components, Workers};
use alerts::{Leadership, LeadershipResources, Lease, LeaseDocument, LeaseRenewer, RuleSource};
use basics::{ByteReader, ErrorClass, StateFormat, StateLayout, Timestamp, error_chain, ignore_error};
use bucket::Bucket;
use bytes::Bytes;
use clickhouse_store::ClickHouseError;
use clickhouse_writer::Presence;
use model::CollectorId;
use parking_lot::Mutex;
use replication::shared::SharedError;
use service::tenant_file::{AlterEntries, SharedEntries, TenantEntries};
use service::{ApiError, BoxError, ProcessContext, Shutdown};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;

const TOKEN_FILE: &str = "bucket-token";
const TOKEN_FORMAT: StateFormat =
    StateFormat { magic: *b"OTRBUCTK", version: 1, bytes_max: 8, layout: StateLayout::Single };
/// The newest tokens that a document keeps. A data directory whose token was dropped adds its copy once more.
const TOKENS_MAX: usize = 1024;
/// How often the documents in ClickHouse are checked for new versions. A collector reads its bucket until that succeeds once.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time for a change, with the attempts that other collectors' changes cost.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(20);

/// Where the documents are.
#[derive(Clone)]
pub(crate) enum Storage {
    Bucket(Bucket),
    ClickHouse(Box<Presence>, Handle),
}

/// The bodies of the two threads that keep documents and leases up to date.
pub(crate) struct SharingWorkers {
    pub(crate) entries: EntryFollower,
    pub(crate) leases: Option<LeaseRenewers>,
}

pub(crate) struct EntryFollower(Storage, Vec<(Arc<SharedFile>, Arc<dyn TenantEntries>)>);

pub(crate) struct LeaseRenewers(Handle, [LeaseRenewer<InClickHouse>; 3]);

struct SharedFile {
    storage: Storage,
    token: u64,
    /// The document, and the version that the local entries follow. Held during requests, so versions are followed in order.
    document: Mutex<(Document, u64)>,
}

enum Document {
    Bucket(Box<replication::shared::Document>),
    ClickHouse(Box<clickhouse_store::Document>),
}

/// How recent the read of a document must be.
#[derive(Clone, Copy)]
enum Freshness {
    /// For a change, which must build on those of other collectors.
    Newest,
    /// It may lack the last few seconds, and then usually costs no request.
    Recent,
}

struct InClickHouse {
    document: clickhouse_store::Document,
    presence: Presence,
}

#[derive(Debug, thiserror::Error)]
enum ShareError {
    #[error(transparent)]
    Bucket(#[from] SharedError),
    #[error(transparent)]
    ClickHouse(#[from] ClickHouseError),
    #[error("its entries are malformed")]
    Malformed,
}

/// Makes the rules and the saved entries of `components` depend on a storage, if there is one.
pub(crate) fn connect(
    storage: Option<Storage>,
    components: &Components,
    workers: &mut Workers,
    context: &ProcessContext,
) {
    let ProcessContext { disk, data_dir, clock, .. } = context;
    let Some(storage) = storage else {
        ignore_error(disk.remove_file(&data_dir.join(TOKEN_FILE)), "usually there is none");
        return;
    };
    let token = token(context);
    let others = [components.views.entries(), components.dashboards.entries(), components.ingestion_rules.entries()];
    let files = components.book.entries().into_iter().chain(others).map(|local| {
        let document = match &storage {
            Storage::Bucket(bucket) => {
                Document::Bucket(replication::shared::Document::new(bucket.clone(), local.name(), clock.clone()).into())
            }
            Storage::ClickHouse(presence, _) => Document::ClickHouse(presence.documents.named(local.name()).into()),
        };
        let shared = Arc::new(SharedFile { storage: storage.clone(), token, document: Mutex::new((document, 0)) });
        local.share(shared.clone());
        (shared, local)
    });
    let entries = EntryFollower(storage.clone(), files.collect());
    let leases = match storage {
        Storage::Bucket(_) => None,
        Storage::ClickHouse(presence, runtime) => {
            Some(LeaseRenewers(runtime, lease_duties(&presence, components, workers, context)))
        }
    };
    workers.sharing = Some(SharingWorkers { entries, leases });
}

fn lease_duties(
    presence: &Presence,
    components: &Components,
    workers: &mut Workers,
    context: &ProcessContext,
) -> [LeaseRenewer<InClickHouse>; 3] {
    let refreshing = presence.clone();
    let runtime = Handle::current();
    let resources = Arc::new(LeadershipResources {
        refresh: Box::new(move || runtime.block_on(refreshing.refresh_if_old())),
        book: components.book.clone(),
        missing: components.missing.clone(),
        clock: context.clock.clone(),
        rank: u8::from(components.alert_receivers.counts().next().is_some()),
    });
    let [files, saved, watcher] = ["alerts", "saved-rule-alerts", "findings"].map(|name| {
        let document = InClickHouse { document: presence.documents.named(name), presence: presence.clone() };
        Lease::new(document, components.logs.store.collector(), context.clock.clone())
    });
    workers.rules.files.leadership = Leadership::leased(files.0, RuleSource::Files, resources.clone());
    workers.rules.saved.leadership = Leadership::leased(saved.0, RuleSource::Saved, resources);
    workers.rules.watcher.share(watcher.0);
    [files.1, saved.1, watcher.1]
}

impl Storage {
    /// Runs requests to the storage on the calling thread.
    fn wait<T>(&self, work: impl Future<Output = T>) -> T {
        match self {
            Storage::Bucket(bucket) => bucket.wait(work),
            Storage::ClickHouse(_, runtime) => tokio::task::block_in_place(|| runtime.block_on(work)),
        }
    }
}

impl Document {
    fn newest(&self) -> (u64, Option<&Bytes>) {
        match self {
            Document::Bucket(document) => (document.number(), document.content()),
            Document::ClickHouse(document) => (document.number(), document.content()),
        }
    }

    async fn refresh(&mut self, freshness: Freshness) -> Result<(), ShareError> {
        match (self, freshness) {
            (Document::Bucket(document), _) => Ok(document.refresh().await?),
            (Document::ClickHouse(document), Freshness::Newest) => Ok(document.refresh().await?),
            (Document::ClickHouse(document), Freshness::Recent) => Ok(document.follow().await?),
        }
    }

    async fn try_write(&mut self, content: Bytes) -> Result<bool, ShareError> {
        match self {
            Document::Bucket(document) => Ok(document.try_write(content).await?),
            Document::ClickHouse(document) => Ok(document.try_write(content).await?),
        }
    }
}

impl LeaseDocument for InClickHouse {
    fn newest(&self) -> (u64, Option<&Bytes>) {
        (self.document.number(), self.document.content())
    }

    fn last_heartbeat(&self, collector: CollectorId) -> Option<Timestamp> {
        self.presence.last_heartbeat(collector)
    }

    async fn refresh(&mut self) -> Result<(), BoxError> {
        self.document.follow().await.map_err(BoxError::from)
    }

    async fn try_write(&mut self, content: Bytes) -> Result<bool, BoxError> {
        self.document.try_write(content).await.map_err(BoxError::from)
    }
}

/// The token of the data directory, which is made at its first use.
fn token(ProcessContext { disk, data_dir, .. }: &ProcessContext) -> u64 {
    let path = data_dir.join(TOKEN_FILE);
    let saved = TOKEN_FORMAT.read(&**disk, &path).ok().flatten().and_then(|bytes| ByteReader(&bytes).u64());
    saved.unwrap_or_else(|| {
        let token = service::clock::random_u64();
        ignore_error(
            TOKEN_FORMAT.write(&**disk, &path, &[&token.to_le_bytes()]),
            "the next start adds its entries again",
        );
        token
    })
}

impl LeaseRenewers {
    /// Runs until the threads of the rules have ended, and then releases their leases.
    pub(crate) fn run(self) {
        let LeaseRenewers(runtime, [files, saved, watcher]) = self;
        runtime.block_on(async { tokio::join!(files.run(), saved.run(), watcher.run()) });
    }
}

impl EntryFollower {
    pub(crate) fn run(self, stop: &Shutdown) {
        let EntryFollower(storage, files) = self;
        let mut are_failing = vec![false; files.len()];
        while !stop.is_requested() {
            for ((shared, local), was_failing) in files.iter().zip(&mut are_failing) {
                let outcome =
                    shared.update(&**local, Freshness::Recent, &mut |_| None, stop.requested()).unwrap_or(Ok(()));
                let is_first_failure = !*was_failing;
                *was_failing = outcome.is_err();
                if is_first_failure && let Err(error) = outcome {
                    let document = local.name();
                    let error = error_chain(&error);
                    tracing::warn!(
                        document,
                        error,
                        "cannot read or join a shared document; its last copy stays in effect"
                    );
                }
            }
            // No other process changes the documents in a bucket.
            if matches!(storage, Storage::Bucket(_)) && !are_failing.contains(&true) {
                return;
            }
            let pause = storage.wait(async { tokio::time::timeout(POLL_INTERVAL, stop.requested()).await });
            ignore_error(pause, "the pause is over");
        }
    }
}

impl SharedFile {
    /// Reads the document, changes it if `alter` or a first visit asks for that, and lets `local` follow. `None` when `end`
    /// came first.
    fn update(
        &self,
        local: &dyn TenantEntries,
        freshness: Freshness,
        alter: &mut AlterEntries<'_>,
        end: impl Future<Output = ()>,
    ) -> Option<Result<(), ShareError>> {
        let (document, followed) = &mut *self.document.lock();
        let work = async {
            let entries = self.exchange(document, local, freshness, alter).await?;
            if let Some(entries) = entries
                && *followed != document.newest().0
            {
                local.follow(&entries).ok_or(ShareError::Malformed)?;
            }
            *followed = document.newest().0;
            Ok(())
        };
        self.storage.wait(async {
            tokio::select! {
                done = work => Some(done),
                () = end => None,
            }
        })
    }

    /// Returns the entries of the newest version.
    async fn exchange(
        &self,
        document: &mut Document,
        local: &dyn TenantEntries,
        freshness: Freshness,
        alter: &mut AlterEntries<'_>,
    ) -> Result<Option<Bytes>, ShareError> {
        loop {
            document.refresh(freshness).await?;
            let content = document.newest().1.map(|content| split(content).ok_or(ShareError::Malformed)).transpose()?;
            let (mut tokens, mut entries) = content.map_or((Vec::new(), None), |(tokens, rest)| (tokens, Some(rest)));
            let is_joining = !tokens.contains(&self.token);
            if is_joining {
                entries = Some(local.merged_into(entries.as_deref()).ok_or(ShareError::Malformed)?.into());
                tokens.insert(0, self.token);
                tokens.truncate(TOKENS_MAX);
            }
            let entries = entries.unwrap_or_default();
            let Some(new) = alter(&entries).map(Bytes::from).or_else(|| is_joining.then(|| entries.clone())) else {
                return Ok(Some(entries));
            };
            if document.try_write(join(&tokens, &new)).await? {
                return Ok(Some(new));
            }
        }
    }
}

impl SharedEntries for SharedFile {
    fn change(&self, local: &dyn TenantEntries, alter: &mut AlterEntries<'_>) -> Result<(), ApiError> {
        if matches!(&self.storage, Storage::Bucket(bucket) if bucket.is_unreachable()) {
            return Err(ApiError::new(ErrorClass::Unavailable, wording::storage::shared_storage_unavailable()));
        }
        let outcome = self.update(local, Freshness::Newest, alter, async { tokio::time::sleep(CHANGE_TIMEOUT).await });
        let outcome = outcome
            .ok_or_else(|| ApiError::new(ErrorClass::Unavailable, wording::storage::shared_storage_unavailable()))?;
        outcome.map_err(|error| {
            tracing::warn!(document = local.name(), error = error_chain(&error), "a change could not be saved");
            if matches!(error, ShareError::Bucket(SharedError::Bucket(_)) | ShareError::ClickHouse(_)) {
                ApiError::new(ErrorClass::Unavailable, wording::storage::shared_storage_unavailable())
            } else {
                ApiError::new(ErrorClass::Corrupt, wording::storage::shared_entries_unreadable())
            }
        })
    }
}

/// The tokens and the entries of a document.
fn split(content: &Bytes) -> Option<(Vec<u64>, Bytes)> {
    let mut input = ByteReader(content);
    let tokens = (0..input.u16()?).map(|_| input.u64()).collect::<Option<_>>()?;
    Some((tokens, content.slice_ref(input.rest())))
}

fn join(tokens: &[u64], entries: &[u8]) -> Bytes {
    let count = u16::try_from(tokens.len()).expect("a document has at most as many tokens as its count can say");
    let tokens = tokens.iter().flat_map(|token| token.to_le_bytes());
    count.to_le_bytes().into_iter().chain(tokens).chain(entries.iter().copied()).collect()
}
