//! Serialises the sides that came from other collectors, for the write-ahead log. Drawn in docs/formats/ingest-entry.md.

use super::calls::{PROXIES, code};
use super::{SnapshotReader, SnapshotWriter};
use crate::calls::{RemoteRole, RemoteSide, Service, Side};
use crate::timing::Timing;
use model::{Environment, PointExemplar, ProxyRole, ServiceId};
use std::sync::Arc;

const ROLES: [RemoteRole; 5] =
    [RemoteRole::Callee, RemoteRole::Attempt, RemoteRole::Consumer, RemoteRole::Request, RemoteRole::Producer];

/// Makes a service from its id, its role and its environment.
type ServiceOf<'a> = &'a mut dyn FnMut(ServiceId, Option<ProxyRole>, &str) -> Arc<Service>;

/// Consecutive sides of one service share its texts.
pub(crate) fn write_remote(sides: &[RemoteSide]) -> Vec<u8> {
    let mut out = SnapshotWriter(Vec::new());
    for sides in sides.chunk_by(|current, next| current.side.service == next.side.service) {
        let Service { id, proxy, environment, .. } = &*sides[0].side.service;
        out.0.push(code(&PROXIES, proxy));
        for text in [&*id.name, &id.namespace, &id.k8s_namespace, environment] {
            out.text(text);
        }
        out.count(sides.len());
        for RemoteSide { role, key, side: Side { is_message, is_error, span, weight, .. } } in sides {
            out.0.extend([code(&ROLES, role), u8::from(*is_message), u8::from(*is_error)]);
            for bits in [key.0, key.1, weight.to_bits(), span.time_unix_nano, span.value.to_bits()] {
                out.u64(bits);
            }
            out.0.extend(span.trace_id.iter().chain(&span.span_id));
        }
    }
    out.0
}

pub(crate) fn read_remote(bytes: &[u8], service_of: ServiceOf<'_>) -> Option<Vec<RemoteSide>> {
    let mut rest = SnapshotReader(bytes);
    let mut all = Vec::new();
    while let Some(proxy) = rest.byte() {
        let id = ServiceId { name: rest.text()?, namespace: rest.text()?, k8s_namespace: rest.text()? };
        let environment = Some(rest.text()?).filter(|name| !name.is_empty());
        let service =
            service_of(id, *PROXIES.get(usize::from(proxy))?, environment.as_deref().unwrap_or(Environment::NONE));
        for _ in 0..rest.u32()? {
            let [role, is_message, is_error] = rest.take()?;
            let key = (rest.u64()?, rest.u64()?);
            let side = Side {
                service: service.clone(),
                is_message: is_message != 0,
                is_error: is_error != 0,
                weight: rest.double()?,
                span: PointExemplar {
                    time_unix_nano: rest.u64()?,
                    value: rest.double()?,
                    trace_id: rest.take()?,
                    span_id: rest.take()?,
                },
                timing: Timing::Live,
                peer: None,
                request: None,
            };
            all.push(RemoteSide { role: *ROLES.get(usize::from(role))?, key, side });
        }
    }
    Some(all)
}
