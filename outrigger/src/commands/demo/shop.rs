//! Simulates a small shop: generates the spans and log records of one request after another, and the
//! readings of its instances and machines.
//!
//! Deterministic: the same seed gives the same shop. Times are nanoseconds since the shop opened; the sender adds the
//! opening time.
//!
//! Always true:
//! - every span but the root has a parent in the same trace, and lies within it. A span that consumes a message starts
//!   after the message was published, and may end at any time;
//! - a record names the span that it was written in.
//!
//! Start at [`Shop::open_until`]; [`incident`] says what goes wrong when, [`request`] what services do,
//! [`instance`] how their pods are doing, and [`machine`] what they run on.

mod emitted;
pub(super) mod incident;
mod instance;
mod machine;
mod request;

pub(super) use emitted::{Emitted, Language, LogRecord, Service, Severity, Span, SpanKind};
use fastrand::Rng;
use incident::{Incident, Incidents, POISON_ORDER, SECOND};
pub(super) use instance::{
    CPU_LIMIT_CORES, Event, EventReason, HEAP_LIMIT_BYTES, Instance, MEMORY_LIMIT_BYTES, NAMESPACE, POOL_CONNECTIONS,
    Process, Reading,
};
use machine::MACHINE_INTERVAL;
pub(super) use machine::{CORES, DISK_BYTES, MACHINE_MEMORY_BYTES, Machine};
use request::{Message, Request};

/// The state of the shop after the last generated request.
#[derive(Debug)]
pub(super) struct Shop {
    rng: Rng,
    /// External requests per second.
    rate: u32,
    /// The number of requests so far.
    requests: u64,
    /// The number of orders so far.
    orders: u64,
    incidents: Incidents,
    /// The message that cannot be processed, and when it is delivered again.
    redelivery: Option<(Message, i64)>,
    /// When the instances are read next.
    next_reading: i64,
    /// The latest reading of each instance.
    readings: Vec<Reading>,
    machines: Vec<Machine>,
}

/// Order numbers start here, so that the first one looks realistic.
const ORDERS_BEFORE: u64 = 88_000;
/// One in this many requests is an order.
const REQUESTS_PER_ORDER: u64 = 4;
/// The failing message is delivered again after this many requests, so that it is 7 % of all deliveries at any rate.
const REQUESTS_PER_REDELIVERY: i64 = 53;
/// How often the instances report their metrics.
const READING_INTERVAL: i64 = 15 * SECOND;

impl Shop {
    /// Opens it with the usual incidents. `rate` is above 0.
    pub(super) fn new(seed: u64, rate: u32) -> Shop {
        Shop {
            rng: Rng::with_seed(seed),
            rate,
            requests: 0,
            orders: ORDERS_BEFORE,
            incidents: Incidents::new(&[]),
            redelivery: None,
            next_reading: 0,
            readings: Vec::new(),
            machines: Machine::all(),
        }
    }

    /// Replaces the incidents of a shop that has just opened.
    pub(super) fn with(mut self, incidents: Incidents) -> Shop {
        if incidents.has(Incident::PoisonMessage) {
            let seconds = (Incident::PoisonMessage.times().start / SECOND).cast_unsigned();
            self.orders = (POISON_ORDER - 1).saturating_sub(seconds * u64::from(self.rate) / REQUESTS_PER_ORDER);
        }
        Shop { incidents, ..self }
    }

    /// The number of external requests so far.
    pub(super) fn requests(&self) -> u64 {
        self.requests
    }

    /// Generates the next request if it begins before `until`; false if it does not.
    pub(super) fn open_until(&mut self, until: i64, emitted: &mut Emitted) -> bool {
        let between = SECOND / i64::from(self.rate.max(1));
        let due = i64::try_from(self.requests).unwrap_or(i64::MAX).saturating_mul(between);
        if due.saturating_add(between) > until {
            return false;
        }
        let at = due + self.rng.i64(0..between.max(1));
        self.requests += 1;
        let kind = self.rng.u8(0..100);
        let mut request = Request::new(&mut self.rng, emitted, self.incidents);
        match kind {
            25..55 if self.incidents.has(Incident::SlowTenant) => request.list_invoices(at),
            0..2 => request.crawl(at),
            2..45 => request.view_product(at),
            45..75 => request.view_cart(at),
            75.. => {
                self.orders += 1;
                request.order(at, self.orders);
            }
        }
        let pause = between * REQUESTS_PER_REDELIVERY;
        self.redelivery = request.requeued().map(|message| (message, at + pause)).or(self.redelivery);
        if let Some((message, due)) = self.redelivery.filter(|(_, due)| *due <= at) {
            let requeued = Request::new(&mut self.rng, emitted, self.incidents).redeliver(message, due);
            self.redelivery = requeued.map(|message| (message, due + pause));
        }
        self.read_instances(at, emitted);
        true
    }

    fn read_instances(&mut self, until: i64, emitted: &mut Emitted) {
        while self.next_reading <= until {
            let time = self.next_reading;
            let mut readings = Vec::new();
            for service in Service::ALL {
                if service == Service::Thumbs && !self.incidents.has(Incident::MemoryLeak) {
                    continue;
                }
                readings.extend([0, 1].map(|host| Reading::at(time, service, host, self.incidents)));
            }
            for (reading, previous) in readings.iter().zip(&self.readings) {
                emitted.events.extend(reading.events_since(previous));
            }
            if time % MACHINE_INTERVAL == 0 {
                for machine in &mut self.machines {
                    machine.run_until(time, &readings, self.incidents);
                }
                emitted.machines.extend_from_slice(&self.machines);
            }
            emitted.readings.extend_from_slice(&readings);
            self.readings = readings;
            self.next_reading += READING_INTERVAL;
        }
    }
}

#[cfg(test)]
mod tests;
