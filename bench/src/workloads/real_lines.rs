//! The lines of some servers as the records of a day.
//!
//! Each file is a server, whose name is that of the file. All servers log through the whole day, on a few hosts, from each of
//! which an agent sends what was logged there, server by server. Lines of a server keep their order. What is made up beside them
//! comes from the number of the request, so any request can be made again.
//!
//! Start at [`Lines::read`], then [`Lines::request`].

use crate::harness::load::{Batches, OTLP_LOGS, Route};
use crate::harness::time::SPAN;
use crate::workloads::protobuf::{
    attribute, double, int, put_bytes, put_fixed64, put_message, put_number, put_text, text,
};
use crate::workloads::random::Random;
use basics::Timestamp;
use model::Signal;
use std::fs;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

/// Records of a request.
pub(crate) const REQUEST_RECORDS: u64 = 1_000;
/// Hosts, each with an instance of every server.
const HOSTS: usize = 4;
/// An agent sends what was logged in this time at the latest.
const GATHERED: Duration = Duration::from_secs(30);
/// Users that records are about.
const USERS: usize = 70_000;
/// Longer lines are cut: they are dumps.
const LINE_BYTES_MAX: usize = 16 << 10;

pub(crate) const ROUTES: [&str; 12] = [
    "/",
    "/login",
    "/api/v1/users/{id}",
    "/api/v1/users/{id}/orders",
    "/api/v1/orders/{id}",
    "/api/v1/orders/{id}/items",
    "/api/v1/products/{id}",
    "/api/v1/products/{id}/reviews",
    "/api/v1/search",
    "/api/v2/cart",
    "/api/v2/checkout",
    "/static/{file}",
];
pub(crate) const METHODS: [&str; 6] = ["GET", "GET", "GET", "POST", "PUT", "DELETE"];
const STATUSES: [u64; 10] = [200, 200, 200, 200, 201, 204, 304, 400, 404, 503];
const ZONES: [&str; 3] = ["eu-central-1a", "eu-central-1b", "eu-central-1c"];
const CLASSES: [&str; 8] =
    ["Acceptor", "Connection", "Dispatcher", "Handler", "Journal", "Replicator", "Scheduler", "Session"];
const VERBS: [&str; 8] = ["accept", "apply", "close", "flush", "handle", "open", "read", "write"];
/// By the word that a line has: number and name of its severity. The first that fits counts.
const SEVERITIES: [(&str, u64, &str); 4] =
    [("error", 17, "ERROR"), ("warn", 13, "WARN"), ("debug", 5, "DEBUG"), ("", 9, "INFO")];

/// What a server logged.
struct Server {
    name: String,
    text: String,
    lines: Vec<Range<usize>>,
}

/// The records of a day.
pub(crate) struct Lines {
    start: Timestamp,
    servers: Vec<Server>,
    /// For each record its server, and which of the server's records it is.
    order: Vec<(u32, u32)>,
}

impl Lines {
    /// Reads all files of a folder, and plans about `records` records that begin at `start`.
    pub(crate) fn read(folder: &Path, records: u64, start: Timestamp) -> io::Result<Lines> {
        let mut servers = Vec::new();
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            let name = path.file_stem().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            servers.push(Server::new(name, String::from_utf8_lossy(&fs::read(&path)?).into_owned()));
        }
        Lines::new(servers, records, start)
    }

    fn new(mut servers: Vec<Server>, records: u64, start: Timestamp) -> io::Result<Lines> {
        servers.retain(|server| !server.lines.is_empty());
        servers.sort_by(|left, right| left.name.cmp(&right.name));
        if servers.is_empty() {
            return Err(io::Error::other("no file of the folder has a line"));
        }
        let records = records.next_multiple_of(REQUEST_RECORDS);
        let counts: Vec<u64> = servers.iter().map(|server| server.lines.len() as u64).collect();
        Ok(Lines { start, order: spread(&shares(&counts, records)), servers })
    }

    /// What there is, for people.
    pub(crate) fn describe(&self) -> Vec<String> {
        let mut counts = vec![0u64; self.servers.len()];
        for (server, _) in &self.order {
            counts[*server as usize] += 1;
        }
        self.servers
            .iter()
            .zip(&counts)
            .map(|(server, count)| {
                let bytes: usize = server.lines.iter().map(Range::len).sum();
                let mean = bytes as f64 / server.lines.len() as f64;
                format!("{}: {count} records of {} lines, {mean:.0} bytes each", server.name, server.lines.len())
            })
            .collect()
    }

    /// Makes the request of this number.
    fn request(&self, number: u64) -> Vec<u8> {
        let mut random = Random::new(number);
        let requests = self.batches();
        let until = self.start.saturating_add(SPAN.mul_f64((number + 1) as f64 / requests as f64));
        let from = until.saturating_sub(GATHERED).max(self.start);
        let step = until.since(from).div_f64(REQUEST_RECORDS as f64);
        let first = usize::try_from(number * REQUEST_RECORDS).unwrap_or(usize::MAX);
        let count = usize::try_from(REQUEST_RECORDS).unwrap_or(0);
        let host = usize::try_from(number).unwrap_or(0) % HOSTS;
        let mut by_server: Vec<Vec<u8>> = vec![Vec::new(); self.servers.len()];
        let mut traces: Vec<Trace> = self.servers.iter().map(|_| Trace::default()).collect();
        for (index, (server, line)) in (0u32..).zip(&self.order[first..first + count]) {
            let time = from.saturating_add(step.mul_f64(f64::from(index) + random.fraction()));
            let server = *server as usize;
            traces[server].go_on(&mut random);
            let record = record(self.servers[server].line(*line), time, &traces[server], &mut random);
            put_message(&mut by_server[server], 2, &record);
        }
        let mut body = Vec::new();
        for (server, records) in self.servers.iter().zip(by_server).filter(|(_, records)| !records.is_empty()) {
            let mut resource_logs = Vec::with_capacity(records.len() + 512);
            put_message(&mut resource_logs, 1, &resource(&server.name, host));
            put_message(&mut resource_logs, 2, &records);
            put_message(&mut body, 1, &resource_logs);
        }
        body
    }
}

impl Server {
    fn new(name: String, text: String) -> Server {
        let mut lines = Vec::new();
        let mut start = 0;
        for line in text.split_inclusive('\n') {
            let length = line.trim_end().floor_char_boundary(LINE_BYTES_MAX);
            if length > 0 {
                lines.push(start..start + length);
            }
            start += line.len();
        }
        Server { name, text, lines }
    }

    /// Once all lines are through they begin anew.
    fn line(&self, number: u32) -> &str {
        &self.text[self.lines[number as usize % self.lines.len()].clone()]
    }
}

/// How many records each server has: as many as the others where it has the lines. Only when all have too few, lines come again.
fn shares(lines: &[u64], records: u64) -> Vec<u64> {
    let all: u64 = lines.iter().sum();
    if all < records {
        let mut shares: Vec<u64> = lines.iter().map(|lines| lines * records / all).collect();
        shares[0] += records - shares.iter().sum::<u64>();
        return shares;
    }
    let mut by_count: Vec<usize> = (0..lines.len()).collect();
    by_count.sort_by_key(|server| lines[*server]);
    let mut shares = vec![0; lines.len()];
    let mut left = records;
    for (index, server) in by_count.iter().enumerate() {
        shares[*server] = lines[*server].min(left.div_ceil((lines.len() - index) as u64));
        left -= shares[*server];
    }
    shares
}

/// All records in an order that has those of each server spread evenly.
fn spread(shares: &[u64]) -> Vec<(u32, u32)> {
    let mut order: Vec<(f64, u32, u32)> = Vec::new();
    for (server, share) in (0u32..).zip(shares) {
        let count = u32::try_from(*share).expect("a day of 2^32 records is not measured");
        order.extend((0..count).map(|line| ((f64::from(line) + 0.5) / f64::from(count), server, line)));
    }
    order.sort_by(|left, right| left.0.total_cmp(&right.0));
    order.into_iter().map(|(_, server, line)| (server, line)).collect()
}

/// Records of one trace follow each other; half of the records have one.
#[derive(Default)]
struct Trace {
    id: Option<[u8; 16]>,
    left: usize,
}

impl Trace {
    fn go_on(&mut self, random: &mut Random) {
        if self.left == 0 {
            let is_traced = random.next().is_multiple_of(2);
            *self = Trace { id: is_traced.then(|| random.bytes16()), left: 1 + random.pick(6) };
        }
        self.left -= 1;
    }
}

fn resource(server: &str, host: usize) -> Vec<u8> {
    let mut out = Vec::new();
    for (key, value) in [
        ("service.name", server),
        ("service.namespace", "shop"),
        ("service.instance.id", &format!("{server}-{host}")),
        ("host.name", &format!("node-{host:02}")),
        ("deployment.environment.name", "production"),
    ] {
        put_message(&mut out, 1, &attribute(key, &text(value)));
    }
    out
}

fn record(line: &str, time: Timestamp, trace: &Trace, random: &mut Random) -> Vec<u8> {
    let nanos = u64::try_from(time.0).unwrap_or(0);
    let (_, severity, severity_text) =
        SEVERITIES.iter().find(|(word, ..)| line.contains(word)).expect("every line has the empty word");
    let mut out = Vec::with_capacity(line.len() + 512);
    put_fixed64(&mut out, 1, nanos);
    put_number(&mut out, 2, *severity);
    put_text(&mut out, 3, severity_text);
    put_message(&mut out, 5, &text(line));
    let user = random.skewed(USERS);
    let function = format!("{}.{}", CLASSES[random.pick(CLASSES.len())], VERBS[random.pick(VERBS.len())]);
    let address = format!("10.{}.{}.{}", random.pick(16), random.pick(256), random.pick(256));
    let millis = (random.fraction() * random.fraction() * 2_000_000.0).round() / 1_000.0;
    // A user has one session on most days.
    let session = Random::new(user as u64).next();
    for (key, value) in [
        ("user.id", text(&format!("user-{user:05}"))),
        ("session.id", text(&format!("{session:016x}"))),
        ("thread.name", text(&format!("worker-{}", random.pick(32)))),
        ("code.function.name", text(&function)),
        ("http.route", text(ROUTES[random.skewed(ROUTES.len())])),
        ("http.request.method", text(METHODS[random.pick(METHODS.len())])),
        ("http.response.status_code", int(STATUSES[random.pick(STATUSES.len())])),
        ("client.address", text(&address)),
        ("cloud.availability_zone", text(ZONES[random.pick(ZONES.len())])),
        ("duration_ms", double(millis)),
    ] {
        put_message(&mut out, 6, &attribute(key, &value));
    }
    if let Some(id) = trace.id {
        put_bytes(&mut out, 9, &id);
        put_bytes(&mut out, 10, &(random.next() | 1).to_be_bytes());
    }
    put_fixed64(&mut out, 11, nanos);
    out
}

impl Batches for Lines {
    const SIGNAL: Signal = Signal::Logs;
    const ROUTE: Route = OTLP_LOGS;

    fn start(&self) -> Timestamp {
        self.start
    }

    fn records(&self) -> u64 {
        self.order.len() as u64
    }

    fn batches(&self) -> u64 {
        self.records() / REQUEST_RECORDS
    }

    fn batch(&self, number: u64) -> Vec<Vec<u8>> {
        vec![self.request(number)]
    }
}

#[cfg(test)]
mod tests;
