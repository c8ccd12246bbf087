//! Shares views, silences and saved rules with the other collectors, and the leases for evaluating rules.
//!
//! A data directory joins each document once: it adds its own entries, together with a random token that it keeps. From then
//! on the document counts, and the local file is its copy. A start without a bucket forgets the token, so what is saved
//! meanwhile is carried over again.

use super::{BucketUse, OpenBucket};
use crate::components::{Components, Workers};
use alerts::{Leadership, LeadershipResources, RuleSource};
use basics::{ByteReader, ErrorClass, StateFormat, StateLayout, error_chain, ignore_error};
use bucket::Bucket;
use bytes::Bytes;
use parking_lot::Mutex;
use replication::shared::{Document, Lease, LeaseRenewer, Proof, SharedError};
use service::tenant_file::{AlterEntries, SharedEntries, TenantEntries};
use service::{Environment, Shutdown};
use std::sync::Arc;
use std::time::Duration;

const TOKEN_FILE: &str = "bucket-token";
const TOKEN_FORMAT: StateFormat =
    StateFormat { magic: *b"OTRBUCTK", version: 1, bytes_max: 8, layout: StateLayout::Single };
/// The newest tokens that a document keeps. A data directory whose token was dropped adds its copy once more.
const TOKENS_MAX: usize = 1024;
/// How often the documents are read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest time for a change, with the attempts that other collectors' changes cost.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(20);

const AWAY: (ErrorClass, &str) =
    (ErrorClass::Unavailable, "the bucket is not responding, so the change may not have been saved; try again");
const MALFORMED: (ErrorClass, &str) = (
    ErrorClass::Corrupt,
    "cannot read the shared entries in the bucket; check that all collectors run the same version",
);

/// The bodies of the two threads that keep documents and leases up to date.
pub(crate) struct Sharing {
    pub(crate) entries: EntryFollower,
    pub(crate) leases: LeaseRenewers,
}

pub(crate) struct EntryFollower(Bucket, Vec<(Arc<SharedFile>, Arc<dyn TenantEntries>)>);

pub(crate) struct LeaseRenewers(Bucket, [LeaseRenewer; 2]);

struct SharedFile {
    bucket: Bucket,
    /// `None` in a read-only process.
    token: Option<u64>,
    /// The document, and the version that the local entries follow. Held during requests, so versions are followed in order.
    document: Mutex<(Document, u64)>,
}

#[derive(Debug, thiserror::Error)]
enum ShareError {
    #[error(transparent)]
    Shared(#[from] SharedError),
    #[error("its entries are malformed")]
    Malformed,
}

/// Makes the rules and the saved entries of `components` depend on the bucket, if there is one.
pub(crate) fn connect(
    open: Option<&OpenBucket>,
    components: &Components,
    workers: &mut Workers,
    environment: &Environment,
) {
    let Environment { disk, data_dir, clock, .. } = environment;
    let Some(open) = open else {
        ignore_error(disk.remove_file(&data_dir.join(TOKEN_FILE)), "usually there is none");
        return;
    };
    let document = |name| Document::new(open.bucket.clone(), name, clock.clone());
    let token = (open.used == BucketUse::ReadWrite).then(|| token(environment));
    let files = components.book.entries().into_iter().chain([components.views.entries()]).map(|local| {
        let document = Mutex::new((document(local.name()), 0));
        let shared = Arc::new(SharedFile { bucket: open.bucket.clone(), token, document });
        local.share(shared.clone());
        (shared, local)
    });
    let entries = EntryFollower(open.bucket.clone(), files.collect());
    let resources = Arc::new(LeadershipResources {
        book: components.book.clone(),
        missing: components.missing.clone(),
        clock: clock.clone(),
        rank: token.map(|_| u8::from(components.alert_receivers.counts().next().is_some())),
    });
    let (of_files, of_saved) = (&mut workers.rules.files, &mut workers.rules.saved);
    let duties = [
        ("alerts", RuleSource::Files, &mut of_files.leadership),
        ("saved-rule-alerts", RuleSource::Saved, &mut of_saved.leadership),
    ];
    let renewers = duties.map(|(name, source, leadership)| {
        let (lease, renewer) = Lease::new(document(name), components.logs.store.collector());
        *leadership = Leadership::leased(lease, source, resources.clone());
        renewer
    });
    workers.sharing = Some(Sharing { entries, leases: LeaseRenewers(open.bucket.clone(), renewers) });
}

/// The token of the data directory, which is made at its first use.
fn token(Environment { disk, data_dir, .. }: &Environment) -> u64 {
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
        let LeaseRenewers(bucket, [one, other]) = self;
        bucket.wait(async { tokio::join!(one.run(), other.run()) });
    }
}

impl EntryFollower {
    pub(crate) fn run(self, stop: &Shutdown) {
        let EntryFollower(bucket, files) = self;
        let mut are_failing = vec![false; files.len()];
        while !stop.is_requested() {
            for ((shared, local), was_failing) in files.iter().zip(&mut are_failing) {
                let outcome = shared.update(&**local, &mut |_| None, stop.requested()).unwrap_or(Ok(()));
                if let (false, Err(error)) = (std::mem::replace(was_failing, outcome.is_err()), outcome) {
                    let (document, error) = (local.name(), error_chain(&error));
                    tracing::warn!(document, error, "cannot read a shared document; its last copy stays in effect");
                }
            }
            let pause = bucket.wait(async { tokio::time::timeout(POLL_INTERVAL, stop.requested()).await });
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
        alter: &mut AlterEntries<'_>,
        end: impl Future<Output = ()>,
    ) -> Option<Result<(), ShareError>> {
        let (document, followed) = &mut *self.document.lock();
        let work = async {
            let entries = self.exchange(document, local, alter).await?;
            if let Some(entries) = entries.filter(|_| *followed != document.number()) {
                local.follow(&entries).ok_or(ShareError::Malformed)?;
            }
            *followed = document.number();
            Ok(())
        };
        self.bucket.wait(async {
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
        alter: &mut AlterEntries<'_>,
    ) -> Result<Option<Bytes>, ShareError> {
        loop {
            document.refresh().await?;
            let content = document.content().map(|content| split(content).ok_or(ShareError::Malformed)).transpose()?;
            let (mut tokens, mut entries) = content.map_or((Vec::new(), None), |(tokens, rest)| (tokens, Some(rest)));
            let Some(token) = self.token else { return Ok(entries) };
            let is_joining = !tokens.contains(&token);
            if is_joining {
                entries = Some(local.merged_into(entries.as_deref()).ok_or(ShareError::Malformed)?.into());
                tokens.insert(0, token);
                tokens.truncate(TOKENS_MAX);
            }
            let entries = entries.unwrap_or_default();
            let Some(new) = alter(&entries).map(Bytes::from).or_else(|| is_joining.then(|| entries.clone())) else {
                return Ok(Some(entries));
            };
            if document.try_write(join(&tokens, &new), Proof::List).await? {
                return Ok(Some(new));
            }
        }
    }
}

impl SharedEntries for SharedFile {
    fn change(
        &self,
        local: &dyn TenantEntries,
        alter: &mut AlterEntries<'_>,
    ) -> Result<(), (ErrorClass, &'static str)> {
        if self.token.is_none() {
            return Err((ErrorClass::Forbidden, "this process is read-only; make the change on a collector"));
        } else if self.bucket.is_away() {
            return Err(AWAY);
        }
        let outcome = self.update(local, alter, async { tokio::time::sleep(CHANGE_TIMEOUT).await }).ok_or(AWAY)?;
        outcome.map_err(|error| {
            tracing::warn!(document = local.name(), error = error_chain(&error), "a change could not be saved");
            if matches!(error, ShareError::Shared(SharedError::Bucket(_))) { AWAY } else { MALFORMED }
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
