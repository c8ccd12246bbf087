use super::super::after::Join;
use super::*;
use std::time::Duration;

fn book() -> Book {
    Book::new(MemoryBudget::new(1 << 20), None)
}

fn told(book: &Book) -> String {
    let mut out = Vec::new();
    let mut context = Context::from_waker(Waker::noop());
    while let Poll::Ready(Ok(())) = book.poll(&mut context, &mut out) {}
    String::from_utf8(out).unwrap()
}

#[test]
fn replies_leave_in_the_order_of_the_requests() {
    let (book, now) = (book(), Instant::now());
    let numbers: Vec<u64> = (0..3).map(|_| book.expect(now, None, None, None)).collect();
    book.answer(now, b"d", None);
    book.deliver(numbers[2], b"c", true, now);
    book.deliver(numbers[1], b"b", false, now);
    assert_eq!(told(&book), "");
    book.deliver(numbers[0], b"a", true, now);
    assert_eq!(told(&book), "ab", "what is there of the next reply leaves at once");
    book.deliver(numbers[1], b"b", true, now);
    assert_eq!(told(&book), "bcd");
    assert_eq!(book.owed(), 0);
}

#[test]
fn a_reply_that_comes_too_late_reaches_nobody() {
    let (book, now) = (book(), Instant::now());
    let late = book.expect(now, None, None, None);
    let next = book.expect(now + Duration::from_secs(1), None, None, None);
    assert_eq!(book.expire(now, "too late"), 1);
    book.deliver(late, b"old", true, now);
    book.deliver(next, b"new", true, now);
    assert_eq!(told(&book), "-UNAVAILABLE too late\r\nnew");
}

#[test]
fn half_a_reply_ends_the_connection() {
    let (book, now) = (book(), Instant::now());
    let number = book.expect(now, None, None, None);
    book.deliver(number, b"$5\r\nab", false, now);
    assert_eq!(told(&book), "$5\r\nab");
    book.fail(number, "gone");
    let mut context = Context::from_waker(Waker::noop());
    assert_eq!(book.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(Spoiled::HalfReply)));
}

#[test]
fn replies_beyond_the_memory_are_refused() {
    let (book, now) = (book(), Instant::now());
    let number = book.expect(now, None, None, None);
    book.deliver(number, &vec![b'x'; 2 << 20], false, now);
    let mut context = Context::from_waker(Waker::noop());
    assert_eq!(book.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(Spoiled::NoMemory)));
}

/// One server of a cluster may answer at length while the client still waits for another.
#[test]
fn replies_that_wait_for_an_earlier_one_are_charged_until_they_leave() {
    let (book, now) = (book(), Instant::now());
    let mut context = Context::from_waker(Waker::noop());
    let half = vec![b'x'; 400 << 10];
    for _ in 0..10 {
        let [first, late, next] = [0, 0, 0].map(|_| book.expect(now, None, None, None));
        book.deliver(next, &half, false, now);
        book.deliver(next, &half, true, now);
        book.fail(late, "gone");
        assert_eq!(book.poll(&mut context, &mut Vec::new()), Poll::Pending);
        book.deliver(first, b"a", true, now);
        assert_eq!(told(&book).len(), 1 + "-UNAVAILABLE gone\r\n".len() + 2 * half.len());
    }
    let [_first, second, third] = [0, 0, 0].map(|_| book.expect(now, None, None, None));
    [second, second, third].iter().for_each(|number| book.deliver(*number, &half, false, now));
    assert_eq!(book.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(Spoiled::NoMemory)));
}

#[test]
fn what_some_servers_have_answered_is_charged_while_the_others_are_waited_for() {
    let (book, now) = (book(), Instant::now());
    let list = |text: &str| format!("*1\r\n${}\r\n{text}\r\n", text.len());
    let number = book.expect(now, Some(Box::new(After::join(3, Join::List))), None, None);
    book.deliver(number, list(&"x".repeat(300 << 10)).as_bytes(), true, now);
    assert!(book.budget.used_bytes() >= 300 << 10, "{}", book.budget.used_bytes());
    book.deliver(number, list("a").as_bytes(), true, now);
    book.deliver(number, list("b").as_bytes(), true, now);
    assert!(told(&book).starts_with("*3\r\n$307200\r\nx"));
    assert_eq!(book.budget.used_bytes(), 0);
    let number = book.expect(now, Some(Box::new(After::join(2, Join::List))), None, None);
    book.deliver(number, list(&"x".repeat(2 << 20)).as_bytes(), true, now);
    let mut context = Context::from_waker(Waker::noop());
    assert_eq!(book.poll(&mut context, &mut Vec::new()), Poll::Ready(Err(Spoiled::NoMemory)));
}
