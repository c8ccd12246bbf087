//! The cache-proxy as services meet it: clients of Redis in their languages with default settings, and plain HTTP.

mod at_limits;
pub(crate) mod backend;
mod cluster;
mod encrypted;
mod failover;
mod fragmentation;
mod histories;
mod http;
mod introspection;
mod jobs;
mod near;
mod neighbours;
mod observed;
mod prefix;
mod process;
mod relay;
mod restricted_backend;
mod saving;
mod scripts;
mod services;

pub(crate) use process::{CacheProcess, RespClient};
use std::process::Command;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use tests::environment::real_input_dir;

/// Checks that Valkey, started with the given arguments, keeps a job when it is full and across a restart.
#[track_caller]
pub(crate) fn check_valkey_keeps_jobs(arguments: &[&str]) {
    let dir = tempfile::tempdir().unwrap();
    let arguments = [arguments, &["--maxmemory", "4mb", "--dir", dir.path().to_str().unwrap()]].concat();
    let address = testkit::reserve_address().unwrap();
    let server = backend::RedisServer::valkey(address, &arguments);
    let mut client = process::RespClient::to(address);
    assert_eq!(client.say("lpush celery job"), "1");
    for number in 0..400 {
        client.say(&format!("set page:{number} {} ex 1000", "x".repeat(30_000)));
    }
    client.send("shutdown");
    client.hear_to_end();
    drop(server);
    let _server = backend::RedisServer::valkey(address, &arguments);
    testkit::eventually("the job is back", || process::RespClient::to(address).say("lindex celery 0") == "job");
}

/// Runs a client against an embedded cache.
#[track_caller]
fn check_client(program: &str, script: &str) {
    let cache = CacheProcess::start("");
    run_client(&cache, program, script, "embedded");
    cache.stop();
}

/// Runs a client that was installed by `tests/real-input/cache/prepare.sh`; it ends well when all was as it expects.
#[track_caller]
fn run_client(cache: &CacheProcess, program: &str, script: &str, before: &str) {
    run_client_with(cache, program, script, before, &[]);
}

/// Also sets environment variables.
#[track_caller]
fn run_client_with(cache: &CacheProcess, program: &str, script: &str, before: &str, variables: &[(&str, &str)]) {
    let dir = real_input_dir().join("cache");
    assert!(dir.join("prepared").is_file(), "the clients of the cache are not installed; run `cargo xtask test redis`");
    let program = if program.contains('/') { dir.join(program) } else { program.into() };
    let port = cache.resp.port().to_string();
    let output = Command::new(&program)
        .arg(dir.join(script))
        .args([&port, before])
        .envs(variables.iter().copied())
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{script} ended with {}:\n{printed}\n{}", output.status, cache.printed());
}

/// Sends a request and returns status and body.
fn ask(cache: &CacheProcess, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> (u16, String) {
    let mut connection = HttpConnection::connect(cache.http, DEADLINE).unwrap();
    let response = connection.request(method, path, headers, body.as_bytes()).unwrap();
    (response.status, response.text())
}

#[test]
fn a_script_without_a_client_reads_and_writes_the_same_keys_over_http() {
    check_http(CacheProcess::start(""));
}

#[track_caller]
fn check_http(cache: CacheProcess) {
    let put = |headers: &[(&str, &str)], body: &str| ask(&cache, "PUT", "/v1/cache/user/7?ttl=1h", headers, body).0;
    assert_eq!(put(&[], "kim"), 204);
    assert_eq!(cache.say("get user:7"), "kim");
    assert_eq!(put(&[("if-none-match", "*")], "ada"), 412, "there is one already");
    let mut connection = HttpConnection::connect(cache.http, DEADLINE).unwrap();
    let tag = connection.request("GET", "/v1/cache/user/7", &[], &[]).unwrap().header("etag").unwrap().to_owned();
    assert_eq!(put(&[("if-match", &tag)], "ada"), 204);
    assert_eq!(put(&[("if-match", &tag)], "eve"), 412, "it was changed since");
    assert_eq!(ask(&cache, "POST", "/v1/cache/limit/kim?ttl=1m", &[], ""), (200, "1".to_owned()));
    assert_eq!(ask(&cache, "POST", "/v1/cache/limit/kim?by=4&ttl=1h", &[], ""), (200, "5".to_owned()));
    assert!(cache.say("ttl limit:kim").parse::<u32>().unwrap() <= 60, "the time began with the counter");
    let batch = r#"{"put": [{"key": "a", "value": "1"}], "delete": ["user:7"], "get": ["a", "user:7"]}"#;
    let (status, response) = ask(&cache, "POST", "/v1/batch", &[], batch);
    assert_eq!((status, response.as_str()), (200, r#"{"values":{"a":"1","user:7":null}}"#));
    assert_eq!(ask(&cache, "DELETE", "/v1/cache/user/7", &[], "").0, 204);
    assert_eq!(ask(&cache, "GET", "/v1/cache/user/7", &[], "").0, 404);
    cache.stop();
}

#[test]
fn an_error_over_http_is_answered_with_what_to_do() {
    let cache = CacheProcess::start("");
    let check = |method: &str, path: &str, body: &str, status: u16, wanted: &[&str]| {
        let response = ask(&cache, method, path, &[], body);
        let is_told = response.0 == status && wanted.iter().all(|word| response.1.contains(word));
        assert!(is_told, "{method} {path}: {response:?}");
    };
    check("POST", "/v1/cache/new/page", "<html>", 400, &["POST increments a counter", "PUT stores"]);
    assert_eq!(cache.say("exists new:page"), "0", "nothing was counted");
    for path in ["/", "/api/v1/logs/search", "/v1/cache"] {
        check("GET", path, "", 404, &["/v1/openapi.json", "7070"]);
    }
    let batch = |value: &str| format!(r#"{{"put": [{{"key": "a", "value": {value}}}]}}"#);
    check("POST", "/v1/batch", &batch("42"), 400, &["\\\"a\\\" is a number", "expected a string"]);
    check("POST", "/v1/batch", &batch(r#"{"base64": "!"}"#), 400, &["not valid base64"]);
    check("POST", "/v1/batch", &batch(r#"{"base64": "aGk="}"#), 200, &[]);
    assert_eq!(cache.say("get a"), "hi");
    cache.stop();
}

#[test]
fn of_many_callers_that_miss_a_value_one_makes_it_and_the_others_get_it() {
    let cache = CacheProcess::start("");
    let mut connection = HttpConnection::connect(cache.http, DEADLINE).unwrap();
    let path = "/v1/cache/page/home?lease=1h&wait=30s";
    let first = connection.request("GET", path, &[], &[]).unwrap();
    let lease = first.header("cache-lease").unwrap().to_owned();
    assert_eq!(first.status, 404);
    std::thread::scope(|threads| {
        let others: Vec<_> = (0..4).map(|_| threads.spawn(|| ask(&cache, "GET", path, &[], ""))).collect();
        assert_eq!(ask(&cache, "PUT", "/v1/cache/page/home", &[("cache-lease", &lease)], "<h1>").0, 204);
        for other in others {
            assert_eq!(other.join().unwrap(), (200, "<h1>".to_owned()));
        }
    });
    let put_with = |lease: &str| ask(&cache, "PUT", "/v1/cache/page/home", &[("cache-lease", lease)], "old").0;
    assert_eq!(put_with(&lease), 409);
    for change in ["del page:home", "set page:home new"] {
        cache.say("del page:home");
        let lease = connection.request("GET", path, &[], &[]).unwrap().header("cache-lease").unwrap().to_owned();
        assert_eq!(cache.say("dbsize"), "0", "a lease is no key");
        cache.say(change);
        assert_eq!(put_with(&lease), 409, "{change}: what was made is old");
    }
    cache.stop();
}

#[test]
fn tenants_are_apart_and_a_token_is_the_password() {
    let dir = tempfile::tempdir().unwrap();
    let token = |tenant: &str, scope: &str| {
        let binary = testkit::outrigger_process::binary_path();
        let arguments = ["token", "new", tenant, "--scope", scope, "--tenant", tenant];
        let output = Command::new(binary).args(arguments).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let told = String::from_utf8(output.stderr).unwrap();
        let entry: Vec<&str> =
            told.lines().skip_while(|line| !line.trim_start().starts_with("- name")).take(4).collect();
        (String::from_utf8(output.stdout).unwrap().trim().to_owned(), entry.join("\n"))
    };
    let [red, blue, search] = [token("red", "cache"), token("blue", "cache"), token("green", "query")];
    let file = dir.path().join("tokens.yaml");
    std::fs::write(&file, format!("tokens:\n{}\n{}\n{}\n", red.1, blue.1, search.1)).unwrap();
    std::fs::set_permissions(&file, std::os::unix::fs::PermissionsExt::from_mode(0o600)).unwrap();
    let cache = CacheProcess::start(&format!("security: {{ token_file: \"{}\" }}\n", file.display()));
    assert_eq!(cache.say("get a"), "NOAUTH Authentication required.");
    let as_holder = |token: &str, line: &str| cache.talk(&[&format!("auth {token}"), line]).pop().unwrap();
    assert_eq!(as_holder(&red.0, "set a 1"), "OK");
    assert_eq!(as_holder(&red.0, "get a"), "1");
    assert_eq!(as_holder(&blue.0, "get a"), "");
    assert_eq!(as_holder(&blue.0, "dbsize"), "0");
    assert_eq!(as_holder(&red.0, "config set slowlog-log-slower-than 0"), "OK");
    assert_eq!(as_holder(&blue.0, "config set slowlog-max-len 0"), "OK");
    assert_eq!(
        [as_holder(&red.0, "slowlog len") == "0", as_holder(&blue.0, "info all").contains("cmdstat_set:")],
        [false; 2]
    );
    let refusals = cache.talk(&["auth otr_wrong", &format!("auth {}", search.0), "hello 3"]);
    assert!(refusals[0].starts_with("WRONGPASS"), "{refusals:?}");
    assert!(refusals[1].starts_with("NOPERM"), "{refusals:?}");
    assert!(refusals[2].starts_with("NOAUTH"), "{refusals:?}");
    let stats = |token: Option<&str>| {
        let mut command = Command::new(testkit::outrigger_process::binary_path());
        command.args(["cache", "stats", "--url", &format!("http://{}", cache.http)]);
        if let Some(token) = token {
            let file = dir.path().join("token");
            std::fs::write(&file, token).unwrap();
            command.arg("--token-file").arg(file);
        }
        let output = command.output().unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
    };
    assert!(stats(None).contains("token new NAME --scope cache"), "{}", stats(None));
    assert!(stats(Some(&search.0)).contains("lacks the scope `cache`"), "{}", stats(Some(&search.0)));
    assert!(stats(Some(&red.0)).contains("keys      1"), "{}", stats(Some(&red.0)));
    cache.stop();
}

#[track_caller]
fn check_bounds(cache: CacheProcess) {
    use std::io::{Read, Write};
    cache.say(&format!("set big {}", "x".repeat(50_000)));
    let mut liar = cache.connect();
    liar.write_all(b"*2147483647\r\n$536870912\r\nabc").unwrap();
    // A long pipeline whose replies, 50 GB in all, are never read.
    let mut deaf = cache.connect();
    deaf.set_write_timeout(Some(std::time::Duration::from_millis(300))).unwrap();
    let pipeline = b"get big\r\n".repeat(1_000_000);
    basics::ignore_error(deaf.write_all(&pipeline), "the server stops reading while nobody reads its replies");
    assert_eq!(cache.say("get nothing"), "", "others are served");
    let mut wrong = cache.connect();
    wrong.write_all(b"*1\r\nfoo\r\n").unwrap();
    let mut told = String::new();
    wrong.read_to_string(&mut told).unwrap();
    assert_eq!(told, "-ERR Protocol error: expected '$', got 'f'\r\n");
    assert!(cache.memory_kib() < 400 * 1024, "{} KiB", cache.memory_kib());
    // Neither holds up the end of the process.
    let begun = std::time::Instant::now();
    cache.stop();
    assert!(begun.elapsed() < std::time::Duration::from_secs(2), "{:?}", begun.elapsed());
    drop((liar, deaf));
}

#[test]
fn what_was_answered_with_yes_in_a_durable_namespace_is_there_after_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let start = || CacheProcess::start_in(dir.path(), "namespaces: [{ name: kept, durable: true }]", "");
    let mut counted = 0;
    for _ in 0..3 {
        let cache = start();
        assert_eq!(cache.say("get kept:count"), if counted == 0 { String::new() } else { counted.to_string() });
        assert_eq!(cache.say("get other"), "", "all else begins anew");
        let mut responses = Vec::new();
        for _ in 0..50 {
            responses.push(cache.say("incr kept:count"));
        }
        counted += 50;
        assert_eq!(responses.last().unwrap(), &counted.to_string());
        cache.talk(&["rpush kept:list a b", "lpop kept:list", "set other 1"]);
        assert_eq!(ask(&cache, "PUT", "/v1/cache/kept/http", &[], "yes").0, 204);
        drop(cache);
    }
    let cache = start();
    assert_eq!(cache.talk(&["llen kept:list", "get kept:http", "dbsize"]), ["3", "yes", "3"]);
    cache.stop();
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn a_python_service_finds_its_cache_with_the_client_it_has() {
        check_client("venv/bin/python", "clients.py");
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_node_service_finds_its_cache_with_the_clients_it_has() {
        check_client("node", "clients.js");
    }
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn a_client_that_lies_or_does_not_read_hurts_nobody_else() {
        check_bounds(CacheProcess::start(""));
    }
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn a_durable_value_may_be_larger_than_an_entry_of_the_log() {
        let dir = tempfile::tempdir().unwrap();
        let start = |namespaces: &str| CacheProcess::start_in(dir.path(), &format!("namespaces: [{namespaces}]"), "");
        let both = "{ name: kept, durable: true }, { name: once, durable: true }";
        let cache = start(both);
        assert_eq!(cache.say("setrange kept:large 70000000 end"), "70000003");
        assert_eq!(cache.talk(&["set kept:small 1", "set once:a 1"]), ["OK", "OK"], "others go on");
        drop(cache);
        let cache = start("{ name: kept, durable: true }, { name: once }");
        let told = cache.talk(&["strlen kept:large", "getrange kept:large -3 -1", "get kept:small", "get once:a"]);
        assert_eq!(told, ["70000003", "end", "1", ""], "a namespace that is durable no longer begins anew");
        cache.stop();
    }
}
