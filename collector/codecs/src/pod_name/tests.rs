use super::*;

#[test]
fn a_pod_is_named_after_its_workload() {
    for pod in ["my-cart-7d9c5b6f4-x2k8p", "my-cart-0a1b2c3d4e-x2k8p", "my-cart-x2k8p", "my-cart-12", "my-cart"] {
        assert_eq!(workload_of_pod(pod), "my-cart", "{pod}");
    }
    assert_eq!(workload("cart-5f6d7-x2k8p", Some("5f6d7")), Some(("k8s.deployment.name", "cart")));
}
