//! Undo and the log of durable keys, against random commands.

use super::*;
use fastrand::Rng;

const KEYS: [&str; 8] = ["kept:l", "kept:h", "kept:s", "kept:z", "kept:t", "kept:x", "kept:other", "plain"];
/// Databases 2 and 3 are durable as a whole.
const DATABASES_USED: usize = 4;
/// L, H, S, Z, T and X are mostly the key of that kind, K is any key, E an element, N an index, C a count, D a database, and I
/// the ID of a stream entry.
const COMMANDS: &str = "lpush L E E,rpush L E E E E E,rpush L a a a a a a a a a a,lpop L,rpop L C,lset L N E,linsert L before E E,\
    lrem L N E,lrem L 0 a,ltrim L 1 -2,rpoplpush L L,lmove L K left right,lmpop 1 L right count C,hset H E E E E E E,hdel H E E,\
    hincrby H n N,hsetnx H E E,sadd S E E E E,srem S E,spop S C,smove S K E,sunionstore K S K,zadd Z N E N E N E,zincrby Z N E,\
    zrem Z E,zpopmin Z C,zremrangebyrank Z 0 1,zrangestore K Z 0 -1,sort L alpha store K,set T E,set T E px C0,append T E,\
    setrange T C E,incr T,getex T px C0,getdel T,pexpire K C0,persist K,del K,rename K K,renamenx K K,copy K K replace db D,\
    move K D,swapdb D D,hpexpire H C0 fields 2 E E,hpersist H fields 1 E,hgetdel H fields 1 E,hsetex H px C0 fields 1 E E,\
    xadd X * E E,xadd X * E E,xadd X maxlen C0 * E E,xadd X I E E,xdel X I,xtrim X maxlen C,xgroup create X g 0 mkstream,\
    xgroup destroy X g,xgroup delconsumer X g E,xgroup setid X g 0,xreadgroup group g E count C streams X >,xack X g I,\
    xautoclaim X g E 0 0 count C,exists K,publish news E";

/// How many random histories a test tries.
fn seed_count() -> u64 {
    testkit::random_cases::costly_cases(150).cases.into()
}

fn table() -> Table {
    let mut table = Table::new(1 << 30);
    for database in 2..DATABASES_USED {
        table.engine.make_durable(database);
    }
    table
}

fn say_in(table: &mut Table, database: usize, line: &str) -> String {
    let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
    let command = Command::find(request.borrow().arg(0)).unwrap();
    assert!(command.takes(request.borrow().len()), "{line}");
    let caller = Caller { database, ..CALLER };
    let mut out = Vec::new();
    table.engine.run(&caller, command, &request.borrow(), &mut Reply::new(&mut out, Protocol::Two));
    String::from_utf8_lossy(&out).trim_end().replace("\r\n", " ")
}

fn run_any(table: &mut Table, rng: &mut Rng) {
    let all: Vec<&str> = COMMANDS.split(',').collect();
    let command = if rng.usize(..400) == 0 { "flushdb" } else { all[rng.usize(..all.len())] };
    let line = command
        .split(' ')
        .map(|word| match word {
            "L" | "H" | "S" | "Z" | "T" | "X" if rng.usize(..10) > 0 => format!("kept:{}", word.to_lowercase()),
            "L" | "H" | "S" | "Z" | "T" | "X" | "K" => KEYS[rng.usize(..KEYS.len())].to_owned(),
            "E" => char::from(b"abcdefghijklmnop"[rng.usize(..16)]).to_string(),
            "N" => (i64::try_from(rng.usize(..9)).unwrap() - 4).to_string(),
            "C" => (1 + rng.usize(..4)).to_string(),
            "C0" => (10 * (1 + rng.usize(..9))).to_string(),
            "D" => rng.usize(..DATABASES_USED).to_string(),
            "I" => format!("{}-{}", table.now_ms - i64::try_from(rng.usize(..8)).unwrap(), rng.usize(..2)),
            word => word.to_owned(),
        })
        .collect::<Vec<_>>()
        .join(" ");
    say_in(table, [0, 0, 0, 0, 0, 1, 2, 2][rng.usize(..8)], &line);
}

/// All that clients can see of the keys, or of the durable ones.
fn describe(table: &mut Table, is_durable_only: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for (database, key) in (0..DATABASES_USED).flat_map(|database| KEYS.map(|key| (database, key))) {
        if is_durable_only && key == "plain" && database < 2 {
            continue;
        }
        let mut say = |line: &str| say_in(table, database, &line.replace('#', key));
        let fields = "fields 17 a b c d e f g h i j k l m n o p n";
        let value = match say("type #").as_str() {
            "+none" => continue,
            "+string" => say("get #"),
            "+list" => say("lrange # 0 -1"),
            "+set" => say("sort # alpha"),
            "+zset" => say("zrange # 0 -1 withscores"),
            "+hash" => say("hlen #") + &say(&format!("hmget # {}", &fields[10..])) + &say(&format!("hpttl # {fields}")),
            // Without the number of blocks, which depends on the order in which entries were added.
            // A poll that finds nothing is not logged, so `seen-time` is left out too.
            _ => {
                let full = say("xinfo stream # full count 0");
                let parts = full.split_once("last-generated-id").unwrap().1.split("seen-time ");
                parts.map(|part| part.trim_start_matches(|sign: char| sign == ':' || sign.is_ascii_digit())).collect()
            }
        };
        lines.push(format!("{database} {key} {} {value}", say("pttl #")));
    }
    lines
}

fn take_records(table: &mut Table) -> Vec<u8> {
    let records = table.engine.records().to_vec();
    table.engine.clear_records();
    records
}

/// Restarts from a log in which `None` stands for a damaged entry.
fn restart<'l>(log: impl IntoIterator<Item = Option<&'l Vec<u8>>>, now_ms: i64) -> (Table, RestoreReport) {
    let mut table = Table { now_ms, ..table() };
    let mut replay = Replay::default();
    table.pass(0);
    for entry in log {
        match entry {
            Some(records) => assert!(table.engine.replay(records, &mut replay)),
            None => replay.note_damage(),
        }
    }
    let restored = table.engine.end_replay(replay);
    (table, restored)
}

#[test]
fn a_roll_back_restores_keys_and_log_and_tells_no_client() {
    for seed in 0..seed_count() {
        let mut table = table();
        let mut rng = Rng::with_seed(seed);
        assert!(table.engine.set_notices("KEA"));
        table.say(2, "psubscribe *");
        for _ in 0..6 {
            for _ in 0..40 {
                run_any(&mut table, &mut rng);
            }
            table.pass(3);
            let before = (describe(&mut table, false), table.engine.records().to_vec(), table.engine.key_counts());
            table.engine.take_messages();
            let watched = OwnedRequest::from_arguments(["watch"].iter().chain(&KEYS).map(|word| word.as_bytes()));
            table.engine.watch(&Caller { client: 3, ..CALLER }, &watched.borrow()).unwrap();
            table.engine.begin();
            for _ in 0..rng.usize(..60) {
                run_any(&mut table, &mut rng);
            }
            table.engine.roll_back();
            assert_eq!((table.engine.take_messages(), table.engine.unwatch(3)), (Vec::new(), false), "seed {seed}");
            let after = (describe(&mut table, false), table.engine.records().to_vec(), table.engine.key_counts());
            assert_eq!(after, before, "seed {seed}");
        }
        table.say(1, "flushall");
        assert_eq!((table.engine.counts().bytes, table.engine.undo_bytes()), (0, 0), "seed {seed}");
    }
}

#[test]
fn a_commit_tells_watchers_subscribers_and_blocked_clients() {
    let mut table = table();
    table.say(2, "subscribe news");
    assert_eq!(table.say(3, "blpop jobs 0"), "waits");
    let watched = OwnedRequest::from_arguments([b"watch".as_slice(), b"jobs"]);
    table.engine.watch(&Caller { client: 4, ..CALLER }, &watched.borrow()).unwrap();
    for is_kept in [false, true] {
        table.engine.begin();
        table.say(1, "rpush jobs a");
        table.say(1, "publish news hello");
        if is_kept {
            table.engine.commit()
        } else {
            table.engine.roll_back()
        }
        let told: Vec<ClientId> = table.engine.take_messages().iter().map(|message| message.to).collect();
        assert_eq!(told, if is_kept { vec![2, 3] } else { Vec::new() });
    }
    assert!(table.engine.unwatch(4));
}

/// Rewrites advance by a few bytes between commands, so that nearly every collection is copied in pieces while it changes.
#[test]
fn the_log_restores_the_memory_at_any_moment_of_its_rewrites() {
    let mut trims = 0;
    for seed in 0..seed_count() {
        let mut table = table();
        let mut rng = Rng::with_seed(seed);
        let mut log = Vec::new();
        let mut rewritten_from = None;
        for _ in 0..500 {
            match (rng.usize(..20), rewritten_from) {
                (0, _) => table.pass(4),
                (1, _) => {
                    table.engine.begin();
                    for _ in 0..rng.usize(..8) {
                        run_any(&mut table, &mut rng);
                    }
                    if rng.usize(..2) == 0 { table.engine.commit() } else { table.engine.roll_back() }
                }
                (2, None) => {
                    table.engine.begin_rewrite();
                    rewritten_from = Some(log.len());
                }
                (2, Some(_)) if rng.usize(..20) == 0 => {
                    table.engine.end_rewrite();
                    rewritten_from = None;
                }
                (3..12, Some(begin)) if table.engine.rewrite(1 + rng.usize(..100)) => {
                    log.drain(..begin);
                    rewritten_from = None;
                    trims += 1;
                }
                _ => run_any(&mut table, &mut rng),
            }
            log.push(take_records(&mut table));
            if rng.usize(..25) == 0 {
                let (mut restarted, restored) = restart(log.iter().map(Some), table.now_ms);
                assert_eq!(restored, RestoreReport::default(), "seed {seed}");
                if rng.usize(..4) == 0 {
                    table = restarted;
                    rewritten_from = None;
                } else {
                    assert_eq!(describe(&mut restarted, false), describe(&mut table, true), "seed {seed}");
                }
            }
        }
    }
    assert!(trims > seed_count() * 2, "{trims}");
}

/// A log with a list of 40,000 jobs that was copied in pieces.
fn copied_queue() -> Vec<Vec<u8>> {
    let mut table = table();
    for number in 0..40_000 {
        drop(table.say(1, &format!("lpush kept:l job-{number}")));
    }
    table.engine.clear_records();
    table.engine.begin_rewrite();
    let mut log = Vec::new();
    loop {
        let is_done = table.engine.rewrite(50_000);
        log.push(take_records(&mut table));
        if is_done {
            return log;
        }
    }
}

#[test]
fn a_long_list_is_rewritten_in_short_steps_and_a_lost_one_costs_only_its_jobs() {
    let log = copied_queue();
    assert!(log.len() > 10 && log.iter().all(|step| step.len() < 50_100));
    assert_eq!(restart(log.iter().map(Some), 0).0.say(1, "llen kept:l"), ":40000");
    let (mut table, restored) = restart(log.iter().enumerate().map(|(index, step)| (index != 3).then_some(step)), 0);
    assert_eq!(restored.damaged, [(0, Box::from(*b"kept:l"))]);
    let jobs = table.say(1, "lrange kept:l 0 -1");
    let count = jobs.matches("job-").count();
    assert!((37_000..40_000).contains(&count) && jobs.starts_with(&format!("*{count} ")), "{count}");
}

#[test]
fn a_job_that_is_taken_and_put_back_during_a_rewrite_is_copied() {
    let mut table = table();
    table.say(1, "rpush kept:l a b c d e f");
    table.engine.clear_records();
    table.engine.begin_rewrite();
    assert!(!table.engine.rewrite(1));
    table.engine.begin();
    table.say(1, "rpop kept:l");
    table.engine.roll_back();
    while !table.engine.rewrite(1) {}
    assert_eq!(restart([Some(&take_records(&mut table))], 0).0.say(1, "lindex kept:l -1"), "$1 f");
}

#[test]
fn after_a_lost_change_its_key_is_named_and_no_other_job_is_lost() {
    let lines = "lpush kept:l a,lpush kept:l b,lpush kept:l c,lpush kept:l d,rpop kept:l,rpop kept:l,lpush kept:l e,set kept:t 1";
    let mut table = table();
    let log: Vec<Vec<u8>> = lines
        .split(',')
        .map(|line| {
            table.say(1, line);
            take_records(&mut table)
        })
        .collect();
    for (lost, jobs) in [(1, "*3 $1 e $1 d $1 c"), (2, "*2 $1 e $1 d"), (4, "*4 $1 e $1 d $1 c $1 a"), (0, "*0")] {
        let (mut table, restored) =
            restart(log.iter().enumerate().map(|(index, step)| (index != lost).then_some(step)), 0);
        assert_eq!(table.say(1, "lrange kept:l 0 -1"), jobs, "without entry {lost}");
        assert_eq!(
            (restored.damaged, table.say(1, "get kept:t")),
            (vec![(0, Box::from(*b"kept:l"))], "$1 1".to_owned())
        );
    }
}

#[test]
fn a_key_that_was_moved_out_of_a_database_that_is_no_longer_durable_is_restored() {
    let mut before = table();
    for line in ["rpush jobs a", "rpush jobs b", "rename jobs kept:jobs", "set other 1"] {
        say_in(&mut before, 2, line);
    }
    let mut after = Table::new(1 << 30);
    let mut replay = Replay::default();
    assert!(after.engine.replay(before.engine.records(), &mut replay));
    assert_eq!(after.engine.end_replay(replay).left_out, 1);
    assert_eq!(say_in(&mut after, 2, "lrange kept:jobs 0 -1"), "*2 $1 a $1 b");
    assert_eq!(after.engine.key_count(), 1);
}

#[test]
fn durable_keys_are_only_read_while_their_log_is_stalled() {
    let mut table = table();
    table.say(1, "rpush kept:l a");
    table.engine.set_log_stalled(true);
    for line in ["lpop kept:l", "flushall", "rename plain kept:t", "move plain 2"] {
        assert!(table.say(1, line).starts_with("-MISCONF"), "{line}");
    }
    assert_eq!([table.say(1, "llen kept:l"), table.say(1, "set plain 1")], [":1", "+OK"]);
}

#[test]
fn the_sample_of_the_format_is_read() {
    let seeds = testkit::fuzz_corpus::seeds("cache_records");
    let (mut table, restored) =
        restart(seeds.iter().filter(|seed| seed.name == "every_kind").map(|seed| Some(&seed.bytes)), 0);
    assert_eq!((restored, table.engine.key_count()), (RestoreReport::default(), 5));
    let told = ["get kept:t", "pttl kept:t", "lrange kept:l 0 -1", "hgetall kept:h", "zrange kept:z 0 -1"]
        .map(|line| table.say(1, line));
    assert_eq!(told, ["$3 abc", ":5000", "*3 $1 a $1 b $1 c", "*2 $1 b $1 2", "*2 $1 n $1 m"]);
    assert_eq!(say_in(&mut table, 3, "smembers kept:s"), "*1 $1 a");
}

#[test]
fn damaged_records_cause_no_panic() {
    testkit::fuzz_corpus::replay("cache_records", testkit::fuzz_corpus::Effort::default(), crate::fuzz_records);
    for seed in 0..seed_count() / 3 {
        let mut table = table();
        let mut rng = Rng::with_seed(seed);
        for _ in 0..80 {
            run_any(&mut table, &mut rng);
        }
        table.engine.begin_rewrite();
        while !table.engine.rewrite(20) {}
        for _ in 0..20 {
            let mut records = table.engine.records().to_vec();
            let index = rng.usize(..records.len());
            records[index] ^= 1 << rng.usize(..8);
            crate::fuzz_records(&records);
        }
    }
}

/// Writes strings until thousands have been evicted.
fn flood(table: &mut Table) {
    for number in 0..10_000 {
        assert_eq!(table.say(1, &format!("set page:{number} {}", "x".repeat(200))), "+OK");
    }
}

#[test]
fn jobs_streams_and_locks_outlast_cached_values() {
    let mut table = Table::new(1 << 20);
    // A producer's script, before any worker has connected.
    table.engine.begin();
    for line in ["hset bull:1 data x", "lpush bull:wait 1", "set bull:1:lock token px 9000"] {
        table.say(1, line);
    }
    table.engine.commit();
    for line in ["xadd events * a b", "xgroup create orders g 0 mkstream", "set lock token nx px 9000"] {
        table.say(1, line);
    }
    flood(&mut table);
    assert_eq!(table.say(1, "exists bull:1 bull:wait bull:1:lock events orders lock"), ":6");
    assert_eq!(table.engine.take_evicted_work(), None);

    // When jobs fill the memory, new ones are refused.
    let mut replies = (2..20_000).map(|number| table.say(1, &format!("hset bull:{number} data {}", "x".repeat(200))));
    assert!(replies.any(|reply| reply.starts_with("-OOM")));
    assert_eq!(table.say(1, "exists bull:1 bull:2 bull:wait orders"), ":4");
}

#[test]
fn the_window_of_a_rate_limiter_does_not_turn_cached_hashes_into_jobs() {
    for (first, is_queue) in [("llen window", false), ("lpop window", true)] {
        let mut table = Table::new(1 << 20);
        table.say(1, first);
        for lines in [&["lpush window 1", "expire window 60"][..], &["lpush window 2"]] {
            table.engine.begin();
            for line in lines {
                drop(table.say(1, line));
            }
            table.engine.commit();
        }
        let mut replies = (0..9_000).map(|number| table.say(1, &format!("hset page:{number} a {}", "x".repeat(200))));
        assert_eq!(replies.any(|reply| reply.starts_with("-OOM")), is_queue);
    }
}

#[test]
fn an_evicted_key_that_may_have_been_work_is_reported() {
    let mut table = Table::new(1 << 20);
    for number in 0..5_000 {
        drop(table.say(1, &format!("rpush inbox:{number} {}", "x".repeat(200))));
    }
    let evicted = table.engine.take_evicted_work().unwrap();
    assert!(evicted.last_key.starts_with(b"inbox:") && evicted.count == table.engine.counts().evicted);
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn undo_is_charged_to_the_memory_of_keys_and_evicts_no_more_than_it_needs() {
        let mut table = Table::new(1 << 20);
        table.say(1, "set kept:t first");
        flood(&mut table);
        let keys = table.engine.key_count();
        table.engine.begin();
        for _ in 0..20 {
            assert_eq!(table.say(1, &format!("set kept:t {}", "x".repeat(1_000))), "+OK");
        }
        assert!(table.engine.key_count() > keys * 9 / 10);
        assert!((0..100_000).any(|number| table.say(1, &format!("pexpire kept:t 9{number}")).starts_with("-OOM")));
        table.engine.roll_back();
        assert_eq!([table.say(1, "get kept:t"), table.say(1, "ttl kept:t")], ["$5 first", ":-1"]);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn a_change_and_its_undo_are_as_small_in_a_large_value_as_in_a_small_one() {
        let cost = |elements: usize| {
            let mut table = table();
            for line in
                ["rpush kept:l", "sadd kept:s", "hset kept:h", "zadd kept:z", "append kept:t", "xadd kept:x * f"]
            {
                let twice =
                    |number: usize| if line.starts_with(['h', 'z']) { format!("{number} ") } else { String::new() };
                for number in 0..elements {
                    drop(table.say(1, &format!("{line} {}{number}", twice(number))));
                }
            }
            table.pass(1);
            table.engine.clear_records();
            table.engine.begin();
            let changes = "lpush kept:l a,rpoplpush kept:l kept:l,lrem kept:l 1 a,ltrim kept:l 2 -1,zadd kept:z 1 a,zrem kept:z 1,\
                hset kept:h a b,sadd kept:s a,append kept:t a,xadd kept:x * a b,expire kept:l 9,rename kept:l kept:m,move kept:m 1";
            for line in changes.split(',') {
                let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
                let effort =
                    table.engine.effort(&CALLER, Command::find(request.borrow().arg(0)).unwrap(), &request.borrow());
                assert!(effort < LONG_EFFORT, "{line}: {effort}");
                assert!(!table.say(1, line).starts_with('-'), "{line}");
            }
            table.engine.undo_bytes()
        };
        let small = cost(10);
        let large = cost(20_000);
        assert!(large < small + 64, "{small} and {large} bytes");
    }
}
