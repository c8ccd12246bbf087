//! Has ClickHouse leave out the records that a random sample would not draw.

use super::records::Pages;
use crate::client::Shards;
use crate::condition::{Bound, NONE, any_of, not};
use crate::limits::LOOKUP_BYTES_MAX;
use crate::statement::{Parameters, Statement};
use model::CollectorId;
use record_store::{ExternalPages, FetchError, FetchWatch, RecordPredicate};
use std::collections::BTreeMap;

pub(super) fn keep_sample(
    pages: &Pages,
    count: usize,
    salts: &BTreeMap<CollectorId, u64>,
    evaluate: RecordPredicate<'_>,
    watch: &dyn FetchWatch,
) -> Result<(Box<dyn ExternalPages>, u64), FetchError> {
    // The highest rank may come only from records that surely match, or the sample would be too small.
    let (surely, mut parameters) =
        pages.translating(evaluate, watch, |translator| translator.translate(&pages.filter, Bound::Surely).sql);
    if surely == NONE || count == 0 {
        return Err(FetchError::Unsupported);
    }
    let rank = rank(salts, &mut parameters);
    let matches = format!("FROM {} WHERE {} AND {surely}", pages.records.table(), pages.condition);
    let lowest = format!("SELECT {rank} AS rank {matches} ORDER BY rank LIMIT {count} WITH TIES");
    let sql =
        format!("SELECT max(rank), toUInt64(assumeNotNull((SELECT count() {matches})) - count()) FROM ({lowest})");
    let statement = Statement { sql, parameters: parameters.clone() };
    if !statement.fits() {
        return Err(FetchError::TooLarge);
    }
    let view = &pages.records.view;
    let rows =
        view.fetch_rows(&statement, Shards::All, LOOKUP_BYTES_MAX, watch, |row| Some((row.u64()?, row.u64()?)))?;
    let (highest, left_out) = rows.first().ok_or(FetchError::Unsupported)?;
    let is_drawn = format!("{rank} <= {}", parameters.number("UInt64", highest));
    Ok((Box::new(pages.and(any_of([is_drawn, not(&surely)]), parameters)), *left_out))
}

/// The finaliser of SplitMix64. Products of unsigned integers wrap in ClickHouse.
fn rank(salts: &BTreeMap<CollectorId, u64>, parameters: &mut Parameters) -> String {
    let collectors = parameters.list("UInt32", salts.keys().map(|id| id.0));
    let salts = parameters.list("UInt64", salts.values());
    let mut rank = format!("bitXor(sequence, {salts}[indexOf({collectors}, collector)])");
    for (shift, factor) in [(30, 0xbf58_476d_1ce4_e5b9_u64), (27, 0x94d0_49bb_1331_11eb), (31, 1)] {
        rank = format!("(bitXor({rank}, bitShiftRight({rank}, {shift})) * {factor})");
    }
    rank
}
