//! Joins spans with their parents in ClickHouse, and counts the families that are alike; see [`record_store::traffic::Family`].
//!
//! A trace is on one shard, so each shard counts its own families. A link may name a span of another trace, so where spans have links,
//! the families of messages are joined across the shards. So are the few spans that rollups do not cover.

use super::counts::{bucket_start, counts_by};
use super::records::Pages;
use super::rollups::{CountSources, calls};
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

/// A [`Membership::AnsweredParent`] is a parent with these bits inverted.
pub(super) const ANSWERED_MASK: u64 = !3;
/// The SQL for the `shape` and the `durations` of a family's `members`.
pub(super) const DURATIONS: &str = "arraySort(members) AS sorted, sorted.2 AS shape, arrayFirst(one -> one.4, sorted) AS proxy, \
    arrayConcat(sorted.3, if(proxy.4, arrayMap(own -> proxy.3 - own, sorted.3), [])) AS durations";
pub(super) const EACH_DURATION: &str = "ARRAY JOIN durations AS nanos, arrayEnumerate(durations) AS number";

/// One way in which spans join a family. The texts are SQL expressions.
pub(super) struct MemberRole {
    /// The [`role`] of those spans.
    pub(super) bit: u8,
    key: String,
    /// An index into [`POSITIONS`].
    position: String,
    is_proxy: String,
    is_message: String,
}

impl MemberRole {
    /// A family is keyed by its parent. A span contributes a row under its own key if it may be a parent, one under its parent's key if it
    /// may be a child, and one for each span that it links to.
    pub(super) fn all() -> [MemberRole; 3] {
        [
            MemberRole {
                bit: role::PARENT,
                key: key("span_id"),
                position: "0".into(),
                is_proxy: has(role::PROXY),
                is_message: has(role::SENDER),
            },
            MemberRole {
                bit: role::CHILD,
                key: key("parent_span_id"),
                position: format!("if({}, 3, 1)", has(role::LINKED)),
                is_proxy: "0".into(),
                is_message: "0".into(),
            },
            MemberRole {
                bit: role::LINKED,
                key: "arrayJoin(links)".into(),
                position: "2".into(),
                is_proxy: "0".into(),
                is_message: "1".into(),
            },
        ]
    }

    /// The SQL for a span's `family`, and for the span as a `member`.
    pub(super) fn columns(&self) -> String {
        format!("{} AS family, {}", self.key, member_column(&self.position, &self.is_proxy))
    }

    /// Gives a span a row for each of its roles, so that the table is read once for all of them.
    pub(super) fn joined() -> JoinedRoles {
        let [parent, child, linked] = MemberRole::all();
        let keys = format!("arrayConcat([{}, {}], links)", parent.key, child.key);
        let position = by_role([&parent.position, &child.position, &linked.position]);
        let is_proxy = by_role([&parent.is_proxy, &child.is_proxy, &linked.is_proxy]);
        JoinedRoles {
            clause: format!("ARRAY JOIN {keys} AS family, arrayEnumerate({keys}) AS role_number"),
            member: member_column(&position, &is_proxy),
            has_role: by_role([&has(parent.bit), &has(child.bit), &has(linked.bit)]),
        }
    }
}

/// The SQL of [`MemberRole::joined`].
pub(super) struct JoinedRoles {
    /// Follows the table. It defines `family`, and `role_number`, which is 1 for a parent.
    pub(super) clause: String,
    /// Defines `member`.
    pub(super) member: String,
    /// The condition for the rows that count.
    pub(super) has_role: String,
}

/// Chooses between the SQL for a parent, a child and a linked span.
fn by_role(choices: [&str; 3]) -> String {
    let [parent, child, linked] = choices;
    format!("multiIf(role_number = 1, {parent}, role_number = 2, {child}, {linked})")
}

fn member_column(position: &str, is_proxy: &str) -> String {
    format!(
        "(toUnixTimestamp64Nano(time), {}, greatest(duration, 0), toUInt8({is_proxy})) AS member",
        member_id(position)
    )
}

/// The classes of the counted groups.
#[derive(Default)]
pub(super) struct GroupClasses {
    /// The place of a group among all, by the hash of its class.
    positions: HashMap<u64, usize>,
    has_links: bool,
}

impl GroupClasses {
    fn member(&self, id: u64) -> Option<(usize, Membership)> {
        match self.positions.get(&(id >> 2)) {
            Some(class) => Some((*class, POSITIONS[(id & 3) as usize])),
            None => Some((*self.positions.get(&((id ^ ANSWERED_MASK) >> 2))?, Membership::AnsweredParent)),
        }
    }

    pub(super) fn add(&mut self, index: usize, group: &CountedGroup) {
        self.positions.insert(xxh3_64(&group.class) >> 2, index);
        self.has_links |= group.roles & role::LINKED != 0;
    }
}

/// The families among the spans of both sources.
pub(super) fn families(
    sources: &CountSources,
    classes: &GroupClasses,
    bytes_max: u64,
    watch: &dyn FetchWatch,
) -> Result<Vec<Family>, FetchError> {
    let pages = &sources.records;
    let mut parameters = pages.parameters.clone();
    let mut roles = Vec::from(MemberRole::all());
    roles.retain(|member| classes.has_links || member.bit != role::LINKED);
    let counts = match &sources.rolled_up {
        Some(rolled_up) => calls::family_counts(pages, rolled_up, &roles, &mut parameters),
        None => family_counts(pages, &roles, classes.has_links),
    };
    let sql = format!(
        "SELECT shape, groupArray((place, total)) FROM \
         (SELECT shape, place, sumMap(counts) AS total FROM {counts} GROUP BY shape, place) GROUP BY shape"
    );
    let statement = Statement { sql, parameters };
    pages.records.view.fetch_rows(&statement, Shards::All, bytes_max, watch, |row: &mut RowReader<'_>| {
        Some(Family {
            members: row.list(|row| classes.member(row.u64()?))?,
            durations: row.list(read_durations)?.concat(),
        })
    })
}

/// The SQL for the key of the span whose id is in a column; see [`record_store::traffic::span_key`].
pub(super) fn key(column: &str) -> String {
    let trace = "reinterpretAsUInt64(substring(trace_id, 9, 8))";
    format!(
        "if(toUInt32({trace}) = 0, byteSwap({trace}), {trace}) * {FAMILY_KEY_FACTOR} + reinterpretAsUInt64({column})"
    )
}

/// The condition that a span has a [`role`].
pub(super) fn has(role: u8) -> String {
    format!("bitAnd(roles, {role}) != 0")
}

/// The SQL for the id of a span in the shape of its family.
pub(super) fn member_id(position: &str) -> String {
    format!("bitShiftLeft(bitShiftRight(xxh3(class), 2), 2) + {position}")
}

fn read_durations(row: &mut RowReader<'_>) -> Option<Vec<(usize, i64, u64)>> {
    let index = row.u32()? as usize;
    row.list(|row| Some((index, row.i64()?, row.u64()?)))
}

/// The rows of [`counted`] for the spans of `pages`.
fn family_counts(pages: &Pages, roles: &[MemberRole], has_links: bool) -> String {
    let client = pages.records.view.client();
    let spans = format!("FROM {} WHERE {}", client.local_table("spans"), pages.condition);
    let mut all = Vec::new();
    for member in roles {
        all.push(format!(
            "SELECT {}, toUInt8({}) AS is_message {spans} AND {}",
            member.columns(),
            member.is_message,
            has(member.bit)
        ));
    }
    let of_shard =
        format!("SELECT family, groupArray(member) AS members FROM ({}) GROUP BY family", all.join(" UNION ALL "));
    // Each shard counts the families of calls itself. The members of a message's family may be on several shards, so
    // those families are gathered on the queried server and counted there.
    if has_links {
        let messages = client.on_each_shard(&format!("{of_shard} HAVING max(is_message) = 1"));
        let messages = format!(
            "SELECT joined AS members FROM (SELECT groupArrayArray(members) AS joined FROM {messages} GROUP BY family)"
        );
        let calls = client.on_each_shard(&counted(&format!("{of_shard} HAVING max(is_message) = 0")));
        format!("(SELECT * FROM {calls} UNION ALL {})", counted(&messages))
    } else {
        client.on_each_shard(&counted(&of_shard))
    }
}

/// Counts the families of a statement by their members, and by each of their durations.
pub(super) fn counted(families: &str) -> String {
    format!(
        "SELECT shape, toUInt32(number - 1) AS place, {} AS counts FROM (SELECT {DURATIONS} FROM ({families})) {EACH_DURATION} GROUP BY shape, place",
        counts_by(&bucket_start("nanos"))
    )
}
