use super::stored::{Row, StoredPiece, StoredRollup, StoredSlot};
use super::*;
use crate::formats::hidden::HiddenSequences;
use crate::formats::manifest::TombstoneId;
use crate::formats::part::tests::cache;
use crate::formats::part::{Part, PartSettings, merge_parts, write_part};
use crate::tests::{attributes, to_entries};
use crate::{Message, NewBatch, OwnColumn, Storage};
use arrow_schema::Field;
use model::{Attributes, TimeRange, Value};
use proptest::collection::vec;
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;
use testkit::faulty_disk::FaultyDisk;
use testkit::generate;

/// Two columns that are counted, and one that is not.
fn layout() -> Arc<Layout> {
    let column = |name: &str, data_type, storage| OwnColumn { field: Field::new(name, data_type, false), storage };
    let own_columns = vec![
        column("text", DataType::Utf8, Storage::Text),
        column("level", DataType::UInt8, Storage::Counted),
        column("level_text", DataType::Utf8, Storage::Counted),
    ];
    Arc::new(Layout::new(own_columns, Some(Message { text: 0, kind: None })))
}

/// Two streams of one service, one of another, one without, and one that has an attribute that records have as well.
fn streams() -> Vec<Arc<Stream>> {
    let stream = |scope: &str, resource: &[(&str, &str)]| {
        let resource = resource.iter().map(|(key, value)| ((*key).into(), Value::Str((*value).into())));
        Arc::new(Stream { scope_name: scope.into(), resource: resource.collect(), ..Stream::default() })
    };
    vec![
        stream("a", &[("service.name", "x")]),
        stream("b", &[("service.name", "x")]),
        stream("c", &[("service.name", "y")]),
        stream("d", &[]),
        stream("e", &[("service.name", "y"), (generate::KEYS[0], "of the stream")]),
    ]
}

type SentRecord = (usize, u8, Attributes);

/// A record each quarter of a second.
fn built(layout: &Layout, streams: &[Arc<Stream>], first: i64, sent: &[SentRecord]) -> Arc<Batch> {
    let numbers: Vec<i64> = (first..).take(sent.len()).collect();
    let times: Vec<i64> = numbers.iter().map(|number| number * NANOS_PER_SECOND / 4).collect();
    let texts: Vec<Vec<String>> = sent.iter().map(|(_, _, attributes)| to_entries(attributes)).collect();
    let new = NewBatch {
        sequence: numbers.iter().map(|number| number.cast_unsigned()).collect(),
        time: times,
        stream: sent.iter().map(|(stream, _, _)| u32::try_from(*stream).unwrap()).collect(),
        streams: streams.to_vec(),
        stream_bytes: 0,
        own: vec![
            Arc::new(StringArray::from_iter_values(sent.iter().map(|_| "it happened"))),
            Arc::new(UInt8Array::from_iter_values(sent.iter().map(|(_, level, _)| *level))),
            Arc::new(StringArray::from_iter_values(
                sent.iter().map(|(_, level, _)| ["", "warn", "WARN"][*level as usize % 3]),
            )),
        ],
        attributes: crate::tests::attribute_entries(sent.iter().map(|(_, _, attributes)| attributes).zip(&texts)),
    };
    Arc::new(Batch::build(layout, new))
}

/// What a rollup says of a record: the stream by its scope, or by its service where an attribute is counted, then levels and value.
fn line(batch: &Batch, row: usize, typed: Option<usize>) -> String {
    let stream = &batch.streams()[batch.stream_indexes()[row] as usize];
    let level: &UInt8Array = batch.own_column(1).as_any().downcast_ref().unwrap();
    let text: &StringArray = batch.own_column(2).as_any().downcast_ref().unwrap();
    let levels = format!("{} {}", level.value(row), text.value(row));
    match typed {
        None => format!("{} {levels}", stream.scope_name),
        Some(number) => {
            let column = batch.typed_column(number);
            let value = column.is_present(row).then(|| crate::tests::exact(&column.value(row)));
            format!("{:?} {levels} {value:?}", stream.service())
        }
    }
}

/// Holds all rollups of a part against its records, and says how many pieces are counted.
fn check(part: &Part) -> usize {
    let groups = part.groups().unwrap();
    let typed = part.read_typed_keys().unwrap();
    let mut counted = 0;
    for number in std::iter::once(None).chain((0..typed.len()).map(Some)) {
        let rollup = part.rollup(number).unwrap();
        let Some(rollup) = rollup.as_ref() else { continue };
        assert_eq!(rollup.pieces().last().unwrap().groups.end, groups.len());
        for piece in rollup.pieces() {
            let Some(slots) = &piece.slots else { continue };
            assert!(
                slots.is_sorted_by(|current, next| current.times.end <= next.times.start),
                "slots follow each other"
            );
            let batches: Vec<Batch> = groups[piece.groups.clone()].iter().map(|group| group.clone().open()).collect();
            for RollupSlot { times, counts } in slots {
                counted += 1;
                let mut expected: BTreeMap<String, u32> = BTreeMap::new();
                for batch in &batches {
                    let rows = (0..batch.len()).filter(|row| times.contains(Timestamp(batch.times()[*row])));
                    for row in rows {
                        *expected.entry(line(batch, row, number)).or_default() += 1;
                    }
                }
                // The column has another number in the rows' batch.
                let of_row =
                    |(row, count): &(u32, u32)| (line(rollup.batch(), *row as usize, number.map(|_| 0)), *count);
                let mut found: BTreeMap<String, u32> = BTreeMap::new();
                for (line, count) in counts.iter().map(of_row) {
                    assert!(found.insert(line, count).is_none(), "a row appears twice");
                }
                assert_eq!(found, expected);
            }
        }
    }
    for key in generate::KEYS {
        let all: Vec<Batch> = groups.iter().map(|group| group.clone().open()).collect();
        let has_it = |batch: &Batch| {
            (0..batch.len()).any(|row| batch.attributes(row).iter().any(|(candidate, _)| **candidate == **key))
        };
        let in_rest = |batch: &Batch| (0..batch.rest().len()).any(|entry| batch.rest().key(entry) == *key);
        match part.key_location(key).unwrap() {
            KeyLocation::Streams => assert!(!all.iter().any(has_it)),
            KeyLocation::Column(number) => {
                assert_eq!(*typed[number].key, **key);
                assert!(typed.iter().filter(|typed| *typed.key == **key).count() == 1 && !all.iter().any(in_rest));
                assert!(all[0].streams().iter().all(|stream| stream.attribute(key).is_none()));
            }
            KeyLocation::Anywhere => {}
        }
    }
    counted
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(64))]

    #[test]
    fn what_is_counted_in_advance_is_what_the_records_hold(
        sets in vec(vec((0..5_usize, 0..5_u8, attributes()), 1..60), 2..4),
        group_records in 5..40_usize,
        deleted in vec(0..100_u64, 0..4),
    ) {
        let disk = Arc::new(FaultyDisk::new(1));
        let layout = layout();
        let streams = streams();
        let settings = PartSettings { group_records, ..PartSettings::SEALED };
        let mut parts = Vec::new();
        let mut first = 0;
        for (number, sent) in sets.iter().enumerate() {
            let dir = Path::new("/data/parts").join(number.to_string());
            let batch = built(&layout, &streams, first, sent);
            let written = write_part(&*disk, &dir, &layout, &[batch], TimeRange::ALL, &settings).unwrap().unwrap();
            parts.push(Part::open(disk.clone(), dir, layout.clone(), written.files, cache()));
            first += i64::try_from(sent.len()).unwrap();
            prop_assert!(check(parts.last().unwrap()) > 0);
        }
        let inputs: Vec<&Part> = parts.iter().collect();
        let hidden = HiddenSequences::new(deleted, TombstoneId(1));
        let dir = Path::new("/data/parts/9");
        let merged = merge_parts(&*disk, dir, &layout, &inputs, &hidden, &settings, &|| false).unwrap();
        if let Some(written) = merged.written {
            prop_assert!(check(&Part::open(disk.clone(), dir.into(), layout.clone(), written.files, cache())) > 0);
        }
    }
}

#[test]
fn an_attribute_that_always_differs_is_not_counted() {
    let disk = Arc::new(FaultyDisk::new(1));
    let layout = layout();
    let streams = streams();
    let sent = |number: i64| -> SentRecord {
        let attributes = vec![("id".into(), Value::Int(number)), ("shard".into(), Value::Int(number % 8))];
        (0, 1, attributes)
    };
    let sent: Vec<SentRecord> = (0..5_000).map(sent).collect();
    let dir = Path::new("/data/parts/1");
    let batch = built(&layout, &streams, 0, &sent);
    let written = write_part(&*disk, dir, &layout, &[batch], TimeRange::ALL, &PartSettings::SEALED).unwrap().unwrap();
    let part = Part::open(disk, dir.into(), layout, written.files, cache());
    let of = |key: &str| match part.key_location(key).unwrap() {
        KeyLocation::Column(number) => {
            part.rollup(Some(number)).unwrap().as_ref().as_ref().map(|rollup| rollup.batch().len())
        }
        index => panic!("{key} is in {index:?}"),
    };
    assert_eq!((of("id"), of("shard")), (None, Some(8)));
}

#[test]
fn bytes_that_are_no_rollup_are_none() {
    let table = StoredRollup {
        own: vec![vec![[9].into(), (*b"INFO").into()], vec![[17].into(), (*b"").into()]],
        values: vec![(*b"GET").into()],
        rows: vec![Row { stream: 3, own: 0, value: 1 }, Row { stream: 0, own: 1, value: 0 }],
        pieces: vec![
            StoredPiece {
                groups: 2,
                is_unknown: false,
                slot_seconds: 60,
                slots: vec![
                    StoredSlot { number: 0, counts: vec![(0, 300), (1, 5)] },
                    StoredSlot { number: 2, counts: vec![(1, 1)] },
                ],
            },
            StoredPiece { groups: 1, is_unknown: true, ..StoredPiece::default() },
        ],
    };
    let bytes = table.encode(1).unwrap();
    assert_eq!(StoredRollup::decode(&bytes), Some(table.clone()));
    for length in 0..bytes.len() {
        assert_eq!(StoredRollup::decode(&bytes[..length]), None);
    }
    let of_no_value = StoredRollup { rows: vec![Row { stream: 0, own: 0, value: 2 }], pieces: vec![], ..table.clone() };
    assert_eq!(StoredRollup::decode(&of_no_value.encode(1).unwrap()), None, "a row has a value that is not there");
    let slots = vec![StoredSlot { number: 0, counts: vec![(2, 1)] }];
    let of_no_row = StoredRollup { pieces: vec![StoredPiece { groups: 1, slots, ..StoredPiece::default() }], ..table };
    assert_eq!(StoredRollup::decode(&of_no_row.encode(1).unwrap()), None, "a row is counted that is not there");
}
