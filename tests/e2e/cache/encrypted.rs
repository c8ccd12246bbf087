//! Redis clients over TLS: a certificate identifies the service, and no password is needed.

use super::backend::{RedisServer, certify};
use super::process::CacheProcess;
use super::run_client_with;
use super::services::{security, token};
use std::fs;
use std::path::Path;
use std::process::Command;
use testkit::outrigger_process::binary_path;
use testkit::reserve_address;

/// Certificates of a server and of two services, one of which the configuration names.
fn certificates(dir: &Path) {
    let path = |file: &str| dir.join(file).display().to_string();
    // Python refuses an authority that has no key usage.
    certify(dir, "ca", &["-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=critical,keyCertSign"]);
    for (name, subject) in
        [("server", "IP:127.0.0.1,DNS:localhost"), ("shop", "DNS:shop.test"), ("other", "DNS:other.test")]
    {
        let subject = format!("subjectAltName={subject}");
        certify(dir, name, &["-CA", &path("ca.pem"), "-CAkey", &path("ca.key"), "-addext", &subject]);
    }
}

/// TLS with certificates of clients, of which one may use the cache.
fn tls(dir: &Path) -> String {
    let path = |file: &str| dir.join(file).display().to_string();
    format!(
        "tls: {{ certificate_file: \"{}\", key_file: \"{}\", client_authority_file: \"{}\" }}\n",
        path("server.pem"),
        path("server.key"),
        path("ca.pem")
    )
}

const SHOP: &str = "client_certificates: [{ subject: \"dns:shop.test\", scopes: [cache], tenants: [default] }]";

/// What `redis-cli` prints for one command, as the holder of a certificate.
fn cli(cache: &CacheProcess, dir: &Path, name: &str, words: &[&str]) -> String {
    let path = |file: &str| dir.join(file).display().to_string();
    let port = cache.resp.port().to_string();
    let certificate = path(&format!("{name}.pem"));
    let key = path(&format!("{name}.key"));
    let mut command = Command::new("redis-cli");
    command.args([
        "-p",
        &port,
        "--tls",
        "--cacert",
        &path("ca.pem"),
        "--cert",
        &certificate,
        "--key",
        &key,
        "--no-auth-warning",
    ]);
    let output = command.args(words).output().unwrap();
    (String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)).trim().to_owned()
}

#[track_caller]
fn check(cache: &CacheProcess, dir: &Path, token: &str, before: &str) {
    let long = "x".repeat(200_000);
    assert_eq!(cli(cache, dir, "shop", &["set", "long", &long[..100_000]]), "OK");
    assert_eq!(cli(cache, dir, "shop", &["append", "long", &long[100_000..]]), "200000");
    assert_eq!(cli(cache, dir, "shop", &["get", "long"]), long);
    assert_eq!(cli(cache, dir, "shop", &["keys", "*"]), "long", "it has a prefix, and is not told");
    let folder = dir.display().to_string();
    run_client_with(cache, "venv/bin/python", "clients.py", before, &[("CACHE_CERTIFICATES", &folder)]);
    // A client with an unknown certificate may still present a token.
    assert_eq!(cli(cache, dir, "other", &["get", "long"]), "NOAUTH Authentication required.");
    assert_eq!(cli(cache, dir, "other", &["-a", token, "strlen", "shop:long"]), "200000");
    // A client without TLS is told what to do.
    assert!(cache.say("ping").contains("rediss://"), "{}", cache.say("ping"));
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn a_certificate_is_the_identity_of_a_service() {
        let dir = tempfile::tempdir().unwrap();
        certificates(dir.path());
        let (token, entry) = token("batch");
        let security = security(dir.path(), &[&entry]).replace(" }", &format!(", {SHOP} }}"));
        let more = tls(dir.path()) + &security;
        let rules = "services: [{ name: \"dns:shop.test\", prefix: \"shop:\", commands: [read, write, publish, subscribe, evalsha, eval, \
                     script, client] }]";
        let cache = CacheProcess::start_in(dir.path(), rules, &more);
        check(&cache, dir.path(), &token, "embedded");
        cache.stop();

        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let backend = format!("backend: {{ url: \"redis://{address}\" }}\n  {rules}");
        let cache = CacheProcess::start_in(dir.path(), &backend, &more);
        check(&cache, dir.path(), &token, "backend");
        cache.stop();
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_cache_that_the_network_can_reach_wants_to_know_who_comes() {
        let dir = tempfile::tempdir().unwrap();
        certificates(dir.path());
        let file = dir.path().join("outrigger.yaml");
        let check = |more: &str| {
            let listen = "cache: { resp: { listen: \"0.0.0.0:6380\" } }";
            fs::write(&file, format!("data_dir: {}\n{listen}\n{more}", dir.path().display())).unwrap();
            let output = Command::new(binary_path()).args(["check", "--config"]).arg(&file).output().unwrap();
            (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
        };
        let (code, told) = check("");
        assert!(
            code == Some(78) && told.contains("token_file") && told.contains("client_certificates"),
            "{code:?} {told}"
        );
        let (code, told) = check(&format!("{}security: {{ {SHOP} }}\n", tls(dir.path())));
        assert_eq!(code, Some(0), "{told}");
    }
}
