mod at_limits;
mod defragment;
mod details;
mod journal;
mod one_step;
mod streams;

use super::*;
use crate::context::TrackingSettings;
use crate::settings::NamespaceSettings;
use basics::MemoryBudget;
use resp::OwnedRequest;
use resp::Protocol;

const CALLER: Caller = Caller { client: 1, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: true };

/// An engine with one client, spoken to as a person types.
struct Table {
    engine: Engine,
    now_ms: i64,
}

impl Table {
    fn new(memory_bytes_max: u64) -> Table {
        Table::sharing(SharedMemory::new(MemoryBudget::new(1 << 40), memory_bytes_max, true))
    }

    fn sharing(memory: SharedMemory) -> Table {
        let settings = EngineSettings {
            memory,
            namespaces: vec![
                NamespaceSettings { name: "user".to_owned(), is_durable: false },
                NamespaceSettings { name: "kept".to_owned(), is_durable: true },
            ],
            seed: 7,
        };
        let mut table = Table { engine: Engine::new(&settings), now_ms: 1_000_000_000_000 };
        table.pass(0);
        table
    }

    fn pass(&mut self, millis: i64) {
        self.now_ms += millis;
        self.engine.set_time(Timestamp::from_millis(self.now_ms));
    }

    fn say(&mut self, client: ClientId, line: &str) -> String {
        let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
        let command = Command::find(request.borrow().arg(0)).unwrap();
        assert!(command.takes(request.borrow().len()), "{line}");
        let caller = Caller { client, ..CALLER };
        let mut out = Vec::new();
        let ran = self.engine.run(&caller, command, &request.borrow(), &mut Reply::new(&mut out, Protocol::Two));
        let waits = if let Ran::Waits(_) = ran { "waits" } else { "" };
        String::from_utf8_lossy(&out).trim_end().replace("\r\n", " ") + waits
    }
}

/// Lines of `command => reply`, one after the other.
#[track_caller]
fn check(script: &str) {
    let mut table = Table::new(1 << 30);
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        if let Some(millis) = line.strip_prefix("pass ") {
            table.pass(millis.parse().unwrap());
            continue;
        }
        let (command, want) = line.split_once(" => ").unwrap();
        assert_eq!(table.say(1, command), want, "{command}");
    }
}

#[test]
fn a_text_is_set_and_read_with_its_options() {
    check(
        "set a 1 => +OK
         get a => $1 1
         set a 2 nx => $-1
         set a 2 xx get => $1 1
         set a 3 ex 0 => -ERR invalid expire time in 'set' command
         set a 3 nx xx => -ERR syntax error
         set a 3 ex 10 keepttl => -ERR syntax error
         append a bc => :3
         getrange a -2 -1 => $2 bc
         setrange b 2 x => :3
         strlen b => :3
         mget a nothing => *2 $3 2bc $-1
         msetnx a 1 c 2 => :0
         getdel a => $3 2bc
         get a => $-1",
    );
}

#[test]
fn a_counter_keeps_its_time_and_refuses_what_is_no_number() {
    check(
        "set n 10 ex 100 => +OK
         incrby n 5 => :15
         ttl n => :100
         decr n => :14
         incrbyfloat n 0.1 => $4 14.1
         incr n => -ERR value is not an integer or out of range
         set n 9223372036854775807 => +OK
         incr n => -ERR increment or decrement would overflow
         incr fresh => :1",
    );
}

#[test]
fn a_key_is_gone_when_its_time_is_over() {
    check(
        "set a 1 px 50 => +OK
         pass 49
         get a => $1 1
         pass 1
         get a => $-1
         dbsize => :0
         set b 1 => +OK
         expire b 10 gt => :0
         expire b 10 => :1
         expire b 5 gt => :0
         persist b => :1
         ttl b => :-1
         expire b -1 => :1
         exists b => :0
         ttl b => :-2",
    );
}

#[test]
fn a_command_for_another_kind_of_value_is_refused() {
    check(
        "lpush l 1 => :1
         get l => -WRONGTYPE Operation against a key holding the wrong kind of value
         hset l f 1 => -WRONGTYPE Operation against a key holding the wrong kind of value
         zadd l 1 a => -WRONGTYPE Operation against a key holding the wrong kind of value
         geoadd l 1 1 a => -UNSUPPORTED unknown command 'geoadd' in the embedded cache; to use it, set cache.backend.url to a Redis or Valkey server",
    );
}

#[test]
fn collections_come_and_go_with_their_elements() {
    check(
        "hset h a 1 b 2 => :2
         hincrby h a 4 => :5
         hgetall h => *4 $1 a $1 5 $1 b $1 2
         hdel h a b => :2
         exists h => :0
         rpush l a b c a => :4
         lrem l -1 a => :1
         lrange l 0 -1 => *3 $1 a $1 b $1 c
         lpos l c => :2
         linsert l before b x => :4
         ltrim l 1 2 => +OK
         lrange l 0 -1 => *2 $1 x $1 b
         lmove l m left right => $1 x
         rpop l 2 => *1 $1 b
         type l => +none
         sadd s 1 2 3 => :3
         sadd t 2 3 4 => :3
         sintercard 2 s t => :2
         sdiffstore d s t => :1
         smembers d => *1 $1 1
         object encoding s => $6 intset",
    );
}

#[test]
fn sorted_sets_are_read_by_rank_score_and_name() {
    check(
        "zadd z 1 a 2 b 3 c => :3
         zadd z xx ch 5 a 9 new => :1
         zrange z 0 -1 withscores => *6 $1 b $1 2 $1 c $1 3 $1 a $1 5
         zrange z (2 +inf byscore limit 0 1 => *1 $1 c
         zrange z 5 2 byscore rev => *3 $1 a $1 c $1 b
         zrevrange z 0 0 => *1 $1 a
         zrank z a => :2
         zcount z 2 (5 => :2
         zincrby z 1.5 b => $3 3.5
         zpopmin z => *2 $1 c $1 3
         zadd y 1 a => :1
         zunionstore u 2 z y weights 2 1 => :2
         zscore u a => $2 11
         zadd n 0 a 0 b 0 c => :3
         zrangebylex n [b + => *2 $1 b $1 c
         zremrangebylex n - (c => :2
         zcard n => :1",
    );
}

#[test]
fn a_waiting_client_gets_what_another_one_brings_in_the_order_they_came() {
    let mut table = Table::new(1 << 30);
    assert_eq!(table.say(1, "blpop q 0"), "waits");
    assert_eq!(table.say(2, "brpop other q 1.5"), "waits");
    assert_eq!(table.say(3, "rpush q a b"), ":2");
    let messages = table.engine.take_messages();
    let told: Vec<_> = messages.iter().map(|message| (message.to, String::from_utf8_lossy(&message.bytes))).collect();
    assert_eq!(told, [(1, "*2\r\n$1\r\nq\r\n$1\r\na\r\n".into()), (2, "*2\r\n$1\r\nq\r\n$1\r\nb\r\n".into())]);
    assert_eq!(table.say(3, "exists q"), ":0");
    assert!(!table.engine.stop_waiting(1, &mut Reply::new(&mut Vec::new(), Protocol::Two)));
}

#[test]
fn a_transaction_is_spoiled_by_a_change_and_by_an_expiry() {
    let mut table = Table::new(1 << 30);
    let caller = Caller { client: 1, may_wait: false, ..CALLER };
    let watched = OwnedRequest::from_arguments([b"watch".as_slice(), b"a"]);
    table.say(2, "set a 1 px 10");
    table.engine.watch(&caller, &watched.borrow()).unwrap();
    assert!(!table.engine.unwatch(1));
    table.engine.watch(&caller, &watched.borrow()).unwrap();
    table.pass(10);
    assert!(table.engine.unwatch(1), "its time was over");
    table.engine.watch(&caller, &watched.borrow()).unwrap();
    table.say(2, "set a 1");
    table.say(2, "del a");
    assert!(table.engine.unwatch(1), "it came and went");
    assert!(!table.engine.unwatch(1));
}

#[test]
fn seldom_used_keys_go_first_when_memory_is_full() {
    let mut table = Table::new(2 << 20);
    for number in 0..100 {
        table.say(1, &format!("set user:hot:{number} {}", "x".repeat(100)));
    }
    for number in 0..40_000 {
        assert_eq!(table.say(1, &format!("set cold:{number} {}", "x".repeat(100))), "+OK");
        table.say(1, &format!("get user:hot:{}", number % 100));
    }
    let counts = table.engine.counts();
    assert!(counts.bytes <= 2 << 20, "{counts:?}");
    assert!(counts.evicted > 20_000, "{counts:?}");
    let kept = (0..100).filter(|number| table.say(1, &format!("exists user:hot:{number}")) == ":1").count();
    assert!(kept >= 95, "{kept} of 100 keys that are used all the time are still there");
    table.say(1, "flushall");
    assert_eq!(table.engine.counts().bytes, 0, "everything that was charged is given back");
}

#[test]
fn without_eviction_new_data_is_refused() {
    let mut table = Table::sharing(SharedMemory::new(MemoryBudget::new(1 << 40), 1 << 20, false));
    let refused = (0..100_000).map(|number| table.say(1, &format!("set {number} {}", "x".repeat(100))));
    let refusal = refused.into_iter().find(|reply| reply != "+OK");
    assert_eq!(refusal.as_deref(), Some("-OOM command not allowed when used memory > 'maxmemory'."));
    assert_eq!(table.say(1, "get 1"), format!("$100 {}", "x".repeat(100)));
    assert_eq!(table.say(1, "del 1"), ":1");
}

#[test]
fn expired_keys_are_swept_without_being_read() {
    let mut table = Table::new(1 << 30);
    for number in 0..10_000 {
        table.say(1, &format!("set {number} x px 100"));
    }
    table.say(1, "set stays x");
    table.pass(100);
    while table.engine.sweep() {}
    for _ in 0..5 {
        table.engine.sweep();
    }
    assert_eq!(table.engine.key_count(), 1);
}

#[test]
fn durable_keys_are_never_evicted() {
    let mut table = Table::new(1 << 20);
    table.say(1, "set kept:first 1");
    for number in 0..20_000 {
        assert_eq!(table.say(1, &format!("set {number} {}", "x".repeat(100))), "+OK");
    }
    assert_eq!(table.say(1, "get kept:first"), "$1 1");
    let refusal = (0..20_000).map(|number| table.say(1, &format!("set kept:{number} {}", "x".repeat(100))));
    assert!(refusal.into_iter().any(|reply| reply.starts_with("-OOM")), "nothing that may go is left");
}

#[test]
fn a_short_request_cannot_fill_the_memory_with_its_reply() {
    let too_long = "-ERR the reply would be larger than cache.memory; request less data at a time";
    let mut table = Table::new(4 << 20);
    table.say(1, &format!("set big {}", "x".repeat(1 << 20)));
    table.say(1, "sadd many a b c d e f g h");
    assert_eq!(table.say(1, &format!("mget{}", " big".repeat(20))), too_long);
    assert_eq!(table.say(1, "sort many by nosort get big get big"), format!("*16{}", " $-1".repeat(16)));
    assert_eq!(table.say(1, "sort many alpha by big* get big*"), format!("*8{}", " $-1".repeat(8)));
    table.say(1, "rename big big-a");
    table.say(1, "rpush same a a a a a a a a");
    assert_eq!(table.say(1, "sort same by nosort get big-*"), too_long);
    assert_eq!(table.say(1, "sort same alpha by big-*"), too_long);
    for command in ["srandmember many -2000000000", "srandmember many -1000001"] {
        assert_eq!(table.say(1, command), "-ERR value is out of range", "{command}");
    }
    assert!(table.say(1, "srandmember many -1000").starts_with("*1000 "));
    assert!(table.say(1, "get big-a").starts_with("$1048576 x"), "one that repeats nothing is always served");
}

#[test]
fn a_short_request_cannot_make_a_value_for_which_there_is_no_room() {
    let refused = "-OOM command not allowed when used memory > 'maxmemory'.";
    let mut table = Table::new(4 << 20);
    assert_eq!(table.say(1, "setrange a 500000000 x"), refused);
    assert_eq!(table.say(1, &format!("set kept:a {}", "x".repeat(3 << 20))), "+OK");
    assert_eq!(table.say(1, "copy kept:a kept:b"), refused);
    assert_eq!(table.say(1, "setrange kept:a 3000000 y"), ":3145728", "it is as long as that already");
}

#[test]
fn news_of_changed_keys_never_pass_for_the_reply_of_another_client() {
    let mut table = Table::new(1 << 30);
    let reader = Caller { is_tracking: true, ..CALLER };
    let redirect = Some((2, Protocol::Two));
    table.engine.begin_tracking(&reader, TrackingSettings { redirect, is_broadcast: true, ..Default::default() });
    table.say(3, "set a 1");
    assert_eq!(table.engine.take_messages(), [], "the other client waits for replies, and this is none");
    table.say(2, "subscribe __redis__:invalidate");
    table.say(3, "set a 2");
    let told = |messages: Vec<PushMessage>| String::from_utf8(messages[0].bytes.to_vec()).unwrap();
    assert!(told(table.engine.take_messages()).starts_with("*3\r\n$7\r\nmessage"));
    table.engine.set_protocol(2, Protocol::Three);
    table.say(3, "set a 3");
    assert!(
        told(table.engine.take_messages()).starts_with(">2\r\n$10\r\ninvalidate"),
        "in the protocol it speaks by now"
    );
}

#[test]
fn a_message_to_many_is_held_once() {
    let mut table = Table::new(1 << 30);
    for client in 1..=1000 {
        assert!(table.say(client, "subscribe news").starts_with("*3"));
    }
    assert_eq!(table.say(2000, &format!("publish news {}", "x".repeat(1 << 20))), ":1000");
    let messages = table.engine.take_messages();
    assert_eq!(messages.len(), 1000);
    assert!(messages.iter().all(|message| std::sync::Arc::ptr_eq(&message.bytes, &messages[0].bytes)));
}

#[test]
fn a_lease_ends_when_its_key_is_set_or_deleted_by_anybody() {
    let mut table = Table::new(1 << 30);
    let caller = Caller { client: 0, may_wait: false, ..CALLER };
    let time = Duration::from_secs(1);
    for line in ["set a 1", "del a", "unlink a", "flushall", "swapdb 0 1", "setex a 9 1", "rename b a", "pass"] {
        table.say(1, "set b 1");
        assert_eq!(table.engine.lease(&caller, b"a", 7, time), Ok(true), "{line}");
        assert_eq!(table.engine.lease(&caller, b"a", 8, time), Ok(false), "{line}");
        assert!(table.engine.has_lease(&caller, b"a", 7) && !table.engine.has_lease(&caller, b"a", 8));
        if line == "pass" {
            table.pass(1000)
        } else {
            drop(table.say(1, line))
        }
        assert!(!table.engine.has_lease(&caller, b"a", 7), "{line}");
    }
}

#[test]
fn leases_take_bounded_memory_and_make_room_when_they_have_ended() {
    let mut table = Table::new(1 << 30);
    let caller = Caller { client: 0, may_wait: false, ..CALLER };
    let lease = |table: &mut Table, number: u32| {
        let key = [&number.to_le_bytes()[..], &[0; 1 << 20]].concat();
        table.engine.lease(&caller, &key, 7, Duration::from_secs(1))
    };
    let given = (0..100).filter(|number| lease(&mut table, *number) == Ok(true)).count();
    assert_eq!(given, 63);
    table.pass(1000);
    assert_eq!(lease(&mut table, 100), Ok(true));
}

#[test]
fn a_dumped_value_is_restored_with_its_time() {
    let mut table = Table::new(1 << 30);
    let caller = Caller { client: 1, may_wait: false, ..CALLER };
    let run = |table: &mut Table, command: Command, words: &[&[u8]]| {
        let request =
            OwnedRequest::from_arguments(std::iter::once(command.name().as_bytes()).chain(words.iter().copied()));
        let mut out = Vec::new();
        table.engine.run(&caller, command, &request.borrow(), &mut Reply::new(&mut out, Protocol::Two));
        out
    };
    table.say(1, "rpush a x y z");
    let told = run(&mut table, Command::Dump, &[b"a"]);
    let begin = told.iter().position(|byte| *byte == b'\n').unwrap() + 1;
    let payload = &told[begin..told.len() - 2];
    let restore = |table: &mut Table, words: &[&[u8]]| String::from_utf8(run(table, Command::Restore, words)).unwrap();
    assert_eq!(restore(&mut table, &[b"a", b"0", payload]), "-BUSYKEY Target key name already exists.\r\n");
    assert_eq!(restore(&mut table, &[b"b", b"500", payload]), "+OK\r\n");
    assert_eq!([table.say(1, "lrange b 0 -1"), table.say(1, "pttl b")], ["*3 $1 x $1 y $1 z", ":500"]);
    assert_eq!(restore(&mut table, &[b"b", b"1", payload, b"replace", b"absttl"]), "+OK\r\n");
    assert_eq!(table.say(1, "exists b"), ":0", "its time was over");
    assert!(restore(&mut table, &[b"b", b"-1", payload]).starts_with("-ERR Invalid TTL"));
    assert!(restore(&mut table, &[b"b", b"0", b"nonsense"]).starts_with("-ERR DUMP payload"));
    assert_eq!(table.say(1, "dump nothing"), "$-1");
}

/// Fills the cache with texts until keys have gone.
fn fill(table: &mut Table) -> u64 {
    let before = table.engine.counts().evicted;
    for number in 0..20_000 {
        drop(table.say(1, &format!("set page:{number} {}", "x".repeat(200))));
    }
    table.engine.counts().evicted - before
}

#[test]
fn jobs_go_last_and_queues_that_somebody_has_waited_for_never() {
    let mut table = Table::new(1 << 20);
    table.say(1, "rpush jobs a b c");
    table.say(1, "zadd schedule 1 a");
    assert_eq!(table.say(2, "blpop awaited 1"), "waits");
    assert!(table.engine.stop_waiting(2, &mut Reply::new(&mut Vec::new(), Protocol::Two)));
    table.say(1, "rpush awaited a");
    assert!(fill(&mut table) > 10_000);
    assert_eq!([table.say(1, "llen jobs"), table.say(1, "zcard schedule")], [":3", ":1"]);

    // Only lists are left: those without waiters are evicted, and then new jobs are refused.
    let jobs = |table: &mut Table, name: &str| {
        let refused = (0..20_000).find(|number| {
            table.say(1, &format!("rpush {name}{} {}", number % 50, "x".repeat(200))).starts_with("-OOM")
        });
        refused.is_some()
    };
    table.say(1, "flushall");
    table.say(1, "rpush awaited a");
    assert!(!jobs(&mut table, "other"), "there are lists that nobody waits for");
    for number in 0..50 {
        assert_eq!(table.say(2, &format!("blpop mine{number} 1")), "waits");
        assert!(table.engine.stop_waiting(2, &mut Reply::new(&mut Vec::new(), Protocol::Two)));
    }
    assert!(jobs(&mut table, "mine"), "writers hear that no job would be kept");
    assert_eq!(table.say(1, "llen awaited"), ":1");
}

#[test]
fn a_tenant_that_fills_the_memory_makes_room_for_another_without_being_asked_to_stop() {
    let memory = SharedMemory::new(MemoryBudget::new(1 << 40), 4 << 20, true);
    let mut large = Table::sharing(memory.clone());
    let mut small = Table::sharing(memory);
    let value = "x".repeat(1_000);
    for number in 0..8_000 {
        assert_eq!(large.say(1, &format!("set {number} {value}")), "+OK");
    }
    let mut kept = 0;
    for number in 0..1_000 {
        kept += usize::from(small.say(1, &format!("set {number} {value}")) == "+OK");
        if number % 100 == 0 {
            while large.engine.is_in_debt() {
                large.engine.pay_debt();
            }
        }
    }
    assert_eq!((kept, small.engine.key_count()), (1_000, 1_000), "a quarter of the memory is less than its part");
    let held = small.engine.counts().bytes + large.engine.counts().bytes;
    assert!(held <= (4 << 20) + (4 << 20) / 8, "{held}");
}

#[test]
fn large_values_are_handed_over_to_be_freed_elsewhere() {
    let mut table = Table::new(1 << 30);
    let members: String = (0..10_000).map(|number| format!(" {number}")).collect();
    table.say(1, &format!("sadd many{members}"));
    table.say(1, "set few 1");
    table.say(1, "del few");
    assert!(table.engine.take_discarded().is_none());
    table.say(1, "del many");
    assert!(table.engine.take_discarded().is_some());
    table.say(1, &format!("sadd many{members}"));
    table.say(1, "flushall");
    assert!(table.engine.take_discarded().is_some());
}

#[test]
fn what_a_command_needs_while_it_runs_is_reserved() {
    let process = MemoryBudget::new(24 << 20);
    let mut table = Table::sharing(SharedMemory::new(process.clone(), 6 << 20, true));
    for name in ["a", "b"] {
        for part in 0..20 {
            let members: String = (0..1_000).map(|number| format!(" {part}-{number}")).collect();
            assert!(table.say(1, &format!("sadd {name}{members}")).starts_with(':'));
        }
    }
    let others = process.try_reserve(process.limit_bytes() - process.used_bytes() - (1 << 20)).unwrap();
    assert!(table.say(1, "sunion a b").starts_with("-OOM not enough free memory"));
    drop(others);
    assert!(table.say(1, "sunion a b").starts_with("*20000"));
}
