//! Answers what one client has sent, as turns at the engine of its tenant.
//!
//! A turn runs on the event loop of the connection while its commands are short. Before a long one it stops, and the connection
//! hands the whole responder to another thread for it.
//!
//! Always true:
//! - what has come from others goes out before the replies of a turn when it happened before them, and behind them when after;
//! - a turn is bounded in commands, effort, time and bytes, so that others are served beside a long pipeline.
//!
//! Start at [`Responder::turn`].

use crate::cache::Cache;
use crate::clients::Client;
use crate::durable::Syncing;
use crate::limits::{
    COMMANDS_PER_CLOCK_CHECK, COMMANDS_PER_TURN, LONG_REQUEST_BYTES, READ_BYTES, REPLIES_BYTES, TURN_TIME,
    UNCHARGED_BYTES,
};
use crate::observed::{Asked, Outcome, Witness};
use crate::output::Output;
use crate::session::{Next, Session, is_login};
use crate::tenants::Turn;
use basics::Reservation;
use cache_engine::{LONG_EFFORT, Letter};
use resp::{Command, Group, Parsed, Parser};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

pub(crate) struct Responder {
    pub(crate) client: Arc<Client>,
    pub(crate) cache: Arc<Cache>,
    pub(crate) session: Session,
    witness: Witness,
    parser: Parser,
    /// The length of a request that was found and has to wait for another kind of turn.
    found: Option<usize>,
    pub(crate) input: Vec<u8>,
    /// Memory that a large request takes.
    held: Option<Reservation>,
    pub(crate) out: Output,
    /// What has to be on disk before the replies go out.
    pub(crate) syncing: Option<Syncing>,
}

/// How long a turn may take.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pace {
    /// Others wait on the same event loop.
    Short,
    /// Nobody does.
    Long,
}

/// What is to be done after a turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum After {
    /// Requests are left: go on when others had their turn.
    GoOn,
    /// The next request takes long.
    Aside,
    /// The next request is about who the client is.
    LogIn,
    /// Read more, of which this many bytes are known to come.
    Read {
        at_least: usize,
    },
    /// The reply comes from another client, or nobody within this time.
    Wait(Option<Duration>),
    Close,
}

impl Responder {
    pub(crate) fn new(client: Arc<Client>, cache: Arc<Cache>) -> Responder {
        let session = Session::new(&cache, Arc::clone(&client));
        Responder {
            witness: Witness::new(&cache.observed, &client),
            parser: Parser::default(),
            found: None,
            input: Vec::with_capacity(READ_BYTES),
            held: None,
            out: Output::new(session.budget(&cache)),
            session,
            syncing: None,
            client,
            cache,
        }
    }

    /// Answers the requests that are there.
    pub(crate) fn turn(&mut self, turn: &mut Turn<'_>, pace: Pace) -> After {
        self.client.note_seen(turn.now);
        if self.out.take_mail(&self.client.mailbox).is_closed {
            return After::Close;
        }
        let (mut begin, mut count, mut effort) = (0, 0_usize, 0);
        let after = loop {
            // Effort is an estimate, and the clock catches what it misses.
            let is_late = (count + 1).is_multiple_of(COMMANDS_PER_CLOCK_CHECK)
                && self.cache.clock.now().since(turn.now) > TURN_TIME;
            if is_late || self.out.len() >= REPLIES_BYTES || count >= COMMANDS_PER_TURN || effort >= LONG_EFFORT {
                break After::GoOn;
            }
            let bytes = self.input.get(begin..).unwrap_or_default();
            let parsed = match self.found.take() {
                Some(length) => Ok(Parsed::Complete { length }),
                None => self.parser.parse(bytes, self.session.trust()),
            };
            match parsed {
                Ok(Parsed::Complete { length }) => {
                    let request = self.parser.request(bytes);
                    let command = Command::find(request.arg(0));
                    if command.is_some_and(is_login) {
                        self.found = Some(length);
                        break After::LogIn;
                    }
                    if pace == Pace::Short {
                        let is_long = length > LONG_REQUEST_BYTES;
                        let own = if is_long { usize::MAX } else { self.session.effort(turn, command, &request) };
                        if own > LONG_EFFORT {
                            self.found = Some(length);
                            break After::Aside;
                        }
                        effort += own;
                    }
                    begin += length;
                    count += 1;
                    if request.is_empty() {
                        continue;
                    }
                    let is_sampled = self.witness.picks();
                    // A look at the clock costs as much as a part of a short command.
                    let is_timed = is_sampled || self.witness.is_asked() || command.is_some_and(may_take_long);
                    let (answer_begins, asked_at) = (self.out.len(), is_timed.then(Instant::now));
                    let next = self.session.answer(&self.cache, turn, command, &request, &mut self.out);
                    let answer = self.out.bytes.get(answer_begins..).unwrap_or_default();
                    let outcome = Outcome::of(command, answer);
                    self.witness.count(outcome);
                    if is_timed || matches!(outcome, Outcome::Error(_)) {
                        let ended = Instant::now();
                        let asked = Asked::of(command, &request, asked_at.unwrap_or(ended));
                        self.witness.note(&asked, outcome, ended, is_sampled);
                    }
                    if turn.engine.has_letters() {
                        // What this command tells its own client stands right behind its reply.
                        let (own, others): (Vec<_>, Vec<_>) =
                            turn.engine.take_letters().into_iter().partition(|letter| letter.to == self.client.id);
                        self.cache.clients.deliver(others.into_iter(), &turn.tenant().budget);
                        if own.iter().any(Letter::is_overflow) {
                            break After::Close;
                        }
                        own.into_iter()
                            .for_each(|letter| self.out.bytes.extend_from_slice(&self.client.letter(letter).bytes));
                    }
                    match next {
                        // Whether the next one is long too is to be seen.
                        Next::GoOn if pace == Pace::Long => break After::GoOn,
                        Next::GoOn => {}
                        Next::Wait(time) => break After::Wait(time),
                        Next::Close => break After::Close,
                    }
                }
                Ok(Parsed::Incomplete { at_least }) => break After::Read { at_least },
                Err(error) => {
                    self.out.reply(self.session.protocol()).error(&format!("ERR {error}"));
                    break After::Close;
                }
            }
        };
        self.syncing = self.cache.write_durable(turn);
        self.forget_input(begin);
        after
    }

    /// Answers requests of a client that has yet to log in. No engine is needed for that.
    pub(crate) fn answer_stranger(&mut self) -> After {
        // A mailbox that is left unread would wake this connection without end.
        if self.client.mailbox.empty_into(&mut Vec::new()).is_closed {
            return After::Close;
        }
        let mut begin = 0;
        let after = loop {
            if self.out.len() >= REPLIES_BYTES {
                break After::GoOn;
            }
            let bytes = self.input.get(begin..).unwrap_or_default();
            match self.parser.parse(bytes, self.session.trust()) {
                Ok(Parsed::Complete { length }) => {
                    let request = self.parser.request(bytes);
                    let command = Command::find(request.arg(0));
                    if command.is_some_and(is_login) {
                        self.found = Some(length);
                        break After::LogIn;
                    }
                    begin += length;
                    if !request.is_empty() && self.session.turn_away(command, &request, &mut self.out) == Next::Close {
                        break After::Close;
                    }
                }
                Ok(Parsed::Incomplete { at_least }) => break After::Read { at_least },
                Err(error) => {
                    self.out.reply(self.session.protocol()).error(&format!("ERR {error}"));
                    break After::Close;
                }
            }
        };
        self.forget_input(begin);
        after
    }

    /// Answers the request that was found to be about who the client is.
    pub(crate) async fn log_in(&mut self) -> After {
        let Some(length) = self.found.take() else { return After::GoOn };
        let request = self.parser.request(&self.input).to_owned();
        let command = Command::find(request.borrow().arg(0));
        let begins = self.out.len();
        self.session.log_in(&self.cache, command, &request.borrow(), &mut self.out).await;
        self.witness.count(Outcome::of(command, self.out.bytes.get(begins..).unwrap_or_default()));
        self.forget_input(length);
        // It may belong to another tenant by now. Its input is charged again before the next read.
        self.out.move_to(self.session.budget(&self.cache));
        self.held = None;
        After::GoOn
    }

    /// Drops requests that are answered, and memory that only a large one needed.
    fn forget_input(&mut self, answered: usize) {
        if answered == self.input.len() {
            self.input.clear();
            if self.input.capacity() > UNCHARGED_BYTES {
                self.input = Vec::with_capacity(READ_BYTES);
            }
            self.held = None;
            self.parser.shrink();
        } else if answered > 0 {
            self.input.drain(..answered);
        }
    }

    /// Makes room for what comes: at most twice of what is there, since a length may lie.
    pub(crate) fn make_room(&mut self, at_least: usize) -> bool {
        let (length, capacity) = (self.input.len(), self.input.capacity());
        let wanted = at_least.min(length * 2 + READ_BYTES).max(length + READ_BYTES / 4);
        // Short arguments announce little, and a long request of them is not to be moved at each read.
        let wanted = if wanted <= capacity { capacity } else { wanted.max(length + length / 8) };
        let bytes = wanted + self.parser.held_bytes();
        if bytes > UNCHARGED_BYTES {
            let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
            if self.held.is_none() {
                self.held = self.session.budget(&self.cache).try_reserve(0);
            }
            if !self.held.as_mut().is_some_and(|held| held.try_grow_to(bytes)) {
                return false;
            }
        }
        self.input.reserve_exact(wanted - self.input.len());
        true
    }
}

/// Whether a command may go through much data.
fn may_take_long(command: Command) -> bool {
    !command.flags().is_fast() && command.group() != Group::Strings
}
