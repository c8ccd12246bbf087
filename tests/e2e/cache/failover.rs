//! Failovers that close no connection: the old primary goes on working, or hangs.

use super::ask;
use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use std::io;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use testkit::{DEADLINE, eventually, reserve_address};

/// Well below the 8 seconds or more after which a Sentinel turns the old primary into a replica.
const NOTICED_WITHIN: Duration = Duration::from_secs(3);

/// A proxy in front of a primary, its replica and a Sentinel.
struct Setup {
    cache: CacheProcess,
    primary: RedisServer,
    replica: SocketAddr,
    sentinel: RespClient,
    _others: [RedisServer; 2],
    _dir: TempDir,
}

impl Setup {
    fn start() -> Setup {
        let [first, second, sentinel] = [(); 3].map(|()| reserve_address().unwrap());
        let dir = tempfile::tempdir().unwrap();
        let primary = RedisServer::with(first, &["--repl-diskless-sync-delay", "0"]);
        let replica = RedisServer::with(second, &["--replicaof", "127.0.0.1", &first.port().to_string()]);
        // A Sentinel that starts after the replica learns of it at once.
        eventually("the replica is in sync", || {
            RespClient::to(second).say("info replication").contains("master_link_status:up")
        });
        let others = [replica, RedisServer::sentinel(sentinel, first, dir.path(), DEADLINE)];
        let config = format!(
            "backend: {{ url: \"redis://shop\", sentinels: [\"{sentinel}\"] }}\n  namespaces: [{{ name: near, near: true }}]"
        );
        let cache = CacheProcess::start_in(dir.path(), &config, "");
        Setup { cache, primary, replica: second, sentinel: RespClient::to(sentinel), _others: others, _dir: dir }
    }

    /// Returns once the Sentinel names the replica as the primary.
    fn fail_over(&mut self) -> RespClient {
        eventually("the failover begins", || self.sentinel.say("sentinel failover shop") == "OK");
        eventually("the replica is the primary", || {
            self.sentinel.send("sentinel get-master-addr-by-name shop");
            [(); 3].map(|()| self.sentinel.hear())[2] == self.replica.port().to_string()
        });
        RespClient::to(self.replica)
    }
}

#[track_caller]
fn check_noticed(is_noticed: impl FnMut() -> bool) {
    let begun = Instant::now();
    eventually("the failover is noticed", is_noticed);
    assert!(begun.elapsed() < NOTICED_WITHIN, "{:?}", begun.elapsed());
}

/// An address that forwards each new connection to the server that `target` names at that time.
fn movable_address(target: Arc<Mutex<SocketAddr>>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for proxy in listener.incoming().flatten() {
            let Ok(server) = TcpStream::connect(*target.lock().unwrap()) else { return };
            for (mut from, mut to) in [(proxy.try_clone().unwrap(), server.try_clone().unwrap()), (server, proxy)] {
                std::thread::spawn(move || io::copy(&mut from, &mut to).and_then(|_| to.shutdown(Shutdown::Write)));
            }
        }
    });
    address
}

/// Points the backend's address at a second server. `settings` are those of both servers, and `demotion` goes to the first.
fn check_repointed(settings: &[&str], demotion: &str, check: impl FnOnce(&CacheProcess, RespClient)) {
    let [old, new] = [(); 2].map(|()| reserve_address().unwrap());
    let dir = tempfile::tempdir().unwrap();
    let _servers = [old, new].map(|address| RedisServer::with(address, settings));
    let target = Arc::new(Mutex::new(old));
    let config = format!("backend: {{ url: \"redis://{}\" }}", movable_address(Arc::clone(&target)));
    let cache = CacheProcess::start_in(dir.path(), &config, "");
    let mut dedicated = cache.open();
    let mut subscriber = cache.open();
    let mut write = |value: &str| {
        cache.say(&format!("set a:1 {value}"));
        dedicated.say(&format!("mset a:2 {value} long {}", "x".repeat(40_000)));
        ask(&cache, "PUT", "/v1/cache/a/3", &[], value);
    };
    write("old");
    assert_eq!(cache.say("get a:1"), "old");
    subscriber.send("subscribe news");
    assert_eq!([(); 4].map(|()| subscriber.hear()), ["3", "subscribe", "news", "1"]);
    *target.lock().unwrap() = new;
    RespClient::to(old).say(demotion);
    let mut new_primary = RespClient::to(new);
    eventually("writes reach the new server", || {
        write("new");
        ["get a:1", "get a:2", "get a:3"].map(|line| new_primary.say(line)) == ["new"; 3]
    });
    check(&cache, subscriber);
    cache.stop();
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn all_connections_follow_an_address_that_is_repointed() {
        for demotion in ["replicaof 127.0.0.1 1", "ping"] {
            check_repointed(&[], demotion, |cache, mut subscriber| {
                assert_eq!(subscriber.hear_to_end(), "", "it is disconnected, so that it subscribes again");
                assert_eq!(cache.say("get a:1"), "new");
            });
        }
    }

    #[test]
    #[ignore = "suite redis"]
    fn writes_follow_a_repointed_address_although_the_server_does_not_allow_info() {
        check_repointed(&["--rename-command", "info", ""], "replicaof 127.0.0.1 1", |_, _| {});
    }
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn writes_follow_a_forced_failover_although_the_old_primary_still_accepts_them() {
        let mut setup = Setup::start();
        let mut multiplexed = setup.cache.open();
        let mut dedicated = setup.cache.open();
        let mut write = |cache: &CacheProcess, value: &str| {
            multiplexed.say(&format!("set a:1 {value}"));
            // A long request uses the dedicated connection.
            dedicated.say(&format!("mset a:2 {value} long {}", "x".repeat(40_000)));
            ask(cache, "PUT", "/v1/cache/a/3", &[], value);
        };
        write(&setup.cache, "old");
        let mut new_primary = setup.fail_over();
        check_noticed(|| {
            write(&setup.cache, "new");
            ["get a:1", "get a:2", "get a:3"].map(|line| new_primary.say(line)) == ["new"; 3]
        });
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite limits"]
    fn near_values_subscribers_and_blocked_clients_leave_an_old_primary_that_hangs() {
        let mut setup = Setup::start();
        let [mut reader, mut subscriber, mut worker] = [(); 3].map(|()| setup.cache.open());
        assert_eq!(["set near:1 old", "get near:1", "get near:1"].map(|line| reader.say(line)), ["OK", "old", "old"]);
        subscriber.send("subscribe news");
        assert_eq!([(); 4].map(|()| subscriber.hear()), ["3", "subscribe", "news", "1"]);
        worker.send("blpop jobs 0");
        eventually("the worker is blocked", || reader.say("info clients").contains("blocked_clients:1"));
        setup.primary.freeze();
        assert_eq!(setup.fail_over().say("set near:1 new"), "OK");
        check_noticed(|| reader.say("get near:1") == "new");
        assert_eq!(subscriber.hear_to_end(), "", "it is disconnected, so that it subscribes again");
        let error = worker.hear();
        assert!(error.contains("switched to a new primary"), "{error}");
        setup.cache.stop();
    }
}
