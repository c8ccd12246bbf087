use super::*;

/// Feeds bytes as a socket would. Returns `false` if the budget refuses.
fn feed(reader: &mut RequestReader, mut bytes: &[u8], budget: &MemoryBudget) -> bool {
    while !bytes.is_empty() {
        let at_least = match reader.peek(Trust::Known) {
            PeekOutcome::Incomplete { at_least } => at_least,
            PeekOutcome::Request(_) | PeekOutcome::Invalid(_) => 0,
        };
        if !reader.free_capacity(at_least, budget) {
            return false;
        }
        let buffer = reader.buffer();
        let (piece, rest) = bytes.split_at(bytes.len().min(buffer.capacity() - buffer.len()));
        buffer.extend_from_slice(piece);
        bytes = rest;
    }
    true
}

fn first(reader: &mut RequestReader) -> Option<(Option<Command>, usize)> {
    match reader.peek(Trust::Known) {
        PeekOutcome::Request(incoming) => Some((incoming.command, incoming.request.arg(1).len())),
        PeekOutcome::Incomplete { .. } | PeekOutcome::Invalid(_) => None,
    }
}

#[test]
fn a_request_stays_at_the_front_until_it_is_passed_and_then_frees_its_memory() {
    let mut reader = RequestReader::default();
    let budget = MemoryBudget::new(1 << 20);
    let long = format!("*2\r\n$4\r\necho\r\n$300000\r\n{}\r\nget ab\r\n*2\r\n$3\r\ndel", "x".repeat(300_000));
    assert!(feed(&mut reader, long.as_bytes(), &budget));
    for _ in 0..2 {
        assert_eq!(first(&mut reader), Some((Some(Command::Echo), 300_000)));
        reader.compact();
        assert!(budget.used_bytes() > 300_000);
    }
    reader.advance();
    reader.compact();
    assert_eq!(budget.used_bytes(), 0);
    assert_eq!(first(&mut reader), Some((Some(Command::Get), 2)));
    reader.advance();
    assert_eq!(first(&mut reader), None);
    reader.compact();
    assert!(feed(&mut reader, b"\r\n$1\r\na\r\n", &budget));
    assert_eq!(first(&mut reader), Some((Some(Command::Del), 1)));
}

#[test]
fn an_announced_length_reserves_nothing_and_real_bytes_stop_at_the_budget() {
    let mut reader = RequestReader::default();
    let budget = MemoryBudget::new(1 << 20);
    assert!(feed(&mut reader, b"*1\r\n$500000000\r\n", &budget) && feed(&mut reader, b"abc", &budget));
    assert_eq!(budget.used_bytes(), 0);
    assert!(!feed(&mut reader, &vec![b'x'; 2 << 20], &budget));
    assert!(reader.buffer().capacity() <= 1 << 20);
}
