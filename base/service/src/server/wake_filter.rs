//! Polls a future only when that future was woken, and keeps its wake-ups of itself away from the scheduler.
//!
//! hyper wakes its own task in each request with a body, because both ends of the body's channel live there. tokio treats that as a
//! yield: it queues the task again and wakes another worker, which steals it. Polling again at once is far cheaper.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use crate::limits::POLLS_PER_TURN_MAX;

const WAITING: u8 = 0;
const WOKEN: u8 = 1;
const POLLING: u8 = 2;

struct WakeFilter {
    state: AtomicU8,
    task: Waker,
}

impl Wake for WakeFilter {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.state.swap(WOKEN, Ordering::AcqRel) == WAITING {
            self.task.wake_by_ref();
        }
    }
}

/// Awaits `work`. The result must stay in the task that first polls it.
pub(super) async fn when_woken<F: Future>(mut work: Pin<&mut F>) -> F::Output {
    let task = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
    let filter = Arc::new(WakeFilter { state: AtomicU8::new(WOKEN), task });
    let waker = Waker::from(Arc::clone(&filter));
    poll_fn(|cx| {
        if filter.state.load(Ordering::Acquire) == WAITING {
            return Poll::Pending;
        }
        for _ in 0..POLLS_PER_TURN_MAX {
            // A swap, unlike a store, also sees what the latest waker wrote.
            filter.state.swap(POLLING, Ordering::AcqRel);
            let polled = work.as_mut().poll(&mut Context::from_waker(&waker));
            if polled.is_ready()
                || filter.state.compare_exchange(POLLING, WAITING, Ordering::AcqRel, Ordering::Acquire).is_ok()
            {
                return polled;
            }
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await
}

#[cfg(test)]
mod tests;
