//! A client of a backend uses several connections to it. It must see one connection, and must not wait for other clients.

use super::ask;
use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::Duration;
use tempfile::TempDir;
use testkit::{eventually, reserve_address};

/// A proxy in front of a server, and a direct connection to that server.
struct Setup {
    cache: CacheProcess,
    direct: RespClient,
    _server: RedisServer,
    _dir: TempDir,
}

impl Setup {
    fn start() -> Setup {
        Setup::start_behind(|server| server)
    }

    /// `link` returns the address at which the proxy reaches the server.
    fn start_behind(link: fn(SocketAddr) -> SocketAddr) -> Setup {
        Setup::start_with(link, "")
    }

    fn start_with(link: fn(SocketAddr) -> SocketAddr, more_yaml: &str) -> Setup {
        let address = reserve_address().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let server = RedisServer::with(address, &["--busy-reply-threshold", "100", "--requirepass", "behind"]);
        let cache = CacheProcess::start_in(
            dir.path(),
            &format!("backend: {{ url: \"redis://:behind@{}\" }}", link(address)),
            more_yaml,
        );
        let mut direct = RespClient::to(address);
        assert_eq!(direct.say("auth behind"), "OK");
        Setup { cache, direct, _server: server, _dir: dir }
    }

    /// Waits until the server's reply to a command contains a text.
    #[track_caller]
    fn wait_for(&mut self, line: &str, wanted: &str) {
        eventually(&format!("the reply to {line} contains {wanted}"), || self.direct.say(line).contains(wanted));
    }
}

/// Sends commands in one write. Commands and replies are separated by `|`; an array is its length and then its elements.
#[track_caller]
fn check(client: &mut RespClient, commands: &str, replies: &str) {
    client.send(&commands.replace('|', "\r\n"));
    let heard: Vec<String> = replies.split('|').map(|_| client.hear()).collect();
    assert_eq!(heard.join("|"), replies, "{commands}");
}

/// Forwards connections to a server, whose replies pass at 4 MB a second on each.
fn slow_link(server: SocketAddr) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut proxy in listener.incoming().flatten() {
            let Ok(mut server) = TcpStream::connect(server) else { return };
            let mut from_proxy = proxy.try_clone().unwrap();
            let mut to_server = server.try_clone().unwrap();
            std::thread::spawn(move || io::copy(&mut from_proxy, &mut to_server));
            std::thread::spawn(move || {
                let mut buffer = vec![0; 64 * 1024];
                while let Ok(count @ 1..) = server.read(&mut buffer)
                    && proxy.write_all(&buffer[..count]).is_ok()
                {
                    std::thread::sleep(Duration::from_micros(count as u64 / 4));
                }
            });
        }
    });
    address
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn a_pipeline_runs_and_is_answered_in_order_whichever_connections_it_needs() {
        let setup = Setup::start();
        let script = "eval \"return redis.call('incr', 'n')\" 0";
        for _ in 0..20 {
            let client = &mut setup.cache.open();
            assert_eq!(setup.cache.say("flushall"), "OK");
            check(client, &format!("get n|incr n|get n|{script}|get n|incr n|ping"), "|1|1|2|2|3|PONG");
            check(client, "get n|get n|get n|get n|get n|incr n|get n", "3|3|3|3|3|4|4");
            check(client, "incr n|client setinfo a b|multi|incr n|get n|exec|get n", "5|OK|OK|QUEUED|QUEUED|2|6|6|6");
            check(client, "rpush list a|blpop list 1|llen list|select 1|get n|select 0|get n", "1|2|list|a|0|OK||OK|6");
            check(client, "client reply skip|incr n|get n|client reply off|incr n|client reply on|get n", "7|OK|8");
            let counts: Vec<String> = (9..109).map(|count| format!("{count}|{count}")).collect();
            check(client, &["incr n|get n"; 100].join("|"), &counts.join("|"));
            check(client, "select 1|reset|get n|quit", "OK|RESET|108|OK");
            assert_eq!(client.hear_to_end(), "");
        }
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_transaction_and_its_watch_stay_on_one_connection() {
        let setup = Setup::start();
        let client = &mut setup.cache.open();
        let other = &mut setup.cache.open();
        check(client, "watch a|get a", "OK|");
        check(other, "set a 1", "OK");
        check(client, "multi|set a 2|exec|get a", "OK|QUEUED|-1|1");
        for (line, reply) in [("multi", "OK"), ("unwatch", "QUEUED"), ("set a 3", "QUEUED")] {
            check(client, line, reply);
            check(other, "get a", "1");
        }
        check(client, "exec|get a", "2|OK|OK|3");
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_blocked_client_waits_alone_and_takes_no_job_after_it_has_left() {
        let mut setup = Setup::start();
        let mut worker = setup.cache.open();
        let mut leaver = setup.cache.open();
        leaver.send("blpop jobs 0\r\nsubscribe later");
        setup.wait_for("info clients", "blocked_clients:1");
        drop(leaver);
        setup.wait_for("info clients", "blocked_clients:0");
        worker.send("blpop jobs 0\r\nllen jobs");
        setup.wait_for("info clients", "blocked_clients:1");
        assert_eq!(setup.cache.say("rpush jobs a b"), "2");
        assert_eq!([(); 4].map(|()| worker.hear()), ["2", "jobs", "a", "1"]);
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_subscriber_gets_messages_of_any_length_until_the_server_closes_its_connection() {
        let mut setup = Setup::start();
        let subscriber = &mut setup.cache.open();
        check(subscriber, "set a 1|subscribe x y|ping", "OK|3|subscribe|x|1|3|subscribe|y|2|2|pong|");
        let long = "m".repeat(3_000_000);
        assert_eq!(setup.cache.open().say_words("publish y", [long.clone()].into_iter()), "1");
        assert!([(); 4].map(|()| subscriber.hear()) == ["3", "message", "y", &long]);
        check(subscriber, "unsubscribe x y|get a|subscribe z", "3|unsubscribe|x|1|3|unsubscribe|y|0|1|3|subscribe|z|1");
        assert_eq!(setup.direct.say("client kill type pubsub"), "1");
        assert_eq!(subscriber.hear_to_end(), "");
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_client_that_closes_its_sending_side_still_gets_its_replies() {
        let setup = Setup::start();
        let mut client = setup.cache.open();
        client.send("get a\r\nset a 1\r\nget a");
        assert_eq!(client.hear_all(), "$-1\r\n+OK\r\n$1\r\n1\r\n");
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_read_does_not_wait_behind_a_write_that_the_server_has_paused() {
        let mut setup = Setup::start();
        let bystander = &mut setup.cache.open();
        let mut writer = setup.cache.open();
        check(bystander, "set a 1", "OK");
        assert_eq!(setup.direct.say("client pause 3600000 write"), "OK");
        writer.send("set b 2");
        let mut http_writer = TcpStream::connect(setup.cache.http).unwrap();
        http_writer.write_all(b"PUT /v1/cache/b/1 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n2").unwrap();
        setup.wait_for("info clients", "blocked_clients:2");
        check(bystander, "get a", "1");
        check(bystander, "ping|get a|get b", "PONG|1|");
        assert_eq!(ask(&setup.cache, "GET", "/v1/cache/b/1", &[], "").0, 404);
        assert_eq!(setup.direct.say("client unpause"), "OK");
        assert_eq!(writer.hear(), "OK", "the reads were answered before the write timed out");
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn reads_and_writes_hear_busy_from_the_server_while_the_script_of_another_client_runs() {
        let mut setup = Setup::start();
        let mut bystander = setup.cache.open();
        let mut runaway = setup.cache.open();
        assert_eq!([bystander.say("set a 1"), bystander.say("get a")], ["OK", "1"]);
        runaway.send("eval \"while true do end\" 0");
        setup.wait_for("get a", "BUSY");
        for line in ["get a", "set a 2"] {
            let reply = bystander.say(line);
            assert!(reply.starts_with("BUSY"), "{line}: {reply}");
        }
        assert_eq!(bystander.say("script kill"), "OK");
        assert!(runaway.hear().contains("killed"), "the script ended before it timed out");
        assert_eq!(bystander.say("get a"), "1");
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_client_that_does_not_read_asks_the_server_for_a_bounded_amount_and_one_that_reads_late_gets_everything() {
        let mut setup = Setup::start();
        assert_eq!(setup.cache.say("setrange big 499999 x"), "500000");
        let mut deaf = setup.cache.open();
        deaf.send(&["get big"; 500].join("\r\n"));
        setup.wait_for("info commandstats", "cmdstat_get:");
        std::thread::sleep(Duration::from_millis(500));
        let stats = setup.direct.say("info commandstats");
        let calls = stats.split("cmdstat_get:calls=").nth(1).and_then(|rest| rest.split(',').next()).unwrap();
        assert!(calls.parse::<u32>().unwrap() < 100, "{calls}");
        assert!((0..500).all(|_| deaf.hear().len() == 500_000));
        // Like redis-py, this client writes its whole pipeline first, which is more than the sockets hold.
        let mut late = setup.cache.open();
        let value = "v".repeat(50_000);
        late.send(&vec![format!("set a {value}\r\nget a"); 600].join("\r\n"));
        assert!((0..600).all(|_| late.hear() == "OK" && late.hear() == value));
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn no_part_of_a_transaction_runs_when_its_connection_cannot_be_opened() {
        let mut setup = Setup::start();
        let mut clients = [(); 3].map(|()| setup.cache.open());
        // The multiplexed connections are open, and stay usable.
        for client in &mut clients {
            check(client, "set a 1|get a", "OK|1");
        }
        assert_eq!(setup.direct.say("config set maxclients 1"), "OK");
        let reads = ["get a"; 28].join("\r\n");
        let parts = [
            (format!("multi\r\nset debit 1\r\n{reads}\r\nset credit 1\r\nexec"), "ping"),
            ("multi".to_owned(), "set credit 1\r\nexec"),
            ("watch a".to_owned(), "set credit 1"),
        ];
        for (client, (first, rest)) in clients.iter_mut().zip(parts) {
            let refusal = client.say(&first);
            assert!(refusal.contains("was not executed"), "{refusal}");
            client.send_unless_closed(rest);
            client.hear_all();
            assert_eq!(setup.direct.say("exists debit credit"), "0", "{first}");
        }
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_server_that_takes_no_more_connections_still_answers_over_http() {
        let mut setup = Setup::start();
        assert_eq!(ask(&setup.cache, "PUT", "/v1/cache/a/1", &[], "x").0, 204);
        assert_eq!(setup.direct.say("config set maxclients 1"), "OK");
        assert!(setup.cache.say("multi").starts_with("UNAVAILABLE"));
        assert_eq!(ask(&setup.cache, "GET", "/v1/cache/a/1", &[], ""), (200, "x".to_owned()));
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_setting_applies_only_when_the_server_has_applied_it() {
        let setup = Setup::start();
        assert_eq!(setup.cache.say("set a 1"), "OK");
        for (end, replies, value) in [
            ("select 99|discard", "QUEUED|OK", "1"),
            ("select 1|discard", "QUEUED|OK", "1"),
            ("select 99|exec", "QUEUED|1|ERR DB index is out of range", "1"),
            ("select 1|exec", "QUEUED|1|OK", ""),
        ] {
            let client = &mut setup.cache.open();
            check(client, &format!("multi|{end}"), &format!("OK|{replies}"));
            check(client, "get a", value);
        }
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_setting_that_the_server_refuses_fails_only_the_client_that_chose_it() {
        let mut setup = Setup::start();
        assert_eq!(setup.direct.say("acl setuser default -client|setname"), "OK");
        let named = &mut setup.cache.open();
        let other = &mut setup.cache.open();
        check(named, "client setname kim", "OK");
        let refusal = named.say("blpop jobs 1");
        check(other, "multi|exec", "OK|0");
        assert!(refusal.contains("refused a connection setting (NOPERM"), "{refusal}");
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn hello_renames_a_dedicated_connection() {
        let setup = Setup::start();
        let client = &mut setup.cache.open();
        check(client, "client setname a|watch x", "OK|OK");
        client.send("hello 2 setname b\r\nclient getname");
        assert!(client.hear_all().ends_with("$1\r\nb\r\n"));
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn the_writes_of_a_client_that_leaves_without_reading_are_carried_out_and_it_takes_no_job() {
        let mut setup = Setup::start();
        let script = "eval \"return redis.call('incr', 'n')\" 0";
        let reads = ["get a"; 6].join("\r\n");
        let pipelines = [
            format!("{reads}\r\nincr n"),
            format!("get a\r\nset b 1\r\n{script}"),
            format!("{reads}\r\nmulti\r\nincr n\r\nexec"),
            format!("{reads}\r\nincr n\r\nblpop later 0"),
        ];
        for pipeline in &pipelines {
            assert_eq!(setup.direct.say("set n 0"), "OK");
            for _ in 0..20 {
                setup.cache.open().send(pipeline);
            }
            setup.wait_for("get n", "20");
        }
        setup.wait_for("info clients", "blocked_clients:0");
        setup.cache.stop();
    }

    /// Like redis-py, the client writes its whole pipeline before it reads. The replies to its beginning fill the sockets.
    #[test]
    #[ignore = "suite redis"]
    fn a_pipeline_that_is_written_whole_before_any_reply_is_read_is_answered_or_refused() {
        let setup = Setup::start_with(|server| server, "memory: { budget: 128MiB }\n");
        assert_eq!(setup.cache.say("setrange big 299999 x"), "300000");
        let write = format!("set a {}\r\n", "v".repeat(2_000));
        let send = |writes: usize| {
            let mut client = setup.cache.open();
            client.send(&(format!("get big\r\n{write}").repeat(100) + &write.repeat(writes)));
            client
        };
        let mut client = send(8_000);
        assert!((0..100).all(|_| client.hear().len() == 300_000 && client.hear() == "OK"));
        assert!((0..8_000).all(|_| client.hear() == "OK"));
        let replies = send(40_000).hear_all();
        assert!(replies.lines().last().unwrap().starts_with("-OOM"), "80 MB do not fit");
        setup.cache.stop();
    }

    /// On the slow link, a read that is queued behind 20 MB of replies for other clients times out.
    #[test]
    #[ignore = "suite redis"]
    fn a_read_does_not_wait_behind_the_replies_for_clients_that_come_and_leave() {
        let setup = Setup::start_behind(slow_link);
        let bystander = &mut setup.cache.open();
        check(bystander, "setrange big 49999 x|get a", "50000|");
        // Their replies would take 15 seconds on one connection, three times the timeout.
        for _ in 0..400 {
            setup.cache.connect().write_all("get big\r\n".repeat(3).as_bytes()).unwrap();
        }
        for _ in 0..20 {
            check(bystander, "get a", "");
        }
        setup.cache.stop();
    }

    #[cfg(target_os = "linux")]
    #[test]
    #[ignore = "suite redis"]
    fn the_connections_of_a_blocked_client_have_keepalive_in_both_directions() {
        let mut setup = Setup::start();
        let mut worker = setup.cache.open();
        worker.send("blpop jobs 0");
        setup.wait_for("info clients", "blocked_clients:1");
        let clients = setup.direct.say("client list");
        let blocked = clients.lines().find(|line| line.contains("cmd=blpop")).unwrap();
        let outgoing: SocketAddr =
            blocked.split(' ').find_map(|field| field.strip_prefix("addr=")).unwrap().parse().unwrap();
        for local in [outgoing, setup.cache.resp] {
            // The columns are the local address, the state (01 is established), and the timer (02 is keepalive).
            let port = format!(":{:04X}", local.port());
            eventually(&format!("the socket at {local} has a keepalive timer"), || {
                let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
                let mut rows = table.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
                rows.any(|row| row[1].ends_with(&port) && row[3] == "01" && row[5].starts_with("02:"))
            });
        }
        setup.cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_read_does_not_wait_behind_the_long_replies_of_clients_that_pipeline_and_do_not_read() {
        let setup = Setup::start_behind(slow_link);
        let bystander = &mut setup.cache.open();
        check(bystander, "setrange big 499999 x|get a", "500000|");
        let mut deaf_clients = Vec::new();
        for (depth, warm_up) in [(300, 20), (300, 20), (300, 20), (300, 0), (16, 0), (16, 0), (16, 0), (16, 0)] {
            let mut deaf = setup.cache.open();
            for _ in 0..warm_up {
                assert_eq!(deaf.say("strlen big"), "500000");
            }
            deaf_clients.push((deaf, vec!["get big"; depth].join("\r\n")));
        }
        for (deaf, pipeline) in &mut deaf_clients {
            deaf.send(pipeline);
        }
        for _ in 0..20 {
            check(bystander, "get a", "");
            std::thread::sleep(Duration::from_millis(10));
        }
        setup.cache.stop();
    }
}
