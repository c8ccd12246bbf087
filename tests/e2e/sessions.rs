//! Sessions that were opened with a token, over plain HTTP. What needs a browser or an identity provider is in `page.rs`.

use crate::endings::start_ready;
use crate::tokens::{Token, new_token, write_tokens};
use serde_json::json;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use testkit::http_client::{HttpConnection, HttpResponse};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};

const SESSION: &str = "/api/v1/session";
const SEARCH: &str = "/api/v1/logs/search";
const VIEW: &str = r#"{"name":"errors","path":"/ui/logs"}"#;
const LISTED_ORIGIN: &str = "http://grafana.example";

/// A process that knows the token `kim`.
struct Setup {
    process: OutriggerProcess,
    plan: ProcessPlan,
    kim: Token,
    token_file: PathBuf,
    dir: TempDir,
}

impl Setup {
    fn new(collector_yaml: &str) -> Setup {
        Setup::with(new_token("kim", "ingest,query,edit,admin,cache,queue", &["shop", "bank"]), collector_yaml)
    }

    fn with(kim: Token, collector_yaml: &str) -> Setup {
        let dir = tempfile::tempdir().unwrap();
        let token_file = dir.path().join("tokens.yaml");
        write_tokens(&token_file, &[&kim]);
        let mut plan = ProcessPlan::in_dir(dir.path());
        plan.more_yaml = format!(
            "telemetry: {{ log: {{ level: debug }} }}\n\
             security: {{ token_file: \"{}\", allowed_origins: [\"{LISTED_ORIGIN}\"] }}\n",
            token_file.display()
        );
        plan.collector_yaml.push_str(collector_yaml);
        Setup { process: start_ready(&plan), plan, kim, token_file, dir }
    }

    fn killed_and_started(self) -> Setup {
        self.process.kill().unwrap();
        Setup { process: start_ready(&self.plan), ..self }
    }

    fn origin(&self) -> String {
        format!("http://{}", self.process.web)
    }

    fn try_sign_in(&self, token: &str, headers: &[(&str, &str)]) -> HttpResponse {
        ask(self.process.web, "POST", SESSION, headers, &json!({ "token": token }).to_string())
    }

    /// Returns the key in the cookie.
    fn sign_in(&self) -> String {
        response_key(&self.try_sign_in(&self.kim.secret, &[("origin", &self.origin())]))
    }

    fn cookie(&self, key: &str) -> String {
        format!("other=1; outrigger-{}={key}", self.process.web.port())
    }

    /// A request as our page makes it.
    fn ask(&self, key: &str, method: &str, path: &str) -> HttpResponse {
        ask(self.process.web, method, path, &[("cookie", &self.cookie(key)), ("origin", &self.origin())], "")
    }

    /// Opens a live tail, and returns its lines after the head of the response.
    fn tail(&self, key: &str) -> impl Iterator<Item = String> + use<> {
        let mut stream = TcpStream::connect(self.process.web).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        let host = self.process.web;
        let cookie = self.cookie(key);
        write!(stream, "GET /api/v1/logs/tail HTTP/1.1\r\nhost: {host}\r\ncookie: {cookie}\r\n\r\n").unwrap();
        let begun = Instant::now();
        let mut lines =
            BufReader::new(stream).lines().map_while(Result::ok).take_while(move |_| begun.elapsed() < DEADLINE);
        assert_eq!(lines.next().unwrap(), "HTTP/1.1 200 OK");
        lines
    }
}

fn ask(at: SocketAddr, method: &str, path: &str, headers: &[(&str, &str)], body: &str) -> HttpResponse {
    let headers = [headers, &[("content-type", "application/json")]].concat();
    HttpConnection::connect(at, DEADLINE).unwrap().request(method, path, &headers, body.as_bytes()).unwrap()
}

#[track_caller]
fn response_key(response: &HttpResponse) -> String {
    let line = response.header("set-cookie").unwrap_or_else(|| panic!("{}", response.text()));
    line.split(['=', ';']).nth(1).unwrap().to_owned()
}

#[track_caller]
fn check_ended(response: &HttpResponse, words: &str) {
    assert!(response.status == 401 && response.text().contains(words), "{} {}", response.status, response.text());
}

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

#[test]
fn a_session_survives_a_crash_and_so_does_signing_out() {
    let setup = Setup::new("");
    let staying = setup.sign_in();
    let leaving = setup.sign_in();
    let state = setup.ask(&staying, "GET", SESSION).json().unwrap();
    assert_eq!(state["signed_in"], json!({ "name": "kim", "tenants": ["shop", "bank"], "any_tenant": false }));
    let mut tail = setup.tail(&leaving);
    assert_eq!(setup.ask(&leaving, "DELETE", SESSION).status, 204);
    check_ended(&setup.ask(&leaving, "GET", SEARCH), "signed out");
    assert!(tail.any(|line| line.contains("revoked")));

    let setup = setup.killed_and_started();
    let found = setup.ask(&staying, "GET", SEARCH);
    assert_eq!((found.status, found.header("cache-control")), (200, Some("no-store")));
    check_ended(&setup.ask(&leaving, "GET", SEARCH), "has ended");
    check_ended(&ask(setup.process.web, "GET", SEARCH, &[], ""), "a token is required");
}

#[test]
fn a_session_follows_its_token_and_ends_with_it() {
    let setup = Setup::new("");
    let key = setup.sign_in();
    let for_tenant = |tenant: &str| setup.ask(&key, "GET", &format!("{SEARCH}?q=a&x-scope-orgid={tenant}")).status;
    assert_eq!([for_tenant("bank"), for_tenant("other"), setup.ask(&key, "GET", "/metrics").status], [200, 403, 200]);
    let mut tail = setup.tail(&key);

    let entries = std::fs::read_to_string(&setup.token_file).unwrap();
    std::fs::write(&setup.token_file, entries.replace("admin, ", "").replace(", admin", "")).unwrap();
    eventually("the session has lost a scope", || setup.ask(&key, "GET", "/metrics").status == 403);
    assert_eq!(for_tenant("bank"), 200);

    let sender = new_token("kim", "ingest", &["shop"]);
    write_tokens(&setup.token_file, &[&sender]);
    assert!(tail.any(|line| line.contains("revoked")));
    check_ended(&setup.ask(&key, "GET", SEARCH), "token of this session was revoked");
    assert_eq!(setup.ask(&key, "GET", SESSION).json().unwrap()["ended"], "token_revoked");
    assert_eq!(setup.try_sign_in(&sender.secret, &[("origin", &setup.origin())]).status, 403);
}

#[test]
fn a_session_ends_at_its_maximum_age() {
    let setup = Setup::new("  sign_in: { max_age: 1s }\n");
    let key = setup.sign_in();
    eventually("the session has ended", || setup.ask(&key, "GET", SEARCH).status != 200);
    check_ended(&setup.ask(&key, "GET", SEARCH), "expired");
}

#[test]
fn other_sites_can_neither_use_a_session_nor_begin_or_end_one() {
    let setup = Setup::new("");
    let key = setup.sign_in();
    let web = setup.process.web;
    let cookie = setup.cookie(&key);
    let with = |method: &str, path: &str, headers: &[(&str, &str)], body: &str| {
        ask(web, method, path, &[headers, &[("cookie", cookie.as_str())]].concat(), body)
    };
    let foreign: [&[(&str, &str)]; 5] = [
        &[],
        &[("origin", "null")],
        &[("origin", "http://127.0.0.1:1")],
        &[("origin", "http://evil.example")],
        &[("origin", LISTED_ORIGIN)],
    ];
    for headers in foreign {
        let upgrade = [("connection", "upgrade"), ("upgrade", "websocket"), ("sec-websocket-version", "13")];
        let socket = [headers, &upgrade, &[("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ==")]].concat();
        for response in [
            with("POST", "/api/v1/views", headers, VIEW),
            with("DELETE", SESSION, headers, ""),
            with("GET", "/loki/api/v1/tail?query=%7Ba%3D%22b%22%7D", &socket, ""),
            setup.try_sign_in(&setup.kim.secret, headers),
        ] {
            assert!(matches!(response.status, 401 | 403), "{headers:?}: {} {}", response.status, response.text());
            assert_eq!(
                (response.header("set-cookie"), response.header("access-control-allow-credentials")),
                (None, None)
            );
        }
    }
    // A listed origin may read answers, and a link from a sibling subdomain brings the cookie along.
    let link = [("sec-fetch-site", "same-site"), ("sec-fetch-mode", "navigate"), ("sec-fetch-dest", "document")];
    for headers in [&[("origin", LISTED_ORIGIN)][..], &link] {
        assert_eq!(with("GET", SEARCH, headers, "").status, 401, "{headers:?}");
        assert!(with("GET", SESSION, headers, "").json().unwrap()["signed_in"].is_null());
    }
    assert_eq!(with("POST", "/api/v1/views", &[("origin", &setup.origin())], VIEW).status, 200);

    for (at, method, path) in [
        (setup.process.otlp_http, "POST", "/v1/logs"),
        (setup.process.cache_http(), "GET", "/v1/overview"),
        (setup.process.queue_http(), "GET", "/api/v1/queue/topics"),
    ] {
        let cookies = format!("{cookie}; outrigger-{}={key}", at.port());
        let response = ask(at, method, path, &[("cookie", &cookies), ("origin", &format!("http://{at}"))], "");
        assert_eq!(response.status, 401, "{path}");
    }
}

#[test]
fn behind_a_proxy_with_https_only_a_cookie_that_no_other_host_can_set_counts() {
    let setup = Setup::new("");
    let web = setup.process.web;
    let port = setup.process.web.port();
    let plain = setup.try_sign_in(&setup.kim.secret, &[("origin", &setup.origin())]);
    assert!(plain.header("set-cookie").unwrap().ends_with("; HttpOnly; SameSite=Strict"));
    let secure = setup.try_sign_in(&setup.kim.secret, &[("origin", &format!("https://{web}"))]);
    let line = secure.header("set-cookie").unwrap();
    assert!(line.starts_with("__Host-") && line.ends_with("; HttpOnly; SameSite=Strict; Secure"), "{line}");

    let status =
        |cookie: &str, proto| ask(web, "GET", SEARCH, &[("cookie", cookie), ("x-forwarded-proto", proto)], "").status;
    let planted = setup.cookie(&response_key(&plain));
    assert_eq!(status(&format!("__Host-outrigger-{port}={}", response_key(&secure)), "https"), 200);
    assert_eq!([status(&planted, "http"), status(&planted, "https")], [200, 401]);
    assert_eq!(status(&format!("{planted}; {}", setup.cookie(&response_key(&secure))), "http"), 401);
}

#[test]
fn neither_files_nor_logs_hold_the_token_or_the_cookie_and_a_backup_holds_no_sessions() {
    let setup = Setup::new("");
    let key = setup.sign_in();
    assert_eq!(setup.ask(&key, "GET", "/api/v1/caches/local/overview").status, 200);
    assert_eq!(setup.ask(&key, "POST", "/api/v1/backup").status, 200);
    assert!(setup.process.printed().contains("signed in"));
    setup.process.terminate(DEADLINE).unwrap();
    let files = files_below(setup.dir.path());
    assert_eq!(files.iter().filter(|path| path.ends_with("sessions")).count(), 1, "{files:?}");
    for path in files {
        let mut start = Vec::new();
        std::io::copy(&mut std::io::Read::take(std::fs::File::open(&path).unwrap(), 1 << 20), &mut start).unwrap();
        let text = String::from_utf8_lossy(&start);
        assert!(!text.contains(&key) && !text.contains(&setup.kim.secret), "{}", path.display());
    }
}

#[test]
fn guessing_tokens_or_cookies_is_slowed_down_and_signs_no_one_out() {
    let setup = Setup::new("");
    let key = setup.sign_in();
    for _ in 0..5 {
        assert_eq!(setup.try_sign_in("otr_guess", &[("origin", &setup.origin())]).status, 401);
        assert_eq!(setup.ask(&"A".repeat(43), "GET", SEARCH).status, 401);
    }
    let begun = Instant::now();
    assert_eq!(setup.try_sign_in("otr_guess", &[("origin", &setup.origin())]).status, 401);
    assert!(begun.elapsed() >= Duration::from_secs(1));
    assert_eq!(setup.ask(&key, "GET", SEARCH).status, 200);
}

#[test]
fn bridges_elsewhere_get_the_token_of_a_session_and_a_header_can_take_scopes_from_a_token() {
    let there = Setup::new("");
    let bridges = format!(
        "  bridges:\n    caches: [{{ name: shop, url: \"http://{}\" }}]\n    queues: [{{ name: shop, url: \"http://{}\" }}]\n",
        there.process.cache_http(),
        there.process.queue_http()
    );
    let bearer = format!("Bearer {}", there.kim.secret);
    let here = Setup::with(there.kim, &bridges);
    let key = here.sign_in();
    for path in ["/api/v1/caches/shop/overview", "/api/v1/queues/shop/topics"] {
        assert_eq!(here.ask(&key, "GET", path).status, 200, "{path}");
    }
    let status = |scopes| {
        ask(
            there.process.cache_http(),
            "GET",
            "/metrics",
            &[("authorization", &bearer), ("x-outrigger-scopes", scopes)],
            "",
        )
        .status
    };
    assert_eq!([status("cache,admin"), status("query,cache")], [200, 403]);
}
