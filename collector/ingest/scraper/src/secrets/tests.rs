use super::*;

#[track_caller]
fn check(address: &str, want: &str) {
    assert_eq!(hide_in_address(address, Hide::NamedLikeSecrets).replace(HIDDEN, "*"), want);
}

#[test]
fn a_label_loses_the_secrets_of_an_address_and_nothing_else() {
    check("redis://:p@ss@cache:6379/0", "redis://*@cache:6379/0");
    check("https://token@shop/a", "https://*@shop/a");
    check("postgres://anna:a/b@db/shop?sslmode=off&password=x", "postgres://*@db/shop?sslmode=off&password=*");
    check("anna:open@tcp(db:3306)/", "*@tcp(db:3306)/");
    check("shop/a?X-Amz-Signature=x&api_key=y&keyspace=z", "shop/a?X-Amz-Signature=*&api_key=*&keyspace=z");
    check("proxy:80/?url=https://anna:open@shop/", "proxy:80/?url=https://*@shop/");
    check("host=db user=anna password=p@ss port=5432", "host=db user=anna password=* port=5432");
    check("host=db password='a b' port=5432", "host=db password=* port=5432");
    check("sqlserver://db:1433;Password=a;user=anna", "sqlserver://db:1433;Password=*;user=anna");
    for plain in ["node:9100", "[::1]:9100", "https://[::1]/@a", "https://blog:443/@anna?page=2&all", ""] {
        check(plain, plain);
    }
}

#[test]
fn a_label_that_only_equals_a_parameter_stays() {
    let pairs = [("job", "orders"), ("team", "orders"), ("auth", "public_v2"), ("key", "k1"), ("copy", "t1")];
    let mut labels: Labels = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let params = [("key", "orders"), ("auth", "public_v2"), ("key", "k1"), ("api_key", "t1")];
    hide_in_labels(&mut labels, &[], &params.map(|(name, value)| (name.to_owned(), value.to_owned())));
    let shown = pairs.map(|(name, _)| labels[name].as_str());
    assert_eq!(shown, ["orders", "orders", "public_v2", HIDDEN, HIDDEN]);
}

#[test]
fn the_usual_paths_of_exporters_hold_no_secret() {
    for path in [
        "/metrics",
        "/actuator/prometheus",
        "/q/metrics",
        "/_status/vars",
        "/api/v1/nodes/web-7/proxy/metrics/cadvisor",
    ] {
        assert_eq!(unknown_segments(path), [""; 0], "{path}");
    }
    assert_eq!(unknown_segments("/metrics-hunter2/a1-b2-c3/metrics?x=y"), ["metrics-hunter2", "a1-b2-c3"]);
}
