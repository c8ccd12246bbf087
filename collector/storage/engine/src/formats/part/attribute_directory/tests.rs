use super::*;
use crate::formats::attributes::AttributeEntry;
use crate::formats::attributes::encode::{RestBuilder, RestSize};
use crate::formats::shred::{FieldDirectory, FieldRun};
use model::ValueKind;

#[test]
fn rare_keys_are_located_frequent_ones_cover_all_records_and_long_ones_are_left_out() {
    let long_key = "k".repeat(LISTED_KEY_BYTES_MAX + 1);
    let mut builder = RestBuilder::new(100, RestSize::default());
    for row in 0..100 {
        let keys = [("rare", (10..14).contains(&row)), ("frequent", row % 3 == 1), (long_key.as_str(), row == 50)];
        for (key, _) in keys.into_iter().filter(|(_, is_present)| *is_present) {
            builder.push(key, &AttributeEntry { key: 0, kind: ValueKind::Empty, bits: 0, text: "" });
        }
        builder.end_record();
    }
    let bytes = encode(&RestColumn::new(&*builder.finish()), 100).unwrap();
    let directory = FieldDirectory::decode(&bytes, &[], 100).unwrap();
    let bounds = |run: &FieldRun| [run.rows().start, run.rows().end];
    let runs = |key: &str| directory.runs(key).map(|runs| runs.iter().map(bounds).collect::<Vec<_>>());
    assert_eq!(runs("rare"), Some(vec![[10, 14]]));
    assert_eq!(runs("frequent"), Some(vec![[0, 100]]));
    assert_eq!(runs(&long_key), None);
}
