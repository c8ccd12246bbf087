//! Decides a regular expression from a shape alone: all of its texts match, none does, or the text decides.
//!
//! A shape is a language: its fixed pieces, and for each variable all values that its form covers. The expression's
//! automaton reads all of them at once, as a set of states. If every path ends in a match, every text matches; if none
//! does, no text does. The language may be larger than the actual texts, so both conclusions hold for them too.
//!
//! The automaton is built lazily in memory of a fixed size, and every shape costs steps from a budget. If either runs
//! out, or the expression needs something the automaton does not support (word boundaries beyond ASCII), the text
//! decides.
//!
//! Start at [`Automaton::evaluate`].

use crate::limits::{AUTOMATON_BYTES_MAX, AUTOMATON_STATES_MAX, AUTOMATON_STEPS_MAX};
use basics::TextHash;
use model::limits::REGEX_PROGRAM_BYTES_MAX;
use parking_lot::Mutex;
use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson;
use regex_automata::util::start;
use regex_automata::{Anchored, MatchKind};
use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, OnceLock};
use text_index::{CharacterSet, ShapePiece, ShapeText, VariableForm};

/// An expression as an automaton that reads shapes. It is built on first use.
pub(crate) struct Automaton {
    regex: String,
    /// `None` for an expression that such an automaton does not support, or that is too large for it.
    built: OnceLock<Option<BuiltAutomaton>>,
}

struct BuiltAutomaton {
    dfa: DFA,
    memory: Mutex<Memory>,
}

impl fmt::Debug for Automaton {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Automaton").finish_non_exhaustive()
    }
}

/// What is kept from shape to shape.
struct Memory {
    cache: Cache,
    /// For each set of characters one byte of each class that the automaton tells apart in it.
    bytes_of: HashMap<CharacterSet, Arc<[u8]>, TextHash>,
    /// For the shapes of the current part.
    steps_left: usize,
    /// The cache is full.
    is_full: bool,
}

/// The automaton cannot tell.
struct Unclear;

impl Automaton {
    /// The expression must be valid.
    pub(crate) fn new(regex: &str) -> Automaton {
        Automaton { regex: regex.to_owned(), built: OnceLock::new() }
    }

    /// Resets the budget of steps: shapes are judged one part at a time.
    pub(crate) fn begin_part(&self) {
        if let Some(Some(built)) = self.built.get() {
            built.memory.lock().steps_left = AUTOMATON_STEPS_MAX;
        }
    }

    /// Tells whether all texts of the shape match, or none; `None` where the text decides.
    pub(crate) fn evaluate(&self, shape: ShapeText<'_>) -> Option<bool> {
        self.built.get_or_init(|| BuiltAutomaton::new(&self.regex)).as_ref()?.evaluate(shape)
    }
}

impl BuiltAutomaton {
    fn new(regex: &str) -> Option<BuiltAutomaton> {
        let config = DFA::config()
            .match_kind(MatchKind::All)
            .unicode_word_boundary(true)
            .cache_capacity(AUTOMATON_BYTES_MAX)
            // States in use must not be evicted.
            .minimum_cache_clear_count(Some(0));
        let size = thompson::Config::new().nfa_size_limit(Some(REGEX_PROGRAM_BYTES_MAX));
        let dfa = DFA::builder().configure(config).thompson(size).build(regex).ok()?;
        // An empty match may then fall inside a character, where it does not count.
        if dfa.get_nfa().has_empty() && !dfa.get_nfa().look_set_any().is_empty() {
            return None;
        }
        let cache = dfa.create_cache();
        let bytes_of = HashMap::default();
        let memory = Memory { cache, bytes_of, steps_left: AUTOMATON_STEPS_MAX, is_full: false };
        Some(BuiltAutomaton { dfa, memory: Mutex::new(memory) })
    }

    fn evaluate(&self, shape: ShapeText<'_>) -> Option<bool> {
        let memory = &mut *self.memory.lock();
        if memory.steps_left == 0 || memory.is_full {
            return None;
        }
        self.walk(shape, memory).unwrap_or(None)
    }

    fn walk(&self, shape: ShapeText<'_>, memory: &mut Memory) -> Result<Option<bool>, Unclear> {
        let config = start::Config::new().anchored(Anchored::No);
        let start = self.dfa.start_state(&mut memory.cache, &config).map_err(|_| Unclear)?;
        let mut paths = Paths {
            dfa: &self.dfa,
            memory,
            states: vec![start],
            next: Vec::new(),
            some_match: false,
            some_fail: false,
        };
        for piece in shape.pieces() {
            match piece {
                ShapePiece::Fixed(text) => paths.read(text.as_bytes())?,
                ShapePiece::Variable(form) => paths.read_variable(form)?,
            }
            if paths.states.is_empty() || paths.some_match && paths.some_fail {
                break;
            }
        }
        paths.end()?;
        Ok(match (paths.some_match, paths.some_fail) {
            (true, false) => Some(true),
            (false, _) => Some(false),
            (true, true) => None,
        })
    }
}

impl Memory {
    /// No further state fits, and trying again would only rebuild it.
    fn fill(&mut self) -> Unclear {
        self.is_full = true;
        Unclear
    }
}

/// All ways to read a shape so far.
struct Paths<'a> {
    dfa: &'a DFA,
    memory: &'a mut Memory,
    /// The distinct states of the paths that have neither matched nor failed.
    states: Vec<LazyStateID>,
    /// Where the next ones are gathered.
    next: Vec<LazyStateID>,
    /// A path has matched, whatever follows.
    some_match: bool,
    /// A path cannot match any more.
    some_fail: bool,
}

impl Paths<'_> {
    fn read(&mut self, mut bytes: &[u8]) -> Result<(), Unclear> {
        loop {
            bytes = self.read_alone(bytes)?;
            let Some(byte) = bytes.split_off_first() else { return Ok(()) };
            for index in 0..self.states.len() {
                self.step(self.states[index], *byte)?;
            }
            std::mem::swap(&mut self.states, &mut self.next);
            self.next.clear();
        }
    }

    /// Follows the only path, if there is one, until it is about to end. Returns the remaining bytes.
    fn read_alone<'b>(&mut self, bytes: &'b [u8]) -> Result<&'b [u8], Unclear> {
        let state = match &mut self.states[..] {
            [] => return Ok(&[]),
            [state] => state,
            _ => return Ok(bytes),
        };
        let mut count = 0;
        for byte in bytes {
            let reached = self.dfa.next_state(&mut self.memory.cache, *state, *byte).map_err(|_| self.memory.fill())?;
            if reached.is_tagged() {
                break;
            }
            *state = reached;
            count += 1;
        }
        self.memory.steps_left = self.memory.steps_left.checked_sub(count).ok_or(Unclear)?;
        Ok(&bytes[count..])
    }

    fn read_variable(&mut self, form: &VariableForm) -> Result<(), Unclear> {
        self.read(form.head())?;
        if !form.between().is_empty() {
            self.read_between(form)?;
        }
        self.read(form.tail())
    }

    /// Reads the part of a variable between its head and its tail.
    fn read_between(&mut self, form: &VariableForm) -> Result<(), Unclear> {
        let bytes = self.bytes(form.between());
        // Reading fewer bytes than the minimum only makes the language larger.
        for _ in 0..form.shortest().min(SHORTEST_READ_MAX) {
            for index in 0..self.states.len() {
                self.step_by_each(self.states[index], &bytes)?;
            }
            std::mem::swap(&mut self.states, &mut self.next);
            let is_settled = self.states == self.next;
            self.next.clear();
            if is_settled {
                return Ok(());
            }
        }
        // Adds the states that further bytes reach.
        self.next.extend_from_slice(&self.states);
        let mut index = 0;
        while let Some(state) = self.next.get(index).copied() {
            self.step_by_each(state, &bytes)?;
            index += 1;
        }
        std::mem::swap(&mut self.states, &mut self.next);
        self.next.clear();
        Ok(())
    }

    fn step_by_each(&mut self, state: LazyStateID, bytes: &[u8]) -> Result<(), Unclear> {
        for byte in bytes {
            self.step(state, *byte)?;
        }
        Ok(())
    }

    /// Advances from a state, into [`Paths::next`].
    #[inline]
    fn step(&mut self, state: LazyStateID, byte: u8) -> Result<(), Unclear> {
        self.memory.steps_left = self.memory.steps_left.checked_sub(1).ok_or(Unclear)?;
        let reached = self.dfa.next_state(&mut self.memory.cache, state, byte);
        let reached = reached.map_err(|_| self.memory.fill())?;
        if reached.is_match() {
            self.some_match = true;
        } else if reached.is_dead() {
            self.some_fail = true;
        } else if reached.is_quit() {
            return Err(Unclear);
        } else if !self.next.contains(&reached) {
            self.next.push(reached);
            are_few(&self.next)?;
        }
        Ok(())
    }

    /// The text ends here.
    fn end(&mut self) -> Result<(), Unclear> {
        for state in std::mem::take(&mut self.states) {
            let reached = self.dfa.next_eoi_state(&mut self.memory.cache, state);
            let reached = reached.map_err(|_| self.memory.fill())?;
            if reached.is_match() {
                self.some_match = true;
            } else {
                self.some_fail = true;
            }
        }
        Ok(())
    }

    fn bytes(&mut self, characters: CharacterSet) -> Arc<[u8]> {
        let classes = self.dfa.byte_classes();
        if self.memory.bytes_of.len() >= SETS_KEPT_MAX {
            self.memory.bytes_of.clear();
        }
        let bytes = self.memory.bytes_of.entry(characters).or_insert_with(|| {
            let mut is_known = [false; 256];
            (0..=u8::MAX)
                .filter(|byte| {
                    characters.has_byte(*byte)
                        && !std::mem::replace(&mut is_known[usize::from(classes.get(*byte))], true)
                })
                .collect()
        });
        bytes.clone()
    }
}

/// Most character sets whose bytes are cached.
const SETS_KEPT_MAX: usize = 256;
/// At most this many bytes of a variable's minimum length are read one by one; the rest of the minimum is ignored.
const SHORTEST_READ_MAX: usize = 32;

fn are_few(states: &[LazyStateID]) -> Result<(), Unclear> {
    if states.len() <= AUTOMATON_STATES_MAX { Ok(()) } else { Err(Unclear) }
}

#[cfg(test)]
mod tests;
