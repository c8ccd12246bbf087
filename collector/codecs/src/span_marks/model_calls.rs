//! Leaves one counted span for each call to a language model.
//!
//! A framework, an instrumentation and the provider's SDK may each report the call, within each other or side by side. The innermost
//! report counts, because an outer one may add up several calls. HTTP spans never count: they are attempts, and that of a stream ends
//! with the headers of the response.
//!
//! docs/design/ingestion.md#failures-and-calls has the alternatives. Start at [`mark`].

use super::{Call, are_libraries_of_one_process, calling_service, span_key};
use basics::TextHash;
use model::{DUPLICATE_CALL, DecodedRecords, ModelCall, ModelCallReader, PeerKind, SpanKind};
use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

/// Most layers around a span that are followed. It also ends a cycle of parent ids.
const LAYERS_MAX: usize = 8;
/// Most running model calls that a sibling is compared with. The siblings of further ones count as calls.
const RUNNING_MAX: usize = 64;

/// The ends of the paths of model APIs, each with the provider that defined it.
const API_PATHS: [(&str, &str); 9] = [
    ("/chat/completions", "openai"),
    ("/v1/completions", "openai"),
    ("/v1/responses", "openai"),
    ("/v1/embeddings", "openai"),
    ("/v1/messages", "anthropic"),
    (":generateContent", "gcp.gemini"),
    (":streamGenerateContent", "gcp.gemini"),
    ("/converse", "aws.bedrock"),
    ("/converse-stream", "aws.bedrock"),
];

/// A client span that may be a model call or one of its attempts.
struct Layer<'a> {
    call: &'a Call<'a>,
    service: Option<&'a str>,
    model: Option<ModelCall<'a>>,
    host: Option<&'a str>,
    /// The provider whose API has the path of its URL.
    api: Option<&'static str>,
    /// The index of the layer around it.
    outer: Option<usize>,
}

/// The server that a span calls.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Server<'a> {
    pub(super) host: Option<&'a str>,
    /// The provider whose API has the path of its URL.
    pub(super) api: Option<&'static str>,
}

impl<'a> Server<'a> {
    pub(super) fn called_in(batch: &'a DecodedRecords, row: usize) -> Server<'a> {
        let url = find_attribute(batch, row, ["url.full", "http.url"]).unwrap_or("");
        let url = url.split(['?', '#']).next().unwrap_or(url);
        let url_host = url.split_once("://").and_then(|(_, rest)| rest.split([':', '/']).next());
        Server {
            host: find_attribute(batch, row, ["server.address", "net.peer.name"]).or(url_host),
            api: API_PATHS.iter().find(|(path, _)| url.ends_with(path)).map(|(_, provider)| *provider),
        }
    }
}

/// Gives the kind `client` to the model calls that were sent as `internal`, and returns their rows.
pub(super) fn make_client_spans(batch: &mut DecodedRecords) -> Vec<usize> {
    let Some(models) = ModelCallReader::new(&batch.attributes) else { return Vec::new() };
    let mut rows = Vec::new();
    for (row, kind) in batch.spans.kind.iter_mut().enumerate() {
        if *kind == SpanKind::Internal.number() && models.read(row).is_some() {
            *kind = SpanKind::Client.number();
            rows.push(row);
        }
    }
    rows
}

/// Marks the attempts and the repeated reports of model calls.
pub(super) fn mark(batch: &DecodedRecords, models: &ModelCallReader<'_>, calls: &mut [Call<'_>]) {
    let to_servers = calls.iter().filter(|call| call.facts.peer == Some(PeerKind::External));
    let mut layers: Vec<Layer<'_>> = to_servers.map(|call| Layer::new(batch, models, call)).collect();
    layers
        .sort_unstable_by_key(|layer| (layer.parent_key(), layer.call.start, Reverse(layer.call.end), layer.call.row));
    link_children(&mut layers);
    link_siblings(batch, &mut layers);
    let duplicates = find_duplicates(&layers);
    for call in calls.iter_mut().filter(|call| duplicates.contains(&call.row)) {
        call.uncounted = Some(DUPLICATE_CALL);
    }
}

impl<'a> Layer<'a> {
    fn new(batch: &'a DecodedRecords, models: &ModelCallReader<'a>, call: &'a Call<'a>) -> Layer<'a> {
        let Server { host, api } = Server::called_in(batch, call.row);
        Layer { call, service: calling_service(batch, call), model: models.read(call.row), host, api, outer: None }
    }

    /// Spans without a parent all have `None`, and are siblings: outside any span, each library begins a trace of its own.
    fn parent_key(&self) -> Option<u128> {
        let (trace, _, parent) = self.call.ids;
        (*parent != [0; 8]).then(|| span_key(trace, parent))
    }

    fn provider(&self) -> Option<&'a str> {
        self.model.map(|model| model.provider)
    }

    fn has_tokens(&self) -> bool {
        self.model.is_some_and(|model| model.tokens.iter().any(|count| *count > 0))
    }

    fn may_share_host(&self, other: &Layer<'_>) -> bool {
        self.host.is_none() || other.host.is_none() || self.host == other.host
    }
}

fn find_attribute<'a>(batch: &'a DecodedRecords, row: usize, wanted: [&str; 2]) -> Option<&'a str> {
    let rows = &batch.attributes;
    for entry in rows.entries(row) {
        let key = rows.keys.get(*rows.key.get(entry)? as usize)?;
        if wanted.contains(&&**key) {
            return Some(rows.text.get(entry));
        }
    }
    None
}

/// Links each layer to its parent.
fn link_children(layers: &mut [Layer<'_>]) {
    let mut indexes: HashMap<_, usize, TextHash> = HashMap::default();
    for (index, layer) in layers.iter().enumerate() {
        let (trace, id, _) = layer.call.ids;
        indexes.insert((layer.service, span_key(trace, id)), index);
    }
    for layer in layers {
        layer.outer = layer.parent_key().and_then(|parent| indexes.get(&(layer.service, parent)).copied());
    }
}

/// Links layers to the sibling around them. An instrumentation that does not make its span the current one has no children.
///
/// `layers` are sorted by parent and start.
fn link_siblings(batch: &DecodedRecords, layers: &mut [Layer<'_>]) {
    let mut running: Vec<(usize, &Layer<'_>)> = Vec::new();
    let mut links = Vec::new();
    for (index, inner) in layers.iter().enumerate() {
        running.retain(|(_, outer)| outer.parent_key() == inner.parent_key() && outer.call.end >= inner.call.start);
        let around = running.iter().filter(|(_, outer)| encloses_sibling(batch, outer, inner));
        let closest = around.min_by_key(|(_, outer)| outer.call.end).map(|(outer_index, _)| *outer_index);
        if let Some(outer_index) = closest {
            links.push((index, outer_index));
        }
        if inner.model.is_none() {
            continue;
        }
        // Concurrent calls enclose each other too, so a report is paired only once.
        match closest {
            Some(paired) => running.retain(|(outer_index, _)| *outer_index != paired),
            None if running.len() < RUNNING_MAX => running.push((index, inner)),
            None => {}
        }
    }
    for (index, outer_index) in links {
        if let Some(inner) = layers.get_mut(index) {
            inner.outer = Some(outer_index);
        }
    }
}

/// Whether another library reports the model call `outer`, or an attempt of it, within its time.
fn encloses_sibling(batch: &DecodedRecords, outer: &Layer<'_>, inner: &Layer<'_>) -> bool {
    let has_same_callee =
        if inner.model.is_some() { inner.provider() == outer.provider() } else { inner.api.is_some() };
    has_same_callee
        && outer.may_share_host(inner)
        && inner.call.end <= outer.call.end
        && are_libraries_of_one_process(batch, outer.call, inner.call)
}

/// What the layers within a model call show.
#[derive(Debug, Clone, Copy, Default)]
struct Contents<'a> {
    /// The host of a request to a model API.
    api_host: Option<&'a str>,
    has_successful_call: bool,
    has_tokens: bool,
}

/// The model calls around a layer, the innermost first.
fn models_around<'l, 'a>(layers: &'l [Layer<'a>], inner: &'l Layer<'a>) -> impl Iterator<Item = &'l Layer<'a>> {
    let around = std::iter::successors(Some(inner), |layer| layers.get(layer.outer?)).skip(1).take(LAYERS_MAX);
    around.filter(|outer| outer.model.is_some())
}

/// Returns the rows of the linked layers that do not count.
fn find_duplicates(layers: &[Layer<'_>]) -> HashSet<usize, TextHash> {
    let mut by_row: HashMap<usize, Contents<'_>, TextHash> = HashMap::default();
    for inner in layers {
        for outer in models_around(layers, inner) {
            let contents = by_row.entry(outer.call.row).or_default();
            contents.api_host = contents.api_host.or(inner.api.and(inner.host));
            contents.has_successful_call |= inner.model.is_some() && !inner.call.is_failed;
            contents.has_tokens |= inner.has_tokens();
        }
    }
    let contents = |outer: &Layer<'_>| by_row.get(&outer.call.row).copied().unwrap_or_default();
    let mut rows = HashSet::default();
    for inner in layers {
        if models_around(layers, inner).any(|outer| is_attempt(inner, outer, contents(outer))) {
            rows.insert(inner.call.row);
        } else if inner.model.is_some() {
            rows.extend(models_around(layers, inner).map(|outer| outer.call.row));
        }
    }
    rows
}

/// Whether a layer is only a part of the model call around it.
fn is_attempt(inner: &Layer<'_>, outer: &Layer<'_>, contents: Contents<'_>) -> bool {
    if inner.model.is_none() {
        // An SDK may call the application's tools within its span.
        let is_other_host = inner.host.zip(contents.api_host).is_some_and(|(host, api_host)| host != api_host);
        return inner.may_share_host(outer) && (inner.api.is_some() || !is_other_host);
    }
    // Only the outer layer has read the response. A framework may name itself as the provider.
    if outer.has_tokens() && !contents.has_tokens {
        return true;
    }
    let is_retried =
        outer.has_tokens() || (inner.call.is_failed && !outer.call.is_failed && contents.has_successful_call);
    inner.provider() == outer.provider() && !inner.has_tokens() && is_retried
}
