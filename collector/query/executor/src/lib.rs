//! Executes queries over log records and spans: searches, counts, pipes and traces.
//!
//! A query runs on a snapshot: immutable batches, read without a lock. Every query reads it through the one loop in
//! `scan.rs`: newest first, stopping as soon as nothing newer can follow, or in any order on several workers.
//!
//! Always true:
//! - answers are exact: [`model::Filter`] defines what matches, and records come in the order of their positions;
//! - a search ends soon after its deadline, its memory or its caller is gone: every loop checks [`QueryGuard`];
//! - an incomplete result says why ([`CutShort`]), and `next` continues where it stopped;
//! - no text, number or filter makes it panic; what it holds for a result is charged to the guard's memory.
//!
//! Not done here: the language (`search-lang`), the columns of a record (`record-store`), the operators of filters
//! (`filter`), services and findings (`insights`, `findings`), JSON (`api`).
//!
//! Start at [`search`], [`histogram`], [`pipeline`] and [`matching`], for spans at [`traces`]. The pipes are listed in
//! `pipeline.rs`. LogQL starts at [`lines`].

mod arrivals;
mod compensated_sum;
mod context;
mod export;
mod fields;
mod filter_fields;
mod found_rows;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod histogram;
mod limits;
mod lines;
mod matching;
mod newest;
mod patterns;
mod pipeline;
mod quantile_sketch;
mod result;
mod rollups;
mod sample;
mod sampling_probe;
mod scan;
mod search;
mod sequences;
mod skeleton_cache;
mod summaries;
mod tail;
mod traces;
mod work;

pub use arrivals::ArrivalCursor;
pub use context::{ContextRequest, ContextResult, context};
pub use export::{ExportEnd, ExportRequest, ExportResult, ExportRow, export};
pub use fields::{FieldFacts, FieldsRequest, FieldsResult, fields};
pub use filter::{CutShort, Fetches, Job, QueryError, QueryGuard, SeriesGuard, WorkerPool};
pub use histogram::{HistogramBucket, HistogramRequest, HistogramResult, histogram};
pub use limits::{SPANSET_SPANS_MAX, TRACE_SERIES_MAX};
pub use lines::{
    CountRequest, CountResult, LineSteps, LinesRequest, RangeRequest, Windows, count_lines, count_range,
    count_weighted_range, label_keys, lines,
};
pub use matching::{MatchingRequest, MatchingResult, matching};
pub use patterns::{PatternFacts, PatternsRequest, PatternsResult, patterns};
pub use pipeline::{
    Arrivals, Cell, GroupTexts, PipelineRecord, PipelineRequest, PipelineResult, PipelineRows, RuleRequest, RuleResult,
    SlidingRequest, pipeline, rule_pipeline, sliding,
};
pub use sample::{SampleRequest, SampleResult, sample};
pub use sampling_probe::{has_any_sampled, is_sampled};
pub use search::{SearchRequest, SearchResult, search};
pub use sequences::Sequences;
pub use tail::{TailRequest, TailResult, tail};
pub use traces::{
    ClockSkew, MatchedSet, RootSpan, ServiceShare, SpansetsRequest, SpansetsResult, TraceMetricRequest,
    TraceMetricResult, TraceResult, TraceSeries, TraceSummary, TracesOrder, TracesRequest, TracesResult, spansets,
    trace, trace_logs, trace_metric, traces,
};
pub use work::Work;

/// What another crate needs to implement its own kind of query.
pub mod scanning {
    pub use crate::fields::{RecordFields, first_value};
    pub use crate::limits::ENTRY_BYTES;
    pub use crate::matching::collect_matches;
    pub use crate::newest::Newest;
    pub use crate::patterns::{
        CountedPattern, JoinedPattern, PatternCell, PatternGrouping, count_patterns, group_shapes,
        has_spaced_variables, join_patterns,
    };
    pub use crate::sample::scrambled;
    pub use crate::scan::{
        Accumulator, HeldMemory, Matches, ParallelAccumulator, Progress, Scan, ScanResult, SummaryAccumulator, Window,
        prefetching, scan_all,
    };
    pub use crate::summaries::{SummarizedPiece, SummaryTable, scan_with_summaries};
    pub use crate::traces::trace_id_filter;
    pub use filter::Stop;
}

#[cfg(test)]
mod tests;
