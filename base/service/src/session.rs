//! How a listener that serves a page learns who has signed in. The sessions themselves are kept by the service.
//!
//! Always true: every listener takes the `cookie` header out of a request before any handler or log sees it. Browsers
//! send a cookie to all ports of a host, but only a listener with [`Sessions`] reads it.

use std::future::Future;
use std::pin::Pin;

use http::request::Parts;
use http::{HeaderMap, HeaderValue, header};

use crate::caller::Caller;
use crate::connection_info::ConnectionInfo;
use crate::refusal::Refusal;
use crate::secret::Secret;

/// The pending answer of [`Sessions::caller`].
pub type SessionLookup<'a> = Pin<Box<dyn Future<Output = Result<Option<Caller>, Refusal>> + Send + 'a>>;

/// Identifies callers by a cookie, or by another header that only one listener knows.
pub trait Sessions: Send + Sync {
    /// Tells whether callers must sign in even though the process has neither tokens nor certificate rules.
    fn are_required(&self) -> bool;

    /// Finds the caller of a request without an `authorization` header; `None` if no cookie counts for it. The request's
    /// [`Cookies`] are in its extensions.
    fn caller<'a>(&'a self, request: &'a mut Parts, connection: &'a ConnectionInfo) -> SessionLookup<'a>;
}

/// The request's cookies, moved to its extensions so that code that logs or forwards headers cannot see them.
#[derive(Debug, Clone)]
pub struct Cookies(Secret<Vec<HeaderValue>>);

impl Cookies {
    pub(crate) fn take(headers: &mut HeaderMap) -> Option<Cookies> {
        let lines: Vec<HeaderValue> = headers.get_all(header::COOKIE).iter().cloned().collect();
        headers.remove(header::COOKIE).map(|_| Cookies(Secret::new(lines)))
    }

    /// The values of all cookies with this name.
    pub fn values<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        // Cookies of other programs on this host may hold any bytes.
        let pairs = self.0.expose().iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        pairs.filter_map(move |pair| std::str::from_utf8(pair.trim_ascii()).ok()?.strip_prefix(name)?.strip_prefix('='))
    }
}
