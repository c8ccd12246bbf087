//! Syslog over UDP: one message in each datagram.
//!
//! Reading never waits for admission, since the kernel would then drop datagrams that cannot be counted.

use super::{Batch, Context};
use crate::limits::{DATAGRAM_BYTES_MAX, SYSLOG_DRAIN, SYSLOG_LINGER, UDP_BATCHES_MAX};
use basics::TenantId;
use codecs::syslog::Frame;
use std::net::IpAddr;
use tokio::net::UdpSocket;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

const TOO_FAST: &str = "they arrive faster than they can be admitted";

pub(super) async fn serve(socket: UdpSocket, context: &Context) {
    let caller = context.caller(socket.local_addr().expect("a bound socket has an address"));
    let Some(tenant) = context.tenant(&caller).await else { return };
    let (tx, mut rx) = mpsc::channel(UDP_BATCHES_MAX);
    let admit = async {
        while let Some(batch) = rx.recv().await {
            context.admit(batch, &caller, tenant).await;
        }
    };
    tokio::join!(Reader { context, tenant, batch: None, tx }.read(socket), admit);
}

struct Reader<'c> {
    context: &'c Context,
    tenant: TenantId,
    batch: Option<Batch>,
    tx: mpsc::Sender<Batch>,
}

impl Reader<'_> {
    async fn read(mut self, socket: UdpSocket) {
        let mut datagram = vec![0; DATAGRAM_BYTES_MAX];
        let mut end = None;
        while end.is_none_or(|end| Instant::now() < end) {
            let due = self.batch.as_ref().map(|batch| batch.due).or(end.map(|_| Instant::now() + SYSLOG_LINGER));
            tokio::select! {
                received = socket.recv_from(&mut datagram) => {
                    // An error concerns one datagram.
                    if let Ok((length, peer)) = received {
                        self.add(&datagram[..length], peer.ip());
                    }
                }
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    if self.batch.is_none() {
                        break;
                    }
                }
                () = self.context.shutdown.requested(), if end.is_none() => end = Some(Instant::now() + SYSLOG_DRAIN),
            }
            if self.batch.as_ref().is_some_and(Batch::is_ready) {
                self.hand_over();
            }
        }
        self.hand_over();
    }

    fn add(&mut self, datagram: &[u8], peer: IpAddr) {
        // Load balancers probe with empty datagrams.
        if datagram.trim_ascii().is_empty() || !self.context.admits(peer) {
            return;
        }
        if !codecs::syslog::is_message(datagram) {
            return self.context.note_other_protocol(peer, datagram);
        }
        if self.context.try_add(Frame::whole(datagram), peer, &mut self.batch) {
            return;
        }
        // A new batch needs less memory to grow than a large one.
        self.hand_over();
        if !self.context.try_add(Frame::whole(datagram), peer, &mut self.batch) {
            self.context.count_dropped(self.tenant, 1, TOO_FAST);
        }
    }

    fn hand_over(&mut self) {
        let Some(batch) = self.batch.take() else { return };
        let count = batch.messages.message_count();
        if self.tx.try_send(batch.close()).is_err() {
            self.context.count_dropped(self.tenant, count, TOO_FAST);
        }
    }
}
