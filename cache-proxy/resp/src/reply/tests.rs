use super::*;

#[track_caller]
fn check(write: impl Fn(&mut Reply<'_>), two: &str, three: &str) {
    for (protocol, want) in [(Protocol::Two, two), (Protocol::Three, three)] {
        let mut out = Vec::new();
        write(&mut Reply::new(&mut out, protocol));
        assert_eq!(out.escape_ascii().to_string(), want.replace('\n', "\\r\\n"), "{protocol:?}");
    }
}

#[test]
fn what_only_resp3_knows_is_lowered_for_older_clients() {
    check(|reply| reply.null(), "$-1\n", "_\n");
    check(|reply| reply.null_array(), "*-1\n", "_\n");
    check(|reply| reply.map(2), "*4\n", "%2\n");
    check(|reply| reply.set(2), "*2\n", "~2\n");
    check(|reply| reply.push(3), "*3\n", ">3\n");
    check(|reply| reply.double(1.5), "$3\n1.5\n", ",1.5\n");
    check(|reply| reply.verbatim("a"), "$1\na\n", "=5\ntxt:a\n");
}

#[test]
fn numbers_are_written_whole() {
    for number in [0, 9, 10, -1, 1234567890, i64::MAX, i64::MIN] {
        let want = format!(":{number}\n");
        check(|reply| reply.integer(number), &want, &want);
    }
}

#[test]
fn an_error_is_one_line_whatever_it_repeats() {
    check(|reply| reply.error("ERR a\r\nb"), "-ERR a  b\n", "-ERR a  b\n");
}

#[test]
fn memory_is_reserved_before_a_long_reply_is_written() {
    let budget = basics::MemoryBudget::new(1 << 20);
    let mut memory = budget.try_reserve(0).unwrap();
    let mut out = Vec::new();
    let mut reply = Reply::charged(&mut out, Protocol::Two, &mut memory);
    reply.limit(1 << 30);
    reply.bulk(&[b'x'; 500_000]);
    assert_eq!(reply.cut(), None);
    reply.bulk(&[b'x'; 600_000]);
    assert_eq!(reply.cut(), Some(Cut::NoMemory));
    assert!(out.len() < 500_100 && out.capacity() < 1 << 20, "nothing was taken for what does not fit");
    assert!(memory.bytes() >= 500_000);
    // What a write has taken out of the cache is told all the same.
    let mut reply = Reply::charged(&mut out, Protocol::Two, &mut memory);
    reply.limit(usize::MAX);
    reply.bulk(&[b'x'; 600_000]);
    assert_eq!(reply.cut(), None);
    assert!(out.len() > 1_100_000);
}

#[test]
fn a_long_reply_moves_seldom_and_only_when_both_copies_are_reserved() {
    let budget = basics::MemoryBudget::new(14 << 20);
    let part = vec![b'x'; 100_000];
    let mut memory = budget.try_reserve(0).unwrap();
    let mut out = Vec::new();
    let mut long_moves = 0;
    loop {
        let length = out.len();
        let capacity = out.capacity();
        let mut reply = Reply::charged(&mut out, Protocol::Two, &mut memory);
        reply.limit(1 << 30);
        reply.bulk(&part);
        if reply.cut().is_some() {
            break;
        }
        assert!(memory.bytes() >= out.len() as u64);
        if out.capacity() != capacity && length >= LONG_BUFFER_BYTES {
            assert!(memory.bytes() >= 2 * length as u64, "at {length}");
            long_moves += 1;
        }
    }
    assert!(long_moves <= 2 && out.len() > 13 << 20, "{long_moves} moves, {} bytes", out.len());
}
