//! Services with a prefix: each has all names for itself, and hears nothing of the prefix.

use super::ask;
use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use super::services::{security, token};
use testkit::{eventually, reserve_address};

const RULES: &str = "services:\n    - { name: shop, prefix: \"shop:\" }\n    - { name: cart, prefix: \"cart:\" }";

/// Says a line, and hears a list of texts.
#[track_caller]
fn check(client: &mut RespClient, line: &str, want: &[&str]) {
    client.send(line);
    hears(client, line, want);
}

#[track_caller]
fn hears(client: &mut RespClient, line: &str, want: &[&str]) {
    let told: Vec<String> = want.iter().map(|_| client.hear()).collect();
    assert_eq!(told, want, "{line}");
}

#[track_caller]
fn check_prefixes(cache: &CacheProcess, [shop, cart, all]: [&str; 3]) {
    let log_in = |token: &str| {
        let mut client = cache.open();
        assert_eq!(client.say(&format!("auth {token}")), "OK");
        client
    };
    let mut first = log_in(shop);
    let mut second = log_in(shop);
    let mut other = log_in(cart);
    let mut admin = log_in(all);
    check(&mut first, "set a 1", &["OK"]);
    check(&mut other, "get a", &[""]);
    check(&mut other, "mset a 2 b shop:a", &["OK"]);
    check(&mut admin, "mget shop:a cart:a cart:b a", &["4", "1", "2", "shop:a", ""]);
    check(&mut first, "keys *", &["1", "a"]);
    check(&mut first, "scan 0 count 1000", &["2", "0", "1", "a"]);
    check(&mut other, "scan 0 match b* count 1000", &["2", "0", "1", "b"]);

    // A popped element comes with the name of its list, also for a client that had to wait.
    check(&mut first, "rpush jobs shop:x y", &["2"]);
    check(&mut first, "blpop none jobs 1", &["2", "jobs", "shop:x"]);
    check(&mut first, "lmpop 2 none jobs left", &["2", "jobs", "1", "y"]);
    first.send("blpop jobs 3600");
    eventually("the client is blocked", || cache_waits(&mut admin) > 0);
    check(&mut other, "rpush jobs z", &["1"]);
    check(&mut second, "rpush jobs z", &["1"]);
    hears(&mut first, "blpop", &["2", "jobs", "z"]);

    // A transaction answers all at once.
    for (line, want) in [("multi", "OK"), ("get a", "QUEUED"), ("keys *", "QUEUED"), ("zadd s 1 shop:m", "QUEUED")] {
        check(&mut first, line, &[want]);
    }
    check(&mut first, "zpopmin s", &["QUEUED"]);
    check(&mut first, "exec", &["4", "1", "1", "a", "1", "2", "shop:m", "1"]);
    check(&mut first, "watch a", &["OK"]);
    check(&mut second, "set a 3", &["OK"]);
    check(&mut first, "multi", &["OK"]);
    check(&mut first, "get a", &["QUEUED"]);
    check(&mut first, "exec", &["-1"]);

    // Channels are names too.
    let mut listener = log_in(shop);
    check(&mut listener, "subscribe news", &["3", "subscribe", "news", "1"]);
    check(&mut listener, "psubscribe n*", &["3", "psubscribe", "n*", "2"]);
    check(&mut other, "publish news no", &["0"]);
    check(&mut second, "publish news shop:yes", &["2"]);
    hears(&mut listener, "a message", &["3", "message", "news", "shop:yes"]);
    hears(&mut listener, "a message", &["4", "pmessage", "n*", "news", "shop:yes"]);
    listener.send("get a");
    assert!(listener.hear().contains("(P|S)SUBSCRIBE"), "it only listens");
    check(&mut listener, "unsubscribe news", &["3", "unsubscribe", "news", "1"]);
    check(&mut listener, "punsubscribe", &["3", "punsubscribe", "n*", "0"]);

    // So are the keys in news for clients that keep values.
    second.send("hello 3");
    for _ in 0..15 {
        drop(second.hear());
    }
    check(&mut second, "client tracking on", &["OK"]);
    check(&mut second, "get a", &["3"]);
    check(&mut other, "set a 9", &["OK"]);
    check(&mut first, "set a 4", &["OK"]);
    hears(&mut second, "news of a change", &["2", "invalidate", "1", "a"]);

    let script = "eval \"redis.call('dbsize')\" 0";
    for line in ["randomkey", "flushall", "dbsize", script, "sort a by b*", "psubscribe __key*", "client list"] {
        let told = first.say(line);
        assert!(told.starts_with("NOPERM"), "{line}: {told}");
    }

    let bearer = format!("Bearer {shop}");
    let http = |method: &str, path: &str, body: &str| ask(cache, method, path, &[("authorization", &bearer)], body);
    assert_eq!(http("PUT", "/v1/cache/user/7", "kim").0, 204);
    check(&mut admin, "get shop:user:7", &["kim"]);
    assert_eq!(http("GET", "/v1/cache/user/7", ""), (200, "kim".to_owned()));
    let batch = r#"{"put": [{"key": "c", "value": "5"}], "delete": ["user:7"], "get": ["c", "user:7", "b"]}"#;
    assert_eq!(http("POST", "/v1/batch", batch), (200, r#"{"values":{"b":null,"c":"5","user:7":null}}"#.to_owned()));
    check(&mut admin, "get shop:c", &["5"]);
    assert_eq!(http("GET", "/v1/hot", "").0, 403, "it would show the keys of others");
}

/// How many clients wait for data.
fn cache_waits(client: &mut RespClient) -> u32 {
    let told = client.say("info clients");
    let line = told.lines().find_map(|line| line.strip_prefix("blocked_clients:"));
    line.unwrap().trim().parse().unwrap()
}

fn check_streams(cache: &CacheProcess, secret: &str) {
    let mut client = cache.open();
    assert_eq!(client.say(&format!("auth {secret}")), "OK");
    check(&mut client, "xadd events 1-1 field shop:value", &["1-1"]);
    check(&mut client, "xgroup create events streams 0", &["OK"]);
    for read in ["xread streams events 0", "xreadgroup group streams streams streams events >"] {
        check(&mut client, read, &["1", "2", "events", "1", "2", "1-1", "2", "field", "shop:value"]);
    }
}

/// What Spring Session does with an indexed repository.
fn check_notifications(cache: &CacheProcess, [shop, cart, all]: [&str; 3]) {
    let [mut shop, mut listener, mut cart, mut admin] = [shop, shop, cart, all].map(|token| {
        let mut client = cache.open();
        assert_eq!(client.say(&format!("auth {token}")), "OK");
        client
    });
    check(&mut admin, "config set notify-keyspace-events K", &["OK"]);
    check(&mut shop, "config set notify-keyspace-events Egx", &["OK"]);
    check(&mut cart, "config set notify-keyspace-events \"\"", &["OK"]);
    check(&mut shop, "config get notify-keyspace-events", &["2", "notify-keyspace-events", "gxKE"]);
    for line in ["config get *", "config set maxmemory 1", "config set notify-keyspace-events g maxmemory 1"] {
        assert!(shop.say(line).starts_with("NOPERM"), "{line}");
    }
    check(&mut listener, "subscribe __keyevent@0__:del", &["3", "subscribe", "__keyevent@0__:del", "1"]);
    check(&mut listener, "psubscribe __keyspace@*__:s*", &["3", "psubscribe", "__keyspace@*__:s*", "2"]);
    // The second key also matches the stored pattern.
    for key in ["secret", "x__:shop:secret"] {
        check(&mut cart, &format!("set {key} 1"), &["OK"]);
        check(&mut cart, &format!("del {key}"), &["1"]);
    }
    check(&mut shop, "set session 1", &["OK"]);
    check(&mut shop, "del session", &["1"]);
    hears(&mut listener, "a deletion", &["4", "pmessage", "__keyspace@*__:s*", "__keyspace@0__:session", "del"]);
    hears(&mut listener, "a deletion", &["3", "message", "__keyevent@0__:del", "session"]);
}

/// `cache_yaml` goes into the section `cache`.
fn check_services(cache_yaml: &str) {
    let dir = tempfile::tempdir().unwrap();
    let tokens = ["shop", "cart", "all"].map(token);
    let security = security(dir.path(), &tokens.each_ref().map(|(_, entry)| entry.as_str()));
    let secrets = tokens.each_ref().map(|(secret, _)| secret.as_str());
    let cache = CacheProcess::start_in(dir.path(), cache_yaml, &security);
    check_prefixes(&cache, secrets);
    check_streams(&cache, secrets[0]);
    check_notifications(&cache, secrets);
    cache.stop();
}

#[test]
fn services_with_a_prefix_never_meet_under_one_name() {
    check_services(RULES);
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn before_a_server_services_with_a_prefix_never_meet_under_one_name() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        check_services(&format!("backend: {{ url: \"redis://{address}\" }}\n  {RULES}"));
    }
}
