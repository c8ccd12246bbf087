//! The cache-proxy before a real `redis-server`, which is stopped, killed and started again; and the embedded cache held against
//! such a server, command by command.

use super::process::{CacheProcess, RespClient};
use super::{ask, check_bounds, check_http, run_client};
use rustix::process::{Pid, Signal, kill_process};
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, eventually, reserve_address};
use tests::environment::{real_input_dir, require_program, rounds, run, suite_command};

/// A server that is killed when it is dropped.
pub(crate) struct RedisServer(Child);

impl RedisServer {
    fn start(address: SocketAddr) -> RedisServer {
        RedisServer::with(address, &["--requirepass", "behind"])
    }

    pub(crate) fn with(address: SocketAddr, more: &[&str]) -> RedisServer {
        require_program("redis-server");
        RedisServer::run("redis-server".as_ref(), address, more)
    }

    /// The server of Valkey that `tests/real-input/cache/prepare.sh` has brought.
    pub(super) fn valkey(address: SocketAddr, more: &[&str]) -> RedisServer {
        let program = real_input_dir().join("cache/valkey-server");
        assert!(program.is_file(), "the server of Valkey is not installed; run {}", suite_command());
        RedisServer::run(&program, address, more)
    }

    /// The server of Redis 8 that was installed together with that of Valkey.
    fn redis_8(address: SocketAddr) -> RedisServer {
        let program = real_input_dir().join("cache/redis/bin/redis-server");
        assert!(program.is_file(), "the server of Redis 8 is not installed; run `cargo xtask test redis`");
        RedisServer::run(&program, address, &[])
    }

    /// A Sentinel that knows the primary as `shop`, and replaces it after it has been silent for the given time.
    pub(super) fn sentinel(address: SocketAddr, primary: SocketAddr, dir: &Path, timeout: Duration) -> RedisServer {
        let config = format!(
            "port {}\nbind 127.0.0.1\nsentinel monitor shop 127.0.0.1 {} 1\nsentinel down-after-milliseconds shop {}\n\
             sentinel failover-timeout shop 2000\n",
            address.port(),
            primary.port(),
            timeout.as_millis()
        );
        RedisServer::sentinel_with(address, &config, dir)
    }

    pub(super) fn sentinel_with(address: SocketAddr, config: &str, dir: &Path) -> RedisServer {
        let file = dir.join("sentinel.conf");
        std::fs::write(&file, config).unwrap();
        RedisServer::spawn(Command::new("redis-server").arg(&file).arg("--sentinel"), address)
    }

    fn run(program: &Path, address: SocketAddr, more: &[&str]) -> RedisServer {
        let port = address.port().to_string();
        // Some of its commands write a file all the same.
        let folder = std::env::temp_dir().display().to_string();
        // And what another server has left there is none of its business.
        let file = format!("redis-{}-{port}.rdb", std::process::id());
        let arguments = ["--port", &port, "--bind", "127.0.0.1", "--save", "", "--dir", &folder, "--dbfilename", &file];
        RedisServer::spawn(Command::new(program).args(arguments).args(more), address)
    }

    fn spawn(command: &mut Command, address: SocketAddr) -> RedisServer {
        let server = RedisServer(command.stdout(Stdio::null()).spawn().unwrap());
        eventually(&format!("{command:?} listens"), || TcpStream::connect(address));
        server
    }
}

impl RedisServer {
    /// Stops it where it stands, as a machine does that hangs.
    pub(super) fn freeze(&self) {
        self.signal(Signal::STOP);
    }

    pub(super) fn thaw(&self) {
        self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) {
        let id = Pid::from_raw(i32::try_from(self.0.id()).unwrap()).unwrap();
        kill_process(id, signal).unwrap();
    }
}

impl Drop for RedisServer {
    fn drop(&mut self) {
        basics::ignore_error(self.0.kill(), "it has ended already");
        basics::ignore_error(self.0.wait(), "it has been waited for already");
    }
}

fn before(address: SocketAddr) -> (tempfile::TempDir, CacheProcess) {
    before_with_timeout(address, "1m")
}

fn before_with_timeout(address: SocketAddr, timeout: &str) -> (tempfile::TempDir, CacheProcess) {
    let dir = tempfile::tempdir().unwrap();
    let backend = format!("backend: {{ url: \"redis://:behind@{address}\", timeout: {timeout} }}");
    let cache = CacheProcess::start_in(dir.path(), &backend, "");
    (dir, cache)
}

/// A cluster says where a request belongs, and a script can say the same of any address.
#[track_caller]
pub(super) fn check_script_leads_nowhere(cache: &CacheProcess) {
    let elsewhere = TcpListener::bind("127.0.0.1:0").unwrap();
    elsewhere.set_nonblocking(true).unwrap();
    let address = elsewhere.local_addr().unwrap();
    for word in ["MOVED", "ASK"] {
        let told = cache.say(&format!("eval \"return {{err='{word} 0 {address}'}}\" 0"));
        assert!(told.starts_with(word) || told.contains("try again later"), "{told}");
    }
    let heard = elsewhere.accept().map(|_| "a connection with the password of the backend");
    assert_eq!(heard.unwrap_err().kind(), ErrorKind::WouldBlock);
    assert_eq!(cache.say("ping"), "PONG");
}

/// Makes a key and a certificate.
pub(super) fn certify(dir: &Path, name: &str, more: &[&str]) {
    let path = |end: &str| dir.join(format!("{name}.{end}")).display().to_string();
    let key = path("key");
    let certificate = path("pem");
    let subject = format!("/CN={name}");
    let config = dir.join("openssl.cnf").display().to_string();
    std::fs::write(&config, "[req]\ndistinguished_name = name\n[name]\n").unwrap();
    let mut words = vec!["req", "-x509", "-config", &config, "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"];
    words.extend(["-noenc", "-days", "2", "-subj", &subject, "-keyout", &key, "-out", &certificate]);
    words.extend(more);
    run("openssl", &words).unwrap();
}

/// Sends the same random commands of one family to a real server and to the embedded cache.
fn compare_with(server: SocketAddr, family: &str, seeds: usize) {
    let cache = CacheProcess::start("");
    let script = real_input_dir().join("cache/compare.py");
    let count = if family == "basic" { "10000" } else { "4000" };
    for seed in 1..=seeds {
        let ports = [server.port(), cache.resp.port()].map(|port| port.to_string());
        let arguments = [&seed.to_string(), count, family];
        let output = Command::new("python3").arg(&script).args(ports).args(arguments).output().unwrap();
        let printed = [output.stdout, output.stderr].concat();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&printed));
    }
    cache.stop();
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn services_use_a_real_server_through_the_same_address() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::start(address);
        let (_dir, cache) = before(address);
        run_client(&cache, "venv/bin/python", "clients.py", "backend");
        run_client(&cache, "node", "clients.js", "backend");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_script_reads_and_writes_the_keys_of_a_server_over_http() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::start(address);
        let (_dir, cache) = before(address);
        let path = "/v1/cache/page/home?lease=1h&wait=1s";
        let mut connection = HttpConnection::connect(cache.http, DEADLINE).unwrap();
        let first = connection.request("GET", path, &[], &[]).unwrap();
        let lease = first.header("cache-lease").unwrap().to_owned();
        assert_eq!(ask(&cache, "GET", path, &[], "").0, 404, "another caller makes it");
        let put = || ask(&cache, "PUT", "/v1/cache/page/home", &[("cache-lease", &lease)], "<h1>").0;
        assert_eq!([put(), put()], [204, 409]);
        assert_eq!(ask(&cache, "GET", path, &[], ""), (200, "<h1>".to_owned()));
        check_http(cache);
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_client_that_keeps_values_itself_is_told_of_changes_by_the_server() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::start(address);
        let (_dir, cache) = before(address);
        let mut client = cache.open();
        let mut other = cache.open();
        other.say("set a 1");
        assert!(client.say("hello 3").parse::<u8>().is_ok(), "a map of so many entries");
        for _ in 0..14 {
            drop(client.hear());
        }
        // As valkey-go reads through its cache.
        let lines = ["client tracking on optin", "client caching yes", "multi", "pttl a", "get a"];
        assert_eq!(lines.map(|line| client.say(line)), ["OK", "OK", "OK", "QUEUED", "QUEUED"]);
        assert_eq!([client.say("exec"), client.hear(), client.hear()], ["2", "-1", "1"]);
        assert_eq!(other.say("set a 2"), "OK");
        assert_eq!([(); 4].map(|()| client.hear()), ["2", "invalidate", "1", "a"]);
        assert_eq!(client.say("get a"), "2");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_script_cannot_lead_the_proxy_to_another_server() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::start(address);
        let (_dir, cache) = before(address);
        check_script_leads_nowhere(&cache);
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_read_is_sent_again_when_the_connection_breaks_and_a_write_is_not() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &["--requirepass", "behind", "--enable-debug-command", "yes"]);
        let (_dir, cache) = before(address);
        let mut client = cache.open();
        let mut control = RespClient::to(address);
        assert_eq!([client.say("set a 1"), control.say("auth behind")], ["OK", "OK"]);
        // The first read of a client uses another connection than its later ones.
        assert_eq!(client.say("get a"), "1");
        let mut say_while_it_breaks = |line: &str| {
            // Reads and writes have a connection each, which must be open before it can break.
            assert_eq!([client.say("set a 1"), client.say("get a")], ["OK", "1"]);
            // The server closes all other connections before it reads what has come meanwhile.
            control.send("debug sleep 2\r\nclient kill type normal");
            std::thread::sleep(Duration::from_millis(500));
            let told = client.say(line);
            assert_eq!(control.hear(), "OK");
            assert!(control.hear().parse::<u8>().unwrap() > 0);
            told
        };
        assert_eq!(say_while_it_breaks("get a"), "1");
        let told = say_while_it_breaks("incr a");
        assert!(told.contains("may or may not have been executed"), "{told}");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_server_is_reached_by_tls_when_its_url_wants_that() {
        let dir = tempfile::tempdir().unwrap();
        let path = |file: &str| dir.path().join(file).display().to_string();
        certify(dir.path(), "ca", &["-addext", "basicConstraints=critical,CA:TRUE"]);
        let ca = path("ca.pem");
        let ca_key = path("ca.key");
        certify(dir.path(), "server", &["-CA", &ca, "-CAkey", &ca_key, "-addext", "subjectAltName=IP:127.0.0.1"]);
        let [clear, encrypted] = [reserve_address().unwrap(), reserve_address().unwrap()];
        let port = encrypted.port().to_string();
        let certificate = path("server.pem");
        let key = path("server.key");
        let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &ca];
        let settings = ["--tls-port", &port, "--tls-auth-clients", "no"];
        let _server = RedisServer::with(clear, &[settings.as_slice(), &files].concat());
        let start = |ca: &str| {
            let backend = format!("backend: {{ url: \"rediss://{encrypted}\"{ca} }}");
            CacheProcess::start_in(dir.path(), &backend, "")
        };
        let cache = start(&format!(", ca_file: \"{ca}\""));
        run_client(&cache, "venv/bin/python", "clients.py", "backend");
        let long = "x".repeat(60_000);
        assert_eq!([cache.say(&format!("set long {long}")), cache.say("get long")], ["OK".to_owned(), long]);
        assert_eq!(cache.say("flushall"), "OK");
        crate::cache::http::check_cases(&cache);
        cache.stop();
        let stranger = start("");
        let told = stranger.say("get a");
        assert!(told.contains("is unavailable") && told.contains("certificate"), "{told}");
        stranger.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn services_use_valkey_through_the_same_address() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::valkey(address, &["--requirepass", "behind"]);
        let (_dir, cache) = before(address);
        run_client(&cache, "venv/bin/python", "clients.py", "backend");
        run_client(&cache, "node", "clients.js", "backend");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_login_at_the_server_is_never_exchanged_for_that_of_the_configuration() {
        use std::io::{Read, Write};
        let address = reserve_address().unwrap();
        let user = ["--requirepass", "behind", "--user", "kim", "on", ">secret", "~*", "+@all"];
        let server = RedisServer::with(address, &user);
        let (_dir, cache) = before(address);
        let mut client = cache.open();
        assert_eq!(client.say("acl whoami"), "default");
        let mut other = cache.connect();
        other.write_all(b"auth kim secret\r\nacl whoami\r\n").unwrap();
        let mut told = [0; 14];
        other.read_exact(&mut told).unwrap();
        assert_eq!(&told, b"+OK\r\n$3\r\nkim\r\n");
        drop(server);
        let _server = RedisServer::with(address, &user);
        eventually("the server is used again", || client.say("acl whoami") == "default");
        basics::ignore_error(other.write_all(b"acl whoami\r\n"), "it is closed already");
        let mut rest = Vec::new();
        basics::ignore_error(other.read_to_end(&mut rest), "it is closed already");
        assert!(!String::from_utf8_lossy(&rest).contains("default"), "{}", String::from_utf8_lossy(&rest));
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn the_embedded_cache_answers_random_commands_as_redis_does() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        compare_with(address, "basic", rounds(3, 100));
        compare_with(address, "streams", rounds(1, 100));
    }

    #[test]
    #[ignore = "suite redis"]
    fn the_embedded_cache_answers_the_new_commands_as_redis_8_and_valkey_9_do() {
        let [redis, valkey] = [(); 2].map(|()| reserve_address().unwrap());
        let _servers = (RedisServer::redis_8(redis), RedisServer::valkey(valkey, &[]));
        compare_with(redis, "redis8", rounds(2, 100));
        compare_with(valkey, "valkey9", rounds(1, 100));
    }

    #[test]
    #[ignore = "suite redis"]
    fn new_commands_reach_a_backend_and_drop_near_values() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::redis_8(address);
        let backend = format!("backend: {{ url: \"redis://{address}\" }}\n  namespaces: [{{ name: n, near: true }}]");
        let dir = tempfile::tempdir().unwrap();
        let cache = CacheProcess::start_in(dir.path(), &backend, "");
        let mut client = cache.open();
        let steps = [
            ("msetex 2 n:a 1 n:b 2 ex 100", "get n:b", "2"),
            ("msetex 2 n:a 3 n:b 4 ex 100", "get n:b", "4"),
            ("set n:b 5 ifeq 4", "get n:b", "5"),
            ("delex n:b ifeq 5", "strlen n:b", "0"),
            ("hsetex n:h ex 100 fields 1 f 6", "hlen n:h", "1"),
            ("hsetex n:h ex 0 fields 1 f 7", "hlen n:h", "0"),
            // The server would reply twice.
            ("set n:a 8 ifdeq short get", "strlen n:a", "1"),
        ];
        for (write, read, want) in steps {
            client.say(read);
            client.say(write);
            assert_eq!(client.say(read), want, "{write}");
        }
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_client_keeps_its_connection_when_the_primary_fails_over() {
        let [first, second, sentinel] = [(); 3].map(|()| reserve_address().unwrap());
        let dir = tempfile::tempdir().unwrap();
        let primary = RedisServer::with(first, &[]);
        let _replica = RedisServer::with(second, &["--replicaof", "127.0.0.1", &first.port().to_string()]);
        let _sentinel = RedisServer::sentinel(sentinel, first, dir.path(), Duration::from_millis(300));
        let backend = format!("backend: {{ url: \"redis://shop\", sentinels: [\"{sentinel}\"], timeout: 500ms }}");
        let cache = CacheProcess::start_in(dir.path(), &backend, "");
        let mut client = cache.open();
        eventually("the primary is found and has a replica", || {
            client.say("set a 1") == "OK" && client.say("info replication").contains("slave0:")
        });
        assert_eq!(ask(&cache, "POST", "/v1/cache/n/1", &[], ""), (200, "1".to_owned()));
        // Sentinels learn of replicas from the primary, every ten seconds.
        eventually("the Sentinel knows the replica", || {
            RespClient::to(sentinel).say("info sentinel").contains("slaves=1")
        });
        eventually("the replica has the last write", || RespClient::to(second).say("get n:1") == "1");
        drop(primary);
        eventually("a new primary is found", || client.say("set b 2") == "OK");
        assert_eq!(client.say("get a"), "1");
        assert_eq!(ask(&cache, "POST", "/v1/cache/n/1", &[], ""), (200, "2".to_owned()));
        cache.stop();
    }
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn before_a_server_a_client_that_lies_or_does_not_read_hurts_nobody_else_either() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let dir = tempfile::tempdir().unwrap();
        // On a busy machine the server takes its time to send what the deaf one has asked for.
        check_bounds(CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}\" }}"), ""));
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_client_keeps_its_connection_while_the_server_is_away() {
        let address = reserve_address().unwrap();
        let server = RedisServer::start(address);
        let (_dir, cache) = before_with_timeout(address, "500ms");
        let mut client = cache.open();
        assert_eq!(client.say("select 3"), "OK");
        assert_eq!(client.say("set a 1"), "OK");
        drop(server);
        let begun = Instant::now();
        let refusals = [client.say("get a"), client.say("get a")];
        assert!(refusals.iter().all(|refusal| refusal.starts_with("UNAVAILABLE the cache backend")), "{refusals:?}");
        assert!(refusals[1].contains("was not executed"), "{refusals:?}");
        assert!(begun.elapsed() < Duration::from_secs(3), "nobody waits for a server that is away");

        let server = RedisServer::start(address);
        let begun = Instant::now();
        eventually("the server is used again", || client.say("set b 2") == "OK");
        assert!(begun.elapsed() < Duration::from_secs(5), "the server is back, and the client does not notice");
        assert!(client.say("client info").contains(" db=3 "), "the database is the one that was selected");

        // A server that hangs is noticed by its silence.
        server.freeze();
        let refusal = client.say("get b");
        assert!(refusal.contains("did not respond in time"), "{refusal}");
        server.thaw();
        assert_eq!(client.say("get b"), "2");
        cache.stop();
    }

    #[test]
    #[ignore = "suite limits"]
    fn long_values_pass_whole_also_when_the_client_reads_slowly() {
        use std::io::{Read, Write};
        const BYTES: usize = 64_000_000;
        let address = reserve_address().unwrap();
        let _server = RedisServer::start(address);
        let (_dir, cache) = before_with_timeout(address, "500ms");
        let mut client = cache.connect();
        let begun = Instant::now();
        client.write_all(format!("*3\r\n$3\r\nset\r\n$1\r\na\r\n${BYTES}\r\n").as_bytes()).unwrap();
        client.write_all(&vec![b'x'; BYTES]).unwrap();
        client.write_all(b"\r\nget a\r\n").unwrap();
        let mut ok = [0; 5];
        client.read_exact(&mut ok).unwrap();
        assert_eq!(&ok, b"+OK\r\n");
        assert!(begun.elapsed() < Duration::from_secs(10), "{:?}", begun.elapsed());
        // Longer than the backend may take.
        std::thread::sleep(Duration::from_millis(1500));
        let mut value = vec![0; format!("${BYTES}\r\n").len() + BYTES + 2];
        client.read_exact(&mut value).unwrap();
        assert!(value.ends_with(b"xx\r\n"));
        assert_eq!(cache.say("strlen a"), BYTES.to_string());
        cache.stop();
    }
}
