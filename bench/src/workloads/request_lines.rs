//! Generates the lines that 16 services log about their HTTP requests during a day, as JSON and as logfmt.
//!
//! Start at [`generate`].

use crate::harness::time::SPAN;
use crate::workloads::mixed_fleet::KNOWN_REQUEST_ID;
use crate::workloads::random::Random;
use crate::workloads::real_lines::{METHODS, ROUTES};
use basics::Timestamp;

pub(crate) const SERVICES: [&str; 16] = [
    "gateway", "catalog", "search", "cart", "checkout", "payment", "orders", "users", "auth", "stock", "shipping",
    "mail", "reviews", "pricing", "ads", "billing",
];
const USERS: usize = 100_000;
const PLANS: [&str; 5] = ["free", "free", "free", "pro", "team"];

/// The values of one line.
pub(crate) struct Line {
    pub(crate) service: &'static str,
    pub(crate) time: Timestamp,
    level: &'static str,
    message: &'static str,
    id: u64,
    method: &'static str,
    route: &'static str,
    status: u16,
    took_ms: f64,
    bytes: f64,
    user: usize,
    plan: &'static str,
    ip: String,
}

/// How many lines are made, and how they are divided among requests.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LineCount {
    pub(crate) records: u64,
    pub(crate) request_records: u64,
}

/// Returns the requests, each made by `encode` from a batch of lines. The lines are the same in every call.
pub(crate) fn generate(count: LineCount, start: Timestamp, encode: &dyn Fn(&[Line]) -> Vec<u8>) -> Vec<Vec<u8>> {
    let LineCount { records, request_records } = count;
    let mut random = Random::new(0);
    let mut line = |number: u64| {
        let nanos = start.saturating_add(SPAN.mul_f64((number as f64 + random.fraction()) / records as f64)).0;
        let id = if number == records / 2 { KNOWN_REQUEST_ID } else { random.next() };
        Line::draw(Timestamp(nanos - nanos % 1_000_000), id, &mut random)
    };
    (0..records.div_ceil(request_records))
        .map(|batch| {
            let numbers = batch * request_records..records.min((batch + 1) * request_records);
            encode(&numbers.map(&mut line).collect::<Vec<_>>())
        })
        .collect()
}

impl Line {
    fn draw(time: Timestamp, id: u64, random: &mut Random) -> Line {
        let (status, level, message) = match random.pick(100) {
            0 => (500, "error", "request failed"),
            1 => (504, "error", "upstream timeout"),
            2 => (401, "warn", "token expired"),
            3..6 => (404, "warn", "resource not found"),
            6..12 => (304, "info", "served from cache"),
            12..20 => (201, "info", "request completed"),
            _ => (200, "info", "request completed"),
        };
        let user = random.skewed(USERS);
        Line {
            time,
            level,
            message,
            id,
            method: METHODS[random.pick(METHODS.len())],
            route: ROUTES[random.skewed(ROUTES.len())],
            status,
            took_ms: random.log_normal(20.0),
            bytes: random.log_normal(4_000.0),
            user,
            plan: PLANS[user % PLANS.len()],
            ip: format!("10.{}.{}.{}", random.pick(4), random.pick(256), random.pick(256)),
            service: SERVICES[random.skewed(SERVICES.len())],
        }
    }

    pub(crate) fn json(&self) -> String {
        let Line { time, level, message, id, method, route, status, took_ms, bytes, user, plan, ip, .. } = self;
        let http = format!(r#""http":{{"method":"{method}","route":"{route}","status":{status}}}"#);
        let client = format!(r#""user":{{"id":"u{user:06}","plan":"{plan}"}},"ip":"{ip}""#);
        let head = format!(r#""time":"{time}","level":"{level}","msg":"{message}","request_id":"{id:016x}""#);
        format!(r#"{{{head},{http},"took_ms":{took_ms:.1},"bytes":{bytes:.0},{client}}}"#)
    }

    /// Like [`Line::json`], with a password in one line of a hundred.
    pub(crate) fn json_with_secrets(&self) -> String {
        let line = self.json();
        if !self.id.is_multiple_of(100) {
            return line;
        }
        line.replacen(r#""ip":"#, &format!(r#""password":"hunter{}","ip":"#, self.user), 1)
    }

    /// A format that only a rule can read.
    pub(crate) fn columns(&self) -> String {
        let Line { time, level, message, id, method, route, status, took_ms, bytes, user, plan, ip, .. } = self;
        format!(
            "{time}|{level}|{id:016x}|{method} {route}|{status}|{took_ms:.1}|{message} for u{user:06} ({plan}) at {ip}, {bytes:.0} bytes"
        )
    }

    pub(crate) fn logfmt(&self) -> String {
        let Line { time, level, message, id, method, route, status, took_ms, bytes, user, plan, ip, .. } = self;
        format!(
            "time={time} level={level} msg=\"{message}\" request_id={id:016x} http.method={method} http.route={route} \
             http.status={status} took_ms={took_ms:.1} bytes={bytes:.0} user.id=u{user:06} user.plan={plan} ip={ip}"
        )
    }
}
