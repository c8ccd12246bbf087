use super::*;

fn days(count: u64) -> Duration {
    Duration::from_secs(count * 86_400)
}

fn rules() -> RetentionRules {
    let rule = |keep| RetentionRule { keep: days(keep), ..RetentionRule::default() };
    let rules = [
        RetentionRule { levels: vec![Some(Level::Trace), Some(Level::Debug)], ..rule(3) },
        RetentionRule { tenants: vec!["lab".parse().unwrap()], ..rule(7) },
        RetentionRule { services: vec!["*-gate*way".into(), "shop.prod".into(), "*-prod".into()], ..rule(730) },
        RetentionRule {
            resource: vec![("k8s.container.name".into(), "istio-*".into())],
            levels: vec![None],
            ..rule(90)
        },
    ];
    let tenant_names = Arc::new(|tenant: TenantId| (tenant.0 == 16).then(|| "lab".parse().unwrap()));
    RetentionRules { rules: rules.into(), default: days(30), tenant_names }
}

#[track_caller]
fn check(tenant: u32, resource: &[(&str, &str)], severity: u8, want_days: u64) {
    let resource = resource.iter().map(|(key, text)| ((*key).into(), Value::Str((*text).into()))).collect();
    let stream = Stream { resource, ..Stream::default() };
    assert_eq!(
        rules().for_tenant(TenantId(tenant)).for_stream(&stream).for_severity(Severity(severity)),
        days(want_days)
    );
}

#[test]
fn the_first_rule_that_matches_counts() {
    let gateway = [("service.name", "API-Gateway")];
    check(0, &gateway, 9, 730);
    check(0, &gateway, 8, 3);
    check(0, &gateway, 1, 3);
    check(16, &gateway, 9, 7);
    check(16, &gateway, 5, 3);
    check(0, &[("service.name", "api-gateway-2")], 24, 30);
    check(0, &[("k8s.deployment.name", "shop"), ("k8s.namespace.name", "prod")], 0, 730);
    check(0, &[("service.name", "shop"), ("k8s.namespace.name", "eu-prod")], 0, 30);
    check(0, &[("k8s.container.name", "istio-proxy")], 0, 90);
    check(0, &[("k8s.container.name", "istio-proxy")], 9, 30);
}

#[test]
fn the_longest_retention_is_that_of_the_rules_that_can_apply() {
    assert_eq!([0, 16].map(|tenant| rules().for_tenant(TenantId(tenant)).longest()), [days(730), days(7)]);
}

#[test]
fn an_attribute_that_is_no_string_matches_by_its_text() {
    for (pattern, value, is_wanted) in [
        ("true", Value::Bool(true), true),
        ("true", Value::Bool(false), false),
        ("7", Value::Int(7), true),
        ("7", Value::Str("7".into()), true),
        ("7", Value::Int(70), false),
        ("1.*", Value::Double(1.5), true),
        ("*", Value::Empty, false),
    ] {
        let rule = RetentionRule { resource: vec![("key".into(), pattern.into())], ..RetentionRule::default() };
        let stream = Stream { resource: vec![("key".into(), value)], ..Stream::default() };
        assert_eq!(rule.matches_stream(&stream), is_wanted, "{pattern}: {stream:?}");
    }
}
