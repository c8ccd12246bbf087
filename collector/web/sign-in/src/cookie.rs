//! Our cookies, the key that they carry, and the requests for which they count.
//!
//! `SameSite` alone would let in pages on other ports and on sibling subdomains, so [`is_from_own_page`] decides.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::request::Parts;
use http::{HeaderValue, header};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;
use service::clock::fill_random;
use service::guard::{authority, is_same_origin};
use service::session::Cookies;
use service::{ConnectionInfo, Secret};
use std::time::Duration;

/// 256 random bits that only a browser keeps. Everything else is derived from them, and does not reveal them.
#[derive(Debug, Clone)]
pub(crate) struct BrowserKey(Secret<[u8; 32]>);

impl BrowserKey {
    pub(crate) fn random() -> BrowserKey {
        let mut bytes = [0; 32];
        fill_random(&mut bytes);
        BrowserKey(Secret::new(bytes))
    }

    pub(crate) fn parse(text: &str) -> Option<BrowserKey> {
        Some(BrowserKey(Secret::new(URL_SAFE_NO_PAD.decode(text).ok()?.try_into().ok()?)))
    }

    /// The key as a cookie holds it.
    pub(crate) fn text(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.0.expose())
    }

    /// An independent value for each purpose.
    pub(crate) fn derive(&self, purpose: &str) -> [u8; 32] {
        let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, self.0.expose()), purpose.as_bytes());
        tag.as_ref().try_into().expect("SHA-256 has 32 bytes")
    }

    pub(crate) fn derive_text(&self, purpose: &str) -> String {
        URL_SAFE_NO_PAD.encode(self.derive(purpose))
    }

    /// Returns a random nonce, the encrypted bytes and their tag.
    pub(crate) fn encrypt(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        let mut nonce = [0; NONCE_LEN];
        fill_random(&mut nonce);
        let sealed =
            self.cipher().seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes);
        sealed.expect("a session is far smaller than the cipher's limit");
        [&nonce[..], &bytes].concat()
    }

    /// `None` if another key encrypted the bytes, or they were changed.
    pub(crate) fn decrypt(&self, encrypted: &[u8]) -> Option<Vec<u8>> {
        let (nonce, rest) = encrypted.split_first_chunk()?;
        let mut bytes = rest.to_vec();
        let plain = self.cipher().open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), &mut bytes).ok()?;
        Some(plain.to_vec())
    }

    fn cipher(&self) -> LessSafeKey {
        LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, &self.derive("contents")).expect("the key has 32 bytes"))
    }
}

/// One of our cookies.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Cookie<'a> {
    /// The key of a session.
    Session,
    /// The key of a sign-in that is under way, and where it began. Its name holds the start of the `state`, so that
    /// several tabs can sign in at once.
    Login(&'a str),
    /// Why the last sign-in failed.
    Failure,
}

/// The cookies of one request, and how to set them in its response.
pub(crate) struct Jar<'a> {
    cookies: Option<&'a Cookies>,
    /// Browsers do not keep the cookies of a host's ports apart, so the port is part of each name.
    port: Option<u16>,
    is_https: bool,
}

impl<'a> Jar<'a> {
    /// `public_origin` is where the configuration says that browsers reach us.
    pub(crate) fn new(request: &'a Parts, public_origin: Option<&str>) -> Jar<'a> {
        // These headers need no trust: a false claim only makes the rules stricter for its own sender.
        let is_https = request.extensions.get::<ConnectionInfo>().is_some_and(|connection| connection.is_tls)
            || header_text(request, "origin").starts_with("https://")
            || header_text(request, "x-forwarded-proto").starts_with("https")
            || header_text(request, "forwarded").contains("proto=https")
            || public_origin.is_some_and(|origin| origin.starts_with("https://") && is_same_origin(origin, request));
        let port = authority(request).and_then(|authority| authority.rsplit_once(':')?.1.parse().ok());
        Jar { cookies: request.extensions.get(), port, is_https }
    }

    /// The value of a cookie. Over https only the `__Host-` name counts, which no sibling subdomain can set. Two cookies
    /// of one name count as none, because one of them was planted.
    pub(crate) fn get(&self, cookie: Cookie<'_>) -> Option<String> {
        let name = self.name(cookie);
        // A proxy may not say that it speaks https, and a GET has no `Origin` that would.
        self.unique_value(&format!("__Host-{name}"))
            .or_else(|| if self.is_https { None } else { self.unique_value(&name) })
    }

    /// Returns a cookie's value if the request has exactly one with this name.
    fn unique_value(&self, name: &str) -> Option<String> {
        let mut values = self.cookies?.values(name);
        let value = values.next()?;
        if values.next().is_some() {
            return None;
        }
        Some(value.to_owned())
    }

    /// The `set-cookie` header for a value in base64url.
    pub(crate) fn set(&self, cookie: Cookie<'_>, value: &str, lifetime: Duration) -> HeaderValue {
        let (prefix, secure) = if self.is_https { ("__Host-", "; Secure") } else { ("", "") };
        // The web UI's files need no cookie, so a link from another site works even though it comes without one. Only the
        // return from the provider must bring its cookie.
        let same_site = match cookie {
            Cookie::Session | Cookie::Failure => "Strict",
            Cookie::Login(_) => "Lax",
        };
        let name = self.name(cookie);
        let seconds = lifetime.as_secs();
        let line = format!("{prefix}{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite={same_site}{secure}");
        let mut line = HeaderValue::try_from(line).expect("names and values are ASCII");
        line.set_sensitive(true);
        line
    }

    pub(crate) fn remove(&self, cookie: Cookie<'_>) -> HeaderValue {
        self.set(cookie, "", Duration::ZERO)
    }

    fn name(&self, cookie: Cookie<'_>) -> String {
        let port = self.port.map(|port| format!("-{port}")).unwrap_or_default();
        match cookie {
            Cookie::Session => format!("outrigger{port}"),
            Cookie::Login(state) => {
                let start: String = state.chars().filter(char::is_ascii_alphanumeric).take(8).collect();
                format!("outrigger{port}-login-{start}")
            }
            Cookie::Failure => format!("outrigger{port}-failure"),
        }
    }
}

/// Returns a header's value, or an empty string.
fn header_text<'r>(request: &'r Parts, name: &str) -> &'r str {
    request.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

/// Tells whether our own page made a request, or a person typed its address. The origins in `allowed_origins` are foreign
/// here too.
pub(crate) fn is_from_own_page(request: &Parts) -> bool {
    let site = request.headers.get("sec-fetch-site").map(HeaderValue::as_bytes);
    if !matches!(site, None | Some(b"same-origin" | b"none")) {
        return false;
    }
    match request.headers.get(header::ORIGIN) {
        Some(origin) => origin.to_str().is_ok_and(|origin| is_same_origin(origin, request)),
        // Browsers name the origin of every request that can change something, and of every WebSocket.
        None => request.method.is_safe() && !request.headers.contains_key(header::SEC_WEBSOCKET_KEY),
    }
}
