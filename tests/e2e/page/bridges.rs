//! The pages Caches and Queues: what the collector passes on, to whom, and for whom.

use super::run_browser;
use crate::endings::{start_ready, stopped_cleanly};
use crate::tokens::{new_token, write_tokens};
use serde_json::Value;
use std::net::SocketAddr;
use std::path::Path;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

/// A process whose cache and queue can be queried over HTTP.
struct Whole {
    process: OutriggerProcess,
    cache: SocketAddr,
    queue: SocketAddr,
}

fn whole(dir: &Path, more_yaml: &str) -> Whole {
    whole_with_namespaces(dir, "", more_yaml)
}

fn whole_with_namespaces(dir: &Path, namespaces: &str, more_yaml: &str) -> Whole {
    let mut plan = ProcessPlan::in_dir(dir);
    plan.more_yaml = format!(
        "cache: {{ resp: {{ listen: \"127.0.0.1:0\" }}, http: {{ listen: \"127.0.0.1:0\" }}, namespaces: [{namespaces}] }}\n\
         queue: {{ http: {{ listen: \"127.0.0.1:0\" }} }}\n{more_yaml}"
    );
    let process = start_ready(&plan);
    Whole { cache: process.cache_http(), queue: process.queue_http(), process }
}

/// A query to the API of a collector: status and answer.
#[track_caller]
fn ask(web: SocketAddr, path: &str, token: &str) -> (u16, Value) {
    let bearer = format!("Bearer {token}");
    let headers = [("authorization", bearer.as_str())];
    let headers = if token.is_empty() { &[][..] } else { &headers[..] };
    let response = HttpConnection::connect(web, DEADLINE).unwrap().request("GET", path, headers, &[]).unwrap();
    (response.status, response.json().unwrap())
}

#[test]
fn a_session_has_the_rights_of_its_token_in_the_queue() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tokens.yaml");
    let tokens = ["operator", "stranger"].map(|name| new_token(name, "query,queue", &["default"]));
    write_tokens(&file, &tokens.each_ref());
    let any_port = "{ listen: \"127.0.0.1:0\" }";
    let services = "[{ name: operator, administer: [\"*\"] }, { name: \"*\" }]";
    let mut plan = ProcessPlan::in_dir(dir.path());
    plan.more_yaml = format!(
        "security: {{ token_file: {file:?} }}\ncache: {{ resp: {any_port}, http: {any_port} }}\n\
         queue: {{ http: {any_port}, services: {services} }}\n"
    );
    let process = start_ready(&plan);
    let origin = format!("http://{}", process.web);
    let statuses = tokens.map(|token| {
        let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
        let headers = [("origin", origin.as_str()), ("content-type", "application/json")];
        let body = serde_json::json!({ "token": token.secret }).to_string();
        let signed_in = connection.request("POST", "/api/v1/session", &headers, body.as_bytes()).unwrap();
        let cookie = signed_in.header("set-cookie").unwrap().split(';').next().unwrap();
        let headers = [&headers[..], &[("cookie", cookie)]].concat();
        connection.request("POST", "/api/v1/queues/local/topics/orders/messages", &headers, b"{}").unwrap().status
    });
    assert_eq!(statuses, [201, 403]);
    assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
}

#[test]
fn bridges_elsewhere_are_asked_by_name_and_one_that_is_away_is_reported() {
    let [here, there] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let other = whole(there.path(), "");
    let mut plan = ProcessPlan::in_dir(here.path());
    plan.collector_yaml = format!(
        "  bridges:\n    caches: [{{ name: shop, url: \"http://{}\" }}, {{ name: away, url: \"http://127.0.0.1:9\" }}]\n    \
         queues: [{{ name: shop, url: \"http://{}\" }}]\n",
        other.cache, other.queue
    );
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let ask = |path: &str| ask(process.web, path, "");
    assert_eq!(ask("/api/v1/caches").1["bridges"], serde_json::json!(["shop", "away"]));
    let (status, overview) = ask("/api/v1/caches/shop/overview");
    assert!(status == 200 && overview["limit_bytes"].is_u64(), "{status} {overview}");
    assert_eq!(ask("/api/v1/queues/shop/topics"), (200, serde_json::json!({ "topics": [] })));
    let (status, unreachable) = ask("/api/v1/caches/away/overview");
    let message = unreachable["error"]["message"].as_str().unwrap();
    assert!(
        status == 503 && message.starts_with("the cache-proxy `away` is not responding: "),
        "{status} {unreachable}"
    );
    // The one in this process has given way to those that are named, and no other path of a bridge is reached.
    for path in ["/api/v1/caches/local/overview", "/api/v1/caches/shop/stats", "/api/v1/queues/shop/metrics"] {
        assert_eq!(ask(path).0, 404, "{path}");
    }
    stopped_cleanly(process);
    stopped_cleanly(other.process);
}

/// A bridge that listens on loopback alone may have no credentials. The collector has, and knows for whom it asks.
#[test]
fn a_bridge_without_credentials_shows_nothing_to_another_tenant() {
    let [here, there] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let other = whole(there.path(), "");
    let file = here.path().join("tokens.yaml");
    let [owner, stranger] =
        [new_token("owner", "cache,queue", &["default"]), new_token("stranger", "cache,queue", &["other"])];
    write_tokens(&file, &[&owner, &stranger]);
    let mut plan = ProcessPlan::in_dir(here.path());
    plan.more_yaml = format!("security: {{ token_file: \"{}\" }}\n", file.display());
    plan.collector_yaml = format!(
        "  bridges:\n    caches: [{{ name: shop, url: \"http://{}\" }}]\n    queues: [{{ name: shop, url: \"http://{}\" }}]\n",
        other.cache, other.queue
    );
    let process = start_ready(&plan);
    for path in ["/api/v1/caches/shop/overview", "/api/v1/queues/shop/topics"] {
        assert_eq!(ask(process.web, path, &owner.secret).0, 200, "{path}");
        assert_eq!(ask(process.web, path, &stranger.secret).0, 403, "{path}");
    }
    assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
    stopped_cleanly(other.process);
}

#[test]
fn whoever_may_only_search_sees_neither_caches_nor_queues() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("tokens.yaml");
    let [searcher, operator] =
        [new_token("searcher", "query", &["default"]), new_token("operator", "query,cache,queue", &["default"])];
    write_tokens(&file, &[&searcher, &operator]);
    let Whole { process, .. } = whole(dir.path(), &format!("security: {{ token_file: \"{}\" }}\n", file.display()));
    for path in ["/api/v1/caches/local/overview", "/api/v1/queues/local/topics"] {
        assert_eq!(ask(process.web, path, "").0, 401, "{path}");
        assert_eq!(ask(process.web, path, &searcher.secret).0, 403, "{path}");
        assert_eq!(ask(process.web, path, &operator.secret).0, 200, "{path}");
    }
    assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
}

/// As in docker-compose.yml and kubernetes/: every process has the same token file, and none lets in a caller without a token.
#[test]
fn bridges_elsewhere_know_the_token_that_the_page_was_asked_with() {
    let [here, there] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let file = here.path().join("tokens.yaml");
    let [operator, searcher] =
        [new_token("operator", "query,cache,queue", &["default"]), new_token("searcher", "query", &["default"])];
    write_tokens(&file, &[&operator, &searcher]);
    let tokens = format!("security: {{ token_file: \"{}\" }}\n", file.display());
    let other = whole(there.path(), &tokens);
    let mut plan = ProcessPlan::in_dir(here.path());
    plan.more_yaml = tokens;
    plan.collector_yaml = format!(
        "  bridges:\n    caches: [{{ name: shop, url: \"http://{}\" }}]\n    queues: [{{ name: shop, url: \"http://{}\" }}]\n",
        other.cache, other.queue
    );
    let process = start_ready(&plan);
    for path in ["/api/v1/caches/shop/overview", "/api/v1/queues/shop/topics"] {
        let (status, response) = ask(process.web, path, &operator.secret);
        assert_eq!(status, 200, "{path}: {response}");
        assert_eq!(ask(process.web, path, &searcher.secret).0, 403, "{path}");
    }
    for process in [process, other.process] {
        assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
    }
}

#[test]
fn a_bridge_without_credentials_shows_a_caller_no_more_than_their_scopes_allow() {
    let [here, there] = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let file = here.path().join("tokens.yaml");
    let [user, admin] = [new_token("user", "cache", &["default"]), new_token("admin", "cache,admin", &["default"])];
    write_tokens(&file, &[&user, &admin]);
    let other = whole_with_namespaces(there.path(), "{ name: secret-of-bank }", "");
    let mut plan = ProcessPlan::in_dir(here.path());
    plan.more_yaml = format!("security: {{ token_file: \"{}\" }}\n", file.display());
    plan.collector_yaml = format!("  bridges: {{ caches: [{{ name: far, url: \"http://{}\" }}] }}\n", other.cache);
    let process = start_ready(&plan);
    for (token, sees_all) in [(&admin, true), (&user, false)] {
        let (status, response) = ask(process.web, "/api/v1/caches/far/overview", &token.secret);
        assert_eq!((status, response.to_string().contains("secret-of-bank")), (200, sees_all), "{response}");
    }
    for process in [process, other.process] {
        assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
    }
}

mod suite_browser {
    use super::*;

    #[test]
    #[ignore = "suite browser"]
    fn operators_see_the_cache_and_the_queue_of_their_process_and_mend_dead_letters() {
        let dir = tempfile::tempdir().unwrap();
        let Whole { process, cache, queue } = whole(dir.path(), "");
        let [cache, queue] = [cache, queue].map(|address| format!("http://{address}"));
        run_browser(&process, "bridges", &[("OUTRIGGER_CACHE", &cache), ("OUTRIGGER_QUEUE", &queue)]);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite browser"]
    fn one_field_finds_anything_with_a_name() {
        let dir = tempfile::tempdir().unwrap();
        let Whole { process, cache, queue } = whole_with_namespaces(dir.path(), "{ name: wishlist }", "");
        let [cache, queue] = [cache, queue].map(|address| format!("http://{address}"));
        run_browser(&process, "finder", &[("OUTRIGGER_CACHE", &cache), ("OUTRIGGER_QUEUE", &queue)]);
        stopped_cleanly(process);
    }

    /// The browser test starts the provider and the collector. This process is their remote cache and queue.
    #[test]
    #[ignore = "suite browser"]
    fn people_sign_in_by_openid_connect_and_reach_bridges_elsewhere() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("tokens.yaml");
        let collector = new_token("collector", "cache,queue,admin", &["default", "bank"]);
        write_tokens(&file, &[&collector]);
        let tokens = format!("security: {{ token_file: \"{}\" }}\n", file.display());
        let Whole { process, cache, queue } = whole_with_namespaces(dir.path(), "{ name: secret-of-bank }", &tokens);
        let [cache, queue] = [cache, queue].map(|address| format!("http://{address}"));
        let binary = binary_path();
        let variables = [
            ("OUTRIGGER_BIN", binary.to_str().unwrap()),
            ("OUTRIGGER_CACHE", &cache),
            ("OUTRIGGER_QUEUE", &queue),
            ("OUTRIGGER_TOKEN", &collector.secret),
        ];
        run_browser(&process, "oidc", &variables);
        assert_eq!(process.terminate(DEADLINE).unwrap().code(), Some(0));
    }
}
