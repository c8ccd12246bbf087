//! Generates the JSON lines of a fleet whose services each log their own kinds of event, with their own fields.
//!
//! All lines have a time, a level, a message, a request id, a user and a duration. A third have a list, and one in 200 has
//! a stack trace. Each service has three pods, which change daily. A seed draws everything else.
//!
//! Start at [`MixedFleet::new`].

use super::input::Requests;
use super::request_lines::{KNOWN_REQUEST_ID, log_normal};
use crate::fleet::protobuf::{attribute, put_fixed64, put_message, text};
use crate::fleet::random::Random;
use crate::lines::sent::REQUEST_RECORDS;
use basics::Timestamp;
use model::TimeRange;
use std::collections::BTreeMap;
use std::time::Duration;

const NOUNS: [&str; 16] = [
    "order", "invoice", "basket", "parcel", "coupon", "account", "review", "refund", "ticket", "session", "price",
    "device", "report", "member", "route", "batch",
];
const VERBS: [&str; 12] = [
    "created", "updated", "loaded", "checked", "expired", "queued", "sent", "merged", "locked", "synced", "closed",
    "rated",
];
const EXCEPTIONS: [&str; 4] =
    ["IllegalStateException", "SocketTimeoutException", "NullPointerException", "DeadlockException"];
const PODS: usize = 3;
const USERS: usize = 100_000;
const DAY_NANOS: i64 = 86_400_000_000_000;

/// The services, the busiest first.
pub(super) struct MixedFleet {
    shape: FleetShape,
    services: Vec<Service>,
    random: Random,
}

struct FleetShape {
    services: usize,
    events_per_service: usize,
    fields_per_event: usize,
    /// The fields of an event are within up to this many objects.
    depth_max: usize,
    /// The traffic of the nth service is proportional to n to the power of minus this.
    skew: f64,
}

struct Service {
    name: String,
    /// The traffic of this service and of all before it.
    cumulative_weight: f64,
    /// The keys of the objects around its fields.
    objects: &'static [&'static str],
    events: Vec<Event>,
}

struct Event {
    message: String,
    /// The first is an integer and the second a word, which the queries rely on.
    fields: Vec<(String, FieldType)>,
}

#[derive(Clone, Copy)]
enum FieldType {
    Integer { limit: usize },
    Word { choices: usize },
    Decimal,
    Flag,
    Id,
}

impl FleetShape {
    const REFERENCE: FleetShape =
        FleetShape { services: 40, events_per_service: 8, fields_per_event: 3, depth_max: 0, skew: 0.9 };

    fn draw(random: &mut Random) -> FleetShape {
        FleetShape {
            services: 15 + random.pick(106),
            events_per_service: 4 + random.pick(17),
            fields_per_event: 2 + random.pick(5),
            depth_max: random.pick(3),
            skew: 0.5 + 0.8 * random.fraction(),
        }
    }
}

impl MixedFleet {
    pub(super) fn new(seed: u64) -> MixedFleet {
        let mut random = Random::new(seed);
        let shape = if seed == 0 { FleetShape::REFERENCE } else { FleetShape::draw(&mut random) };
        let mut services = Vec::new();
        let mut cumulative_weight = 0.0;
        for number in 0..shape.services {
            cumulative_weight += ((number + 1) as f64).powf(-shape.skew);
            let name = format!("{}{}", NOUNS[number % NOUNS.len()], letter(number / NOUNS.len()));
            let events = (0..shape.events_per_service)
                .map(|event| Event::draw(&format!("{name}_{}", letter(event)), &shape, &mut random))
                .collect();
            let objects = &["context", "data"][..random.pick(shape.depth_max + 1)];
            services.push(Service { name, cumulative_weight, objects, events });
        }
        MixedFleet { shape, services, random }
    }

    pub(super) fn describe(&self) -> String {
        let FleetShape { services, events_per_service, fields_per_event, depth_max, skew } = self.shape;
        let fields = services * events_per_service * fields_per_event;
        format!(
            "{services} services, {fields} fields, {fields_per_event} in a line, within up to {depth_max} objects, skew {skew:.2}"
        )
    }

    /// The texts that replace the placeholders in the files of queries.
    pub(super) fn query_names(&self) -> Vec<(&'static str, String)> {
        let busy = &self.services[0];
        let quiet = &self.services[self.services.len() - 1];
        vec![
            ("BUSY_SERVICE", busy.name.clone()),
            ("BUSY_NUMBER", busy.path(0)),
            ("BUSY_WORD", busy.path(1)),
            ("QUIET_SERVICE", quiet.name.clone()),
            ("QUIET_NUMBER", quiet.path(0)),
            ("QUIET_WORD", quiet.path(1)),
            ("RARE_NUMBER", self.services[self.services.len() / 2].path(0)),
        ]
    }

    /// Spreads lines evenly over a range, except for its last second. Each request mixes services.
    pub(super) fn generate(&mut self, records: u64, range: TimeRange) -> Requests {
        let length = range.end.since(range.start).saturating_sub(Duration::from_secs(1));
        let mut ours = Vec::new();
        let mut peers = Vec::new();
        for request in 0..records.div_ceil(REQUEST_RECORDS) {
            let mut by_pod: BTreeMap<_, Vec<u8>> = BTreeMap::new();
            let mut documents = String::new();
            for number in request * REQUEST_RECORDS..records.min((request + 1) * REQUEST_RECORDS) {
                let random = &mut self.random;
                let nanos =
                    range.start.saturating_add(length.mul_f64((number as f64 + random.fraction()) / records as f64)).0;
                let time = Timestamp(nanos - nanos % 1_000_000);
                let weight = random.fraction() * self.services[self.services.len() - 1].cumulative_weight;
                let service =
                    &self.services[self.services.partition_point(|service| service.cumulative_weight < weight)];
                let pod = format!("{}-{:x}-{}", service.name, nanos / DAY_NANOS, random.pick(PODS));
                let id = if number == records / 2 { KNOWN_REQUEST_ID } else { random.next() };
                let line = service.line(time, id, random);
                documents += &format!("{{\"service\":\"{}\",\"pod\":\"{pod}\",{}\n", service.name, &line[1..]);
                let mut record = Vec::new();
                put_message(&mut record, 5, &text(&line));
                put_fixed64(&mut record, 11, time.0.unsigned_abs());
                put_message(by_pod.entry((service.name.as_str(), pod)).or_default(), 2, &record);
            }
            ours.push(otlp_request(&by_pod));
            documents.shrink_to_fit();
            peers.push(documents.into_bytes());
        }
        Requests { ours, peers: Some(peers) }
    }
}

impl Service {
    /// The path of a field of its first event.
    fn path(&self, field: usize) -> String {
        [self.objects, &[self.events[0].fields[field].0.as_str()]].concat().join(".")
    }

    fn line(&self, time: Timestamp, id: u64, random: &mut Random) -> String {
        let Event { message, fields } = &self.events[random.pick(self.events.len())];
        let luck = random.pick(200);
        let level = match luck {
            0..4 => "error",
            4..14 => "warn",
            _ => "info",
        };
        let user = random.skewed(USERS);
        let took_ms = log_normal(20.0, random);
        let members: Vec<_> =
            fields.iter().map(|(key, kind)| format!("\"{key}\":{}", kind.draw_value(random))).collect();
        let mut rest = self.objects.iter().rfold(members.join(","), |inner, key| format!("\"{key}\":{{{inner}}}"));
        if random.pick(3) == 0 {
            let tags: Vec<_> =
                (0..=random.pick(3)).map(|_| format!("\"{}\"", NOUNS[random.pick(NOUNS.len())])).collect();
            rest += &format!(",\"tags\":[{}]", tags.join(","));
        }
        if luck == 0 {
            rest += &format!(",\"stack\":\"{}\"", self.stack_trace(random));
        }
        let head = format!(r#""time":"{time}","level":"{level}","msg":"{message}","request_id":"{id:016x}""#);
        format!(r#"{{{head},"user":"u{user:06}","took_ms":{took_ms:.1},{rest}}}"#)
    }

    fn stack_trace(&self, random: &mut Random) -> String {
        let mut trace =
            format!("com.example.{}: attempt {} failed", EXCEPTIONS[random.pick(EXCEPTIONS.len())], random.pick(9));
        for (number, noun) in NOUNS.iter().enumerate().skip(random.pick(6)) {
            trace += &format!(r"\n\tat com.example.{}.{noun}.Handler.run(Handler.java:{})", self.name, 17 * number + 9);
        }
        trace
    }
}

impl Event {
    fn draw(prefix: &str, shape: &FleetShape, random: &mut Random) -> Event {
        let message = format!("{} {}", NOUNS[random.pick(NOUNS.len())], VERBS[random.pick(VERBS.len())]);
        let mut fields = Vec::new();
        for number in 0..shape.fields_per_event {
            let integer = FieldType::Integer { limit: [100, 1_000, 100_000][random.pick(3)] };
            let word = FieldType::Word { choices: 2 + random.pick(VERBS.len() - 1) };
            let types = [integer, word, FieldType::Decimal, FieldType::Flag, FieldType::Id];
            let kind = types[if number < 2 { number } else { random.pick(types.len()) }];
            fields.push((format!("{prefix}{}", letter(number)), kind));
        }
        Event { message, fields }
    }
}

impl FieldType {
    fn draw_value(self, random: &mut Random) -> String {
        match self {
            FieldType::Integer { limit } => random.pick(limit).to_string(),
            FieldType::Word { choices } => format!("\"{}\"", VERBS[random.skewed(choices)]),
            FieldType::Decimal => format!("{:.2}", log_normal(50.0, random)),
            FieldType::Flag => (random.pick(4) == 0).to_string(),
            FieldType::Id => format!("\"id-{:08x}\"", random.next() >> u32::BITS),
        }
    }
}

fn letter(number: usize) -> char {
    ('a'..='z').nth(number).expect("a fleet has few of each")
}

/// Wraps the encoded records of each service and pod.
fn otlp_request(by_pod: &BTreeMap<(&str, String), Vec<u8>>) -> Vec<u8> {
    let mut request = Vec::new();
    for ((service, pod), records) in by_pod {
        let mut resource = Vec::new();
        put_message(&mut resource, 1, &attribute("service.name", &text(service)));
        put_message(&mut resource, 1, &attribute("k8s.pod.name", &text(pod)));
        let mut resource_logs = Vec::new();
        put_message(&mut resource_logs, 1, &resource);
        put_message(&mut resource_logs, 2, records);
        put_message(&mut request, 1, &resource_logs);
    }
    request.shrink_to_fit();
    request
}
