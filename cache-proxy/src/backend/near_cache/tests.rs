use super::*;
use crate::backend::reply_queue::ExpectedReply;
use std::task::{Context, Poll, Waker};

struct Reader(Arc<ReplyQueue>, Instant);

impl Reader {
    fn new(now: Instant) -> Reader {
        Reader(Arc::new(ReplyQueue::new(MemoryBudget::new(1 << 20), None)), now)
    }

    fn waiter(&self) -> Waiter {
        Waiter {
            replies: Arc::clone(&self.0),
            number: self.0.expect(ExpectedReply::at(self.1), None),
            protocol: Protocol::Three,
        }
    }

    fn told(&self) -> String {
        let mut out = Vec::new();
        let mut context = Context::from_waker(Waker::noop());
        while let Poll::Ready(Ok(())) = self.0.poll(&mut context, &mut out) {}
        String::from_utf8(out).unwrap()
    }
}

fn near() -> NearCache {
    let namespace = NamespaceConfig {
        name: "a".to_owned(),
        durable: false,
        near: true,
        old_values_while_down: Some("1m".parse().unwrap()),
    };
    NearCache::new(&[namespace], 1 << 20, MemoryBudget::new(1 << 24)).unwrap()
}

fn get(near: &NearCache, now: Instant) -> Option<String> {
    let reply = near.get(b"a:1", b"get", Protocol::Three, now)?;
    Some(String::from_utf8(reply.to_vec()).unwrap())
}

/// Fetches the value `reply` with a time to live.
fn fetch(near: &NearCache, reader: &Reader, reply: &str, time: &str) {
    let fetch = near.wait(b"a:1", b"get", reader.1, reader.waiter()).unwrap();
    near.deliver(&fetch, reply.as_bytes());
    near.deliver(&fetch.time(), time.as_bytes());
}

#[test]
fn a_value_is_kept_until_it_changes_or_its_time_is_over() {
    let near = near();
    let now = Instant::now();
    let reader = Reader::new(now);
    fetch(&near, &reader, "+one\r\n", ":1000\r\n");
    assert_eq!(reader.told(), "+one\r\n");
    assert_eq!(get(&near, now).as_deref(), Some("+one\r\n"));
    assert_eq!(get(&near, now + Duration::from_secs(1)), None, "its time is over");
    near.hear(b">2\r\n$10\r\ninvalidate\r\n*1\r\n$3\r\na:1\r\n");
    assert_eq!(get(&near, now), None);
    fetch(&near, &reader, "+two\r\n", ":-1\r\n");
    assert_eq!(get(&near, now + Duration::from_secs(9999)).as_deref(), Some("+two\r\n"));
    near.hear(b">2\r\n$10\r\ninvalidate\r\n_\r\n");
    assert_eq!((get(&near, now), near.size()), (None, (0, 0)));
}

#[test]
fn one_fetches_for_all_and_what_was_read_before_a_change_is_not_kept() {
    let near = near();
    let now = Instant::now();
    let [first, second, third] = [(); 3].map(|()| Reader::new(now));
    let old = near.wait(b"a:1", b"get", now, first.waiter()).unwrap();
    assert!(near.wait(b"a:1", b"get", now, second.waiter()).is_none(), "it is on its way");
    near.forget(b"a:1");
    let new = near.wait(b"a:1", b"get", now, third.waiter()).expect("whoever asks after the change asks anew");
    near.deliver(&old, b"+old\r\n");
    near.deliver(&old.time(), b":-1\r\n");
    assert_eq!([first.told(), second.told(), third.told()], ["+old\r\n", "+old\r\n", ""]);
    assert_eq!(get(&near, now), None);
    near.deliver(&new, b"+new\r\n");
    near.deliver(&new.time(), b":-1\r\n");
    assert_eq!(third.told(), "+new\r\n");
    assert_eq!(get(&near, now).as_deref(), Some("+new\r\n"));
}

#[test]
fn an_old_value_is_given_out_only_while_the_backend_is_down_and_not_for_long() {
    let near = near();
    let now = Instant::now();
    let reader = Reader::new(now);
    fetch(&near, &reader, "+one\r\n", ":-1\r\n");
    assert_eq!(reader.told(), "+one\r\n");
    near.note_lost(now);
    assert_eq!(get(&near, now), None, "nobody would tell of a change");
    let call = |after| {
        let fetch = near.wait(b"a:1", b"get", now, reader.waiter()).unwrap();
        near.fail(&fetch, "gone", now + Duration::from_secs(after));
        reader.told()
    };
    assert_eq!(call(1), "+one\r\n");
    assert_eq!(call(60), "-UNAVAILABLE gone\r\n");
    fetch(&near, &reader, "+two\r\n", ":-1\r\n");
    near.note_lost(now);
    assert_eq!(reader.told(), "+two\r\n");
    assert_eq!(
        call(1),
        "-UNAVAILABLE gone\r\n",
        "what was there before the first failure is gone, and `two` came with the news of it"
    );
}

#[test]
fn memory_is_bounded() {
    let near = near();
    let now = Instant::now();
    let reader = Reader::new(now);
    for number in 0..10_000 {
        let key = format!("a:{number}");
        let fetch = near.wait(key.as_bytes(), b"get", now, reader.waiter()).unwrap();
        near.deliver(&fetch, format!("+{}\r\n", "x".repeat(1000)).as_bytes());
        near.deliver(&fetch.time(), b":-1\r\n");
        assert!(!reader.told().is_empty());
    }
    let (keys, bytes) = near.size();
    assert!(bytes <= 1 << 20 && keys > 500, "{keys} keys, {bytes} bytes");
}

#[test]
fn a_reply_of_the_old_server_of_a_slot_is_not_kept() {
    let near = near();
    let reader = Reader::new(Instant::now());
    let early = near.wait(b"a:1", b"get", reader.1, reader.waiter()).unwrap();
    near.note_moved(key_slot(b"a:1"));
    near.deliver(&early, b"+old\r\n");
    near.deliver(&early.time(), b":-1\r\n");
    assert_eq!(get(&near, reader.1), None);
    fetch(&near, &reader, "+new\r\n", ":-1\r\n");
    near.note_moved(key_slot(b"a:2"));
    assert!(get(&near, reader.1).is_some(), "other slots do not matter");
}
