//! Joins spans with their parents in ClickHouse, and counts the families that are alike; see [`record_store::traffic::Family`].
//!
//! A trace is on one shard, so each shard counts its own families. A link may name a span of another trace, so where spans have links,
//! the families of messages are joined across the shards.

use super::counts::bucket_start;
use super::records::Pages;
use crate::client::Shards;
use crate::row_binary::RowReader;
use crate::statement::Statement;
use record_store::traffic::{FAMILY_KEY_FACTOR, Family, Membership, role};
use record_store::{CountedGroup, FetchError, FetchWatch};
use std::collections::HashMap;
use xxhash_rust::xxh3::xxh3_64;

/// In SQL, a member is the hash of its class, with the index of its place here in the lowest two bits.
const POSITIONS: [Membership; 4] =
    [Membership::Parent, Membership::Child, Membership::Linked, Membership::ChildBesideLinks];

/// The classes of the counted groups.
#[derive(Default)]
pub(super) struct GroupClasses {
    /// The place of a group among all, by the hash of its class.
    positions: HashMap<u64, usize>,
    has_links: bool,
}

impl GroupClasses {
    pub(super) fn add(&mut self, index: usize, group: &CountedGroup) {
        self.positions.insert(xxh3_64(&group.class) >> 2, index);
        self.has_links |= group.roles & role::LINKED != 0;
    }
}

/// The families among the spans of `pages`.
pub(super) fn families(
    pages: &Pages,
    classes: &GroupClasses,
    bytes_max: u64,
    watch: &dyn FetchWatch,
) -> Result<Vec<Family>, FetchError> {
    let statement = Statement { sql: sql(pages, classes.has_links), parameters: pages.parameters.clone() };
    pages.records.view.fetch_rows(&statement, Shards::All, bytes_max, watch, |row: &mut RowReader<'_>| {
        Some(Family {
            members: row.list(|row: &mut RowReader<'_>| {
                let member = row.u64()?;
                Some((*classes.positions.get(&(member >> 2))?, POSITIONS[(member & 3) as usize]))
            })?,
            durations: row.list(|row| Some((row.u32()? as usize, row.i64()?, row.u64()?)))?,
        })
    })
}

/// The SQL for the key of the span whose id is in a column; see [`FAMILY_KEY_FACTOR`].
pub(super) fn key(column: &str) -> String {
    format!("reinterpretAsUInt64(substring(trace_id, 9, 8)) * {FAMILY_KEY_FACTOR} + reinterpretAsUInt64({column})")
}

/// The condition that a span has a [`role`].
pub(super) fn has(role: u8) -> String {
    format!("bitAnd(roles, {role}) != 0")
}

fn sql(pages: &Pages, has_links: bool) -> String {
    let client = pages.records.view.client();
    // A family is keyed by its parent. A span contributes a row under its own key if it may be a parent, one under its
    // parent's key if it may be a child, and one for each span that it links to.
    let mut all = vec![
        members_sql(pages, &key("span_id"), "0", &has(role::PROXY), &has(role::SENDER), role::PARENT),
        members_sql(pages, &key("parent_span_id"), &format!("if({}, 3, 1)", has(role::LINKED)), "0", "0", role::CHILD),
    ];
    if has_links {
        all.push(members_sql(pages, "arrayJoin(links)", "2", "0", "1", role::LINKED));
    }
    let of_shard =
        format!("SELECT family, groupArray(member) AS members FROM ({}) GROUP BY family", all.join(" UNION ALL "));
    // Each shard counts the families of calls itself. The members of a message's family may be on several shards, so
    // those families are gathered on the queried server and counted there.
    let counts = if has_links {
        let messages = client.on_each_shard(&format!("{of_shard} HAVING max(is_message) = 1"));
        let messages = format!(
            "SELECT joined AS members FROM (SELECT groupArrayArray(members) AS joined FROM {messages} GROUP BY family)"
        );
        let calls = client.on_each_shard(&counted(&format!("{of_shard} HAVING max(is_message) = 0")));
        format!("(SELECT * FROM {calls} UNION ALL {})", counted(&messages))
    } else {
        client.on_each_shard(&counted(&of_shard))
    };
    format!(
        "SELECT shape, groupArray((place, rounded, total)) FROM \
         (SELECT shape, place, rounded, sum(families) AS total FROM {counts} GROUP BY shape, place, rounded) GROUP BY shape"
    )
}

/// Builds the query for the spans that have a role. The text arguments are SQL expressions.
fn members_sql(pages: &Pages, key: &str, location: &str, is_proxy: &str, is_message: &str, role: u8) -> String {
    format!(
        "SELECT {key} AS family, (toUnixTimestamp64Nano(time), bitShiftLeft(bitShiftRight(xxh3(class), 2), 2) + {location}, \
             greatest(duration, 0), toUInt8({is_proxy})) AS member, toUInt8({is_message}) AS is_message FROM {} WHERE {} AND {}",
        pages.records.view.client().local_table("spans"),
        pages.condition,
        has(role)
    )
}

/// Counts the families of a statement by their members, and by each of their durations.
fn counted(families: &str) -> String {
    format!(
        "SELECT shape, toUInt32(number - 1) AS place, toInt64({}) AS rounded, count() AS families FROM (\
         SELECT arraySort(members) AS sorted, sorted.2 AS shape, arrayFirst(one -> one.4, sorted) AS proxy, \
         arrayConcat(sorted.3, if(proxy.4, arrayMap(own -> proxy.3 - own, sorted.3), [])) AS durations FROM ({families})\
         ) ARRAY JOIN durations AS nanos, arrayEnumerate(durations) AS number GROUP BY shape, place, rounded",
        bucket_start("nanos")
    )
}
