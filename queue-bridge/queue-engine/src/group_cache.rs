//! A cache of recently read groups, so that concurrent consumers read each only once.

use crate::limits::CACHE_BYTES_MAX;
use crate::message::Message;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// Groups by part and number. Above [`CACHE_BYTES_MAX`], or a lower limit when memory is short, the oldest are evicted
/// first.
#[derive(Debug, Default)]
pub(crate) struct GroupCache {
    groups: HashMap<(u64, usize), Arc<[Message]>>,
    in_order: VecDeque<((u64, usize), u64)>,
    bytes: u64,
}

impl GroupCache {
    pub(crate) fn get(&self, part: u64, index: usize) -> Option<Arc<[Message]>> {
        self.groups.get(&(part, index)).cloned()
    }

    pub(crate) fn add(&mut self, part: u64, index: usize, messages: Vec<Message>, bytes_max: u64) {
        let bytes = messages.iter().map(|message| message.bytes().len() as u64).sum();
        if self.groups.insert((part, index), messages.into()).is_some() {
            return;
        }
        self.in_order.push_back(((part, index), bytes));
        self.bytes += bytes;
        // The group just read is kept whatever its size, because a caller is waiting for it.
        while self.bytes > bytes_max.min(CACHE_BYTES_MAX) && self.in_order.len() > 1 {
            let Some((key, bytes)) = self.in_order.pop_front() else { break };
            self.groups.remove(&key);
            self.bytes -= bytes;
        }
    }
}
