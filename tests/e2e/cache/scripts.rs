//! Lua scripts in the embedded cache: they answer as on Redis, obey their client's rules, and change nothing when they are stopped.

use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use super::services::{security, token};
use std::process::Command;
use testkit::{eventually, reserve_address};
use tests::environment::{repository, rounds};

fn eval(script: &str) -> String {
    format!("eval \"{script}\" 0")
}

#[track_caller]
fn check(client: &mut RespClient, line: &str, begins: &str) {
    let told = client.say(line);
    assert!(told.starts_with(begins) && told.is_empty() == begins.is_empty(), "{line}: {told}");
}

#[track_caller]
pub(super) fn wait_until_busy(mut ping: impl FnMut() -> String) {
    eventually("a script runs", || ping().starts_with("BUSY"));
}

#[test]
fn a_script_that_is_stopped_at_a_limit_has_changed_nothing_also_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let settings =
        "memory: 8MiB\n  namespaces: [{ name: job, durable: true }]\n  scripts: { timeout: 2s, memory: 2MiB }";
    let cache = CacheProcess::start_in(dir.path(), settings, "");
    let mut client = cache.open();
    let mut watcher = cache.open();
    let mut listener = cache.open();
    assert_eq!([client.say("rpush job:queue a b"), client.say("set lock mine")], ["2", "OK"]);
    assert_eq!([watcher.say("watch lock"), watcher.say("multi"), watcher.say("ping")], ["OK", "OK", "QUEUED"]);
    assert_eq!([listener.say("subscribe news"), listener.hear(), listener.hear(), listener.hear()][3], "1");
    let writes = "redis.call('lpop', 'job:queue') redis.call('set', 'job:new', 1) redis.call('del', 'lock') \
                  redis.call('publish', 'news', 'undone') redis.call('select', 1)";
    for (end, refusal) in [
        ("while true do end", "LIMIT the script was stopped after 2s"),
        ("pcall(string.rep, 'x', 3e6)", "OOM the script needs more"),
        ("for i = 1, 999 do redis.pcall('setrange', 'job:' .. i, 1e6, 'x') end", "OOM command not allowed"),
    ] {
        check(&mut client, &eval(&format!("{writes} {end}")), refusal);
        assert_eq!(["lindex job:queue 0", "exists job:new"].map(|line| client.say(line)), ["a", "0"], "{end}");
        // A full cache may evict the lock at any time.
        if !refusal.starts_with("OOM command") {
            assert_eq!(client.say("get lock"), "mine");
        }
        if refusal.starts_with("LIMIT") {
            assert_eq!([watcher.say("exec"), watcher.hear()], ["1", "PONG"]);
        }
    }
    assert_eq!(client.say("publish news first"), "1");
    assert_eq!([(); 4].map(|()| listener.hear())[3], "first");
    check(&mut client, &eval("redis.call('rpush', 'job:queue', 'c') error('mine')"), "ERR user_script:1: mine");
    assert!(super::ask(&cache, "GET", "/metrics", &[], "").1.contains("outrigger_cache_stopped_scripts_total 3"));
    cache.stop();

    let cache = CacheProcess::start_in(dir.path(), settings, "");
    assert_eq!(cache.talk(&["llen job:queue", "lindex job:queue 0", "exists job:new"]), ["3", "a", "0"]);
    cache.stop();
}

#[test]
fn other_clients_hear_busy_and_can_kill_a_script_that_has_written() {
    let dir = tempfile::tempdir().unwrap();
    let cache = CacheProcess::start_in(dir.path(), "scripts: { timeout: 1h, busy_after: 20ms }", "");
    let mut endless = cache.open();
    let mut other = cache.open();
    check(&mut other, "watch b", "OK");
    assert_eq!([endless.say("multi"), endless.say("set b 1")], ["OK", "QUEUED"]);
    check(
        &mut endless,
        &eval("redis.call('set', 'a', 1) while true do pcall(function() while true do end end) end"),
        "QUEUED",
    );
    endless.send("exec");
    wait_until_busy(|| other.say("ping"));
    for (line, begins) in [("multi", "OK"), ("set c 1", "BUSY"), ("exec", "EXECABORT"), ("script kill", "OK")] {
        check(&mut other, line, begins);
    }
    assert_eq!([endless.hear(), endless.hear()], ["2", "OK"]);
    assert!(endless.hear().starts_with("ERR Script killed by user"));
    assert_eq!(["exists a c", "get b"].map(|line| other.say(line)), ["0", "1"]);
    assert_eq!(["multi", "ping", "exec"].map(|line| other.say(line))[2], "1", "its watch ended with its transaction");
    cache.stop();
}

#[test]
fn a_script_that_moves_to_another_thread_writes_once_and_in_order() {
    let cache = CacheProcess::start("");
    let mut client = cache.open();
    let mut worker = cache.open();
    worker.send("blpop jobs 0");
    let long = eval(
        "for i = 1, 20000 do redis.call('incr', 'n') end redis.call('rpush', 'jobs', 'j') return redis.call('get', 'n')",
    );
    client.send(&["incr n", &long, "incr n", &long, "llen jobs"].join("\r\n"));
    assert_eq!([(); 4].map(|()| client.hear()), ["1", "20001", "20002", "40002"]);
    assert_eq!([(); 3].map(|()| worker.hear()), ["2", "jobs", "j"]);
    cache.stop();
}

#[test]
fn a_script_that_starts_again_is_counted_once() {
    let cache = CacheProcess::start("");
    let script = eval("redis.call('set', 'a', 1) redis.call('mget', 'a', 'b') return #string.rep('x', 5e6)");
    assert_eq!(cache.talk(&[&script]), ["5000000"]);
    let info = cache.say("info everything");
    for line in ["keyspace_hits:1\r", "keyspace_misses:1\r", "cmdstat_mget:calls=1,", "total_commands_processed:3\r"] {
        assert!(info.contains(line), "{line}: {info}");
    }
    cache.stop();
}

#[test]
fn a_script_is_no_way_around_the_rules_of_its_service() {
    let dir = tempfile::tempdir().unwrap();
    let tokens = ["shop", "cart", "report", "slow", "all"].map(token);
    let security = security(dir.path(), &tokens.each_ref().map(|(_, entry)| entry.as_str()));
    let rules = "services: [{ name: shop, prefix: \"shop:\" }, { name: cart, keys: [\"cart:\"] }, \
                 { name: report, commands: [read] }, { name: slow, commands_per_second: 1 }]";
    let cache = CacheProcess::start_in(dir.path(), rules, &security);
    let [mut shop, mut cart, mut report, mut slow, mut all] = tokens.map(|(token, _)| {
        let mut client = cache.open();
        check(&mut client, &format!("auth {token}"), "OK");
        client
    });
    check(&mut all, "set secret 1", "OK");

    let both = "eval \"redis.call('set', KEYS[1], 1) redis.call('set', KEYS[1] .. ARGV[1], 2) return KEYS[1]\" 1 a :b";
    assert_eq!([shop.say(both), all.say("exists shop:a shop:a:b a a:b")], ["a", "2"]);
    assert_eq!(
        shop.say(&eval("local keys = redis.call('keys', '*') table.sort(keys) return table.concat(keys, ' ')")),
        "a a:b"
    );
    check(&mut shop, &eval("return redis.call('get', 'secret')"), "");
    check(&mut cart, &eval("return redis.call('incr', 'cart:n')"), "1");
    check(&mut cart, &eval("return redis.acl_check_cmd('get', 'secret')"), "");
    for call in ["'flushall'", "'randomkey'", "'sort', 'cart:n', 'get', 'secret'", "'swapdb', 0, 1", "'slowlog', 'get'"]
    {
        for client in [&mut shop, &mut cart] {
            check(client, &eval(&format!("return redis.call({call})")), "NOPERM");
        }
    }
    for line in [
        &eval("return redis.call('get', 'secret')"),
        &eval("redis.call('publish', 'news', 1)"),
        "script flush",
        "script kill",
    ] {
        check(&mut cart, line, "NOPERM");
    }
    // The keys of these commands are not at a fixed position.
    check(&mut all, "xadd events 1 a b", "1-0");
    for call in [
        "'xread', 'count', 1, 'streams', 'cart:s', 'events', 0, 0",
        "'xinfo', 'stream', 'events'",
        "'xgroup', 'create', 'events', 'g', 0",
        "'msetex', 2, 'cart:a', 1, 'secret', 2, 'ex', 99",
        "'copy', 'secret', 'cart:b', 'db', 1",
        "'scan', 0",
    ] {
        check(&mut cart, &eval(&format!("return redis.call({call})")), "NOPERM");
        let script = format!("return cjson.encode(redis.pcall({call}))");
        assert!(!shop.say(&eval(&script)).contains("1-0"), "{call}");
    }
    assert_eq!([all.say("xinfo groups events"), all.say("get shop:secret")], ["0", "2"]);
    check(&mut report, &eval("return redis.call('get', 'secret')"), "1");
    check(&mut report, &eval("return redis.call('del', 'secret')"), "NOPERM");
    // It counts as one command, although it starts twice.
    check(&mut slow, &eval("for i = 1, 20000 do redis.call('get', 'a') end return 1"), "1");
    cache.stop();
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn scripts_and_their_libraries_answer_as_on_redis() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let cache = CacheProcess::start("");
        let output = Command::new("python3")
            .arg(repository().join("tests/real-input/cache/scripts.py"))
            .args([address.port(), cache.resp.port()].map(|port| port.to_string()))
            .args(["1", &rounds(300, 30_000).to_string()])
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
        cache.stop();
    }
}
