#![allow(clippy::unwrap_used)]

use super::Endpoints;

#[test]
fn a_url_may_name_several_nodes_that_share_user_and_virtual_host() {
    let endpoints = Endpoints::parse("amqps://shop:p%40ss@one,two:5700,[::1]:5701/orders?heartbeat=3", None).unwrap();
    let ports: Vec<u16> = endpoints.addresses().into_iter().map(|(_, port)| port).collect();
    assert_eq!(ports, [5671, 5700, 5701]);
    for node in &endpoints.nodes {
        let seen = (node.authority.userinfo.password.as_str(), node.vhost.as_str(), node.query.heartbeat);
        assert_eq!(seen, ("p@ss", "orders", Some(3)));
    }
}

#[test]
fn a_url_without_a_virtual_host_means_the_default_one() {
    for url in ["amqp://broker", "amqp://broker/", "amqp://broker/%2f", "amqp://broker/?heartbeat=5"] {
        assert_eq!(Endpoints::parse(url, None).unwrap().nodes[0].vhost, "/", "{url}");
    }
}

#[test]
fn an_invalid_url_is_refused_without_showing_its_password() {
    for url in
        ["broker:5672", "amqp://u:hunter2@", "amqp://u:hunter2@a,,b", "amqp://u:hunter2/x@a", "amqp://u:hunter2@a:x"]
    {
        let error = Endpoints::parse(url, None).unwrap_err().to_string();
        assert!(!error.contains("hunter2"), "{url}: {error}");
    }
}
