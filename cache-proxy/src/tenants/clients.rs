//! The open RESP connections, and the messages waiting for them.

mod mailbox;

use super::Tenant;
use crate::rules::prefix::{KeysIn, Prefix};
use crate::rules::{ConnectionPermit, Rules};
use basics::{MemoryBudget, Timestamp};
use cache_engine::{ClientId, PushMessage};
pub(crate) use mailbox::{Mail, Mailbox};
use parking_lot::{Mutex, MutexGuard};
use resp::{Command, Protocol};
use service::metrics::Histogram;
use service::{Activity, Caller, ConnectionInfo, ConnectionSlot, Scope};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU16, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// What is known about a client besides its connection, as shown by `CLIENT LIST`.
#[derive(Debug, Clone, Default)]
pub(crate) struct ClientInfo {
    pub(crate) tenant: Option<Arc<Tenant>>,
    pub(crate) user: String,
    pub(crate) name: String,
    pub(crate) library: String,
    pub(crate) library_version: String,
    pub(crate) database: usize,
    pub(crate) protocol: Protocol,
    pub(crate) subscriptions: usize,
    pub(crate) is_in_transaction: bool,
    /// The caller that it has authenticated as.
    pub(crate) caller: Option<Caller>,
    /// Its connection counts against its service.
    pub(crate) connected: Option<Arc<ConnectionPermit>>,
    /// Its service's key prefix, and the positions of keys in the reply that it waits for.
    pub(crate) prefix: Option<Arc<Prefix>>,
    pub(crate) keys_in_late_reply: KeysIn,
}

impl ClientInfo {
    /// Makes it unauthenticated again, so that it counts against no service.
    pub(crate) fn forget_caller(&mut self) {
        self.caller = None;
        self.connected = None;
        self.prefix = None;
    }
}

/// One connection.
#[derive(Debug)]
pub(crate) struct Client {
    pub(crate) id: ClientId,
    pub(crate) peer: SocketAddr,
    pub(crate) local: SocketAddr,
    pub(crate) since: Timestamp,
    pub(crate) mailbox: Mailbox,
    /// Its slot under the connection limit.
    slot: ConnectionSlot,
    /// Nanoseconds since 1970.
    last_seen: AtomicI64,
    /// The index of its last command in the list of commands; see [`Client::note_command`].
    last_command: AtomicU16,
    info: Mutex<ClientInfo>,
    /// Lets most requests skip locking `info`.
    has_rules: AtomicBool,
    has_left: AtomicBool,
    /// The certificate that it has shown, when it speaks TLS.
    tls: OnceLock<Option<Arc<[u8]>>>,
}

impl Client {
    pub(crate) fn info(&self) -> MutexGuard<'_, ClientInfo> {
        self.info.lock()
    }

    /// Notes that it has closed the connection during a long turn.
    pub(crate) fn note_left(&self) {
        self.has_left.store(true, Ordering::Relaxed);
    }

    /// Tells whether work that only produces replies for it can be skipped.
    pub(crate) fn has_left(&self) -> bool {
        self.has_left.load(Ordering::Relaxed)
    }

    /// Notes that it speaks TLS, and the certificate that it has shown.
    pub(crate) fn note_tls(&self, certificate: Option<Arc<[u8]>>) {
        basics::ignore_error(self.tls.set(certificate).map_err(|_| "set"), "a connection agrees on TLS once");
    }

    /// The connection details that authentication needs.
    pub(crate) fn connection(&self) -> ConnectionInfo {
        let client_certificate = self.tls.get().cloned().flatten();
        ConnectionInfo { peer: self.peer, is_tls: self.tls.get().is_some(), client_certificate }
    }

    /// Runs `work` with the rules of its service, if there are any.
    pub(crate) fn with_rules(&self, work: impl FnOnce(&Rules)) {
        if self.has_rules.load(Ordering::Relaxed)
            && let Some(connected) = &self.info().connected
        {
            work(&connected.0);
        }
    }

    /// Whether it belongs to a tenant.
    pub(crate) fn is_of(&self, tenant: &Tenant) -> bool {
        self.info().tenant.as_ref().is_some_and(|candidate| candidate.number == tenant.number)
    }

    /// Records its activity, which decides on eviction at the connection limit.
    pub(crate) fn note(&self, activity: Activity) {
        self.slot.note(activity);
    }

    /// Notes the tenant that it has logged in to.
    pub(crate) fn note_tenant(&self, tenant: &basics::TenantName) {
        self.slot.note_tenant(tenant);
    }

    /// Returns when the connection is evicted for a new one.
    pub(crate) async fn evicted(&self) {
        self.slot.evicted().await;
    }

    /// Notes how long requests took that were read together.
    pub(crate) fn note_time(&self, all: &Histogram, tenant: &Histogram, took: Duration) {
        all.observe(took.as_secs_f64());
        tenant.observe(took.as_secs_f64());
        self.with_rules(|rules| {
            if let Some(seconds) = &rules.seconds {
                seconds.observe(took.as_secs_f64());
            }
        });
    }

    /// Notes whether its service has rules, as its [`ClientInfo`] says.
    pub(crate) fn note_rules(&self, has_rules: bool) {
        self.has_rules.store(has_rules, Ordering::Relaxed);
    }

    /// A message as this client is to read it: without the prefix of its service. `None` if it is about another service's key.
    pub(crate) fn without_prefix(&self, message: PushMessage) -> Option<PushMessage> {
        let info = self.info();
        let Some(prefix) = info.prefix.as_ref() else { return Some(message) };
        if message.is_overflow() {
            return Some(message);
        }
        let keys = if message.is_reply { &info.keys_in_late_reply } else { &KeysIn::Message };
        let bytes = prefix.take_off(keys, &message.bytes);
        (!bytes.is_empty()).then(|| PushMessage { bytes: bytes.into(), ..message })
    }

    pub(crate) fn note_seen(&self, now: Timestamp) {
        self.last_seen.store(now.0, Ordering::Relaxed);
    }

    pub(crate) fn note_command(&self, command: Command) {
        self.last_command.store(command as u16, Ordering::Relaxed);
    }

    fn last_command(&self) -> &'static str {
        Command::ALL
            .get(usize::from(self.last_command.load(Ordering::Relaxed)))
            .map_or("NULL", |command| command.name())
    }

    /// A line of `CLIENT LIST`.
    pub(crate) fn line(&self, now: Timestamp) -> String {
        let info = self.info().clone();
        let age = now.since(self.since).as_secs();
        let idle = now.since(Timestamp(self.last_seen.load(Ordering::Relaxed))).as_secs();
        let flags = match (info.subscriptions, info.is_in_transaction) {
            (0, false) => "N",
            (0, true) => "x",
            _ => "P",
        };
        let transaction = if info.is_in_transaction { 0 } else { -1 };
        let version = if info.protocol == Protocol::Three { 3 } else { 2 };
        format!(
            "id={} addr={} laddr={} fd=0 name={} age={age} idle={idle} flags={flags} db={} sub={} psub=0 ssub=0 \
             multi={transaction} qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=0 \
             events=r cmd={} user={} redir=-1 resp={version} lib-name={} lib-ver={}",
            self.id,
            self.peer,
            self.local,
            info.name,
            info.database,
            info.subscriptions,
            self.last_command(),
            info.user,
            info.library,
            info.library_version,
        )
    }
}

/// All connections, by their ids.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    open: Mutex<BTreeMap<ClientId, Arc<Client>>>,
    last_id: AtomicU64,
    refused: AtomicU64,
}

impl Clients {
    /// Counts a connection that was refused at the limit.
    pub(crate) fn note_refused(&self) {
        self.refused.fetch_add(1, Ordering::Relaxed);
    }

    /// Registers a connection.
    pub(crate) fn begin(
        &self,
        slot: ConnectionSlot,
        peer: SocketAddr,
        local: SocketAddr,
        now: Timestamp,
    ) -> Arc<Client> {
        let client = Arc::new(Client {
            id: self.last_id.fetch_add(1, Ordering::Relaxed) + 1,
            peer,
            local,
            since: now,
            mailbox: Mailbox::default(),
            slot,
            last_seen: AtomicI64::new(now.0),
            last_command: AtomicU16::new(u16::MAX),
            info: Mutex::default(),
            has_rules: AtomicBool::new(false),
            has_left: AtomicBool::new(false),
            tls: OnceLock::new(),
        });
        self.lock().insert(client.id, Arc::clone(&client));
        client
    }

    pub(crate) fn end(&self, id: ClientId) {
        self.lock().remove(&id);
    }

    pub(crate) fn get(&self, id: ClientId) -> Option<Arc<Client>> {
        self.lock().get(&id).cloned()
    }

    /// The connections of a tenant, the oldest first.
    pub(crate) fn for_tenant(&self, tenant: &Tenant) -> Vec<Arc<Client>> {
        self.lock().values().filter(|client| client.is_of(tenant)).cloned().collect()
    }

    pub(crate) fn count(&self) -> usize {
        self.lock().len()
    }

    /// The total number of connections, and how many were refused at the limit.
    pub(crate) fn totals(&self) -> (u64, u64) {
        (self.last_id.load(Ordering::Relaxed), self.refused.load(Ordering::Relaxed))
    }

    /// Delivers messages to their recipients, and charges them to the budget of their tenant.
    pub(crate) fn deliver(&self, messages: impl Iterator<Item = PushMessage>, budget: &MemoryBudget) {
        for message in messages {
            if let Some(client) = self.get(message.to)
                && let Some(message) = client.without_prefix(message)
            {
                client.mailbox.put(&message, budget);
            }
        }
    }

    /// Ends the connections of a tenant.
    pub(crate) fn close_for(&self, tenant: &Tenant) {
        for client in &self.for_tenant(tenant) {
            client.mailbox.close();
        }
    }

    /// Ends all connections.
    pub(crate) fn close_all(&self) {
        for client in self.lock().values() {
            client.mailbox.close();
        }
    }

    /// Closes the connections whose token was removed from the token file.
    pub(crate) fn close_revoked(&self) {
        for client in self.lock().values() {
            let is_revoked = client.info().caller.as_ref().is_some_and(|caller| !caller.may_still(Scope::Cache));
            if is_revoked {
                tracing::info!(peer = %client.peer, "connection to the cache closed: its token was revoked");
                client.mailbox.close();
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ClientId, Arc<Client>>> {
        self.open.lock()
    }
}

/// A name that a client may give itself.
pub(crate) fn client_name(name: &[u8]) -> Result<String, String> {
    let is_plain = name.iter().all(|byte| (b'!'..=b'~').contains(byte));
    if !is_plain || name.len() > crate::limits::NAME_BYTES_MAX {
        return Err("ERR Client names cannot contain spaces, newlines or special characters.".to_owned());
    }
    Ok(String::from_utf8_lossy(name).into_owned())
}
