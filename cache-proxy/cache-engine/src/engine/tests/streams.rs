//! What a comparison with a real server cannot show of streams: the clock, blocked clients and limits.

use super::*;

impl Table {
    /// The replies of clients that were blocked.
    fn woken(&mut self) -> Vec<String> {
        let text =
            |message: PushMessage| format!("{} {}", message.to, String::from_utf8_lossy(&message.bytes).trim_end());
        self.engine.take_messages().into_iter().map(|message| text(message).replace("\r\n", " ")).collect()
    }

    pub(super) fn effort(&self, line: &str) -> usize {
        let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
        self.engine.effort(&CALLER, Command::find(request.borrow().arg(0)).unwrap(), &request.borrow())
    }
}

#[test]
fn ids_rise_even_when_the_clock_does_not() {
    check(
        "xadd s * a 1 => $15 1000000000000-0
         xadd s * a 2 => $15 1000000000000-1
         pass -5
         xadd s * a 3 => $15 1000000000000-2
         xadd s 18446744073709551615-18446744073709551615 a 4 => $41 18446744073709551615-18446744073709551615
         xadd s * a 5 => -ERR The stream has exhausted the last possible ID, unable to add more items
         xtrim s maxlen 0 => :4
         type s => +stream",
    );
}

#[test]
fn an_entry_is_claimed_only_after_it_has_been_idle() {
    check(
        "xadd s 1 a b => $3 1-0
         xgroup create s g 0 => +OK
         xreadgroup group g ann streams s > => *1 *2 $1 s *1 *2 $3 1-0 *2 $1 a $1 b
         pass 999
         xclaim s g bob 1000 1 justid => *0
         pass 1
         xpending s g idle 1000 - + 9 => *1 *4 $3 1-0 $3 ann :1000 :1
         xautoclaim s g bob 1000 0 => *3 $3 0-0 *1 *2 $3 1-0 *2 $1 a $1 b *0
         xpending s g - + 9 => *1 *4 $3 1-0 $3 bob :0 :2",
    );
}

#[test]
fn a_new_entry_wakes_all_readers_and_one_consumer_of_each_group() {
    let mut table = Table::new(1 << 30);
    for line in ["xadd s 1 a old", "xgroup create s g $", "xgroup create s h $"] {
        table.say(1, line);
    }
    let reads = ["xread", "xread", "xreadgroup group g ann", "xreadgroup group g bob", "xreadgroup group h ann"];
    for (client, read) in (2..).zip(reads) {
        let id = if read == "xread" { "$" } else { ">" };
        assert_eq!(table.say(client, &format!("{read} block 0 streams s {id}")), "waits");
    }
    table.say(1, "xadd s 2 a b");
    assert_eq!(table.woken(), [2, 3, 4, 6].map(|client| format!("{client} *1 *2 $1 s *1 *2 $3 2-0 *2 $1 a $1 b")));
    assert_eq!(table.engine.waiting_clients(), 1);
}

#[test]
fn a_consumer_is_told_when_its_group_is_gone_and_a_plain_reader_keeps_waiting() {
    let causes = ["del s", "flushall", "swapdb 0 1", "rename s t", "xgroup destroy s g", "pexpire s 1", "set s text"];
    for cause in causes {
        let mut table = Table::new(1 << 30);
        table.say(1, "xgroup create s g $ mkstream");
        table.say(2, "xread block 0 streams s $");
        table.say(3, "xreadgroup group g ann block 0 streams s >");
        assert!(table.woken().is_empty());
        table.say(1, cause);
        table.pass(1);
        table.engine.sweep();
        let woken = table.woken();
        let want = if cause == "set s text" { "3 -WRONGTYPE" } else { "3 -NOGROUP" };
        assert!(woken.len() == 1 && woken[0].starts_with(want), "{cause}: {woken:?}");
    }
}

#[test]
fn a_blocked_consumer_claims_an_entry_when_it_has_been_idle() {
    let mut table = Table::new(1 << 30);
    for line in ["xadd s 1 a b", "xgroup create s g 0", "xreadgroup group g ann streams s >"] {
        table.say(1, line);
    }
    assert_eq!(table.say(2, "xreadgroup group g bob block 0 claim 500 streams s >"), "waits");
    for want in [&[][..], &["2 *1 *2 $1 s *1 *4 $3 1-0 *2 $1 a $1 b :600 :1"]] {
        table.pass(300);
        table.engine.sweep();
        assert_eq!(table.woken(), want);
    }
}

#[test]
fn polling_an_idle_durable_stream_writes_nothing() {
    let mut table = Table::new(1 << 30);
    table.say(1, "xgroup create kept:s g $ mkstream");
    table.say(1, "xgroup createconsumer kept:s g ann");
    table.engine.clear_records();
    table.pass(10);
    assert_eq!(table.say(1, "xreadgroup group g ann streams kept:s >"), "*-1");
    assert!(table.engine.records().is_empty());
}

#[test]
fn a_full_cache_refuses_entries_and_deliveries_in_bulk_and_workers_can_drain_it() {
    let mut table = Table::new(1 << 20);
    table.say(1, "xgroup create s g 0 mkstream");
    let added = (1..).take_while(|id| !table.say(1, &format!("xadd s {id} job {id:020}")).starts_with("-OOM")).count();
    assert_eq!((table.say(1, "xlen s"), table.engine.counts().evicted), (format!(":{added}"), 0));
    assert!(table.say(1, "xreadgroup group g ann streams s >").starts_with("-OOM"));
    for id in 1..=1_000 {
        assert!(table.say(1, "xreadgroup group g ann count 1 streams s >").contains(&format!(" {id}-0 ")));
        assert_eq!(table.say(1, &format!("xackdel s g ids 1 {id}")), "*1 :1");
    }
    assert!(table.say(1, "xadd s * job new").starts_with('$'));
}

#[test]
fn copies_of_an_entry_for_many_readers_stay_within_the_memory() {
    let mut table = Table::sharing(SharedMemory::new(MemoryBudget::new(24 << 20), 8 << 20, true));
    for client in 2..42 {
        assert_eq!(table.say(client, "xread block 0 streams s $"), "waits");
    }
    table.say(1, &format!("xadd s 1 a {}", "x".repeat(1 << 20)));
    let woken = table.woken();
    let refused = woken.iter().filter(|reply| reply.contains("-OOM")).count();
    assert!(woken.len() == 40 && (30..39).contains(&refused), "{refused}");
}

#[test]
fn only_commands_that_go_through_a_long_stream_count_as_long() {
    let mut table = Table::new(1 << 30);
    for id in 1..=50_000 {
        drop(table.say(1, &format!("xadd s {id} a b")));
    }
    table.say(1, "xgroup create s g 0");
    let short = "xadd s maxlen ~ 100 * a b,xrange s - + count 10,xrange s 7 9,xrevrange s + 49990,xread streams s 49990,\
        xreadgroup group g a count 9 streams s >,xlen s,xinfo stream s,xdel s 7";
    let long = "xrange s - +,xread streams s 0,xreadgroup group g a streams s >,xtrim s maxlen 0 acked,dump s,copy s t,\
        xinfo stream s full count 0";
    for line in short.split(',') {
        assert!(table.effort(line) < LONG_EFFORT, "{line}");
    }
    for line in long.split(',') {
        assert!(table.effort(line) > LONG_EFFORT, "{line}");
    }
}

/// A stream `s` with 20,000 entries, all of them pending in the group `g`.
fn with_many_pending() -> Table {
    let mut table = Table::new(1 << 30);
    for id in 1..=20_000 {
        drop(table.say(1, &format!("xadd s {id} a b")));
    }
    table.say(1, "xgroup create s g 0");
    table.say(1, "xreadgroup group g ann streams s >");
    table
}

#[test]
fn trimming_past_pending_entries_counts_as_long_however_it_is_written() {
    let table = with_many_pending();
    let padded = format!("xadd s {}maxlen 0 acked * a b", "nomkstream ".repeat(12));
    for line in ["xadd s maxlen 20000 acked * a b", "xadd s minid 30000 delref * maxlen 99999", &padded] {
        assert!(table.effort(line) > LONG_EFFORT, "{line}");
    }
    for line in ["xadd s maxlen 30000 acked * a b", "xadd s * maxlen 0 acked 1"] {
        assert!(table.effort(line) < LONG_EFFORT, "{line}");
    }
}

#[test]
fn a_claim_that_passes_many_deleted_entries_counts_as_long_also_while_it_blocks() {
    let mut table = with_many_pending();
    table.say(1, "xtrim s maxlen 0");
    let read = "xreadgroup group g bob count 1 block 0 claim 500 streams s >";
    assert_eq!(table.say(2, read), "waits");
    for is_long in [false, true] {
        let [reads, adds] = [read, "xadd s * a b"].map(|line| table.effort(line) > LONG_EFFORT);
        assert_eq!([reads, adds, table.engine.has_much_to_claim()], [is_long; 3]);
        table.pass(500);
    }
}

#[test]
fn a_command_that_hands_a_long_stream_to_a_blocked_reader_counts_as_long() {
    let mut table = Table::new(1 << 30);
    for id in 1..=20_000 {
        drop(table.say(1, &format!("xadd s {id} a b")));
    }
    table.say(1, "xgroup create s g $");
    let lines = ["xgroup setid s g 0", "rename s t"];
    assert_eq!(lines.map(|line| table.effort(line) > LONG_EFFORT), [false; 2]);
    table.say(2, "xreadgroup group g ann block 0 streams s >");
    table.say(3, "xread block 0 streams t 0");
    assert_eq!(lines.map(|line| table.effort(line) > LONG_EFFORT), [true; 2]);
}

#[test]
fn one_large_entry_among_small_ones_counts_as_large() {
    let mut table = Table::new(1 << 30);
    table.say(1, &format!("xadd s 1 a {}", "x".repeat(1 << 20)));
    for id in 2..=5_000 {
        drop(table.say(1, &format!("xadd s {id} a b")));
    }
    table.say(1, "xgroup create s g 0");
    assert!(table.effort(&format!("xclaim s g ann 0 {}force", "1 ".repeat(100))) > LONG_EFFORT);
    // A script keeps a copy of what it trims.
    for id in 1..=10 {
        drop(table.say(1, &format!("xadd t {id} a {}", "x".repeat(1 << 20))));
    }
    table.engine.begin();
    let lines = ["xtrim s maxlen 4900", "xtrim t maxlen 0"];
    assert_eq!(lines.map(|line| table.effort(line) > LONG_EFFORT), [false, true]);
}

#[test]
fn a_read_that_repeats_what_it_has_just_delivered_stays_within_the_memory() {
    let mut table = Table::sharing(SharedMemory::new(MemoryBudget::new(24 << 20), 8 << 20, true));
    table.say(1, &format!("xadd s 1 a {}", "x".repeat(1 << 20)));
    table.say(1, "xgroup create s g 0");
    let read = format!("xreadgroup group g ann streams s {}>{}", "s ".repeat(50), " 0".repeat(50));
    assert!(table.effort(&read) > LONG_EFFORT);
    assert!(table.say(1, &read).starts_with("-OOM"));
    assert_eq!(table.say(1, "xpending s g - + 1"), "*0");
}

#[test]
fn long_names_of_groups_and_consumers_are_refused() {
    let mut table = Table::new(1 << 30);
    let name = "n".repeat(crate::limits::STREAM_NAME_BYTES_MAX + 1);
    table.say(1, "xgroup create s g 0 mkstream");
    let lines = "xgroup create s ? 0,xgroup createconsumer s g ?,xreadgroup group g ? streams s >,xclaim s g ? 0 1,\
        xautoclaim s g ? 0 0";
    for line in lines.split(',') {
        assert!(table.say(1, &line.replace('?', &name)).contains("at most 512 bytes"), "{line}");
        assert!(!table.say(1, &line.replace('?', &name[1..])).starts_with('-'), "{line}");
    }
}
