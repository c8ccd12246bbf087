use super::*;

#[test]
fn a_tenant_has_its_share_and_leaves_places_to_others() {
    let slots = Arc::new(Slots::new(3, 2));
    let [greedy, other, third]: [TenantName; 3] = ["greedy", "other", "third"].map(|name| name.parse().unwrap());
    let held = [slots.take(&greedy).unwrap(), slots.take(&greedy).unwrap()];
    assert!(slots.take(&greedy).is_none());
    let _other = slots.take(&other).unwrap();
    assert!(slots.take(&third).is_none(), "all are taken");
    drop(held);
    assert!(slots.take(&third).is_some());
    assert!(slots.take(&greedy).is_some());
}
