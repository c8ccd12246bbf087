use super::*;
use std::time::Duration;

const NOW: Timestamp = Timestamp(1_800_000_000_000_000_000);
const SHOP: TenantId = TenantId(16);
const BANK: TenantId = TenantId(17);

#[test]
fn a_flood_of_senders_stays_within_the_memory_and_spares_a_sender_in_use() {
    let mut senders = Senders::default();
    let busy = SenderKey { tenant: SHOP, name_hash: 0 };
    for number in 0..SENDER_LINES {
        senders.show(busy, &format!("10:00:00|I|order {number}"), NOW);
    }
    for name_hash in 0..8_000 {
        let now = NOW.saturating_add(Duration::from_millis(1_000 + name_hash * 10));
        senders.show(SenderKey { tenant: BANK, name_hash }, "started", now);
        if name_hash % 100 == 0 {
            assert!(matches!(senders.show(busy, "10:00:01|E|no answer", now), Reading::Final(Some(17))));
        }
    }
    let kept = senders.newer.values().chain(senders.older.values());
    let bytes: usize = kept.map(|sender| SENDER_BYTES + sender.layout.memory_bytes()).sum();
    assert!(bytes <= SENDER_LAYOUTS_BYTES, "{bytes}");
}

#[test]
fn busy_senders_leave_lines_to_new_ones_and_to_other_tenants() {
    let mut quota = StudyQuota::default();
    let mut count_taken =
        |tenant, known_lines| (0..STUDIED_LINES_PER_SECOND).filter(|_| quota.take(tenant, known_lines, NOW)).count();
    assert_eq!(count_taken(SHOP, SENDER_LINES_MIN), TENANT_STUDIED_LINES_PER_SECOND / 2);
    assert_eq!(count_taken(SHOP, 0), TENANT_STUDIED_LINES_PER_SECOND / 2);
    assert_eq!(count_taken(BANK, 0), TENANT_STUDIED_LINES_PER_SECOND);
    assert!(!quota.take(SHOP, 0, NOW.saturating_sub(Duration::from_secs(1))));
    assert!(quota.take(SHOP, 0, NOW.saturating_add(Duration::from_secs(1))));
}
