//! What a body and a response hold of the memory budget.

use super::*;
use basics::MIB;
use http_body::Frame;
use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

/// A body of these pieces, which looks at the budget between them.
struct SentBody {
    pieces: Vec<usize>,
    budget: MemoryBudget,
    seen: std::sync::Arc<std::sync::Mutex<Vec<u64>>>,
}

impl Body for SentBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let used = self.budget.used_bytes();
        self.seen.lock().unwrap().push(used);
        Poll::Ready(self.pieces.pop().map(|bytes| Ok(Frame::data(Bytes::from(vec![b'x'; bytes])))))
    }
}

#[tokio::test]
async fn an_announced_length_reserves_nothing() {
    let budget = MemoryBudget::new(64 * MIB);
    let seen = std::sync::Arc::default();
    let body = SentBody { pieces: vec![1, 1, 1], budget: budget.clone(), seen: std::sync::Arc::clone(&seen) };
    let limits = BodyLimits { budget: budget.clone(), bytes_max: 16 * MIB };
    let (bytes, memory) = collect(body, Some(16 * MIB), &limits).await.unwrap();
    assert_eq!((bytes.len(), memory.bytes()), (3, 3));
    assert!(seen.lock().unwrap().iter().all(|used| *used <= 6), "{seen:?}");
}

#[tokio::test]
async fn a_body_beyond_its_limit_is_refused_with_and_without_an_announcement() {
    let budget = MemoryBudget::new(MIB);
    let limits = BodyLimits { budget: budget.clone(), bytes_max: 5 };
    for announced in [None, Some(6), Some(1)] {
        let body = SentBody { pieces: vec![3, 3], budget: budget.clone(), seen: std::sync::Arc::default() };
        let refused = collect(body, announced, &limits).await;
        assert!(matches!(refused, Err(CollectError::TooLarge { limit_bytes: 5 })), "{announced:?}");
    }
    assert_eq!(budget.used_bytes(), 0);
}

#[tokio::test]
async fn a_response_holds_its_memory_until_its_last_copy_is_gone() {
    let budget = MemoryBudget::new(100);
    let bytes = paid(Bytes::from_static(b"0123456789"), budget.try_reserve(10).unwrap());
    let copy = bytes.slice(2..4);
    drop(bytes);
    assert_eq!(budget.used_bytes(), 10);
    drop(copy);
    assert_eq!(budget.used_bytes(), 0);
}
