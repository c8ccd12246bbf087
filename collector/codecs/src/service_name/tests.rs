use super::*;

#[test]
fn the_rotated_files_of_a_service_have_its_name() {
    for file in [
        "shop.log",
        "shop",
        "shop.log.1",
        "shop.1.log",
        "shop.log.12.gz",
        "shop.log-20261229.gz",
        "shop.log.2026-12-29",
        "shop.log.2026-12-29.0.gz",
        "shop-2026-12-29.log.gz",
        "shop-2026-12-29-3.log",
        "shop.2026-12-29.0.log",
        "shop-2026-12-29_100000.log",
        "shop_2026122910.txt",
        "shop-12-31-2026-1.log",
        "shop.31-12-2026.log",
        "shop-26-12-31.log",
        "shop.26.12.31.0.log.gz",
        "shop_31-12-26.log",
        "shop.CSV",
        "shop/access.log-1798700000",
        "shop/access.log.1-2026123110.backup",
        "shop.log.Thu",
        "shop.log.2026-12-31T10:00:00",
        "shop.log.INFO.20261231-100000.1234",
        "shop.error.log",
        "shop/error.log.1",
        "shop/logs/app-20261229.json",
        "shop/2026-12-29.log",
    ] {
        assert_eq!(from_path(&format!("/var/log/{file}")), "shop", "{file}");
    }
}

#[test]
fn what_may_tell_two_files_apart_stays() {
    for name in [
        "com.acme.orders",
        "worker-10001234",
        "shop-1",
        "app2",
        "s3",
        "10.0.0.7",
        "10.26.12.31",
        "node-10-26-12-31",
        "node-26-12-31-40",
        "worker-261015",
        "node-20481399",
        "api.v2",
        "acme.log.reader",
    ] {
        for suffix in [".log", ".log.1", "-2026-12-29.log", ".log-20261229.gz"] {
            assert_eq!(from_path(&format!("/var/log/{name}{suffix}")), name, "{suffix}");
        }
    }
}

#[test]
fn an_index_loses_only_its_date_or_its_generation() {
    for name in ["shop", "shop-1", "tenant-12345", "tenant-678901", "shop2", "app-2048", "api-1.2.3"] {
        for suffix in ["", "-2026.12.29", "-2026.12", "_20261229", "-000017", "-2026.12.29-000001"] {
            assert_eq!(from_index(&format!("{name}{suffix}")), name, "{suffix}");
        }
    }
    assert_eq!(from_index("filebeat-9.1.0-2026.12.29"), "filebeat");
    assert_eq!(from_index("2026.12.29"), "2026.12.29");
}
