//! Translates between the types of our columns and a Parquet schema.
//!
//! The Parquet library does that only with its feature `arrow`, which triples the time to compile it.
//!
//! Source: parquet-format, LogicalTypes.md.
//!
//! Start at [`leaf_types`].

use arrow_schema::{DataType, Field, FieldRef, Fields, Schema, TimeUnit};
use parquet::basic::{LogicalType, Repetition, TimeUnit as ParquetTimeUnit, Type as PhysicalType};
use parquet::errors::{ParquetError, Result};
use parquet::schema::types::{SchemaDescriptor, Type, TypePtr};
use std::sync::Arc;

/// The name of a schema's root, which no reader uses.
const ROOT_NAME: &str = "arrow_schema";

/// A type of values, with its physical and its logical type in a file.
type LeafType = (DataType, PhysicalType, Option<LogicalType>);

/// Lists the types of values. Ids are missing, because they differ in length.
fn leaf_types() -> [LeafType; 10] {
    let nanoseconds = LogicalType::timestamp(true, ParquetTimeUnit::NANOS);
    let milliseconds = LogicalType::timestamp(true, ParquetTimeUnit::MILLIS);
    [
        (DataType::Utf8, PhysicalType::BYTE_ARRAY, Some(LogicalType::String)),
        (DataType::Binary, PhysicalType::BYTE_ARRAY, None),
        (DataType::Boolean, PhysicalType::BOOLEAN, None),
        (DataType::Int64, PhysicalType::INT64, None),
        (DataType::Float64, PhysicalType::DOUBLE, None),
        (DataType::UInt8, PhysicalType::INT32, Some(LogicalType::integer(8, false))),
        (DataType::UInt32, PhysicalType::INT32, Some(LogicalType::integer(32, false))),
        (DataType::UInt64, PhysicalType::INT64, Some(LogicalType::integer(64, false))),
        (DataType::Timestamp(TimeUnit::Nanosecond, Some("UTC".into())), PhysicalType::INT64, Some(nanoseconds)),
        (DataType::Timestamp(TimeUnit::Millisecond, Some("UTC".into())), PhysicalType::INT64, Some(milliseconds)),
    ]
}

/// Returns the Parquet schema of these columns. Strings with a dictionary are strings there.
pub(crate) fn to_parquet(schema: &Schema) -> Result<TypePtr> {
    let root = Type::group_type_builder(ROOT_NAME).with_fields(to_parquet_types(schema.fields())?);
    Ok(Arc::new(root.build()?))
}

/// Returns the columns of a records file. Fails for a type that no such file has.
pub(crate) fn from_parquet(schema: &SchemaDescriptor) -> Result<Schema> {
    let leaf_types = leaf_types();
    Ok(Schema::new(from_parquet_types(schema.root_schema().get_fields(), &leaf_types)?))
}

fn to_parquet_types(fields: &[FieldRef]) -> Result<Vec<TypePtr>> {
    fields.iter().map(|field| to_parquet_type(field, field.data_type()).map(Arc::new)).collect()
}

fn to_parquet_type(field: &Field, data_type: &DataType) -> Result<Type> {
    let repetition = if field.is_nullable() { Repetition::OPTIONAL } else { Repetition::REQUIRED };
    let group = Type::group_type_builder(field.name()).with_repetition(repetition);
    match data_type {
        DataType::Dictionary(_, values) => to_parquet_type(field, values),
        DataType::Struct(fields) => group.with_fields(to_parquet_types(fields)?).build(),
        DataType::List(element) => {
            let elements = repeated_group("list", std::slice::from_ref(element))?;
            group.with_logical_type(Some(LogicalType::List)).with_fields(vec![elements]).build()
        }
        DataType::Map(pair, _) => {
            let DataType::Struct(fields) = pair.data_type() else { return Err(unknown_type(field.name())) };
            let pairs = repeated_group(pair.name(), fields)?;
            group.with_logical_type(Some(LogicalType::Map)).with_fields(vec![pairs]).build()
        }
        DataType::FixedSizeBinary(length) => {
            let leaf = Type::primitive_type_builder(field.name(), PhysicalType::FIXED_LEN_BYTE_ARRAY);
            leaf.with_repetition(repetition).with_length(*length).build()
        }
        _ => {
            let found = leaf_types().into_iter().find(|(known, ..)| known == data_type);
            let (_, physical, logical) = found.ok_or_else(|| unknown_type(field.name()))?;
            let leaf = Type::primitive_type_builder(field.name(), physical);
            leaf.with_repetition(repetition).with_logical_type(logical).build()
        }
    }
}

fn repeated_group(name: &str, fields: &[FieldRef]) -> Result<TypePtr> {
    let group = Type::group_type_builder(name).with_repetition(Repetition::REPEATED);
    Ok(Arc::new(group.with_fields(to_parquet_types(fields)?).build()?))
}

fn from_parquet_types(types: &[TypePtr], leaf_types: &[LeafType]) -> Result<Fields> {
    types.iter().map(|stored| from_parquet_type(stored, leaf_types)).collect()
}

fn from_parquet_type(stored: &Type, leaf_types: &[LeafType]) -> Result<Field> {
    let info = stored.get_basic_info();
    if !info.has_repetition() || info.repetition() == Repetition::REPEATED {
        return Err(unknown_type(info.name()));
    }
    let data_type = match stored {
        Type::GroupType { fields, .. } if info.logical_type_ref() == Some(&LogicalType::List) => {
            let element = list_element(fields).ok_or_else(|| unknown_type(info.name()))?;
            DataType::List(Arc::new(from_parquet_type(element, leaf_types)?))
        }
        Type::GroupType { fields, .. } => DataType::Struct(from_parquet_types(fields, leaf_types)?),
        Type::PrimitiveType { physical_type: PhysicalType::FIXED_LEN_BYTE_ARRAY, type_length, .. } => {
            DataType::FixedSizeBinary(*type_length)
        }
        Type::PrimitiveType { physical_type, .. } => {
            let found = leaf_types.iter().find(|(_, physical, logical)| {
                physical == physical_type && logical.as_ref() == info.logical_type_ref()
            });
            found.ok_or_else(|| unknown_type(info.name()))?.0.clone()
        }
    };
    Ok(Field::new(info.name(), data_type, info.repetition() == Repetition::OPTIONAL))
}

/// A list has one repeated group, whose only field is the element.
fn list_element(fields: &[TypePtr]) -> Option<&Type> {
    let [repeated] = fields else { return None };
    let Type::GroupType { fields, .. } = &**repeated else { return None };
    let [element] = &fields[..] else { return None };
    Some(element)
}

fn unknown_type(column: &str) -> ParquetError {
    ParquetError::General(format!("the column {column} has a type that parts do not have"))
}

#[cfg(test)]
mod tests;
