use super::*;

fn facts(attributes: &[(&str, &str)]) -> ProxyFacts {
    ProxyFacts::from_values(
        &PROXY_KEYS.map(|key| attributes.iter().find(|(name, _)| *name == key).map_or("", |found| found.1)),
    )
}

#[test]
fn a_refusal_is_read_once_for_a_request() {
    assert_eq!(facts(&[("response_flags", "URX,UO")]).refusal, Some(ProxyRefusal::CircuitBreaker));
    assert_eq!(facts(&[("response_flags", "UO"), ("error.reason", "overflow")]).refusal, None);
    assert_eq!(facts(&[("response_flags", "UF,URX")]).refusal, None);
    for refusal in ProxyRefusal::ALL {
        assert_eq!(facts(&[("response_flags", "-"), (PROXY_REFUSAL_KEY, refusal.name())]).refusal, Some(refusal));
    }
}

#[test]
fn the_upstream_is_the_host_behind_the_cluster() {
    for (cluster, want) in [
        ("outbound|80|v2|stock.shop.svc.cluster.local;", Some("stock.shop.svc.cluster.local")),
        ("httproute/shop/stock/rule/0", Some("stock.shop")),
        ("stock", Some("stock")),
        ("inbound|8080||", None),
        ("PassthroughCluster", None),
        ("-", None),
    ] {
        assert_eq!(facts(&[("upstream_cluster", cluster)]).upstream.as_deref(), want, "{cluster}");
    }
    assert_eq!(facts(&[("http.authority", "stock:80")]).upstream.as_deref(), Some("stock:80"));
}

#[test]
fn only_later_attempts_are_retries() {
    assert_eq!(["", "0", "1"].map(|count| facts(&[("retry.count", count)]).is_retry), [false, false, true]);
}
