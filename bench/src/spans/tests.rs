use super::services::SERVICES;
use super::traces::{Fate, Work};
use super::*;
use std::collections::HashSet;

fn day() -> SpanDay {
    SpanDay::new(20_000, Timestamp::from_seconds(1_767_225_600))
}

/// Figures are comparable only while this is unchanged. After changing the generator, measure again and say so.
#[test]
fn the_traces_that_are_measured_are_those_that_were_measured_before() {
    assert_eq!(hash(), 5_442_850_619_616_985_773);
}

#[test]
fn a_trace_is_a_tree_of_3_to_25_spans_within_its_root_and_the_day() {
    let day = day();
    let mut sizes = HashSet::new();
    let mut services = HashSet::new();
    let mut failed = 0;
    let end = day_range(&day).end.0;
    for number in 0..day.traces.count() {
        let trace = day.traces.trace(number);
        assert_eq!(trace.spans.len(), day.traces.size(number));
        sizes.insert(trace.spans.len());
        failed += u64::from(trace.spans[0].fate != Fate::Fine);
        for (index, span) in trace.spans.iter().enumerate() {
            services.insert(span.service);
            assert!(span.start >= day.start().0 && span.start < end && span.duration > 0);
            let Some(parent) = span.parent.map(|parent| (parent, &trace.spans[parent])) else {
                assert_eq!(index, 0);
                continue;
            };
            assert!(parent.0 < index && parent.1.start <= span.start);
            match (parent.1.work, span.work) {
                (Work::Call { service, route }, work) => {
                    assert_eq!((span.service, work), (service, Work::Serve(route)), "a call has one answer");
                }
                (_, work) => assert!(span.service == parent.1.service && !matches!(work, Work::Serve(_))),
            }
        }
    }
    assert_eq!((sizes.iter().min(), sizes.iter().max()), (Some(&3), Some(&25)));
    assert_eq!(services.len(), SERVICES.len());
    assert!(
        (day.traces.count() / 100..day.traces.count() / 25).contains(&failed),
        "{failed} of {}",
        day.traces.count()
    );
}

#[test]
fn spans_have_the_size_of_real_ones_and_a_trace_comes_in_several_requests() {
    let day = day();
    let requests = day.batch(0);
    assert_eq!(requests.len(), 4);
    let spans: usize = (0..BATCH_TRACES).map(|number| day.traces.size(number)).sum();
    let mean = requests.iter().map(Vec::len).sum::<usize>() / spans;
    assert!((350..480).contains(&mean), "{mean} bytes a span");
}

#[test]
fn what_is_known_is_what_the_spans_say() {
    let day = day();
    let known = ExpectedResults::new(&day.traces, 10);
    let all: Vec<_> = (0..day.traces.count()).map(|number| day.traces.trace(number)).collect();
    let since = day.start().0 + 5 * 60_000_000_000;
    let spans = all.iter().flat_map(|trace| &trace.spans);
    let mut durations: Vec<i64> =
        spans.clone().filter(|span| span.service == 3 && span.start >= since).map(|span| span.duration).collect();
    durations.sort_unstable();
    durations.reverse();
    assert_eq!(known.slowest(3, 5), durations[..20]);
    let calls = spans.filter(|span| matches!(span.work, Work::Call { .. } | Work::Query(_)));
    let hours: u64 = (0..24).flat_map(|hour| known.calls(hour * 60)).map(|(_, _, requests, _)| requests).sum();
    assert_eq!(hours, calls.count() as u64);
    let failed = known.failed(0, i64::MAX);
    let newest = all.iter().rev().find(|trace| trace.spans[0].fate != Fate::Fine).unwrap();
    assert_eq!((failed.len(), failed[0]), (20, newest.id));
}
