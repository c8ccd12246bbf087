//! Reads the few attributes of a record that tell of a proxy, and finds the relatives of a span within its request.

use model::{DecodedRecords, PROXY_REFUSAL_KEY, ProxyRole, SpanKind, ValueKind};
use std::cell::OnceCell;

/// What a record says. A text that it lacks is empty.
#[derive(Debug, Default)]
pub(super) struct Tags<'a> {
    pub(super) row: usize,
    pub(super) name: &'a str,
    pub(super) kind: SpanKind,
    pub(super) component: &'a str,
    pub(super) node_id: &'a str,
    pub(super) cluster: &'a str,
    pub(super) flags: &'a str,
    pub(super) canonical_service: &'a str,
    pub(super) namespace: &'a str,
    pub(super) direction: &'a str,
    pub(super) url: &'a str,
    /// Why the response is what it is, where the operator has added a tag for that; else the message of gRPC.
    pub(super) details: &'a str,
    pub(super) refusal: &'a str,
    pub(super) status: Option<u64>,
    pub(super) response_bytes: Option<u64>,
}

#[derive(Debug, Clone, Copy)]
enum Tag {
    Component,
    NodeId,
    Cluster,
    Flags,
    CanonicalService,
    Namespace,
    Direction,
    Url,
    Details,
    Refusal,
    Status,
    ResponseBytes,
}

fn tag_from_key(key: &str) -> Option<Tag> {
    Some(match key {
        "component" => Tag::Component,
        "node_id" => Tag::NodeId,
        "upstream_cluster" | "upstream_cluster.name" => Tag::Cluster,
        "response_flags" => Tag::Flags,
        "istio.canonical_service" => Tag::CanonicalService,
        "istio.namespace" => Tag::Namespace,
        "direction" => Tag::Direction,
        "http.url" | "url.full" => Tag::Url,
        "response_code_details" | "grpc.message" => Tag::Details,
        PROXY_REFUSAL_KEY => Tag::Refusal,
        _ if model::conventions::HTTP_STATUS.contains(&key) => Tag::Status,
        "response_size" | "http.response.body.size" => Tag::ResponseBytes,
        _ => return None,
    })
}

/// The records of a request.
pub(super) struct Spans<'a> {
    batch: &'a DecodedRecords,
    /// By the number of a key.
    tags: Vec<Option<Tag>>,
    /// Rows, sorted by their span ids. Few requests need it.
    by_id: OnceCell<Vec<usize>>,
    /// Sorted. Few requests need it.
    parent_ids: OnceCell<Vec<[u8; 8]>>,
    /// By row, for the parents that were looked up.
    directions: OnceCell<Vec<OnceCell<ProxyRole>>>,
}

impl<'a> Spans<'a> {
    pub(super) fn from_batch(batch: &'a DecodedRecords) -> Spans<'a> {
        let tags = batch.attributes.keys.iter().map(|key| tag_from_key(key)).collect();
        Spans { batch, tags, by_id: OnceCell::new(), parent_ids: OnceCell::new(), directions: OnceCell::new() }
    }

    pub(super) fn tags(&self, row: usize) -> Tags<'a> {
        let rows = &self.batch.attributes;
        let kind =
            self.batch.spans.kind.get(row).map_or(SpanKind::Unspecified, |kind| SpanKind::from_number((*kind).into()));
        let mut tags = Tags { row, name: self.batch.body.get(row), kind, ..Tags::default() };
        for entry in rows.entries(row) {
            let Some(Some(tag)) = rows.key.get(entry).and_then(|key| self.tags.get(*key as usize)) else { continue };
            let text = rows.text.get(entry);
            // Proxies send numbers as text; a collector on the way may have parsed them.
            let number = || match rows.kind.get(entry) {
                Some(ValueKind::Int) => rows.bits.get(entry).copied(),
                _ => text.parse().ok(),
            };
            match tag {
                Tag::Component => tags.component = text,
                Tag::NodeId => tags.node_id = text,
                Tag::Cluster => tags.cluster = text,
                Tag::Flags => tags.flags = text,
                Tag::CanonicalService => tags.canonical_service = text,
                Tag::Namespace => tags.namespace = text,
                Tag::Direction => tags.direction = text,
                Tag::Url => tags.url = text,
                Tag::Details => tags.details = text,
                Tag::Refusal => tags.refusal = text,
                Tag::Status => tags.status = number(),
                Tag::ResponseBytes => tags.response_bytes = number(),
            }
        }
        tags
    }

    /// The text of any other attribute of a record.
    pub(super) fn text(&self, row: usize, key: &str) -> Option<&'a str> {
        let rows = &self.batch.attributes;
        let key_of = |entry: usize| rows.keys.get(*rows.key.get(entry)? as usize);
        let entry = rows.entries(row).find(|entry| key_of(*entry).is_some_and(|found| **found == *key))?;
        Some(rows.text.get(entry)).filter(|text| !text.is_empty())
    }

    /// The direction of a span's parent. It is decided once, because a large parent may have many children.
    pub(super) fn direction_of_parent(
        &self,
        row: usize,
        decide: impl FnOnce(&Tags<'a>) -> ProxyRole,
    ) -> Option<ProxyRole> {
        let parent = self.parent(row)?;
        let directions = self.directions.get_or_init(|| vec![OnceCell::new(); self.batch.len()]);
        Some(*directions.get(parent)?.get_or_init(|| decide(&self.tags(parent))))
    }

    /// The row of a span's parent.
    fn parent(&self, row: usize) -> Option<usize> {
        let ids = &self.batch.span_id;
        let by_id = self.by_id.get_or_init(|| {
            let mut rows: Vec<usize> = (0..ids.len()).collect();
            rows.sort_unstable_by_key(|row| (ids.get(*row), *row));
            rows
        });
        let wanted = self.batch.spans.parent_span_id.get(row).filter(|id| **id != [0; 8]);
        let found = *by_id.get(by_id.partition_point(|row| ids.get(*row) < wanted))?;
        (ids.get(found) == wanted).then_some(found)
    }

    /// True when a span of the request has this one as its parent.
    pub(super) fn has_child(&self, row: usize) -> bool {
        let parent_ids = self.parent_ids.get_or_init(|| {
            let mut ids = self.batch.spans.parent_span_id.clone();
            ids.sort_unstable();
            ids
        });
        self.batch.span_id.get(row).is_some_and(|id| parent_ids.binary_search(id).is_ok())
    }
}
