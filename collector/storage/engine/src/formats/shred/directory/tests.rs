use super::*;
use crate::formats::shred::BodyKind;
use proptest::prelude::*;

const RECORDS: u32 = 1_000;

fn keys() -> Vec<BodyKey> {
    [BodyKind::Int, BodyKind::Str].map(|kind| BodyKey { name: BodyName::Shared(3), kind }).into()
}

/// `near` is in two runs, and `scattered` in every other line.
fn encoded() -> Vec<u8> {
    let mut writer = DirectoryWriter::default();
    let in_column = writer.field("near", Some(0)).unwrap();
    let repeated = writer.field("near", None).unwrap();
    let scattered = writer.field("scattered", Some(1)).unwrap();
    for row in 0..RECORDS as usize {
        match row {
            10..20 => writer.add_line(row, &[in_column]),
            20 => writer.add_line(row, &[repeated, repeated]),
            _ if row % 2 == 0 => writer.add_line(row, &[scattered]),
            _ => {}
        }
    }
    writer.encode(&keys(), RECORDS as usize).unwrap()
}

#[test]
fn a_directory_names_the_same_columns_in_a_part_that_numbers_them_differently() {
    let reversed: Vec<BodyKey> = keys().into_iter().rev().collect();
    let directory = FieldDirectory::decode(&encoded(), &reversed, RECORDS).unwrap();
    let runs: Vec<_> = directory.runs("near").unwrap().iter().map(|run| (run.rows(), run.column)).collect();
    assert_eq!(runs, [(10..20, Some(1)), (20..21, None)]);
}

#[test]
fn a_field_with_too_many_runs_is_not_listed() {
    assert_eq!(FieldDirectory::decode(&encoded(), &keys(), RECORDS).unwrap().runs("scattered"), None);
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(256))]

    #[test]
    fn a_changed_byte_never_gives_records_or_columns_that_do_not_exist(index: prop::sample::Index, byte: u8) {
        let mut bytes = encoded();
        *index.get_mut(&mut bytes) = byte;
        for run in FieldDirectory::decode(&bytes, &keys(), 21).unwrap_or_default().runs {
            prop_assert!(run.end <= 21 && run.column.is_none_or(|column| column < 2));
        }
    }
}
