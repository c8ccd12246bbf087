//! `GET /api/v1/collectors`: the collectors that share the bucket, and what each of them has.

use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::collectors::{Collector, Collectors};
use axum::extract::FromRef;
use axum::extract::State;
use basics::{TenantId, Timestamp};
use model::Telemetry;
use record_store::{PartStats, RecordStore};
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::openapi::Operation;
use std::sync::Arc;

/// The collectors of a bucket, as this process knows them.
pub trait BucketCollectors: Send + Sync {
    /// The name of this collector; `None` in a read-only process.
    fn own_name(&self) -> Option<Arc<str>>;

    /// The others, by name.
    fn others(&self) -> Vec<OtherCollector>;
}

/// Another collector of the bucket.
#[derive(Debug, Clone)]
pub struct OtherCollector {
    /// Its name.
    pub name: Arc<str>,
    /// Its state, as the API names it.
    pub state: &'static str,
    /// When it last wrote to the bucket.
    pub heard_at: Option<Timestamp>,
    /// Answers lack some of its data.
    pub is_missing: bool,
    /// Why, if that is known.
    pub problem: Option<String>,
}

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Option<Arc<dyn BucketCollectors>>: FromRef<S>,
{
    let operation = Operation::get("/api/v1/collectors", "The collectors that share the bucket")
        .named("admin", "list_collectors")
        .json::<Collectors>(200, "The collectors, with their state and stored data.")
        .errors(&[503]);
    routes.add(operation, show);
}

async fn show(
    State(state): State<QueryState>,
    State(known): State<Option<Arc<dyn BucketCollectors>>>,
    access: Access,
) -> Result<BufferedResponse, ApiError> {
    state
        .run_query(&access, "collectors", access.allows(Scope::Admin), move |ctx, sees_all| {
            list(ctx, known.as_deref(), sees_all)
        })
        .await
}

fn list(
    ctx: &QueryContext<'_>,
    known: Option<&dyn BucketCollectors>,
    sees_all: bool,
) -> Result<BufferedResponse, ApiError> {
    let (state, tenant) = (&ctx.state, ctx.tenant);
    let Some(known) = known else {
        return ctx.json(&Collectors { has_bucket: false, is_read_only: false, collectors: Vec::new() });
    };
    let (own_name, stores) = (known.own_name(), [&state.logs.store, &state.spans.store]);
    let mut collectors = Vec::new();
    if let Some(name) = own_name.clone() {
        let own = OtherCollector { name, state: "live", heard_at: None, is_missing: false, problem: None };
        let mut row = Collector { is_self: true, ..row_of(own, sees_all) };
        stores.iter().for_each(|store| add_records(&mut row, store, tenant, sees_all));
        let series = &state.metrics.history;
        let has_samples = tenant.is_some_and(|tenant| series.own_snapshot(tenant).has_samples());
        add_series(&mut row, series.lifecycle().part_stats(), has_samples, sees_all);
        collectors.push(row);
    }
    for other in known.others() {
        let name = other.name.clone();
        let mut row = row_of(other, sees_all);
        for replicas in stores.map(|store| store.replicas().all()) {
            for (peer, replica) in replicas.iter().filter(|(peer, _)| peer.name == name) {
                add_records(&mut row, replica, tenant.and_then(|tenant| peer.tenant(tenant)), sees_all);
            }
        }
        let replicas = state.metrics.history.replicas().all();
        for (peer, replica) in replicas.iter().filter(|(peer, _)| peer.name == name) {
            let tenant = tenant.and_then(|tenant| peer.tenant(tenant));
            add_series(
                &mut row,
                replica.part_stats(),
                tenant.is_some_and(|tenant| replica.has_samples(tenant)),
                sees_all,
            );
        }
        collectors.push(row);
    }
    ctx.json(&Collectors { has_bucket: true, is_read_only: own_name.is_none(), collectors })
}

fn row_of(other: OtherCollector, sees_all: bool) -> Collector {
    Collector {
        name: other.name.to_string(),
        is_self: false,
        state: other.state.to_owned(),
        is_missing: other.is_missing,
        problem: other.problem.filter(|_| sees_all),
        last_heard: other.heard_at.map(Time::of),
        parts: 0,
        bytes: 0,
        records: 0,
        signals: Vec::new(),
    }
}

/// `tenant` is the caller's, as the owner of the store numbers it.
fn add_records(row: &mut Collector, store: &RecordStore, tenant: Option<TenantId>, sees_all: bool) {
    let mut stats = PartStats::default();
    if let Some(snapshot) = tenant.map(|tenant| store.parts().snapshot(tenant)) {
        let entries = snapshot.parts().iter().map(|part| part.entry());
        let in_memory: u64 = snapshot.batches().map(|batch| batch.len() as u64).sum();
        stats.parts = snapshot.parts().len() as u64;
        stats.file_bytes = entries.clone().map(|entry| entry.file_bytes()).sum();
        stats.records = entries.map(|entry| entry.records).sum::<u64>() + in_memory;
    }
    row.signals.extend((stats.records > 0).then(|| store.signal().name().to_owned()));
    if sees_all {
        stats = store.part_stats();
        stats.records += store.stats().records;
    }
    row.parts += stats.parts;
    row.bytes += stats.file_bytes;
    row.records += stats.records;
}

fn add_series(row: &mut Collector, stats: PartStats, has_samples: bool, sees_all: bool) {
    row.signals.extend(has_samples.then(|| Telemetry::Metrics.name().to_owned()));
    if sees_all {
        row.parts += stats.parts;
        row.bytes += stats.file_bytes;
    }
}
