use super::*;
use basics::Timestamp;
use service::{Caller, Scope, Scopes};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};

#[derive(Debug, Default)]
struct SteppedClock(AtomicU64);

impl Clock for SteppedClock {
    fn now(&self) -> Timestamp {
        Timestamp(0)
    }

    fn monotonic(&self) -> Duration {
        Duration::from_secs(1_000 + self.0.load(Ordering::Relaxed))
    }
}

struct Server {
    results: SharedResults,
    clock: Arc<SteppedClock>,
    budget: MemoryBudget,
    runs: AtomicU64,
}

impl Server {
    /// Has memory for three results of 10,000 bytes.
    fn new() -> Server {
        let clock = Arc::new(SteppedClock::default());
        let budget = MemoryBudget::new(36_000 * RESULTS_SHARE_OF_BUDGET);
        Server { results: SharedResults::new(clock.clone(), &budget), clock, budget, runs: AtomicU64::new(0) }
    }

    /// Returns the number of the run whose response the request got. A query with `fail` in it fails.
    async fn send(&self, request: Request) -> u64 {
        let run = async |request: Request| {
            let number = self.runs.fetch_add(1, Ordering::Relaxed) + 1;
            tokio::task::yield_now().await;
            let is_failing = request.uri().query() == Some("fail");
            let status = if is_failing { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::OK };
            (status, format!("{number:10000}")).into_response()
        };
        let body = self.results.respond(request, run).await.into_body();
        String::from_utf8_lossy(&axum::body::to_bytes(body, usize::MAX).await.unwrap()).trim().parse().unwrap()
    }
}

fn caller() -> Caller {
    Caller::local(SocketAddr::from(([127, 0, 0, 1], 9)))
}

fn request(query: &str) -> Request {
    let builder = Request::get(format!("/api/v1/query_range?{query}")).header(MAX_AGE_HEADER, "30");
    builder.extension(caller()).body(Body::empty()).unwrap()
}

fn altered(alter: fn(&mut Request)) -> Request {
    let mut request = request("a");
    alter(&mut request);
    request
}

#[tokio::test]
async fn equal_requests_share_one_run_while_it_is_young_enough() {
    let server = Server::new();
    assert_eq!(tokio::join!(server.send(request("a")), server.send(request("a"))), (1, 1));
    server.clock.0.store(30, Ordering::Relaxed);
    assert_eq!(server.send(request("a")).await, 1);
    server.clock.0.store(31, Ordering::Relaxed);
    assert_eq!(server.send(request("a")).await, 2);
    assert_eq!(tokio::join!(server.send(request("fail")), server.send(request("fail"))), (3, 4));
}

#[tokio::test]
async fn nothing_is_shared_across_tenants_rights_or_environments_or_without_consent() {
    let others: [fn(&mut Request); 7] = [
        |request| drop(request.extensions_mut().insert(Caller { tenant: "bank".parse().unwrap(), ..caller() })),
        |request| {
            drop(request.extensions_mut().insert(Caller { scopes: Scopes::from_iter([Scope::Ingest]), ..caller() }))
        },
        |request| drop(request.extensions_mut().remove::<Caller>()),
        |request| drop(request.headers_mut().insert("x-outrigger-environment", "qa".parse().unwrap())),
        |request| drop(request.headers_mut().insert(header::ACCEPT, "application/x-ndjson".parse().unwrap())),
        |request| drop(request.headers_mut().remove(MAX_AGE_HEADER)),
        |request| *request.method_mut() = Method::POST,
    ];
    for (index, alter) in others.into_iter().enumerate() {
        let server = Server::new();
        assert_eq!(server.send(request("a")).await, 1);
        assert_eq!(server.send(altered(alter)).await, 2, "request {index}");
    }
}

#[tokio::test]
async fn the_oldest_results_are_evicted_when_the_memory_is_used() {
    let server = Server::new();
    for query in ["a", "b", "c", "d"] {
        server.send(request(query)).await;
    }
    assert!((30_000..=36_000).contains(&server.budget.used_bytes()));
    assert_eq!(server.send(request("b")).await, 2);
    assert_eq!(server.send(request("a")).await, 5);
}
