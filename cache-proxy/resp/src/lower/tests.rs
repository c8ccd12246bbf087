use super::*;

#[test]
fn a_reply_of_resp3_is_lowered_as_redis_does_it() {
    let reply = b"%2\r\n$1\r\na\r\n_\r\n$1\r\nb\r\n~2\r\n#t\r\n,0.5\r\n";
    assert_eq!(lowered(reply), b"*4\r\n$1\r\na\r\n$-1\r\n$1\r\nb\r\n*2\r\n:1\r\n$3\r\n0.5\r\n");
    assert_eq!(lowered(b"=6\r\ntxt:hi\r\n"), b"$2\r\nhi\r\n");
    assert_eq!(lowered(b"-WRONGTYPE no\r\n"), b"-WRONGTYPE no\r\n");
}
