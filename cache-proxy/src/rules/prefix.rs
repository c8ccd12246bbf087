//! A service's prefix: it is added to the keys and channels that the service names, and removed from replies, so that
//! independent services do not collide on a name.
//!
//! Always true:
//! - a request that [`Prefix::check`] admits names all keys that it can reach, except for commands that `commands`
//!   allows by name;
//! - each of these keys has the prefix when the engine or a server sees it;
//! - a keyspace notification reaches the service only if its key has the prefix.
//!
//! Start at [`Prefix::put_on`]; `replies` removes it.

mod replies;

use basics::TenantName;
use resp::{Command, OwnedRequest, Request};

/// What the channels begin with whose messages are the names of changed keys, as in `__keyevent@0__:del`.
const KEY_EVENT: &[u8] = b"__keyevent@";

/// Splits the channel for the changes of one key, such as `__keyspace@0__:user:7`, before that key.
fn split_keyspace(channel: &[u8]) -> Option<(&[u8], &[u8])> {
    if !channel.starts_with(b"__keyspace@") {
        return None;
    }
    channel.windows(3).position(|part| part == b"__:").map(|index| channel.split_at(index + 3))
}

/// The positions of keys in a reply.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) enum KeysIn {
    #[default]
    Nowhere,
    /// The reply is a key.
    Itself,
    /// It is a list of keys.
    Each,
    /// It is a list that begins with a key: what was popped, and from where.
    First,
    /// A cursor followed by a list of keys.
    BehindCursor,
    /// Streams by their keys.
    Streams,
    /// A published message, or an invalidation.
    Message,
    /// The replies of a transaction.
    Replies(Vec<KeysIn>),
}

/// A request as the engine or a server is to see it.
#[derive(Debug)]
pub(crate) struct PrefixedRequest {
    pub(crate) request: OwnedRequest,
    pub(crate) keys_in_reply: KeysIn,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Prefix(Box<[u8]>);

impl Prefix {
    /// Takes a prefix that the configuration has checked: it has no glob characters.
    pub(crate) fn new(text: &str) -> Prefix {
        Prefix(text.as_bytes().into())
    }

    /// The prefix of a tenant's service at a backend. No configured prefix has an `@`.
    pub(crate) fn for_tenant(tenant: &TenantName, of_service: Option<&Prefix>) -> Prefix {
        let of_service = of_service.map_or(&[][..], |prefix| &prefix.0);
        Prefix(Prefix::new(&format!("@{tenant}:")).with(of_service).into())
    }

    /// The name of a channel or a pattern for the engine or a server.
    fn with_channel(&self, channel: &[u8]) -> Vec<u8> {
        // RESP2 clients get invalidations on the second. Both belong to Redis, and their messages name the keys.
        if channel.starts_with(KEY_EVENT) || channel.starts_with(b"__redis__:") {
            return channel.to_vec();
        }
        let (head, key) = split_keyspace(channel).unwrap_or((b"", channel));
        [head, &self.0, key].concat()
    }

    /// The name of a key for the engine or a server.
    pub(crate) fn with(&self, key: &[u8]) -> Vec<u8> {
        [&self.0, key].concat()
    }

    /// Refuses requests that would reach or reveal keys without the prefix.
    ///
    /// # Errors
    /// The refusal, as Redis clients know it.
    pub(crate) fn check(command: Option<Command>, request: &Request<'_>) -> Result<(), String> {
        let has_word = |word: &str| (2..request.len()).any(|index| request.is_word(index, word));
        let is_vague =
            |name: &[u8]| name.starts_with(b"__key") && !name.starts_with(KEY_EVENT) && split_keyspace(name).is_none();
        let what = match command {
            Some(Command::Sort | Command::SortRo) if has_word("by") || has_word("get") => "SORT with BY or GET",
            Some(Command::Client) if request.is_word(1, "trackinginfo") => "CLIENT TRACKINGINFO",
            Some(Command::Subscribe | Command::Psubscribe) if request.from(1).any(is_vague) => {
                "a pattern for keyspace notifications that does not begin with __keyevent@ or __keyspace@*__:"
            }
            _ => return Ok(()),
        };
        Err(format!("NOPERM {what} is not available to services that have a prefix (cache.services)"))
    }

    /// Puts the prefix before all keys and channels of a request; `None` when neither it nor its reply names any.
    pub(crate) fn put_on(&self, command: Option<Command>, request: &Request<'_>) -> Option<PrefixedRequest> {
        let command = command?;
        let mut more: Vec<Vec<u8>> = Vec::new();
        let names_channels =
            matches!(command, Command::Subscribe | Command::Unsubscribe | Command::Psubscribe | Command::Punsubscribe);
        let positions = match command {
            Command::Publish | Command::Keys => vec![1],
            _ if names_channels => (1..request.len()).collect(),
            Command::Scan => {
                let positions = patterns(request);
                if positions.is_empty() {
                    more = vec![b"MATCH".to_vec(), self.with(b"*")];
                }
                positions
            }
            Command::Client => {
                let (positions, is_broadcast) = prefixes(request);
                if positions.is_empty() && is_broadcast {
                    more = vec![b"PREFIX".to_vec(), self.0.to_vec()];
                }
                positions
            }
            command => command.keys(request),
        };
        let keys_in_reply = keys_in_reply(command);
        if positions.is_empty() && more.is_empty() && keys_in_reply == KeysIn::Nowhere {
            return None;
        }
        let mut prefixed = OwnedRequest::default();
        let mut positions = positions.into_iter().peekable();
        for (index, argument) in request.from(0).enumerate() {
            match positions.next_if_eq(&index) {
                Some(_) if names_channels => prefixed.push(&self.with_channel(argument)),
                Some(_) => prefixed.push(&self.with(argument)),
                None => prefixed.push(argument),
            }
        }
        for argument in &more {
            prefixed.push(argument);
        }
        Some(PrefixedRequest { request: prefixed, keys_in_reply })
    }
}

/// The indexes of the patterns in `SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]`.
fn patterns(request: &Request<'_>) -> Vec<usize> {
    let options = (2..request.len()).step_by(2);
    let matches = options.filter(|index| request.arg(*index).eq_ignore_ascii_case(b"match"));
    matches.map(|index| index + 1).filter(|index| *index < request.len()).collect()
}

/// The indexes of the prefixes in `CLIENT TRACKING ON [REDIRECT id] [PREFIX prefix ...] [BCAST] ...`, and whether it is
/// in broadcast mode.
fn prefixes(request: &Request<'_>) -> (Vec<usize>, bool) {
    let mut positions = Vec::new();
    let mut is_broadcast = false;
    let mut index = 3;
    if !request.arg(1).eq_ignore_ascii_case(b"tracking") {
        return (positions, is_broadcast);
    }
    while let Some(word) = request.get(index) {
        is_broadcast |= word.eq_ignore_ascii_case(b"bcast");
        let is_prefix = word.eq_ignore_ascii_case(b"prefix");
        if is_prefix && index + 1 < request.len() {
            positions.push(index + 1);
        }
        index += if is_prefix || word.eq_ignore_ascii_case(b"redirect") { 2 } else { 1 };
    }
    (positions, is_broadcast)
}

fn keys_in_reply(command: Command) -> KeysIn {
    match command {
        Command::Blpop | Command::Brpop | Command::Bzpopmin | Command::Bzpopmax => KeysIn::First,
        Command::Lmpop | Command::Blmpop | Command::Zmpop | Command::Bzmpop => KeysIn::First,
        Command::Keys => KeysIn::Each,
        Command::Scan => KeysIn::BehindCursor,
        Command::Xread | Command::Xreadgroup => KeysIn::Streams,
        Command::Subscribe | Command::Psubscribe | Command::Ssubscribe => KeysIn::Message,
        Command::Unsubscribe | Command::Punsubscribe | Command::Sunsubscribe => KeysIn::Message,
        _ => KeysIn::Nowhere,
    }
}

#[cfg(test)]
mod tests;
