//! Futures that wake themselves, or are woken from outside, polled by hand.

use super::*;
use std::cell::{Cell, RefCell};
use std::pin::pin;
use std::sync::atomic::AtomicUsize;

#[derive(Default)]
struct Task {
    wakes: AtomicUsize,
}

impl Wake for Task {
    fn wake(self: Arc<Self>) {
        self.wakes.fetch_add(1, Ordering::Relaxed);
    }
}

#[test]
fn only_wakes_from_outside_and_endless_ones_reach_the_task() {
    let polls = Cell::new(0);
    let own_wakes = Cell::new(1);
    let kept = RefCell::new(None);
    let work = pin!(poll_fn(|cx| {
        polls.set(polls.get() + 1);
        kept.replace(Some(cx.waker().clone()));
        if own_wakes.get() > 0 {
            own_wakes.set(own_wakes.get() - 1);
            cx.waker().wake_by_ref();
        }
        Poll::<()>::Pending
    }));
    let task = Arc::new(Task::default());
    let waker = Waker::from(Arc::clone(&task));
    let mut filtered = pin!(when_woken(work));
    let mut turn = || {
        assert!(filtered.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
        (polls.take(), task.wakes.swap(0, Ordering::Relaxed))
    };
    assert_eq!(turn(), (2, 0), "its own wake is served at once");
    assert_eq!(turn(), (0, 0), "another future of the task was woken");
    kept.take().unwrap().wake();
    assert_eq!(turn(), (1, 1));
    own_wakes.set(usize::MAX);
    kept.take().unwrap().wake();
    assert_eq!(turn(), (POLLS_PER_TURN_MAX, 2), "a future that always wakes itself yields");
    assert_eq!(turn(), (POLLS_PER_TURN_MAX, 1));
}
