//! Which messages a subscription wants: the filters of the CloudEvents Subscriptions API, over attributes of a message.
//!
//! An attribute is `id`, `datacontenttype`, or a header: `type` finds the header `ce-type` before one called `type`.

use crate::QueueError;
use crate::bytes_at::{Reader, put_text};
use crate::limits::{FIELD_BYTES_MAX, FILTER_BYTES_MAX, FILTER_DEPTH_MAX, FILTER_NODES_MAX};
use crate::message::Message;

/// Header bytes that count as one step.
const STEP_BYTES: usize = 256;

/// Names and values.
type Texts<'m> = [(&'m str, &'m [u8])];

/// A condition on one message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Filter {
    /// The attribute is this text.
    Exact(String, String),
    /// The attribute begins with this text.
    Prefix(String, String),
    /// The attribute ends with this text.
    Suffix(String, String),
    /// Every one of these holds.
    All(Vec<Filter>),
    /// One of these holds.
    Any(Vec<Filter>),
    /// This does not hold.
    Not(Box<Filter>),
}

impl Filter {
    /// Tells whether the message matches.
    pub fn matches(&self, message: &Message) -> bool {
        self.admits(message).0
    }

    /// Tells whether the message matches, and how many steps that took. A missing attribute matches no text.
    pub(crate) fn admits(&self, message: &Message) -> (bool, usize) {
        let (headers, bytes) = message.texts();
        let mut steps = headers.len() + bytes / STEP_BYTES;
        (self.admits_by(message, &headers, &mut steps), steps)
    }

    fn admits_by(&self, message: &Message, headers: &Texts<'_>, steps: &mut usize) -> bool {
        let mut fits = |name: &str, is_fit: &dyn Fn(&[u8]) -> bool| {
            *steps += headers.len();
            attribute(message, headers, name).is_some_and(is_fit)
        };
        match self {
            Filter::Exact(name, text) => fits(name, &|value| value == text.as_bytes()),
            Filter::Prefix(name, text) => fits(name, &|value| value.starts_with(text.as_bytes())),
            Filter::Suffix(name, text) => fits(name, &|value| value.ends_with(text.as_bytes())),
            Filter::All(filters) => filters.iter().all(|filter| filter.admits_by(message, headers, steps)),
            Filter::Any(filters) => filters.iter().any(|filter| filter.admits_by(message, headers, steps)),
            Filter::Not(filter) => !filter.admits_by(message, headers, steps),
        }
    }

    /// Fails if the filter exceeds a limit.
    pub(crate) fn check(&self) -> Result<(), QueueError> {
        let mut nodes = 0;
        if self.is_within(FILTER_DEPTH_MAX, &mut nodes) && self.stored_len() <= FILTER_BYTES_MAX {
            return Ok(());
        }
        Err(QueueError::Invalid(format!(
            "a filter may have at most {FILTER_NODES_MAX} conditions, {FILTER_DEPTH_MAX} levels, strings of \
             {FIELD_BYTES_MAX} bytes and {FILTER_BYTES_MAX} bytes in total"
        )))
    }

    pub(crate) fn stored_len(&self) -> usize {
        let mut bytes = Vec::new();
        self.write(&mut bytes);
        bytes.len()
    }

    fn is_within(&self, depth: usize, nodes: &mut usize) -> bool {
        *nodes += 1;
        let is_fine = depth > 0 && *nodes <= FILTER_NODES_MAX;
        is_fine
            && match self {
                Filter::Exact(name, text) | Filter::Prefix(name, text) | Filter::Suffix(name, text) => {
                    name.len().max(text.len()) <= FIELD_BYTES_MAX
                }
                Filter::All(filters) | Filter::Any(filters) => {
                    filters.iter().all(|filter| filter.is_within(depth - 1, nodes))
                }
                Filter::Not(filter) => filter.is_within(depth - 1, nodes),
            }
    }

    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        match self {
            Filter::Exact(name, text) => write_text_condition(out, 1, name, text),
            Filter::Prefix(name, text) => write_text_condition(out, 2, name, text),
            Filter::Suffix(name, text) => write_text_condition(out, 3, name, text),
            Filter::All(filters) => write_list(out, 4, filters),
            Filter::Any(filters) => write_list(out, 5, filters),
            Filter::Not(filter) => {
                out.push(6);
                filter.write(out);
            }
        }
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Option<Filter> {
        Filter::read_within(reader, FILTER_DEPTH_MAX)
    }

    fn read_within(reader: &mut Reader<'_>, depth: usize) -> Option<Filter> {
        let depth = depth.checked_sub(1)?;
        let kind = reader.u8()?;
        match kind {
            1..=3 => {
                let name = reader.text()?.to_owned();
                let text = reader.text()?.to_owned();
                Some(match kind {
                    1 => Filter::Exact(name, text),
                    2 => Filter::Prefix(name, text),
                    _ => Filter::Suffix(name, text),
                })
            }
            4 | 5 => {
                let count = reader.u8()?;
                let filters = (0..count).map(|_| Filter::read_within(reader, depth)).collect::<Option<Vec<_>>>()?;
                Some(if kind == 4 { Filter::All(filters) } else { Filter::Any(filters) })
            }
            6 => Some(Filter::Not(Box::new(Filter::read_within(reader, depth)?))),
            _ => None,
        }
    }
}

fn write_text_condition(out: &mut Vec<u8>, kind: u8, name: &str, text: &str) {
    out.push(kind);
    put_text(out, name);
    put_text(out, text);
}

fn write_list(out: &mut Vec<u8>, kind: u8, filters: &[Filter]) {
    out.push(kind);
    out.push(u8::try_from(filters.len()).expect("a checked filter has few conditions"));
    for filter in filters {
        filter.write(out);
    }
}

fn attribute<'m>(message: &'m Message, headers: &Texts<'m>, name: &str) -> Option<&'m [u8]> {
    match name {
        "id" => Some(message.id().as_bytes()),
        "datacontenttype" => Some(message.content_type().as_bytes()),
        name => find_header(headers, &|header| is_event_header(name, header))
            .or_else(|| find_header(headers, &|other| other.eq_ignore_ascii_case(name))),
    }
}

/// Returns the value of the first header whose name satisfies the predicate.
fn find_header<'m>(headers: &Texts<'m>, is_meant: &dyn Fn(&str) -> bool) -> Option<&'m [u8]> {
    headers.iter().find(|(other, _)| is_meant(other)).map(|(_, text)| *text)
}

/// Whether `header` is `ce-` followed by the attribute's name, ignoring case.
fn is_event_header(name: &str, header: &str) -> bool {
    let rest = header.get(..3).filter(|prefix| prefix.eq_ignore_ascii_case("ce-")).and_then(|_| header.get(3..));
    rest.is_some_and(|rest| rest.eq_ignore_ascii_case(name))
}
