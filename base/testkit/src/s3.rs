//! An S3 server in the process of a test, which lies on request.
//!
//! It serves the requests of our client: objects, ranges, lists, deletes and uploads in pieces. It tells clients apart by
//! their access keys, accepts any key, and checks no signature: real stores do that in `cargo xtask test bucket network --long`.
//!
//! Start at [`LyingBucket::start`] and [`Lie`].

mod store;
mod wire;

use parking_lot::{Condvar, Mutex, MutexGuard};
use std::collections::BTreeMap;
use std::io::{BufReader, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use store::Store;
use wire::{Request, Response};

/// The name of the one bucket.
pub const BUCKET: &str = "telemetry";

/// A way in which a store or the network misbehaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lie {
    /// The request is served after this time.
    Delay(Duration),
    /// The request is refused with this status and code, such as `503, "SlowDown"`.
    Refuse(u16, &'static str),
    /// The request is served, and the connection is closed without a response.
    LoseReply,
    /// The connection is closed in the middle of the response.
    HalfBody,
    /// The connection is closed without a response, and the request takes effect at [`LyingBucket::apply_late`].
    Late,
    /// The request is served twice, and gets the second answer.
    Twice,
    /// `If-None-Match` is ignored.
    IgnoreConditions,
    /// Lists have `a/1` before `a-1`.
    ListByFolder,
    /// Lists lack the objects that were written since this lie was told.
    StaleLists,
    /// Lists have pages of this many names.
    ShortPages(usize),
    /// The connection is closed at once.
    Down,
    /// The request gets no response, as over a cut link. It is dropped when the lie ends.
    Silent,
    /// Writes and deletes are denied.
    ReadOnly,
}

/// The requests that a lie is told to. The default is all.
#[derive(Debug, Clone, Default)]
pub struct Requests {
    client: Option<String>,
    method: Option<&'static str>,
    key_part: String,
    count: Option<usize>,
}

/// A request that has arrived.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SeenRequest {
    /// The access key.
    pub client: String,
    /// `GET`, `PUT`, `POST`, `DELETE`, or `LIST`.
    pub method: String,
    /// The whole key, or the prefix of a list.
    pub key: String,
}

/// The server. It stops when it is dropped.
pub struct LyingBucket {
    address: SocketAddr,
    shared: Arc<SharedState>,
    acceptor: Option<JoinHandle<()>>,
}

#[derive(Default)]
struct SharedState {
    state: Mutex<State>,
    lies_changed: Condvar,
}

#[derive(Default)]
struct State {
    store: Store,
    /// Each with the number of writes before it was told.
    lies: Vec<(Lie, Requests, u64)>,
    late: Vec<Request>,
    seen: Vec<SeenRequest>,
    connections: BTreeMap<usize, TcpStream>,
    is_stopped: bool,
}

impl Requests {
    /// All requests.
    pub fn all() -> Requests {
        Requests::default()
    }

    /// Those with this access key.
    pub fn from_client(client: &str) -> Requests {
        Requests { client: Some(client.to_owned()), ..Requests::default() }
    }

    /// Only those with this [`SeenRequest::method`].
    pub fn method(self, method: &'static str) -> Requests {
        Requests { method: Some(method), ..self }
    }

    /// Only those whose key contains this text.
    pub fn about(self, key_part: &str) -> Requests {
        Requests { key_part: key_part.to_owned(), ..self }
    }

    /// Only the next `count` of them.
    pub fn next(self, count: usize) -> Requests {
        Requests { count: Some(count), ..self }
    }

    fn contains(&self, seen: &SeenRequest) -> bool {
        self.client.as_ref().is_none_or(|client| *client == seen.client)
            && self.method.is_none_or(|method| method == seen.method)
            && seen.key.contains(&self.key_part)
            && self.count != Some(0)
    }
}

impl LyingBucket {
    /// Starts an honest, empty bucket on a free port of loopback.
    pub fn start() -> LyingBucket {
        LyingBucket::start_on("127.0.0.1:0")
    }

    /// The same on a given address.
    pub fn start_on(address: &str) -> LyingBucket {
        let listener = TcpListener::bind(address).expect("the address of the bucket is free");
        let address = listener.local_addr().expect("it is bound");
        let shared = Arc::<SharedState>::default();
        let served = shared.clone();
        LyingBucket { address, shared, acceptor: Some(thread::spawn(move || served.accept(&listener))) }
    }

    /// Where it listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// `http://ADDRESS`.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The URL of the bucket, without a prefix.
    pub fn url(&self) -> String {
        format!("s3://{BUCKET}")
    }

    /// The environment of a client with this access key. It overrides whatever the machine has set up for AWS.
    pub fn environment(&self, client: &str) -> Vec<(&'static str, String)> {
        vec![
            ("AWS_ENDPOINT_URL_S3", self.endpoint()),
            ("AWS_ACCESS_KEY_ID", client.to_owned()),
            ("AWS_SECRET_ACCESS_KEY", format!("secret-of-{client}")),
            ("AWS_SESSION_TOKEN", String::new()),
            ("AWS_REGION", "us-east-1".to_owned()),
        ]
    }

    /// [`LyingBucket::environment`] as a lookup, for a client in this process.
    pub fn variables(&self, client: &str) -> impl Fn(&str) -> Option<String> + use<> {
        let all = self.environment(client);
        move |name| all.iter().find(|(known, _)| *known == name).map(|(_, value)| value.clone())
    }

    /// Tells a lie to all requests from now on. Lies add up.
    pub fn lie(&self, lie: Lie) {
        self.lie_to(Requests::all(), lie);
    }

    /// Tells a lie to some requests from now on.
    pub fn lie_to(&self, requests: Requests, lie: Lie) {
        let mut state = self.shared.state();
        let writes = state.store.writes;
        state.lies.push((lie, requests, writes));
    }

    /// Ends all lies.
    pub fn stop_lying(&self) {
        self.shared.state().lies.clear();
        self.shared.lies_changed.notify_all();
    }

    /// Ends the lies that were told to [`Requests::from_client`] this client.
    pub fn stop_lying_to(&self, client: &str) {
        self.shared.state().lies.retain(|(_, requests, _)| requests.client.as_deref() != Some(client));
        self.shared.lies_changed.notify_all();
    }

    /// Serves the requests that [`Lie::Late`] held back, and returns their number.
    pub fn apply_late(&self) -> usize {
        let mut state = self.shared.state();
        let late = std::mem::take(&mut state.late);
        for request in &late {
            drop(state.store.serve(request, &[]));
        }
        late.len()
    }

    /// These requests among all that have arrived, in their order.
    pub fn seen(&self, requests: &Requests) -> Vec<SeenRequest> {
        self.shared.state().seen.iter().filter(|seen| requests.contains(seen)).cloned().collect()
    }

    /// The keys that begin with `prefix`, sorted.
    pub fn keys(&self, prefix: &str) -> Vec<String> {
        self.shared.state().store.objects.keys().filter(|key| key.starts_with(prefix)).cloned().collect()
    }

    /// The bytes of an object.
    pub fn object(&self, key: &str) -> Option<Vec<u8>> {
        self.shared.state().store.objects.get(key).map(|object| object.bytes.clone())
    }

    /// Writes or replaces an object.
    pub fn put(&self, key: &str, bytes: &[u8]) {
        self.shared.state().store.put(key, bytes.to_vec());
    }

    /// Removes an object, and tells whether it existed.
    pub fn remove(&self, key: &str) -> bool {
        self.shared.state().store.objects.remove(key).is_some()
    }

    /// Uploads in pieces that were neither completed nor aborted.
    pub fn unfinished_uploads(&self) -> usize {
        self.shared.state().store.uploads.len()
    }
}

impl Drop for LyingBucket {
    fn drop(&mut self) {
        let mut state = self.shared.state();
        state.is_stopped = true;
        for connection in state.connections.values() {
            drop(connection.shutdown(Shutdown::Both));
        }
        drop(state);
        self.shared.lies_changed.notify_all();
        // A connection wakes the acceptor. Without one it cannot be joined.
        if TcpStream::connect_timeout(&self.address, Duration::from_secs(1)).is_ok() {
            drop(self.acceptor.take().map(JoinHandle::join));
        }
    }
}

impl SharedState {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn accept(self: Arc<Self>, listener: &TcpListener) {
        for (number, connection) in listener.incoming().flatten().enumerate() {
            let mut state = self.state();
            if state.is_stopped {
                return;
            }
            state.connections.extend(connection.try_clone().map(|twin| (number, twin)));
            let shared = self.clone();
            thread::spawn(move || {
                shared.serve(&connection);
                shared.state().connections.remove(&number);
            });
        }
    }

    /// Serves a connection until it ends, or a lie ends it.
    fn serve(&self, mut connection: &TcpStream) -> Option<()> {
        connection.set_nodelay(true).ok()?;
        let mut reader = BufReader::new(connection);
        loop {
            let request = Request::read(&mut reader)?;
            let lies = self.lies_for(&request.seen());
            let is = |wanted| lies.iter().any(|(lie, _)| *lie == wanted);
            for (lie, _) in &lies {
                if let Lie::Delay(delay) = lie {
                    thread::sleep(*delay);
                }
            }
            if is(Lie::Silent) {
                self.lies_changed.wait_while(&mut self.state(), |state: &mut State| {
                    !state.is_stopped && state.lies.iter().any(|(lie, ..)| *lie == Lie::Silent)
                });
            }
            if is(Lie::Silent) || is(Lie::Down) {
                return None;
            } else if is(Lie::Late) {
                self.state().late.push(request);
                return None;
            }
            let response = self.respond(&request, &lies);
            let bytes = response.encode();
            if is(Lie::HalfBody) {
                let cut = if response.body.is_empty() { bytes.len() / 2 } else { response.body.len().div_ceil(2) };
                connection.write_all(&bytes[..bytes.len() - cut]).ok()?;
            }
            if is(Lie::HalfBody) || is(Lie::LoseReply) {
                return None;
            }
            connection.write_all(&bytes).ok()?;
        }
    }

    fn lies_for(&self, seen: &SeenRequest) -> Vec<(Lie, u64)> {
        let mut state = self.state();
        state.seen.push(seen.clone());
        let told = state.lies.iter_mut().filter(|(_, requests, _)| requests.contains(seen));
        told.map(|(lie, requests, writes)| {
            requests.count = requests.count.map(|count| count - 1);
            (*lie, *writes)
        })
        .collect()
    }

    fn respond(&self, request: &Request, lies: &[(Lie, u64)]) -> Response {
        let mut state = self.state();
        for (lie, _) in lies {
            match lie {
                Lie::Refuse(status, code) => return Response::error(*status, code),
                Lie::ReadOnly if request.method != "GET" => return Response::error(403, "AccessDenied"),
                Lie::Twice => drop(state.store.serve(request, lies)),
                _ => {}
            }
        }
        state.store.serve(request, lies)
    }
}
