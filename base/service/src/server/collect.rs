//! Reads the whole body of a request, and charges the memory budget as it arrives.
//!
//! Always true: an incomplete body reserves at most twice the bytes received so far. An announced length reserves
//! nothing.
//!
//! Start at [`collect`]. [`paid`] accounts for answers: their memory is released when the socket has taken them.

use std::fmt::Display;

use basics::{ErrorClass, MemoryBudget, Reservation};
use bytes::Bytes;
use http_body::Body;
use http_body_util::BodyExt;
use tokio::time::{Instant, sleep};

use crate::limits::{MEMORY_POLL_INTERVAL, MEMORY_WAIT};

/// The two limits of a body.
#[derive(Debug, Clone)]
pub struct BodyLimits {
    /// The memory that it is charged to.
    pub budget: MemoryBudget,
    /// Its largest length.
    pub bytes_max: u64,
}

/// Why a body was not read to its end.
#[derive(Debug, thiserror::Error)]
pub enum CollectError {
    /// It is longer than its limit.
    #[error("the request body is larger than {limit_bytes} bytes; send smaller batches")]
    TooLarge {
        /// The limit.
        limit_bytes: u64,
    },
    /// No memory was free within [`MEMORY_WAIT`].
    #[error("the memory budget of {limit_bytes} bytes is exhausted; try again")]
    Memory {
        /// The budget.
        limit_bytes: u64,
    },
    /// Too slow, or broken off: what was sent may be right, and the sender still has it.
    #[error("the request body ended early: {0}")]
    Incomplete(String),
}

impl CollectError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            CollectError::TooLarge { .. } => ErrorClass::TooLarge,
            CollectError::Memory { .. } | CollectError::Incomplete(_) => ErrorClass::Overloaded,
        }
    }
}

impl BodyLimits {
    /// The refusal of a body that is too long.
    pub fn too_large(&self) -> CollectError {
        CollectError::TooLarge { limit_bytes: self.bytes_max }
    }

    /// Reserves memory, and waits up to [`MEMORY_WAIT`] when there is none.
    ///
    /// # Errors
    /// [`CollectError::Memory`].
    pub async fn reserve(&self, bytes: u64) -> Result<Reservation, CollectError> {
        let give_up_at = Instant::now() + MEMORY_WAIT;
        loop {
            if let Some(reservation) = self.budget.try_reserve(bytes) {
                return Ok(reservation);
            }
            if Instant::now() >= give_up_at {
                return Err(CollectError::Memory { limit_bytes: self.budget.limit_bytes() });
            }
            sleep(MEMORY_POLL_INTERVAL).await;
        }
    }

    /// Grows a reservation to `to_bytes` in total, and waits like [`BodyLimits::reserve`].
    ///
    /// # Errors
    /// [`CollectError::Memory`].
    pub async fn grow(&self, reservation: &mut Reservation, to_bytes: u64) -> Result<(), CollectError> {
        if to_bytes > reservation.bytes() && !reservation.try_grow_to(to_bytes) {
            reservation.absorb(self.reserve(to_bytes - reservation.bytes()).await?);
        }
        Ok(())
    }
}

/// Reads a body to its end. `claimed_bytes` is its Content-Length, which may be missing or wrong.
///
/// The reservation covers the bytes; keep it as long as they live.
///
/// # Errors
/// Why it was not read to its end.
pub async fn collect<B>(
    mut body: B,
    claimed_bytes: Option<u64>,
    limits: &BodyLimits,
) -> Result<(Bytes, Reservation), CollectError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    if claimed_bytes.is_some_and(|bytes| bytes > limits.bytes_max) {
        return Err(limits.too_large());
    }
    let mut reservation = limits.reserve(0).await?;
    let mut pieces = Pieces::new(claimed_bytes, limits.bytes_max);
    while let Some(data) = next_data(&mut body).await? {
        let bytes = data.len() as u64;
        if pieces.len() + bytes > limits.bytes_max {
            return Err(limits.too_large());
        }
        limits.grow(&mut reservation, pieces.bytes_with(bytes)).await?;
        pieces.push(data);
    }
    let bytes = pieces.into_bytes();
    reservation.shrink_to(bytes.len() as u64);
    Ok((bytes, reservation))
}

/// The next bytes of a body; `None` at its end.
///
/// # Errors
/// [`CollectError::Incomplete`].
pub async fn next_data<B>(body: &mut B) -> Result<Option<Bytes>, CollectError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    loop {
        match body.frame().await {
            None => return Ok(None),
            Some(Err(error)) => return Err(CollectError::Incomplete(error.to_string())),
            Some(Ok(frame)) => {
                if let Ok(data) = frame.into_data() {
                    return Ok(Some(data));
                }
            }
        }
    }
}

/// Collects pieces into one buffer; a body that came in one piece is not copied.
#[derive(Debug)]
pub struct Pieces {
    first: Option<Bytes>,
    joined: Vec<u8>,
    /// The most that is expected, given the claimed length and the limit.
    expected_bytes: u64,
}

impl Pieces {
    /// Starts collecting a body that claims this length.
    pub fn new(claimed_bytes: Option<u64>, bytes_max: u64) -> Pieces {
        let expected_bytes = claimed_bytes.map_or(bytes_max, |claimed| claimed.min(bytes_max));
        Pieces { first: None, joined: Vec::new(), expected_bytes }
    }

    fn len(&self) -> u64 {
        self.first.as_ref().map_or(self.joined.len(), Bytes::len) as u64
    }

    fn is_empty(&self) -> bool {
        self.first.is_none() && self.joined.is_empty()
    }

    /// Memory held after `more_bytes` are added. Spare capacity equals the bytes received, up to the expected length,
    /// so a sender that lies about the length still has to send the bytes.
    pub fn bytes_with(&self, more_bytes: u64) -> u64 {
        let total = self.len() + more_bytes;
        let available_bytes = self.joined.capacity() as u64;
        if self.is_empty() || total <= available_bytes {
            return total.max(available_bytes);
        }
        (2 * total).min(self.expected_bytes).max(total)
    }

    /// Adds a piece, whose memory was charged as [`Pieces::bytes_with`] says.
    pub fn push(&mut self, data: Bytes) {
        if self.is_empty() {
            self.first = Some(data);
            return;
        }
        let available_bytes = usize::try_from(self.bytes_with(data.len() as u64)).unwrap_or(usize::MAX);
        self.joined.reserve_exact(available_bytes.saturating_sub(self.joined.len()));
        if let Some(first) = self.first.take() {
            self.joined.extend_from_slice(&first);
        }
        self.joined.extend_from_slice(&data);
    }

    /// The whole body, without spare capacity.
    pub fn into_bytes(mut self) -> Bytes {
        self.joined.shrink_to_fit();
        self.first.unwrap_or_else(|| Bytes::from(self.joined))
    }
}

/// Bytes of a response and the memory that was reserved for them.
struct Paid {
    bytes: Bytes,
    _memory: Reservation,
}

impl AsRef<[u8]> for Paid {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Ties a reservation to the bytes of a response: it is given back when the last copy of them is dropped, which is when the
/// socket has taken them.
pub fn paid(bytes: Bytes, memory: Reservation) -> Bytes {
    Bytes::from_owner(Paid { bytes, _memory: memory })
}

#[cfg(test)]
mod tests;
