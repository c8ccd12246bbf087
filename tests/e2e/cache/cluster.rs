//! The cache-proxy before a cluster of real `redis-server`s, which looks like one server: slots that move, and a primary that dies.

use super::backend::{RedisServer, check_script_leads_nowhere};
use super::process::{CacheProcess, RespClient};
use super::{ask, run_client};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use tempfile::TempDir;
use testkit::{eventually, reserve_address};

/// Primaries, each with as many replicas.
struct Cluster {
    servers: Vec<(SocketAddr, Option<RedisServer>)>,
    _dir: TempDir,
}

const PRIMARIES: usize = 3;
const SLOTS: usize = 16_384;

impl Cluster {
    /// Starts one, and waits until all of it agrees.
    #[track_caller]
    fn start(replicas: usize) -> Cluster {
        let dir = tempfile::tempdir().unwrap();
        let count = PRIMARIES * (1 + replicas);
        let addresses: Vec<[SocketAddr; 2]> =
            (0..count).map(|_| [reserve_address().unwrap(), reserve_address().unwrap()]).collect();
        let servers: Vec<_> = addresses
            .iter()
            .map(|[address, bus]| {
                let file = format!("{}/nodes-{}.conf", dir.path().display(), address.port());
                let bus = bus.port().to_string();
                let settings = ["--cluster-enabled", "yes", "--cluster-config-file", &file, "--cluster-port", &bus];
                let timeout = ["--cluster-node-timeout", "1000", "--cluster-require-full-coverage", "no"];
                (*address, Some(RedisServer::with(*address, &[settings.as_slice(), &timeout].concat())))
            })
            .collect();
        let cluster = Cluster { servers, _dir: dir };
        let [first, first_bus] = addresses[0];
        for location in 0..count {
            let mut server = cluster.server(location);
            if location < PRIMARIES {
                let begin = location * SLOTS / PRIMARIES;
                let end = (location + 1) * SLOTS / PRIMARIES - 1;
                assert_eq!(server.say(&format!("cluster addslotsrange {begin} {end}")), "OK");
            }
            let met = server.say(&format!("cluster meet 127.0.0.1 {} {}", first.port(), first_bus.port()));
            assert_eq!(met, "OK");
        }
        cluster.wait(|server| server.say("cluster info").contains(&format!("cluster_known_nodes:{count}\r")));
        for location in PRIMARIES..count {
            let primary = cluster.server(location % PRIMARIES).say("cluster myid");
            assert_eq!(cluster.server(location).say(&format!("cluster replicate {primary}")), "OK");
        }
        cluster.wait(|server| server.say("cluster info").contains("cluster_state:ok"));
        if replicas > 0 {
            cluster.wait(|server| {
                let told = server.say("info replication");
                told.contains("slave0:") || told.contains("master_link_status:up")
            });
        }
        cluster
    }

    fn server(&self, index: usize) -> RespClient {
        RespClient::to(self.servers[index].0)
    }

    #[track_caller]
    fn wait(&self, is_so: impl Fn(&mut RespClient) -> bool) {
        eventually("all servers of the cluster agree", || {
            (0..self.servers.len()).all(|location| is_so(&mut self.server(location)))
        });
    }

    fn before(&self, more_yaml: &str) -> (TempDir, CacheProcess) {
        let dir = tempfile::tempdir().unwrap();
        let backend = format!("backend: {{ url: \"redis://{}\" }}\n  {more_yaml}", self.servers[0].0);
        let cache = CacheProcess::start_in(dir.path(), &backend, "");
        (dir, cache)
    }
}

/// Reads until a line, and returns the lines before it.
#[track_caller]
fn lines_before(stream: &mut BufReader<TcpStream>, last: &str) -> String {
    let lines = stream.lines().map(Result::unwrap);
    lines.take_while(|line| line != last).collect::<Vec<_>>().join(" ")
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn a_cluster_looks_like_one_server() {
        let cluster = Cluster::start(0);
        let (_dir, cache) = cluster.before("");
        let mut client = cache.open();
        for number in 0..100 {
            assert_eq!(client.say(&format!("set key:{number} {number}")), "OK");
        }
        assert!((0..100).all(|number| client.say(&format!("get key:{number}")) == number.to_string()));
        assert_eq!(client.say("dbsize"), "100");
        let apart = client.say("sunion key:1 key:2");
        assert!(apart.starts_with("CROSSSLOT") && apart.contains("{tag}"), "{apart}");
        assert_eq!(client.say("mset {a}1 x {a}2 y"), "OK");
        assert!(client.say("info server").contains("redis_mode:standalone"));
        // A transaction goes to the node of its first key; one over several slots is refused as a whole.
        let mut transaction = |lines: &[&str]| lines.iter().map(|line| client.say(line)).collect::<Vec<_>>();
        assert_eq!(transaction(&["multi", "incr {a}n", "incr {a}n", "exec"]), ["OK", "QUEUED", "QUEUED", "2"]);
        assert_eq!([client.hear(), client.hear()], ["1", "2"]);
        assert_eq!(client.say("multi"), "OK");
        assert_eq!(client.say("set key:1 new"), "QUEUED");
        // Whether it is refused now or at the end depends on which server has the second key.
        client.say("incr key:2");
        let told = client.say("exec");
        assert!(told.starts_with("EXECABORT") || told.starts_with("CROSSSLOT"), "{told}");
        assert_eq!(client.say("get key:1"), "1");
        for line in ["subscribe news", "hello 3"] {
            let replies = cache.talk(&["multi", line, "set key:1 new", "exec"]);
            assert!(replies[1].contains("during a transaction") && replies[3].starts_with("EXECABORT"), "{replies:?}");
        }
        check_script_leads_nowhere(&cache);
        for line in ["auth kim secret", "client tracking on redirect 1", "wait 0 1"] {
            let told = client.say(line);
            assert!(told.contains("not supported with a cluster"), "{line}: {told}");
        }
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn commands_over_several_slots_are_split_and_an_error_names_its_keys() {
        let cluster = Cluster::start(0);
        let (_dir, cache) = cluster.before("namespaces: [{ name: k, near: true }]");
        let mut client = cache.open();
        let keys = || (0..3_000).map(|number| format!("k:{number}"));
        assert_eq!(client.say("get k:7"), "");
        assert_eq!(client.say_words("mset", keys().flat_map(|key| [key.clone(), key])), "OK");
        assert_eq!(client.say("get k:7"), "k:7", "the near value is dropped");
        assert_eq!(client.say_words("mget", keys()), "3000");
        for key in keys() {
            assert_eq!(client.hear(), key);
        }
        // A pipeline keeps its order, and a key that is repeated counts as on one server.
        for line in &[
            "set k:1 new",
            "mget k:1 none k:2",
            "exists k:1 k:2 k:1",
            "touch k:1 none",
            "del k:1 k:2 k:1",
            "get k:2",
            "unlink k:3 k:4",
        ] {
            client.send(line);
        }
        let replies: Vec<String> = (0..10).map(|_| client.hear()).collect();
        assert_eq!(replies, ["OK", "3", "new", "", "k:2", "3", "1", "2", "", "2"]);
        // Frameworks store many values with expiry times by a transaction. Within one slot it stays a transaction.
        for [first, second] in [["k:7", "k:8"], ["k:{t}1", "k:{t}2"]] {
            client.say(&format!("get {first}"));
            let lines = ["multi", &format!("mset {first} a {second} b"), &format!("expire {second} 900"), "exec"];
            assert_eq!(lines.map(|line| client.say(line)), ["OK", "QUEUED", "QUEUED", "2"]);
            assert_eq!([client.hear(), client.hear(), client.say(&format!("get {first}"))], ["OK", "1", "a"]);
            assert!(client.say(&format!("ttl {second}")).parse::<i32>().unwrap() > 0);
        }
        let transactions =
            (0..PRIMARIES).filter(|location| cluster.server(*location).say("info commandstats").contains("_exec:"));
        assert_eq!(transactions.count(), 1);
        for lines in [["set k:7 x", "set k:8 x nx", "exec"], ["set k:7 x", "set k:8 x", "discard"]] {
            cache.talk(&[&["multi"], &lines[..]].concat());
            assert_eq!(client.say("get k:7"), "a");
        }
        // The third server has `foo`, and the first has `bar`.
        for (lines, want) in [
            ("incr foo\r\nincr bar\r\nexec", ["OK", "QUEUED", "CROSSSLOT", "EXECABORT"].as_slice()),
            ("set foo 1\r\nset bar 1\r\nincr foo\r\nexec", &["OK", "QUEUED", "QUEUED", "CROSSSLOT", "EXECABORT"]),
            ("set foo 1\r\nset bar 1\r\nexec now", &["OK", "QUEUED", "QUEUED", "EXECABORT"]),
        ] {
            client.send(&format!("multi\r\n{lines}"));
            let replies: Vec<String> = want.iter().map(|_| client.hear()).collect();
            assert!(replies.iter().zip(want).all(|(reply, want)| reply.starts_with(want)), "{replies:?}");
            assert_eq!(client.say("exists foo bar"), "0");
        }
        assert_eq!(cluster.server(2).say("config set maxmemory 1"), "OK");
        let error = client.say("mset foo 1 bar 2");
        assert!(
            error.starts_with("OOM MSET failed for 1 of its 2 keys") && error.contains("keys \"foo\": OOM"),
            "{error}"
        );
        assert_eq!([client.say("get foo"), client.say("get bar")], ["", "2"]);
        assert!(client.say_words("del", (0..60_000).map(|number| number.to_string())).starts_with("LIMIT"));
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_client_that_keeps_values_hears_of_changes_on_every_server() {
        let mut cluster = Cluster::start(0);
        let (_dir, cache) = cluster.before("");
        let connect = |requests: &str| {
            let mut stream = BufReader::new(cache.connect());
            stream.get_mut().write_all(format!("hello 3\r\n{requests}echo end\r\n").as_bytes()).unwrap();
            let replies = lines_before(&mut stream, "end");
            assert!(!replies.contains(" -") && replies.contains("standalone"), "{replies}");
            stream
        };
        // The three servers have `bar`, `c` and `foo`.
        let mut plain = connect("client tracking on\r\nget foo\r\nmget bar c\r\ndbsize\r\n");
        let mut chooser = connect(
            "client tracking on optin\r\nget bar\r\nclient caching yes\r\nmulti\r\npttl c\r\nget c\r\nexec\r\nget foo\r\n",
        );
        let mut listener = connect("client tracking on bcast prefix fo prefix ba\r\n");
        // A refused request leaves the mode as it was, and `CLIENT CACHING` is used up by a refused command.
        let mut refused = connect("client tracking on optout\r\n");
        let requests = "client tracking on optin\r\nclient caching no\r\nget bar\r\nclient caching no\r\nsunion foo bar\r\nget c\r\n";
        refused.get_mut().write_all(format!("{requests}echo end\r\n").as_bytes()).unwrap();
        assert_eq!(lines_before(&mut refused, "end").matches("+OK").count(), 2);
        let mut untracked = cache.open();
        assert!(untracked.say("client tracking on optin optout").starts_with("ERR"));
        for key in ["foo", "bar", "c"] {
            assert_eq!(cache.say(&format!("set {key} 1")), "OK");
            assert!(lines_before(&mut plain, key).starts_with(">2 $10 invalidate *1"));
            assert!(key == "c" || lines_before(&mut listener, key).starts_with(">2 $10 invalidate *1"));
        }
        assert_eq!(lines_before(&mut chooser, "c"), ">2 $10 invalidate *1 $1", "it asked for this key alone");
        assert_eq!(lines_before(&mut refused, "c"), ">2 $10 invalidate *1 $1");

        // The new server of a slot does not know what was read from the old one.
        let [source, target] = [2, 0].map(|location| cluster.server(location).say("cluster myid"));
        assert_eq!(cache.say("del foo"), "1");
        assert_eq!(cluster.server(0).say(&format!("cluster setslot 12182 importing {source}")), "OK");
        // In a new cluster, gossip that is still under way can give the slot back to its old server.
        eventually("the new server keeps the slot", || {
            for location in [0, 2, 1] {
                assert_eq!(cluster.server(location).say(&format!("cluster setslot 12182 node {target}")), "OK");
            }
            cluster.server(0).say("exists foo") == "0"
        });
        assert_eq!(cache.say("set foo 2"), "OK");
        assert_eq!(lines_before(&mut plain, "_"), ">2 $10 invalidate");

        // A lost server would report nothing more.
        refused.get_mut().write_all(b"blpop {bar}jobs 0\r\n").unwrap();
        eventually("the client is blocked", || cluster.server(0).say("info clients").contains("blocked_clients:1"));
        cluster.servers[1].1 = None;
        for mut client in [plain, chooser, listener, refused] {
            client.read_to_end(&mut Vec::new()).unwrap();
        }
        assert_eq!(untracked.say("get bar"), "1");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn the_http_api_answers_its_table_on_a_cluster() {
        let cluster = Cluster::start(0);
        let (_dir, cache) = cluster.before("");
        crate::cache::http::check_cases(&cache);
        let (status, text) = ask(&cache, "POST", "/v1/batch", &[], r#"{"delete": ["l:1", "n:1"]}"#);
        assert!(status == 409 && text.contains("CROSSSLOT"), "{status} {text}");
        assert_eq!(cache.talk(&["exists l:1", "exists n:1"]), ["1", "1"]);
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn clients_of_a_cluster_need_not_know_that_it_is_one() {
        let cluster = Cluster::start(0);
        let (_dir, cache) = cluster.before("");
        run_client(&cache, "venv/bin/python", "clients.py", "backend");
        run_client(&cache, "node", "clients.js", "backend");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_slot_that_moves_loses_and_doubles_nothing() {
        let cluster = Cluster::start(0);
        let (_dir, cache) = cluster.before("");
        let mut client = cache.open();
        // The slot of `foo` is 12182, which the third has.
        let [source, target] = [2, 0].map(|location| cluster.server(location).say("cluster myid"));
        let port = cluster.servers[0].0.port();
        let mut count = 0;
        let mut incremented = |times: usize| {
            for _ in 0..times {
                count += 1;
                assert_eq!(client.say("incr foo"), count.to_string());
                assert_eq!(client.say("incr {foo}new"), count.to_string());
                for method in ["POST", "GET"] {
                    assert_eq!(ask(&cache, method, "/v1/cache/%7Bfoo%7D/http", &[], ""), (200, count.to_string()));
                }
            }
        };
        incremented(10);
        assert_eq!(cluster.server(0).say(&format!("cluster setslot 12182 importing {source}")), "OK");
        assert_eq!(cluster.server(2).say(&format!("cluster setslot 12182 migrating {target}")), "OK");
        incremented(10);
        assert_eq!(cluster.server(2).say(&format!("migrate 127.0.0.1 {port} foo 0 60000")), "OK");
        assert_eq!(cluster.server(2).say(&format!("migrate 127.0.0.1 {port} {{foo}}:http 0 60000")), "OK");
        incremented(10);
        assert_eq!(cluster.server(2).say(&format!("migrate 127.0.0.1 {port} {{foo}}new 0 60000")), "OK");
        for location in [0, 2, 1] {
            assert_eq!(cluster.server(location).say(&format!("cluster setslot 12182 node {target}")), "OK");
        }
        incremented(10);
        cache.stop();
    }

    /// The old server never reports this key, just as it reports nothing for seconds after a large slot has moved in one step.
    #[test]
    #[ignore = "suite redis"]
    fn near_values_are_dropped_when_their_slot_moves() {
        let cluster = Cluster::start(0);
        let (_dir, cache) = cluster.before("namespaces: [{ name: page, near: true }]");
        let mut client = cache.open();
        for _ in 0..3 {
            assert_eq!(client.say("get page:{foo}"), "");
        }
        let [source, target] = [2, 0].map(|location| cluster.server(location).say("cluster myid"));
        assert_eq!(cluster.server(0).say(&format!("cluster setslot 12182 importing {source}")), "OK");
        for location in [0, 2, 1] {
            assert_eq!(cluster.server(location).say(&format!("cluster setslot 12182 node {target}")), "OK");
        }
        assert_eq!(cluster.server(0).say("set page:{foo} new"), "OK");
        eventually("the old value is dropped", || client.say("get page:{foo}") == "new");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_primary_of_a_cluster_dies_and_no_client_loses_its_connection() {
        let mut cluster = Cluster::start(1);
        let (_dir, cache) = cluster.before("");
        let mut client = cache.open();
        let keys: Vec<String> = (0..30).map(|number| format!("key:{number}")).collect();
        assert!(keys.iter().all(|key| client.say(&format!("set {key} 1")) == "OK"));
        let key_count = |index| cluster.server(index).say("dbsize").parse::<usize>().unwrap();
        eventually("the replicas have all keys", || {
            (PRIMARIES..2 * PRIMARIES).map(key_count).sum::<usize>() == keys.len()
        });
        // Also the one that the configuration names.
        cluster.servers[0].1 = None;
        eventually("all keys can be written again", || {
            keys.iter().all(|key| client.say(&format!("append {key} 2")).parse::<u32>().is_ok())
        });
        assert!(keys.iter().all(|key| client.say(&format!("get {key}")).starts_with("12")));
        cache.stop();
    }
}
