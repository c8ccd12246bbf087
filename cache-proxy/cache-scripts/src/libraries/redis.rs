//! `redis`, also named `server`: the commands of the cache, and the functions around them.
//!
//! Start at [`Calls::call`].

use crate::arguments::{Arguments, Library, to_number};
use crate::error::ScriptError;
use crate::host::{Host, LogLine};
use crate::limits::{LOG_LINES_PER_SECOND, MESSAGE_BYTES_MAX, SPARE_REQUEST_BYTES_MAX};
use crate::meter::{Meter, Stop};
use crate::number::format_argument;
use crate::replies;
use crate::script::digest;
use crate::{REDIS_VERSION, REDIS_VERSION_NUMBER};
use mlua::{Error, LightUserData, Lua, MultiValue, Result, Value};
use resp::{Command, Group, Protocol, Request, Span, parse_integer};
use std::cell::{Cell, RefCell};
use std::rc::Rc;

/// As the first argument of `redis.call`, it checks whether a command is permitted. Only `sandbox.lua` has it.
pub(crate) const CHECK_ONLY: Value = Value::LightUserData(LightUserData(std::ptr::dangling_mut()));

const LOG_WARNING: i64 = 3;

const CONSTANTS: [(&str, i64); 10] = [
    ("LOG_DEBUG", 0),
    ("LOG_VERBOSE", 1),
    ("LOG_NOTICE", 2),
    ("LOG_WARNING", LOG_WARNING),
    ("REPL_NONE", 0),
    ("REPL_AOF", 1),
    ("REPL_SLAVE", 2),
    ("REPL_REPLICA", 2),
    ("REPL_ALL", 3),
    ("REDIS_VERSION_NUM", REDIS_VERSION_NUMBER),
];

/// An error that is raised as a table `{err = text}`. Its text begins with its class.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct ErrorReply(pub(crate) String);

fn raise(message: &str) -> Error {
    Error::external(ErrorReply(format!("ERR {message}")))
}

pub(crate) fn error_table(lua: &Lua, text: &[u8]) -> Result<Value> {
    lua.create_table_from([("err", lua.create_string(text)?)]).map(Value::Table)
}

/// What the running script has set.
#[derive(Default)]
pub(crate) struct State {
    /// The protocol in which its commands reply.
    pub(crate) protocol: Cell<Protocol>,
    pub(crate) log: RefCell<Vec<LogLine>>,
    /// The buffers of the last short request, for the next one.
    spare: Cell<(Vec<u8>, Vec<Span>)>,
}

/// Defines all but `call`, which each run brings, and the functions that `sandbox.lua` builds on it.
pub(crate) fn define(library: &Library<'_>, state: &Rc<State>) -> Result<()> {
    for (name, number) in CONSTANTS {
        library.table.raw_set(name, number)?;
    }
    library.table.raw_set("REDIS_VERSION", REDIS_VERSION)?;
    library.define("error_reply", |arguments| reply_table(arguments, "err"))?;
    library.define("status_reply", |arguments| reply_table(arguments, "ok"))?;
    library.define("sha1hex", |arguments| {
        if arguments.len() != 1 {
            return Err(raise("wrong number of arguments"));
        }
        let text = arguments.lua.coerce_string(arguments.value(1))?.map(|text| text.as_bytes());
        let text = text.as_deref().unwrap_or_default();
        arguments.meter.spend(text.len())?;
        arguments.string(&digest(text))
    })?;
    let logged = Rc::clone(state);
    let chosen = Rc::clone(state);
    library.define("log", move |arguments| log(arguments, &mut logged.log.borrow_mut()))?;
    library.define("setresp", move |arguments| {
        chosen.protocol.set(match (arguments.len(), arguments.integer(1)) {
            (1, Ok(2)) => Protocol::Two,
            (1, Ok(3)) => Protocol::Three,
            (1, _) => return Err(raise("RESP version must be 2 or 3.")),
            _ => return Err(raise("redis.setresp() requires one argument.")),
        });
        Ok(())
    })?;
    // There are no replicas and no debugger, so the rest has no effect.
    library.define("set_repl", |arguments| match (arguments.len(), arguments.integer(1).unwrap_or(0)) {
        (1, 0..=3) => Ok(()),
        (1, _) => Err(raise("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")),
        _ => Err(raise("redis.set_repl() requires two arguments.")),
    })?;
    library.define("replicate_commands", |_| Ok(true))?;
    library.define("breakpoint", |_| Ok(false))?;
    library.define("debug", |_| Ok(()))
}

fn reply_table(arguments: &Arguments<'_>, field: &str) -> Result<Value> {
    let (1, Value::String(text)) = (arguments.len(), arguments.value(1)) else {
        return error_table(arguments.lua, b"ERR wrong number or type of arguments");
    };
    if field == "ok" {
        return arguments.lua.create_table_from([(field, text)]).map(Value::Table);
    }
    let text = text.as_bytes();
    let text = text.strip_prefix(b"-").unwrap_or(&text);
    // The first of several words is the class of the error.
    let mut classed = if text.contains(&b' ') { Vec::new() } else { b"ERR ".to_vec() };
    arguments.append(&mut classed, text)?;
    while classed.pop_if(|last| matches!(last, b'\r' | b'\n')).is_some() {}
    error_table(arguments.lua, &classed)
}

fn log(arguments: &Arguments<'_>, lines: &mut Vec<LogLine>) -> Result<()> {
    let level = match (arguments.len(), arguments.integer(1)) {
        (..2, _) => return Err(raise("redis.log() requires two arguments or more.")),
        (_, Ok(level @ 0..=LOG_WARNING)) => level,
        (_, Ok(_)) => return Err(raise("Invalid log level.")),
        (_, Err(_)) => return Err(raise("First argument must be a number (log level).")),
    };
    if lines.len() >= LOG_LINES_PER_SECOND {
        return Ok(());
    }
    let mut line = Vec::new();
    for word in (2..=arguments.len()).filter_map(|index| arguments.text(index).ok()) {
        let available = MESSAGE_BYTES_MAX - line.len();
        line.extend(word.as_bytes().iter().chain(b" ").take(available));
    }
    lines.push(LogLine {
        is_warning: level == LOG_WARNING,
        text: String::from_utf8_lossy(line.trim_ascii_end()).into(),
    });
    Ok(())
}

/// The commands of one run.
pub(crate) struct Calls<'a> {
    pub(crate) host: &'a mut dyn Host,
    pub(crate) meter: &'a Meter,
    pub(crate) state: &'a State,
    pub(crate) is_read_only: bool,
    pub(crate) has_written: bool,
}

impl Calls<'_> {
    /// `redis.call`.
    pub(crate) fn call(&mut self, lua: &Lua, mut values: MultiValue) -> Result<Value> {
        self.meter.check_stop()?;
        let checks_only = values.pop_front_if(|first| first.is_light_userdata() && *first == CHECK_ONLY).is_some();
        let (bytes, spans) = self.request(lua, values)?;
        let reply = self.respond(lua, Request::new(&bytes, &spans), checks_only);
        if bytes.capacity() + spans.capacity() * size_of::<Span>() <= SPARE_REQUEST_BYTES_MAX {
            self.state.spare.set((bytes, spans));
        }
        reply
    }

    fn respond(&mut self, lua: &Lua, request: Request<'_>, checks_only: bool) -> Result<Value> {
        let command = match Command::find(request.arg(0)) {
            None if checks_only => return Err(raise("Invalid command passed to redis.acl_check_cmd()")),
            None => return Err(raise("Unknown Redis command called from script")),
            Some(command) if command.takes(request.len()) => command,
            Some(_) => return Err(raise("Wrong number of args calling Redis command from script")),
        };
        if checks_only {
            return Ok(Value::Boolean(self.host.permits(command, &request)));
        }
        if !is_for_scripts(command) {
            return Err(raise("This Redis command is not allowed from script"));
        }
        let writes = command.flags().writes() || matches!(command, Command::Publish | Command::Spublish);
        if writes && self.is_read_only {
            return Err(raise("Write commands are not allowed from read-only scripts."));
        }
        // A command may take long, and only the clock tells how long the previous one took.
        if !command.flags().is_fast() {
            self.meter.check()?;
        }
        let reply = self.host.call(command, &request, self.state.protocol.get());
        let reply = reply.ok_or_else(|| self.meter.stop(Stop::Time))?;
        if let Some(error) = reply.strip_prefix(b"-") {
            let error = String::from_utf8_lossy(error.strip_suffix(b"\r\n").unwrap_or(error)).into_owned();
            // Scripts rely on Redis, which never refuses memory to one that has begun to write. Half a script would lose jobs.
            if self.has_written && error.starts_with("OOM ") {
                return Err(self.meter.stop(Stop::Final(ScriptError::CacheFull(error))));
            }
            return Err(Error::external(ErrorReply(error)));
        }
        self.has_written |= writes;
        match reply {
            [b':', digits @ .., b'\r', b'\n'] if let Some(number) = parse_integer(digits) => {
                Ok(Value::Number(number as f64))
            }
            _ => self.meter.unguarded(lua, || replies::to_lua(lua, self.meter, reply)),
        }
    }

    fn request(&self, lua: &Lua, values: MultiValue) -> Result<(Vec<u8>, Vec<Span>)> {
        if values.is_empty() {
            return Err(raise("Please specify at least one argument for this redis lib call"));
        }
        let (mut bytes, mut spans) = self.state.spare.take();
        bytes.clear();
        spans.clear();
        for value in values {
            let start = bytes.len();
            match (&value, to_number(&value)) {
                (Value::String(text), _) => self.meter.append(lua, &mut bytes, &text.as_bytes())?,
                (_, Some(number)) => self.meter.append(lua, &mut bytes, format_argument(number).as_bytes())?,
                _ => return Err(raise("Lua redis lib command arguments must be strings or integers")),
            }
            self.meter.spend_value(0)?;
            spans.push(Span { start, end: bytes.len() });
        }
        Ok((bytes, spans))
    }
}

/// Whether a script may call a command. It may not change its connection or the server, or start another script.
fn is_for_scripts(command: Command) -> bool {
    match command.group() {
        Group::Transactions | Group::Scripts => false,
        Group::Connection => matches!(command, Command::Echo | Command::Ping | Command::Select),
        Group::PubSub => !command.name().ends_with("subscribe"),
        _ => !matches!(
            command.name(),
            "acl"
                | "bgrewriteaof"
                | "bgsave"
                | "config"
                | "debug"
                | "failover"
                | "latency"
                | "module"
                | "monitor"
                | "replicaof"
                | "role"
                | "save"
                | "shutdown"
                | "slaveof"
        ),
    }
}
