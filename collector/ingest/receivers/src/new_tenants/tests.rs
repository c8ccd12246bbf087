use super::*;

#[test]
fn each_credential_gets_so_many_new_tenants_in_an_hour() {
    let gateway: Arc<str> = "gateway".into();
    let other: Arc<str> = "other".into();
    let mut assigned = AssignedIds::default();
    let start = Instant::now();
    let minutes = |count: u64| start + Duration::from_secs(60 * count);
    for number in 0..u64::from(NEW_TENANTS_PER_HOUR_MAX) {
        assert_eq!(assigned.check(&gateway, minutes(number % 50)), Ok(()));
        assigned.note(&gateway, minutes(number % 50));
    }
    assert_eq!(assigned.check(&gateway, minutes(50)), Err(Duration::from_secs(600)));
    assert_eq!(assigned.check(&other, minutes(50)), Ok(()), "nobody pays for another");
    assigned.note(&other, minutes(50));
    assert_eq!(assigned.check(&gateway, minutes(60)), Ok(()), "the hour began with the first");
    assigned.note(&gateway, minutes(61));
    assert_eq!(assigned.check(&gateway, minutes(62)), Ok(()));
    assigned.note(&other, minutes(200));
    assert_eq!(assigned.hours.len(), 1, "hours that are over are forgotten");
}
