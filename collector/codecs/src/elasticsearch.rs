//! Documents for Elasticsearch, translated into OTLP log records.
//!
//! A document that is not JSON is kept as a plain line. Some clients answer the refusal of one item by sending the whole batch
//! again, for ever. A document is never split or truncated, because its item can say that it was rejected.
//!
//! Source: "Bulk index or delete documents" in Elasticsearch's API reference.

use crate::CodecError;
use crate::limits::{DOCUMENT_ID_BYTES_MAX, INDEX_BYTES_MAX, RECORDS_MAX};
use crate::otlp::records::{RejectReason, Rejection};
use crate::protobuf::text;
use crate::service_name;
use crate::translation::RequestBuilder;
use crate::translation::document::Document;
use model::{Zone, json};
use std::borrow::Cow;
use std::ops::Range;

const NO_ACTION: &str = "the first line must be an action such as {\"create\":{}}, with its document on the next line; \
    to load a file of JSON lines, use `outrigger send`";

/// What an item of a bulk request asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Action {
    Index,
    Create,
    Update,
    Delete,
}

impl Action {
    /// As requests and responses write it.
    pub fn name(self) -> &'static str {
        match self {
            Action::Index => "index",
            Action::Create => "create",
            Action::Update => "update",
            Action::Delete => "delete",
        }
    }
}

/// Where a document is to be stored. A missing text is empty.
#[derive(Debug, Clone, Copy, Default)]
pub struct DocumentAddress<'a> {
    /// The name of its index.
    pub index: &'a str,
    /// Its `_id`.
    pub id: &'a str,
}

/// The action line of an item. Texts still have their escapes.
#[derive(Debug, Clone, Copy)]
struct ActionLine<'a> {
    action: Action,
    index: Option<&'a str>,
    id: &'a str,
}

/// An item of a bulk request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Item {
    /// What it asks for.
    pub action: Action,
    /// False for an update, a deletion, and an action without a document.
    pub is_record: bool,
}

/// The items of a bulk request, and where their records are in its translation.
#[derive(Debug)]
pub struct Bulk {
    /// In the order in which they were sent.
    pub items: Vec<Item>,
    /// The indexes of the documents, in the order of the translation's records.
    order: Vec<Range<usize>>,
}

impl Bulk {
    /// The memory that it holds, and that [`Bulk::rejected_documents`] may allocate.
    pub fn memory_bytes(&self) -> usize {
        let rejected_bytes = self.items.len() * size_of::<(usize, RejectReason)>();
        self.items.capacity() * size_of::<Item>() + self.order.capacity() * size_of::<Range<usize>>() + rejected_bytes
    }

    /// Maps the rejections of the translation, in ascending order, to indexes among the items that are records, also ascending.
    pub fn rejected_documents(&self, rejections: &[Rejection]) -> Vec<(usize, RejectReason)> {
        let mut rejected = Vec::with_capacity(rejections.len());
        let mut rejections = rejections.iter().peekable();
        for (ordinal, index) in self.order.iter().cloned().flatten().enumerate() {
            if let Some(rejection) = rejections.next_if(|rejection| rejection.ordinal as usize == ordinal) {
                rejected.push((index, rejection.reason));
            }
        }
        rejected.sort_unstable();
        rejected
    }
}

/// Translates a bulk request, and returns its items. `index` is the one that its path names.
///
/// # Errors
/// When the body does not begin with an action, has too many items, or grows beyond the builder's limit.
pub fn from_bulk(body: &[u8], index: &str, out: &mut RequestBuilder) -> Result<Bulk, CodecError> {
    let body = body_text(body, out)?;
    let mut lines = split_lines(&body).peekable();
    let mut items = Vec::new();
    let mut previous = None;
    while let Some(line) = lines.next() {
        // Most requests repeat one action line.
        let read = previous.filter(|(same, _)| *same == line).map(|(_, read)| read).or_else(|| parse_action(line));
        previous = read.map(|read| (line, read));
        let document = match read {
            Some(ActionLine { action: Action::Delete, .. }) => None,
            Some(_) => lines.next_if(|next| *next != line),
            None if items.is_empty() => return Err(CodecError::OtherProtocol(NO_ACTION)),
            None => Some(line),
        };
        let ActionLine { action, index: own_index, id } =
            read.unwrap_or(ActionLine { action: Action::Index, index: None, id: "" });
        let document = if action != Action::Update { document } else { None };
        if let Some(document) = document {
            // An escape has at most six bytes for each byte of its value.
            let own_index = own_index.map(|written| json::unescaped(cut(written, 6 * INDEX_BYTES_MAX)));
            let id = json::unescaped(cut(id, 6 * (DOCUMENT_ID_BYTES_MAX + 1)));
            write(document, DocumentAddress { index: own_index.as_deref().unwrap_or(index), id: &id }, out)?;
        }
        items.push(Item { action, is_record: document.is_some() });
        if items.len() > RECORDS_MAX as usize {
            return Err(CodecError::TooManyRecords { limit: RECORDS_MAX });
        }
        out.keep(3 * size_of::<Item>())?;
    }
    if items.is_empty() {
        return Err(CodecError::OtherProtocol(NO_ACTION));
    }
    Ok(Bulk { items, order: out.order()? })
}

/// Translates one document.
///
/// # Errors
/// When the body is empty, or grows beyond the builder's limit.
pub fn from_document(body: &[u8], address: DocumentAddress<'_>, out: &mut RequestBuilder) -> Result<(), CodecError> {
    match body_text(body, out)?.trim() {
        "" => Err(CodecError::OtherProtocol("the request has no document")),
        document => write(document, address, out),
    }
}

/// The body as text. It is copied only if it is not UTF-8.
fn body_text<'b>(body: &'b [u8], out: &mut RequestBuilder) -> Result<Cow<'b, str>, CodecError> {
    if let Some(text) = text::checked(body) {
        return Ok(Cow::Borrowed(text));
    }
    let length = text::escaped_length(body);
    out.hold(length)?;
    let mut copy = String::with_capacity(length);
    text::push_escaped(body, &mut copy);
    Ok(Cow::Owned(copy))
}

fn cut(text: &str, bytes_max: usize) -> &str {
    text.split_at(text.floor_char_boundary(bytes_max)).0
}

/// The lines that are not blank.
fn split_lines(body: &str) -> impl Iterator<Item = &str> {
    let mut start = 0;
    let ends = memchr::memchr_iter(b'\n', body.as_bytes()).chain([body.len()]);
    let lines = ends.filter_map(move |end| body.get(std::mem::replace(&mut start, end + 1)..end));
    lines.map(str::trim_ascii).filter(|line| !line.is_empty())
}

/// Reads `{"create":{"_index":"logs"}}`. Clients add keys of their own at both levels.
fn parse_action(line: &str) -> Option<ActionLine<'_>> {
    let mut found = None;
    json::members(line, &mut |key, value| {
        let mut actions = [Action::Index, Action::Create, Action::Update, Action::Delete].into_iter();
        if let Some(action) = actions.find(|action| action.name() == key && value.starts_with('{')) {
            let mut read = ActionLine { action, index: None, id: "" };
            json::members(value, &mut |key, value| match key {
                "_index" if read.index.is_none() => read.index = json::string(value),
                "_id" if value != "null" => read.id = json::string(value).unwrap_or(value),
                _ => {}
            });
            found = Some(read);
        }
    })?;
    found
}

fn write(document: &str, address: DocumentAddress<'_>, out: &mut RequestBuilder) -> Result<(), CodecError> {
    let index = cut(address.index, INDEX_BYTES_MAX);
    let mut document = Document::read(document);
    if address.id.len() <= DOCUMENT_ID_BYTES_MAX {
        document.id = address.id;
    }
    out.keep_whole();
    out.reserve_scratch(document.scratch_bytes())?;
    out.resource(|resource| {
        document.describe(service_name::from_index(index), resource);
        resource.text("elasticsearch.index", index);
    });
    document.write(document.time(Zone::Utc), out);
    out.check_size()
}

#[cfg(test)]
mod tests;
