//! A request as a gateway has reported it, and the rules for its outcome.

use super::fields::{Fact, Facts, narrowed};
use crate::limits::FALLBACK_WAIT_MIN;
use core::net::SocketAddr;
use model::conventions::gateways::{FLAGS, Gateway, RESET_FLAGS};
use model::gateway::Outcome;
use model::host_of_cluster;
use regex::bytes::{Captures, Regex};
use std::borrow::Cow;
use std::sync::LazyLock;
use std::time::Duration;

/// What nginx, Traefik and AWS write for a client that has closed its connection.
const CLOSED_STATUSES: [u16; 3] = [0, 460, 499];

/// Whether a request was passed on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Attempt {
    /// The gateway does not say.
    #[default]
    Unknown,
    NotMade,
    /// The gateway does not say whether the upstream has answered.
    Made,
    /// The upstream has answered with this status.
    Answered(u16),
    Unanswered,
}

impl Attempt {
    pub(super) fn is_made(self) -> bool {
        !matches!(self, Attempt::Unknown | Attempt::NotMade)
    }
}

/// What a gateway has reported. A text that it lacks is empty.
#[derive(Debug, Default)]
pub(super) struct Request<'a> {
    pub(super) route: Cow<'a, str>,
    pub(super) path: Cow<'a, str>,
    pub(super) upstream: Cow<'a, str>,
    pub(super) client: Cow<'a, str>,
    pub(super) status: Option<u16>,
    /// The outcome that the gateway states.
    pub(super) stated: Option<Outcome>,
    pub(super) attempt: Attempt,
    /// Its span was sent with the status `error`.
    pub(super) is_sent_error: bool,
    /// A handler of the gateway has answered that is not for this path.
    pub(super) is_forwarded: bool,
    pub(super) nanos: i64,
    pub(super) upstream_nanos: Option<i64>,
}

impl<'a> Request<'a> {
    /// Reads what spans and lines have in common.
    pub(super) fn new(facts: &Facts<'a>) -> Request<'a> {
        let flags = facts.text(Fact::Flags);
        let status = facts.status();
        let is_reset = status == Some(0) && flags.split(',').any(|flag| RESET_FLAGS.contains(&flag));
        Request {
            route: narrowed(facts.text(Fact::Route), |route| route),
            path: narrowed(facts.text(Fact::Path), path_within),
            upstream: upstream_name(facts),
            client: narrowed(unescaped(facts.text(Fact::Client)), without_port),
            status,
            stated: flags.split(',').find_map(flag_outcome).or(is_reset.then_some(Outcome::GatewayFailed)),
            ..Request::default()
        }
    }

    /// Makes it a request that has matched no route.
    pub(super) fn lose_route(&mut self) {
        self.route = Cow::Borrowed("");
        self.upstream = Cow::Borrowed("");
        self.attempt = Attempt::NotMade;
        if self.status == Some(503) {
            self.stated = Some(Outcome::NoRoute);
        }
    }

    /// Whether its span was sent as an error only for what its client has done. Micrometer does that for 404, and Traefik for 403.
    pub(super) fn is_error_of_client(&self, outcome: Outcome) -> bool {
        self.is_sent_error
            && (outcome == Outcome::ClientGaveUp || matches!(self.status, Some(400..500)))
            && !outcome.is_fault_of_upstream()
    }

    /// Decides its outcome. `is_proxied` is true if requests with such a path usually go to an upstream.
    pub(super) fn outcome(&self, gateway: &Gateway, is_proxied: bool) -> Outcome {
        if let Some(stated) = self.stated {
            return stated;
        }
        let status = match (self.status, self.attempt) {
            (Some(status), _) => status,
            // Netty ends its span without a status if the client closes as soon as it has the response.
            (None, Attempt::Answered(status)) => status,
            (None, _) if self.is_sent_error => 500,
            (None, _) => 0,
        };
        if CLOSED_STATUSES.contains(&status) {
            return Outcome::ClientGaveUp;
        }
        if self.is_forwarded && (is_proxied || self.attempt.is_made()) {
            // Micrometer has no span for an attempt that a time limit has cancelled.
            let has_waited = Duration::from_nanos(self.nanos.unsigned_abs()) >= FALLBACK_WAIT_MIN;
            return if self.attempt.is_made() || has_waited { Outcome::Fallback } else { Outcome::BreakerOpen };
        }
        match (status, self.attempt) {
            (429, _) => Outcome::RateLimited,
            (401 | 403, _) => Outcome::Unauthorised,
            (404, Attempt::NotMade) if self.route.is_empty() => Outcome::NoRoute,
            (..500, _) => Outcome::Served,
            (_, Attempt::Answered(..500)) => Outcome::GatewayFailed,
            (_, Attempt::Answered(_)) => Outcome::UpstreamFailed,
            (502 | 504, _) | (_, Attempt::Unanswered) | (503, Attempt::Unknown) => Outcome::UpstreamUnreachable,
            (503, Attempt::NotMade) if is_proxied || !self.route.is_empty() => gateway.unavailable,
            (_, Attempt::NotMade) => Outcome::GatewayFailed,
            (_, Attempt::Made | Attempt::Unknown) => Outcome::UpstreamFailed,
        }
    }
}

/// The meaning of one of Envoy's flags, of an exception, or of HAProxy's `sH--`.
fn flag_outcome(flag: &str) -> Option<Outcome> {
    let find = |flag: &str| FLAGS.iter().find(|(known, _)| *known == flag).map(|(_, outcome)| *outcome);
    if flag.len() == 4 { find(flag).or_else(|| find(flag.get(..2)?)) } else { find(flag) }
}

/// `/pay` for `/pay?id=7`, `http://shop/pay` and `GET /pay HTTP/1.1`.
fn path_within(text: &str) -> &str {
    let target = if text.starts_with('/') { text } else { text.split(' ').nth(1).unwrap_or(text) };
    let target = target.split(['?', '#']).next().unwrap_or(target);
    match target.split_once("://") {
        Some((_, rest)) if !target.starts_with('/') => rest.find('/').map_or("/", |slash| rest.split_at(slash).1),
        _ => target,
    }
}

/// Decodes the bytes beyond ASCII that nginx writes as `\xEB`, HAProxy as `#EB`, and a URL as `%EB`, if they are UTF-8.
pub(super) fn unescaped(text: Cow<'_, str>) -> Cow<'_, str> {
    static ESCAPE: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"(?:\\x|#|%)([89a-fA-F][0-9a-fA-F])").expect("the pattern is valid"));
    if !text.contains(['\\', '#', '%']) {
        return text;
    }
    let bytes = ESCAPE.replace_all(text.as_bytes(), |found: &Captures<'_>| {
        let (_, [digits]) = found.extract();
        [u8::from_str_radix(&String::from_utf8_lossy(digits), 16).expect("the pattern takes two hexadecimal digits")]
    });
    String::from_utf8(bytes.into_owned()).map_or(text, Cow::Owned)
}

fn without_port(client: &str) -> &str {
    match client.rsplit_once(':') {
        Some((host, _)) if client.parse::<SocketAddr>().is_ok() => host.trim_matches(['[', ']']),
        _ => client,
    }
}

/// The name of the upstream, or else the address of the last attempt.
fn upstream_name<'a>(facts: &Facts<'a>) -> Cow<'a, str> {
    if !facts.has(Fact::Upstream) {
        return narrowed(facts.text(Fact::UpstreamAddress), |all| all.rsplit(' ').next().unwrap_or(all));
    }
    // Traefik appends the provider, as in `pay@file`.
    let name = narrowed(facts.text(Fact::Upstream), |name| name.split('@').next().unwrap_or(name));
    match host_of_cluster(&name) {
        Some(host) if *host == *name => name,
        host => Cow::Owned(host.unwrap_or_default().into()),
    }
}
