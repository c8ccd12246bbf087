//! The rollups of the service graph.
//!
//! A step counts the families that are complete within one minute. The other spans stay open: they are listed, and a query pairs them
//! with each other and with the spans that it reads. A parent that awaits no callee, such as a request, is linked with each child on its
//! own. So its key is always listed, and its children are counted wherever they meet it.
//!
//! The keys of a proxy's spans are listed too, so that an attempt which arrives late still counts as a retry. As in the embedded store,
//! another call that had a successful answer gets no further child.

use super::super::counts::bucket_start;
use super::super::families::{
    ANSWERED_MASK, DURATIONS, EACH_DURATION, JoinedRoles, MemberRole, counted, has, key, member_id,
};
use super::super::records::Pages;
use super::RolledUp;
use super::days::{MINUTE, MINUTE_NANOS};
use super::kinds::Rollup;
use super::statements::{RETENTION, Step};
use crate::statement::{Parameters, Statement};
use model::{SpanKind, SpanStatus};
use record_store::traffic::role;

/// The rows of `shape`, `place` and `counts`, for rolled-up spans together with those of `pages`.
pub(in crate::reader) fn family_counts(
    pages: &Pages,
    rolled_up: &RolledUp,
    roles: &[MemberRole],
    parameters: &mut Parameters,
) -> String {
    let spans = format!("FROM {} WHERE {}", pages.records.table(), pages.condition);
    let open = rolled_up.rows(Rollup::OpenCalls, parameters);
    let mut members =
        Vec::from_iter(roles.iter().map(|role| format!("SELECT {} {spans} AND {}", role.columns(), has(role.bit))));
    members
        .push(format!("SELECT (arrayJoin(open_spans) AS span).1, (span.2, shape[1], span.3, toUInt8(place)) {open}"));
    let parent_keys = format!(
        "SELECT arrayJoin(arrayPushBack(links, {})) {spans} AND {} UNION ALL SELECT arrayJoin(open_spans).1 {open} AND bitAnd(shape[1], 3) != 0",
        key("parent_span_id"),
        has(role::CHILD | role::LINKED)
    );
    members.push(format!(
        "SELECT arrayJoin(parents) AS parent, (toInt64(0), shape[1], toInt64(0), toUInt8(0)) {} AND parent GLOBAL IN ({parent_keys})",
        rolled_up.rows(Rollup::Parents, parameters)
    ));
    let families =
        format!("SELECT groupArray(member) AS members FROM ({}) GROUP BY family", members.join(" UNION ALL "));
    let closed = rolled_up.rows(Rollup::Calls, parameters);
    format!("({} UNION ALL SELECT shape, place, sumMap(buckets) {closed} GROUP BY shape, place)", counted(&families))
}

impl Step<'_> {
    /// Writes [`Rollup::Parents`].
    pub(super) fn list_parents(&self) -> Statement {
        let mut parameters = self.parameters.clone();
        let group = self.stream_group(Rollup::Parents, &mut parameters);
        let is_proxy = has(role::PROXY);
        let shape = format!("[bitXor({}, if(any({is_proxy}), {ANSWERED_MASK}, 0))]", member_id("0"));
        let parents = format!("groupArray({})", key("span_id"));
        let name = format!("'{}'", Rollup::Parents.name());
        let values = [
            ("rollup_name", &name[..]),
            ("time", "min(time)"),
            ("expires", "max(expires)"),
            ("stream", "any(stream)"),
            ("shape", &shape),
            ("parents", &parents),
        ];
        let rows = format!(
            "{} AND {} AND ({is_proxy} OR NOT {}) GROUP BY {MINUTE}, {RETENTION}, materialize({group}), class",
            self.records(),
            has(role::PARENT),
            awaits_callee()
        );
        self.insert(1, &values, &rows, parameters)
    }

    /// Writes [`Rollup::Calls`] and [`Rollup::OpenCalls`].
    pub(super) fn pair_calls(&self) -> Statement {
        let mut parameters = self.parameters.clone();
        let families = self.families(&mut parameters);
        // The row of open spans has their one id as its shape, and says in its place whether they are of a proxy.
        let of_shard = format!(
            "SELECT minute, retention, stream_group, is_closed, if(is_closed, shape, [shape[number]]) AS row_shape, \
             toUInt32(if(is_closed, number - 1, sorted[number].4)) AS row_place, any(family_stream) AS row_stream, \
             max(family_expires) AS row_expires, sumMapIf(map({}, toUInt64(1)), is_closed) AS row_buckets, \
             groupArrayIf((family, sorted[number].1, nanos), NOT is_closed) AS row_spans \
             FROM (SELECT *, {DURATIONS} FROM ({families})) {EACH_DURATION} WHERE is_closed OR number <= length(shape) \
             GROUP BY minute, retention, stream_group, is_closed, row_shape, row_place",
            bucket_start("nanos")
        );
        let name = format!("if(is_closed, '{}', '{}')", Rollup::Calls.name(), Rollup::OpenCalls.name());
        let values = [
            ("rollup_name", &name[..]),
            ("time", "toDateTime(minute * 60, 'UTC')"),
            ("expires", "row_expires"),
            ("retention", "retention"),
            ("stream_group", "stream_group"),
            ("stream", "row_stream"),
            ("shape", "row_shape"),
            ("place", "row_place"),
            ("buckets", "row_buckets"),
            ("open_spans", "row_spans"),
        ];
        self.insert(1, &values, &format!("FROM {}", self.view.client().on_each_shard(&of_shard)), parameters)
    }

    /// The families of one shard, without those that consist of a parent that awaits no callee. Members must agree in all that a query
    /// may select them by.
    fn families(&self, parameters: &mut Parameters) -> String {
        let group = self.stream_group(Rollup::Calls, parameters);
        let table = self.view.client().local_table("spans");
        let ends_in_minute = format!("duration < {MINUTE_NANOS} - toUnixTimestamp64Nano(time) % {MINUTE_NANOS}");
        // A message may get more consumers, and a failed or running call more attempts.
        let stays_open = format!(
            "if(is_parent, {} OR NOT ({ends_in_minute}), status = {} OR {})",
            has(role::SENDER),
            SpanStatus::Error.number(),
            has(role::LINKED)
        );
        let JoinedRoles { clause, member, has_role } = MemberRole::joined();
        let members = format!(
            "SELECT family, {member}, {MINUTE} AS minute, {RETENTION} AS retention, materialize({group}) AS stream_group, stream, sender, \
             roles, expires, role_number = 1 AS is_parent, {} AS awaits, {stays_open} AS stays_open FROM {table} {clause} \
             WHERE {} AND {} AND {has_role}",
            awaits_callee(),
            self.condition,
            has(role::PARENT | role::CHILD | role::LINKED)
        );
        let is_proxy = has(role::PROXY);
        // The outbound span of a sidecar does not answer its inbound one.
        format!(
            "SELECT family, minute, retention, stream_group, any(stream) AS family_stream, max(expires) AS family_expires, \
             groupArray(member) AS members, max(is_parent AND awaits) AS has_call, \
             toUInt8(if(has_call, NOT max(stays_open) AND (max(NOT is_parent AND NOT ({is_proxy})) OR min(sender) != max(sender)), \
             max(is_parent))) AS is_closed FROM ({members}) GROUP BY family, minute, retention, stream_group HAVING has_call OR NOT min(is_parent)"
        )
    }
}

/// The condition that a parent may count as unanswered without a child.
fn awaits_callee() -> String {
    let is_call = format!("kind IN ({}, {})", SpanKind::Client.number(), SpanKind::Producer.number());
    format!("({} OR ({is_call} AND NOT ({})))", has(role::PROXY), has(role::UNANSWERED))
}
