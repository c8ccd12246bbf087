//! Asks bridges for one tenant's topics and cache namespaces, in the background.
//!
//! A search starts a request when the last one is old. It waits a moment for the response only if the bridge answered in
//! that time before; a late answer serves the next search. The request carries the credential of the search that started
//! it, which has the bridge's scope.
//!
//! A cache-proxy shows the namespaces of all tenants to an admin. So each credential has its own listing of namespaces,
//! and each search puts the caller's into the index in the place of the previous one.

use crate::bridges::Bridges;
use axum::http::{Extensions, Request};
use bytes::Bytes;
use http_body_util::BodyExt;
use names::{NameKind, TenantNames};
use parking_lot::Mutex;
use serde::Deserialize;
use service::{Body, Caller, ShownCredential, Shutdown, Tasks};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// A bridge is queried again this long after its last response.
const FRESH_FOR: Duration = Duration::from_secs(1);
/// Longest wait of a search for all bridges.
const WAIT_MAX: Duration = Duration::from_millis(150);

/// Runs the requests. Each ends with the deadline of bridges, or at the stop.
pub(super) struct Background {
    pub(super) tasks: Tasks,
    pub(super) stop: Shutdown,
}

#[derive(Clone, PartialEq, Eq, Hash)]
struct ListingKey {
    kind: NameKind,
    bridge: String,
    /// The name of the credential, for namespaces. All credentials of a tenant share its topics.
    credential: Option<String>,
}

type Listings = HashMap<ListingKey, Listing>;

/// See the module.
#[derive(Default)]
pub(super) struct BridgeListings(Arc<Mutex<Listings>>);

#[derive(Default)]
struct Listing {
    is_in_flight: bool,
    answered: Option<Instant>,
    was_slow: bool,
    /// The last request succeeded.
    is_known: bool,
    /// Empty after a failure. A list of topics is dropped once the index has it.
    response: Option<Bytes>,
}

/// The part of a bridge's answer that is used.
#[derive(Default, Deserialize)]
struct ListResponse {
    #[serde(default, alias = "namespaces")]
    topics: Vec<NamedEntry>,
}

#[derive(Deserialize)]
struct NamedEntry {
    name: String,
}

impl BridgeListings {
    /// Asks the bridges of these kinds where needed, and returns those whose names are missing.
    pub(super) async fn refresh(
        &self,
        bridges: &Bridges,
        kinds: &[NameKind],
        credential: &str,
        extensions: &Extensions,
        background: &Background,
    ) -> Vec<String> {
        let caches =
            bridges.cache_names().map(|name| listing_key(NameKind::Namespace, name, Some(credential.to_owned())));
        let queues = bridges.queue_names().map(|name| listing_key(NameKind::Topic, name, None));
        let wanted: Vec<_> = caches.chain(queues).filter(|key| kinds.contains(&key.kind)).collect();
        let until = Instant::now() + WAIT_MAX;
        let started: Vec<_> =
            wanted.iter().filter_map(|key| self.start(key, bridges, extensions, background)).collect();
        for done in started {
            basics::ignore_error(tokio::time::timeout_at(until, done).await, "a late answer serves the next search");
        }
        let listings = self.0.lock();
        let missing = wanted.iter().filter(|key| !listings.get(key).is_some_and(|listing| listing.is_known));
        missing.map(|key| format!("{} {}", listing_service(key.kind), key.bridge)).collect()
    }

    /// Starts a request if one is due. Returns its end if that is worth waiting for.
    fn start(
        &self,
        key: &ListingKey,
        bridges: &Bridges,
        extensions: &Extensions,
        background: &Background,
    ) -> Option<oneshot::Receiver<()>> {
        let mut listings = self.0.lock();
        let listing = listings.entry(key.clone()).or_default();
        if listing.is_in_flight || listing.answered.is_some_and(|answered| answered.elapsed() < FRESH_FOR) {
            return None;
        }
        listing.is_in_flight = true;
        let was_slow = listing.was_slow;
        drop(listings);
        let (done, is_done) = oneshot::channel();
        let listings = self.0.clone();
        let key = key.clone();
        let stop = background.stop.clone();
        let bridges = bridges.clone();
        let extensions = extensions.clone();
        let started = Instant::now();
        background.tasks.spawn("names of a bridge", async move {
            let response = tokio::select! {
                response = fetch_listing(&bridges, &key, &extensions) => response,
                () = stop.requested() => None,
            };
            let listing = Listing {
                is_in_flight: false,
                answered: Some(Instant::now()),
                was_slow: started.elapsed() > WAIT_MAX,
                is_known: response.is_some(),
                response: Some(response.unwrap_or_default()),
            };
            listings.lock().insert(key, listing);
            drop(done);
        });
        (!was_slow).then_some(is_done)
    }

    /// Puts new topics, and the namespaces that `credential` may see, into the index. For a query thread.
    pub(super) fn apply_to(&self, index: &mut TenantNames, credential: &str) {
        index.clear_bridge_names(NameKind::Namespace);
        let responses: Vec<_> = self
            .0
            .lock()
            .iter_mut()
            .filter_map(|(key, listing)| {
                let response = match &key.credential {
                    None => listing.response.take(),
                    Some(owner) if owner == credential => listing.response.clone(),
                    Some(_) => None,
                };
                Some((key.clone(), response?))
            })
            .collect();
        for (key, response) in responses {
            let listed = serde_json::from_slice::<ListResponse>(&response);
            if listed.is_err() {
                self.0.lock().entry(key.clone()).or_default().is_known = false;
            }
            let names: Vec<String> = listed.unwrap_or_default().topics.into_iter().map(|named| named.name).collect();
            index.set_bridge_names(key.kind, &key.bridge, &names);
        }
    }
}

/// Identifies one bridge's listing, as a credential sees it.
fn listing_key(kind: NameKind, bridge: &str, credential: Option<String>) -> ListingKey {
    ListingKey { kind, bridge: bridge.to_owned(), credential }
}

/// Names the service that lists this kind of name.
fn listing_service(kind: NameKind) -> &'static str {
    if kind == NameKind::Topic { "queue-bridge" } else { "cache-proxy" }
}

/// Sends the request that the pages Queues and Caches send.
async fn fetch_listing(
    bridges: &Bridges,
    ListingKey { kind, bridge, .. }: &ListingKey,
    extensions: &Extensions,
) -> Option<Bytes> {
    let path = if *kind == NameKind::Topic {
        format!("/api/v1/queues/{bridge}/topics")
    } else {
        format!("/api/v1/caches/{bridge}/overview")
    };
    let mut request = Request::get(path).body(Body::full(Bytes::new())).ok()?;
    request.extensions_mut().insert(extensions.get::<Caller>()?.clone());
    if let Some(credential) = extensions.get::<ShownCredential>() {
        request.extensions_mut().insert(credential.clone());
    }
    let response = Some(bridges.respond(request).await).filter(|response| response.status().is_success())?;
    Some(response.into_body().collect().await.ok()?.to_bytes())
}
