//! A Lua state with the sandbox in it, which runs one tenant's scripts on one thread.
//!
//! A Lua state cannot move between threads, so each thread keeps those of the tenants that it has served last. They hold
//! compiled functions and nothing that a script could notice, so any of them may be closed at any time.
//!
//! Start at [`Interpreter::run`].

use crate::arguments::Library;
use crate::error::ScriptError;
use crate::host::{Host, LogLine};
use crate::libraries::random::Random;
use crate::libraries::redis::{CHECK_ONLY, Calls};
use crate::libraries::{bit, cjson, cmsgpack, guards, random, redis, strings, structs};
use crate::limits::{
    BYTES_PER_CHECK, IDLE_BYTES_MAX, IDLE_INTERPRETERS_MAX, INSTRUCTIONS_PER_CHECK, MESSAGE_BYTES_MAX,
};
use crate::meter::{Allowance, Meter, Stop};
use crate::replies::{Writer, text_field};
use crate::script::{CHUNK_NAME, Digest, Script};
use basics::{Clock, MemoryBudget, Reservation};
use mlua::chunk::ChunkMode;
use mlua::{
    Error, Function, HookTriggers, Lua, LuaOptions, LuaString, RegistryKey, Result, StdLib, Table, Value, VmState,
};
use resp::{Protocol, Reply, Request};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// An idle interpreter is charged in steps of this size, so that most runs do not touch the budget.
const CHARGE_STEP_BYTES: usize = 128 * 1024;
/// Frames that are searched for the script's line when an error is raised.
const FRAMES_SEARCHED: usize = 12;

thread_local! {
    /// The most recently used is at the front.
    static IDLE: RefCell<VecDeque<Box<Interpreter>>> = const { RefCell::new(VecDeque::new()) };
}

/// The tenant that an interpreter belongs to.
pub(crate) struct Owner {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) budget: MemoryBudget,
    /// Set by `SCRIPT KILL`. Its address also identifies the tenant.
    pub(crate) is_killed: Arc<AtomicBool>,
}

/// A script with its arguments.
pub(crate) struct Invocation<'a> {
    pub(crate) script: &'a Script,
    /// `EVAL`, the script, the number of keys, the keys, and the other arguments.
    pub(crate) request: &'a Request<'a>,
    pub(crate) key_count: usize,
    pub(crate) is_read_only: bool,
    pub(crate) protocol: Protocol,
    pub(crate) seed: u64,
}

pub(crate) struct Interpreter {
    /// The tables behind the read-only views `_G` and `redis`.
    globals: Table,
    redis: Table,
    environment: Table,
    xpcall: Function,
    note_line: Function,
    /// The names `KEYS`, `ARGV` and `call`, which each run sets.
    names: [LuaString; 3],
    functions: BTreeMap<Digest, RegistryKey>,
    lua: Lua,
    meter: Rc<Meter>,
    /// The instructions between two calls of the hook; 0 until it is set.
    hook_interval: u32,
    state: Rc<redis::State>,
    json: Rc<Cell<cjson::Settings>>,
    random: Rc<Random>,
    error_line: Rc<Cell<usize>>,
    owner: Arc<AtomicBool>,
    memory: Reservation,
}

impl Interpreter {
    /// Takes this thread's interpreter for a tenant, or makes one.
    pub(crate) fn take(owner: &Owner) -> std::result::Result<Box<Interpreter>, ScriptError> {
        let idle = IDLE.with_borrow_mut(|idle| {
            let index = idle.iter().position(|interpreter| Arc::ptr_eq(&interpreter.owner, &owner.is_killed))?;
            idle.remove(index)
        });
        if let Some(idle) = idle {
            return Ok(idle);
        }
        let memory = owner.budget.try_reserve(CHARGE_STEP_BYTES as u64).ok_or(ScriptError::NoMemory)?;
        Ok(Box::new(Interpreter::new(owner, memory).expect("the sandbox loads while no limit is set")))
    }

    /// Keeps it for the tenant's next script on this thread, unless it holds too much memory.
    pub(crate) fn put_back(mut self: Box<Self>, budget: &MemoryBudget) {
        let bytes = self.lua.used_memory().next_multiple_of(CHARGE_STEP_BYTES);
        if bytes > IDLE_BYTES_MAX || !self.memory.try_grow_to(bytes as u64) {
            return;
        }
        self.memory.shrink_to((bytes + CHARGE_STEP_BYTES) as u64);
        IDLE.with_borrow_mut(|idle| {
            // Those of tenants that have gone quiet must not keep memory that requests need.
            let is_scarce = budget.free_bytes() < budget.limit_bytes() / 2;
            idle.truncate(if is_scarce { idle.len().saturating_sub(1) } else { IDLE_INTERPRETERS_MAX - 1 });
            idle.push_front(self);
        });
    }

    fn new(owner: &Owner, memory: Reservation) -> Result<Interpreter> {
        let lua = Lua::new_with(StdLib::TABLE | StdLib::STRING | StdLib::MATH, LuaOptions::new())?;
        let meter = Rc::new(Meter::new(Arc::clone(&owner.clock), Arc::clone(&owner.is_killed)));
        let state = Rc::default();
        let json = Rc::default();
        let random = Rc::default();
        type Define<'d> = &'d dyn Fn(&Library<'_>) -> Result<()>;
        let definitions: [(&str, Define<'_>); 8] = [
            ("bit", &bit::define),
            ("cjson", &|library| cjson::define(library, &json)),
            ("cmsgpack", &cmsgpack::define),
            ("guards", &guards::define),
            ("random", &|library| random::define(library, &random)),
            ("redis", &|library| redis::define(library, &state)),
            ("strings", &strings::define),
            ("struct", &structs::define),
        ];
        let libraries = lua.create_table()?;
        for (name, define) in definitions {
            let library = Library::new(&lua, &meter)?;
            define(&library)?;
            libraries.raw_set(name, library.table)?;
        }
        let sandbox = lua.load(include_str!("sandbox.lua")).set_name("=sandbox");
        let (environment, globals) = sandbox.call((&libraries, CHECK_ONLY))?;

        let error_line = Rc::new(Cell::new(1));
        let noted = Rc::clone(&error_line);
        let note_line = lua.create_function(move |lua, error: Value| {
            noted.set(script_line(lua).unwrap_or(1));
            Ok(error)
        })?;
        Ok(Interpreter {
            globals,
            redis: libraries.raw_get("redis")?,
            environment,
            xpcall: lua.globals().raw_get("xpcall")?,
            note_line,
            names: [lua.create_string("KEYS")?, lua.create_string("ARGV")?, lua.create_string("call")?],
            functions: BTreeMap::new(),
            lua,
            meter,
            hook_interval: 0,
            state,
            json,
            random,
            error_line,
            owner: Arc::clone(&owner.is_killed),
            memory,
        })
    }

    /// Runs a script, appends its result or its own error to `out`, and returns what it has logged.
    pub(crate) fn run(
        &mut self,
        invocation: &Invocation<'_>,
        allowance: &Allowance,
        host: &mut dyn Host,
        out: &mut Vec<u8>,
    ) -> std::result::Result<Vec<LogLine>, Stop> {
        self.meter.start(&self.lua, allowance);
        self.state.protocol.take();
        self.json.take();
        self.random.set(invocation.seed);
        self.error_line.set(1);
        let begun = out.len();
        let ran = self.set_hook(allowance).and_then(|()| self.attempt(invocation, host, out));
        let log = self.state.log.take();
        let stop = match (self.meter.finish(), ran) {
            (None, Ok(())) => return Ok(log),
            (Some(stop), _) => stop,
            (None, Err(error)) => match guards::cause(&error) {
                Error::MemoryError(_) | Error::StackError => Stop::Memory,
                error => Stop::Final(ScriptError::invalid(format!("the script made no changes: {error}"))),
            },
        };
        out.truncate(begun);
        Err(stop)
    }

    /// Makes Lua check the meter as often as the allowance of memory needs. Coroutines inherit the hook.
    fn set_hook(&mut self, allowance: &Allowance) -> Result<()> {
        let interval = u32::try_from(BYTES_PER_CHECK / allowance.bytes.max(1)).unwrap_or(u32::MAX);
        let interval = interval.clamp(1, INSTRUCTIONS_PER_CHECK);
        if self.hook_interval == interval {
            return Ok(());
        }
        self.hook_interval = interval;
        let meter = Rc::clone(&self.meter);
        let triggers = HookTriggers::new().every_nth_instruction(interval);
        self.lua.set_global_hook(triggers, move |_, _| meter.check().map(|()| VmState::Continue))
    }

    fn attempt(&mut self, invocation: &Invocation<'_>, host: &mut dyn Host, out: &mut Vec<u8>) -> Result<()> {
        self.lua.set_memory_limit(0)?;
        let function = self.function(invocation.script)?;
        let lua = &self.lua;
        let meter = &*self.meter;
        let [keys, argv, call] = &self.names;
        let arguments = invocation.request.from(3);
        self.globals.raw_set(keys, self.list(arguments.clone().take(invocation.key_count))?)?;
        self.globals.raw_set(argv, self.list(arguments.skip(invocation.key_count))?)?;

        let mut calls =
            Calls { host, meter, state: &self.state, is_read_only: invocation.is_read_only, has_written: false };
        let (is_ok, result): (bool, Value) = lua.scope(|scope| {
            self.redis.raw_set(call, scope.create_function_mut(|lua, values| calls.call(lua, values))?)?;
            meter.limit_allocator(lua)?;
            let ended = self.xpcall.call((function, &self.note_line));
            lua.set_memory_limit(0)?;
            ended
        })?;
        if !is_ok {
            let message = self.failure(invocation.script, result)?;
            Reply::new(out, invocation.protocol).error(&message);
            return Ok(());
        }
        let client_protocol = invocation.protocol;
        let script_protocol = self.state.protocol.get();
        Writer { lua, meter, begun: out.len(), out, client_protocol, script_protocol }.value(&result, 0)
    }

    fn function(&mut self, script: &Script) -> Result<Function> {
        if let Some(key) = self.functions.get(&script.digest) {
            return self.lua.registry_value(key);
        }
        // Loaded code takes up to a few times the size of its bytecode.
        self.meter.fit(&self.lua, script.bytecode.len() * 3)?;
        let chunk = self.lua.load(script.bytecode.as_slice()).set_name(CHUNK_NAME).set_mode(ChunkMode::Binary);
        self.lua.gc_stop();
        let function = chunk.set_environment(self.environment.clone()).into_function();
        self.lua.gc_restart();
        let function = function?;
        self.functions.insert(script.digest, self.lua.create_registry_value(&function)?);
        Ok(function)
    }

    fn list<'a>(&self, texts: impl ExactSizeIterator<Item = &'a [u8]>) -> Result<Table> {
        self.meter.fit(&self.lua, texts.len() * size_of::<[f64; 2]>())?;
        let table = self.lua.create_table_with_capacity(texts.len(), 0)?;
        for (index, text) in (1..).zip(texts) {
            self.meter.fit(&self.lua, text.len())?;
            self.meter.spend_value(text.len())?;
            // `mlua` passes a `str` straight to Lua, and other bytes through a handle.
            match std::str::from_utf8(text) {
                Ok(text) => table.raw_seti(index, text)?,
                Err(_) => table.raw_seti(index, self.lua.create_string(text)?)?,
            }
        }
        Ok(table)
    }

    /// The reply for an error that the script did not catch.
    fn failure(&self, script: &Script, raised: Value) -> Result<String> {
        let line = self.error_line.get();
        let message = match guards::explain(&self.lua, &self.meter, raised, &format!("user_script:{line}: "))? {
            Value::Table(table) => {
                text_field(&table, "err")?.map_or_else(|| "ERR unknown error".to_owned(), truncate_message)
            }
            Value::String(text) => format!("ERR {}", truncate_message(text)),
            other => format!("ERR {}", other.to_string()?),
        };
        let digest = String::from_utf8_lossy(&script.digest);
        Ok(format!("{message} script: {digest}, on {CHUNK_NAME}:{line}."))
    }
}

/// Converts an error message to UTF-8, up to the size limit.
fn truncate_message(text: LuaString) -> String {
    let text = text.as_bytes();
    String::from_utf8_lossy(text.get(..MESSAGE_BYTES_MAX).unwrap_or(&text)).into_owned()
}

/// The line that the innermost function of the script has reached.
fn script_line(lua: &Lua) -> Option<usize> {
    (1..FRAMES_SEARCHED).find_map(|level| {
        lua.inspect_stack(level, |frame| {
            let line = frame.current_line()?;
            let is_in_script = frame.source().source.as_deref() == Some(CHUNK_NAME);
            is_in_script.then_some(line)
        })?
    })
}
