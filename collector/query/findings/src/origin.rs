//! Where in a trace a failure began, and which services passed trouble on. For delays see [`super::time_spent`].
//!
//! A proxy's span for a request stands for its attempts too, so trouble that begins in an attempt is attributed to it.

use crate::candidates::Trouble;
use crate::fault::Detail;
use crate::operations::Operation;
use crate::sample::Sample;
use model::{ProxyRefusal, ProxyRole, SpanKind};

/// The status with which a proxy answers when it has no host, or a circuit breaker is open.
const UNAVAILABLE: u16 = 503;
/// The longest way down to an origin.
const DEPTH_MAX: usize = 128;

/// The span at which trouble is reported.
#[derive(Debug, PartialEq)]
pub(crate) struct Origin {
    pub(crate) span: usize,
    /// For a call, the service that is to blame for it.
    pub(crate) callee: Option<Box<str>>,
    pub(crate) detail: Option<Detail>,
}

impl Origin {
    pub(crate) fn at(span: usize) -> Origin {
        Origin { span, callee: None, detail: None }
    }
}

/// Follows a failure down from a span to where it began.
///
/// `is_unusual` tells whether work failed more than at other times: work that always fails is not a cause.
pub(crate) fn find_failure_origin(sample: &Sample, from: usize, is_unusual: &dyn Fn(&Operation) -> bool) -> usize {
    // Descend to the deepest unusual failure. Then step back up from a driver's step, a duplicate span or a proxy's
    // attempt to the span that stands for the whole call.
    let deepest = std::iter::successors(Some(from), |at: &usize| {
        // A callee that fails long after its caller gave up is not why the call failed.
        let mut failed = failed_below(sample, *at).into_iter();
        failed.find(|child| is_unusual(sample.operation(*child)) && !outlasts_call(sample, *child, *at))
    })
    .take(DEPTH_MAX)
    .last()
    .unwrap_or(from);
    let at = counted(sample, call_of_step(sample, deepest));
    let at = request_of_attempt(sample, at).filter(|request| sample.class(*request).is_error).unwrap_or(at);
    // People know the route, not the middleware that happened to record the error.
    let request = sample.request(at);
    let is_in_request = !sample.operation(at).is_outgoing() && sample.class(request).is_error;
    if is_in_request && is_unusual(sample.operation(request)) { request } else { at }
}

fn outlasts_call(sample: &Sample, response: usize, call: usize) -> bool {
    sample.operation(call).is_outgoing()
        && !sample.is_one_service(response, call)
        && sample.spans[response].nanos / 2 > sample.spans[call].nanos
}

/// The failed spans that a span may have failed for. The last one comes first, since earlier failures were retried.
fn failed_below(sample: &Sample, at: usize) -> Vec<usize> {
    // Frameworks give only some of their layers a status.
    let layers = sample.walk(at, |child| is_layer(sample, child, at) && !sample.class(child).is_error);
    let below =
        layers.into_iter().flat_map(|layer| sample.children(layer)).filter(|child| sample.class(*child).is_error);
    // A driver's steps within a call say less than the call.
    let is_call = sample.operation(at).is_outgoing();
    let mut failed: Vec<usize> = below.filter(|child| !(is_call && is_layer(sample, *child, at))).collect();
    // A dead end is tried after the span that leads to the callee.
    failed.sort_by_key(|child| (is_dead_end(sample, *child), std::cmp::Reverse(sample.spans[*child].end())));
    failed
}

/// Whether the span is a duplicate without children.
fn is_dead_end(sample: &Sample, at: usize) -> bool {
    sample.operation(at).is_duplicate && sample.children(at).next().is_none()
}

/// Whether a span failed after a call of its own had failed.
pub(crate) fn fails_in_call(sample: &Sample, at: usize) -> bool {
    let below = std::iter::successors(Some(at), |above| failed_below(sample, *above).first().copied());
    below.take(16).any(|span| sample.operation(span).is_outgoing())
}

/// Whether a span is a step within the service of another.
fn is_layer(sample: &Sample, span: usize, of: usize) -> bool {
    matches!(sample.class(span).kind, SpanKind::Internal | SpanKind::Unspecified) && sample.is_one_service(span, of)
}

/// The call that a driver's step, such as opening a socket, belongs to. Any other span stands for itself.
pub(crate) fn call_of_step(sample: &Sample, at: usize) -> usize {
    sample
        .parent(at)
        .filter(|above| is_layer(sample, at, *above) && sample.operation(*above).is_outgoing())
        .unwrap_or(at)
}

/// The span that counts for a call: the outer one, if this one is a duplicate within it.
pub(crate) fn counted(sample: &Sample, span: usize) -> usize {
    std::iter::successors(Some(span), |at: &usize| {
        sample.parent(*at).filter(|above| sample.operation(*at).is_duplicate && sample.operation(*above).is_outgoing())
    })
    .take(DEPTH_MAX)
    .last()
    .unwrap_or(span)
}

/// The proxy's span for the whole request, if this is one of its attempts.
pub(crate) fn request_of_attempt(sample: &Sample, at: usize) -> Option<usize> {
    let operation = sample.operation(at);
    let parent = sample.parent(at)?;
    let above = sample.operation(parent);
    (operation.proxy.is_some()
        && operation.kind.is_call()
        && (operation.proxy, &operation.service) == (above.proxy, &above.service))
        .then_some(parent)
}

/// Whether a failed call got no answer: it failed on its way, or took too long.
pub(crate) fn is_unanswered(sample: &Sample, at: usize) -> bool {
    let operation = sample.operation(at);
    let is_call = operation.is_outgoing() || (operation.proxy.is_some() && operation.peer.is_some());
    is_call && !sample.spans[at].status.is_some_and(|status| status.is_client_error()) && sample.answers(at).is_empty()
}

/// The service that was still working on a failed call when its caller gave up.
pub(crate) fn late_callee(sample: &Sample, call: usize) -> Option<Box<str>> {
    let span = &sample.spans[call];
    if !sample.operation(call).is_outgoing() || span.status.is_some_and(|status| status.is_client_error()) {
        return None;
    }
    // A callee that notices the closed connection ends together with the call.
    let late =
        sample.answers(call).into_iter().find(|response| sample.spans[*response].nanos >= span.nanos / 10 * 9)?;
    Some(sample.operation(late).service.clone())
}

/// Whether a gateway or a service mesh refused a call itself, or had no host to serve it.
pub(crate) fn is_refused(sample: &Sample, at: usize) -> bool {
    refusal(sample, at).is_some() || sample.spans[at].status.is_some_and(|status| status.code == UNAVAILABLE)
}

/// Why a proxy refused a call. Also returns the callee's service if it was the callee's proxy.
pub(crate) fn refusal(sample: &Sample, at: usize) -> Option<(ProxyRefusal, Option<&str>)> {
    if let Some(refusal) = sample.class(at).facts.refusal {
        return Some((refusal, None));
    }
    for child in sample.children(at) {
        if let Some(refusal) = sample.class(child).facts.refusal
            && sample.operation(child).proxy == Some(ProxyRole::Outbound)
        {
            return Some((refusal, None));
        }
    }
    for response in sample.answers(at) {
        if let Some(refusal) = sample.class(response).facts.refusal {
            return Some((refusal, Some(&*sample.operation(response).service)));
        }
    }
    None
}

/// The nearest and the outermost request that failed or waited because of a span.
pub(crate) fn requests_above(sample: &Sample, from: usize, trouble: Trouble) -> Vec<usize> {
    let mut requests =
        hit_above(sample, from, trouble).into_iter().filter(|above| sample.class(*above).kind.is_request());
    [requests.next(), requests.next_back()].into_iter().flatten().collect()
}

/// The other services above a span that failed too, or waited; the nearest first.
pub(crate) fn passed_on_by(sample: &Sample, from: usize, trouble: Trouble) -> Vec<Box<str>> {
    let mut services: Vec<Box<str>> = Vec::new();
    for above in hit_above(sample, from, trouble) {
        let service = &sample.operation(above).service;
        if !sample.is_one_service(above, from) && !sample.operation(above).is_delivery() && !services.contains(service)
        {
            services.push(service.clone());
        }
    }
    services
}

/// The ancestors of a span that failed too, or waited for it; the nearest first.
fn hit_above(sample: &Sample, from: usize, trouble: Trouble) -> Vec<usize> {
    let mut hit = Vec::new();
    let mut below = from;
    for above in sample.ancestors(from) {
        let is_hit = match trouble {
            Trouble::Failure => sample.class(above).is_error,
            // An ancestor waited if the slow span accounts for more than a quarter of its duration. A child in the same
            // service that takes over twice as long as its parent ran in the background.
            Trouble::Delay(_) => {
                let outer = sample.spans[above].nanos;
                let inner = sample.spans[from].nanos;
                let outlives = sample.is_one_service(above, below) && sample.spans[below].nanos / 2 > outer;
                inner > outer / 4 && !outlives
            }
        };
        // The sender of a message does not wait for its consumer.
        if sample.class(below).kind == SpanKind::Consumer || !(is_hit || is_layer(sample, above, below)) {
            break;
        }
        if is_hit {
            hit.push(above);
        }
        below = above;
    }
    hit
}
