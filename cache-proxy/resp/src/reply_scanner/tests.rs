use super::*;

/// Where replies end, whatever pieces they come in.
#[track_caller]
fn check(input: &[u8], want: &[(usize, char)]) {
    for step in 1..=input.len() {
        let mut scanner = ReplyScanner::default();
        let mut found = Vec::new();
        let mut begin = 0;
        for end in (0..input.len()).step_by(step).map(|at| (at + step).min(input.len())) {
            while begin < end {
                let scanned = scanner.scan(&input[begin..end]).unwrap();
                begin += scanned.length;
                if scanned.is_complete {
                    found.push((begin, char::from(scanned.mark)));
                }
            }
        }
        assert_eq!(found, want, "in pieces of {step}");
    }
}

#[test]
fn replies_end_where_their_last_value_does() {
    check(b"+OK\r\n:1\r\n$3\r\na\r\n\r\n$-1\r\n", &[(5, '+'), (9, ':'), (18, '$'), (23, '$')]);
    check(b"*2\r\n*1\r\n:1\r\n$0\r\n\r\n*0\r\n", &[(18, '*'), (22, '*')]);
    check(b"%1\r\n+a\r\n~1\r\n,1.5\r\n_\r\n", &[(18, '%'), (21, '_')]);
    check(b">2\r\n+a\r\n+b\r\n-ERR x\r\n", &[(12, '>'), (20, '-')]);
    check(b"|1\r\n+a\r\n+b\r\n:7\r\n=5\r\ntxt:a\r\n", &[(16, '|'), (27, '=')]);
}

#[test]
fn what_is_no_reply_is_refused() {
    for input in [b"HTTP/1.1".as_slice(), b"$x\r\n", b"$99999999999999\r\n"] {
        assert_eq!(ReplyScanner::default().scan(input), Err(NoReply));
    }
}
