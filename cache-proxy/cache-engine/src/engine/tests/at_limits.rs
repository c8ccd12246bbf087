//! What a full engine keeps, and what clients can make it hold beside keys.

use super::*;

/// An engine with 4 MiB for keys and 2 MiB for requests and replies.
fn small() -> Table {
    Table::sharing(SharedMemory::new(MemoryBudget::new(8 << 20), 4 << 20, true))
}

/// Says lines until one is refused for lack of memory.
#[track_caller]
fn until_refused(table: &mut Table, line: impl Fn(u64) -> String) -> u64 {
    (0..1_000).find(|number| table.say(100 + number, &line(*number)).starts_with("-OOM")).expect("none was refused")
}

#[test]
fn a_polled_queue_and_its_schedule_survive_a_full_cache_and_can_be_drained() {
    let mut table = small();
    table.say(1, "lpop jobs");
    table.say(1, "zadd schedule 1 later");
    let large = until_refused(&mut table, |_| format!("rpush jobs {}", "x".repeat(10_000)));
    let tiny = until_refused(&mut table, |_| "rpush jobs x".to_owned());
    assert_eq!(table.say(1, "llen jobs"), format!(":{}", large + tiny));
    assert_eq!(table.say(1, "zcard schedule"), ":1");
    assert_eq!(table.say(1, "brpoplpush jobs working 0"), "$1 x");
}

#[test]
fn a_few_large_texts_are_evicted_before_many_small_jobs() {
    let mut table = small();
    table.say(1, "lpop jobs");
    for number in 0..1_000 {
        table.say(1, &format!("rpush inbox:{number} x"));
        table.say(1, &format!("hset job:{number} data x"));
    }
    for number in 0..50 {
        assert_eq!(table.say(1, &format!("set page{number} {}", "x".repeat(500_000))), "+OK");
    }
    assert!(table.say(1, "keys *:*").starts_with("*2000 "));
}

#[test]
fn nothing_is_evicted_for_a_message_or_for_a_value_that_cannot_fit() {
    let memory = SharedMemory::new(MemoryBudget::new(1 << 30), 4 << 20, true);
    let mut table = Table::sharing(memory.clone());
    let mut other = Table::sharing(memory);
    other.say(1, "setrange a 2000000 x");
    table.say(1, "rpush list a");
    assert!(table.say(1, "setrange a 3000000 x").starts_with("-OOM"));
    assert_eq!(table.say(1, &format!("publish news {}", "x".repeat(2_000_000))), ":0");
    assert_eq!(table.say(1, "llen list"), ":1");
}

#[test]
fn a_job_stays_in_its_list_when_there_is_no_memory_to_send_it() {
    let mut table = small();
    assert_eq!(table.say(2, "blpop jobs 0"), "waits");
    let _unread = table.engine.in_flight().try_reserve(1_500_000).unwrap();
    table.say(1, &format!("rpush jobs {}", "x".repeat(1_000_000)));
    assert!(table.engine.take_messages()[0].bytes.starts_with(b"-OOM"));
    assert!(table.say(1, "lpop jobs").starts_with("-OOM"));
    assert_eq!(table.say(1, "llen jobs"), ":1");
}

#[test]
fn copies_of_a_message_for_many_patterns_stay_within_the_budget() {
    let mut table = small();
    for stars in 1..200 {
        drop(table.say(2, &format!("psubscribe {}", "*".repeat(stars))));
    }
    table.say(1, &format!("publish news {}", "x".repeat(100_000)));
    let messages = table.engine.take_messages();
    assert!(messages.iter().map(|message| message.bytes.len()).sum::<usize>() < 2 << 20);
    assert!(messages.last().unwrap().is_overflow());
    assert_eq!(table.engine.in_flight().used_bytes(), 0);
}

#[test]
fn names_of_awaited_and_of_renamed_keys_are_charged() {
    let name = "x".repeat(20_000);
    let mut table = small();
    let waiting = until_refused(&mut table, |number| format!("blpop {number}{name} 0"));
    for number in 0..waiting {
        table.engine.forget(100 + number);
    }
    assert_eq!(table.engine.ctx.noted_bytes(), 0);
    for number in 0..1_000 {
        drop(table.say(1, &format!("set kept:{number} 1")));
    }
    until_refused(&mut table, |number| format!("rename kept:{number} kept:{number}{name}"));
}

#[test]
fn tracked_keys_take_a_small_part_of_the_cache() {
    let mut table = small();
    let reader = Caller { is_tracking: true, ..CALLER };
    table.engine.begin_tracking(&reader, TrackingSettings::default());
    for number in 0..1_000 {
        let request = OwnedRequest::from_arguments([b"get".as_slice(), format!("{number:10000}").as_bytes()]);
        table.engine.run(&reader, Command::Get, &request.borrow(), &mut Reply::new(&mut Vec::new(), Protocol::Two));
    }
    assert!(table.engine.ctx.noted_bytes() <= 512 << 10);
}

#[test]
fn a_short_request_that_causes_much_work_is_known_to_be_long() {
    let long = "a".repeat(100_000);
    let pattern = format!("*[{}]", "b".repeat(1_000));
    let names: String = (0..12_000).map(|number| format!(" {number}")).collect();
    let cases = [
        (format!("set {long} 1"), format!("keys {pattern}")),
        (format!("set {long} 1"), format!("scan 0 match a match {pattern}")),
        (format!("sadd set {long}"), format!("sscan set 0 match {pattern}")),
        (format!("sadd set {long}"), "srandmember set -5000".to_owned()),
        (format!("sadd set{names}"), "sscan set 0 count 1 count 20000".to_owned()),
        (format!("psubscribe {pattern}"), format!("publish {long} 1")),
        (format!("psubscribe {pattern}"), format!("set {long} 1")),
        (format!("subscribe {long}"), format!("pubsub channels {pattern}")),
        (format!("subscribe{names}"), "unsubscribe".to_owned()),
        (format!("blpop{names}"), "rpush 7 a".to_owned()),
    ];
    for (before, line) in cases {
        let mut table = Table::new(1 << 30);
        table.engine.set_notices("KA");
        table.say(1, &before);
        let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
        let command = Command::find(request.borrow().arg(0)).unwrap();
        assert!(table.engine.effort(&CALLER, command, &request.borrow()) > LONG_EFFORT, "{line:.40}");
    }
}

#[test]
fn no_command_removes_what_it_has_no_memory_to_send() {
    for (write, take) in
        [("zadd k 1", "zpopmin k"), ("zadd k 1", "bzpopmax k 0"), ("sadd k", "spop k"), ("set k", "getdel k")]
    {
        let mut table = small();
        table.say(1, &format!("{write} {}", "x".repeat(1_000_000)));
        let unread = table.engine.in_flight().try_reserve(1_500_000).unwrap();
        assert!(table.say(1, take).starts_with("-OOM"), "{take}");
        drop(unread);
        assert!(table.say(1, take).len() > 1_000_000, "{take}");
    }
}

#[test]
fn lists_that_were_popped_long_ago_are_evicted_again() {
    let mut table = small();
    let name = "x".repeat(1_000);
    // The names alone exceed the 4 MiB of the table.
    for user in 0..4_500 {
        assert_eq!(table.say(1, &format!("rpush {name}{user} a b")), ":2");
        table.say(1, &format!("lpop {name}{user}"));
    }
}

/// The replies would fit into memory, and the lists from which they are written would not.
#[test]
fn commands_that_repeat_elements_reserve_their_working_memory() {
    let mut table = small();
    for line in ["sadd set a", "hset hash a 1", "zadd sorted 1 a"] {
        table.say(1, line);
    }
    for line in ["srandmember set -280000", "hrandfield hash -280000", "zrandmember sorted -100000"] {
        assert!(table.say(1, line).starts_with("-OOM"), "{line}");
    }
    assert!(table.say(1, "zrandmember sorted -1000").starts_with("*1000 "));
}
