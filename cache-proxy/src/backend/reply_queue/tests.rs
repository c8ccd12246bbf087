use super::*;
use crate::backend::rewrite::Join;
use std::time::Duration;

fn replies() -> ReplyQueue {
    ReplyQueue::new(MemoryBudget::new(1 << 20), None)
}

fn told(replies: &ReplyQueue) -> String {
    let mut out = Vec::new();
    let mut context = Context::from_waker(Waker::noop());
    while let Poll::Ready(Ok(())) = replies.poll(&mut context, &mut out) {}
    String::from_utf8(out).unwrap()
}

#[test]
fn replies_leave_in_the_order_of_the_requests() {
    let replies = replies();
    let now = Instant::now();
    let numbers: Vec<u64> = (0..3).map(|_| replies.expect(ExpectedReply::at(now), None)).collect();
    replies.respond(now, b"d", None);
    replies.deliver(numbers[2], b"c", true, now);
    replies.deliver(numbers[1], b"b", false, now);
    assert_eq!(told(&replies), "");
    replies.deliver(numbers[0], b"a", true, now);
    assert_eq!(told(&replies), "ab", "what is there of the next reply leaves at once");
    replies.deliver(numbers[1], b"b", true, now);
    assert_eq!(told(&replies), "bcd");
    assert_eq!(replies.status().pending, 0);
}

#[test]
fn a_reply_that_comes_too_late_reaches_nobody() {
    let replies = replies();
    let now = Instant::now();
    let late = replies.expect(ExpectedReply::at(now), None);
    let next = replies.expect(ExpectedReply::at(now + Duration::from_secs(1)), None);
    assert_eq!(replies.expire(now, "too late"), 1);
    replies.deliver(late, b"old", true, now);
    replies.deliver(next, b"new", true, now);
    assert_eq!(told(&replies), "-UNAVAILABLE too late\r\nnew");
}

#[test]
fn half_a_reply_ends_the_connection() {
    let replies = replies();
    let now = Instant::now();
    let number = replies.expect(ExpectedReply::at(now), None);
    replies.deliver(number, b"$5\r\nab", false, now);
    assert_eq!(told(&replies), "$5\r\nab");
    replies.fail(number, "gone");
    let mut context = Context::from_waker(Waker::noop());
    assert_eq!(replies.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(ReplyError::HalfReply)));
}

#[test]
fn replies_beyond_the_memory_are_refused() {
    let replies = replies();
    let now = Instant::now();
    let number = replies.expect(ExpectedReply::at(now), None);
    replies.deliver(number, &vec![b'x'; 2 << 20], false, now);
    let mut context = Context::from_waker(Waker::noop());
    assert_eq!(replies.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(ReplyError::NoMemory)));
}

/// One server of a cluster may reply at length while the client still waits for another.
#[test]
fn replies_that_wait_for_an_earlier_one_are_charged_until_they_leave() {
    let replies = replies();
    let now = Instant::now();
    let mut context = Context::from_waker(Waker::noop());
    let half = vec![b'x'; 400 << 10];
    for _ in 0..10 {
        let [first, late, next] = [0, 0, 0].map(|_| replies.expect(ExpectedReply::at(now), None));
        replies.deliver(next, &half, false, now);
        replies.deliver(next, &half, true, now);
        replies.fail(late, "gone");
        assert_eq!(replies.poll(&mut context, &mut Vec::new()), Poll::Pending);
        replies.deliver(first, b"a", true, now);
        assert_eq!(told(&replies).len(), 1 + "-UNAVAILABLE gone\r\n".len() + 2 * half.len());
    }
    let [_first, second, third] = [0, 0, 0].map(|_| replies.expect(ExpectedReply::at(now), None));
    for number in &[second, second, third] {
        replies.deliver(*number, &half, false, now);
    }
    assert_eq!(replies.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(ReplyError::NoMemory)));
}

#[test]
fn partial_replies_are_charged_while_other_nodes_are_pending() {
    let replies = replies();
    let now = Instant::now();
    let list = |text: &str| format!("*1\r\n${}\r\n{text}\r\n", text.len());
    let number = replies.expect(
        ExpectedReply { rewrite: Some(Box::new(Rewrite::join(3, Join::List))), ..ExpectedReply::at(now) },
        None,
    );
    replies.deliver(number, list(&"x".repeat(300 << 10)).as_bytes(), true, now);
    assert!(replies.budget.used_bytes() >= 300 << 10, "{}", replies.budget.used_bytes());
    replies.deliver(number, list("a").as_bytes(), true, now);
    replies.deliver(number, list("b").as_bytes(), true, now);
    assert!(told(&replies).starts_with("*3\r\n$307200\r\nx"));
    assert_eq!(replies.budget.used_bytes(), 0);
    let number = replies.expect(
        ExpectedReply { rewrite: Some(Box::new(Rewrite::join(2, Join::List))), ..ExpectedReply::at(now) },
        None,
    );
    replies.deliver(number, list(&"x".repeat(2 << 20)).as_bytes(), true, now);
    let mut context = Context::from_waker(Waker::noop());
    assert_eq!(replies.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(ReplyError::NoMemory)));
}
