//! Divides a session's window among Kafka partitions, so that a slow one does not stall the others. Decides only.
//!
//! Partitions that are being fetched share one pool. When it is full and hardly drains, the fullest partitions are paused. They
//! leave the pool with their messages, and the others get half of the remaining messages and a quarter of the remaining memory.

/// The messages of a partition or a pool.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) count: u64,
    pub(crate) bytes: u64,
}

#[derive(Debug, Default)]
struct Share {
    held: Load,
    /// Since the last review.
    settled_count: u64,
    /// If it is paused: the number of held messages at which it is fetched again.
    resumes_at: Option<u64>,
}

/// What a session can do with the messages that it has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Demand {
    /// A pull would get a message.
    Met,
    /// All of them are leased, or wait for their keys.
    Starved,
    OutOfMemory,
}

/// The shares of all partitions, by their indexes.
#[derive(Debug)]
pub(crate) struct Shares {
    limit: Load,
    shares: Vec<Share>,
}

impl Shares {
    /// One partition alone can hold `limit.count` messages, and all together about three times as many.
    pub(crate) fn new(limit: Load) -> Shares {
        Shares { limit, shares: Vec::new() }
    }

    /// Starts with a new assignment, which includes the earlier partitions. Returns the paused ones, to be resumed.
    pub(crate) fn assign(&mut self, partition_count: usize) -> Vec<usize> {
        self.shares.resize_with(partition_count, Share::default);
        for share in &mut self.shares {
            share.resumes_at = share.resumes_at.and(Some(u64::MAX));
        }
        self.resume()
    }

    pub(crate) fn add(&mut self, index: usize, bytes: u64) {
        self.shares[index].held.count += 1;
        self.shares[index].held.bytes += bytes;
    }

    pub(crate) fn settle(&mut self, index: usize, bytes: u64) {
        let share = &mut self.shares[index];
        share.held.count -= 1;
        share.held.bytes -= bytes;
        share.settled_count += 1;
    }

    /// What the pool has room for; `None` if it is full.
    pub(crate) fn capacity(&self) -> Option<Load> {
        let paused = total(self.shares.iter().filter(|share| share.resumes_at.is_some()));
        let pooled = total(self.pooled());
        let fair_count = self.limit.count.div_ceil(self.shares.len().max(1) as u64);
        let count_max = self.limit.count.saturating_sub(paused.count / 2).max(fair_count);
        // An eighth of the memory is kept for the time when a partition has been paused.
        let free_bytes = self.limit.bytes.saturating_sub(paused.bytes);
        let bytes_max = if paused.count == 0 { free_bytes / 8 * 7 } else { free_bytes.div_ceil(4) };
        (pooled.count < count_max && pooled.bytes < bytes_max)
            .then(|| Load { count: count_max - pooled.count, bytes: bytes_max - pooled.bytes })
    }

    pub(crate) fn are_all_paused(&self) -> bool {
        self.pooled().next().is_none()
    }

    /// Returns the partitions to pause. It is called at a fixed interval.
    pub(crate) fn review(&mut self, demand: Demand) -> Vec<usize> {
        // Pausing drops what was fetched ahead, so it needs a reason. A member that stands still has to poll for the events of
        // its group.
        let stands_still = self.shares.iter().all(|share| share.settled_count == 0);
        let is_stalled = self.capacity().is_none() && (demand == Demand::Starved || stands_still);
        let pooled = total(self.pooled());
        let pooled_count = self.pooled().count() as u64;
        let mut paused = Vec::new();
        for (index, share) in self.shares.iter_mut().enumerate() {
            let is_slow = 2 * std::mem::take(&mut share.settled_count) < share.held.count;
            let is_large =
                share.held.count * pooled_count >= pooled.count || share.held.bytes * pooled_count > pooled.bytes;
            if share.resumes_at.is_some() {
                continue;
            }
            if is_stalled && is_slow && is_large {
                // With less than a tenth, a slow consumer would cause a new fetch for every message that it settles.
                share.resumes_at = Some(share.held.count * 9 / 10);
                paused.push(index);
            } else if demand == Demand::OutOfMemory && stands_still {
                share.resumes_at = Some(u64::MAX);
                paused.push(index);
            }
        }
        paused
    }

    /// Returns the paused partitions to fetch again, in a session that has memory.
    pub(crate) fn resume(&mut self) -> Vec<usize> {
        let mut resumed = Vec::new();
        for (index, share) in self.shares.iter_mut().enumerate() {
            if share.resumes_at.take_if(|count| share.held.count <= *count).is_some() {
                resumed.push(index);
            }
        }
        resumed
    }

    fn pooled(&self) -> impl Iterator<Item = &Share> {
        self.shares.iter().filter(|share| share.resumes_at.is_none())
    }
}

fn total<'s>(shares: impl Iterator<Item = &'s Share>) -> Load {
    let mut total = Load::default();
    for share in shares {
        total.count += share.held.count;
        total.bytes += share.held.bytes;
    }
    total
}

#[cfg(test)]
mod tests;
