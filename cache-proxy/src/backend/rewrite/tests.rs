use super::*;

fn joined(how: Join, replies: &[&str]) -> String {
    let mut after = Rewrite::join(replies.len(), how);
    let (last, others) = replies.split_last().unwrap();
    assert!(others.iter().all(|reply| after.take(reply.as_bytes()).is_none()), "all are waited for");
    String::from_utf8(after.take(last.as_bytes()).unwrap()).unwrap()
}

#[test]
fn replies_of_all_servers_become_one() {
    assert_eq!(joined(Join::Sum, &[":2\r\n", ":3\r\n"]), ":5\r\n");
    assert_eq!(joined(Join::Any, &["+OK\r\n", "+OK\r\n"]), "+OK\r\n");
    assert_eq!(
        joined(Join::List, &["*1\r\n$1\r\na\r\n", "*0\r\n", "*1\r\n$1\r\nb\r\n"]),
        "*2\r\n$1\r\na\r\n$1\r\nb\r\n"
    );
    assert_eq!(joined(Join::Sum, &["-ERR no\r\n", ":3\r\n"]), "-ERR no\r\n", "half a sum is none");
}

#[test]
fn a_scan_goes_from_server_to_server() {
    let next = |cursor: &str, position| {
        let reply = format!("*2\r\n${}\r\n{cursor}\r\n*1\r\n$1\r\na\r\n", cursor.len());
        let told = Rewrite::Scan { position, servers: 2 }.take(reply.as_bytes()).unwrap();
        let (cursor, keys): (String, Vec<String>) =
            redis::from_redis_value(redis::parse_redis_value(&told).unwrap()).unwrap();
        assert_eq!(keys, ["a"]);
        parse_cursor(cursor.as_bytes()).unwrap()
    };
    assert_eq!(next("77", 0), (0, 77));
    assert_eq!(next("0", 0), (1, 0), "the next server begins");
    assert_eq!(next("5", 1), (1, 5));
    assert_eq!(next("0", 1), (0, 0), "the end");
}

#[test]
fn a_cluster_says_that_it_is_one_server() {
    let told = |reply: &str| String::from_utf8(Rewrite::Alone.take(reply.as_bytes()).unwrap()).unwrap();
    assert_eq!(told("%1\r\n$4\r\nmode\r\n$7\r\ncluster\r\n"), "%1\r\n$4\r\nmode\r\n$10\r\nstandalone\r\n");
    assert_eq!(told("$18\r\nredis_mode:cluster\r\n"), "$21\r\nredis_mode:standalone\r\n");
    assert_eq!(told("-ERR no\r\n"), "-ERR no\r\n");
}
