//! Rules for single services: which keys, which commands, how often, and how long they wait.

use super::ask;
use super::backend::RedisServer;
use super::process::CacheProcess;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use testkit::outrigger_process::binary_path;
use testkit::{eventually, reserve_address};

/// A token with the scope `cache`, and its entry for the token file.
pub(super) fn token(name: &str) -> (String, String) {
    let output = Command::new(binary_path()).args(["token", "new", name, "--scope", "cache"]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let told = String::from_utf8(output.stderr).unwrap();
    let lines = told.lines().skip_while(|line| !line.trim_start().starts_with("- name"));
    let entry: Vec<&str> = lines.take_while(|line| !line.trim().is_empty()).take(4).collect();
    (String::from_utf8(output.stdout).unwrap().trim().to_owned(), entry.join("\n"))
}

/// The configuration that knows these tokens.
pub(super) fn security(dir: &Path, entries: &[&str]) -> String {
    let file = dir.join("tokens.yaml");
    fs::write(&file, format!("tokens:\n{}\n", entries.join("\n"))).unwrap();
    fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
    format!("security: {{ token_file: \"{}\" }}\n", file.display())
}

const RULES: &str = "services:\n    - { name: shop, keys: [\"shop:\"], connections: 2, timeout: 3s }\n    \
                     - { name: batch, commands: [read], commands_per_second: 20 }";

#[track_caller]
fn check(cache: &CacheProcess, shop: &str, batch: &str) {
    let mut client = cache.open();
    assert_eq!(client.say(&format!("auth {shop}")), "OK");
    assert_eq!(client.say("set shop:1 a"), "OK");
    let script = "eval \"redis.call('get', 'user:1')\" 0";
    for line in ["get user:1", "keys *", "flushall", "mget shop:1 user:1", "scan 0", "subscribe news", script] {
        let told = client.say(line);
        assert!(told.starts_with("NOPERM"), "{line}: {told}");
    }
    // What is refused in a transaction spoils it.
    assert_eq!([client.say("multi"), client.say("set shop:1 b")], ["OK", "QUEUED"]);
    assert!(client.say("set user:1 b").starts_with("NOPERM"));
    assert!(client.say("exec").starts_with("EXECABORT"));
    assert_eq!(client.say("get shop:1"), "a");
    // Over HTTP the same service has the same rules.
    let bearer = format!("Bearer {shop}");
    let get = |path: &str| ask(cache, "GET", path, &[("authorization", &bearer)], "");
    assert_eq!(get("/v1/cache/shop/1"), (200, "a".to_owned()));
    assert_eq!(get("/v1/cache/user/1").0, 403);
    let batch_of = |key: &str| format!("{{\"get\": [\"{key}\"]}}");
    let post = |body: &str| ask(cache, "POST", "/v1/batch", &[("authorization", &bearer)], body).0;
    assert_eq!([post(&batch_of("shop:1")), post(&batch_of("user:1"))], [200, 403]);
    // A connection that listens says nothing else either.
    let mut listener = cache.open();
    assert_eq!(listener.say(&format!("auth {shop}")), "OK");
    let refused = cache.open().say(&format!("auth {shop}"));
    assert!(refused.contains("reached its connection limit"), "{refused}");
    assert_eq!(listener.say("subscribe shop:news"), "3");
    assert_eq!([listener.hear(), listener.hear(), listener.hear()], ["subscribe", "shop:news", "1"]);
    listener.send("subscribe user:news");
    let told = listener.hear_all();
    assert!(!told.contains("user:news"), "{told}");

    let mut reader = cache.open();
    assert_eq!(reader.say(&format!("auth {batch}")), "OK");
    assert!(reader.say("set a 1").starts_with("NOPERM"));
    eventually("a burst is refused", || (0..40).any(|_| reader.say("get a").contains("20 commands/s")));
    std::thread::sleep(Duration::from_millis(200));
    assert_eq!(reader.say("get a"), "", "a moment later it goes on");
}

#[test]
fn a_service_keeps_to_its_rules_over_every_way_in() {
    let dir = tempfile::tempdir().unwrap();
    let [shop, batch] = [token("shop"), token("batch")];
    let security = security(dir.path(), &[&shop.1, &batch.1]);
    let embedded = CacheProcess::start_in(&dir.path().join("."), RULES, &security);
    check(&embedded, &shop.0, &batch.0);
    embedded.stop();
}

mod suite_redis {
    use super::*;

    /// A backend does not separate tenants, so only callers that may act for the tenant that owns it get any keys.
    #[test]
    #[ignore = "suite redis"]
    fn another_tenant_cannot_reach_the_keys_of_a_backend_over_any_way_in() {
        let dir = tempfile::tempdir().unwrap();
        let [(owner, own_entry), (stranger, entry)] = [token("owner"), token("stranger")];
        let security = security(dir.path(), &[&own_entry, &entry.replace("\"default\"", "\"other\"")]);
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let cache =
            CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}\" }}"), &security);
        let say = |token: &str, method: &str, path: &str, body: &str| {
            ask(&cache, method, path, &[("authorization", &format!("Bearer {token}"))], body)
        };
        assert_eq!(say(&owner, "PUT", "/v1/cache/user/1", "kim").0, 204);
        for (method, path, body) in [
            ("GET", "/v1/cache/user/1", ""),
            ("GET", "/v1/cache/user/2?lease=1s", ""),
            ("PUT", "/v1/cache/user/1", "ada"),
            ("DELETE", "/v1/cache/user/1", ""),
            ("POST", "/v1/cache/user/3", ""),
            ("POST", "/v1/batch", "{\"get\": [\"user:1\"]}"),
        ] {
            let (status, told) = say(&stranger, method, path, body);
            assert!(
                status == 403 && told.contains("belong to the tenant `default`"),
                "{method} {path}: {status} {told}"
            );
        }
        assert!(cache.open().say(&format!("auth {stranger}")).starts_with("NOPERM"));
        assert_eq!(say(&owner, "GET", "/v1/cache/user/1", ""), (200, "kim".to_owned()));
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn before_a_server_a_service_keeps_to_its_rules_and_has_its_own_timeout() {
        let dir = tempfile::tempdir().unwrap();
        let [shop, batch] = [token("shop"), token("batch")];
        let security = security(dir.path(), &[&shop.1, &batch.1]);
        let address = reserve_address().unwrap();
        let server = RedisServer::with(address, &[]);
        // Only the timeout of the service can expire during the test.
        let backend = format!("backend: {{ url: \"redis://{address}\", timeout: 1h }}\n  {RULES}");
        let cache = CacheProcess::start_in(dir.path(), &backend, &security);
        check(&cache, &shop.0, &batch.0);
        let mut client = cache.open();
        // Connections that were closed a moment ago may still count.
        eventually("the service may connect", || client.say(&format!("auth {}", shop.0)) == "OK");
        server.freeze();
        let told = client.say("get shop:1");
        assert!(told.contains("did not respond in time"), "{told}");
        server.thaw();
        assert_eq!(client.say("get shop:1"), "a", "the late reply came to nobody");
        cache.stop();
    }
}
