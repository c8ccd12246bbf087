//! Which server the connection of a client goes to. In a cluster the keys of its requests say so, and a transaction stays where it
//! has begun.

use super::{Owed, Step};
use crate::backend::{Layout, encode};
use crate::relay::{NO_SLOT, Relay, SEVERAL_SLOTS, slot_of_request};
use resp::{Command, Request};
use std::sync::Arc;
use std::sync::atomic::Ordering;

const ABORTED: &[u8] = b"-EXECABORT Transaction discarded because of previous errors.\r\n";

impl Relay {
    /// Sees to it that the connection goes to the server that a request belongs to.
    pub(super) fn find_node(&mut self, command: Option<Command>, request: &Request<'_>) -> Result<(), Refusal> {
        let is_quiet = self.own.owed.is_empty();
        if is_quiet && !self.guest.bound.is_any() {
            self.look_at_layout();
        }
        let layout = Arc::clone(&self.layout);
        let cluster = match &*layout {
            Layout::Unknown => return Err(Refusal::Later(Step::Learn)),
            Layout::Away(reason) => {
                self.backend.failed.fetch_add(1, Ordering::Relaxed);
                return Err(Refusal::Answer(refusal(reason)));
            }
            Layout::One(node) => {
                self.own.node = Some(Arc::clone(node));
                return Ok(());
            }
            Layout::Cluster(cluster) => cluster,
        };
        if is_for_one_server(command, request) {
            let name = String::from_utf8_lossy(request.arg(0)).to_ascii_uppercase();
            let text =
                format!("-ERR {name} is not passed on to a cluster: it would hold for one of its servers only\r\n");
            return Err(Refusal::Answer(text.into_bytes()));
        }
        let slot = match slot_of_request(command, request) {
            Ok(slot) => slot,
            Err(_) if self.guest.bound.in_transaction => None,
            Err(_) => return Err(Refusal::Answer(SEVERAL_SLOTS.to_vec())),
        };
        if self.guest.bound.in_transaction && !self.own.has_begun {
            // The server knows its keys, and refuses others.
            return Ok(());
        }
        match (command, slot) {
            (Some(Command::Multi), _) if !self.own.has_begun => {
                self.own.has_begun = true;
                self.guest.bound.in_transaction = true;
                return Err(Refusal::Answer(b"+OK\r\n".to_vec()));
            }
            (Some(Command::Exec | Command::Discard), _) if self.own.has_begun => {
                self.own.has_begun = false;
                self.guest.bound.in_transaction = false;
                let is_spoiled = std::mem::take(&mut self.own.is_spoiled);
                return Err(Refusal::Answer(match command {
                    Some(Command::Exec) if is_spoiled => ABORTED.to_vec(),
                    Some(Command::Exec) => b"*0\r\n".to_vec(),
                    _ => b"+OK\r\n".to_vec(),
                }));
            }
            _ => {}
        }
        let place = match slot {
            Some(slot) => cluster.place(slot).ok_or_else(|| Refusal::Answer(NO_SLOT.to_vec()))?,
            None => 0,
        };
        let wanted = cluster.nodes().get(place).cloned();
        let is_there = self.own.node.as_ref().map(|node| &node.address) == wanted.as_ref().map(|node| &node.address);
        if !is_there && (slot.is_some() || self.own.node.is_none()) {
            if self.own.owed.iter().any(|owed| !matches!(owed, Owed::Own(_))) {
                return Err(Refusal::Later(Step::GoOn));
            }
            self.own.upstream = None;
            self.own.node = wanted;
        }
        if std::mem::take(&mut self.own.has_begun) {
            self.own.requests.extend_from_slice(&encode([b"MULTI".as_slice()]));
            self.own.owed.push_back(Owed::Nobody);
            if std::mem::take(&mut self.own.is_spoiled) {
                self.spoil_transaction();
            }
        }
        Ok(())
    }
}

/// Whether a command leaves behind in one server what its client believes of all: who it is, and that it is told of changes.
fn is_for_one_server(command: Option<Command>, request: &Request<'_>) -> bool {
    let is_word = |place: usize, word: &str| request.arg(place).eq_ignore_ascii_case(word.as_bytes());
    match command {
        Some(Command::Wait | Command::Auth) => true,
        Some(Command::Hello) => request.from(2).any(|word| word.eq_ignore_ascii_case(b"auth")),
        Some(Command::Client) => is_word(1, "tracking") && !is_word(2, "off"),
        _ => false,
    }
}

/// Why a request is not passed on.
pub(super) enum Refusal {
    /// Something has to be done first.
    Later(Step),
    /// It is answered here.
    Answer(Vec<u8>),
}

fn refusal(reason: &str) -> Vec<u8> {
    format!("-UNAVAILABLE the backend of the cache cannot be used: {reason}; the command was not carried out\r\n")
        .into_bytes()
}
