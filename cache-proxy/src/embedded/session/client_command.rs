//! `CLIENT`: names, the list of connections, and tracking for client-side caching.

use super::{Session, coverage};
use crate::cache::Cache;
use crate::embedded::output::Output;
use crate::limits::{CONTROL_ARGUMENTS_MAX, CONTROL_BYTES_MAX};
use crate::tenants::Turn;
use crate::tenants::clients::{Client, client_name};
use cache_engine::{ClientId, PushMessage, TrackingSettings};
use resp::{Command, Protocol, Reply, Request, parse_integer, parse_unsigned};
use std::sync::Arc;

/// Whether replies are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Mute {
    #[default]
    Off,
    /// Until `CLIENT REPLY ON`.
    On,
    /// This reply and the next are left out.
    SkipNext,
    Skip,
}

/// Which of the keys that a client reads are tracked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum TrackingMode {
    #[default]
    None,
    All,
    /// Those read after `CLIENT CACHING YES`.
    Chosen,
    /// All except those read after `CLIENT CACHING NO`.
    AllButChosen,
}

/// A client's tracking mode, and what `CLIENT CACHING` set for the next command.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct CachingMode {
    wish: TrackingMode,
    next: Option<bool>,
}

impl CachingMode {
    /// Tells whether this command's keys are tracked. `CLIENT CACHING` applies to one command, or to a whole
    /// transaction.
    pub(super) fn next_is_tracked(self) -> bool {
        match self.wish {
            TrackingMode::None => false,
            TrackingMode::All => true,
            TrackingMode::Chosen => self.next == Some(true),
            TrackingMode::AllButChosen => self.next != Some(false),
        }
    }

    fn forget_next(&mut self) {
        self.next = None;
    }
}

impl Session {
    /// Drops a reply that the client does not want.
    pub(super) fn hold_back(&mut self, out: &mut Output, begun: usize) {
        let out = &mut out.bytes;
        match self.mute {
            Mute::Off => {}
            Mute::On => out.truncate(begun),
            Mute::SkipNext => {
                out.truncate(begun);
                self.mute = Mute::Skip;
            }
            Mute::Skip => {
                out.truncate(begun);
                self.mute = Mute::Off;
            }
        }
    }

    pub(super) fn run_client_command(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        request: &Request<'_>,
        reply: &mut Reply<'_>,
    ) {
        let word = request.arg(1).to_ascii_lowercase();
        let outcome = match (word.as_slice(), request.len()) {
            (b"id", 2) => {
                reply.integer(number(self.client.id));
                Ok(())
            }
            (b"getname", 2) => {
                let name = self.client.info().name.clone();
                reply.bulk_or_null((!name.is_empty()).then_some(name.as_bytes()));
                Ok(())
            }
            (b"setname", 3) => client_name(request.arg(2)).map(|name| {
                self.client.info().name = name;
                reply.ok();
            }),
            (b"setinfo", 4) => self.set_info(request, reply),
            (b"info", 2) => {
                reply.verbatim(&(self.client.line(cache.clock.now()) + "\n"));
                Ok(())
            }
            (b"list", _) => self.list(cache, request, reply),
            (b"kill", 3..) => self.kill(cache, request, reply),
            (b"reply", 3) => self.set_mute(request.arg(2), reply),
            (b"no-evict" | b"no-touch", 3) => {
                // Connections are never evicted here, and reads that leave use counts untouched are not distinguished.
                reply.ok();
                Ok(())
            }
            (b"unblock", 3 | 4) => self.unblock(cache, turn, request, reply),
            (b"tracking", 3..) => self.set_tracking(cache, turn, request, reply),
            (b"trackinginfo", 2) => {
                self.tell_tracking(turn, reply);
                Ok(())
            }
            (b"getredir", 2) => {
                let redirect = turn.engine.tracking(self.client.id).map(|settings| settings.redirect);
                reply.integer(redirect.map_or(-1, |redirect| redirect.map_or(0, |(client, _)| number(client))));
                Ok(())
            }
            (b"caching", 3) => self.set_caching(request.arg(2), reply),
            _ if coverage::has(Command::Client, &word) => {
                let word = String::from_utf8_lossy(&word).into_owned();
                Err(format!("ERR wrong number of arguments for 'client|{word}' command"))
            }
            _ => {
                let word = String::from_utf8_lossy(request.arg(1)).into_owned();
                Err(format!("ERR unknown subcommand '{word}'. Try CLIENT HELP."))
            }
        };
        if let Err(refusal) = outcome {
            reply.error(&refusal);
        }
    }

    fn set_info(&self, request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), String> {
        let value = client_name(request.arg(3)).map_err(|_| {
            "ERR lib-name and lib-ver cannot contain spaces, newlines or special characters.".to_owned()
        })?;
        let mut info = self.client.info();
        match request.arg(2).to_ascii_lowercase().as_slice() {
            b"lib-name" => info.library = value,
            b"lib-ver" => info.library_version = value,
            other => return Err(format!("ERR Unrecognized option '{}'", String::from_utf8_lossy(other))),
        }
        reply.ok();
        Ok(())
    }

    fn list(&self, cache: &Cache, request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), String> {
        let clients = cache.clients.for_tenant(&self.tenant);
        let is_wanted: Box<dyn Fn(&Client) -> bool> = match request.get(2).map(<[u8]>::to_ascii_lowercase).as_deref() {
            None => Box::new(|_| true),
            Some(b"id") if request.len() > 3 => {
                let ids: Option<Vec<u64>> = request.from(3).map(parse_unsigned).collect();
                let ids = ids.ok_or("ERR Invalid client ID")?;
                Box::new(move |client| ids.contains(&client.id))
            }
            Some(b"type") if request.len() == 4 => match request.arg(3).to_ascii_lowercase().as_slice() {
                b"normal" => Box::new(|client| client.info().subscriptions == 0),
                b"pubsub" => Box::new(|client| client.info().subscriptions > 0),
                b"master" | b"replica" | b"slave" => Box::new(|_| false),
                other => return Err(format!("ERR Unknown client type '{}'", String::from_utf8_lossy(other))),
            },
            Some(_) => return Err("ERR syntax error".to_owned()),
        };
        let now = cache.clock.now();
        let lines = clients.iter().filter(|client| is_wanted(client)).map(|client| client.line(now) + "\n");
        reply.verbatim(&lines.collect::<String>());
        Ok(())
    }

    /// `CLIENT KILL address`, or with filters that all have to fit.
    fn kill(&self, cache: &Cache, request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), String> {
        let mut victims: Vec<Arc<Client>> = cache.clients.for_tenant(&self.tenant);
        if request.len() == 3 {
            let address = String::from_utf8_lossy(request.arg(2)).into_owned();
            let victim = victims.iter().find(|client| client.peer.to_string() == address);
            victim.ok_or("ERR No such client")?.mailbox.close();
            reply.ok();
            return Ok(());
        }
        if !request.len().is_multiple_of(2) {
            return Err("ERR syntax error".to_owned());
        }
        let mut spares_me = true;
        for index in (2..request.len()).step_by(2) {
            let value = String::from_utf8_lossy(request.arg(index + 1)).to_ascii_lowercase();
            match request.arg(index).to_ascii_lowercase().as_slice() {
                b"id" => {
                    let id = value.parse::<ClientId>().ok().filter(|id| *id > 0);
                    let id = id.ok_or("ERR client-id should be greater than 0")?;
                    victims.retain(|client| client.id == id);
                }
                b"addr" => victims.retain(|client| client.peer.to_string() == value),
                b"laddr" => victims.retain(|client| client.local.to_string() == value),
                b"user" => victims.retain(|client| client.info().user.eq_ignore_ascii_case(&value)),
                b"type" if matches!(value.as_str(), "normal" | "pubsub" | "master" | "replica" | "slave") => {
                    victims.retain(|client| match client.info().subscriptions {
                        0 => value == "normal",
                        _ => value == "pubsub",
                    });
                }
                b"type" => return Err(format!("ERR Unknown client type '{value}'")),
                b"skipme" if value == "yes" || value == "no" => spares_me = value == "yes",
                _ => return Err("ERR syntax error".to_owned()),
            }
        }
        victims.retain(|client| !spares_me || client.id != self.client.id);
        for client in &victims {
            client.mailbox.close();
        }
        reply.count(victims.len());
        Ok(())
    }

    fn set_mute(&mut self, word: &[u8], reply: &mut Reply<'_>) -> Result<(), String> {
        self.mute = match word.to_ascii_lowercase().as_slice() {
            b"on" => {
                reply.ok();
                Mute::Off
            }
            b"off" => Mute::On,
            b"skip" => Mute::SkipNext,
            _ => return Err("ERR syntax error".to_owned()),
        };
        Ok(())
    }

    fn set_tracking(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        request: &Request<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), String> {
        let is_on = request.arg(2).eq_ignore_ascii_case(b"on");
        if !is_on && !request.arg(2).eq_ignore_ascii_case(b"off") {
            return Err("ERR syntax error".to_owned());
        }
        let mut settings = TrackingSettings::default();
        let mut wish = TrackingMode::All;
        let mut index = 3;
        while let Some(word) = request.get(index) {
            let value = request.get(index + 1);
            match (word.to_ascii_lowercase().as_slice(), value) {
                (b"redirect", Some(id)) => {
                    let id = parse_unsigned(id).ok_or("ERR value is not an integer or out of range")?;
                    let other = cache.clients.get(id).filter(|other| other.is_of(&self.tenant));
                    let other = other.ok_or("ERR The client ID you want redirect to does not exist")?;
                    settings.redirect = Some((id, other.info().protocol));
                    index += 1;
                }
                (b"prefix", Some(prefix)) => {
                    settings.prefixes.push(prefix.to_vec());
                    index += 1;
                }
                (b"bcast", _) => settings.is_broadcast = true,
                (b"noloop", _) => settings.is_without_own = true,
                (b"optin", _) if wish != TrackingMode::AllButChosen => wish = TrackingMode::Chosen,
                (b"optout", _) if wish != TrackingMode::Chosen => wish = TrackingMode::AllButChosen,
                (b"optin" | b"optout", _) => {
                    return Err("ERR You can't specify both OPTIN mode and OPTOUT mode".to_owned());
                }
                _ => return Err("ERR syntax error".to_owned()),
            }
            index += 1;
        }
        if !settings.is_broadcast && !settings.prefixes.is_empty() {
            return Err("ERR PREFIX option requires BCAST mode to be enabled".to_owned());
        }
        if settings.is_broadcast && wish != TrackingMode::All {
            return Err("ERR OPTIN and OPTOUT are not compatible with BCAST".to_owned());
        }
        if is_on {
            add_prefixes(&mut settings, turn.engine.tracking(self.client.id))?;
            turn.engine.begin_tracking(&self.caller, settings);
            self.caching = CachingMode { wish, next: None };
        } else {
            turn.engine.end_tracking(self.client.id);
            self.caching = CachingMode::default();
        }
        reply.ok();
        Ok(())
    }

    fn set_caching(&mut self, word: &[u8], reply: &mut Reply<'_>) -> Result<(), String> {
        let is_yes = word.eq_ignore_ascii_case(b"yes");
        if !is_yes && !word.eq_ignore_ascii_case(b"no") {
            return Err("ERR syntax error".to_owned());
        }
        match (self.caching.wish, is_yes) {
            (TrackingMode::Chosen, true) | (TrackingMode::AllButChosen, false) => {
                self.caching.next = Some(is_yes);
                self.caching_is_fresh = true;
                reply.ok();
                Ok(())
            }
            (TrackingMode::None, _) => {
                Err("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled".to_owned())
            }
            (_, true) => Err("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.".to_owned()),
            (_, false) => Err("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.".to_owned()),
        }
    }

    /// `CLIENT CACHING` expires after the next command, unless that began a transaction.
    pub(super) fn end_caching(&mut self) {
        if !std::mem::take(&mut self.caching_is_fresh) && self.transaction.is_none() {
            self.caching.forget_next();
        }
    }

    /// `CLIENT UNBLOCK id [TIMEOUT|ERROR]`: ends the wait of another client.
    fn unblock(
        &self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        request: &Request<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<(), String> {
        let id = parse_integer(request.arg(2)).ok_or("ERR value is not an integer or out of range")?;
        let is_error = match request.get(3).map(<[u8]>::to_ascii_lowercase).as_deref() {
            None | Some(b"timeout") => false,
            Some(b"error") => true,
            Some(_) => return Err("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR".to_owned()),
        };
        let client = u64::try_from(id).ok().and_then(|id| cache.clients.get(id));
        let client = client.filter(|client| client.is_of(&self.tenant));
        let mut bytes = Vec::new();
        let is_waiting = client.as_ref().is_some_and(|client| {
            let mut waiter_reply = Reply::new(&mut bytes, client_protocol(client));
            turn.engine.stop_waiting(client.id, &mut waiter_reply)
        });
        if is_waiting && let Some(client) = client {
            if is_error {
                bytes.clear();
                Reply::new(&mut bytes, client_protocol(&client)).error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
            }
            let message = PushMessage { to: client.id, bytes: bytes.into(), is_reply: true };
            cache.clients.deliver(std::iter::once(message), &self.tenant.budget);
        }
        reply.flag(is_waiting);
        Ok(())
    }

    fn tell_tracking(&self, turn: &Turn<'_>, reply: &mut Reply<'_>) {
        let settings = turn.engine.tracking(self.client.id);
        let mut flags = vec![if settings.is_some() { "on" } else { "off" }];
        if let Some(settings) = settings {
            let more = [
                (settings.is_broadcast, "bcast"),
                (self.caching.wish == TrackingMode::Chosen, "optin"),
                (self.caching.wish == TrackingMode::AllButChosen, "optout"),
                (self.caching.next == Some(true), "caching-yes"),
                (self.caching.next == Some(false), "caching-no"),
                (settings.is_without_own, "noloop"),
                (settings.is_redirect_broken, "broken_redirect"),
            ];
            flags.extend(more.into_iter().filter(|(is_so, _)| *is_so).map(|(_, flag)| flag));
        }
        reply.map(3);
        reply.bulk(b"flags");
        reply.set(flags.len());
        for flag in &flags {
            reply.bulk(flag.as_bytes());
        }
        reply.bulk(b"redirect");
        let redirect = settings.map(|settings| settings.redirect);
        reply.integer(redirect.map_or(-1, |redirect| redirect.map_or(0, |(client, _)| number(client))));
        reply.bulk(b"prefixes");
        let prefixes = settings.map(|settings| settings.prefixes.as_slice()).unwrap_or_default();
        let is_everything = prefixes.is_empty() && settings.is_some_and(|settings| settings.is_broadcast);
        let prefixes = if is_everything { &[Vec::new()][..] } else { prefixes };
        reply.array(prefixes.len());
        for prefix in prefixes {
            reply.bulk(prefix);
        }
    }
}

/// Adds the prefixes that a client tracks already to those that it names.
fn add_prefixes(settings: &mut TrackingSettings, before: Option<&TrackingSettings>) -> Result<(), String> {
    if before.is_some_and(|before| before.is_broadcast != settings.is_broadcast) {
        return Err("ERR You can't switch BCAST mode on/off before disabling tracking for this client".to_owned());
    }
    let is_everything = settings.prefixes.is_empty() || before.is_some_and(|before| before.prefixes.is_empty());
    let mut all = std::mem::take(&mut settings.prefixes);
    all.extend(before.iter().flat_map(|before| before.prefixes.iter().cloned()));
    if all.len() > CONTROL_ARGUMENTS_MAX || all.iter().map(Vec::len).sum::<usize>() > CONTROL_BYTES_MAX {
        return Err(format!(
            "LIMIT a client tracks at most {CONTROL_ARGUMENTS_MAX} prefixes of {CONTROL_BYTES_MAX} bytes in total"
        ));
    }
    // In sorted order, a prefix that overlaps with any other overlaps with its neighbour.
    let mut sorted: Vec<(Vec<u8>, usize)> = all.into_iter().zip(0..).collect();
    sorted.sort_unstable();
    sorted.dedup_by(|next, kept| next.0 == kept.0);
    if let Some([short, long]) =
        sorted.windows(2).find(|pair| matches!(pair, [short, long] if long.0.starts_with(&short.0)))
    {
        let (first, second) = if short.1 < long.1 { (short, long) } else { (long, short) };
        let first = String::from_utf8_lossy(&first.0);
        let second = String::from_utf8_lossy(&second.0);
        return Err(format!(
            "ERR Prefix '{first}' overlaps with '{second}'. Prefixes for a single client must not overlap."
        ));
    }
    if !is_everything {
        settings.prefixes = sorted.into_iter().map(|(prefix, _)| prefix).collect();
    }
    Ok(())
}

fn number(id: ClientId) -> i64 {
    i64::try_from(id).unwrap_or(i64::MAX)
}

fn client_protocol(client: &Client) -> Protocol {
    client.info().protocol
}
