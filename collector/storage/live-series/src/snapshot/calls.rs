//! Serialises the sides of calls that wait for the other, so that a restart loses no call between two services.

use super::{SnapshotReader, SnapshotWriter};
use crate::calls::{Calls, ProxiedRequest, Role, Service, Side};
use crate::timing::Timing;
use basics::Timestamp;
use model::{Peer, PeerKind, PointExemplar, ProxyRole, ServiceId};
use std::sync::Arc;

const ROLES: [Role; 3] = [Role::Call, Role::Callee, Role::Consumer];
pub(super) const PROXIES: [Option<ProxyRole>; 4] =
    [None, Some(ProxyRole::Inbound), Some(ProxyRole::Outbound), Some(ProxyRole::Gateway)];
const PEERS: [Option<PeerKind>; 5] =
    [None, Some(PeerKind::Database), Some(PeerKind::Cache), Some(PeerKind::Queue), Some(PeerKind::External)];

pub(super) fn write(out: &mut SnapshotWriter, calls: &Calls) {
    out.count(calls.waiting_sides().count());
    for (role, key, side) in calls.waiting_sides() {
        let Side { service, is_message, span, is_error, weight, timing: _, peer, request } = side;
        let peer_kind = peer.as_ref().map(|peer| peer.kind);
        out.0.extend([code(&ROLES, &role), code(&PROXIES, &service.proxy), code(&PEERS, &peer_kind)]);
        out.0.extend([*is_message, *is_error, request.is_some()].map(u8::from));
        out.0.push(request.as_ref().map_or(0, |request| request.status));
        for bits in [key.0, key.1, span.time_unix_nano, span.value.to_bits(), weight.to_bits()] {
            out.u64(bits);
        }
        let ServiceId { name, namespace, k8s_namespace } = &service.id;
        let peer = peer.as_ref().map_or("", |peer| &peer.name);
        let request = request.as_ref().map_or("", |request| &request.name);
        for text in [&**name, namespace, k8s_namespace, &service.label, peer, request] {
            out.text(text);
        }
    }
}

/// The sides count at their own time, and wait from `now` on.
pub(super) fn read(rest: &mut SnapshotReader<'_>, calls: &mut Calls, seed: u64, now: Timestamp) -> Option<()> {
    for _ in 0..rest.u32()? {
        let [role, proxy, peer_kind, is_message, is_error, has_request, status] = rest.take()?;
        let key = (rest.u64()?, rest.u64()?);
        let span =
            PointExemplar { time_unix_nano: rest.u64()?, value: rest.double()?, trace_id: [0; 16], span_id: [0; 8] };
        let weight = rest.double()?;
        let id = ServiceId { name: rest.text()?, namespace: rest.text()?, k8s_namespace: rest.text()? };
        let service = Service::new(id, rest.text()?.into(), *PROXIES.get(usize::from(proxy))?, seed);
        let peer = rest.text()?;
        let request = rest.text()?;
        let end = Timestamp::from_unsigned_nanos(span.time_unix_nano).filter(|end| end.0 != 0).unwrap_or(now);
        let side = Side {
            service: Arc::new(service),
            is_message: is_message != 0,
            span,
            is_error: is_error != 0,
            weight,
            timing: Timing::late(end.min(now), false),
            peer: PEERS.get(usize::from(peer_kind))?.map(|kind| Peer { kind, name: peer }),
            request: (has_request != 0).then(|| Box::new(ProxiedRequest { name: request, status })),
        };
        calls.restore(*ROLES.get(usize::from(role))?, key, side, now);
    }
    Some(())
}

pub(super) fn code<T: PartialEq>(all: &[T], value: &T) -> u8 {
    (0..).zip(all).find(|(_, other)| *other == value).map_or(0, |(code, _)| code)
}
