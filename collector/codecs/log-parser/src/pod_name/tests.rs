use super::*;

#[test]
fn a_pod_is_named_after_its_workload() {
    for pod in ["my-cart-7d9c5b6f4-x2k8p", "my-cart-0a1b2c3d4e-x2k8p", "my-cart-x2k8p", "my-cart-12", "my-cart"] {
        assert_eq!(workload_of_pod(pod), "my-cart", "{pod}");
    }
    assert_eq!(workload("cart-5f6d7-x2k8p", Some("5f6d7")), Some(("k8s.deployment.name", "cart")));
}

#[test]
fn a_suffix_that_no_controller_writes_is_part_of_the_name() {
    for pod in ["etcd-ip-10-0-1-23", "nginx-https", "db-pgsql", "report-2026", "worker-01"] {
        assert_eq!(workload(pod, None), None, "{pod}");
    }
    assert_eq!(workload("shop-nfs4srv-x2k8p", None), Some(("k8s.daemonset.name", "shop-nfs4srv")));
    assert_eq!(workload("backup-29973600-x2k8p", None), Some(("k8s.cronjob.name", "backup")));
}
