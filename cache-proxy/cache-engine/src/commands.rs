//! The commands that the engine implements, one family per file, and the code they share.
//!
//! Start at [`handler`], which lists them all.

mod bounded_counters;
mod conditions;
mod counters;
mod expiry;
mod hash_expiry;
mod hashes;
mod keys;
mod list_moves;
mod lists;
mod pubsub;
mod ranges;
mod scans;
mod set_algebra;
mod sets;
mod sort;
mod sorted_algebra;
mod sorted_pops;
mod sorted_ranges;
mod sorted_sets;
pub(crate) mod streams;
mod strings;

pub(crate) use ranges::places;

use crate::context::{Class, EngineContext};
use crate::database::Database;
use crate::engine::Caller;
use crate::error::CommandError;
use resp::{Command, Reply, Request, parse_float, parse_integer};
use std::time::Duration;

/// Why a command did not end with its response.
#[derive(Debug)]
pub(crate) enum Stop {
    /// It is refused.
    Refused(CommandError),
    /// There is no data yet; the caller blocks for at most this long.
    Wait(Option<Duration>),
}

impl From<CommandError> for Stop {
    fn from(error: CommandError) -> Stop {
        Stop::Refused(error)
    }
}

/// One command that is being run.
pub(crate) struct Call<'c, 'r, 'o> {
    pub(crate) db: &'c mut Database,
    pub(crate) ctx: &'c mut EngineContext,
    pub(crate) request: Request<'r>,
    pub(crate) reply: &'c mut Reply<'o>,
    pub(crate) caller: &'c Caller,
}

pub(crate) type Handler = fn(&mut Call<'_, '_, '_>) -> Result<(), Stop>;

impl<'r> Call<'_, 'r, '_> {
    fn arg(&self, place: usize) -> &'r [u8] {
        self.request.arg(place)
    }

    fn integer(&self, place: usize) -> Result<i64, CommandError> {
        parse_integer(self.arg(place)).ok_or(CommandError::NotInteger)
    }

    fn float(&self, place: usize) -> Result<f64, CommandError> {
        parse_float(self.arg(place)).ok_or(CommandError::NotFloat)
    }

    /// Tells whether the argument at an index is this word, ignoring case.
    fn is_word(&self, place: usize, word: &str) -> bool {
        self.request.get(place).is_some_and(|argument| argument.eq_ignore_ascii_case(word.as_bytes()))
    }

    /// The key that most commands have.
    fn key(&self) -> &'r [u8] {
        self.arg(1)
    }

    fn changed(&mut self, key: &[u8], class: Class, event: &'static str) {
        self.ctx.changed(self.db.id, key, class, event);
    }

    /// Reports a deletion when a collection has lost its last element.
    fn note_if_gone(&mut self, key: &[u8]) {
        if !self.db.contains(self.ctx, key) {
            self.changed(key, Class::Generic, "del");
        }
    }

    fn arity_error(&self, command: Command) -> Stop {
        CommandError::Arity(command.name().into()).into()
    }
}

/// An argument as it is quoted in an error.
fn quoted(word: &[u8]) -> String {
    const QUOTED_BYTES_MAX: usize = 1024;
    String::from_utf8_lossy(word.get(..QUOTED_BYTES_MAX).unwrap_or(word)).into_owned()
}

/// Parses a timeout in seconds, the last argument of many blocking commands; `None` means forever.
fn wait_time(text: &[u8]) -> Result<Option<Duration>, CommandError> {
    let seconds = parse_float(text).filter(|seconds| seconds.is_finite());
    let seconds = seconds.ok_or(CommandError::other("ERR timeout is not a float or out of range"))?;
    if seconds < 0.0 {
        return Err(CommandError::other("ERR timeout is negative"));
    }
    let time = Duration::try_from_secs_f64(seconds);
    let time = time.map_err(|_| CommandError::other("ERR timeout is out of range"))?;
    Ok(if time.is_zero() && seconds == 0.0 { None } else { Some(time) })
}

/// Writes the reply for a client that timed out or could not block.
pub(crate) fn nothing_came(command: Command, reply: &mut Reply<'_>) {
    match command {
        Command::Blmove | Command::Brpoplpush => reply.null(),
        _ => reply.null_array(),
    }
}

/// The handler of a command. `None` for cross-database commands and unsupported ones.
pub(crate) fn handler(command: Command) -> Option<Handler> {
    Some(match command {
        Command::Append => strings::append,
        Command::Get => strings::get,
        Command::Getdel => strings::getdel,
        Command::Getex => strings::getex,
        Command::Getrange | Command::Substr => strings::getrange,
        Command::Getset => strings::getset,
        Command::Lcs => strings::lcs,
        Command::Mget => strings::mget,
        Command::Mset => strings::mset,
        Command::Msetex => strings::msetex,
        Command::Msetnx => strings::msetnx,
        Command::Psetex => strings::psetex,
        Command::Set => strings::set,
        Command::Setex => strings::setex,
        Command::Setnx => strings::setnx,
        Command::Setrange => strings::setrange,
        Command::Strlen => strings::strlen,

        Command::Delex => conditions::delex,
        Command::Delifeq => conditions::delifeq,
        Command::Digest => conditions::digest,

        Command::Increx => bounded_counters::increx,
        Command::Decr => counters::decr,
        Command::Decrby => counters::decrby,
        Command::Incr => counters::incr,
        Command::Incrby => counters::incrby,
        Command::Incrbyfloat => counters::incrbyfloat,

        Command::Hdel => hashes::hdel,
        Command::Hexists => hashes::hexists,
        Command::Hget => hashes::hget,
        Command::Hgetall => hashes::hgetall,
        Command::Hincrby => hashes::hincrby,
        Command::Hincrbyfloat => hashes::hincrbyfloat,
        Command::Hkeys => hashes::hkeys,
        Command::Hlen => hashes::hlen,
        Command::Hmget => hashes::hmget,
        Command::Hmset => hashes::hmset,
        Command::Hrandfield => hashes::hrandfield,
        Command::Hset => hashes::hset,
        Command::Hsetnx => hashes::hsetnx,
        Command::Hstrlen => hashes::hstrlen,
        Command::Hvals => hashes::hvals,

        Command::Hexpire => hash_expiry::hexpire,
        Command::Hexpireat => hash_expiry::hexpireat,
        Command::Hexpiretime => hash_expiry::hexpiretime,
        Command::Hgetdel => hash_expiry::hgetdel,
        Command::Hgetex => hash_expiry::hgetex,
        Command::Hpersist => hash_expiry::hpersist,
        Command::Hpexpire => hash_expiry::hpexpire,
        Command::Hpexpireat => hash_expiry::hpexpireat,
        Command::Hpexpiretime => hash_expiry::hpexpiretime,
        Command::Hpttl => hash_expiry::hpttl,
        Command::Hsetex => hash_expiry::hsetex,
        Command::Httl => hash_expiry::httl,

        Command::Lindex => lists::lindex,
        Command::Linsert => lists::linsert,
        Command::Llen => lists::llen,
        Command::Lpop => lists::lpop,
        Command::Lpos => lists::lpos,
        Command::Lpush => lists::lpush,
        Command::Lpushx => lists::lpushx,
        Command::Lrange => lists::lrange,
        Command::Lrem => lists::lrem,
        Command::Lset => lists::lset,
        Command::Ltrim => lists::ltrim,
        Command::Rpop => lists::rpop,
        Command::Rpush => lists::rpush,
        Command::Rpushx => lists::rpushx,

        Command::Blmove => list_moves::blmove,
        Command::Blmpop => list_moves::blmpop,
        Command::Blpop => list_moves::blpop,
        Command::Brpop => list_moves::brpop,
        Command::Brpoplpush => list_moves::brpoplpush,
        Command::Lmove => list_moves::lmove,
        Command::Lmpop => list_moves::lmpop,
        Command::Rpoplpush => list_moves::rpoplpush,

        Command::Sadd => sets::sadd,
        Command::Scard => sets::scard,
        Command::Sismember => sets::sismember,
        Command::Smembers => sets::smembers,
        Command::Smismember => sets::smismember,
        Command::Smove => sets::smove,
        Command::Spop => sets::spop,
        Command::Srandmember => sets::srandmember,
        Command::Srem => sets::srem,

        Command::Sdiff => set_algebra::sdiff,
        Command::Sdiffstore => set_algebra::sdiffstore,
        Command::Sinter => set_algebra::sinter,
        Command::Sintercard => set_algebra::sintercard,
        Command::Sinterstore => set_algebra::sinterstore,
        Command::Sunion => set_algebra::sunion,
        Command::Sunionstore => set_algebra::sunionstore,

        Command::Zadd => sorted_sets::zadd,
        Command::Zcard => sorted_sets::zcard,
        Command::Zincrby => sorted_sets::zincrby,
        Command::Zmscore => sorted_sets::zmscore,
        Command::Zrandmember => sorted_sets::zrandmember,
        Command::Zrank => sorted_sets::zrank,
        Command::Zrem => sorted_sets::zrem,
        Command::Zrevrank => sorted_sets::zrevrank,
        Command::Zscore => sorted_sets::zscore,

        Command::Zcount => sorted_ranges::zcount,
        Command::Zlexcount => sorted_ranges::zlexcount,
        Command::Zrange => sorted_ranges::zrange,
        Command::Zrangebylex => sorted_ranges::zrangebylex,
        Command::Zrangebyscore => sorted_ranges::zrangebyscore,
        Command::Zrangestore => sorted_ranges::zrangestore,
        Command::Zremrangebylex => sorted_ranges::zremrangebylex,
        Command::Zremrangebyrank => sorted_ranges::zremrangebyrank,
        Command::Zremrangebyscore => sorted_ranges::zremrangebyscore,
        Command::Zrevrange => sorted_ranges::zrevrange,
        Command::Zrevrangebylex => sorted_ranges::zrevrangebylex,
        Command::Zrevrangebyscore => sorted_ranges::zrevrangebyscore,

        Command::Bzmpop => sorted_pops::bzmpop,
        Command::Bzpopmax => sorted_pops::bzpopmax,
        Command::Bzpopmin => sorted_pops::bzpopmin,
        Command::Zmpop => sorted_pops::zmpop,
        Command::Zpopmax => sorted_pops::zpopmax,
        Command::Zpopmin => sorted_pops::zpopmin,

        Command::Zdiff => sorted_algebra::zdiff,
        Command::Zdiffstore => sorted_algebra::zdiffstore,
        Command::Zinter => sorted_algebra::zinter,
        Command::Zintercard => sorted_algebra::zintercard,
        Command::Zinterstore => sorted_algebra::zinterstore,
        Command::Zunion => sorted_algebra::zunion,
        Command::Zunionstore => sorted_algebra::zunionstore,

        Command::Xadd => streams::xadd,
        Command::Xlen => streams::xlen,
        Command::Xrange => streams::xrange,
        Command::Xrevrange => streams::xrevrange,
        Command::Xsetid => streams::xsetid,
        Command::Xackdel => streams::removal::xackdel,
        Command::Xdel => streams::removal::xdel,
        Command::Xdelex => streams::removal::xdelex,
        Command::Xtrim => streams::removal::xtrim,
        Command::Xread => streams::reads::xread,
        Command::Xreadgroup => streams::reads::xreadgroup,
        Command::Xack => streams::groups::xack,
        Command::Xgroup => streams::groups::xgroup,
        Command::Xpending => streams::groups::xpending,
        Command::Xautoclaim => streams::claims::xautoclaim,
        Command::Xclaim => streams::claims::xclaim,
        Command::Xnack => streams::claims::xnack,
        Command::Xinfo => streams::info::xinfo,

        Command::Dbsize => keys::dbsize,
        Command::Dump => keys::dump,
        Command::Del | Command::Unlink => keys::del,
        Command::Exists => keys::exists,
        Command::Touch => keys::touch,
        Command::Keys => keys::keys,
        Command::Memory => keys::memory,
        Command::Object => keys::object,
        Command::Randomkey => keys::randomkey,
        Command::Rename => keys::rename,
        Command::Renamenx => keys::renamenx,
        Command::Type => keys::kind,

        Command::Expire => expiry::expire,
        Command::Expireat => expiry::expireat,
        Command::Expiretime => expiry::expiretime,
        Command::Persist => expiry::persist,
        Command::Pexpire => expiry::pexpire,
        Command::Pexpireat => expiry::pexpireat,
        Command::Pexpiretime => expiry::pexpiretime,
        Command::Pttl => expiry::pttl,
        Command::Ttl => expiry::ttl,

        Command::Hscan => scans::hscan,
        Command::Scan => scans::scan,
        Command::Sscan => scans::sscan,
        Command::Zscan => scans::zscan,

        Command::Sort | Command::SortRo => sort::sort,

        Command::Psubscribe => pubsub::psubscribe,
        Command::Publish => pubsub::publish,
        Command::Pubsub => pubsub::pubsub,
        Command::Punsubscribe => pubsub::punsubscribe,
        Command::Spublish => pubsub::spublish,
        Command::Ssubscribe => pubsub::ssubscribe,
        Command::Subscribe => pubsub::subscribe,
        Command::Sunsubscribe => pubsub::sunsubscribe,
        Command::Unsubscribe => pubsub::unsubscribe,
        _ => return None,
    })
}
