//! Handles one client's requests, in turns at its tenant's engine.
//!
//! A turn runs on the connection's event loop while its commands are short. It stops before a long one, or after
//! undoing a script that turned out long, and the connection moves the whole responder to another thread for it.
//!
//! Always true:
//! - messages from other clients are sent before a turn's replies if they happened before them, and after them
//!   otherwise;
//! - a turn is bounded in commands, effort, time and bytes, so that others are served alongside a long pipeline.
//!
//! Start at [`Responder::turn`].

use super::output::Output;
use super::session::{Next, Session, is_login};
use crate::cache::Cache;
use crate::command::{Outcome, RequestSummary, is_for_scripts, may_take_long};
use crate::durable::SyncingEntry;
use crate::limits::{COMMANDS_PER_CLOCK_CHECK, COMMANDS_PER_TURN, LONG_REQUEST_BYTES, REPLIES_BYTES, TURN_TIME};
use crate::request_reader::{IncomingRequest, PeekOutcome, RequestReader};
use crate::telemetry::Sampler;
use crate::tenants::Turn;
use crate::tenants::clients::Client;
use cache_engine::{LONG_EFFORT, PushMessage};
use cache_scripts::Pace;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

pub(crate) struct Responder {
    pub(crate) client: Arc<Client>,
    pub(crate) cache: Arc<Cache>,
    pub(crate) session: Session,
    sampler: Sampler,
    pub(crate) reader: RequestReader,
    pub(crate) out: Output,
    /// What has to be on disk before the replies go out.
    pub(crate) syncing: Option<SyncingEntry>,
    /// Its latest blocked command names a durable key, so the reply must wait for the disk.
    pub(crate) is_blocked_on_durable: bool,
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
    /// Blocked until another client supplies the reply, or until this timeout.
    Wait(Option<Duration>),
    Close,
}

impl Responder {
    pub(crate) fn new(client: Arc<Client>, cache: Arc<Cache>) -> Responder {
        let session = Session::new(&cache, Arc::clone(&client));
        Responder {
            sampler: Sampler::new(&cache.telemetry, &client),
            reader: RequestReader::default(),
            out: Output::new(session.budget(&cache)),
            session,
            syncing: None,
            is_blocked_on_durable: false,
            client,
            cache,
        }
    }

    /// Handles the requests that are there.
    pub(crate) fn turn(&mut self, turn: &mut Turn<'_>) -> After {
        let pace = turn.pace;
        self.client.note_seen(turn.now);
        if self.out.take_mail(&self.client.mailbox).is_closed {
            return After::Close;
        }
        let mut count = 0_usize;
        let mut effort = 0;
        let mut was_script = false;
        let after = self.take_requests(|responder, incoming| {
            // Effort is an estimate, and the clock catches what it misses.
            count += 1;
            let is_after_script = std::mem::replace(&mut was_script, incoming.command.is_some_and(is_for_scripts));
            let is_late = (is_after_script || count.is_multiple_of(COMMANDS_PER_CLOCK_CHECK))
                && responder.cache.clock.now().since(turn.now) > TURN_TIME;
            if is_late || count > COMMANDS_PER_TURN || effort >= LONG_EFFORT {
                return Break(After::GoOn);
            }
            if pace == Pace::Short {
                let is_long = incoming.raw.len() > LONG_REQUEST_BYTES;
                let local = if is_long {
                    usize::MAX
                } else {
                    responder.session.effort(turn, incoming.command, &incoming.request)
                };
                if local > LONG_EFFORT {
                    return Break(After::Aside);
                }
                effort += local;
            }
            Continue(match responder.respond(turn, incoming) {
                // The next request may be short again.
                Next::GoOn if pace == Pace::Long => Some(After::GoOn),
                Next::GoOn => None,
                Next::Wait(time) => Some(After::Wait(time)),
                Next::Again => return Break(After::Aside),
                Next::Close => Some(After::Close),
            })
        });
        if matches!(after, After::Wait(_)) {
            self.is_blocked_on_durable = turn.engine.is_blocked_on_durable(self.client.id);
        }
        self.syncing = self.cache.write_durable(turn);
        after
    }

    /// Handles requests of a client that has yet to log in. No engine is needed for that.
    pub(crate) fn respond_anonymous(&mut self) -> After {
        // A mailbox that is left unread would wake this connection without end.
        if self.client.mailbox.empty_into(&mut Vec::new()).is_closed {
            return After::Close;
        }
        self.take_requests(|responder, IncomingRequest { command, request, .. }| {
            let is_closed = !request.is_empty()
                && responder.session.refuse_connection(command, &request, &mut responder.out) == Next::Close;
            Continue(is_closed.then_some(After::Close))
        })
    }

    /// Handles the requests that are there while another client's script holds the engine.
    pub(crate) fn respond_busy(&mut self) -> After {
        if self.out.take_mail(&self.client.mailbox).is_closed {
            return After::Close;
        }
        self.take_requests(|responder, IncomingRequest { command, request, .. }| {
            if !responder.session.tenant().scripts.is_busy() {
                return Break(After::GoOn);
            }
            let is_closed = !request.is_empty()
                && responder.session.respond_busy(command, &request, &mut responder.out) == Next::Close;
            Continue(is_closed.then_some(After::Close))
        })
    }

    /// Handles the login at the front of the requests.
    pub(crate) async fn log_in(&mut self) -> After {
        let PeekOutcome::Request(IncomingRequest { command, request, .. }) = self.reader.peek(self.session.trust())
        else {
            return After::GoOn;
        };
        let begins = self.out.len();
        self.session.log_in(&self.cache, command, &request, &mut self.out).await;
        self.sampler.count(Outcome::new(command, self.out.bytes.get(begins..).unwrap_or_default()));
        self.reader.advance();
        self.reader.compact();
        // The client may belong to another tenant now, with another budget.
        self.out.move_to(self.session.budget(&self.cache));
        self.reader.release();
        After::GoOn
    }

    /// Makes room for a request of `at_least` bytes. Returns `false` if the budget refuses.
    pub(crate) fn free_capacity(&mut self, at_least: usize) -> bool {
        self.reader.free_capacity(at_least, self.session.budget(&self.cache))
    }

    /// Passes the buffered requests to `take`, up to a login. `take` returns `Break` to leave a request for later, and
    /// `Continue(Some(_))` to stop after it.
    fn take_requests(
        &mut self,
        mut take: impl FnMut(&mut Responder, IncomingRequest<'_>) -> ControlFlow<After, Option<After>>,
    ) -> After {
        let mut reader = std::mem::take(&mut self.reader);
        let after = loop {
            if self.out.len() >= REPLIES_BYTES {
                break After::GoOn;
            }
            let taken = match reader.peek(self.session.trust()) {
                PeekOutcome::Incomplete { at_least } => break After::Read { at_least },
                PeekOutcome::Invalid(error) => {
                    self.out.reply(self.session.protocol()).error(&format!("ERR {error}"));
                    break After::Close;
                }
                PeekOutcome::Request(incoming) if incoming.command.is_some_and(is_login) => break After::LogIn,
                PeekOutcome::Request(incoming) => take(self, incoming),
            };
            if taken.is_continue() {
                reader.advance();
            }
            if let Break(after) | Continue(Some(after)) = taken {
                break after;
            }
        };
        reader.compact();
        self.reader = reader;
        after
    }

    /// Handles one request, reports it to the sampler, and delivers the push messages that it has caused.
    fn respond(&mut self, turn: &mut Turn<'_>, IncomingRequest { command, request, .. }: IncomingRequest<'_>) -> Next {
        if request.is_empty() {
            return Next::GoOn;
        }
        let is_sampled = self.sampler.picks();
        // Reading the clock is a noticeable part of a short command.
        let is_timed = is_sampled || self.sampler.is_requested() || command.is_some_and(may_take_long);
        let reply_begins = self.out.len();
        let started_at = is_timed.then(Instant::now);
        let next = self.session.respond(&self.cache, turn, command, &request, &mut self.out);
        if next == Next::Again {
            return next;
        }
        let outcome = Outcome::new(command, self.out.bytes.get(reply_begins..).unwrap_or_default());
        self.sampler.count(outcome);
        if is_timed || matches!(outcome, Outcome::Error(_)) {
            let ended = Instant::now();
            self.sampler.note(
                &RequestSummary::new(command, &request, started_at.unwrap_or(ended)),
                outcome,
                ended,
                is_sampled,
            );
        }
        if turn.engine.has_messages() {
            // Messages for this client follow its reply directly.
            let (local, others): (Vec<_>, Vec<_>) =
                turn.engine.take_messages().into_iter().partition(|message| message.to == self.client.id);
            self.cache.clients.deliver(others.into_iter(), &turn.tenant().budget);
            if local.iter().any(PushMessage::is_overflow) {
                return Next::Close;
            }
            for message in local.into_iter().filter_map(|message| self.client.without_prefix(message)) {
                self.out.bytes.extend_from_slice(&message.bytes);
            }
        }
        next
    }
}
