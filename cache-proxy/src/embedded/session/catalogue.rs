//! `COMMAND`: lists the commands with their arities, flags and keys.

use super::coverage;
use cache_engine::{check_pattern, matches_pattern};
use resp::{Command, Group, OwnedRequest, Reply, Request};

pub(super) fn respond(request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), String> {
    match (request.arg(1).to_ascii_lowercase().as_slice(), request.len()) {
        (b"", _) => describe_all(reply),
        (b"count", 2) => reply.count(Command::ALL.len()),
        (b"info", 2) => describe_all(reply),
        (b"info", _) => {
            let named = named_commands(request);
            reply.array(named.len());
            for command in named {
                match command {
                    Some(command) => describe(command, reply),
                    None => reply.null_array(),
                }
            }
        }
        (b"list", _) => {
            let names = list(request)?;
            reply.array(names.len());
            for name in &names {
                reply.bulk(name.as_bytes());
            }
        }
        (b"docs", count) => {
            let wanted: Vec<Command> = if count == 2 {
                Command::ALL.to_vec()
            } else {
                named_commands(request).into_iter().flatten().collect()
            };
            reply.map(wanted.len());
            for command in wanted {
                document(command, reply);
            }
        }
        (b"getkeys" | b"getkeysandflags", 3..) => keys(request, reply)?,
        (word, _) => {
            let word = String::from_utf8_lossy(word).into_owned();
            return Err(format!("ERR unknown subcommand '{word}'. Try COMMAND HELP."));
        }
    }
    Ok(())
}

/// Looks up each command that is named after the subcommand.
fn named_commands(request: &Request<'_>) -> Vec<Option<Command>> {
    request.from(2).map(Command::find).collect::<Vec<_>>()
}

/// `COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]`.
fn list(request: &Request<'_>) -> Result<Vec<String>, String> {
    let words: Vec<Vec<u8>> = request.from(2).map(<[u8]>::to_ascii_lowercase).collect();
    let all = Command::ALL.iter().copied();
    Ok(match words.iter().map(Vec::as_slice).collect::<Vec<_>>().as_slice() {
        [] => all.flat_map(coverage::names).collect(),
        [b"filterby", b"module", _] => Vec::new(),
        [b"filterby", b"aclcat", name] => {
            let is_named = |category: &str| category.trim_start_matches('@').as_bytes() == *name;
            all.filter(|command| categories(*command).any(is_named)).flat_map(coverage::names).collect()
        }
        [b"filterby", b"pattern", pattern] => {
            check_pattern(pattern).map_err(|refusal| refusal.to_string())?;
            all.flat_map(coverage::names).filter(|name| matches_pattern(pattern, name.as_bytes())).collect()
        }
        _ => return Err("ERR syntax error".to_owned()),
    })
}

fn categories(command: Command) -> impl Iterator<Item = &'static str> {
    let flags = command.flags();
    let speed = if flags.is_fast() { "@fast" } else { "@slow" };
    let kinds = [(flags.reads(), "@read"), (flags.writes(), "@write"), (flags.blocks(), "@blocking")];
    kinds.into_iter().filter_map(|(is_so, name)| is_so.then_some(name)).chain([category(command.group()), speed])
}

fn describe_all(reply: &mut Reply<'_>) {
    reply.array(Command::ALL.len());
    for command in Command::ALL {
        describe(*command, reply);
    }
}

/// Name, arity, flags, first and last key, step; then categories, tips, key specifications and subcommands.
fn describe(command: Command, reply: &mut Reply<'_>) {
    let flags = command.flags();
    let keys = command.key_locations();
    reply.array(10);
    reply.bulk(command.name().as_bytes());
    reply.integer(i64::from(command.arity()));
    reply.set(flags.names().count());
    for name in flags.names() {
        reply.simple(name);
    }
    reply.count(keys.first);
    reply.integer(i64::from(keys.last));
    reply.count(keys.step);
    reply.set(categories(command).count());
    for name in categories(command) {
        reply.simple(name);
    }
    reply.array(0);
    reply.array(0);
    reply.array(0);
}

fn document(command: Command, reply: &mut Reply<'_>) {
    reply.bulk(command.name().as_bytes());
    reply.map(1);
    reply.bulk(b"group");
    reply.bulk(category(command.group()).trim_start_matches('@').as_bytes());
}

fn category(group: Group) -> &'static str {
    match group {
        Group::Connection => "@connection",
        Group::Strings => "@string",
        Group::Hashes => "@hash",
        Group::Lists => "@list",
        Group::Sets => "@set",
        Group::SortedSets => "@sortedset",
        Group::Keys => "@keyspace",
        Group::Transactions => "@transaction",
        Group::PubSub => "@pubsub",
        Group::Server | Group::Cluster => "@admin",
        Group::Bitmaps => "@bitmap",
        Group::HyperLogLogs => "@hyperloglog",
        Group::Geo => "@geo",
        Group::Streams => "@stream",
        Group::Scripts => "@scripting",
    }
}

fn keys(request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), String> {
    let inner = OwnedRequest::from_arguments(request.from(2));
    let inner = inner.borrow();
    let command = Command::find(inner.arg(0)).ok_or("ERR Invalid command specified")?;
    if !command.takes(inner.len()) {
        return Err("ERR Invalid number of arguments specified for command".to_owned());
    }
    let positions = command.keys(&inner);
    if positions.is_empty() && !(command.group() == Group::Scripts && command.flags().has_movable_keys()) {
        return Err("ERR The command has no key arguments".to_owned());
    }
    reply.array(positions.len());
    if request.arg(1).eq_ignore_ascii_case(b"getkeys") {
        for index in positions {
            reply.bulk(inner.arg(index));
        }
        return Ok(());
    }
    let (first, others) = key_flags(command, &inner);
    for (index, position) in positions.into_iter().enumerate() {
        let flags = if index == 0 { first } else { others }.split(' ');
        reply.array(2);
        reply.bulk(inner.arg(position));
        reply.set(flags.clone().count());
        for flag in flags {
            reply.simple(flag);
        }
    }
    Ok(())
}

/// What a request does with its first key and with its other keys, in the words of `COMMAND GETKEYSANDFLAGS`.
fn key_flags(command: Command, request: &Request<'_>) -> (&'static str, &'static str) {
    let subcommand = request.arg(1).to_ascii_lowercase();
    let all = match command.name() {
        "rename" => return ("RW access delete", "OW update"),
        "renamenx" => return ("RW access delete", "OW insert"),
        "blmove" | "brpoplpush" | "lmove" | "rpoplpush" | "smove" => return ("RW access delete", "RW insert"),
        "copy" | "sort" | "georadius" | "georadiusbymember" => return ("RO access", "OW update"),
        "pfmerge" => return ("RW access insert", "RO access"),
        name if name == "bitop" || (name.ends_with("store") && name != "restore") => return ("OW update", "RO access"),
        "set" if request.from(3).any(|argument| argument.eq_ignore_ascii_case(b"get")) => "RW access update",
        "set" | "mset" | "psetex" | "restore" | "setex" => "OW update",
        "msetnx" | "setnx" => "OW insert",
        "del" | "unlink" => "RM delete",
        "exists" | "hexists" | "memory" | "object" | "sismember" | "touch" | "type" | "watch" => "RO",
        "hlen" | "hstrlen" | "llen" | "scard" | "strlen" | "xlen" | "zcard" => "RO",
        "xinfo" | "xreadgroup" => "RO access",
        _ if command.flags().reads() => "RO access",
        "xgroup" if subcommand.starts_with(b"create") => "RW insert",
        "xgroup" if subcommand == b"setid" => "RW update",
        "hdel" | "lrem" | "ltrim" | "srem" | "xautoclaim" | "xdel" | "xgroup" | "xtrim" => "RW delete",
        name if name.starts_with("zrem") => "RW delete",
        name if name.contains("pop") || name.ends_with("getdel") => "RW access delete",
        "append" | "hsetnx" | "linsert" | "lpush" | "lpushx" | "pfadd" | "rpush" | "rpushx" | "sadd" => "RW insert",
        "geoadd" | "hmset" | "hset" | "lset" | "setrange" | "xack" | "xadd" | "xclaim" | "xsetid" | "zadd" => {
            "RW update"
        }
        name if name.contains("expire") || name.ends_with("persist") => "RW update",
        _ => "RW access update",
    };
    (all, all)
}
