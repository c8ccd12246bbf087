use super::*;

fn message(bytes: usize) -> PushMessage {
    PushMessage { to: 1, bytes: vec![b'x'; bytes].into(), is_reply: false }
}

#[test]
fn unread_messages_stay_within_the_memory_budget() {
    let budget = MemoryBudget::new(10_000_000);
    let [first, second] = [Mailbox::default(), Mailbox::default()];
    for _ in 0..6 {
        first.put(&message(1_000_000), &budget);
    }
    for _ in 0..6 {
        second.put(&message(1_000_000), &budget);
    }
    let mut out = Vec::new();
    let mail = first.empty_into(&mut out);
    assert_eq!((mail.is_closed, out.len()), (false, 6_000_000));
    assert_eq!(budget.used_bytes(), 6_000_000, "it is charged until it is sent");
    drop(mail);
    assert!(second.empty_into(&mut Vec::new()).is_closed);
    assert_eq!(budget.used_bytes(), 0);
    for _ in 0..100 {
        first.put(&message(100), &budget);
    }
    assert_eq!(budget.used_bytes(), 0, "a few need no look at the budget");
}
