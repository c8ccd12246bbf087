//! The commands that the engine implements, one family per file.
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

pub(crate) use ranges::positions;

use crate::call::{Call, Stop};
use resp::{Command, Reply};

pub(crate) type Handler = fn(&mut Call<'_, '_, '_>) -> Result<(), Stop>;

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
