//! What a key can hold, and what that weighs in memory.

use crate::defragment::{Defragmenter, RemainingIndexes};
pub(crate) use crate::hash::Hash;
pub(crate) use crate::list::{End, List};
use crate::sorted_set::SortedSet;
use crate::stream::Stream;
use crate::table::Table;
use crate::weight::{Weigh, allocated};

impl Weigh for f64 {
    fn weight(&self) -> usize {
        0
    }
}

impl Weigh for Box<[u8]> {
    fn weight(&self) -> usize {
        allocated(self.len())
    }
}

/// Members without an order.
pub(crate) type Set = Table<()>;

/// What a key holds.
#[derive(Debug)]
pub(crate) enum Value {
    Text(Vec<u8>),
    Hash(Box<Hash>),
    List(Box<List>),
    Set(Box<Set>),
    Sorted(Box<SortedSet>),
    Stream(Box<Stream>),
}

impl Value {
    /// The name that `TYPE` returns.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Value::Text(_) => "string",
            Value::Hash(_) => "hash",
            Value::List(_) => "list",
            Value::Set(_) => "set",
            Value::Sorted(_) => "zset",
            Value::Stream(_) => "stream",
        }
    }

    /// How many elements it has; a text is one.
    pub(crate) fn elements(&self) -> usize {
        match self {
            Value::Text(_) => 1,
            Value::Hash(hash) => hash.len(),
            Value::List(list) => list.len(),
            Value::Set(set) => set.len(),
            Value::Sorted(sorted) => sorted.len(),
            Value::Stream(stream) => stream.len() + stream.group_elements(),
        }
    }

    /// Its elements, or the bytes of a string. The log states it with each change.
    pub(crate) fn size(&self) -> usize {
        match self {
            Value::Text(text) => text.len(),
            Value::Stream(stream) => stream.len(),
            Value::Hash(_) | Value::List(_) | Value::Set(_) | Value::Sorted(_) => self.elements(),
        }
    }

    /// Whether it is a collection that does not exist without elements, and has none.
    pub(crate) fn is_gone(&self) -> bool {
        matches!(self, Value::Hash(_) | Value::List(_) | Value::Set(_) | Value::Sorted(_)) && self.elements() == 0
    }

    /// A copy of the value for another key.
    pub(crate) fn copy(&self, seed: u64) -> Value {
        match self {
            Value::Text(text) => Value::Text(text.clone()),
            Value::Hash(hash) => hash.copy(seed).wrap(),
            Value::Stream(stream) => stream.copy().wrap(),
            Value::List(list) => {
                let mut copy = List::default();
                for element in list.elements() {
                    copy.push(End::Right, element);
                }
                copy.wrap()
            }
            Value::Set(set) => {
                let mut copy = Set::new(seed);
                for member in set.keys() {
                    copy.insert(member, ());
                }
                copy.wrap()
            }
            Value::Sorted(sorted) => {
                let mut copy = SortedSet::new(seed);
                for (member, score) in sorted.iter() {
                    copy.insert(member, score);
                }
                copy.wrap()
            }
        }
    }

    /// Shows its allocations to the defragmenter, and returns whether all were shown.
    pub(crate) fn relocate(&mut self, remaining: &mut RemainingIndexes, defragmenter: &mut Defragmenter) -> bool {
        let is_done = match self {
            Value::Text(_) => true,
            Value::Hash(hash) => hash.relocate(remaining, defragmenter),
            Value::List(list) => list.relocate(remaining, defragmenter),
            Value::Set(set) => set.relocate(remaining, defragmenter, |_, _, _| true),
            Value::Sorted(sorted) => sorted.relocate(remaining, defragmenter),
            Value::Stream(stream) => stream.relocate(remaining, defragmenter),
        };
        if !is_done {
            return false;
        }
        match self {
            Value::Text(text) => defragmenter.visit(text),
            Value::Hash(hash) => defragmenter.visit(hash),
            Value::List(list) => defragmenter.visit(list),
            Value::Set(set) => defragmenter.visit(set),
            Value::Sorted(sorted) => defragmenter.visit(sorted),
            Value::Stream(stream) => defragmenter.visit(stream),
        }
        true
    }

    /// The name that `OBJECT ENCODING` would return in Redis, using the same size thresholds.
    pub(crate) fn encoding(&self) -> &'static str {
        const SMALL_ENTRIES: usize = 128;
        const SMALL_BYTES: usize = 64;
        const INTEGER_SET: usize = 512;
        let is_small =
            |count: usize, longest: Option<usize>| count <= SMALL_ENTRIES && longest.unwrap_or_default() <= SMALL_BYTES;
        match self {
            Value::Text(text) if text.len() <= 20 && resp::parse_integer(text).is_some() => "int",
            Value::Text(text) if text.len() <= 44 => "embstr",
            Value::Text(_) => "raw",
            Value::Hash(hash) => {
                let longest = hash.iter().take(SMALL_ENTRIES + 1).map(|(field, value)| field.len().max(value.len()));
                let packed = if hash.first_time() == crate::limits::NEVER { "listpack" } else { "listpackex" };
                if is_small(hash.len(), longest.max()) { packed } else { "hashtable" }
            }
            Value::List(_) => "quicklist",
            Value::Stream(_) => "stream",
            Value::Set(set) => {
                if set.len() <= INTEGER_SET && set.keys().all(|member: &[u8]| resp::parse_integer(member).is_some()) {
                    "intset"
                } else {
                    "hashtable"
                }
            }
            Value::Sorted(sorted) => {
                let longest = sorted.iter().take(SMALL_ENTRIES + 1).map(|(member, _)| member.len()).max();
                if is_small(sorted.len(), longest) { "listpack" } else { "skiplist" }
            }
        }
    }
}

impl Weigh for Value {
    fn weight(&self) -> usize {
        match self {
            Value::Text(text) => allocated(text.capacity()),
            Value::Hash(hash) => size_of::<Hash>() + hash.bytes(),
            Value::List(list) => size_of::<List>() + list.bytes(),
            Value::Set(set) => size_of::<Set>() + set.bytes(),
            Value::Sorted(sorted) => size_of::<SortedSet>() + sorted.bytes(),
            Value::Stream(stream) => size_of::<Stream>() + stream.bytes(),
        }
    }
}

/// A kind of value that commands work on.
pub(crate) trait Kind: Sized {
    /// An empty one.
    fn fresh(seed: u64) -> Self;
    fn wrap(self) -> Value;
    fn from_value(value: &Value) -> Option<&Self>;
    fn from_value_mut(value: &mut Value) -> Option<&mut Self>;
    /// A collection without elements does not exist.
    fn is_gone(&self) -> bool;
}

macro_rules! kind {
    ($kind:ty, $variant:ident, $fresh:expr) => {
        impl Kind for $kind {
            fn fresh(seed: u64) -> Self {
                let fresh: fn(u64) -> $kind = $fresh;
                fresh(seed)
            }
            fn wrap(self) -> Value {
                Value::$variant(self.into())
            }
            fn from_value(value: &Value) -> Option<&Self> {
                if let Value::$variant(own) = value { Some(own) } else { None }
            }
            fn from_value_mut(value: &mut Value) -> Option<&mut Self> {
                if let Value::$variant(own) = value { Some(own) } else { None }
            }
            fn is_gone(&self) -> bool {
                self.len() == 0
            }
        }
    };
}
kind!(Hash, Hash, Hash::new);
kind!(List, List, |_| List::default());
kind!(Set, Set, Table::new);
kind!(SortedSet, Sorted, SortedSet::new);

impl Kind for Stream {
    fn fresh(_: u64) -> Self {
        Stream::default()
    }
    fn wrap(self) -> Value {
        Value::Stream(self.into())
    }
    fn from_value(value: &Value) -> Option<&Self> {
        if let Value::Stream(stream) = value { Some(stream) } else { None }
    }
    fn from_value_mut(value: &mut Value) -> Option<&mut Self> {
        if let Value::Stream(stream) = value { Some(stream) } else { None }
    }
    fn is_gone(&self) -> bool {
        false
    }
}

impl Kind for Vec<u8> {
    fn fresh(_: u64) -> Self {
        Vec::new()
    }
    fn wrap(self) -> Value {
        Value::Text(self)
    }
    fn from_value(value: &Value) -> Option<&Self> {
        if let Value::Text(text) = value { Some(text) } else { None }
    }
    fn from_value_mut(value: &mut Value) -> Option<&mut Self> {
        if let Value::Text(text) = value { Some(text) } else { None }
    }
    fn is_gone(&self) -> bool {
        false
    }
}

// The trait must not be imported: on a box, its `bytes` would hide that of the collection inside.
impl<K: Kind> crate::defragment::Allocation for Box<K> {
    fn bytes(&self) -> usize {
        size_of::<K>()
    }

    fn address(&self) -> usize {
        std::ptr::from_ref::<K>(self).addr()
    }

    fn moved(&mut self) -> Self {
        Box::new(std::mem::replace(self, K::fresh(0)))
    }
}
