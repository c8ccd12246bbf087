//! One client of the cache does its worst, and others are served as before: long commands, answers that nobody reads, bytes that are
//! only announced, connections that never say who they are.

use super::ask;
use super::backend::RedisServer;
use super::process::{CacheProcess, Typist, request};
use super::services::{security, token};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{NETWORK_DEADLINE, free_address};

/// The longest of many short requests, while `is_over` is not set.
fn worst_wait(is_over: &AtomicBool, mut ask: impl FnMut()) -> Duration {
    let mut worst = Duration::ZERO;
    while !is_over.load(Ordering::Relaxed) {
        let begun = Instant::now();
        ask();
        worst = worst.max(begun.elapsed());
        std::thread::sleep(Duration::from_millis(5));
    }
    worst
}

/// Each long command takes hundreds of milliseconds here, in which nobody else waits.
#[test]
fn long_commands_of_one_tenant_hold_up_neither_other_tenants_nor_requests_over_http() {
    let dir = tempfile::tempdir().unwrap();
    let [(own, own_entry), (other, entry)] = [token("own"), token("other")];
    let security = security(dir.path(), &[&own_entry, &entry.replace("\"default\"", "\"other\"")]);
    let cache = CacheProcess::start_in(dir.path(), "memory: 512MiB", &security);
    let open = |token: &str| {
        let mut client = cache.open();
        assert_eq!(client.say(&format!("auth {token}")), "OK");
        client
    };
    let mut large = open(&own);
    for part in 0..50 {
        let elements = (0..10_000).map(|number| ((number * 7919 + part) % 1_000_003).to_string());
        assert_eq!(large.say_words("rpush list", elements), (10_000 * (part + 1)).to_string());
        let pairs = (0..10_000).map(|number| format!("{part}:{number}"));
        assert_eq!(large.say_words("mset", pairs), "OK");
    }
    let is_over = AtomicBool::new(false);
    let mut neighbours = [open(&other), open(&other), open(&other), open(&other)];
    let bearer = format!("Bearer {other}");
    let read = || assert_eq!(ask(&cache, "GET", "/v1/cache/a/b", &[("authorization", &bearer)], "").0, 404);
    let look = || assert_eq!(ask(&cache, "GET", "/healthz", &[], "").0, 200);
    let (waits, longest) = std::thread::scope(|threads| {
        let is_over = &is_over;
        let own = neighbours.iter_mut();
        let mut waiting: Vec<_> = own
            .map(|client| threads.spawn(move || worst_wait(is_over, || assert_eq!(client.say("get a"), ""))))
            .collect();
        waiting.push(threads.spawn(move || worst_wait(is_over, read)));
        waiting.push(threads.spawn(move || worst_wait(is_over, look)));
        let longest = ["sort list alpha limit 0 1", "keys *nothing*", "sort list limit 0 1", "flushall"].map(|line| {
            let begun = Instant::now();
            large.say(line);
            begun.elapsed()
        });
        is_over.store(true, Ordering::Relaxed);
        (waiting.into_iter().map(|waiting| waiting.join().unwrap()).collect::<Vec<_>>(), longest)
    });
    let longest = longest.into_iter().max().unwrap();
    assert!(longest > Duration::from_millis(50), "nothing took long: {longest:?}");
    assert!(waits.iter().all(|wait| *wait < longest.max(Duration::from_millis(200)) / 2), "{waits:?} of {longest:?}");
    cache.stop();
}

#[test]
fn a_pattern_that_would_be_tried_for_minutes_is_refused() {
    let cache = CacheProcess::start("");
    let mut client = cache.connect();
    client.write_all(&request(&[b"set", &[b'a'; 200_000], b"1"])).unwrap();
    let pattern = [b"*".as_slice(), &[b'a'; 100_000], b"b"].concat();
    client.write_all(&request(&[b"keys", &pattern])).unwrap();
    let pattern = [b"*".as_slice(), &[b'a'; 1_000], b"b"].concat();
    client.write_all(&request(&[b"keys", &pattern])).unwrap();
    let wanted = b"+OK\r\n-ERR a pattern may have 1024 bytes\r\n*0\r\n";
    let mut told = vec![0; wanted.len()];
    client.read_exact(&mut told).unwrap();
    assert_eq!(String::from_utf8_lossy(&told), String::from_utf8_lossy(wanted));
    cache.stop();
}

#[test]
fn answers_that_nobody_reads_and_bytes_that_are_only_announced_stay_within_the_memory_budget() {
    let cache = CacheProcess::start("memory: { budget: 256MiB }\n");
    let value = "x".repeat(12_000_000);
    assert_eq!(ask(&cache, "PUT", "/v1/cache/big/1", &[], &value).0, 204);
    let mut held = Vec::new();
    for _ in 0..60 {
        let mut deaf = TcpStream::connect(cache.http).unwrap();
        deaf.write_all(b"GET /v1/cache/big/1 HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
        held.push(deaf);
        let mut deaf = cache.connect();
        deaf.write_all(&b"get big:1\r\n".repeat(20)).unwrap();
        held.push(deaf);
    }
    std::thread::sleep(Duration::from_millis(500));
    assert!(cache.memory_kib() < 400 * 1024, "{} KiB", cache.memory_kib());
    drop(held);
    // Memory and places come back as connections end, or have rested for long enough.
    let wait_for = |method: &str, path: &str, body: &str, status: u16| {
        let begun = Instant::now();
        let ask = || HttpConnection::connect(cache.http, NETWORK_DEADLINE)?.request(method, path, &[], body.as_bytes());
        while ask().map_or(0, |answer| answer.status) != status {
            assert!(begun.elapsed() < Duration::from_secs(10), "{method} {path}");
            std::thread::sleep(Duration::from_millis(50));
        }
    };
    wait_for("GET", "/v1/cache/big/1", "", 200);
    let mut liars = Vec::new();
    for _ in 0..80 {
        let mut liar = TcpStream::connect(cache.http).unwrap();
        liar.write_all(b"PUT /v1/cache/a/1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 16777216\r\n\r\nx").unwrap();
        liars.push(liar);
    }
    wait_for("PUT", "/v1/cache/a/2", &value, 204);
    drop(liars);
    cache.stop();
}

#[test]
fn a_batch_that_gets_too_much_is_refused_and_changes_nothing() {
    let cache = CacheProcess::start("");
    let value = "x".repeat(6_000_000);
    (0..3).for_each(|key| assert_eq!(ask(&cache, "PUT", &format!("/v1/cache/big/{key}"), &[], &value).0, 204));
    let batch = r#"{"put": [{"key": "a", "value": "1"}], "get": ["big:0", "big:1", "big:2"]}"#;
    let (status, told) = ask(&cache, "POST", "/v1/batch", &[], batch);
    assert!(status == 413 && told.contains("ask for fewer"), "{status} {told}");
    assert_eq!(cache.say("exists a"), "0");
    let (status, told) = ask(&cache, "POST", "/v1/batch", &[], r#"{"get": ["big:0", "big:1"]}"#);
    assert_eq!((status, told.len()), (200, 2 * value.len() + r#"{"values":{"big:0":"","big:1":""}}"#.len()));
    cache.stop();
}

/// Both a connection that says nothing and one that guesses.
#[test]
fn who_does_not_log_in_is_disconnected_and_who_guesses_waits() {
    let dir = tempfile::tempdir().unwrap();
    let (known, entry) = token("shop");
    let cache = CacheProcess::start_in(dir.path(), "", &security(dir.path(), &[&entry]));
    let mut member = cache.open();
    assert_eq!(member.say(&format!("auth {known}")), "OK");
    let (mut silent, begun) = (cache.open(), Instant::now());
    std::thread::scope(|threads| {
        threads.spawn(|| {
            let mut guesser = cache.open();
            let begun = Instant::now();
            for guess in 0..11 {
                let line = if guess % 2 == 0 { "auth otr_wrong" } else { "hello 3 auth default otr_wrong" };
                assert!(guesser.say(line).starts_with("WRONGPASS"));
            }
            assert!(begun.elapsed() >= Duration::from_secs(1), "{:?}", begun.elapsed());
        });
    });
    assert!(cache.printed().contains("its password is no token"), "{}", cache.printed());
    assert_eq!(silent.hear_to_end(), "");
    assert!(begun.elapsed() >= Duration::from_secs(9), "{:?}", begun.elapsed());
    assert_eq!(member.say("ping"), "PONG", "one that has logged in stays");
    cache.stop();
}

#[test]
fn a_tenant_sees_its_own_counts_and_an_administrator_those_of_all() {
    let dir = tempfile::tempdir().unwrap();
    let [(own, own_entry), (other, entry), (admin, admin_entry)] = [token("own"), token("other"), token("admin")];
    let entries =
        [own_entry, entry.replace("\"default\"", "\"other\""), admin_entry.replace("[cache]", "[cache, admin]")];
    let security = security(dir.path(), &entries.each_ref().map(String::as_str));
    let cache = CacheProcess::start_in(dir.path(), "namespaces: [{ name: secret }]", &security);
    let mut writer = cache.open();
    assert_eq!(writer.say(&format!("auth {other}")), "OK");
    (0..500).for_each(|number| assert_eq!(writer.say(&format!("set secret:{number} x")), "OK"));
    let told = |token: &str, path: &str| {
        let (status, told) = ask(&cache, "GET", path, &[("authorization", &format!("Bearer {token}"))], "");
        assert_eq!(status, 200, "{path}: {told}");
        told
    };
    for path in ["/v1/stats", "/v1/overview"] {
        let (seen, all) = (told(&own, path), told(&admin, path));
        assert!(seen.contains("\"keys\":0") && !seen.contains("secret"), "{path}: {seen}");
        assert!(all.contains("\"keys\":500") && all.contains("secret"), "{path}: {all}");
    }
    let info = |token: &str| cache.talk(&[&format!("auth {token}"), "info"]).pop().unwrap();
    assert!(
        info(&own).contains("used_memory:0\r\n") && info(&own).contains("connected_clients:1\r\n"),
        "{}",
        info(&own)
    );
    assert!(!info(&admin).contains("used_memory:0\r\n"), "{}", info(&admin));
    cache.stop();
}

#[test]
fn a_script_or_a_pause_that_holds_up_a_server_is_ended_through_the_same_address() {
    let address = free_address().unwrap();
    let _server = RedisServer::with(address, &["--busy-reply-threshold", "100"]);
    let dir = tempfile::tempdir().unwrap();
    let cache = CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}/1\" }}"), "");
    let mut runaway = cache.connect();
    runaway.write_all(&request(&[b"eval", b"while true do end", b"0"])).unwrap();
    std::thread::sleep(Duration::from_millis(300));
    let begun = Instant::now();
    assert_eq!(cache.say("script kill"), "OK");
    assert!(begun.elapsed() < Duration::from_secs(1), "{:?}", begun.elapsed());
    assert_eq!(cache.say("set a 1"), "OK");
    assert!(cache.say("function kill").starts_with("NOTBUSY"));
    Typist::to(address).say("client pause 20000 write");
    let mut writer = cache.open();
    writer.send("set a 2");
    std::thread::sleep(Duration::from_millis(50));
    assert_eq!(cache.say("client unpause"), "OK");
    assert_eq!(writer.hear(), "OK");
    assert!(begun.elapsed() < Duration::from_secs(5), "{:?}", begun.elapsed());
    cache.stop();
}

#[test]
fn before_a_server_clients_that_ask_for_much_and_read_nothing_hold_up_nobody() {
    let address = free_address().unwrap();
    let _server = RedisServer::with(address, &[]);
    let dir = tempfile::tempdir().unwrap();
    let cache = CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}\" }}"), "");
    cache.say(&format!("set big {}", "x".repeat(1_000_000)));
    let before = cache.memory_kib();
    let deaf: Vec<TcpStream> = (0..10)
        .map(|_| {
            let mut deaf = cache.connect();
            deaf.write_all(&b"get big\r\n".repeat(300)).unwrap();
            deaf
        })
        .collect();
    let mut bystander = cache.open();
    let begun = Instant::now();
    let mut worst = Duration::ZERO;
    while begun.elapsed() < Duration::from_secs(2) {
        let asked = Instant::now();
        assert_eq!(bystander.say("get none"), "");
        worst = worst.max(asked.elapsed());
        std::thread::sleep(Duration::from_millis(10));
    }
    assert!(worst < Duration::from_secs(1), "{worst:?}");
    assert!(cache.memory_kib() < before + 300 * 1024, "{} KiB after {before}", cache.memory_kib());
    drop(deaf);
    cache.stop();
}

#[test]
fn what_the_embedded_cache_lacks_is_refused_with_a_word_that_no_client_swallows() {
    let cache = CacheProcess::start("");
    let told = cache.say("eval x 0");
    assert!(told.starts_with("UNSUPPORTED unknown command 'eval'"), "{told}");
    cache.stop();
}
