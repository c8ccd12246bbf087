use super::*;
use crate::ShapeIndex;
use proptest::prelude::*;

#[test]
fn similar_shapes_are_front_coded_and_keep_their_numbers() {
    let words = ["", "a", "ab", "가", "각", "order", "é"];
    let mut texts = vec![r#"{"level":"info","message":"the order was placed","tags":"#.to_owned()];
    for _ in 0..4 {
        texts = texts.iter().flat_map(|text| words.map(|word| format!("{text} {word}"))).collect();
    }
    texts.sort();
    let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
    assert!(pays_off(&texts));
    let index = ShapeIndex::open(ShapeIndex::encode(&texts, 1)).unwrap();
    assert_eq!(index.unpack().unwrap().iter().collect::<Vec<_>>(), texts);
    for number in [0, 255, 256, 1_023, 1_024, 2_400, 2_401] {
        assert_eq!(index.text(number).unwrap().as_deref(), texts.get(number as usize).copied());
    }
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn any_block_is_decoded_to_its_stated_length_or_refused(coded in "0[a-c0-3]{0,12}", plain_bytes in 0usize..16) {
        prop_assert!(decode(coded.as_bytes(), plain_bytes).is_none_or(|plain| plain.len() == plain_bytes));
    }
}
