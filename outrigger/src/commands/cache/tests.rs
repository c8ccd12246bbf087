use super::*;

#[test]
fn the_state_of_a_cache_is_read_at_a_glance() {
    let stats = json!({
        "keys": 12, "bytes": 3_500_000, "limit_bytes": 1 << 30, "clients": 2, "commands": 90, "refused": 1,
        "hits": 75, "misses": 25, "expired": 3, "evicted": 0,
        "namespaces": [{ "name": "user", "bytes": 2_048, "hits": 0, "misses": 0 }],
    });
    let want = "keys      12\nmemory    3.3MiB of 1GiB\nclients   2\ncommands  90 (1 refused)\n\
                reads     100 (75% hits)\nexpired   3\nevicted   0\nuser      2KiB, reads: none yet\n";
    assert_eq!(stats_text(&decode(stats).unwrap()), want);
}

#[test]
fn a_key_cannot_write_to_the_terminal_what_it_likes() {
    let key =
        json!({ "key": "a\u{1b}[2J", "database": 0, "type": "string", "frequency": 7, "requests_per_second": 0.2 });
    let response = json!({ "keys": [key] });
    assert!(!hot_text(&decode(response).unwrap()).contains('\u{1b}'));
}

#[test]
fn a_completed_command_is_one_line() {
    let seen = json!({
        "time": "2026-12-22T20:31:05.123456789Z", "service": "shop", "command": "get", "key": "user:7", "outcome": "hit",
        "took_us": 250, "left_out": 12,
    });
    let want = "... 12 more\n20:31:05.123  shop          GET       hit            0.250ms  user:7\n";
    assert_eq!(tail_text(&decode(seen).unwrap()), want);
    assert!(!tail_text(&TailLine { key: "a\u{1b}[2J".to_owned(), ..TailLine::default() }).contains('\u{1b}'));
}
