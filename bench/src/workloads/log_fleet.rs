//! The logs of a fleet, made from a seed: 40 services of 5 instances, thousands of shapes of message.
//!
//! Any request can be made again from its number alone, so senders make requests on their own, and a check of a response
//! makes the records it wants to see. Each comes with its searchable text ([`FleetRecord::searched`]), so that what an
//! answer should be is found by looking at all of them.
//!
//! Start at [`Fleet::new`], then [`Fleet::request`].

mod messages;

use super::protobuf::{attribute, double, int, put_bytes, put_fixed64, put_message, put_number, put_text, text};
use super::random::Random;
use basics::Timestamp;
use messages::{Style, Template, templates};
use std::time::Duration;

/// Services of the fleet.
pub(crate) const SERVICES: usize = 40;
/// Instances of each.
pub(crate) const INSTANCES: usize = 5;
/// Routes that requests to a service take. Two of them may read the same.
pub(crate) const ROUTES: usize = 24;
/// Users that records are about, some far more often than others.
pub(crate) const USERS: usize = 1_000_000;
/// Resources whose records an agent sends in one request.
const RESOURCES_PER_REQUEST: u64 = 5;
/// A request holds what its instances logged in this time; requests overlap by it.
const GATHERED: Duration = Duration::from_secs(30);

/// The value of `user.id` for a user.
pub(crate) fn user_name(user: usize) -> String {
    format!("user-{user:06}")
}

/// A fleet and the span of time it logs in.
pub(crate) struct Fleet {
    seed: u64,
    start: Timestamp,
    span: Duration,
    requests: u64,
    records_per_request: u64,
    resources_per_request: u64,
    services: Vec<Service>,
}

/// What to make.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FleetSettings {
    /// Two fleets with the same settings make the same bytes.
    pub(crate) seed: u64,
    /// Records in all.
    pub(crate) records: u64,
    /// Records in each request.
    pub(crate) records_per_request: u64,
    /// The first moment.
    pub(crate) start: Timestamp,
    /// How long the fleet logs.
    pub(crate) span: Duration,
}

struct Service {
    name: String,
    version: String,
    namespace: &'static str,
    style: Style,
    templates: Vec<Template>,
    /// `weights[i]` of 65,536 records have a template up to `i`.
    weights: Vec<u32>,
    routes: Vec<String>,
}

/// One request.
pub(crate) struct FleetRequest {
    /// The protobuf of an `ExportLogsServiceRequest`.
    pub(crate) body: Vec<u8>,
    /// What is in it, record by record.
    pub(crate) records: Vec<FleetRecord>,
}

/// What a check wants to know about a record.
pub(crate) struct FleetRecord {
    /// Its time.
    pub(crate) time: Timestamp,
    /// What a term without a field looks at: the body, then each string attribute, on lines of their own.
    pub(crate) searched: String,
    /// Its trace id; `None` for half of the records.
    pub(crate) trace_id: Option<[u8; 16]>,
    /// Number of the user in its attribute `user.id`, below [`USERS`].
    pub(crate) user: usize,
    /// Number of the service that wrote it, below [`SERVICES`].
    pub(crate) service: usize,
}

const NAMESPACES: [&str; 5] = ["shop", "payments", "platform", "search", "data"];
const ROLES: [&str; 20] = [
    "gateway",
    "cart",
    "checkout",
    "catalog",
    "inventory",
    "pricing",
    "payments",
    "ledger",
    "fraud",
    "shipping",
    "notify",
    "identity",
    "session",
    "search",
    "indexer",
    "recommend",
    "media",
    "export",
    "scheduler",
    "audit",
];
const KINDS: [&str; 2] = ["api", "worker"];
const METHODS: [&str; 5] = ["GET", "GET", "GET", "POST", "PUT"];
const STATUSES: [u64; 10] = [200, 200, 200, 200, 201, 204, 304, 400, 404, 503];

impl Fleet {
    /// Plans a fleet.
    pub(crate) fn new(settings: FleetSettings) -> Fleet {
        let mut random = Random::new(settings.seed);
        let services = (0..SERVICES).map(|number| Service::new(number, &mut random)).collect();
        Fleet {
            seed: settings.seed,
            start: settings.start,
            span: settings.span,
            requests: settings.records.div_ceil(settings.records_per_request),
            records_per_request: settings.records_per_request,
            resources_per_request: RESOURCES_PER_REQUEST,
            services,
        }
    }

    /// Spreads the records of each request over this many resources, so that every instance logs all the time.
    #[must_use]
    pub(crate) fn spread_over(self, resources_per_request: u64) -> Fleet {
        Fleet { resources_per_request, ..self }
    }

    /// How many requests there are.
    pub(crate) fn requests(&self) -> u64 {
        self.requests
    }

    /// The first moment.
    pub(crate) fn start(&self) -> Timestamp {
        self.start
    }

    /// All records of the fleet.
    pub(crate) fn records(&self) -> u64 {
        self.requests * self.records_per_request
    }

    /// Makes the request of this number; requests are sent in the order of their numbers.
    pub(crate) fn request(&self, number: u64) -> FleetRequest {
        let mut random = Random::new(self.seed ^ number.wrapping_mul(0xd6e8_feb8_6659_fd93));
        let until = self.start.saturating_add(self.span.mul_f64((number + 1) as f64 / self.requests as f64));
        let mut records = Vec::with_capacity(usize::try_from(self.records_per_request).unwrap_or(0));
        let mut body = Vec::with_capacity(512 * records.capacity());
        let per_resource = self.records_per_request / self.resources_per_request;
        for resource in 0..self.resources_per_request {
            let count = if resource == 0 {
                self.records_per_request - per_resource * (self.resources_per_request - 1)
            } else {
                per_resource
            };
            let service_number = random.skewed(SERVICES);
            let instance = random.pick(INSTANCES);
            let resource_logs = self.resource_logs(service_number, instance, count, until, &mut random, &mut records);
            put_message(&mut body, 1, &resource_logs);
        }
        FleetRequest { body, records }
    }

    fn resource_logs(
        &self,
        service_number: usize,
        instance: usize,
        count: u64,
        until: Timestamp,
        random: &mut Random,
        records: &mut Vec<FleetRecord>,
    ) -> Vec<u8> {
        let service = &self.services[service_number];
        let mut scope_logs = Vec::with_capacity(512 * usize::try_from(count).unwrap_or(0));
        let mut scope = Vec::new();
        put_text(&mut scope, 1, &format!("com.example.{}", service.name.replace('-', ".")));
        put_message(&mut scope_logs, 1, &scope);
        let from = until.saturating_sub(GATHERED).max(self.start);
        let gathered = until.since(from);
        let mut trace = (0, [0; 16]);
        for index in 0..count {
            let jitter = gathered.mul_f64((index as f64 + random.fraction()) / count as f64);
            let time = from.saturating_add(jitter);
            // Records of one trace follow each other; half of the records have one.
            if trace.0 == 0 {
                let is_traced = random.next().is_multiple_of(2);
                trace = (1 + random.pick(6), if is_traced { random.bytes16() } else { [0; 16] });
            }
            trace.0 -= 1;
            let trace_id = (trace.1 != [0; 16]).then_some(trace.1);
            let template = service.pick_template(random);
            let user = random.skewed(USERS);
            // The text is decided while the record is written.
            let about = FleetRecord { time, searched: String::new(), trace_id, user, service: service_number };
            let (record, about) = self.record(about, template, random);
            put_message(&mut scope_logs, 2, &record);
            records.push(about);
        }
        let mut out = Vec::with_capacity(scope_logs.len() + 512);
        put_message(&mut out, 1, &service.resource(instance));
        put_message(&mut out, 2, &scope_logs);
        out
    }

    fn record(&self, about: FleetRecord, template: usize, random: &mut Random) -> (Vec<u8>, FleetRecord) {
        let FleetRecord { time, trace_id, user, .. } = about;
        let service = &self.services[about.service];
        let template = &service.templates[template];
        let mut searched = template.fill(service.style, time, random);
        let mut out = Vec::with_capacity(512);
        let nanos = u64::try_from(time.0).unwrap_or(0);
        put_fixed64(&mut out, 1, nanos);
        put_number(&mut out, 2, template.severity);
        put_text(&mut out, 3, template.severity_text());
        put_message(&mut out, 5, &text(&searched));
        let mut put_string = |out: &mut Vec<u8>, key: &str, value: &str| {
            put_message(out, 6, &attribute(key, &text(value)));
            searched.push('\n');
            searched.push_str(value);
        };
        put_string(&mut out, "user.id", &user_name(user));
        put_string(&mut out, "thread.name", &format!("pool-{}-thread-{}", template.severity % 3, random.pick(16)));
        put_string(&mut out, "code.function.name", &template.function);
        let route = random.skewed(ROUTES);
        put_string(&mut out, "http.route", &service.routes[route]);
        put_string(&mut out, "http.request.method", METHODS[random.pick(METHODS.len())]);
        let status = STATUSES[random.pick(STATUSES.len())];
        put_message(&mut out, 6, &attribute("http.response.status_code", &int(status)));
        let more = random.next();
        if more & 1 == 0 {
            let millis = (random.fraction() * random.fraction() * 2_000_000.0).round() / 1_000.0;
            put_message(&mut out, 6, &attribute("duration_ms", &double(millis)));
        }
        if more & 6 == 0 {
            let address = format!("10.{}.{}.{}", random.pick(16), random.pick(256), random.pick(256));
            put_string(&mut out, "client.address", &address);
        }
        if more & 24 == 0 {
            put_message(&mut out, 6, &attribute("retry.count", &int(random.next() % 5)));
        }
        if let Some(trace_id) = trace_id {
            put_bytes(&mut out, 9, &trace_id);
            put_bytes(&mut out, 10, &(random.next() | 1).to_be_bytes());
        }
        put_fixed64(&mut out, 11, nanos);
        (out, FleetRecord { searched, ..about })
    }
}

impl Service {
    fn new(number: usize, random: &mut Random) -> Service {
        let name = format!("{}-{}", ROLES[number % ROLES.len()], KINDS[number / ROLES.len()]);
        let style = Style::from_service(number);
        let templates = templates(&name, style, random);
        // Some messages are far more frequent than others: the weight of the n-th is 1/(n+1).
        let total: f64 = (1..=templates.len()).map(|rank| 1.0 / rank as f64).sum();
        let mut sum = 0.0;
        let weights = (1..=templates.len())
            .map(|rank| {
                sum += 1.0 / rank as f64 / total * 65_536.0;
                f64_to_u32(sum)
            })
            .collect();
        let routes = (0..ROUTES)
            .map(|route| format!("/api/v{}/{}/{{id}}/{}", 1 + route % 3, name, messages::noun(random)))
            .collect();
        Service {
            version: format!("{}.{}.{}", 1 + number % 4, random.pick(30), random.pick(10)),
            namespace: NAMESPACES[number % NAMESPACES.len()],
            routes,
            name,
            style,
            templates,
            weights,
        }
    }

    fn pick_template(&self, random: &mut Random) -> usize {
        let drawn = u32::try_from(random.next() & 0xffff).unwrap_or(0);
        self.weights.partition_point(|weight| *weight <= drawn).min(self.templates.len() - 1)
    }

    fn host_name(&self, instance: usize) -> String {
        format!("node-{:02}", (instance * 7 + self.name.len()) % 20)
    }

    fn resource(&self, instance: usize) -> Vec<u8> {
        let mut out = Vec::new();
        let pod = format!("{}-7d9f6c5b8-{instance:05x}", self.name);
        for (key, value) in [
            ("service.name", self.name.as_str()),
            ("service.namespace", self.namespace),
            ("service.version", &self.version),
            ("service.instance.id", &pod),
            ("k8s.pod.name", &pod),
            ("host.name", &self.host_name(instance)),
            ("deployment.environment.name", "production"),
        ] {
            put_message(&mut out, 1, &attribute(key, &text(value)));
        }
        out
    }
}

fn f64_to_u32(value: f64) -> u32 {
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "weights lie between 0 and 65,536")]
    let whole = value.round() as u32;
    whole
}

#[cfg(test)]
mod tests;
