//! Recognises log records that may be events of Kubernetes, so that other requests are not read a second time.

use memchr::memmem::Finder;
use std::sync::LazyLock;

static INVOLVED_OBJECT: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("involvedObject"));

/// True for an attribute key that only events have.
pub(crate) fn is_record_mark(key: &[u8]) -> bool {
    matches!(key, b"k8s.event.reason" | b"k8s.resource.name" | b"involvedObject")
}

/// True if the protobuf of a body that is a map may hold an event.
pub(crate) fn is_body_mark(body: &[u8]) -> bool {
    INVOLVED_OBJECT.find(body).is_some()
}
