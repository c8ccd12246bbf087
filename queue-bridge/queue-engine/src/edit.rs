//! State changes as stored in the log and the state file; see docs/formats/queue.md.
//!
//! Always true: an edit holds the new value, not a delta. The state at any moment is the result of applying the edits
//! up to it in order.

use crate::bytes_at::{Reader, length_u32, put_text};
use crate::clocks::StoredClocks;
use crate::deferred::{Backlog, Cause, Chunk};
use crate::expiries::Expiries;
use crate::filter::Filter;
use crate::ids::KnownId;
use crate::message::Fingerprint;
use crate::name::Name;
use crate::open_message::{OpenMessage, put_moment, read_moment};
use crate::part::{Group, Part};
use crate::settings::{ConsumerSettings, KeyOrdering, Overflow, SubscriptionSettings, TopicSettings};
use basics::{TenantName, Timestamp};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;

/// One change.
#[derive(Debug, Clone)]
pub(crate) enum Edit {
    /// The topic is there, with these settings.
    Topic {
        id: u32,
        /// All lower sequences have been assigned. A value below the known one changes nothing.
        next: u64,
        tenant: TenantName,
        name: Name,
        created_at: Timestamp,
        settings: TopicSettings,
    },
    /// The topic and its subscriptions are gone.
    TopicGone { id: u32 },
    /// The subscription exists with these settings. `next` applies only if it is new.
    Subscription { id: u32, topic: u32, next: u64, name: Name, created_at: Timestamp, settings: SubscriptionSettings },
    /// The subscription is gone.
    SubscriptionGone { id: u32 },
    /// The cursor stands here.
    Cursor { subscription: u32, next: u64 },
    /// The message is open.
    Open { subscription: u32, sequence: u64, message: OpenMessage },
    /// The message is settled.
    Settled { subscription: u32, sequence: u64 },
    /// The cursor stands here, and nothing is open or deferred but dead letters. Receipts of earlier epochs do not count.
    Seek { subscription: u32, next: u64, epoch: u32 },
    /// The part is there. In the state file only.
    Part(Arc<Part>),
    /// The idempotency key was used. In the state file only.
    Id { topic: u32, known: KnownId },
    /// All ids below these have been assigned.
    Ids { topic: u32, subscription: u32, part: u64 },
    /// The offset between the clocks.
    Clocks(StoredClocks),
    /// The queue was started with this id.
    Run { id: u64 },
    /// These messages of a chunk are deferred, and no others.
    Chunk { subscription: u32, cause: Cause, chunk: Chunk },
    /// The blocked, deferred messages with this key lie here.
    Backlog { subscription: u32, key: u64, backlog: Backlog },
}

impl Edit {
    fn kind(&self) -> u8 {
        match self {
            Edit::Topic { .. } => 1,
            Edit::TopicGone { .. } => 2,
            Edit::Subscription { settings, .. } if has_flow_settings(settings) => 16,
            Edit::Subscription { .. } => 3,
            Edit::SubscriptionGone { .. } => 4,
            Edit::Cursor { .. } => 5,
            Edit::Open { .. } => 6,
            Edit::Settled { .. } => 7,
            Edit::Seek { .. } => 8,
            Edit::Part(_) => 9,
            Edit::Id { .. } => 10,
            Edit::Ids { .. } => 11,
            Edit::Clocks(_) => 12,
            Edit::Run { .. } => 13,
            Edit::Chunk { .. } => 14,
            Edit::Backlog { .. } => 15,
        }
    }

    /// Writes kind, length and body.
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        out.push(self.kind());
        let begin = out.len();
        out.extend_from_slice(&[0; 4]);
        self.write_body(out);
        let length = length_u32(out.len() - begin - 4);
        out[begin..begin + 4].copy_from_slice(&length.to_le_bytes());
    }

    fn write_body(&self, out: &mut Vec<u8>) {
        match self {
            Edit::Topic { id, next, tenant, name, created_at, settings } => {
                out.extend_from_slice(&id.to_le_bytes());
                out.extend_from_slice(&next.to_le_bytes());
                out.extend_from_slice(&created_at.0.to_le_bytes());
                put_duration(out, settings.retention);
                out.extend_from_slice(&settings.bytes_max.unwrap_or(u64::MAX).to_le_bytes());
                out.push(u8::from(settings.overflow == Overflow::DropOldest));
                put_text(out, tenant.as_str());
                put_text(out, name.as_str());
            }
            Edit::TopicGone { id } | Edit::SubscriptionGone { id } => out.extend_from_slice(&id.to_le_bytes()),
            Edit::Subscription { id, topic, next, name, created_at, settings } => {
                out.extend_from_slice(&id.to_le_bytes());
                out.extend_from_slice(&topic.to_le_bytes());
                out.extend_from_slice(&next.to_le_bytes());
                out.extend_from_slice(&created_at.0.to_le_bytes());
                put_text(out, name.as_str());
                if has_flow_settings(settings) {
                    write_flow_settings(out, &settings.consumer);
                }
                write_subscription_settings(out, settings);
            }
            Edit::Cursor { subscription, next: number } | Edit::Settled { subscription, sequence: number } => {
                out.extend_from_slice(&subscription.to_le_bytes());
                out.extend_from_slice(&number.to_le_bytes());
            }
            Edit::Seek { subscription, next, epoch } => {
                out.extend_from_slice(&subscription.to_le_bytes());
                out.extend_from_slice(&next.to_le_bytes());
                out.extend_from_slice(&epoch.to_le_bytes());
            }
            Edit::Open { subscription, sequence, message } => {
                out.extend_from_slice(&subscription.to_le_bytes());
                out.extend_from_slice(&sequence.to_le_bytes());
                message.write(out);
            }
            Edit::Part(part) => write_part(out, part),
            Edit::Id { topic, known } => {
                out.extend_from_slice(&topic.to_le_bytes());
                out.extend_from_slice(&known.fingerprint.id.to_le_bytes());
                out.extend_from_slice(&known.fingerprint.payload.to_le_bytes());
                out.extend_from_slice(&known.sequence.to_le_bytes());
                out.extend_from_slice(&known.at.0.to_le_bytes());
            }
            Edit::Ids { topic, subscription, part } => {
                out.extend_from_slice(&topic.to_le_bytes());
                out.extend_from_slice(&subscription.to_le_bytes());
                out.extend_from_slice(&part.to_le_bytes());
            }
            Edit::Clocks(StoredClocks { ahead, steady }) => {
                out.extend_from_slice(&ahead.to_le_bytes());
                out.extend_from_slice(&steady.0.to_le_bytes());
            }
            Edit::Run { id } => out.extend_from_slice(&id.to_le_bytes()),
            Edit::Chunk { subscription, cause, chunk } => {
                out.extend_from_slice(&subscription.to_le_bytes());
                out.push(cause.code());
                chunk.write(out);
            }
            Edit::Backlog { subscription, key, backlog } => {
                out.extend_from_slice(&subscription.to_le_bytes());
                for number in [*key, backlog.first, backlog.last] {
                    out.extend_from_slice(&number.to_le_bytes());
                }
            }
        }
    }

    /// Reads the next edit; `None` when there is no whole one.
    pub(crate) fn read(reader: &mut Reader<'_>) -> Option<Edit> {
        let kind = reader.u8()?;
        let length = usize::try_from(reader.u32()?).ok()?;
        let mut body = Reader(reader.take(length)?);
        let edit = read_body(kind, &mut body)?;
        body.0.is_empty().then_some(edit)
    }
}

fn read_body(kind: u8, body: &mut Reader<'_>) -> Option<Edit> {
    Some(match kind {
        1 => read_topic(body)?,
        2 => Edit::TopicGone { id: body.u32()? },
        3 | 16 => {
            let id = body.u32()?;
            let topic = body.u32()?;
            let next = body.u64()?;
            let created_at = Timestamp(body.i64()?);
            let name = body.text()?.parse().ok()?;
            let consumer = if kind == 16 { read_flow_settings(body)? } else { ConsumerSettings::default() };
            let settings = read_subscription_settings(body, consumer)?;
            Edit::Subscription { id, topic, next, name, created_at, settings }
        }
        4 => Edit::SubscriptionGone { id: body.u32()? },
        5 => Edit::Cursor { subscription: body.u32()?, next: body.u64()? },
        6 => Edit::Open { subscription: body.u32()?, sequence: body.u64()?, message: OpenMessage::read(body)? },
        7 => Edit::Settled { subscription: body.u32()?, sequence: body.u64()? },
        8 => Edit::Seek { subscription: body.u32()?, next: body.u64()?, epoch: body.u32()? },
        9 => Edit::Part(Arc::new(read_part(body)?)),
        10 => {
            let topic = body.u32()?;
            let fingerprint = Fingerprint { id: body.u128()?, payload: body.u64()? };
            Edit::Id { topic, known: KnownId { fingerprint, sequence: body.u64()?, at: Timestamp(body.i64()?) } }
        }
        11 => Edit::Ids { topic: body.u32()?, subscription: body.u32()?, part: body.u64()? },
        12 => Edit::Clocks(StoredClocks { ahead: body.i64()?, steady: Timestamp(body.i64()?) }),
        13 => Edit::Run { id: body.u64()? },
        14 => {
            let subscription = body.u32()?;
            let code = body.u8()?;
            let cause = Cause::ALL.into_iter().find(|cause| cause.code() == code)?;
            Edit::Chunk { subscription, cause, chunk: Chunk::read(body)? }
        }
        15 => {
            let subscription = body.u32()?;
            let key = body.u64()?;
            Edit::Backlog { subscription, key, backlog: Backlog { first: body.u64()?, last: body.u64()? } }
        }
        _ => return None,
    })
}

fn read_topic(body: &mut Reader<'_>) -> Option<Edit> {
    let id = body.u32()?;
    let next = body.u64()?;
    let created_at = Timestamp(body.i64()?);
    let settings = TopicSettings {
        retention: Duration::from_nanos(body.u64()?),
        bytes_max: Some(body.u64()?).filter(|bytes| *bytes != u64::MAX),
        overflow: if body.u8()? == 1 { Overflow::DropOldest } else { Overflow::Refuse },
    };
    let tenant = match body.text()? {
        "_self" => TenantName::self_tenant(),
        name => name.parse().ok()?,
    };
    Some(Edit::Topic { id, next, tenant, name: body.text()?.parse().ok()?, created_at, settings })
}

fn put_duration(out: &mut Vec<u8>, duration: Duration) {
    out.extend_from_slice(&u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX).to_le_bytes());
}

fn has_flow_settings(settings: &SubscriptionSettings) -> bool {
    settings.consumer != ConsumerSettings::default()
}

fn write_flow_settings(out: &mut Vec<u8>, consumer: &ConsumerSettings) {
    out.push(match consumer.ordering {
        KeyOrdering::Single => 0,
        KeyOrdering::Runs => 1,
        KeyOrdering::Ignored => 2,
    });
    out.extend_from_slice(&consumer.in_flight_max.unwrap_or(0).to_le_bytes());
    out.extend_from_slice(&consumer.in_flight_bytes_max.unwrap_or(0).to_le_bytes());
}

fn read_flow_settings(body: &mut Reader<'_>) -> Option<ConsumerSettings> {
    let ordering = match body.u8()? {
        0 => KeyOrdering::Single,
        1 => KeyOrdering::Runs,
        2 => KeyOrdering::Ignored,
        _ => return None,
    };
    let in_flight_max = Some(u16::from_le_bytes(body.array()?)).filter(|count| *count > 0);
    let in_flight_bytes_max = Some(body.u64()?).filter(|bytes| *bytes > 0);
    Some(ConsumerSettings { ordering, in_flight_max, in_flight_bytes_max, ..ConsumerSettings::default() })
}

fn write_subscription_settings(out: &mut Vec<u8>, settings: &SubscriptionSettings) {
    out.extend_from_slice(&settings.attempts_max.to_le_bytes());
    for duration in [settings.lease, settings.backoff_min, settings.backoff_max, settings.dead_kept_for] {
        put_duration(out, duration);
    }
    out.extend_from_slice(&settings.dead_bytes_max.to_le_bytes());
    put_text(out, &settings.note);
    if let Some(filter) = &settings.filter {
        filter.write(out);
    }
}

fn read_subscription_settings(body: &mut Reader<'_>, consumer: ConsumerSettings) -> Option<SubscriptionSettings> {
    Some(SubscriptionSettings {
        attempts_max: body.u32()?,
        lease: Duration::from_nanos(body.u64()?),
        backoff_min: Duration::from_nanos(body.u64()?),
        backoff_max: Duration::from_nanos(body.u64()?),
        dead_kept_for: Duration::from_nanos(body.u64()?),
        dead_bytes_max: body.u64()?,
        note: body.text()?.to_owned(),
        consumer,
        filter: if body.0.is_empty() { None } else { Some(Filter::read(body)?) },
    })
}

fn write_part(out: &mut Vec<u8>, part: &Part) {
    out.extend_from_slice(&part.topic.to_le_bytes());
    out.extend_from_slice(&part.id.to_le_bytes());
    out.extend_from_slice(&part.ends_at.0.to_le_bytes());
    out.extend_from_slice(&length_u32(part.groups.len()).to_le_bytes());
    for group in &part.groups {
        out.extend_from_slice(&group.offset.to_le_bytes());
        out.extend_from_slice(&group.bytes.to_le_bytes());
        out.extend_from_slice(&group.first.to_le_bytes());
        out.extend_from_slice(&group.last.to_le_bytes());
        out.extend_from_slice(&group.count.to_le_bytes());
        out.extend_from_slice(&group.begins_at.0.to_le_bytes());
        out.extend_from_slice(&length_u32(group.expiries.iter().len()).to_le_bytes());
        for (until, count) in group.expiries.iter() {
            put_moment(out, Some(until));
            out.extend_from_slice(&count.to_le_bytes());
        }
    }
}

fn read_part(body: &mut Reader<'_>) -> Option<Part> {
    let topic = body.u32()?;
    let id = body.u64()?;
    let ends_at = Timestamp(body.i64()?);
    let count = body.u32()?;
    let groups = (0..count).map(|_| {
        Some(Group {
            offset: body.u64()?,
            bytes: body.u32()?,
            first: body.u64()?,
            last: body.u64()?,
            count: body.u32()?,
            begins_at: Timestamp(body.i64()?),
            expiries: read_expiries(body)?,
            is_damaged: AtomicBool::new(false),
            failing_since: AtomicU64::new(0),
        })
    });
    let groups = groups.collect::<Option<Vec<_>>>()?;
    (!groups.is_empty()).then(|| Part::new(id, topic, ends_at, groups))
}

fn read_expiries(body: &mut Reader<'_>) -> Option<Expiries> {
    let count = body.u32()?;
    let mut expiries = Expiries::default();
    for _ in 0..count {
        let until = read_moment(body)??;
        expiries.put(until, body.u32()?);
    }
    Some(expiries)
}
