//! The list of all commands: name, arity, flags and key positions.
//!
//! It has the commands of Redis 7.0 without those of replication, and what Redis 8.8 and Valkey 9.1 have added for strings,
//! hashes and streams. The embedded engine lists the ones it implements; a backend handles all.
//!
//! Start at the list below; [`Command::find`] looks up a name.

mod keys;
mod lookup;

pub use keys::{KeyLocations, SeveralSlots};

/// The length of a string's digest (`DIGEST`, `IFDEQ`, `IFDNE`), and the error for any other.
pub const DIGEST_BYTES: usize = 16;
/// See [`DIGEST_BYTES`].
pub const BAD_DIGEST: &str = "ERR must be exactly 16 hexadecimal characters";

/// The properties of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Flags(u16);

const NONE: u16 = 0;
const READ: u16 = 1;
const WRITE: u16 = 2;
const GROWS: u16 = 4;
const FAST: u16 = 8;
const BLOCKS: u16 = 16;
const PUBSUB: u16 = 32;
const ADMIN: u16 = 64;
const MOVABLE: u16 = 128;
const NO_MULTI: u16 = 256;
const NO_AUTH: u16 = 512;

impl Flags {
    /// It only reads data.
    pub fn reads(self) -> bool {
        self.0 & READ != 0
    }

    /// It may change data.
    pub fn writes(self) -> bool {
        self.0 & WRITE != 0
    }

    /// It may take more memory, and is refused when there is none.
    pub fn grows(self) -> bool {
        self.0 & GROWS != 0
    }

    /// It runs in constant time.
    pub fn is_fast(self) -> bool {
        self.0 & FAST != 0
    }

    /// It may wait for data.
    pub fn blocks(self) -> bool {
        self.0 & BLOCKS != 0
    }

    /// It is not allowed between `MULTI` and `EXEC`.
    pub fn is_refused_in_multi(self) -> bool {
        self.0 & NO_MULTI != 0
    }

    /// It is allowed before authentication.
    pub fn is_allowed_before_login(self) -> bool {
        self.0 & NO_AUTH != 0
    }

    /// Its keys are found by a rule of its own.
    pub fn has_movable_keys(self) -> bool {
        self.0 & MOVABLE != 0
    }

    /// The names that `COMMAND` lists.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        const NAMES: [(u16, &str); 10] = [
            (READ, "readonly"),
            (WRITE, "write"),
            (GROWS, "denyoom"),
            (FAST, "fast"),
            (BLOCKS, "blocking"),
            (PUBSUB, "pubsub"),
            (ADMIN, "admin"),
            (MOVABLE, "movablekeys"),
            (NO_MULTI, "no_multi"),
            (NO_AUTH, "no_auth"),
        ];
        NAMES.into_iter().filter(move |(bit, _)| self.0 & bit != 0).map(|(_, name)| name)
    }
}

macro_rules! commands {
    ($($group:ident { $($command:ident $name:literal $arity:literal ($($flag:ident)|+) [$first:literal $last:literal $step:literal];)+ })+) => {
        /// A family of commands.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[expect(missing_docs, reason = "the names of the families say what they are")]
        pub enum Group { $($group,)+ }

        /// A command.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        #[expect(missing_docs, reason = "the commands are named as clients write them")]
        pub enum Command { $($($command,)+)+ }

        impl Command {
            /// Every command, family by family.
            pub const ALL: &[Command] = &[$($(Command::$command,)+)+];

            /// Its name in lower case.
            pub fn name(self) -> &'static str {
                match self { $($(Command::$command => $name,)+)+ }
            }

            /// Its argument count, including the name; a negative value is a minimum.
            pub fn arity(self) -> i32 {
                match self { $($(Command::$command => $arity,)+)+ }
            }

            /// Its properties.
            pub fn flags(self) -> Flags {
                match self { $($(Command::$command => Flags($($flag)|+),)+)+ }
            }

            /// The family it belongs to.
            pub fn group(self) -> Group {
                match self { $($(Command::$command => Group::$group,)+)+ }
            }

            /// The positions of its keys, unless [`Flags::has_movable_keys`].
            pub fn key_locations(self) -> KeyLocations {
                match self { $($(Command::$command => KeyLocations { first: $first, last: $last, step: $step },)+)+ }
            }
        }
    };
}

commands! {
    Connection {
        Auth "auth" -2 (FAST | NO_AUTH) [0 0 0];
        Client "client" -2 (NONE) [0 0 0];
        Echo "echo" 2 (FAST) [0 0 0];
        Hello "hello" -1 (FAST | NO_AUTH) [0 0 0];
        Ping "ping" -1 (FAST) [0 0 0];
        Quit "quit" -1 (FAST | NO_AUTH) [0 0 0];
        Reset "reset" 1 (FAST | NO_AUTH) [0 0 0];
        Select "select" 2 (FAST) [0 0 0];
    }
    Strings {
        Append "append" 3 (WRITE | GROWS | FAST) [1 1 1];
        Decr "decr" 2 (WRITE | GROWS | FAST) [1 1 1];
        Decrby "decrby" 3 (WRITE | GROWS | FAST) [1 1 1];
        Delex "delex" -2 (WRITE | FAST) [1 1 1];
        Delifeq "delifeq" 3 (WRITE | FAST) [1 1 1];
        Digest "digest" 2 (READ | FAST) [1 1 1];
        Get "get" 2 (READ | FAST) [1 1 1];
        Getdel "getdel" 2 (WRITE | FAST) [1 1 1];
        Getex "getex" -2 (WRITE | FAST) [1 1 1];
        Getrange "getrange" 4 (READ) [1 1 1];
        Getset "getset" 3 (WRITE | GROWS | FAST) [1 1 1];
        Incr "incr" 2 (WRITE | GROWS | FAST) [1 1 1];
        Incrby "incrby" 3 (WRITE | GROWS | FAST) [1 1 1];
        Incrbyfloat "incrbyfloat" 3 (WRITE | GROWS | FAST) [1 1 1];
        Increx "increx" -2 (WRITE | GROWS | FAST) [1 1 1];
        Lcs "lcs" -3 (READ) [1 2 1];
        Mget "mget" -2 (READ | FAST) [1 -1 1];
        Mset "mset" -3 (WRITE | GROWS) [1 -1 2];
        Msetex "msetex" -4 (WRITE | GROWS | MOVABLE) [0 0 0];
        Msetnx "msetnx" -3 (WRITE | GROWS) [1 -1 2];
        Psetex "psetex" 4 (WRITE | GROWS) [1 1 1];
        Set "set" -3 (WRITE | GROWS) [1 1 1];
        Setex "setex" 4 (WRITE | GROWS) [1 1 1];
        Setnx "setnx" 3 (WRITE | GROWS | FAST) [1 1 1];
        Setrange "setrange" 4 (WRITE | GROWS) [1 1 1];
        Strlen "strlen" 2 (READ | FAST) [1 1 1];
        Substr "substr" 4 (READ) [1 1 1];
    }
    Hashes {
        Hdel "hdel" -3 (WRITE | FAST) [1 1 1];
        Hexists "hexists" 3 (READ | FAST) [1 1 1];
        Hexpire "hexpire" -6 (WRITE | FAST) [1 1 1];
        Hexpireat "hexpireat" -6 (WRITE | FAST) [1 1 1];
        Hexpiretime "hexpiretime" -5 (READ | FAST) [1 1 1];
        Hget "hget" 3 (READ | FAST) [1 1 1];
        Hgetall "hgetall" 2 (READ) [1 1 1];
        Hgetdel "hgetdel" -5 (WRITE | FAST) [1 1 1];
        Hgetex "hgetex" -5 (WRITE | FAST) [1 1 1];
        Hincrby "hincrby" 4 (WRITE | GROWS | FAST) [1 1 1];
        Hincrbyfloat "hincrbyfloat" 4 (WRITE | GROWS | FAST) [1 1 1];
        Hkeys "hkeys" 2 (READ) [1 1 1];
        Hlen "hlen" 2 (READ | FAST) [1 1 1];
        Hmget "hmget" -3 (READ | FAST) [1 1 1];
        Hmset "hmset" -4 (WRITE | GROWS | FAST) [1 1 1];
        Hpersist "hpersist" -5 (WRITE | FAST) [1 1 1];
        Hpexpire "hpexpire" -6 (WRITE | FAST) [1 1 1];
        Hpexpireat "hpexpireat" -6 (WRITE | FAST) [1 1 1];
        Hpexpiretime "hpexpiretime" -5 (READ | FAST) [1 1 1];
        Hpttl "hpttl" -5 (READ | FAST) [1 1 1];
        Hrandfield "hrandfield" -2 (READ) [1 1 1];
        Hscan "hscan" -3 (READ) [1 1 1];
        Hset "hset" -4 (WRITE | GROWS | FAST) [1 1 1];
        Hsetex "hsetex" -6 (WRITE | GROWS | FAST) [1 1 1];
        Hsetnx "hsetnx" 4 (WRITE | GROWS | FAST) [1 1 1];
        Hstrlen "hstrlen" 3 (READ | FAST) [1 1 1];
        Httl "httl" -5 (READ | FAST) [1 1 1];
        Hvals "hvals" 2 (READ) [1 1 1];
    }
    Lists {
        Blmove "blmove" 6 (WRITE | GROWS | BLOCKS) [1 2 1];
        Blmpop "blmpop" -5 (WRITE | BLOCKS | MOVABLE) [0 0 0];
        Blpop "blpop" -3 (WRITE | BLOCKS) [1 -2 1];
        Brpop "brpop" -3 (WRITE | BLOCKS) [1 -2 1];
        Brpoplpush "brpoplpush" 4 (WRITE | GROWS | BLOCKS) [1 2 1];
        Lindex "lindex" 3 (READ) [1 1 1];
        Linsert "linsert" 5 (WRITE | GROWS) [1 1 1];
        Llen "llen" 2 (READ | FAST) [1 1 1];
        Lmove "lmove" 5 (WRITE | GROWS) [1 2 1];
        Lmpop "lmpop" -4 (WRITE | MOVABLE) [0 0 0];
        Lpop "lpop" -2 (WRITE | FAST) [1 1 1];
        Lpos "lpos" -3 (READ) [1 1 1];
        Lpush "lpush" -3 (WRITE | GROWS | FAST) [1 1 1];
        Lpushx "lpushx" -3 (WRITE | GROWS | FAST) [1 1 1];
        Lrange "lrange" 4 (READ) [1 1 1];
        Lrem "lrem" 4 (WRITE) [1 1 1];
        Lset "lset" 4 (WRITE | GROWS) [1 1 1];
        Ltrim "ltrim" 4 (WRITE) [1 1 1];
        Rpop "rpop" -2 (WRITE | FAST) [1 1 1];
        Rpoplpush "rpoplpush" 3 (WRITE | GROWS) [1 2 1];
        Rpush "rpush" -3 (WRITE | GROWS | FAST) [1 1 1];
        Rpushx "rpushx" -3 (WRITE | GROWS | FAST) [1 1 1];
    }
    Sets {
        Sadd "sadd" -3 (WRITE | GROWS | FAST) [1 1 1];
        Scard "scard" 2 (READ | FAST) [1 1 1];
        Sdiff "sdiff" -2 (READ) [1 -1 1];
        Sdiffstore "sdiffstore" -3 (WRITE | GROWS) [1 -1 1];
        Sinter "sinter" -2 (READ) [1 -1 1];
        Sintercard "sintercard" -3 (READ | MOVABLE) [0 0 0];
        Sinterstore "sinterstore" -3 (WRITE | GROWS) [1 -1 1];
        Sismember "sismember" 3 (READ | FAST) [1 1 1];
        Smembers "smembers" 2 (READ) [1 1 1];
        Smismember "smismember" -3 (READ | FAST) [1 1 1];
        Smove "smove" 4 (WRITE | FAST) [1 2 1];
        Spop "spop" -2 (WRITE | FAST) [1 1 1];
        Srandmember "srandmember" -2 (READ) [1 1 1];
        Srem "srem" -3 (WRITE | FAST) [1 1 1];
        Sscan "sscan" -3 (READ) [1 1 1];
        Sunion "sunion" -2 (READ) [1 -1 1];
        Sunionstore "sunionstore" -3 (WRITE | GROWS) [1 -1 1];
    }
    SortedSets {
        Bzmpop "bzmpop" -5 (WRITE | BLOCKS | MOVABLE) [0 0 0];
        Bzpopmax "bzpopmax" -3 (WRITE | BLOCKS | FAST) [1 -2 1];
        Bzpopmin "bzpopmin" -3 (WRITE | BLOCKS | FAST) [1 -2 1];
        Zadd "zadd" -4 (WRITE | GROWS | FAST) [1 1 1];
        Zcard "zcard" 2 (READ | FAST) [1 1 1];
        Zcount "zcount" 4 (READ | FAST) [1 1 1];
        Zdiff "zdiff" -3 (READ | MOVABLE) [0 0 0];
        Zdiffstore "zdiffstore" -4 (WRITE | GROWS | MOVABLE) [1 1 1];
        Zincrby "zincrby" 4 (WRITE | GROWS | FAST) [1 1 1];
        Zinter "zinter" -3 (READ | MOVABLE) [0 0 0];
        Zintercard "zintercard" -3 (READ | MOVABLE) [0 0 0];
        Zinterstore "zinterstore" -4 (WRITE | GROWS | MOVABLE) [1 1 1];
        Zlexcount "zlexcount" 4 (READ | FAST) [1 1 1];
        Zmpop "zmpop" -4 (WRITE | MOVABLE) [0 0 0];
        Zmscore "zmscore" -3 (READ | FAST) [1 1 1];
        Zpopmax "zpopmax" -2 (WRITE | FAST) [1 1 1];
        Zpopmin "zpopmin" -2 (WRITE | FAST) [1 1 1];
        Zrandmember "zrandmember" -2 (READ) [1 1 1];
        Zrange "zrange" -4 (READ) [1 1 1];
        Zrangebylex "zrangebylex" -4 (READ) [1 1 1];
        Zrangebyscore "zrangebyscore" -4 (READ) [1 1 1];
        Zrangestore "zrangestore" -5 (WRITE | GROWS) [1 2 1];
        Zrank "zrank" -3 (READ | FAST) [1 1 1];
        Zrem "zrem" -3 (WRITE | FAST) [1 1 1];
        Zremrangebylex "zremrangebylex" 4 (WRITE) [1 1 1];
        Zremrangebyrank "zremrangebyrank" 4 (WRITE) [1 1 1];
        Zremrangebyscore "zremrangebyscore" 4 (WRITE) [1 1 1];
        Zrevrange "zrevrange" -4 (READ) [1 1 1];
        Zrevrangebylex "zrevrangebylex" -4 (READ) [1 1 1];
        Zrevrangebyscore "zrevrangebyscore" -4 (READ) [1 1 1];
        Zrevrank "zrevrank" -3 (READ | FAST) [1 1 1];
        Zscan "zscan" -3 (READ) [1 1 1];
        Zscore "zscore" 3 (READ | FAST) [1 1 1];
        Zunion "zunion" -3 (READ | MOVABLE) [0 0 0];
        Zunionstore "zunionstore" -4 (WRITE | GROWS | MOVABLE) [1 1 1];
    }
    Keys {
        Copy "copy" -3 (WRITE | GROWS) [1 2 1];
        Del "del" -2 (WRITE) [1 -1 1];
        Dump "dump" 2 (READ) [1 1 1];
        Exists "exists" -2 (READ | FAST) [1 -1 1];
        Expire "expire" -3 (WRITE | FAST) [1 1 1];
        Expireat "expireat" -3 (WRITE | FAST) [1 1 1];
        Expiretime "expiretime" 2 (READ | FAST) [1 1 1];
        Keys "keys" 2 (READ) [0 0 0];
        Move "move" 3 (WRITE | FAST) [1 1 1];
        Object "object" -2 (NONE) [0 0 0];
        Persist "persist" 2 (WRITE | FAST) [1 1 1];
        Pexpire "pexpire" -3 (WRITE | FAST) [1 1 1];
        Pexpireat "pexpireat" -3 (WRITE | FAST) [1 1 1];
        Pexpiretime "pexpiretime" 2 (READ | FAST) [1 1 1];
        Pttl "pttl" 2 (READ | FAST) [1 1 1];
        Randomkey "randomkey" 1 (READ) [0 0 0];
        Rename "rename" 3 (WRITE) [1 2 1];
        Renamenx "renamenx" 3 (WRITE | FAST) [1 2 1];
        Restore "restore" -4 (WRITE | GROWS) [1 1 1];
        Scan "scan" -2 (READ) [0 0 0];
        Sort "sort" -2 (WRITE | GROWS | MOVABLE) [1 1 1];
        SortRo "sort_ro" -2 (READ | MOVABLE) [1 1 1];
        Touch "touch" -2 (READ | FAST) [1 -1 1];
        Ttl "ttl" 2 (READ | FAST) [1 1 1];
        Type "type" 2 (READ | FAST) [1 1 1];
        Unlink "unlink" -2 (WRITE | FAST) [1 -1 1];
        Wait "wait" 3 (NONE) [0 0 0];
    }
    Transactions {
        Discard "discard" 1 (FAST) [0 0 0];
        Exec "exec" 1 (NONE) [0 0 0];
        Multi "multi" 1 (FAST) [0 0 0];
        Unwatch "unwatch" 1 (FAST) [0 0 0];
        Watch "watch" -2 (FAST) [1 -1 1];
    }
    PubSub {
        Psubscribe "psubscribe" -2 (PUBSUB) [0 0 0];
        Publish "publish" 3 (PUBSUB | FAST) [0 0 0];
        Pubsub "pubsub" -2 (NONE) [0 0 0];
        Punsubscribe "punsubscribe" -1 (PUBSUB) [0 0 0];
        Spublish "spublish" 3 (PUBSUB | FAST) [1 1 1];
        Ssubscribe "ssubscribe" -2 (PUBSUB) [1 -1 1];
        Subscribe "subscribe" -2 (PUBSUB) [0 0 0];
        Sunsubscribe "sunsubscribe" -1 (PUBSUB) [1 -1 1];
        Unsubscribe "unsubscribe" -1 (PUBSUB) [0 0 0];
    }
    Server {
        Acl "acl" -2 (NONE) [0 0 0];
        Bgsave "bgsave" -1 (ADMIN) [0 0 0];
        Command "command" -1 (NONE) [0 0 0];
        Config "config" -2 (NONE) [0 0 0];
        Dbsize "dbsize" 1 (READ | FAST) [0 0 0];
        Debug "debug" -2 (ADMIN) [0 0 0];
        Flushall "flushall" -1 (WRITE) [0 0 0];
        Flushdb "flushdb" -1 (WRITE) [0 0 0];
        Info "info" -1 (NONE) [0 0 0];
        Lastsave "lastsave" 1 (FAST) [0 0 0];
        Latency "latency" -2 (NONE) [0 0 0];
        Memory "memory" -2 (NONE) [0 0 0];
        Monitor "monitor" 1 (ADMIN) [0 0 0];
        Role "role" 1 (FAST) [0 0 0];
        Save "save" 1 (ADMIN | NO_MULTI) [0 0 0];
        Slowlog "slowlog" -2 (NONE) [0 0 0];
        Swapdb "swapdb" 3 (WRITE | FAST) [0 0 0];
        Time "time" 1 (FAST) [0 0 0];
    }
    Cluster {
        Asking "asking" 1 (FAST) [0 0 0];
        Cluster "cluster" -2 (NONE) [0 0 0];
        Readonly "readonly" 1 (FAST) [0 0 0];
        Readwrite "readwrite" 1 (FAST) [0 0 0];
    }
    Bitmaps {
        Bitcount "bitcount" -2 (READ) [1 1 1];
        Bitfield "bitfield" -2 (WRITE | GROWS) [1 1 1];
        BitfieldRo "bitfield_ro" -2 (READ | FAST) [1 1 1];
        Bitop "bitop" -4 (WRITE | GROWS) [2 -1 1];
        Bitpos "bitpos" -3 (READ) [1 1 1];
        Getbit "getbit" 3 (READ | FAST) [1 1 1];
        Setbit "setbit" 4 (WRITE | GROWS) [1 1 1];
    }
    HyperLogLogs {
        Pfadd "pfadd" -2 (WRITE | GROWS | FAST) [1 1 1];
        Pfcount "pfcount" -2 (READ) [1 -1 1];
        Pfmerge "pfmerge" -2 (WRITE | GROWS) [1 -1 1];
    }
    Geo {
        Geoadd "geoadd" -5 (WRITE | GROWS) [1 1 1];
        Geodist "geodist" -4 (READ) [1 1 1];
        Geohash "geohash" -2 (READ) [1 1 1];
        Geopos "geopos" -2 (READ) [1 1 1];
        Georadius "georadius" -6 (WRITE | GROWS | MOVABLE) [1 1 1];
        GeoradiusRo "georadius_ro" -6 (READ) [1 1 1];
        Georadiusbymember "georadiusbymember" -5 (WRITE | GROWS | MOVABLE) [1 1 1];
        GeoradiusbymemberRo "georadiusbymember_ro" -5 (READ) [1 1 1];
        Geosearch "geosearch" -7 (READ) [1 1 1];
        Geosearchstore "geosearchstore" -8 (WRITE | GROWS) [1 2 1];
    }
    Streams {
        Xack "xack" -4 (WRITE | FAST) [1 1 1];
        Xackdel "xackdel" -6 (WRITE | FAST) [1 1 1];
        Xadd "xadd" -5 (WRITE | GROWS | FAST) [1 1 1];
        Xautoclaim "xautoclaim" -6 (WRITE | FAST) [1 1 1];
        Xcfgset "xcfgset" -2 (WRITE | FAST) [1 1 1];
        Xclaim "xclaim" -6 (WRITE | FAST) [1 1 1];
        Xdel "xdel" -3 (WRITE | FAST) [1 1 1];
        Xdelex "xdelex" -5 (WRITE | FAST) [1 1 1];
        Xgroup "xgroup" -2 (WRITE) [0 0 0];
        Xinfo "xinfo" -2 (READ) [0 0 0];
        Xlen "xlen" 2 (READ | FAST) [1 1 1];
        Xnack "xnack" -7 (WRITE | FAST) [1 1 1];
        Xpending "xpending" -3 (READ) [1 1 1];
        Xrange "xrange" -4 (READ) [1 1 1];
        Xread "xread" -4 (READ | BLOCKS | MOVABLE) [0 0 0];
        Xreadgroup "xreadgroup" -7 (WRITE | BLOCKS | MOVABLE) [0 0 0];
        Xrevrange "xrevrange" -4 (READ) [1 1 1];
        Xsetid "xsetid" -3 (WRITE | GROWS | FAST) [1 1 1];
        Xtrim "xtrim" -4 (WRITE) [1 1 1];
    }
    Scripts {
        Eval "eval" -3 (MOVABLE) [0 0 0];
        EvalRo "eval_ro" -3 (READ | MOVABLE) [0 0 0];
        Evalsha "evalsha" -3 (MOVABLE) [0 0 0];
        EvalshaRo "evalsha_ro" -3 (READ | MOVABLE) [0 0 0];
        Fcall "fcall" -3 (MOVABLE) [0 0 0];
        FcallRo "fcall_ro" -3 (READ | MOVABLE) [0 0 0];
        Function "function" -2 (NONE) [0 0 0];
        Script "script" -2 (NONE) [0 0 0];
    }
}

impl Command {
    /// Tells whether `count` arguments, including the name, fit this command's arity.
    pub fn takes(self, count: usize) -> bool {
        let count = i32::try_from(count).unwrap_or(i32::MAX);
        let arity = self.arity();
        if arity >= 0 { count == arity } else { count >= -arity }
    }
}

#[cfg(test)]
mod tests;
