//! Details in which the test suite of Redis once told the engine from Redis.

use super::*;

/// The messages so far, each on a line.
fn messages(table: &mut Table) -> Vec<String> {
    table
        .engine
        .take_messages()
        .into_iter()
        .map(|message| String::from_utf8_lossy(&message.bytes).trim_end().replace("\r\n", " "))
        .collect()
}

fn track(table: &mut Table, settings: TrackingSettings) {
    table.engine.begin_tracking(&Caller { protocol: Protocol::Three, ..CALLER }, settings);
}

#[test]
fn fractions_are_added_without_losing_digits() {
    check(
        "incrbyfloat a 0.024390243902439025 => $19 0.02439024390243903
         incrbyfloat a -0.024390243902439025 => $1 0
         incrbyfloat a 0.1 => $3 0.1
         incrbyfloat a .2 => $3 0.3
         incrbyfloat a -5.03e1 => $3 -50
         incrbyfloat a 1e-300 => $3 -50
         incrbyfloat b 1234567890123456 => $16 1234567890123456
         incrbyfloat b 1.5 => $18 1234567890123457.5
         hincrbyfloat h f 9007199254740993 => $16 9007199254740993
         incrbyfloat c 1e25 => $26 10000000000000000000000000
         incrbyfloat c inf => -ERR increment would produce NaN or Infinity
         incrbyfloat c x => -ERR value is not a valid float",
    );
}

#[test]
fn counts_of_intersections_are_refused_in_the_words_of_redis() {
    check(
        "sintercard 1 a limit x => -ERR LIMIT can't be negative
         zintercard 1 a limit x => -ERR LIMIT can't be negative
         zintercard 0 a => -ERR at least 1 input key is needed for 'zintercard' command
         zintercard 2 a => -ERR syntax error",
    );
}

#[test]
fn no_replica_acknowledges_a_write() {
    check("wait 1 100 => :0\nwait 1 x => -ERR value is not an integer or out of range");
}

#[test]
fn a_set_that_is_sorted_by_a_constant_is_stored_in_order() {
    check(
        "sadd s d b e a c => :5
         sort s by _ store l => :5
         lrange l 0 -1 => *5 $1 a $1 b $1 c $1 d $1 e",
    );
}

#[test]
fn exists_does_not_count_as_a_use_of_a_key() {
    check(
        "set a 1 => +OK
         pass 3000
         exists a a b => :2
         object idletime a => :3
         touch a => :1
         object idletime a => :0",
    );
}

#[test]
fn moving_a_member_into_a_set_that_has_it_does_not_change_that_set() {
    let mut table = Table::new(1 << 30);
    table.say(2, "sadd from a b");
    table.say(2, "sadd to a");
    for (member, is_changed) in [("a", false), ("b", true)] {
        table.engine.watch(&CALLER, &OwnedRequest::from_arguments([b"watch".as_slice(), b"to"]).borrow()).unwrap();
        assert_eq!(table.say(2, &format!("smove from to {member}")), ":1");
        assert_eq!(table.engine.unwatch(1), is_changed);
    }
}

#[test]
fn a_new_key_is_announced_once_and_only_when_requested() {
    let mut table = Table::new(1 << 30);
    table.say(2, "subscribe __keyevent@0__:new");
    assert!(table.engine.set_notices("EA") && table.engine.notices() == "AE");
    table.say(1, "set a 1");
    assert!(table.engine.set_notices("En"));
    for line in ["set b 1", "set b 2", "rpush c 1", "rpush c 2", "rename c d"] {
        table.say(1, line);
    }
    let keys: String = messages(&mut table).iter().filter_map(|message| message.chars().last()).collect();
    assert_eq!(keys, "bcd");
}

#[test]
fn a_broadcast_has_the_keys_of_one_command_by_prefix() {
    let mut table = Table::new(1 << 30);
    let prefixes = vec![b"a".to_vec(), b"b".to_vec()];
    track(&mut table, TrackingSettings { is_broadcast: true, prefixes, ..Default::default() });
    table.say(2, "mset a1 x b1 x a2 x a1 y c1 x");
    assert!(table.engine.has_messages());
    assert_eq!(messages(&mut table), [">2 $10 invalidate *2 $2 a1 $2 a2", ">2 $10 invalidate *1 $2 b1"]);
}

#[test]
fn a_client_that_skips_its_own_changes_hears_of_their_expiry() {
    let mut table = Table::new(1 << 30);
    track(&mut table, TrackingSettings { is_broadcast: true, is_without_own: true, ..Default::default() });
    table.say(1, "set a 1 px 5");
    assert!(messages(&mut table).is_empty());
    table.pass(5);
    table.engine.sweep();
    assert_eq!(messages(&mut table), [">2 $10 invalidate *1 $1 a"]);
}

#[test]
fn a_client_hears_that_the_receiver_of_its_invalidations_has_left() {
    let mut table = Table::new(1 << 30);
    track(
        &mut table,
        TrackingSettings { is_broadcast: true, redirect: Some((2, Protocol::Two)), ..Default::default() },
    );
    table.engine.forget(2);
    table.say(3, "set a 1");
    assert_eq!(messages(&mut table), [">2 $21 tracking-redir-broken :2"]);
}

#[test]
fn a_blocked_client_gets_its_reply_before_the_messages_that_its_command_causes() {
    let mut table = Table::new(1 << 30);
    table.engine.set_notices("El");
    table.say(2, "subscribe __keyevent@0__:lpop");
    assert_eq!(table.say(1, "blpop a 0"), "waits");
    table.say(3, "rpush a x");
    let replies: Vec<bool> = table.engine.take_messages().iter().map(|message| message.is_reply).collect();
    assert_eq!(replies, [true, false]);
}

#[test]
fn a_blocked_move_is_refused_when_its_target_is_no_list() {
    let mut table = Table::new(1 << 30);
    assert_eq!(table.say(1, "brpoplpush from to 0"), "waits");
    table.say(2, "mset from x to x");
    assert!(messages(&mut table).is_empty(), "there is nothing to move yet");
    table.say(2, "del from");
    table.say(2, "rpush from x");
    assert!(messages(&mut table)[0].starts_with("-WRONGTYPE"));
    assert_eq!(table.say(2, "llen from"), ":1");
}

#[test]
fn a_scan_honours_its_count_unless_redis_would_pack_the_collection() {
    let long = "x".repeat(65);
    for (add, entry, count, scan, returned) in [
        ("hset", "f# v".to_owned(), 72, "hscan", 144),
        ("hset", "f# v".to_owned(), 129, "hscan", 100),
        ("hset", format!("{long}# v"), 72, "hscan", 100),
        ("hset", format!("f# {long}"), 72, "hscan", 100),
        ("sadd", "m#".to_owned(), 72, "sscan", 72),
        ("sadd", format!("{long}#"), 72, "sscan", 50),
        ("sadd", "#".to_owned(), 512, "sscan", 512),
        ("sadd", "#".to_owned(), 513, "sscan", 50),
        ("zadd", "1 m#".to_owned(), 72, "zscan", 144),
        ("zadd", format!("1 {long}#"), 72, "zscan", 100),
    ] {
        let mut table = Table::new(1 << 30);
        for number in 0..count {
            table.say(1, &format!("{add} k {}", entry.replace('#', &number.to_string())));
        }
        let reply = table.say(1, &format!("{scan} k 0 count 50"));
        assert_eq!(reply.split(' ').nth(3), Some(&*format!("*{returned}")), "{count} times {add} {entry}");
    }
}
