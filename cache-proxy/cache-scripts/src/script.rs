//! A compiled script: its digest, the flags of its first line, and its bytecode.

use crate::error::ScriptError;
use crate::host::Pace;
use crate::limits::{COMPILER_BYTES_PER_BYTE, SHORT_BYTES, SHORT_SOURCE_BYTES, SOURCE_BYTES_MAX};
use basics::MemoryBudget;
use mlua::chunk::ChunkMode;
use mlua::{Error, Function, Lua, LuaOptions, StdLib};
use ring::digest::SHA1_FOR_LEGACY_USE_ONLY;
use std::sync::atomic::AtomicBool;

/// The name of every script in Lua's messages.
pub(crate) const CHUNK_NAME: &str = "@user_script";

/// A SHA-1 in lower-case hex digits.
pub type Digest = [u8; 40];

/// Returns the name by which `EVALSHA` knows a script.
pub fn digest(bytes: &[u8]) -> Digest {
    let sum = ring::digest::digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes);
    std::array::from_fn(|index| {
        let byte = sum.as_ref()[index / 2];
        b"0123456789abcdef"[usize::from(if index % 2 == 0 { byte >> 4 } else { byte & 0xf })]
    })
}

/// What the first line of a script says about writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteDeclaration {
    /// It does not begin with `#!lua`.
    Nothing,
    Writes,
    NoWrites,
}

#[derive(Debug)]
pub(crate) struct Script {
    pub(crate) digest: Digest,
    pub(crate) declared: WriteDeclaration,
    /// Each interpreter loads this, which takes linear time. Only our own compiler makes it.
    pub(crate) bytecode: Vec<u8>,
    /// Its last run was too long for an event loop, so the next one does not start there.
    pub(crate) is_long: AtomicBool,
}

impl Script {
    pub(crate) fn compile(
        digest: Digest,
        source: &[u8],
        pace: Pace,
        budget: &MemoryBudget,
    ) -> Result<Script, ScriptError> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(ScriptError::SourceTooLong);
        }
        if source.len() > SHORT_SOURCE_BYTES && pace == Pace::Short {
            return Err(ScriptError::Long);
        }
        let (declared, body) = read_shebang(source)?;
        let bytes = source.len() * COMPILER_BYTES_PER_BYTE;
        let _reserved = budget.try_reserve(bytes as u64).ok_or(ScriptError::NoMemory)?;
        let bytecode = Lua::new_with(StdLib::NONE, LuaOptions::new()).and_then(|lua| {
            lua.set_memory_limit(SHORT_BYTES + bytes)?;
            Ok(compile(&lua, body, CHUNK_NAME)?.dump(false))
        });
        match bytecode {
            Ok(bytecode) => Ok(Script { digest, declared, bytecode, is_long: AtomicBool::new(false) }),
            Err(Error::SyntaxError { message, .. }) => {
                Err(ScriptError::invalid(format!("Error compiling script (new function): {message}")))
            }
            Err(_) => Err(ScriptError::NoMemory),
        }
    }
}

/// Compiles text. Bytecode is refused: Lua does not verify it, and crafted bytecode escapes any sandbox.
pub(crate) fn compile(lua: &Lua, source: &[u8], name: &str) -> mlua::Result<Function> {
    // Lua 5.1 does not protect all that its parser holds from the collector.
    lua.gc_stop();
    let compiled = lua.load(source).set_name(name).set_mode(ChunkMode::Text).into_function();
    lua.gc_restart();
    compiled
}

/// Reads a first line such as `#!lua flags=no-writes`. The body keeps the line end, so that line numbers stay.
fn read_shebang(source: &[u8]) -> Result<(WriteDeclaration, &[u8]), ScriptError> {
    if !source.starts_with(b"#!") {
        return Ok((WriteDeclaration::Nothing, source));
    }
    let end =
        source.iter().position(|byte| *byte == b'\n').ok_or_else(|| ScriptError::invalid("Invalid script shebang"))?;
    let line = String::from_utf8_lossy(&source[..end]);
    let mut words = line.split_ascii_whitespace();
    if let Some(engine) = words.next().filter(|engine| *engine != "#!lua") {
        return Err(ScriptError::invalid(format!("Unexpected engine in script shebang: {engine}")));
    }
    let mut declared = WriteDeclaration::Writes;
    for option in words {
        let Some(flags) = option.strip_prefix("flags=") else {
            return Err(ScriptError::invalid(format!("Unknown lua shebang option: {option}")));
        };
        for flag in flags.split_terminator(',') {
            match flag {
                "no-writes" => declared = WriteDeclaration::NoWrites,
                // There are no replicas and no slots, and no script may exceed the cache's memory.
                "allow-oom" | "allow-stale" | "no-cluster" | "allow-cross-slot-keys" => {}
                _ => return Err(ScriptError::invalid(format!("Unexpected flag in script shebang: {flag}"))),
            }
        }
    }
    Ok((declared, &source[end..]))
}
