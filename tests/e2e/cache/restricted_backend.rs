//! Backends with passwords, TLS and restricted users, and restricted services in front of a backend.

mod suite_redis {
    use crate::cache::ask;
    use crate::cache::backend::{RedisServer, certify};
    use crate::cache::process::{CacheProcess, RespClient};
    use crate::tokens::{new_token, write_tokens};
    use std::process::Command;
    use testkit::outrigger_process::binary_path;
    use testkit::{eventually, reserve_address};

    const SCRIPT: &str = "\"return redis.call('incr', KEYS[1])\"";

    /// Waits until the proxy has this text in its reply to a write.
    #[track_caller]
    fn check_reply(backend: &str, wanted: &str) -> String {
        let dir = tempfile::tempdir().unwrap();
        let cache = CacheProcess::start_in(dir.path(), &format!("backend: {{ {backend} }}"), "");
        eventually(&format!("{backend} gives {wanted}"), || {
            let reply = cache.say("set a:1 1");
            if reply.contains(wanted) { Ok(()) } else { Err(reply) }
        });
        assert_eq!(ask(&cache, "PUT", "/v1/cache/a/2", &[], "2").0 == 204, wanted == "OK");
        cache.printed()
    }

    #[test]
    #[ignore = "suite redis"]
    fn the_statistics_of_a_backend_without_a_memory_limit_say_so() {
        let dir = tempfile::tempdir().unwrap();
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let cache = CacheProcess::start_in(dir.path(), &format!("backend: {{ url: \"redis://{address}\" }}"), "");
        let mut stats = Command::new(binary_path());
        stats.args(["cache", "stats", "--url", &format!("http://{}", cache.http)]);
        eventually("the memory has no limit", || {
            let printed = String::from_utf8(stats.output().unwrap().stdout).unwrap();
            if printed.contains("iB, no limit") { Ok(()) } else { Err(printed) }
        });
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_password_is_percent_decoded_and_a_refusal_has_the_words_of_the_backend() {
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &["--requirepass", "p@ss/word="]);
        check_reply(&format!("url: \"redis://:p%40ss%2Fword%3D@{address}\""), "OK");
        let log = check_reply(&format!("url: \"redis://:mistaken@{address}\""), "WRONGPASS");
        assert!(log.contains("WRONGPASS") && !log.contains("mistaken"), "{log}");
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_cluster_whose_user_lacks_a_permission_is_not_taken_for_one_server() {
        let dir = tempfile::tempdir().unwrap();
        let [single, node, bus] = [(); 3].map(|()| reserve_address().unwrap());
        let user = ["--user", "app", "on", ">secret", "~*", "+@read", "+@write", "+@connection"];
        let _single = RedisServer::with(single, &user);
        check_reply(&format!("url: \"redis://app:secret@{single}\""), "OK");
        let file = dir.path().join("nodes.conf").display().to_string();
        let bus = bus.port().to_string();
        let cluster = ["--cluster-enabled", "yes", "--cluster-config-file", &file, "--cluster-port", &bus];
        let _node = RedisServer::with(node, &[&user[..], &cluster].concat());
        check_reply(&format!("url: \"redis://app:secret@{node}\""), "refused CLUSTER SLOTS (NOPERM");
    }

    #[test]
    #[ignore = "suite redis"]
    fn sentinels_work_with_a_password_with_tls_and_for_a_user_without_role() {
        let dir = tempfile::tempdir().unwrap();
        let path = |file: &str| dir.path().join(file).display().to_string();
        certify(dir.path(), "ca", &["-addext", "basicConstraints=critical,CA:TRUE"]);
        certify(
            dir.path(),
            "server",
            &["-CA", &path("ca.pem"), "-CAkey", &path("ca.key"), "-addext", "subjectAltName=IP:127.0.0.1"],
        );
        let [primary, sentinel, encrypted] = [(); 3].map(|()| reserve_address().unwrap());
        let user = ["--user", "app", "on", ">secret", "~*", "&*", "+@all", "-@dangerous"];
        let _primary = RedisServer::with(primary, &[&["--requirepass", "secret"][..], &user].concat());
        let config = format!(
            "port {}\nbind 127.0.0.1\nrequirepass secret\nsentinel monitor shop 127.0.0.1 {} 1\nsentinel auth-pass shop secret\n\
             tls-port {}\ntls-cert-file {}\ntls-key-file {}\ntls-auth-clients no\n",
            sentinel.port(),
            primary.port(),
            encrypted.port(),
            path("server.pem"),
            path("server.key")
        );
        let _sentinel = RedisServer::sentinel_with(sentinel, &config, dir.path());
        check_reply(&format!("url: \"redis://:secret@shop\", sentinels: [\"{sentinel}\"]"), "OK");
        let over_tls = format!("sentinels: [\"rediss://:secret@{encrypted}\"], ca_file: {:?}", path("ca.pem"));
        check_reply(&format!("url: \"redis://app:secret@shop\", {over_tls}"), "OK");
        check_reply(&format!("url: \"redis://shop\", sentinels: [\"{sentinel}\"]"), "NOAUTH");
        check_reply(&format!("url: \"redis://:secret@cart\", sentinels: [\"{sentinel}\"]"), "does not know this name");
    }

    #[test]
    #[ignore = "suite redis"]
    fn a_prefix_or_a_tenant_runs_the_allowed_scripts_on_its_own_keys() {
        let dir = tempfile::tempdir().unwrap();
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let mut server = RespClient::to(address);
        let hash = server.say(&format!("script load {SCRIPT}"));
        let tokens = [("gateway", "default"), ("bank", "acme"), ("cart", "default")]
            .map(|(name, tenant)| new_token(name, "cache", &[tenant]));
        write_tokens(&dir.path().join("tokens.yaml"), &tokens.each_ref());
        let config = format!(
            "backend: {{ url: \"redis://{address}\", tenant_prefixes: true }}\n  services: [{{ name: cart, prefix: \"cart:\" }}, {{ name: gatway }}, \
             {{ name: gateway, prefix: \"gateway:\", scripts: [\"{hash}\"] }}, \
             {{ name: bank, commands: [read, write, eval, flushall], scripts: [\"{hash}\"] }}]"
        );
        let cache = CacheProcess::start_in(dir.path(), &config, "security: { token_file: tokens.yaml }");
        let [mut gateway, mut bank, mut cart] = tokens.each_ref().map(|token| {
            let mut client = cache.open();
            assert_eq!(client.say(&format!("auth {}", token.secret)), "OK");
            client
        });
        for client in [&mut gateway, &mut bank] {
            assert_eq!(client.say(&format!("evalsha {hash} 1 rate")), "1");
            assert_eq!(client.say(&format!("script load {SCRIPT}")), hash);
            assert_eq!(client.say(&format!("eval {SCRIPT} 1 rate")), "2");
            for line in ["eval \"return 1\" 0", "script load \"return 1\"", "script flush", "fcall f 0", "flushall"] {
                assert!(client.say(line).starts_with("NOPERM"), "{line}");
            }
        }
        assert_eq!(["get gateway:rate", "get @acme:rate", "dbsize"].map(|line| server.say(line)), ["2"; 3]);
        let bearer = format!("Bearer {}", tokens[1].secret);
        assert_eq!(ask(&cache, "PUT", "/v1/cache/user/7", &[("authorization", &bearer)], "kim").0, 204);
        assert_eq!(ask(&cache, "GET", "/v1/stats", &[("authorization", &bearer)], "").0, 403);
        assert_eq!([bank.say("get user:7"), server.say("get @acme:user:7")], ["kim"; 2]);

        assert!(cart.say(&format!("eval {SCRIPT} 1 rate")).contains(&hash));
        eventually("the log names the hash", || {
            cache.printed().lines().any(|line| line.contains(&hash) && line.contains("cart"))
        });
        let checked = Command::new(binary_path()).arg("check").current_dir(dir.path()).output().unwrap();
        let printed = String::from_utf8(checked.stdout).unwrap();
        let warnings = Vec::from_iter(printed.lines().filter(|line| line.starts_with("warning")));
        assert!(warnings.len() == 2 && warnings[1].contains("all Lua scripts of `cart`"), "{printed}");
        assert!(warnings[0].contains("lists `gatway`, but no token"), "{printed}");
    }
}
