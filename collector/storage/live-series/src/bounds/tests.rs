use super::BoundsTable;
use crate::limits::BOUNDS_KEPT;

#[test]
fn a_sender_that_changes_its_bounds_does_not_fill_the_memory() {
    let mut table = BoundsTable::default();
    let in_use = table.shared(&[0.5]);
    for begin in 0..1_000 {
        let bounds: Vec<f64> = (0..1_000).map(|bound| f64::from(begin * 1_000 + bound)).collect();
        table.shared(&bounds);
    }
    assert!(table.count <= 2 * BOUNDS_KEPT + 1_000, "{}", table.count);
    assert!(std::sync::Arc::ptr_eq(&in_use, &table.shared(&[0.5])));
}

#[test]
fn equal_bounds_are_kept_once() {
    let mut table = BoundsTable::default();
    let first = table.shared(&[0.5, 1.0]);
    assert!(std::sync::Arc::ptr_eq(&first, &table.shared(&[0.5, 1.0])));
    assert_eq!(first.texts.iter().map(|text| &**text).collect::<Vec<_>>(), ["0.5", "1.0"]);
    assert_eq!([0.2, 0.5, 0.7, 3.0].map(|value| first.bucket(value)), [0, 0, 1, 2]);
    drop(first);
    table.sweep();
    assert!(table.known.is_empty());
}
