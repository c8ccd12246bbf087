//! What the embedded cache says about itself: what it lacks, its commands, their counts, and the slow ones.

use super::backend::RedisServer;
use super::process::{CacheProcess, RespClient};
use testkit::reserve_address;

/// All replies to the lines, on a connection of their own, with blanks for line ends.
fn replies(mut client: RespClient, lines: &str) -> String {
    client.send(&format!("{lines}\nclient reply on\nquit").replace('\n', "\r\n"));
    client.hear_to_end().replace("\r\n", " ").strip_suffix(" +OK +OK ").unwrap().to_owned()
}

#[test]
fn what_stays_out_is_refused_by_name_and_aborts_its_transaction() {
    let cache = CacheProcess::start("");
    let mut client = cache.open();
    let lacking = [
        ("geoadd", "geoadd a 1 1 b"),
        ("setbit", "SETBIT a 1 1"),
        ("pfadd", "pfadd a b"),
        ("monitor", "monitor"),
        ("fcall", "fcall f 0"),
        ("function|load", "function LOAD x"),
        ("client|pause", "client pause 1"),
        ("memory|stats", "memory stats"),
        ("migrate", "migrate host 1 a 0 1"),
    ];
    for (name, line) in lacking {
        let refusal = client.say(line);
        assert!(refusal.starts_with(&format!("UNSUPPORTED unknown command '{name}'")), "{refusal}");
        assert!(refusal.contains("set cache.backend.url"), "{refusal}");
        assert_eq!([client.say("multi"), client.say("set a 1"), client.say(line)], ["OK", "QUEUED", &refusal]);
        assert!(client.say("exec").starts_with("EXECABORT"), "{line}");
    }
    assert_eq!(client.say("exists a"), "0");
    for (name, call) in
        [("geoadd", "'geoadd','a',1,1,'b'"), ("pfadd", "'pfadd','a'"), ("memory|stats", "'memory','stats'")]
    {
        let refusal = client.say(&format!("eval \"return redis.call({call})\" 0"));
        assert!(refusal.starts_with(&format!("UNSUPPORTED unknown command '{name}'")), "{refusal}");
    }
    cache.stop();
}

#[test]
fn calls_are_counted_by_command() {
    let cache = CacheProcess::start("");
    replies(cache.open(), "set a x\nincr a\nincr\nmulti\nincr b\nexec");
    let info = cache.say("info commandstats");
    let line = info.lines().find(|line| line.starts_with("cmdstat_incr:")).unwrap();
    assert!(line.contains(":calls=2,usec=") && line.ends_with(",rejected_calls=1,failed_calls=1"), "{info}");
    let info = cache.say("info");
    assert!(info.contains("used_cpu_user:") && !info.contains("cmdstat_"), "{info}");
    assert_eq!(cache.say("config resetstat"), "OK");
    assert!(!cache.say("info all").contains("cmdstat_incr"));
    cache.stop();
}

#[test]
fn the_slow_log_keeps_the_newest_commands_cut_short() {
    let cache = CacheProcess::start("");
    assert!(cache.say("config set slowlog-max-len 129").contains("between 0 and 128"));
    assert_eq!(cache.say("config set slowlog-max-len 2 slowlog-log-slower-than 0"), "OK");
    let long = format!("rpush list {}{}", "x".repeat(130), " y".repeat(40));
    let lines = format!("client setname shop\nget a\n{long}\nconfig set requirepass secret\nslowlog get -1");
    let log = replies(cache.open(), &lines).split_once("*2 *6 ").unwrap().1.to_owned();
    let parts =
        ["*32 $5 rpush $4 list", "x... (2 more bytes)", "... (12 more arguments)", "$4 shop *6", "*2 $3 get $1 a"];
    assert!(parts.iter().all(|part| log.contains(part)) && !log.contains("secret"), "{log}");
    let emptied = replies(cache.open(), "config set slowlog-log-slower-than -1\nslowlog reset\nslowlog len");
    assert_eq!(emptied, "+OK +OK :0");
    cache.stop();
}

#[test]
fn a_subscription_is_confirmed_although_replies_are_off() {
    let cache = CacheProcess::start("");
    let heard = replies(cache.open(), "client reply off\nkeys *\nsubscribe a\nunsubscribe a");
    assert_eq!(heard, "*3 $9 subscribe $1 a :1 *3 $11 unsubscribe $1 a :0");
    cache.stop();
}

#[test]
fn tracked_prefixes_add_up_and_may_not_overlap() {
    let cache = CacheProcess::start("");
    let lines = ["a", "b", "ab"].map(|prefix| format!("client tracking on bcast prefix {prefix}\n")).concat();
    let heard = replies(cache.open(), &format!("{lines}client trackinginfo"));
    assert!(
        heard.starts_with("+OK +OK -ERR Prefix 'ab' overlaps with 'a'") && heard.ends_with("*2 $1 a $1 b"),
        "{heard}"
    );
    cache.stop();
}

mod suite_redis {
    use super::*;

    #[test]
    #[ignore = "suite redis"]
    fn commands_are_described_as_redis_describes_them() {
        let cache = CacheProcess::start("");
        let address = reserve_address().unwrap();
        let _server = RedisServer::with(address, &[]);
        let requests = "set a 1,set a 1 get,mset a 1 b 2,del a,strlen a,get a,lmove a b left left,rename a b,sort a store b,blpop a b 0,\
                        zunionstore a 2 b c,restore a 0 x,expire a 1,expiretime a,incr a,sadd a b,zrem a b,eval x 1 a,eval x 0,echo a";
        let flags = requests.split(',').map(|request| format!("command getkeysandflags {request}"));
        let lists = ["pattern get", "pattern slowlog|g*", "aclcat nothing", "module x", "colour red"];
        for line in flags.chain(lists.map(|filter| format!("command list filterby {filter}"))) {
            assert_eq!(replies(cache.open(), &line), replies(RespClient::to(address), &line), "{line}");
        }
        assert!(replies(cache.open(), "command list filterby aclcat scripting").contains(" script|kill "));
        assert_eq!(replies(cache.open(), "slowlog help").split_once(": ").unwrap().1, "+GET +LEN +RESET");
        cache.stop();
    }
}
