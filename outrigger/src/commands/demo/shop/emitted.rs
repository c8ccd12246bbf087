//! The telemetry of the shop: spans, log records, events, and readings of instances and machines.

use super::incident::{LEAK_RELEASED, payment_version};
use super::instance::{Event, Reading};
use super::machine::Machine;
use serde_json::Value;
use std::borrow::Cow;

/// A service of the shop.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(in super::super) enum Service {
    Gateway,
    Checkout,
    Cart,
    Stock,
    Payment,
    Mail,
    /// Runs only in a shop with the memory leak.
    Thumbs,
}

/// What a service is written in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum Language {
    Java,
    Go,
    Node,
}

impl Service {
    pub(super) const ALL: [Service; 7] = [
        Service::Gateway,
        Service::Checkout,
        Service::Cart,
        Service::Stock,
        Service::Payment,
        Service::Mail,
        Service::Thumbs,
    ];

    pub(in super::super) fn name(self) -> &'static str {
        match self {
            Service::Gateway => "gateway",
            Service::Checkout => "checkout",
            Service::Cart => "cart",
            Service::Stock => "stock",
            Service::Payment => "payment",
            Service::Mail => "mail",
            Service::Thumbs => "thumbs",
        }
    }

    pub(in super::super) fn language(self) -> Language {
        match self {
            Service::Checkout | Service::Stock | Service::Thumbs => Language::Java,
            Service::Gateway | Service::Cart => Language::Go,
            Service::Payment | Service::Mail => Language::Node,
        }
    }

    /// The release that runs at a moment.
    pub(in super::super) fn version(self, at: i64) -> Cow<'static, str> {
        match self {
            Service::Gateway => "5.0.2".into(),
            Service::Checkout => "2.9.1".into(),
            Service::Cart => "3.4.0".into(),
            Service::Stock => "1.31.0".into(),
            Service::Payment => payment_version(at).into(),
            Service::Mail => "1.2.7".into(),
            Service::Thumbs => if at < LEAK_RELEASED { "3.2.4" } else { "3.3.0" }.into(),
        }
    }
}

/// The role of a span in a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum SpanKind {
    Server,
    Client,
    Producer,
    Consumer,
}

/// A span.
#[derive(Debug, Clone, PartialEq)]
pub(in super::super) struct Span {
    pub(in super::super) service: Service,
    /// Which of the two pods of its service.
    pub(in super::super) host: u8,
    pub(in super::super) version: Cow<'static, str>,
    pub(in super::super) trace_id: u128,
    pub(in super::super) id: u64,
    pub(in super::super) parent: Option<u64>,
    pub(in super::super) name: &'static str,
    pub(in super::super) kind: SpanKind,
    pub(in super::super) start: i64,
    pub(in super::super) end: i64,
    pub(in super::super) attributes: Vec<(&'static str, Value)>,
    /// Why it failed.
    pub(in super::super) error: Option<String>,
}

/// The severity of a log record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum Severity {
    Debug,
    Info,
    Warn,
    Error,
}

/// A log record.
#[derive(Debug, Clone, PartialEq)]
pub(in super::super) struct LogRecord {
    pub(in super::super) service: Service,
    pub(in super::super) host: u8,
    pub(in super::super) version: Cow<'static, str>,
    pub(in super::super) trace_id: u128,
    pub(in super::super) span_id: u64,
    pub(in super::super) time: i64,
    pub(in super::super) severity: Severity,
    pub(in super::super) body: String,
    pub(in super::super) attributes: Vec<(&'static str, Value)>,
}

/// Generated telemetry.
#[derive(Debug, Clone, PartialEq, Default)]
pub(in super::super) struct Emitted {
    pub(in super::super) spans: Vec<Span>,
    pub(in super::super) records: Vec<LogRecord>,
    pub(in super::super) readings: Vec<Reading>,
    pub(in super::super) events: Vec<Event>,
    pub(in super::super) machines: Vec<Machine>,
}

impl Emitted {
    /// Appends the number of a build to each version. A new build is deployed after each `lifetime`.
    pub(in super::super) fn number_builds(&mut self, lifetime: i64) {
        let spans = self.spans.iter_mut().map(|span| (span.start, &mut span.version));
        let records = self.records.iter_mut().map(|record| (record.time, &mut record.version));
        let readings = self.readings.iter_mut().map(|reading| (reading.time, &mut reading.instance.version));
        let events = self.events.iter_mut().map(|event| (event.time, &mut event.instance.version));
        for (time, version) in spans.chain(records).chain(readings).chain(events) {
            *version = format!("{version}-b{}", time / lifetime).into();
        }
    }

    /// Removes and returns what services have emitted by `now`; a span is emitted when it ends.
    pub(in super::super) fn take_known(&mut self, now: i64) -> Emitted {
        Emitted {
            spans: self.spans.extract_if(.., |span| span.end <= now).collect(),
            records: self.records.extract_if(.., |record| record.time <= now).collect(),
            readings: self.readings.extract_if(.., |reading| reading.time <= now).collect(),
            events: self.events.extract_if(.., |event| event.time <= now).collect(),
            machines: self.machines.extract_if(.., |machine| machine.time <= now).collect(),
        }
    }
}
