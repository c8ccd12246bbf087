use super::*;

fn reply_address(reply: &[u8]) -> Option<String> {
    address_in(redis::parse_redis_value(reply).unwrap())
}

#[test]
fn an_address_is_read_and_nothing_else() {
    assert_eq!(reply_address(b"*2\r\n$9\r\n127.0.0.1\r\n$4\r\n6379\r\n").as_deref(), Some("127.0.0.1:6379"));
    assert_eq!(reply_address(b"*2\r\n$3\r\n::1\r\n$4\r\n6379\r\n").as_deref(), Some("[::1]:6379"));
    assert_eq!(reply_address(b"*-1\r\n"), None);
    assert_eq!(reply_address(b"-ERR unknown command\r\n"), None);
}
