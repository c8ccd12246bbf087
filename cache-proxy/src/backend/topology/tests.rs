use super::*;

#[test]
fn a_cluster_says_who_has_which_slot() {
    let reply = b"*3\r\n*4\r\n:0\r\n:99\r\n*3\r\n$1\r\na\r\n:7000\r\n$1\r\nx\r\n*3\r\n$1\r\nr\r\n:1\r\n$1\r\nz\r\n\
                  *3\r\n:200\r\n:16383\r\n*3\r\n$0\r\n\r\n:7001\r\n$1\r\ny\r\n\
                  *3\r\n:100\r\n:100\r\n*3\r\n$1\r\na\r\n:7000\r\n$1\r\nx\r\n";
    let response = redis::parse_redis_value(reply).unwrap();
    let cluster = Cluster::read(&response, "10.0.0.1:6379", &[]).unwrap();
    let address = |slot| cluster.position(slot).and_then(|index| cluster.nodes()[index].address.clone());
    assert_eq!(address(0).as_deref(), Some("a:7000"));
    assert_eq!(address(100).as_deref(), Some("a:7000"));
    assert_eq!(address(101), None, "nobody has it");
    assert_eq!(address(16383).as_deref(), Some("10.0.0.1:7001"), "it does not know its own name");
    let again = Cluster::read(&response, "10.0.0.1:6379", cluster.nodes()).unwrap();
    assert!(Arc::ptr_eq(&again.nodes()[1], &cluster.nodes()[1]), "what is known of a server is kept");
    assert!(again.is_like(&cluster));
    assert!(Cluster::read(&Value::Array(Vec::new()), "a:1", &[]).is_none());
}
