//! One client of the cache misbehaves, and the others are served as before: long commands, unread replies, bytes that are announced but
//! never sent, connections that never authenticate.

use super::ask;
use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient, request};
use super::services::{security, token};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, eventually, reserve_address};

/// The transaction runs for about a minute, and is ended with the process.
#[test]
fn long_commands_of_one_tenant_hold_up_neither_other_tenants_nor_requests_over_http() {
    let dir = tempfile::tempdir().unwrap();
    let [(tenant_token, own_entry), (other, entry)] = [token("own"), token("other")];
    let security = security(dir.path(), &[&own_entry, &entry.replace("\"default\"", "\"other\"")]);
    let cache = CacheProcess::start_in(dir.path(), "memory: 512MiB", &security);
    let open = |token: &str| {
        let mut client = cache.open();
        assert_eq!(client.say(&format!("auth {token}")), "OK");
        client
    };
    let mut large = open(&tenant_token);
    assert_eq!(large.say("select 1"), "OK");
    assert_eq!(large.say_words("sadd set", (0..200_000).map(|number| number.to_string())), "200000");
    assert_eq!([large.say("select 0"), large.say("multi"), large.say("select 1")], ["OK", "OK", "QUEUED"]);
    large.send(&["sintercard 4 set set set set"; 1_000].join("\r\n"));
    assert!((0..1_000).all(|_| large.hear() == "QUEUED"));
    large.send("exec");
    let own_read =
        format!("GET /v1/cache/a/b HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {tenant_token}\r\n\r\n");
    let bearer = format!("Bearer {other}");
    let mut waiting = Vec::new();
    // Each worker gets some of these connections.
    for _ in 0..32 {
        let mut stream = TcpStream::connect(cache.http).unwrap();
        stream.write_all(own_read.as_bytes()).unwrap();
        waiting.push(stream);
        assert_eq!(open(&other).say("get a"), "");
        assert_eq!(ask(&cache, "GET", "/v1/cache/a/b", &[("authorization", &bearer)], "").0, 404);
        assert_eq!(ask(&cache, "GET", "/healthz", &[], "").0, 200);
    }
    assert!(large.ends_silent(), "the transaction has ended before the others were answered");
}

/// No hook of Lua sees the time of a pattern. The script is ended with the process.
#[test]
fn an_endless_script_of_one_tenant_holds_up_no_other_and_cannot_be_seen_or_killed_by_it() {
    let dir = tempfile::tempdir().unwrap();
    let [(tenant_token, own_entry), (other, entry)] = [token("own"), token("other")];
    let security = security(dir.path(), &[&own_entry, &entry.replace("\"default\"", "\"other\"")]);
    let cache = CacheProcess::start_in(dir.path(), "scripts: { timeout: 1h, busy_after: 1ms }", &security);
    let say = |token: &str, line: &str| cache.talk(&[&format!("auth {token}"), line]).pop().unwrap();
    let digest = say(&tenant_token, "script load \"string.find(('a'):rep(99), ('a*'):rep(50) .. 'b')\"");
    let mut endless = cache.open();
    assert_eq!([endless.say(&format!("auth {tenant_token}")), endless.say("set a secret")], ["OK", "OK"]);
    endless.send(&format!("evalsha {digest} 0"));
    super::scripts::wait_until_busy(|| say(&tenant_token, "ping"));
    // Each worker gets some of these connections.
    for _ in 0..32 {
        assert_eq!(say(&other, "eval \"return redis.call('exists', 'a')\" 0"), "0");
    }
    assert_eq!(say(&other, "eval \"return #string.rep('x', 1e6)\" 0"), "1000000", "also one that needs a thread");
    assert!(say(&other, &format!("evalsha {digest} 0")).starts_with("NOSCRIPT"));
    assert!(say(&other, "script kill").starts_with("NOTBUSY"));
    assert!(endless.ends_silent());
}

/// The reads would take minutes, and hold up every client of the tenant.
#[test]
fn a_transaction_whose_client_has_left_makes_its_changes_and_skips_its_reads() {
    let cache = CacheProcess::start("");
    let mut leaver = cache.open();
    assert_eq!(leaver.say_words("sadd set", (0..50_000).map(|number| number.to_string())), "50000");
    assert_eq!([leaver.say("multi"), leaver.say("set first 1")], ["OK", "QUEUED"]);
    for _ in 0..20 {
        leaver.send(&["sintercard 2 set set"; 1_000].join("\r\n"));
        assert!((0..1_000).all(|_| leaver.hear() == "QUEUED"));
    }
    assert_eq!(leaver.say("set last 2"), "QUEUED");
    leaver.send("exec");
    let reply = leaver.hear_all();
    assert!(reply.starts_with("-UNAVAILABLE the writes of the transaction were executed"), "{reply}");
    assert_eq!(cache.talk(&["get first", "get last"]), ["1", "2"]);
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
    let wanted = b"+OK\r\n-ERR a pattern may have at most 1024 bytes\r\n*0\r\n";
    let mut told = vec![0; wanted.len()];
    client.read_exact(&mut told).unwrap();
    assert_eq!(String::from_utf8_lossy(&told), String::from_utf8_lossy(wanted));
    cache.stop();
}

#[test]
fn a_batch_that_gets_too_much_is_refused_and_changes_nothing() {
    check_long_batch(CacheProcess::start(""));
}

fn check_long_batch(cache: CacheProcess) {
    let value = "x".repeat(6_000_000);
    for key in 0..3 {
        assert_eq!(ask(&cache, "PUT", &format!("/v1/cache/big/{key}"), &[], &value).0, 204);
    }
    let batch = r#"{"put": [{"key": "a", "value": "1"}], "get": ["big:0", "big:1", "big:2"]}"#;
    let (status, told) = ask(&cache, "POST", "/v1/batch", &[], batch);
    assert!(status == 413 && told.contains("request fewer"), "{status} {told}");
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
    let begun = Instant::now();
    let mut silent = cache.open();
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
    assert!(cache.printed().contains("the password is not a known token"), "{}", cache.printed());
    assert_eq!(silent.hear_to_end(), "");
    assert!(begun.elapsed() >= Duration::from_secs(9), "{:?}", begun.elapsed());
    assert_eq!(member.say("ping"), "PONG", "one that has logged in stays");
    cache.stop();
}

#[test]
fn a_tenant_sees_its_own_counts_and_an_administrator_those_of_all() {
    let dir = tempfile::tempdir().unwrap();
    let [(tenant_token, own_entry), (other, entry), (admin, admin_entry)] =
        [token("own"), token("other"), token("admin")];
    let entries =
        [own_entry, entry.replace("\"default\"", "\"other\""), admin_entry.replace("[cache]", "[cache, admin]")];
    let security = security(dir.path(), &entries.each_ref().map(String::as_str));
    let cache = CacheProcess::start_in(dir.path(), "namespaces: [{ name: secret }]", &security);
    let mut writer = cache.open();
    assert_eq!(writer.say(&format!("auth {other}")), "OK");
    for number in 0..500 {
        assert_eq!(writer.say(&format!("set secret:{number} x")), "OK");
    }
    let told = |token: &str, path: &str| {
        let (status, told) = ask(&cache, "GET", path, &[("authorization", &format!("Bearer {token}"))], "");
        assert_eq!(status, 200, "{path}: {told}");
        told
    };
    for path in ["/v1/stats", "/v1/overview"] {
        let seen = told(&tenant_token, path);
        let all = told(&admin, path);
        assert!(seen.contains("\"keys\":0") && !seen.contains("secret"), "{path}: {seen}");
        assert!(all.contains("\"keys\":500") && all.contains("secret"), "{path}: {all}");
    }
    let info = |token: &str| cache.talk(&[&format!("auth {token}"), "info"]).pop().unwrap();
    let seen = info(&tenant_token);
    assert!(seen.contains("used_memory:0\r\n") && seen.contains("connected_clients:1\r\n"), "{seen}");
    assert!(!info(&admin).contains("used_memory:0\r\n"), "{}", info(&admin));
    cache.stop();
}

#[test]
fn what_the_embedded_cache_lacks_is_refused_with_a_word_that_no_client_swallows() {
    let cache = CacheProcess::start("");
    let told = cache.say("fcall x 0");
    assert!(told.starts_with("UNSUPPORTED unknown command 'fcall'"), "{told}");
    cache.stop();
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn responses_that_nobody_reads_and_bytes_that_are_only_announced_stay_within_the_memory_budget() {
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
            let ask = || HttpConnection::connect(cache.http, DEADLINE)?.request(method, path, &[], body.as_bytes());
            let begun = Instant::now();
            eventually(&format!("{method} {path} succeeds"), || ask().is_ok_and(|response| response.status == status));
            assert!(begun.elapsed() < Duration::from_secs(10), "{method} {path}");
        };
        wait_for("GET", "/v1/cache/big/1", "", 200);
        let mut liars = Vec::new();
        for _ in 0..80 {
            let mut liar = TcpStream::connect(cache.http).unwrap();
            liar.write_all(b"PUT /v1/cache/a/1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 16777216\r\n\r\nx")
                .unwrap();
            liars.push(liar);
        }
        wait_for("PUT", "/v1/cache/a/2", &value, 204);
        drop(liars);
        cache.stop();
    }

    #[test]
    #[ignore = "suite limits"]
    fn before_a_server_clients_that_ask_for_much_and_read_nothing_hold_up_nobody() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let dir = tempfile::tempdir().unwrap();
        let cache = CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}\" }}"), "");
        assert_eq!(cache.say("setrange big 999999 x"), "1000000");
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
        while begun.elapsed() < Duration::from_secs(2) {
            assert_eq!(bystander.say("get none"), "");
            std::thread::sleep(Duration::from_millis(10));
        }
        assert!(cache.peak_kib() < before + 300 * 1024, "{} KiB after {before}", cache.peak_kib());
        drop(deaf);
        cache.stop();
    }
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn before_a_server_a_batch_that_gets_too_much_is_refused_and_changes_nothing() {
        let address = reserve_address().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let _server = RedisServer::with(address, &[]);
        check_long_batch(CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}\" }}"), ""));
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_script_or_a_pause_that_holds_up_a_server_is_ended_through_the_same_address() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &["--busy-reply-threshold", "100"]);
        let dir = tempfile::tempdir().unwrap();
        let cache = CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}/1\" }}"), "");
        let mut runaway = cache.connect();
        runaway.write_all(&request(&[b"eval", b"while true do end", b"0"])).unwrap();
        eventually("the script is killed", || cache.say("script kill") == "OK");
        runaway.read_exact(&mut [0]).unwrap();
        assert_eq!(cache.say("set a 1"), "OK");
        assert!(cache.say("function kill").starts_with("NOTBUSY"));
        let library = "#!lua name=l\nredis.register_function('endless', function() while true do end end)";
        let mut caller = cache.open();
        assert_eq!(caller.say_words("function load", [library.to_owned()].into_iter()), "l");
        caller.send("fcall endless 0");
        eventually("the function is shown", || {
            let mut watcher = cache.open();
            assert_eq!([watcher.say("function stats"), watcher.hear()], ["4", "running_script"]);
            watcher.hear_all().contains("endless")
        });
        assert_eq!(cache.say("function kill"), "OK");
        assert!(caller.hear().contains("killed"));
        RespClient::to(address).say("client pause 3600000 write");
        let mut writer = cache.open();
        writer.send("set a 2");
        std::thread::sleep(Duration::from_millis(50));
        assert_eq!(cache.say("client unpause"), "OK");
        assert_eq!(writer.hear(), "OK");
        cache.stop();
    }
}
