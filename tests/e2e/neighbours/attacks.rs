//! What a caller may do with the least scope that allows it: valid requests that nest, repeat and enlarge ordinary requests.
//!
//! Each attack is one round that its threads repeat until the time is over. Their responses are counted by status, which
//! shows that an attack reached what it aims at.

use super::{Endpoints, generated};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::thread;
use std::time::Duration;
use testkit::http_client::percent_encoded;
use testkit::log_load::LogLoad;
use tests::senders::start_time;

/// One round; the number tells its threads apart.
type Attack = fn(&Endpoints, usize);

/// Name, threads, round.
pub(super) const ATTACKS: &[(&str, usize, Attack)] = &[
    // These two come first, so that the queries have data to read.
    ("otlp: as fast as it goes", 16, flood),
    ("otlp: generated", 4, |endpoints, _| otlp_generated(endpoints)),
    ("promql: labels that grow", 2, |endpoints, _| promql(endpoints, &growing_labels(9))),
    ("promql: large expressions", 4, |endpoints, _| promql(endpoints, &large_patterns(60))),
    ("promql: a long subquery", 4, |endpoints, _| promql(endpoints, "sum_over_time(big[1h:1ms])")),
    ("promql: generated", 4, |endpoints, _| promql(endpoints, &generated::promql())),
    ("search: generated", 4, |endpoints, _| search(endpoints)),
    ("other queries: generated", 4, |endpoints, _| other_routes(endpoints)),
    ("cache: generated", 3, |endpoints, _| cache_generated(endpoints)),
    ("cache: a key against a pattern", 2, |endpoints, _| cache_pattern(endpoints)),
    ("cache: long commands", 3, cache_long),
    ("cache: scripts", 3, cache_scripts),
    ("cache: batches of large values", 3, |endpoints, _| cache_batches(endpoints)),
    ("cache: announced bytes", 1, |endpoints, _| announced(endpoints)),
    ("silent connections: cache", 1, |endpoints, _| silent(endpoints, endpoints.cache, b"")),
    ("silent connections: page", 1, |endpoints, _| silent(endpoints, endpoints.web, b"GET / HTTP/1.1\r\nhost: ")),
    ("silent connections: queue", 1, |endpoints, _| silent(endpoints, endpoints.queue, b"POST ")),
    ("silent connections: OTLP", 1, |endpoints, _| {
        silent(endpoints, endpoints.otlp_http, b"POST /v1/logs HTTP/1.1\r\n")
    }),
    ("long polls: queue", 1, |endpoints, _| {
        let head = format!("host: localhost\r\nauthorization: Bearer {}\r\ncontent-length: 17", endpoints.queue_token);
        let pull = format!(
            "POST /api/v1/queue/topics/empty/subscriptions/s/pull HTTP/1.1\r\n{head}\r\n\r\n{{\"wait_ms\":30000}}"
        );
        silent(endpoints, endpoints.queue, pull.as_bytes());
    }),
    ("long polls: cache", 1, |endpoints, _| {
        silent(endpoints, endpoints.cache, format!("AUTH {}\r\nBLPOP empty 0\r\n", endpoints.cache_token).as_bytes())
    }),
    ("slow readers: cache", 1, |endpoints, _| {
        slow_readers(endpoints, endpoints.cache_http, &endpoints.cache_token, "/v1/cache/big/1")
    }),
    ("slow readers: queue", 1, |endpoints, _| {
        slow_readers(endpoints, endpoints.queue, &endpoints.queue_token, "/api/v1/queue/topics/slow/messages?limit=100")
    }),
    ("slow readers: exports", 1, |endpoints, _| {
        slow_readers(endpoints, endpoints.web, &endpoints.query, "/api/v1/logs/export?since=1h")
    }),
    ("queue: large batches", 3, |endpoints, _| queue_batches(endpoints)),
    ("queue: generated", 3, |endpoints, _| queue_generated(endpoints)),
];

/// One request whose response is awaited only until the attack ends.
fn send(endpoints: &Endpoints, at: SocketAddr, token: &str, method: &str, path: &str, body: &[u8]) {
    let Ok(mut stream) = TcpStream::connect_timeout(&at, Duration::from_secs(2)) else {
        return thread::sleep(Duration::from_millis(20));
    };
    let form = if path.starts_with("/api/v1/query") { "application/x-www-form-urlencoded" } else { "application/json" };
    let head = format!(
        "{method} {path} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer {token}\r\ncontent-type: {form}\r\ncontent-length: {}\r\n\
         connection: close\r\n\r\n",
        body.len()
    );
    if stream.write_all(head.as_bytes()).and_then(|()| stream.write_all(body)).is_err() {
        return;
    }
    read_until_over(endpoints, &mut stream);
}

fn read_until_over(endpoints: &Endpoints, stream: &mut TcpStream) {
    basics::ignore_error(stream.set_read_timeout(Some(Duration::from_millis(100))), "it then ends with its connection");
    let mut bytes = vec![0; 64 * 1024];
    let mut is_first = true;
    while !endpoints.is_over() {
        match stream.read(&mut bytes) {
            Ok(0) => return,
            Ok(count) if std::mem::take(&mut is_first) => {
                // The status of HTTP, or the `+OK` of a login.
                let start = bytes[..count].strip_prefix(b"HTTP/1.1 ").unwrap_or(&bytes[..count]);
                endpoints.count_response(String::from_utf8_lossy(&start[..start.len().min(3)]).into_owned());
            }
            Ok(_) => {}
            Err(error) if matches!(error.kind(), std::io::ErrorKind::WouldBlock | std::io::ErrorKind::TimedOut) => {}
            Err(_) => return,
        }
    }
}

fn promql(endpoints: &Endpoints, query: &str) {
    let body = format!("query={}", percent_encoded(query));
    send(endpoints, endpoints.web, &endpoints.query, "POST", "/api/v1/query", body.as_bytes());
}

/// Each level makes a label ten times longer.
fn growing_labels(levels: usize) -> String {
    let begin = "label_replace(big,\"z\",\"0123456789\",\"\",\"\")".to_owned();
    (0..levels).fold(begin, |inner, _| format!("label_replace({inner},\"z\",\"{}\",\"z\",\"(.*)\")", "$1".repeat(10)))
}

fn large_patterns(count: usize) -> String {
    let matchers: String = (0..count).map(|number| format!(",l{number}=~\"\\\\pL{{200}}\"")).collect();
    format!("{{x=\"y\"{matchers}}}")
}

fn search(endpoints: &Endpoints) {
    let body = serde_json::json!({ "q": generated::search(), "since": "30d" }).to_string();
    send(endpoints, endpoints.web, &endpoints.query, "POST", "/api/v1/logs/query", body.as_bytes());
}

fn other_routes(endpoints: &Endpoints) {
    send(endpoints, endpoints.web, &endpoints.query, "GET", &generated::query_path(), b"");
}

fn cache_generated(endpoints: &Endpoints) {
    let lines = generated::cache_commands();
    let words = lines.iter().map(|line| line.split_whitespace().map(str::as_bytes).collect::<Vec<_>>());
    cache(endpoints, &words.map(|words| command(&words)).collect::<Vec<_>>());
}

fn queue_generated(endpoints: &Endpoints) {
    for (method, path, body) in generated::queue_requests() {
        send(endpoints, endpoints.queue, &endpoints.queue_token, method, &path, body.to_string().as_bytes());
    }
}

fn otlp_generated(endpoints: &Endpoints) {
    let (path, body) = generated::otlp_request();
    send(endpoints, endpoints.otlp_http, &endpoints.ingest, "POST", path, body.as_bytes());
}

/// A command in the protocol of Redis.
fn command(words: &[&[u8]]) -> Vec<u8> {
    let mut bytes = format!("*{}\r\n", words.len()).into_bytes();
    for word in words {
        bytes.extend_from_slice(format!("${}\r\n", word.len()).as_bytes());
        bytes.extend_from_slice(word);
        bytes.extend_from_slice(b"\r\n");
    }
    bytes
}

/// Commands on one connection, whose replies are read and forgotten.
fn cache(endpoints: &Endpoints, commands: &[Vec<u8>]) {
    let Ok(mut stream) = TcpStream::connect_timeout(&endpoints.cache, Duration::from_secs(2)) else { return };
    // The proxy stops reading from a client that reads no replies.
    stream.set_write_timeout(Some(Duration::from_secs(2))).unwrap();
    let login = command(&[b"AUTH", endpoints.cache_token.as_bytes()]);
    let sent = stream.write_all(&login).and_then(|()| commands.iter().try_for_each(|bytes| stream.write_all(bytes)));
    if sent.and_then(|()| stream.write_all(&command(&[b"QUIT"]))).is_ok() {
        read_until_over(endpoints, &mut stream);
    }
}

fn cache_pattern(endpoints: &Endpoints) {
    let key = vec![b'a'; 200_000];
    let pattern = [b"*".as_slice(), &vec![b'a'; 100_000], b"b"].concat();
    let many = [b"*a".repeat(500), b"b".to_vec()].concat();
    cache(
        endpoints,
        &[
            command(&[b"SET", &key, b"1"]),
            command(&[b"KEYS", &pattern]),
            command(&[b"KEYS", &many]),
            command(&[b"SCAN", b"0", b"MATCH", &pattern, b"COUNT", b"1000000"]),
        ],
    );
}

fn cache_long(endpoints: &Endpoints, number: usize) {
    let list = format!("list{number}").into_bytes();
    let words: Vec<Vec<u8>> =
        (0..100_000).map(|word| format!("{:08}", word * 7_919 % 1_000_003).into_bytes()).collect();
    let mut push: Vec<&[u8]> = vec![b"RPUSH", &list];
    push.extend(words.iter().map(Vec::as_slice));
    let mut set: Vec<&[u8]> = vec![b"SADD", b"set"];
    set.extend(words.iter().map(Vec::as_slice));
    cache(
        endpoints,
        &[
            command(&push),
            command(&set),
            command(&[b"SORT", &list, b"ALPHA", b"DESC"]),
            command(&[b"SUNIONSTORE", b"copy", b"set", b"set"]),
            command(&[b"SINTER", b"set", b"copy"]),
            command(&[b"LRANGE", &list, b"0", b"-1"]),
            command(&[b"LREM", &list, b"0", b"nothing"]),
            command(&[b"KEYS", b"*"]),
            command(&[b"FLUSHALL"]),
        ],
    );
}

/// Scripts that take all of their memory and time. Each is new, so it starts on the event loop. One thread kills the others' scripts.
fn cache_scripts(endpoints: &Endpoints, number: usize) {
    if number == 0 {
        return cache(endpoints, &[command(&[b"SCRIPT", b"KILL"])]);
    }
    let scripts = [
        "local s = 'x' while true do s = s .. s end",
        "local t = {} for i = 1, 1e9 do t[i] = {} end",
        "local t = {('x'):rep(1e4)} t[2], t[3] = t, t return t",
        "local s = ('x'):rep(6e4) for i = 1, 100 do s:upper() end",
        "for i = 1, 1e9 do redis.call('rpush', 'grown', ('x'):rep(1e4)) end",
        &format!("local a return {}a", "a or ".repeat(20_000)),
        "string.find(('a'):rep(99), ('a*'):rep(50) .. 'b')",
    ];
    let unique = |script: &str| format!("{script} -- {:?}", std::time::Instant::now());
    cache(endpoints, &scripts.map(|script| command(&[b"EVAL", unique(script).as_bytes(), b"0"])));
}

fn cache_batches(endpoints: &Endpoints) {
    let value = vec![b'v'; 12 << 20];
    for key in 0..4 {
        send(endpoints, endpoints.cache_http, &endpoints.cache_token, "PUT", &format!("/v1/cache/big/{key}"), &value);
    }
    let keys: Vec<_> = (0..200).map(|key| format!("big:{}", key % 4)).collect();
    let batch = serde_json::json!({ "get": keys }).to_string();
    send(endpoints, endpoints.cache_http, &endpoints.cache_token, "POST", "/v1/batch", batch.as_bytes());
}

fn announced(endpoints: &Endpoints) {
    let mut held = Vec::new();
    for bytes in [16 << 20, 1 << 20, 64 << 10, 4 << 10, 256] {
        for at in [endpoints.cache_http, endpoints.queue].into_iter().cycle().take(32) {
            let (path, token) = if at == endpoints.queue {
                ("POST /api/v1/queue/topics/a/messages", &endpoints.queue_token)
            } else {
                ("PUT /v1/cache/a/1", &endpoints.cache_token)
            };
            let Ok(mut stream) = TcpStream::connect_timeout(&at, Duration::from_secs(1)) else { continue };
            let head = format!(
                "{path} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer {token}\r\ncontent-length: {bytes}\r\n\r\nx"
            );
            if stream.write_all(head.as_bytes()).is_ok() {
                held.push(stream);
            }
        }
    }
    hold(endpoints, held);
}

/// As many connections as there may be files, that say `start` and nothing more.
fn silent(endpoints: &Endpoints, at: SocketAddr, start: &[u8]) {
    let mut held = Vec::new();
    while held.len() < 970 && !endpoints.is_over() {
        let Ok(mut stream) = TcpStream::connect_timeout(&at, Duration::from_millis(500)) else { break };
        if stream.write_all(start).is_ok() {
            held.push(stream);
        }
    }
    hold(endpoints, held);
}

fn hold(endpoints: &Endpoints, held: Vec<TcpStream>) {
    while !endpoints.is_over() {
        thread::sleep(Duration::from_millis(20));
    }
    drop(held);
}

/// Sixty who ask for much and read nothing.
fn slow_readers(endpoints: &Endpoints, at: SocketAddr, token: &str, path: &str) {
    let value = vec![b'v'; 1 << 20];
    match at {
        at if at == endpoints.cache_http => send(endpoints, at, token, "PUT", path, &vec![b'v'; 12 << 20]),
        at if at == endpoints.queue => {
            for _ in 0..15 {
                send(endpoints, at, token, "POST", "/api/v1/queue/topics/slow/messages", &value);
            }
        }
        _ => {}
    }
    let mut held = Vec::new();
    for _ in 0..60 {
        let Ok(mut stream) = TcpStream::connect_timeout(&at, Duration::from_secs(1)) else { continue };
        let head = format!("GET {path} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer {token}\r\n\r\n");
        if stream.write_all(head.as_bytes()).is_ok() {
            held.push(stream);
        }
    }
    hold(endpoints, held);
}

fn queue_batches(endpoints: &Endpoints) {
    let data = "x".repeat(1_000);
    let messages: Vec<_> = (0..1_000).map(|number| serde_json::json!({ "data": { "n": number, "x": data } })).collect();
    let batch = serde_json::json!({ "messages": messages }).to_string();
    let topic = "/api/v1/queue/topics/flood";
    send(
        endpoints,
        endpoints.queue,
        &endpoints.queue_token,
        "POST",
        &format!("{topic}/messages/batch"),
        batch.as_bytes(),
    );
    send(endpoints, endpoints.queue, &endpoints.queue_token, "GET", &format!("{topic}/messages?limit=1000"), b"");
    let seek = br#"{"to": "earliest"}"#;
    send(
        endpoints,
        endpoints.queue,
        &endpoints.queue_token,
        "POST",
        &format!("{topic}/subscriptions/s/pull"),
        b"{\"max_messages\": 1000}",
    );
    send(endpoints, endpoints.queue, &endpoints.queue_token, "POST", &format!("{topic}/subscriptions/s/seek"), seek);
}

/// Log records in requests of 2,000, one after the other.
fn flood(endpoints: &Endpoints, number: usize) {
    let mut load = LogLoad::new(&format!("flood-{number}"), number as u64, start_time());
    while !endpoints.is_over() {
        let body = load.request(2_000).body;
        basics::ignore_error(ask_protobuf(endpoints, &body), "who is refused sends the next one");
    }
}

fn ask_protobuf(endpoints: &Endpoints, body: &[u8]) -> std::io::Result<()> {
    let mut connection = testkit::http_client::HttpConnection::connect(endpoints.otlp_http, Duration::from_secs(10))?;
    let bearer = format!("Bearer {}", endpoints.ingest);
    let headers = [("content-type", "application/x-protobuf"), ("authorization", bearer.as_str())];
    connection
        .request("POST", "/v1/logs", &headers, body)
        .map(|response| endpoints.count_response(response.status.to_string()))
}
