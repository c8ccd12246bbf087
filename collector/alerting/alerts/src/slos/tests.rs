use super::*;
use crate::silences::tests::{DIR, disk};
use testkit::faulty_disk::FaultyDisk;

fn open(disk: &FaultyDisk) -> Slos {
    Slos::open(Arc::new(disk.clone()), Path::new(DIR))
}

fn saved(name: &str, objective: f64) -> SavedSlo {
    let indicator = Indicator {
        service: "결제".to_owned(),
        route: "POST /pay".to_owned(),
        environment: "production".to_owned(),
        latency: Some(Duration::from_micros(250_500)),
    };
    let slo = Slo::new(SloConfig { name: name.to_owned(), indicator, objective }).unwrap();
    SavedSlo { slo, by: "mina".to_owned(), saved_ms: 7 }
}

fn message(outcome: Result<(), ApiError>) -> String {
    outcome.unwrap_err().into_parts().1
}

#[test]
fn a_saved_slo_survives_a_restart_and_belongs_to_its_tenant() {
    let disk = disk();
    let shop: TenantName = "shop".parse().unwrap();
    let bank: TenantName = "bank".parse().unwrap();
    open(&disk).add(&shop, &saved("pay", 99.95), false).unwrap();
    let slos = open(&disk);
    assert_eq!(slos.for_tenant(&shop).saved.unwrap(), [saved("pay", 99.95)]);
    assert_eq!(slos.for_tenant(&bank).saved.unwrap(), []);
    assert!(message(slos.remove(&bank, "pay")).contains("there is no SLO"));

    assert!(message(slos.add(&shop, &saved("pay", 99.0), false)).contains("already exists"));
    slos.add(&shop, &saved("pay", 99.0), true).unwrap();
    assert_eq!(open(&disk).for_tenant(&shop).saved.unwrap(), [saved("pay", 99.0)]);
}

#[test]
fn a_changed_slo_may_take_a_name_that_is_free() {
    let slos = open(&disk());
    let tenant = TenantName::default_tenant();
    for name in ["pay", "cart"] {
        slos.add(&tenant, &saved(name, 99.0), false).unwrap();
    }
    assert!(message(slos.replace(&tenant, "pay", &saved("cart", 99.9))).contains("already exists"));
    assert!(message(slos.replace(&tenant, "gone", &saved("gone", 99.9))).contains("there is no SLO"));
    slos.replace(&tenant, "pay", &saved("pay-latency", 99.9)).unwrap();
    assert_eq!(slos.for_tenant(&tenant).saved.unwrap(), [saved("pay-latency", 99.9), saved("cart", 99.0)]);
}

#[test]
fn a_configured_slo_hides_a_saved_one_and_cannot_be_changed() {
    let slos = open(&disk());
    let tenant = TenantName::default_tenant();
    slos.add(&tenant, &saved("pay", 99.0), false).unwrap();
    slos.configure(&tenant, &[saved("pay", 99.9).slo]);
    assert_eq!(slos.for_tenant(&tenant).saved.unwrap(), []);
    assert!(message(slos.add(&tenant, &saved("pay", 99.0), true)).contains("collector.slos"));
    slos.remove(&tenant, "pay").unwrap();
    assert!(message(slos.remove(&tenant, "pay")).contains("collector.slos"));
    assert!(slos.for_tenant(&"bank".parse().unwrap()).configured.is_empty());
}

#[test]
fn a_tenant_has_a_limited_number_of_saved_slos() {
    let slos = open(&disk());
    let tenant = TenantName::default_tenant();
    for number in 0..SLOS_PER_TENANT_MAX {
        slos.add(&tenant, &saved(&number.to_string(), 99.0), false).unwrap();
    }
    assert!(message(slos.add(&tenant, &saved("more", 99.0), true)).contains("remove one first"));
    slos.add(&tenant, &saved("0", 99.9), true).unwrap();
}

#[test]
fn the_sample_of_the_first_format_opens() {
    let disk = disk();
    disk.put(&Path::new(DIR).join(SavedSlo::FILE), include_bytes!("../../../../../tests/formats/slos-1/slos"));
    let all = open(&disk).for_tenant(&TenantName::default_tenant()).saved.unwrap();
    assert_eq!(all.iter().map(|saved| saved.slo.objective()).collect::<Vec<_>>(), [98.0, 99.0, 99.9, 99.5, 99.99]);
    assert_eq!(all[1].slo.indicator().route, "POST /orders");
    assert_eq!(all[1].slo.indicator().latency, Some(Duration::from_millis(500)));
    assert_eq!(all[4].slo.indicator().environment, "production");
}
