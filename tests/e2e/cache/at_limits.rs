//! What one client can make the cache-proxy hold, and what it hears at each limit.

use super::ask;
use super::backend::RedisServer;
use super::process::CacheProcess;
use super::services::{security, token};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use testkit::outrigger_process::binary_path;
use testkit::reserve_address;
use tests::environment::require_program;

const BUDGET: &str = "memory: { budget: 256MiB }\n";

/// Sends lines, and reads no more than the first bytes of their replies.
fn leave_unread(cache: &CacheProcess, lines: &str) -> TcpStream {
    let mut stream = cache.connect();
    stream.write_all(lines.as_bytes()).unwrap();
    stream.read_exact(&mut [0; 6]).unwrap();
    stream
}

#[test]
fn a_transaction_whose_replies_do_not_fit_is_carried_out_whole_and_says_so() {
    let cache = CacheProcess::start(BUDGET);
    let lines = [&["setrange big 8999999 x", "multi"][..], &["set big y nx get"; 50], &["set last 1", "exec"]].concat();
    let told = cache.talk(&lines).pop().unwrap();
    assert!(told.starts_with("OOM the transaction was executed"), "{told}");
    assert_eq!(cache.say("get last"), "1");
    assert!(cache.say(&format!("command info{}", " get".repeat(2_000))).starts_with("LIMIT"));
    cache.stop();
}

#[test]
fn a_connection_that_has_not_logged_in_belongs_to_no_tenant_and_holds_up_no_stop() {
    let dir = tempfile::tempdir().unwrap();
    let (known, entry) = token("shop");
    let cache = CacheProcess::start_in(dir.path(), "", &security(dir.path(), &[&entry]));
    let mut stranger = cache.open();
    assert!(stranger.say("ping").starts_with("NOAUTH"));
    assert_eq!(cache.talk(&[&format!("auth {known}"), "client kill type normal"])[1], "0");
    cache.stop();
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn keys_and_unread_replies_of_one_tenant_leave_memory_for_others() {
        let dir = tempfile::tempdir().unwrap();
        let [(tenant_token, own_entry), (other, entry)] = [token("own"), token("other")];
        let security = security(dir.path(), &[&own_entry, &entry.replace("\"default\"", "\"other\"")]);
        let cache = CacheProcess::start_in(dir.path(), "memory: 1GiB", &format!("{security}{BUDGET}"));
        let [tenant_token, other] = [tenant_token, other].map(|token| format!("auth {token}"));
        assert_eq!(cache.talk(&[&other, "setrange page 2999999 x"])[1], "3000000");
        assert_eq!(cache.talk(&[&tenant_token, "setrange big 8999999 x"])[1], "9000000");
        let unread: Vec<_> = (0..30).map(|_| leave_unread(&cache, &format!("{tenant_token}\r\nget big\r\n"))).collect();
        let told = cache.talk(&[&tenant_token, "get big", "info memory"]);
        assert!(told[1].starts_with("OOM") && told[2].contains("maxmemory:134217728"), "{:.80} {}", told[1], told[2]);
        assert_eq!(cache.talk(&[&other, "get page"])[1].len(), 3_000_000);
        assert!(cache.peak_kib() < 200 * 1024, "{} KiB", cache.peak_kib());
        drop(unread);
        cache.stop();
    }

    #[test]
    #[ignore = "suite limits"]
    fn near_values_are_copied_no_faster_than_their_client_reads() {
        let address = reserve_address().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let _server = RedisServer::with(address, &[]);
        let yaml = format!("backend: {{ url: \"redis://{address}\" }}\n  namespaces: [{{ name: a, near: true }}]");
        let cache = CacheProcess::start_in(dir.path(), &yaml, BUDGET);
        assert_eq!(cache.say("setrange a:1 59999 x"), "60000");
        for _ in 0..8 {
            assert_eq!(cache.say("get a:1").len(), 60_000);
        }
        let unread: Vec<_> = (0..6).map(|_| leave_unread(&cache, &"get a:1\r\n".repeat(1_000))).collect();
        assert!(cache.peak_kib() < 150 * 1024, "{} KiB", cache.peak_kib());
        let mut reader = cache.open();
        reader.send(&["get a:1"; 100].join("\r\n"));
        assert!((0..100).all(|_| reader.hear().len() == 60_000));
        drop(unread);
        cache.stop();
    }
}

mod suite_faults {
    use super::*;

    #[test]
    #[ignore = "suite faults"]
    fn a_durable_key_that_memory_or_disk_refuses_is_never_acknowledged() {
        require_program("strace");
        let dir = tempfile::tempdir().unwrap();
        let yaml = "memory: 16MiB\n  namespaces: [{ name: kept, durable: true }]";
        let mut failing = Command::new("strace");
        failing.args(["-D", "-f", "-o", "trace", "-e", "trace=fdatasync", "-e", "inject=fdatasync:error=EIO:when=20+"]);
        failing.arg(binary_path());
        let cache = CacheProcess::start_by(failing, dir.path(), yaml, "");
        assert_eq!(cache.say("set kept:0 yes"), "OK");
        assert!(cache.say("setrange kept:large 20000000 x").starts_with("OOM"));
        let mut replies = (1..100).map(|number| (number, cache.say(&format!("set kept:{number} yes"))));
        let (acknowledged, refusal) = replies.find(|(_, told)| told != "OK").unwrap();
        assert!(refusal.starts_with("MISCONF"), "{refusal}");
        let (status, told) = ask(&cache, "PUT", "/v1/cache/kept/http", &[], "yes");
        assert!(status == 503 && told.contains("not_durable"), "{status} {told}");
        drop(cache);
        let cache = CacheProcess::start_in(dir.path(), yaml, "");
        assert!((0..acknowledged).all(|number| cache.say(&format!("get kept:{number}")) == "yes"));
        cache.stop();
    }
}
