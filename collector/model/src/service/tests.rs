use super::*;
use crate::Stream;

#[track_caller]
fn check_name(resource: &[(&str, &str)], want: Option<&str>) {
    let resource = resource.iter().map(|(key, value)| ((*key).into(), Value::Str((*value).into()))).collect();
    assert_eq!(Stream { resource, ..Stream::default() }.service(), want);
}

/// From `name/service.namespace/k8s.namespace.name`.
fn id(text: &str) -> ServiceId {
    let mut pieces = text.split('/');
    let mut next = || pieces.next().unwrap_or_default().into();
    ServiceId { name: next(), namespace: next(), k8s_namespace: next() }
}

/// Also checks that a label with a namespace finds only the senders that have this label.
#[track_caller]
fn check_labels(senders: &[&str], want: &[&str]) {
    let ids: Vec<ServiceId> = senders.iter().map(|text| id(text)).collect();
    let names: ServiceNames = ids.iter().collect();
    let labels: Vec<Box<str>> = ids.iter().map(|id| names.label(id)).collect();
    assert_eq!(labels.iter().map(|label| &**label).collect::<Vec<_>>(), want);
    for label in labels.iter().filter(|label| label.contains('.')) {
        for (id, own_label) in ids.iter().zip(&labels) {
            assert_eq!(id.has_qualified_name(label), own_label == label, "{label} and {id:?}");
        }
    }
}

#[test]
fn a_missing_name_comes_from_the_first_attribute_of_kubernetes() {
    let order = [
        ("service.name", "sdk"),
        ("k8s.pod.annotation.resource.opentelemetry.io/service.name", "annotation"),
        ("k8s.pod.label.service.istio.io/canonical-name", "canonical"),
        ("k8s.pod.labels.app.kubernetes.io/instance", "instance"),
        ("k8s.pod.label.app.kubernetes.io/name", "label"),
        ("k8s.pod.label.app", "app"),
        ("k8s.deployment.name", "deployment"),
        ("k8s.replicaset.name", "replicaset"),
        ("k8s.statefulset.name", "statefulset"),
        ("k8s.daemonset.name", "daemonset"),
        ("k8s.cronjob.name", "cronjob"),
        ("k8s.job.name", "job"),
        ("k8s.pod.name", "pod"),
        ("k8s.container.name", "container"),
    ];
    for first in 0..order.len() {
        let mut resource = order[first..].to_vec();
        check_name(&resource, Some(order[first].1));
        resource.reverse();
        check_name(&resource, Some(order[first].1));
    }
    check_name(&[("host.name", "node-1")], None);
}

#[test]
fn the_default_names_of_sdks_count_as_missing() {
    for sent in ["", "unknown_service", "unknown_service:java"] {
        check_name(&[("service.name", sent), ("k8s.deployment.name", "cart")], Some("cart"));
        check_name(&[("service.name", sent)], None);
    }
    check_name(&[("service.name", "unknown_services"), ("k8s.deployment.name", "cart")], Some("unknown_services"));
}

#[test]
fn a_namespace_is_shown_only_where_it_tells_services_apart() {
    check_labels(&["cart", "cart//shop", "cart/retail/shop", "mail//admin"], &["cart", "cart", "cart", "mail"]);
    check_labels(&["cart//shop", "cart//admin"], &["cart.shop", "cart.admin"]);
    check_labels(&["cart/shop", "cart/admin", "cart//shop"], &["cart.shop", "cart.admin", "cart.shop"]);
}

#[test]
fn an_sdk_and_its_sidecar_have_one_label() {
    check_labels(&["cart/retail/shop", "cart//shop", "cart/office/admin"], &["cart.shop", "cart.shop", "cart.admin"]);
    check_labels(
        &["cart/shop", "cart//shop", "cart/admin", "cart//admin"],
        &["cart.shop", "cart.shop", "cart.admin", "cart.admin"],
    );
}

#[test]
fn a_label_is_longer_where_the_short_one_would_find_another_service() {
    check_labels(&["cart/shop/shop", "cart//shop", "cart/shop/test"], &["cart.shop.svc", "cart.shop.svc", "cart.test"]);
    check_labels(&["cart/shop/shop", "cart/admin/shop"], &["cart.shop.shop", "cart.admin"]);
    check_labels(&["cart/a/one", "cart/b/one", "cart/a/two"], &["cart.a.one", "cart.b.one", "cart.two"]);
}

#[test]
fn an_address_leads_to_a_known_service() {
    let ids = ["cart//shop", "cart//admin", "stock//shop", "Payment", "web.v2"].map(id);
    let names: ServiceNames = ids.iter().collect();
    for (address, want) in [
        ("stock:8080", Some("stock")),
        ("stock.shop.svc.cluster.local.:80", Some("stock")),
        ("stock-0.stock.shop.svc", Some("stock")),
        ("stock.test.svc", None),
        ("cart", Some("cart.admin")),
        ("cart.shop", Some("cart.shop")),
        ("payment.shop", Some("Payment")),
        ("payment.service.consul", Some("Payment")),
        ("payment.example.com", None),
        ("payment.com", None),
        ("web.v2:80", Some("web.v2")),
        ("10.0.0.7:80", None),
        ("", None),
    ] {
        assert_eq!(names.at_address(address, &id("mail//admin")).as_deref(), want, "{address}");
    }
    assert_eq!(names.at_address("cart", &id("mail")), None, "either one may be meant");
}
