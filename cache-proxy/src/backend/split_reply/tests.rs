use super::*;

/// Replies arrive from the last to the first; an empty one never does.
#[track_caller]
fn check(command: Command, replies: &[&str], wanted: &str) {
    let keys: Vec<String> = (0..replies.len()).map(|index| format!("k{index}\r\n")).collect();
    let mut split = Split::default();
    split.add(command, keys.iter().map(String::as_bytes));
    for (part, reply) in replies.iter().enumerate().rev().filter(|(_, reply)| !reply.is_empty()) {
        assert_eq!(split.put(part, reply.as_bytes()), part == 0 && !replies.contains(&""));
    }
    assert_eq!(String::from_utf8(split.joined(b"-UNAVAILABLE late\r\n")).unwrap(), wanted);
}

#[test]
fn replies_are_joined_in_the_order_of_the_keys() {
    check(Command::Mget, &["*1\r\n$1\r\na\r\n", "*1\r\n_\r\n"], "*2\r\n$1\r\na\r\n_\r\n");
    check(Command::Del, &[":1\r\n", ":0\r\n", ":1\r\n"], ":2\r\n");
    check(Command::Mset, &["+OK\r\n", "+OK\r\n"], "+OK\r\n");
}

#[test]
fn an_error_names_the_keys_that_were_not_written() {
    check(
        Command::Mset,
        &["-OOM full\r\n", "+OK\r\n", "", "-OOM full\r\n"],
        "-OOM MSET failed for 3 of its 4 keys, and was executed for the others; keys \"k0\\r\\n\" \"k3\\r\\n\": OOM full; \
         keys \"k2\\r\\n\": UNAVAILABLE late\r\n",
    );
    check(Command::Mset, &["-OOM full\r\n", "-OOM full\r\n"], "-OOM full\r\n");
    check(Command::Mget, &["*1\r\n_\r\n", ""], "-UNAVAILABLE late\r\n");
}

#[test]
fn an_error_for_many_keys_is_bounded_and_counts_the_rest() {
    let keys: Vec<String> = (0..50_000).map(|index| format!("key:{index}")).collect();
    let mut split = Split::default();
    split.add(Command::Del, keys.iter().map(String::as_bytes));
    split.put(0, b":1\r\n");
    let error = String::from_utf8(split.joined(b"-UNAVAILABLE late\r\n")).unwrap();
    let named = error.matches("\"key:").count();
    assert!(
        error.len() < SPLIT_NAMED_BYTES_MAX + 200 && error.ends_with(&format!("; and {} more\r\n", 49_999 - named))
    );
}
