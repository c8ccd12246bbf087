//! Reads a request body under the memory budget.
//!
//! Always true: an incomplete body reserves at most twice the bytes that have arrived. A length that is only claimed
//! takes no memory from other requests. The incomplete bodies of one port leave half of the budget to the other ports.

use crate::limits::{
    INFLATERS_PER_TENANT_MIN, INLINE_BYTES_MAX, PIECE_BYTES, STEP_BYTES, SWELLING_BYTES, SWELLING_MAX,
};
use basics::{ErrorClass, MemoryBudget, Reservation};
use bytes::{Bytes, BytesMut};
use codecs::CodecError;
use codecs::inflate::{Coding, InflateStep, Inflater, snappy_bytes, unsnap};
use http_body::{Body, Frame, SizeHint};
use service::server::{BodyLimits, CollectError, Pieces, collect, next_data};
use std::fmt::Display;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::sync::Semaphore;

/// The resources that the bodies of one tenant may use. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct BodyAllowance {
    pub(crate) body: BodyLimits,
    /// The tenant's part of what the bodies of one port may take while they arrive.
    pub(crate) arriving: MemoryBudget,
    /// Limits concurrent long decompressions and maskings, each of which takes a thread.
    inflaters: Arc<Semaphore>,
}

impl BodyAllowance {
    pub(crate) fn new(budget: MemoryBudget, bytes_max: u64) -> BodyAllowance {
        let workers = tokio::runtime::Handle::try_current().map_or(0, |runtime| runtime.metrics().num_workers());
        let inflaters = Arc::new(Semaphore::new(workers.max(INFLATERS_PER_TENANT_MIN)));
        BodyAllowance { arriving: budget.clone(), body: BodyLimits { budget, bytes_max }, inflaters }
    }

    fn while_arriving(&self) -> BodyLimits {
        BodyLimits { budget: self.arriving.clone(), bytes_max: self.body.bytes_max }
    }

    /// Takes a complete body out of its port's share.
    fn take_over(&self, arrived: Reservation) -> Result<Reservation, CollectError> {
        if let Some(reservation) = self.body.budget.try_reserve(arrived.bytes()) {
            return Ok(reservation);
        }
        // Two reservations for one body do not fit. If one does not either, the body is dropped at once.
        let bytes = arrived.bytes();
        drop(arrived);
        self.body.budget.try_reserve(bytes).ok_or(CollectError::Memory { limit_bytes: self.body.budget.limit_bytes() })
    }

    /// Waits until the tenant may take another thread for long work.
    pub(crate) async fn thread(self) -> Option<tokio::sync::OwnedSemaphorePermit> {
        self.inflaters.acquire_owned().await.ok()
    }
}

/// A body as received and decompressed, with memory reserved for both.
pub(crate) struct ReservedBody {
    pub(crate) raw: Vec<Bytes>,
    pub(crate) plain: Bytes,
    pub(crate) reservation: Reservation,
}

/// Why a body was not read to its end.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error(transparent)]
    Collect(#[from] CollectError),
    #[error("{0}")]
    Malformed(&'static str),
    #[error(transparent)]
    Wire(#[from] CodecError),
}

impl BodyError {
    pub(crate) fn class(&self) -> ErrorClass {
        match self {
            BodyError::Collect(error) => error.class(),
            BodyError::Malformed(_) => ErrorClass::Invalid,
            BodyError::Wire(error) => error.class(),
        }
    }
}

/// A body with a count of the bytes that were read of it.
pub(crate) struct CountedBody<B> {
    body: B,
    read_bytes: u64,
}

impl<B> CountedBody<B> {
    pub(crate) fn new(body: B) -> CountedBody<B> {
        CountedBody { body, read_bytes: 0 }
    }

    pub(crate) fn read_bytes(&self) -> u64 {
        self.read_bytes
    }
}

impl<B> Body for CountedBody<B>
where
    B: Body<Data = Bytes> + Unpin,
{
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let this = self.get_mut();
        let next = ready!(Pin::new(&mut this.body).poll_frame(cx));
        let data = next.as_ref().and_then(|frame| frame.as_ref().ok()).and_then(Frame::data_ref);
        this.read_bytes += data.map_or(0, |data| data.len() as u64);
        Poll::Ready(next)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Reads a whole HTTP body. `claimed_bytes` is its Content-Length, which may be missing or wrong.
pub(crate) async fn read<B>(
    body: B,
    claimed_bytes: Option<u64>,
    coding: Coding,
    allowance: &BodyAllowance,
) -> Result<ReservedBody, BodyError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    let (raw, arrived) = collect(body, claimed_bytes, &allowance.while_arriving()).await?;
    inflate(raw, coding, allowance, allowance.take_over(arrived)?).await
}

/// Reads a gRPC body: exactly one length-prefixed message (gRPC over HTTP/2, "Length-Prefixed-Message").
/// `coding` is what `grpc-encoding` names; the message's own flag says whether it applies.
pub(crate) async fn read_grpc_message<B>(
    mut body: B,
    coding: Option<Coding>,
    allowance: &BodyAllowance,
) -> Result<(ReservedBody, Coding), BodyError>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    const PREFIX_BYTES: usize = 5;
    let limits = &allowance.while_arriving();
    let mut start = BytesMut::new();
    while start.len() < PREFIX_BYTES {
        match next_data(&mut body).await? {
            Some(data) => start.extend_from_slice(&data),
            None => return Err(BodyError::Malformed("the request contains no gRPC message")),
        }
    }
    let prefix = start.split_to(PREFIX_BYTES);
    let declared_bytes = u64::from(u32::from_be_bytes([prefix[1], prefix[2], prefix[3], prefix[4]]));
    if declared_bytes > limits.bytes_max {
        return Err(limits.too_large().into());
    }
    let coding = match (prefix[0], coding) {
        (0, _) => Coding::Identity,
        (1, Some(coding)) if coding != Coding::Identity => coding,
        (1, _) => {
            return Err(BodyError::Malformed(
                "the gRPC message is compressed, but grpc-encoding specifies no compression",
            ));
        }
        _ => return Err(BodyError::Malformed("the gRPC message has an unknown compression flag")),
    };
    let mut reservation = limits.reserve(0).await?;
    let message = PrefixedMessage { first: Some(start.freeze()), rest: body, left_bytes: declared_bytes };
    let raw = message.collect(&mut reservation, limits).await?;
    reservation.shrink_to(raw.len() as u64);
    Ok((inflate(raw, coding, allowance, allowance.take_over(reservation)?).await?, coding))
}

/// A gRPC message of which some bytes were read along with its prefix.
struct PrefixedMessage<B> {
    first: Option<Bytes>,
    rest: B,
    left_bytes: u64,
}

impl<B> PrefixedMessage<B>
where
    B: Body<Data = Bytes> + Unpin,
    B::Error: Display,
{
    async fn collect(mut self, reservation: &mut Reservation, limits: &BodyLimits) -> Result<Bytes, BodyError> {
        let mut pieces = Pieces::new(Some(self.left_bytes), limits.bytes_max);
        loop {
            let data = match self.first.take() {
                Some(data) => data,
                None => match next_data(&mut self.rest).await? {
                    Some(data) => data,
                    None => break,
                },
            };
            let bytes = data.len() as u64;
            if bytes > self.left_bytes {
                return Err(BodyError::Malformed("unexpected bytes after the gRPC message of a unary call"));
            }
            self.left_bytes -= bytes;
            limits.grow(reservation, pieces.bytes_with(bytes)).await?;
            pieces.push(data);
        }
        if self.left_bytes > 0 {
            return Err(BodyError::Malformed("the gRPC message is shorter than its length prefix"));
        }
        Ok(pieces.into_bytes())
    }
}

async fn inflate(
    raw: Bytes,
    coding: Coding,
    allowance: &BodyAllowance,
    mut reservation: Reservation,
) -> Result<ReservedBody, BodyError> {
    if coding == Coding::Identity {
        return Ok(ReservedBody { raw: vec![raw.clone()], plain: raw, reservation });
    }
    let limits = &allowance.body;
    let raw_bytes = raw.len() as u64;
    if coding == Coding::Snappy {
        let bytes = snappy_bytes(&raw, limits.bytes_max)?;
        limits.grow(&mut reservation, raw_bytes + bytes as u64).await?;
        let plain = off_the_loop(bytes, || unsnap(&raw, limits.bytes_max))?;
        return Ok(ReservedBody { raw: vec![raw], plain: plain.into(), reservation });
    }
    let mut work = Decompression {
        inflater: Inflater::new(coding, limits.bytes_max),
        coding,
        plain: InflatedPieces::in_pieces_of(PIECE_BYTES),
        raw: &raw,
        input: &raw,
        is_measured: false,
    };
    let mut permit = None;
    loop {
        if work.is_long() && permit.is_none() {
            permit = allowance.inflaters.acquire().await.ok();
        }
        // The time depends on the size of the output, however small the input is.
        let stop = off_the_loop(raw.len().max(work.plain.len()), || work.run(&mut reservation))?;
        match stop {
            InflatePause::End => break,
            InflatePause::Long => {}
            InflatePause::Memory { wanted_bytes } => limits.grow(&mut reservation, wanted_bytes).await?,
            // A body that expands far more than real telemetry is measured before it is kept, so a decompression bomb
            // costs only time. Its length is then known, and it is kept in one piece.
            InflatePause::Swelling => {
                drop(std::mem::take(&mut work.plain));
                let bytes = off_the_loop(INLINE_BYTES_MAX + 1, || measure(&raw, coding, limits.bytes_max))?;
                work.begin_again(Inflater::new(coding, limits.bytes_max), bytes);
                limits.grow(&mut reservation, raw_bytes + work.plain.bytes_after_step()).await?;
                work.plain.last.reserve_exact(bytes + STEP_BYTES);
            }
        }
    }
    let Decompression { inflater, mut plain, .. } = work;
    inflater.finish(plain.space())?;
    // Joining copies the pieces, so both copies may exist for a moment.
    limits.grow(&mut reservation, raw_bytes + plain.bytes_to_join()).await?;
    let plain = off_the_loop(plain.len(), || plain.into_bytes());
    reservation.shrink_to(raw_bytes + plain.len() as u64);
    Ok(ReservedBody { raw: vec![raw], plain, reservation })
}

/// A decompression under way.
struct Decompression<'a> {
    inflater: Inflater,
    coding: Coding,
    plain: InflatedPieces,
    raw: &'a [u8],
    input: &'a [u8],
    is_measured: bool,
}

/// Why a decompression pauses.
enum InflatePause {
    End,
    /// It takes too long for the event loop.
    Long,
    /// The next step needs this much memory in total.
    Memory {
        wanted_bytes: u64,
    },
    /// The compression ratio is suspiciously high.
    Swelling,
}

impl Decompression<'_> {
    /// Decompresses until there is a reason to pause. The memory that a step may need is reserved before the step.
    fn run(&mut self, reservation: &mut Reservation) -> Result<InflatePause, CodecError> {
        let was_long = self.is_long();
        loop {
            let library_bytes = Inflater::working_bytes(self.coding, self.plain.len() as u64);
            let wanted_bytes = self.raw.len() as u64 + self.plain.bytes_after_step() + library_bytes;
            if !reservation.try_grow_to(wanted_bytes) {
                return Ok(InflatePause::Memory { wanted_bytes });
            }
            if self.inflater.step(&mut self.input, self.plain.space())? == InflateStep::NeedsInput {
                return Ok(InflatePause::End);
            }
            if self.is_long() && !was_long {
                return Ok(InflatePause::Long);
            }
            let used_bytes = self.raw.len() - self.input.len();
            let plain_bytes = self.plain.len();
            if !self.is_measured && plain_bytes > SWELLING_BYTES && plain_bytes > SWELLING_MAX * used_bytes {
                return Ok(InflatePause::Swelling);
            }
        }
    }

    fn is_long(&self) -> bool {
        self.raw.len().max(self.plain.len()) > INLINE_BYTES_MAX
    }

    /// Restarts at the first byte, with one buffer of `plain_bytes`.
    fn begin_again(&mut self, inflater: Inflater, plain_bytes: usize) {
        self.inflater = inflater;
        self.plain = InflatedPieces::in_pieces_of(plain_bytes + 2 * STEP_BYTES);
        self.input = self.raw;
        self.is_measured = true;
    }
}

/// Returns the decompressed length of a body without keeping the output.
fn measure(raw: &[u8], coding: Coding, bytes_max: u64) -> Result<usize, CodecError> {
    let mut inflater = Inflater::new(coding, bytes_max);
    let mut scratch = Vec::with_capacity(STEP_BYTES);
    let mut input = raw;
    let mut bytes = 0;
    loop {
        let step = inflater.step(&mut input, &mut scratch)?;
        bytes += scratch.len();
        scratch.clear();
        if step == InflateStep::NeedsInput {
            return Ok(bytes);
        }
    }
}

/// The output of a decompressor so far, in pieces. A single growing buffer would be copied each time it doubles, and
/// the freed buffers add up to several times its length before the allocator returns them. A few requests refused for
/// their size would then cost far more memory than one that is accepted.
#[derive(Default)]
struct InflatedPieces {
    piece_bytes: usize,
    full: Vec<Vec<u8>>,
    full_bytes: usize,
    last: Vec<u8>,
}

impl InflatedPieces {
    fn in_pieces_of(piece_bytes: usize) -> InflatedPieces {
        InflatedPieces { piece_bytes, ..InflatedPieces::default() }
    }

    fn len(&self) -> usize {
        self.full_bytes + self.last.len()
    }

    fn is_last_full(&self) -> bool {
        self.last.len() + STEP_BYTES > self.piece_bytes
    }

    /// Where the next step writes to.
    fn space(&mut self) -> &mut Vec<u8> {
        if self.is_last_full() {
            let full = std::mem::replace(&mut self.last, Vec::with_capacity(self.piece_bytes));
            self.full_bytes += full.len();
            self.full.push(full);
        }
        &mut self.last
    }

    /// Memory held after the next step. A full piece is followed by a new one; a piece too small for the step is copied
    /// into one of at most twice its length.
    fn bytes_after_step(&self) -> u64 {
        let held = self.last.capacity();
        let needed = self.last.len() + STEP_BYTES;
        let grown = if self.is_last_full() {
            self.piece_bytes
        } else if needed > held {
            needed.max(2 * held)
        } else {
            0
        };
        let full: usize = self.full.iter().map(Vec::capacity).sum();
        (full + held + grown) as u64
    }

    /// Memory held while the pieces are joined.
    fn bytes_to_join(&self) -> u64 {
        let joined = if self.full.is_empty() { 0 } else { self.len() };
        let full: usize = self.full.iter().map(Vec::capacity).sum();
        (full + self.last.capacity() + joined) as u64
    }

    /// Joins the pieces, freeing each as it is copied. A single piece is not copied.
    fn into_bytes(self) -> Bytes {
        if self.full.is_empty() {
            return Bytes::from(self.last);
        }
        let mut whole = Vec::with_capacity(self.len());
        for piece in self.full {
            whole.extend_from_slice(&piece);
        }
        whole.extend_from_slice(&self.last);
        Bytes::from(whole)
    }
}

/// Runs work on this thread, telling the runtime to serve other connections elsewhere when it will take long.
pub(crate) fn off_the_loop<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes > INLINE_BYTES_MAX { tokio::task::block_in_place(work) } else { work() }
}

#[cfg(test)]
mod tests;
