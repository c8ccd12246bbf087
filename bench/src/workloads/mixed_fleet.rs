//! Generates the JSON lines of a fleet whose services each log their own kinds of event, with their own fields.
//!
//! All lines have a time, a level, a message, a request id, a user and a duration. A third have a list, and one in 200 has
//! a stack trace. Each service has three pods, which change daily. A seed draws everything else.
//!
//! Start at [`MixedFleet::new`].

mod encoding;

pub(crate) use encoding::FieldEncoding;

use crate::workloads::protobuf::{put_fixed64, put_message, put_nested, put_text_attribute};
use crate::workloads::random::Random;
use crate::workloads::real_lines::REQUEST_RECORDS;
use basics::Timestamp;
use model::TimeRange;
use std::collections::BTreeMap;
use std::fmt::{self, Write};

/// The request id that lookups search for.
pub(crate) const KNOWN_REQUEST_ID: u64 = 0x5c1f_0e7a_9b3d_2468;

pub(crate) const NOUNS: [&str; 16] = [
    "order", "invoice", "basket", "parcel", "coupon", "account", "review", "refund", "ticket", "session", "price",
    "device", "report", "member", "route", "batch",
];
const VERBS: [&str; 12] = [
    "created", "updated", "loaded", "checked", "expired", "queued", "sent", "merged", "locked", "synced", "closed",
    "rated",
];
const EXCEPTIONS: [&str; 4] =
    ["IllegalStateException", "SocketTimeoutException", "NullPointerException", "DeadlockException"];
pub(crate) const PODS: usize = 3;
const USERS: usize = 100_000;
const DAY_NANOS: i64 = 86_400_000_000_000;

/// The services, the busiest first.
pub(crate) struct MixedFleet {
    pub(crate) encoding: FieldEncoding,
    shape: FleetShape,
    services: Vec<Service>,
}

/// Lines that are spread evenly over a range.
pub(crate) struct LinePlan {
    pub(crate) records: u64,
    pub(crate) range: TimeRange,
    /// The number of the line with [`KNOWN_REQUEST_ID`].
    pub(crate) known_line: Option<u64>,
}

/// One instance of a service on one day.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pod {
    pub(crate) service: usize,
    day: i64,
    index: usize,
}

impl Pod {
    pub(crate) fn new(service: usize, time: Timestamp, index: usize) -> Pod {
        Pod { service, day: time.0 / DAY_NANOS, index }
    }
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
    pub(crate) fn new(seed: u64, random: &mut Random) -> MixedFleet {
        let shape = if seed == 0 { FleetShape::REFERENCE } else { FleetShape::draw(random) };
        let mut services = Vec::new();
        let mut cumulative_weight = 0.0;
        for number in 0..shape.services {
            cumulative_weight += ((number + 1) as f64).powf(-shape.skew);
            let name = format!("{}{}", NOUNS[number % NOUNS.len()], letter(number / NOUNS.len()));
            let events = (0..shape.events_per_service)
                .map(|event| Event::draw(&format!("{name}_{}", letter(event)), &shape, random))
                .collect();
            let objects = &["context", "data"][..random.pick(shape.depth_max + 1)];
            services.push(Service { name, cumulative_weight, objects, events });
        }
        MixedFleet { encoding: FieldEncoding::Json, shape, services }
    }

    pub(crate) fn describe(&self) -> String {
        let FleetShape { services, events_per_service, fields_per_event, depth_max, skew } = self.shape;
        let fields = services * events_per_service * fields_per_event;
        format!(
            "{services} services, {fields} fields, {fields_per_event} in a line, within up to {depth_max} objects, skew {skew:.2}"
        )
    }

    /// The texts that replace the placeholders in the files of queries.
    pub(crate) fn query_names(&self) -> Vec<(&'static str, String)> {
        let busy = &self.services[0];
        let quiet = &self.services[self.services.len() - 1];
        vec![
            ("body.", self.encoding.query_prefix().to_owned()),
            ("BUSY_SERVICE", busy.name.clone()),
            ("BUSY_NUMBER", busy.path(0)),
            ("BUSY_WORD", busy.path(1)),
            ("QUIET_SERVICE", quiet.name.clone()),
            ("QUIET_NUMBER", quiet.path(0)),
            ("QUIET_WORD", quiet.path(1)),
            ("RARE_NUMBER", self.services[self.services.len() / 2].path(0)),
        ]
    }

    pub(crate) fn service_count(&self) -> usize {
        self.services.len()
    }

    pub(crate) fn service_name(&self, service: usize) -> &str {
        &self.services[service].name
    }

    pub(crate) fn pod_name(&self, pod: Pod) -> String {
        format!("{}-{:x}-{}", self.service_name(pod.service), pod.day, pod.index)
    }

    /// Makes one OTLP request of a plan, which mixes services. `documents` gets the same lines with their service and pod.
    pub(crate) fn request(
        &self,
        plan: &LinePlan,
        request: u64,
        random: &mut Random,
        mut documents: Option<&mut String>,
    ) -> Vec<u8> {
        let LinePlan { records, range, known_line } = *plan;
        let length = range.end.since(range.start);
        let mut by_pod: BTreeMap<Pod, Vec<u8>> = BTreeMap::new();
        let mut line = String::new();
        for number in request * REQUEST_RECORDS..records.min((request + 1) * REQUEST_RECORDS) {
            let share = (number as f64 + random.fraction()) / records as f64;
            let nanos = range.start.saturating_add(length.mul_f64(share)).0;
            let time = Timestamp(nanos - nanos % 1_000_000);
            let weight = random.fraction() * self.services[self.services.len() - 1].cumulative_weight;
            let service = self.services.partition_point(|service| service.cumulative_weight < weight);
            let pod = Pod::new(service, time, random.pick(PODS));
            let id = if known_line == Some(number) { KNOWN_REQUEST_ID } else { random.next() };
            line.clear();
            self.services[service].write_line(&mut line, time, id, random).expect("a String takes any text");
            if let Some(documents) = &mut documents {
                let name = self.service_name(service);
                **documents += &format!("{{\"service\":\"{name}\",\"pod\":\"{}\",{}\n", self.pod_name(pod), &line[1..]);
            }
            put_nested(by_pod.entry(pod).or_default(), 2, |record| {
                self.encoding.put_line(record, &line);
                put_fixed64(record, 11, time.0.unsigned_abs());
            });
        }
        self.otlp_request(&by_pod)
    }

    /// Wraps the encoded log records or spans of each pod.
    pub(crate) fn otlp_request(&self, by_pod: &BTreeMap<Pod, Vec<u8>>) -> Vec<u8> {
        let mut request = Vec::new();
        for (pod, records) in by_pod {
            put_nested(&mut request, 1, |out| {
                put_nested(out, 1, |resource| {
                    put_text_attribute(resource, 1, "service.name", self.service_name(pod.service));
                    put_text_attribute(resource, 1, "k8s.pod.name", &self.pod_name(*pod));
                });
                put_message(out, 2, records);
            });
        }
        request.shrink_to_fit();
        request
    }
}

impl Service {
    /// The path of a field of its first event.
    fn path(&self, field: usize) -> String {
        [self.objects, &[self.events[0].fields[field].0.as_str()]].concat().join(".")
    }

    fn write_line(&self, out: &mut String, time: Timestamp, id: u64, random: &mut Random) -> fmt::Result {
        let Event { message, fields } = &self.events[random.pick(self.events.len())];
        let luck = random.pick(200);
        let level = match luck {
            0..4 => "error",
            4..14 => "warn",
            _ => "info",
        };
        let user = random.skewed(USERS);
        let took_ms = random.log_normal(20.0);
        write!(out, r#"{{"time":"{time}","level":"{level}","msg":"{message}","request_id":"{id:016x}","#)?;
        write!(out, r#""user":"u{user:06}","took_ms":{took_ms:.1},"#)?;
        for key in self.objects {
            write!(out, "\"{key}\":{{")?;
        }
        for (key, kind) in fields {
            out.extend(["\"", key, "\":"]);
            kind.write_value(out, random)?;
            out.push(',');
        }
        out.pop();
        out.extend(self.objects.iter().map(|_| '}'));
        if random.pick(3) == 0 {
            out.push_str(",\"tags\":[");
            for _ in 0..=random.pick(3) {
                out.extend(["\"", NOUNS[random.pick(NOUNS.len())], "\","]);
            }
            out.pop();
            out.push(']');
        }
        if luck == 0 {
            write!(out, ",\"stack\":\"{}\"", self.stack_trace(random))?;
        }
        out.write_char('}')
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
    fn write_value(self, out: &mut String, random: &mut Random) -> fmt::Result {
        match self {
            FieldType::Integer { limit } => write!(out, "{}", random.pick(limit)),
            FieldType::Word { choices } => write!(out, "\"{}\"", VERBS[random.skewed(choices)]),
            FieldType::Decimal => write!(out, "{:.2}", random.log_normal(50.0)),
            FieldType::Flag => write!(out, "{}", random.pick(4) == 0),
            FieldType::Id => write!(out, "\"id-{:08x}\"", random.next() >> u32::BITS),
        }
    }
}

fn letter(number: usize) -> char {
    ('a'..='z').nth(number).expect("a fleet has few of each")
}
