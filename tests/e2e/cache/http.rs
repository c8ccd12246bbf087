//! One table of HTTP requests, answered alike by the embedded engine, by a `redis-server` and by a cluster.

use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use testkit::http_client::HttpConnection;
use testkit::{DEADLINE, reserve_address};

/// A request, a header, a body, the status, and a part of the response body. `RESP` sends a command instead, whose reply is
/// that part. In a header, `$etag` and `$lease` stand for the last ones received. The braces put a batch into one slot.
const CASES: &[(&str, &str, &str, u16, &str)] = &[
    ("GET /v1/cache/a/1", "", "", 404, "not_found"),
    ("PUT /v1/cache/a/1", "if-match: *", "zero", 412, "changed"),
    ("DELETE /v1/cache/a/1", "if-none-match: *", "", 204, ""),
    ("PUT /v1/cache/a/1?ttl=1h", "if-none-match: *", "one", 204, ""),
    ("PUT /v1/cache/a/1", "if-none-match: *", "two", 412, "changed"),
    ("DELETE /v1/cache/a/1", "if-none-match: *", "", 412, "changed"),
    ("GET /v1/cache/a/1", "", "", 200, "one"),
    ("GET /v1/cache/a/1", "if-none-match: $etag", "", 304, ""),
    ("GET /v1/key?key=a:1", "", "", 200, r#""type":"string","ttl_ms":3"#),
    ("PUT /v1/cache/a/1", "if-match: \"0\"", "two", 412, "changed"),
    ("PUT /v1/cache/a/1", "if-match: $etag", "two", 204, ""),
    ("GET /v1/key?key=a:1", "", "", 200, r#"{"key":"a:1","type":"string","bytes":3,"value":"two"}"#),
    ("DELETE /v1/cache/a/1", "if-match: \"0\"", "", 412, "changed"),
    ("DELETE /v1/cache/a/1", "if-match: $etag", "", 204, ""),
    ("GET /v1/key?key=a:1", "", "", 404, "not_found"),
    ("PUT /v1/cache/a/1", "if-none-match: \"0\"", "", 400, "If-None-Match: *"),
    // Keys and values are any bytes.
    ("PUT /v1/cache/a/%ff/b%20c", "", "", 204, ""),
    ("RESP", "", "exists \"a:\\xff/b c\"", 0, "1"),
    ("GET /v1/cache/a/%ff/b%20c", "", "", 200, ""),
    // Counters.
    ("POST /v1/cache/n/1?by=9007199254740993", "", "", 200, "9007199254740993"),
    ("POST /v1/cache/n/1?by=-2&ttl=1m", "", "", 200, "9007199254740991"),
    ("RESP", "", "ttl n:1", 0, "-1"),
    ("POST /v1/cache/n/1?by=x", "", "", 400, "by"),
    ("POST /v1/cache/n/1?by=9223372036854775807", "", "", 409, r#""ERR increment or decrement would overflow""#),
    // A key of another type.
    ("RESP", "", "rpush {b}:list x y", 0, "2"),
    ("GET /v1/cache/%7Bb%7D/list", "", "", 409, "WRONGTYPE"),
    ("POST /v1/cache/%7Bb%7D/list", "", "", 409, "WRONGTYPE"),
    ("PUT /v1/cache/%7Bb%7D/list", "if-match: *", "x", 409, "WRONGTYPE"),
    ("GET /v1/key?key=%7Bb%7D:list", "", "", 200, r#""type":"list","elements":2,"entries":[["x"],["y"]]}"#),
    // Browsing.
    ("RESP", "", "hset w*:hash f v", 0, "1"),
    ("RESP", "", "sadd w*:set m", 0, "1"),
    ("RESP", "", "zadd w*:in:zset 1.5 m", 0, "1"),
    ("RESP", "", "xadd wx:stream 1-1 f v", 0, "1-1"),
    ("GET /v1/key?key=w*:hash", "", "", 200, r#""entries":[["f","v"]]"#),
    ("GET /v1/key?key=w*:set", "", "", 200, r#""entries":[["m"]]"#),
    ("GET /v1/key?key=w*:in:zset", "", "", 200, r#""entries":[["m","1.5"]]"#),
    ("GET /v1/key?key=wx:stream", "", "", 200, r#""entries":[["1-1","f","v"]]"#),
    ("GET /v1/keys?prefix=w", "", "", 200, r#"{"prefixes":{"w*:":3,"wx:":1},"keys":[]}"#),
    ("GET /v1/keys?prefix=w*", "", "", 200, r#"{"prefixes":{"w*:":3},"keys":[]}"#),
    (
        "GET /v1/keys?prefix=w*:",
        "",
        "",
        200,
        r#":1},"keys":[{"key":"w*:hash","type":"hash","elements":1},{"key":"w*:set","#,
    ),
    ("GET /v1/keys?cursor=x", "", "", 400, "cursor"),
    ("GET /v1/databases", "", "", 200, r#""default":"#),
    ("GET /v1/slow-commands", "", "", 200, r#"{"commands":["#),
    ("DELETE /v1/key?key=w*:hash", "", "", 204, ""),
    ("DELETE /v1/key?key=w*:hash", "", "", 404, "not_found"),
    ("DELETE /v1/key?key=w*:set", "", "", 204, ""),
    ("DELETE /v1/key?key=w*:in:zset", "", "", 204, ""),
    ("DELETE /v1/key?key=wx:stream", "", "", 204, ""),
    // Leases.
    ("GET /v1/cache/l/1?lease=1h", "", "", 404, ""),
    ("GET /v1/cache/l/1?lease=1h&wait=30ms", "", "", 404, "not_found"),
    ("PUT /v1/cache/l/1", "cache-lease: 1", "page", 409, "no_lease"),
    ("PUT /v1/cache/l/1", "cache-lease: $lease\nif-match: *", "page", 412, "changed"),
    ("PUT /v1/cache/l/1", "cache-lease: $lease\nif-none-match: *", "page", 204, ""),
    ("PUT /v1/cache/l/1", "cache-lease: $lease", "again", 409, "no_lease"),
    ("GET /v1/cache/l/1?lease=1h", "", "", 200, "page"),
    // Batches.
    ("POST /v1/batch", "", "{}", 200, r#"{"values":{}}"#),
    (
        "POST /v1/batch",
        "",
        r#"{"put": [{"key": "{b}:1", "value": {"base64": "/w=="}, "ttl": "1h"}, {"key": "{b}:2", "value": "x"}],
            "delete": ["{b}:2"], "get": ["{b}:list", "{b}:2", "{b}:1", "{b}:1"]}"#,
        200,
        r#"{"values":{"{b}:1":{"base64":"/w=="},"{b}:2":null,"{b}:list":null}}"#,
    ),
    ("GET /v1/key?key=%7Bb%7D:1", "", "", 200, "ttl_ms"),
    ("POST /v1/batch", "", r#"{"delete": ["{b}:1"], "put": [{"key": "{b}:3", "value": "", "ttl": "0s"}]}"#, 400, "ttl"),
    ("RESP", "", "exists {b}:1", 0, "1"),
    // Errors.
    ("GET /v1/cache/a/1?leese=1s", "", "", 400, "`lease`"),
    ("PUT /v1/cache/a/1?ttl=soon", "", "", 400, "examples: 500ms"),
    ("GET /v1/cache/a", "", "", 400, "NAMESPACE/KEY"),
    ("PATCH /v1/cache/a/1", "", "", 405, "method"),
    ("GET /v1/hot?limit=0", "", "", 400, "limit must be between 1 and 100"),
    // For operators.
    ("GET /v1/stats", "", "", 200, r#""keys":5,"#),
    ("POST /v1/hot", "", "", 200, r#"{"keys":["#),
    ("GET /v1/overview", "", "", 200, r#""bounds_seconds":["#),
    ("GET /v1/openapi.json", "", "", 200, "/v1/cache/{namespace}/{key}"),
];

/// Runs the table against a cache without keys.
pub(super) fn check_cases(cache: &CacheProcess) {
    let mut connection = HttpConnection::connect(cache.http, DEADLINE).unwrap();
    let mut etag = String::new();
    let mut lease = String::new();
    for (request, headers, body, status, wanted) in CASES {
        let Some((method, path)) = request.split_once(' ') else {
            assert_eq!(cache.say(body), *wanted, "{body}");
            continue;
        };
        let headers = headers.replace("$etag", &etag).replace("$lease", &lease);
        let headers: Vec<(&str, &str)> = headers.lines().filter_map(|line| line.split_once(": ")).collect();
        let response = connection.request(method, path, &headers, body.as_bytes()).unwrap();
        let got = response.status;
        let text = response.text();
        assert!(got == *status && text.contains(wanted), "{request} {headers:?} {body}: {got} {text}");
        etag = response.header("etag").map_or(etag, str::to_owned);
        lease = response.header("cache-lease").map_or(lease, str::to_owned);
    }
}

/// Browses 12,000 keys in database 1, which `direct` reaches, and finds a slow command.
fn check_other_database(cache: &CacheProcess, mut direct: RespClient) {
    let get =
        |path: &str| serde_json::from_str::<serde_json::Value>(&super::ask(cache, "GET", path, &[], "").1).unwrap();
    assert_eq!(["select 1", "rpush celery job"].map(|line| direct.say(line)), ["OK", "1"]);
    for thousand in 0..12 {
        let pairs: String = (0..1_000).map(|number| format!(" user:{thousand}-{number} x")).collect();
        assert_eq!(direct.say(&format!("mset{pairs}")), "OK");
    }
    assert!(get("/v1/databases").to_string().contains("12001"));
    let mut cursor = Some("0-0".to_owned());
    let mut counts = Vec::new();
    while let Some(from) = cursor {
        let page = get(&format!("/v1/keys?database=1&cursor={from}"));
        counts.push(page["prefixes"]["user:"].as_u64().unwrap_or(0));
        cursor = page["cursor"].as_str().map(str::to_owned);
    }
    assert!(counts.iter().sum::<u64>() == 12_000 && counts.iter().all(|count| *count < 6_000), "{counts:?}");
    assert_eq!(get("/v1/key?key=celery&database=1")["entries"][0][0], "job");
    let status = |method: &str, query: &str| super::ask(cache, method, &format!("/v1/key?{query}"), &[], "").0;
    assert_eq!(status("GET", "key=celery"), 404, "the connection is back in its own database");
    assert!([400, 409].contains(&status("DELETE", "key=l:1&database=99")));
    assert_eq!([status("GET", "key=l:1"), status("DELETE", "key=celery&database=1")], [200, 204]);
    assert_eq!(
        ["exists celery", "config set slowlog-log-slower-than 0", "get slow:1"].map(|line| direct.say(line))[..2],
        ["0", "OK"]
    );
    assert!(get("/v1/slow-commands").to_string().contains(r#"["get","slow:1"]"#));
}

#[test]
fn the_http_api_answers_its_table_on_the_embedded_engine() {
    let cache = CacheProcess::start("");
    check_cases(&cache);
    check_other_database(&cache, cache.open());
    cache.stop();
}

#[test]
fn the_longest_value_is_stored_with_a_small_budget() {
    let cache = CacheProcess::start("memory: { budget: 128MiB }\n");
    let (status, body) = super::ask(&cache, "PUT", "/v1/cache/big/1", &[], &"x".repeat(16 * 1024 * 1024));
    assert_eq!(status, 204, "{body}");
    cache.stop();
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn the_http_api_answers_its_table_on_a_server_with_a_user_and_a_database() {
        let address = reserve_address().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let _server =
            RedisServer::with(address, &["--requirepass", "other", "--user", "kim", "on", ">secret", "~*", "+@all"]);
        let cache =
            CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://kim:secret@{address}/3\" }}"), "");
        check_cases(&cache);
        let mut direct = RespClient::to(address);
        assert_eq!(["auth other", "select 3", "get l:1"].map(|line| direct.say(line)), ["OK", "OK", "page"]);
        // The pooled connections are closed while they are idle.
        assert_ne!(direct.say("client kill user kim"), "0");
        assert_eq!(crate::cache::ask(&cache, "GET", "/v1/cache/l/1", &[], ""), (200, "page".to_owned()));
        check_other_database(&cache, direct);
        cache.stop();
    }
}
