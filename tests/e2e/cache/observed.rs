//! What operators see of single commands: the live tail, hot keys, and spans in the collector.

use super::ask;
use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient, request};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually, reserve_address};

/// What `outrigger cache tail` prints while clients go on asking.
#[track_caller]
fn tail(cache: &CacheProcess, arguments: &[&str], mut go_on: impl FnMut()) -> Vec<String> {
    let url = format!("http://{}", cache.http);
    let mut command = Command::new(binary_path());
    command.args(["cache", "tail", "--url", &url]).args(arguments).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    eventually("the tail has reached its limit", || {
        go_on();
        child.try_wait().unwrap()
    });
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

/// The hot key is one of many, and is in another database, with a name that is not UTF-8.
#[track_caller]
fn check_hot_keys(cache: &CacheProcess) {
    let mut client = cache.open();
    client.say("select 1");
    for thousand in 0..40 {
        client.say_words("mset", (0..2_000).map(|number| format!("cold:{thousand}:{number}")));
    }
    let mut socket = cache.connect();
    let mut pipeline = [request(&[b"select", b"1"]), request(&[b"set", b"\xac\xed:7", b"kim"])].concat();
    pipeline.extend(request(&[b"mget", b"cold:0:0", b"\xac\xed:7"]).repeat(5_000));
    pipeline.extend(request(&[b"get", b"\xac\xed:7"]).repeat(15_000));
    pipeline.extend(request(&[b"quit"]));
    let mut reader = socket.try_clone().unwrap();
    std::thread::scope(|scope| {
        scope.spawn(move || std::io::copy(&mut reader, &mut std::io::sink()).unwrap());
        socket.write_all(&pipeline).unwrap();
    });
    let read = |target: &str| serde_json::from_str::<Value>(&ask(cache, "GET", target, &[], "").1).unwrap();
    let hot = read("/v1/hot?limit=1&names=escaped")["keys"][0].take();
    assert_eq!([&hot["key"], &hot["database"], &hot["type"]], [&json!(r"\xac\xed:7"), &json!(1), &json!("string")]);
    let requests = hot["frequency"].as_f64().unwrap();
    let rate = hot["requests_per_second"].as_f64().unwrap();
    assert!((5_000.0..40_000.0).contains(&requests) && (requests / 60.0..=requests).contains(&rate), "{hot}");
    assert_eq!(read("/v1/key?database=1&names=escaped&key=%5Cxac%5Cxed:7")["value"], "kim");
}

#[test]
fn a_hot_key_is_found_among_40_000_others() {
    let cache = CacheProcess::start("");
    check_hot_keys(&cache);
    cache.stop();
}

#[track_caller]
fn check_tail(cache: &CacheProcess) {
    let mut shop = cache.open();
    assert_eq!([shop.say("client setname shop"), shop.say("set user:7 kim")], ["OK", "OK"]);
    let mut other = cache.open();
    let mut go_on = || {
        shop.say("get user:7");
        shop.say("get user:8");
        shop.say("set cart:1 x");
        shop.say("lpush user:7 x");
        other.say("get user:7");
    };
    let told =
        tail(cache, &["--service", "shop", "--namespace", "user", "--command", "get", "--limit", "4"], &mut go_on);
    assert!(told.len() == 4 && told.iter().all(|line| line.contains("shop") && line.contains("GET")), "{told:#?}");
    let has = |outcome: &str, key: &str| told.iter().any(|line| line.contains(outcome) && line.ends_with(key));
    assert!(has("hit", "user:7") && has("miss", "user:8"), "{told:#?}");
    let told = tail(cache, &["--command", "lpush", "--limit", "1", "--json"], &mut go_on);
    let told: Value = serde_json::from_str(&told[0]).unwrap();
    assert_eq!([&told["outcome"], &told["key"]], ["WRONGTYPE", "user:7"], "{told}");
    // Over HTTP too.
    let told = tail(cache, &["--service", "anonymous", "--limit", "1"], || {
        drop(ask(cache, "GET", "/v1/cache/user/9", &[], ""))
    });
    assert!(told[0].contains("miss") && told[0].ends_with("user:9"), "{told:?}");
}

#[test]
fn operators_see_the_commands_of_this_moment() {
    let cache = CacheProcess::start("");
    check_tail(&cache);
    // An observer does not keep the process from stopping.
    let mut observer = BufReader::new(TcpStream::connect(cache.http).unwrap());
    observer.get_ref().set_read_timeout(Some(DEADLINE)).unwrap();
    observer.get_mut().write_all(b"GET /v1/tail HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    let mut response = String::new();
    observer.read_line(&mut response).unwrap();
    cache.stop();
    observer.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 200") && response.ends_with("\r\n0\r\n\r\n"), "{response}");
}

/// Spans that a search of the collector finds.
fn search(process: &mut OutriggerProcess, query: &str) -> Vec<Value> {
    let address = process.web;
    let path = format!("/api/v1/spans/search?q={query}");
    let mut found = Vec::new();
    process
        .wait_until("found spans of the cache", DEADLINE, || {
            let response = get(address, &path, DEADLINE)?.json()?;
            found = response["records"].as_array().cloned().unwrap_or_default();
            Ok(!found.is_empty())
        })
        .unwrap_or_else(|error| panic!("{query}: {error}"));
    found
}

#[test]
fn the_collector_has_spans_of_the_cache_and_shows_it_among_what_services_call() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let resp = process.cache_resp();
    let http = process.cache_http();

    // A command that fails always has a span, and one in many others.
    let mut client = RespClient::to(resp);
    assert_eq!([client.say("client setname shop"), client.say("set user:7 kim")], ["OK", "OK"]);
    assert!(client.say("lpush user:7 x").starts_with("WRONGTYPE"));
    let failed = search(&mut process, "db.response.status_code:WRONGTYPE");
    let failed = failed[0].to_string();
    assert!(failed.contains("lpush") && failed.contains("\"shop\"") && !failed.contains("user:7"), "{failed}");
    for _ in 0..4_000 {
        drop(client.say("get user:7"));
    }
    let sampled = search(&mut process, "name:get%20db.namespace:user").remove(0).to_string();
    assert!(sampled.contains("\"hit\""), "{sampled}");

    // Over HTTP it stands in the trace of the caller.
    let trace = "0af7651916cd43dd8448eb211c80319c";
    let mut connection = HttpConnection::connect(http, DEADLINE).unwrap();
    let parent = format!("00-{trace}-b7ad6b7169203331-01");
    let response = connection.request("GET", "/v1/cache/page/home", &[("traceparent", &parent)], &[]).unwrap();
    assert_eq!(response.status, 404);
    let found = search(&mut process, &format!("trace_id:{trace}%20db.namespace:page"));
    assert!(found.len() == 1 && found[0].to_string().contains("\"miss\""), "{found:#?}");

    let graph = get(process.web, "/api/v1/services/graph", DEADLINE).unwrap().json().unwrap();
    let nodes: Vec<&Value> = graph["nodes"].as_array().unwrap().iter().filter(|node| node["kind"] == "cache").collect();
    let names: Vec<&str> = nodes.iter().filter_map(|node| node["name"].as_str()).collect();
    assert!(names.contains(&"redis/user") && names.contains(&"redis/page"), "{graph:#}");
    crate::endings::stopped_cleanly(process);
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn before_a_server_operators_see_its_commands_and_hot_keys_too() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let dir = tempfile::tempdir().unwrap();
        let cache = CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}\" }}"), "");
        check_tail(&cache);
        let mut client = cache.open();
        client.say("rpush hot:list a b c");
        for number in 0..2_000 {
            client.say("lrange hot:list 0 1");
            client.say(&format!("get cold:{number}"));
        }
        let (status, told) = ask(&cache, "GET", "/v1/hot?limit=1", &[], "");
        let told: Value = serde_json::from_str(&told).unwrap();
        let hot = &told["keys"][0];
        assert_eq!((status, &hot["key"], &hot["type"]), (200, &json!("hot:list"), &json!("list")), "{told}");
        assert!(
            (1_000..4_000).contains(&hot["frequency"].as_u64().unwrap()) && hot["bytes"].as_u64().unwrap() > 10,
            "{told}"
        );
        let output = Command::new(binary_path())
            .args(["cache", "hot", "--url", &format!("http://{}", cache.http)])
            .output()
            .unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).lines().nth(1).unwrap().ends_with("hot:list"), "{output:?}");
        // The other queries are answered too.
        let key = ask(&cache, "GET", "/v1/key?key=hot:list", &[], "").1;
        let key: Value = serde_json::from_str(&key).unwrap();
        assert_eq!([&key["type"], &key["elements"]], [&json!("list"), &json!(3)], "{key}");
        let (status, told) = ask(&cache, "GET", "/v1/stats", &[], "");
        let told: Value = serde_json::from_str(&told).unwrap();
        assert!(
            status == 200 && told["keys"].as_u64().unwrap() >= 3 && told["misses"].as_u64().unwrap() >= 2_000,
            "{told}"
        );
        check_hot_keys(&cache);
        cache.stop();
    }
}
