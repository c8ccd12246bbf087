//! The server over real sockets. Each test shortens only the deadlines that it is about; the others never pass.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use http::{Method, StatusCode, header};
use http_body_util::BodyExt;
use hyper_util::rt::{TokioExecutor, TokioIo};
use testkit::{DEADLINE, NEVER, eventually_async};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::*;
use crate::access_control::AccessTable;
use crate::auth::{Auth, CertificateRule};
use crate::caller::{Access, Caller, Tenants};
use crate::guard::Guard;
use crate::limits::STALLED_REQUEST_GRACE;
use crate::refusal::full;
use crate::scope::Scope;
use crate::tasks::Tasks;
use crate::tls::tests::Authority;
use crate::tls::{Tls, TlsFiles};

/// A deadline that is meant to pass, and that a well-behaved client meets on a busy machine too.
const SHORT: Duration = Duration::from_secs(1);

/// A handler that echoes what it read, hangs, floods or panics, as the path says.
#[derive(Clone)]
struct Echo;

impl Service<Request<Body>> for Echo {
    type Response = Response<ResponseBody>;
    type Error = Infallible;
    type Future = std::pin::Pin<Box<dyn Future<Output = Result<Response<ResponseBody>, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut std::task::Context<'_>) -> std::task::Poll<Result<(), Infallible>> {
        std::task::Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        Box::pin(async move { Ok(respond(request).await) })
    }
}

async fn respond(request: Request<Body>) -> Response<ResponseBody> {
    let caller =
        request.extensions().get::<Caller>().cloned().expect("access control puts a caller into every request");
    let path = request.uri().path().to_owned();
    match path.as_str() {
        "/panic" => panic!("a bug"),
        "/flood" => Response::new(full(vec![b'x'; 32 << 20])),
        "/never" => std::future::pending().await,
        "/slow" => {
            tokio::time::sleep(Duration::from_millis(400)).await;
            Response::new(full("slow"))
        }
        "/slower" => {
            tokio::time::sleep(SHORT * 2).await;
            Response::new(full("slower"))
        }
        "/large" => Response::new(full(vec![b'x'; 2 << 20])),
        "/page" => {
            let mut page = Response::new(full("<p>"));
            page.headers_mut().insert(header::CONTENT_TYPE, http::HeaderValue::from_static("text/html; charset=utf-8"));
            page
        }
        _ => match request.into_body().collect().await {
            Ok(body) => Response::new(full(format!("{} {} bytes", caller.tenant, body.to_bytes().len()))),
            Err(error) => {
                let mut response = Response::new(full(error.to_string()));
                *response.status_mut() = StatusCode::REQUEST_TIMEOUT;
                response
            }
        },
    }
}

struct RunningServer {
    address: SocketAddr,
    server: Arc<Server>,
    shutdown: Shutdown,
    tasks: Tasks,
}

fn patient() -> ServerSettings {
    ServerSettings {
        first_byte: NEVER,
        header: NEVER,
        idle: NEVER,
        body_idle: NEVER,
        body_grace: NEVER,
        write_stalled: NEVER,
        age_max: NEVER,
        retired: NEVER,
        handshake: NEVER,
        ping_interval: NEVER,
        ping_timeout: NEVER,
        drain: NEVER,
        ..ServerSettings::default()
    }
}

async fn start(settings: ServerSettings) -> RunningServer {
    start_with(settings, None, Auth::new(None, Vec::new()))
}

fn start_with(settings: ServerSettings, tls: Option<Arc<Tls>>, auth: Auth) -> RunningServer {
    let socket = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let listener = Listener::new(socket, tls).unwrap();
    let address = listener.address();
    let server = Server::new(settings);
    let access: AccessTable = Arc::new(|_: &Method, _: &str| Access::Needs(Scope::Query));
    let access_control = Arc::new(AccessControl::new(Guard::default(), Arc::new(auth), access));
    let shutdown = Shutdown::new();
    let tasks = Tasks::new();
    tasks.spawn("listener", serve(listener, Arc::clone(&server), access_control, Echo, shutdown.clone()));
    RunningServer { address, server, shutdown, tasks }
}

async fn reaches(counter: &AtomicU64, count: u64) {
    eventually_async(&format!("the counter reaches {count}"), async || counter.load(Ordering::Relaxed) >= count).await;
}

async fn all_are_closed(running: &RunningServer) {
    eventually_async("all connections are closed", async || running.server.connections.count() == 0).await;
}

/// Reads until the peer closes the connection.
async fn read_to_end(stream: &mut TcpStream) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Err(error) = timeout(DEADLINE, stream.read_to_end(&mut bytes)).await.expect("the connection is closed") {
        assert_eq!(error.kind(), io::ErrorKind::ConnectionReset, "{error}");
    }
    bytes
}

async fn get(address: SocketAddr, path: &str) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    String::from_utf8(read_to_end(&mut stream).await).unwrap()
}

/// A connection that sends `bytes` and then nothing is closed no sooner than `after`, while others are served.
async fn check_closed(settings: ServerSettings, bytes: &[u8], after: Duration) -> Vec<u8> {
    let running = start(settings).await;
    let started = Instant::now();
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    stream.write_all(bytes).await.unwrap();
    let other = get(running.address, "/").await;
    assert!(other.ends_with("default 0 bytes"), "others are served: {other}");
    let response = read_to_end(&mut stream).await;
    let took = started.elapsed();
    // The server counts in whole milliseconds.
    assert!(took + Duration::from_millis(1) >= after, "closed too early, after {took:?}");
    response
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_silent_connection_is_closed() {
    check_closed(ServerSettings { first_byte: SHORT, ..patient() }, b"", SHORT).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partial_header_is_closed() {
    check_closed(ServerSettings { header: SHORT, ..patient() }, b"GET / HTTP/1.1\r\nhost: loc", SHORT).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dripped_header_is_closed_though_it_never_stops() {
    let running = start(ServerSettings { header: SHORT, ..patient() }).await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    let drip = async {
        stream.write_all(b"GET / HTTP/1.1\r\n").await.unwrap();
        // Each header line is whole and new, so only a deadline for all of them helps.
        for number in 0..200 {
            tokio::time::sleep(SHORT / 10).await;
            if stream.write_all(format!("x-{number}: 1\r\n").as_bytes()).await.is_err() {
                return;
            }
        }
        panic!("200 lines were taken");
    };
    drip.await;
    assert_eq!(running.server.counts.timed_out.load(Ordering::Relaxed), 1, "closed by the deadline, not by its size");
    assert_eq!(running.server.counts.requests.load(Ordering::Relaxed), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn half_a_preface_of_http2_is_closed() {
    check_closed(ServerSettings { header: SHORT, ..patient() }, b"PRI * HTTP/2.0\r\n\r\nSM", SHORT).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn first_bytes_that_arrive_in_pieces_select_their_protocol() {
    const SETTINGS_FRAME: u8 = 4;
    let running = start(patient()).await;
    let cases: [(&[u8], &[u8], u8); 2] = [
        (b"PRI * HTTP/2.0\r\n\r\nSM", b"\r\n\r\n", SETTINGS_FRAME),
        (b"P", b"UT / HTTP/1.1\r\nhost: localhost\r\n\r\n", b'P'),
    ];
    for (first, rest, fourth_byte) in cases {
        let mut stream = TcpStream::connect(running.address).await.unwrap();
        stream.write_all(first).await.unwrap();
        // Gives the server the time to read the first piece alone.
        get(running.address, "/").await;
        stream.write_all(rest).await.unwrap();
        let mut start = [0; 12];
        stream.read_exact(&mut start).await.unwrap();
        assert!(start[3] == fourth_byte && &start[9..] != b"400", "{start:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_preface_of_http2_and_then_silence_is_closed_by_the_unanswered_ping_or_the_rest() {
    let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    let settings = ServerSettings { ping_interval: SHORT / 2, ping_timeout: SHORT / 2, idle: SHORT * 2, ..patient() };
    check_closed(settings, preface, SHORT / 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_connection_is_closed_later_than_a_slow_header() {
    let settings = ServerSettings { header: SHORT, idle: SHORT * 2, ..patient() };
    let response = check_closed(settings, b"GET / HTTP/1.1\r\nhost: localhost\r\n\r\n", SHORT * 2).await;
    assert!(response.starts_with(b"HTTP/1.1 200 OK"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stalled_body_is_answered_and_closed() {
    let request = b"POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 100\r\n\r\nabc";
    let response = check_closed(ServerSettings { body_idle: SHORT, ..patient() }, request, SHORT).await;
    let response = String::from_utf8_lossy(&response);
    assert!(response.starts_with("HTTP/1.1 408"), "{response}");
    assert!(response.contains("too slowly"), "{response}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dripped_body_is_closed_though_it_never_stops() {
    let running = start(ServerSettings { body_grace: Duration::from_millis(300), ..patient() }).await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    stream.write_all(b"POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 100000\r\n\r\n").await.unwrap();
    let (mut reader, mut writer) = stream.split();
    let drip = async {
        loop {
            tokio::time::sleep(Duration::from_millis(50)).await;
            if writer.write_all(b"x").await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    };
    let mut response = Vec::new();
    let read = async {
        let mut buffer = [0u8; 1024];
        while let Ok(count @ 1..) = reader.read(&mut buffer).await {
            response.extend_from_slice(&buffer[..count]);
        }
    };
    let closed = async {
        tokio::select! { () = drip => {}, () = read => {} }
    };
    timeout(DEADLINE, closed).await.expect("the connection is closed");
    assert!(response.starts_with(b"HTTP/1.1 408"), "{}", String::from_utf8_lossy(&response));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_body_that_comes_slowly_but_fast_enough_is_served() {
    // Each piece earns far more time than the pause behind it takes.
    let settings =
        ServerSettings { body_grace: Duration::from_millis(300), body_bytes_per_second_min: 10, ..patient() };
    let running = start(settings).await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    let head = "POST / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-length: 3000\r\n\r\n";
    stream.write_all(&[head.as_bytes(), &[b'x'; 300]].concat()).await.unwrap();
    for _ in 1..10 {
        tokio::time::sleep(Duration::from_millis(60)).await;
        stream.write_all(&[b'x'; 300]).await.unwrap();
    }
    let response = read_to_end(&mut stream).await;
    assert!(String::from_utf8_lossy(&response).ends_with("default 3000 bytes"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_takes_no_answer_is_closed() {
    let running = start(ServerSettings { write_stalled: Duration::from_millis(400), ..patient() }).await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    stream.write_all(b"GET /flood HTTP/1.1\r\nhost: localhost\r\n\r\n").await.unwrap();
    reaches(&running.server.counts.requests, 1).await;
    all_are_closed(&running).await;
    assert_eq!(running.server.counts.timed_out.load(Ordering::Relaxed), 1);
    drop(stream);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_http2_peer_that_opens_no_window_is_closed() {
    let running = start(ServerSettings { write_stalled: SHORT, ping_interval: SHORT / 4, ..patient() }).await;
    let stream = TcpStream::connect(running.address).await.unwrap();
    let (mut sender, connection) = hyper::client::conn::http2::Builder::new(TokioExecutor::new())
        .initial_stream_window_size(1_024)
        .handshake(TokioIo::new(stream))
        .await
        .unwrap();
    running.tasks.spawn("client", async { drop(connection.await) });
    let request = Request::get(format!("http://{}/flood", running.address)).body(full("")).unwrap();
    let response = sender.send_request(request).await.unwrap();
    // The body is never read, so the window of the stream stays shut while pings are answered.
    all_are_closed(&running).await;
    drop(response);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_connection_takes_leave_between_two_requests() {
    let settings = ServerSettings { age_max: SHORT, ..patient() };
    let response = check_closed(settings, b"GET / HTTP/1.1\r\nhost: localhost\r\n\r\n", SHORT).await;
    assert!(response.starts_with(b"HTTP/1.1 200 OK"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_response_that_moves_is_sent_to_its_end_however_long_that_takes() {
    let running = start(ServerSettings { idle: SHORT, write_stalled: SHORT, ..patient() }).await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    stream.write_all(b"GET /flood HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n").await.unwrap();
    let started = Instant::now();
    let mut received = 0;
    let mut buffer = vec![0u8; 1 << 20];
    // A megabyte at a time, which takes several times the time that a resting connection gets.
    while let Ok(count @ 1..) = stream.read_exact(&mut buffer).await {
        received += count;
        tokio::time::sleep(SHORT / 8).await;
    }
    assert!(started.elapsed() > running.server.settings.idle * 4, "{:?}", started.elapsed());
    assert!(received >= 32 << 20, "the answer broke off after {received} bytes");
    assert_eq!(running.server.counts.timed_out.load(Ordering::Relaxed), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_response_over_http2_that_moves_is_sent_to_its_end_however_long_that_takes() {
    let running = start(ServerSettings { idle: SHORT, write_stalled: SHORT, ..patient() }).await;
    let stream = TcpStream::connect(running.address).await.unwrap();
    let (mut sender, connection) = hyper::client::conn::http2::Builder::new(TokioExecutor::new())
        .initial_stream_window_size(32 * 1_024)
        .handshake(TokioIo::new(stream))
        .await
        .unwrap();
    running.tasks.spawn("client", async { drop(connection.await) });
    let request = Request::get(format!("http://{}/large", running.address)).body(full("")).unwrap();
    let mut body = sender.send_request(request).await.unwrap().into_body();
    let started = Instant::now();
    let mut received = 0;
    while let Some(frame) = body.frame().await {
        received += frame.expect("the answer is whole").data_ref().map_or(0, Bytes::len);
        tokio::time::sleep(SHORT / 32).await;
    }
    assert!(started.elapsed() > running.server.settings.idle * 4, "{:?}", started.elapsed());
    assert_eq!(received, 2 << 20);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_that_runs_when_its_connection_grows_old_is_answered() {
    let settings = ServerSettings { age_max: SHORT, drain: Duration::from_millis(100), ..patient() };
    let running = start(settings).await;
    assert!(get(running.address, "/slower").await.ends_with("slower"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn http2_and_http1_share_a_port() {
    let running = start(patient()).await;
    let stream = TcpStream::connect(running.address).await.unwrap();
    let (mut sender, connection) =
        hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream)).await.unwrap();
    running.tasks.spawn("client", async { drop(connection.await) });
    for _ in 0..3 {
        let request = Request::post(format!("http://{}/", running.address)).body(full("hello")).unwrap();
        let response = sender.send_request(request).await.unwrap();
        assert_eq!(response.version(), http::Version::HTTP_2);
        assert_eq!(response.headers()[header::X_CONTENT_TYPE_OPTIONS], "nosniff");
        assert_eq!(response.into_body().collect().await.unwrap().to_bytes(), "default 5 bytes");
    }
    assert!(get(running.address, "/").await.starts_with("HTTP/1.1 200"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_panic_costs_only_its_request() {
    let running = start(patient()).await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    let two =
        "GET /panic HTTP/1.1\r\nhost: localhost\r\n\r\nGET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
    stream.write_all(two.as_bytes()).await.unwrap();
    let responses = read_to_end(&mut stream).await;
    let responses = String::from_utf8_lossy(&responses);
    assert!(responses.starts_with("HTTP/1.1 500"), "{responses}");
    assert!(responses.ends_with("default 0 bytes"), "{responses}");
    assert!(!responses.contains("a bug"), "a panic's text stays here");
    assert_eq!(running.server.counts.panics.load(Ordering::Relaxed), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_and_slow_connections_make_room_for_one_that_asks() {
    for begun in
        [&b""[..], b"GET / HTTP/1.1\r\nhost: lo", b"POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9\r\n\r\na"]
    {
        let running = start(ServerSettings { connections_max: 40, ..patient() }).await;
        let mut held = Vec::new();
        for _ in 0..30 {
            let mut stream = TcpStream::connect(running.address).await.unwrap();
            stream.write_all(begun).await.unwrap();
            held.push(stream);
        }
        if begun.ends_with(b"a") {
            reaches(&running.server.counts.requests, 30).await;
            tokio::time::sleep(STALLED_REQUEST_GRACE).await;
        }
        assert!(get(running.address, "/").await.starts_with("HTTP/1.1 200"), "beside {begun:?}");
        assert_eq!(running.server.connections.evicted_count(), 1, "beside {begun:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_rush_of_silent_connections_nobody_is_refused() {
    let running = start(ServerSettings { connections_max: 40, ..patient() }).await;
    let mut held = Vec::new();
    for _ in 0..300 {
        held.push(TcpStream::connect(running.address).await.unwrap());
    }
    assert!(get(running.address, "/").await.starts_with("HTTP/1.1 200"));
    assert_eq!(running.server.counts.over_cap.load(Ordering::Relaxed), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn newcomers_are_refused_only_while_the_process_works_for_all_others() {
    let running = start(ServerSettings { connections_max: 4, ..patient() }).await;
    let mut held = Vec::new();
    for _ in 0..3 {
        let mut busy = TcpStream::connect(running.address).await.unwrap();
        busy.write_all(b"GET /never HTTP/1.1\r\nhost: localhost\r\n\r\n").await.unwrap();
        held.push(busy);
    }
    reaches(&running.server.counts.requests, 3).await;
    let mut over = TcpStream::connect(running.address).await.unwrap();
    assert_eq!(read_to_end(&mut over).await, b"");
    assert_eq!(running.server.counts.over_cap.load(Ordering::Relaxed), 1);
    drop(held);
    all_are_closed(&running).await;
    assert!(get(running.address, "/").await.starts_with("HTTP/1.1 200"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_finishes_what_runs_and_closes_what_rests() {
    let running = start(patient()).await;
    let mut resting = TcpStream::connect(running.address).await.unwrap();
    resting.write_all(b"GET / HTTP/1.1\r\nhost: localhost\r\n\r\n").await.unwrap();
    let mut busy = TcpStream::connect(running.address).await.unwrap();
    busy.write_all(b"GET /slow HTTP/1.1\r\nhost: localhost\r\n\r\n").await.unwrap();
    reaches(&running.server.counts.requests, 2).await;
    running.shutdown.request();
    let response = read_to_end(&mut busy).await;
    assert!(String::from_utf8_lossy(&response).ends_with("slow"), "what runs is finished");
    read_to_end(&mut resting).await;
    assert!(running.tasks.join(DEADLINE).await.is_empty(), "serve returns");
    assert!(TcpStream::connect(running.address).await.is_err(), "the port is closed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopping_half_way_through_a_body_is_over_at_the_deadline() {
    let settings = ServerSettings { drain: Duration::from_millis(300), ..patient() };
    let running = start(settings).await;
    let mut stream = TcpStream::connect(running.address).await.unwrap();
    stream.write_all(b"POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9\r\n\r\nabc").await.unwrap();
    reaches(&running.server.counts.requests, 1).await;
    running.shutdown.request();
    assert!(running.tasks.join(DEADLINE).await.is_empty(), "serve returns");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_carries_its_policy_and_json_does_not() {
    let running = start(patient()).await;
    let page = get(running.address, "/page").await;
    assert!(page.contains("content-security-policy: default-src 'none'"), "{page}");
    assert!(page.contains("referrer-policy: no-referrer"), "{page}");
    assert!(!get(running.address, "/").await.contains("content-security-policy"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_header_block_over_the_limit_is_refused() {
    let running = start(patient()).await;
    for lines in [format!("x-long: {}\r\n", "x".repeat(20_000)), "x-many: x\r\n".repeat(99)] {
        let mut stream = TcpStream::connect(running.address).await.unwrap();
        let request = format!("GET / HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n{lines}\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let response = read_to_end(&mut stream).await;
        assert!(response.starts_with(b"HTTP/1.1 431"), "{}", String::from_utf8_lossy(&response));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_path_that_can_be_read_in_two_ways_never_reaches_a_handler() {
    let running = start(patient()).await;
    for path in ["//panic", "/./panic", "/x/../panic", "/%2e%2e/panic", "/x%2fpanic", "/x\\panic"] {
        let response = get(running.address, path).await;
        assert!(response.starts_with("HTTP/1.1 400"), "{path}: {response}");
    }
    assert_eq!(running.server.counts.panics.load(Ordering::Relaxed), 0);
}

/// A listener that asks for certificates of `fleet`, and knows one of them.
fn start_with_mutual_tls(settings: ServerSettings, fleet: &Authority, folder: &std::path::Path) -> RunningServer {
    let leaf = fleet.issue("localhost");
    let path = |name: &str, text: &str| {
        let path = folder.join(name);
        std::fs::write(&path, text).unwrap();
        path
    };
    let files = TlsFiles {
        certificate: path("certificate.pem", leaf.certificate_pem()),
        key: path("key.pem", leaf.key_pem()),
        client_authority: Some(path("authority.pem", fleet.pem())),
    };
    let rule = CertificateRule {
        subject: "dns:reader.test".to_owned(),
        scopes: [Scope::Query].into_iter().collect(),
        tenants: Tenants::Listed(vec!["acme".parse().unwrap()]),
    };
    start_with(settings, Some(Tls::open(files).unwrap()), Auth::new(None, vec![rule]))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_certificate_is_a_credential() {
    let folder = tempfile::tempdir().unwrap();
    let fleet = Authority::new("fleet");
    let running = start_with_mutual_tls(patient(), &fleet, folder.path());
    for (name, want) in [("reader.test", "HTTP/1.1 200"), ("stranger.test", "HTTP/1.1 403")] {
        let connector = crate::tls::tests::client(&fleet, Some(&fleet.issue(name)));
        let stream = TcpStream::connect(running.address).await.unwrap();
        let mut stream = connector.connect("localhost".try_into().unwrap(), stream).await.unwrap();
        stream.write_all(b"GET / HTTP/1.1\r\nhost: collector.test\r\nconnection: close\r\n\r\n").await.unwrap();
        let mut response = Vec::new();
        timeout(DEADLINE, stream.read_to_end(&mut response)).await.unwrap().unwrap();
        let response = String::from_utf8_lossy(&response).into_owned();
        assert!(response.starts_with(want), "{name}: {response}");
        assert_eq!(response.ends_with("acme 0 bytes"), name == "reader.test", "{response}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handshake_that_does_not_come_about_is_closed_and_counted() {
    let folder = tempfile::tempdir().unwrap();
    // HTTP without TLS is closed at once, and silence at the deadline.
    for (sent, handshake) in [("GET / HTTP/1.1\r\nhost: localhost\r\n\r\n", NEVER), ("", Duration::from_millis(300))] {
        let settings = ServerSettings { handshake, ..patient() };
        let running = start_with_mutual_tls(settings, &Authority::new("fleet"), folder.path());
        let mut stream = TcpStream::connect(running.address).await.unwrap();
        stream.write_all(sent.as_bytes()).await.unwrap();
        assert!(!read_to_end(&mut stream).await.starts_with(b"HTTP/"), "it is not answered");
        reaches(&running.server.counts.failed_handshakes, 1).await;
        assert_eq!(running.server.counts.requests.load(Ordering::Relaxed), 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retired_connection_ends_when_it_is_evicted() {
    let running = start(ServerSettings { connections_max: 1, age_max: SHORT, ..patient() }).await;
    let mut old = TcpStream::connect(running.address).await.unwrap();
    old.write_all(b"POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 9\r\n\r\nx").await.unwrap();
    reaches(&running.server.counts.timed_out, 1).await;
    tokio::time::sleep(STALLED_REQUEST_GRACE).await;
    let _newcomer = TcpStream::connect(running.address).await.unwrap();
    read_to_end(&mut old).await;
}

#[test]
fn a_connection_has_fewer_streams_where_memory_is_short() {
    assert_eq!([64 << 20, 1 << 30].map(|bytes| ServerSettings::default().fit_into(bytes).streams_max()), [16, 100]);
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn every_deadline_closes_its_connection_less_than_a_second_late() {
        let cases: [(fn(), Duration); 12] = [
            (a_silent_connection_is_closed, SHORT),
            (a_partial_header_is_closed, SHORT),
            (a_dripped_header_is_closed_though_it_never_stops, SHORT),
            (half_a_preface_of_http2_is_closed, SHORT),
            (a_preface_of_http2_and_then_silence_is_closed_by_the_unanswered_ping_or_the_rest, SHORT * 3),
            (an_idle_connection_is_closed_later_than_a_slow_header, SHORT * 3),
            (a_stalled_body_is_answered_and_closed, SHORT * 2),
            (a_dripped_body_is_closed_though_it_never_stops, SHORT * 2),
            (a_peer_that_takes_no_answer_is_closed, SHORT * 2),
            (an_http2_peer_that_opens_no_window_is_closed, SHORT * 3),
            (stopping_half_way_through_a_body_is_over_at_the_deadline, SHORT * 2),
            (a_handshake_that_does_not_come_about_is_closed_and_counted, SHORT),
        ];
        for (number, (case, deadline)) in cases.into_iter().enumerate() {
            let begun = Instant::now();
            case();
            assert!(begun.elapsed() < deadline + Duration::from_secs(1), "case {number} took {:?}", begun.elapsed());
        }
    }
}
