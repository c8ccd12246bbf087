use super::*;
use crate::formats::series::{SeriesColumns, schema};
use bytes::Bytes;
use parquet::file::metadata::ParquetMetaDataReader;
use parquet::schema::types::SchemaDescPtr;
use std::path::Path;

/// The Arrow writer of the Parquet library made the schemas of the samples.
fn stored_schema(file: &str) -> SchemaDescPtr {
    let bytes = Bytes::from(std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(file)).unwrap());
    ParquetMetaDataReader::new().parse_and_finish(&bytes).unwrap().file_metadata().schema_descr_ptr()
}

#[test]
fn a_records_file_keeps_the_schema_of_released_parts() {
    for file in [
        "tests/formats/part-2/store/parts/000000000000000a/records.parquet",
        "tests/formats/part-4/store/parts/0000000000000005/records.parquet",
        "tests/formats/part-4/store/parts/000000000000000a/records.parquet",
    ] {
        let stored = stored_schema(file);
        let columns = from_parquet(&stored).unwrap();
        assert_eq!(to_parquet(&columns).unwrap(), stored.root_schema_ptr(), "{file}");
    }
}

#[test]
fn a_series_file_keeps_the_schema_of_released_parts() {
    let stored = stored_schema("tests/formats/series-part-2/parts/0000000000000001/series.parquet");
    let written =
        [SeriesColumns::Basic, SeriesColumns::Extended].map(|columns| to_parquet(&schema::arrow_schema(columns)));
    assert!(written.map(Result::unwrap).contains(&stored.root_schema_ptr()));
}

#[test]
fn a_column_of_another_type_is_refused_by_name() {
    let stored = parquet::schema::parser::parse_message_type("message records { required float load; }").unwrap();
    let error = from_parquet(&SchemaDescriptor::new(Arc::new(stored))).unwrap_err();
    assert!(error.to_string().contains("the column load has a type that parts do not have"), "{error}");
}
