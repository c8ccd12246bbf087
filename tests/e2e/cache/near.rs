//! Values of a backend that are kept in the cache-proxy: right while the server is there, and allowed to be old while it is not.

use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tempfile::TempDir;
use testkit::{eventually, reserve_address};

fn before(address: SocketAddr) -> (TempDir, CacheProcess) {
    let dir = tempfile::tempdir().unwrap();
    let yaml = format!(
        "backend: {{ url: \"redis://{address}\", timeout: 1m }}\n  \
         namespaces: [{{ name: page, near: true, old_values_while_down: 3s }}, {{ name: stock, near: true }}]"
    );
    let cache = CacheProcess::start_in(dir.path(), &yaml, "");
    (dir, cache)
}

/// How often a server has run GET.
fn gets(server: &mut RespClient) -> usize {
    let told = server.say("info commandstats");
    let line = told.lines().find_map(|line| line.strip_prefix("cmdstat_get:calls="));
    line.map_or(0, |line| line.split(',').next().unwrap().parse().unwrap())
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn a_value_is_fetched_once_and_kept_until_it_changes() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let (_dir, cache) = before(address);
        let mut client = cache.open();
        let mut server = RespClient::to(address);
        assert_eq!(client.say("set page:home one"), "OK");
        assert!((0..100).all(|_| client.say("get page:home") == "one"));
        // The first fetch may still be on its way when the second read comes.
        assert!(gets(&mut server) <= 3, "{}", gets(&mut server));
        assert_eq!(client.say("get page:nothing"), "");
        assert_eq!(server.say("set page:nothing now"), "OK");
        let changed = |client: &mut RespClient, key: &str, wanted: &str| {
            eventually(&format!("{key} is {wanted:?}"), || client.say(&format!("get {key}")) == wanted);
        };
        changed(&mut client, "page:nothing", "now");
        // Each of these changes what is there, and says so in its own way.
        for (command, wanted) in [
            ("append page:home !", "one!"),
            ("getset page:home two", "two"),
            ("rename page:nothing page:home", "now"),
            ("eval \"return redis.call('set', KEYS[1], 'three')\" 1 page:home", "three"),
            ("flushall", ""),
        ] {
            client.say("get page:home");
            client.say("get page:home");
            client.say(command);
            assert_eq!(client.say("get page:home"), wanted, "{command}");
        }
        // The server does not tell of this one.
        client.say("set page:home four");
        assert_eq!(client.say("get page:home"), "four");
        assert_eq!(client.say("get page:home"), "four");
        assert_eq!(client.say("swapdb 0 1"), "OK");
        assert_eq!(client.say("get page:home"), "");
        // The server notices late that a time is over.
        client.say("set page:short x px 2000");
        assert_eq!(client.say("get page:short"), "x");
        std::thread::sleep(Duration::from_millis(2_010));
        assert_eq!(client.say("get page:short"), "");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn when_a_server_is_full_or_comes_back_empty_clients_are_reported_the_truth() {
        let address = reserve_address().unwrap();
        let server = RedisServer::with(address, &["--maxmemory", "4mb", "--maxmemory-policy", "noeviction"]);
        let (_dir, cache) = before(address);
        let mut client = cache.open();
        assert_eq!(client.say("set page:home one"), "OK");
        let value = "x".repeat(30_000);
        let told = (0..500).map(|number| client.say(&format!("set filler:{number} {value}"))).find(|told| told != "OK");
        assert!(told.as_ref().is_some_and(|told| told.starts_with("OOM")), "{told:?}");
        assert!((0..3).all(|_| client.say("get page:home") == "one"), "it can still be read");
        drop(server);
        let _server = RedisServer::with(address, &[]);
        let told = eventually("the new server answers", || {
            let told = client.say("get page:home");
            if told.starts_with("UNAVAILABLE") || told == "one" { Err(told) } else { Ok(told) }
        });
        assert_eq!(told, "");
        assert_eq!(client.say("set filler:1 x"), "OK");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn of_many_clients_that_miss_a_value_at_once_one_asks_the_server() {
        let address = reserve_address().unwrap();
        let server = RedisServer::with(address, &[]);
        let (_dir, cache) = before(address);
        let mut control = RespClient::to(address);
        control.say("set page:home one");
        assert_eq!(cache.say("get page:other"), "");
        let known = gets(&mut control);
        let mut clients: Vec<RespClient> = (0..30).map(|_| cache.open()).collect();
        for client in &mut clients {
            assert_eq!(client.say("ping"), "PONG");
        }
        server.freeze();
        std::thread::scope(|threads| {
            let readers: Vec<_> =
                clients.iter_mut().map(|client| threads.spawn(|| client.say("get page:home"))).collect();
            std::thread::sleep(Duration::from_millis(200));
            server.thaw();
            assert!(readers.into_iter().all(|client| client.join().unwrap() == "one"));
        });
        assert_eq!(gets(&mut control), known + 1);
        cache.stop();
    }
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn while_the_server_is_down_old_values_are_given_out_where_that_is_allowed() {
        let address = reserve_address().unwrap();
        let server = RedisServer::with(address, &[]);
        let (_dir, cache) = before(address);
        let mut client = cache.open();
        for key in ["page:home", "stock:7", "other:1"] {
            assert_eq!(client.say(&format!("set {key} old")), "OK");
            // Twice: the value may not be kept yet when the reply is there.
            assert!((0..3).all(|_| client.say(&format!("get {key}")) == "old"));
        }
        drop(server);
        let begun = Instant::now();
        std::thread::sleep(Duration::from_millis(50));
        assert_eq!(client.say("get page:home"), "old");
        for key in ["stock:7", "other:1", "page:unknown"] {
            let told = client.say(&format!("get {key}"));
            assert!(told.starts_with("UNAVAILABLE the cache backend"), "{key}: {told}");
        }
        assert!(client.say("set page:other new").starts_with("UNAVAILABLE"), "nothing can be written");
        eventually("the old value expires", || client.say("get page:home") != "old");
        assert!(begun.elapsed() < Duration::from_secs(5), "old values have their time too");
        let _server = RedisServer::with(address, &[]);
        let begun = Instant::now();
        eventually("the new server answers", || client.say("get page:home").is_empty());
        assert!(begun.elapsed() < Duration::from_secs(5), "it came back empty, and nobody notices");
        cache.stop();
    }
}
