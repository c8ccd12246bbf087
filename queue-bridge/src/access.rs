//! Limits a service to the topics and subscriptions that `queue.services` gives it.
//!
//! Always true: a request is checked by the replica that gets it, and one that is not listed in [`needed_right`] needs the right to
//! administer.
//!
//! Start at [`Services::admit`].

#[cfg(test)]
mod tests;

use crate::api_error::ApiError;
use crate::config::ServiceConfig;
use crate::target::{TOPICS, parse_segment, readings};
use basics::ErrorClass;
use http::{Method, Request};
use queue_engine::{Name, SubscriptionRef};
use service::{Body, Caller, Proof, ShownCredential};
use std::collections::HashMap;

/// What a request needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Right {
    /// Any right on a topic, or on one of its subscriptions.
    See,
    Publish,
    Consume,
    Administer,
}

/// The entries of `queue.services`, by their names.
pub(crate) struct Services(HashMap<String, ServiceConfig>);

impl Services {
    pub(crate) fn new(services: &[ServiceConfig]) -> Services {
        Services(services.iter().map(|service| (service.name.clone(), service.clone())).collect())
    }

    /// The entries that must all allow a caller's request. A replica has none when it applies its declarations.
    fn limits(&self, caller: &Caller) -> impl Iterator<Item = &ServiceConfig> {
        let named = self.0.get(&*caller.name);
        let others = self.0.get("*");
        let entries = match caller.proof {
            Proof::Own => [None, None],
            // People can choose their names at many identity providers, so a token's entry only ever limits them.
            Proof::Session => match self.0.get(&format!("user:{}", caller.name)) {
                Some(entry) => [Some(entry), None],
                None => [named, others],
            },
            Proof::None | Proof::Token | Proof::Certificate => [named.or(others), None],
        };
        entries.into_iter().flatten()
    }

    /// Checks what the method and the path of a request need. Invalid names are left to the router.
    pub(crate) fn admit(&self, request: &Request<Body>) -> Result<(), ApiError> {
        if self.0.is_empty() {
            return Ok(());
        }
        let Some((caller, path)) = request.extensions().get::<Caller>().zip(request.uri().path().strip_prefix(TOPICS))
        else {
            return Ok(());
        };
        let segments: Vec<&str> = path.split('/').collect();
        let (subscription, rest) = match &segments[1..] {
            ["subscriptions", name, rest @ ..] => (Some(parse_segment(name)), rest),
            rest => (None, rest),
        };
        let (Some(topic), None | Some(Some(_))) = (parse_segment(segments[0]), &subscription) else { return Ok(()) };
        let right = needed_right(request.method(), subscription.as_ref().and_then(Option::as_ref), rest);
        self.require(caller, right, &topic, subscription.flatten().as_ref())
    }

    /// Tells whether a caller has a right on a subscription, or on a whole topic.
    pub(crate) fn allows(&self, caller: &Caller, right: Right, topic: &Name, subscription: Option<&Name>) -> bool {
        self.limits(caller)
            .all(|limits| patterns(limits, right).any(|pattern| covers(pattern, right, topic, subscription)))
    }

    /// Like [`Services::allows`], with an error that names the missing right.
    pub(crate) fn require(
        &self,
        caller: &Caller,
        right: Right,
        topic: &Name,
        subscription: Option<&Name>,
    ) -> Result<(), ApiError> {
        if self.allows(caller, right, topic, subscription) {
            return Ok(());
        }
        let verb = match right {
            Right::See => "use",
            Right::Publish => "publish to",
            Right::Consume => "consume",
            Right::Administer => "administer",
        };
        let name = subscription.map_or_else(|| topic.to_string(), |subscription| format!("{topic}/{subscription}"));
        Err(forbidden(caller, &format!("{verb} {name}")))
    }

    /// Fails unless a caller may consume every reading of a new subscription's name.
    ///
    /// A broker knows `shop/orders.billing` as `shop.orders.billing`, and would hand it an existing queue of `shop.orders`.
    pub(crate) fn require_readings(&self, caller: &Caller, of: SubscriptionRef<'_>) -> Result<(), ApiError> {
        for (topic, subscription) in readings(of).filter(|(topic, _)| topic.as_str().len() > of.topic.as_str().len()) {
            if !self.allows(caller, Right::Consume, &topic, Some(&subscription)) {
                let action = format!(
                    "create {}/{}, which a broker confuses with {topic}/{subscription}",
                    of.topic, of.subscription
                );
                return Err(forbidden(caller, &action));
            }
        }
        Ok(())
    }

    /// Fails unless a caller may name a queue or group of the broker, which can have the messages of any topic.
    pub(crate) fn require_takeover(&self, caller: &Caller) -> Result<(), ApiError> {
        if self.limits(caller).all(|limits| limits.administer.iter().any(|pattern| pattern == "*")) {
            return Ok(());
        }
        Err(forbidden(caller, "name a queue or group, which needs the right to administer `*`"))
    }
}

/// Makes the caller its token, if it has signed in to the web UI with one.
pub(crate) fn recognise_token(request: &mut Request<Body>) {
    if request.extensions().get::<ShownCredential>().is_some()
        && let Some(caller) = request.extensions_mut().get_mut::<Caller>()
        && caller.proof == Proof::Session
    {
        caller.proof = Proof::Token;
    }
}

fn forbidden(caller: &Caller, action: &str) -> ApiError {
    let message = format!("`{}` may not {action}; see queue.services", caller.name);
    ApiError::new(ErrorClass::Forbidden, "forbidden", message)
}

/// `rest` is the path below the topic or the subscription. Handlers check the settings that need more.
fn needed_right(method: &Method, subscription: Option<&Name>, rest: &[&str]) -> Right {
    match (method.as_str(), subscription.is_some(), rest) {
        ("GET" | "PUT", false, []) => Right::See,
        ("POST", false, ["messages", ..]) => Right::Publish,
        ("GET", _, _) | ("PUT", true, []) | ("POST", true, ["pull" | "settle"] | ["dead-letters", "redrive"]) => {
            Right::Consume
        }
        _ => Right::Administer,
    }
}

/// The names for which an entry gives a right.
fn patterns(limits: &ServiceConfig, right: Right) -> impl Iterator<Item = &String> {
    let lists: [&[String]; 2] = match right {
        Right::See => [&limits.publish, &limits.consume],
        Right::Publish => [&limits.publish, &[]],
        Right::Consume => [&limits.consume, &[]],
        Right::Administer => [&[], &[]],
    };
    lists.into_iter().flatten().chain(&limits.administer)
}

/// Tells whether a pattern names a subscription, or a whole topic. One subscription suffices to see its topic.
fn covers(pattern: &str, right: Right, topic: &Name, subscription: Option<&Name>) -> bool {
    let Some((of_topic, of_subscription)) = pattern.split_once('/') else { return matches(pattern, topic) };
    matches(of_topic, topic) && (right == Right::See || subscription.is_some_and(|name| matches(of_subscription, name)))
}

fn matches(pattern: &str, name: &Name) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name.as_str(), |prefix| name.as_str().starts_with(prefix))
}
