use super::*;
use arrow_array::{BinaryArray, Float64Array, Int64Array, UInt8Array, UInt32Array, UInt64Array};
use arrow_schema::Field;
use proptest::prelude::*;

/// A column of each type that has these values. Those of the types for shredded fields come first.
fn columns(values: &[Option<u8>]) -> Vec<ArrayRef> {
    let texts = || values.iter().map(|value| value.map(|value| "한".repeat(usize::from(value % 4))));
    let ids = values.iter().map(|value| value.map(|value| [value; 8]));
    vec![
        Arc::new(values.iter().map(|value| value.map(i64::from)).collect::<Int64Array>()),
        Arc::new(values.iter().map(|value| value.map(f64::from)).collect::<Float64Array>()),
        Arc::new(values.iter().map(|value| value.map(|value| value % 2 == 0)).collect::<BooleanArray>()),
        Arc::new(texts().collect::<StringArray>()),
        Arc::new(texts().collect::<BinaryArray>()),
        Arc::new(values.iter().copied().collect::<UInt8Array>()),
        Arc::new(values.iter().map(|value| value.map(u32::from)).collect::<UInt32Array>()),
        Arc::new(values.iter().map(|value| value.map(u64::from)).collect::<UInt64Array>()),
        Arc::new(FixedSizeBinaryArray::try_from_sparse_iter_with_size(ids, 8).unwrap()),
        lists(values),
    ]
}

fn lists(values: &[Option<u8>]) -> ArrayRef {
    let length = |value: &Option<u8>| value.map_or(0, |value| usize::from(value % 3));
    let numbers = values.iter().flat_map(|value| std::iter::repeat_n(value.unwrap_or_default(), length(value)));
    let numbers: ArrayRef = Arc::new(UInt8Array::from_iter_values(numbers));
    let entries = StructArray::try_from(vec![("kind", numbers)]).unwrap();
    let entry = Arc::new(Field::new("element", entries.data_type().clone(), false));
    Arc::new(ListArray::new(entry, OffsetBuffer::from_lengths(values.iter().map(length)), Arc::new(entries), None))
}

fn values() -> impl Strategy<Value = Vec<Option<u8>>> {
    prop::collection::vec(prop::option::weighted(0.8, any::<u8>()), 2..20)
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn interleaved_columns_have_the_values_at_the_positions(
        sources in prop::collection::vec(values(), 1..4),
        picks in prop::collection::vec(any::<(prop::sample::Index, prop::sample::Index)>(), 0..30),
    ) {
        // Each source is a slice without its first row, as row groups are slices of batches.
        let mut positions = Vec::new();
        for (source, row) in &picks {
            let source = source.index(sources.len());
            positions.push((source, row.index(sources[source].len() - 1)));
        }
        let picked: Vec<Option<u8>> = positions.iter().map(|(source, row)| sources[*source][row + 1]).collect();
        for (number, expected) in columns(&picked).iter().enumerate() {
            let slices: Vec<ArrayRef> = sources.iter().map(|values| columns(values)[number].slice(1, values.len() - 1)).collect();
            let slices: Vec<&dyn Array> = slices.iter().map(|slice| &**slice).collect();
            prop_assert_eq!(&interleave(&slices, &positions), expected);
        }
    }

    #[test]
    fn spread_columns_have_nulls_between_their_values(values in values()) {
        let present: NullBuffer = values.iter().map(Option::is_some).collect();
        let dense: Vec<Option<u8>> = values.iter().copied().filter(Option::is_some).collect();
        for (dense, expected) in columns(&dense).iter().zip(&columns(&values)).take(4) {
            prop_assert_eq!(&spread(dense, &present), expected);
        }
    }
}
