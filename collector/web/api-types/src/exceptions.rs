//! Exceptions in groups.

use crate::range::Range;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use wording::Wording;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Exceptions {
    /// Those that have returned, and then the most frequent first. New groups are listed even beyond `limit`, up to as many
    /// again.
    pub groups: Vec<ExceptionGroup>,
    /// The number of all groups that match.
    pub total: usize,
    /// How many groups of the range are in each state, whichever `state` was asked for.
    #[serde(default)]
    pub counts: ExceptionCounts,
    /// If `state` is `returned`, `resolved` or `ignored`: the groups in that state that did not occur in the range, the latest first.
    #[serde(default)]
    pub absent: Vec<ExceptionDecision>,
    /// Why no group has a decision, if their file is unreadable.
    #[serde(default)]
    pub problem: Option<String>,
    /// The same in each language.
    pub problem_wording: Option<Wording>,
    /// The name under which the caller's decisions are saved; `null` if it has no credentials.
    #[serde(default)]
    pub caller: Option<String>,
    /// Whether the caller has the scope `alerts`, which a decision needs.
    #[serde(default)]
    pub may_change: bool,
    /// The start of the first bucket of each `trend`.
    pub trend_start: Time,
    /// The width of a bucket.
    pub interval_ms: f64,
    /// The start of the time that was read, which is before the range if there is older data.
    pub known_from: Time,
    pub range: Range,
    #[serde(flatten)]
    pub effort: Effort,
}

/// The exceptions of one service that have the same type and the same innermost application frame.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExceptionGroup {
    /// Equal in all responses.
    pub id: String,
    /// Null unless the group is resolved or ignored, or has returned.
    #[serde(default)]
    pub decision: Option<ExceptionDecision>,
    pub service: Box<str>,
    /// Empty if no sender names it.
    #[serde(rename = "type")]
    pub kind: Box<str>,
    /// Such as `KeyError in price (views.py)`.
    pub title: String,
    /// Null without a stack trace. Such exceptions are grouped by the fixed words of their messages.
    pub frame: Option<StackFrame>,
    /// Occurrences in the range. Reports in one trace that are at most a second apart count once.
    pub count: usize,
    /// The occurrences in each bucket.
    pub trend: Vec<u64>,
    /// The first occurrence since `known_from`.
    pub first_seen: Time,
    pub last_seen: Time,
    /// It began in the range, after a time without it that is too long to be chance.
    pub is_new: bool,
    /// The values of `service.version`, in the order in which they first threw it.
    pub versions: Vec<Box<str>>,
    pub example: ExceptionExample,
    /// Finds the log records of this type whose stack trace mentions the frame; null if it was not logged.
    pub q_logs: Option<String>,
    /// The same for spans.
    pub q_spans: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct StackFrame {
    /// Empty for an anonymous function.
    pub function: Box<str>,
    pub file: Box<str>,
    pub line: Option<u32>,
    /// False if the stack trace has only frames of libraries; this is then the innermost one.
    pub is_application: bool,
    /// The index of its line in the example's stack trace, from 0.
    pub stack_line: usize,
}

/// The newest occurrence that has a trace, or else the newest.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExceptionExample {
    pub time: Time,
    pub message: Box<str>,
    /// Up to 64 KiB; empty without one.
    pub stack_trace: Box<str>,
    pub trace_id: Option<String>,
    pub span_id: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct ExceptionCounts {
    pub open: usize,
    pub returned: usize,
    pub resolved: usize,
    pub ignored: usize,
}

/// What a person has decided about a group.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ExceptionDecision {
    /// The id of the group.
    pub id: String,
    /// A group has `returned` if it has occurred after it was resolved.
    #[schemars(extend("enum" = ["returned", "resolved", "ignored"]))]
    pub state: String,
    pub service: String,
    pub title: String,
    /// When it was resolved or ignored.
    pub time: Time,
    /// Empty if the author gave no name.
    pub by: String,
    /// The versions that may still throw a resolved exception.
    pub old_versions: Vec<Box<str>>,
    /// When it stops being ignored; null for never.
    pub until: Option<Time>,
}

/// Names a group of exceptions.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExceptionId {
    pub id: String,
}

/// A group to resolve. `id`, `service` and `title` are those of the group.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ResolveException {
    pub id: String,
    pub service: String,
    pub title: String,
    /// If the fix is not deployed yet: the values of `service.version` that may still throw it.
    #[serde(default)]
    pub old_versions: Vec<Box<str>>,
    /// The author. With authentication, the name of the credential is used instead.
    pub by: Option<String>,
}

/// A group to ignore. `id`, `service` and `title` are those of the group.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IgnoreException {
    pub id: String,
    pub service: String,
    pub title: String,
    /// For how long, such as `7d`; by default for ever.
    #[serde(rename = "for")]
    pub duration: Option<String>,
    /// The author. With authentication, the name of the credential is used instead.
    pub by: Option<String>,
}
