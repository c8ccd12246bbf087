//! Syslog over UDP: one message in each datagram.
//!
//! Reading never waits for admission, since the kernel would then drop datagrams that cannot be counted.

use super::{Batch, Context};
use crate::limits::{DATAGRAM_BYTES_MAX, SYSLOG_DRAIN, SYSLOG_LINGER, UDP_BATCHES_MAX};
use basics::{Reservation, TenantId};
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

pub(super) async fn serve(socket: UdpSocket, context: &Context) {
    let caller = context.caller(socket.local_addr().expect("a bound socket has an address"));
    let Some(tenant) = context.tenant_of(&caller).await else { return };
    let (tx, mut rx) = mpsc::channel::<(Batch, Reservation)>(UDP_BATCHES_MAX);
    let admit = async {
        while let Some((batch, _reservation)) = rx.recv().await {
            context.admit(batch, (&caller, tenant)).await;
        }
    };
    tokio::join!(read(socket, context, tenant, tx), admit);
}

async fn read(socket: UdpSocket, context: &Context, tenant: TenantId, tx: mpsc::Sender<(Batch, Reservation)>) {
    let budget = context.receiver.shared.allowance(tenant).body.budget;
    let hand_over = |batch: Batch| {
        let (count, reservation) = (batch.records.record_count(), budget.try_reserve(batch.records.bytes() as u64));
        if reservation.is_none_or(|reservation| tx.try_send((batch, reservation)).is_err()) {
            context.count_dropped(tenant, count, "they arrive faster than they can be admitted");
        }
    };
    let (mut datagram, mut batch, mut end) = (vec![0; DATAGRAM_BYTES_MAX], None::<Batch>, None);
    while end.is_none_or(|end| Instant::now() < end) {
        let due = batch.as_ref().map(|batch| batch.due).or(end.map(|_| Instant::now() + SYSLOG_LINGER));
        tokio::select! {
            received = socket.recv_from(&mut datagram) => match received {
                Ok((length, peer)) if context.admits(peer.ip()) => {
                    context.add(&datagram[..length], &peer.ip().to_canonical().to_string(), &mut batch);
                }
                // An error concerns one datagram.
                Ok(_) | Err(_) => {}
            },
            () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                if batch.is_none() {
                    break;
                }
            }
            () = context.shutdown.requested(), if end.is_none() => end = Some(Instant::now() + SYSLOG_DRAIN),
        }
        batch.take_if(|batch| batch.is_ready()).into_iter().for_each(hand_over);
    }
    batch.into_iter().for_each(hand_over);
}
