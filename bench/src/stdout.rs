//! `bench stdout`: the processor time of a record that arrives as a line of JSON, over that of the same record with its fields.
//!
//! Each form is sent to a collector of its own, and is measured until all of it is in parts.
//!
//! Start at [`run`].

use crate::day::{Day, DayRun, DaySettings, SPAN, TIMEOUT, yesterday};
use crate::fleet::protobuf::{attribute, int, put_bytes, put_fixed64, put_message, put_number, put_text, text};
use crate::fleet::random::Random;
use crate::report::scratch_dir;
use basics::Timestamp;
use model::Signal;
use std::io;
use testkit::api_client::search_all;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

const RECORDS: u64 = 2_000_000;
const BATCH_RECORDS: u64 = 500;
const SERVICES: u64 = 60;
/// One record in this many is an error with a stack trace.
const ERROR_EVERY: u64 = 200;
const STACK: [&str; 4] = [
    "java.net.SocketTimeoutException: Read timed out",
    "at shop.payment.Gateway.charge(Gateway.java:88)",
    "at shop.payment.Payments.pay(Payments.java:41)",
    "at shop.web.Checkout.post(Checkout.java:127)",
];

/// How the records are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    /// As an SDK sends them.
    Fields,
    /// As an agent sends the lines of a logger.
    Line,
}

struct Records {
    form: Form,
    records: u64,
    start: Timestamp,
}

/// Measures both forms.
pub fn run() -> io::Result<()> {
    let records = RECORDS;
    let scratch = scratch_dir()?;
    let settings = DaySettings { records, head_age: Some("20s".to_owned()), ..DaySettings::default() };
    let mut run = DayRun::begin("stdout", "logs", &settings, scratch.path())?;
    let mut measure = |form: Form| {
        let plan = ProcessPlan { data_dir: scratch.path().join(format!("{form:?}")), ..run.plan.clone() };
        let process = OutriggerProcess::start_accepting(&plan, TIMEOUT).map_err(io::Error::other)?;
        let stored = run.store_in(&plan.data_dir, &process, &Records { form, records, start: yesterday() })?;
        let errors = search_all(process.web, "level:error trace_id:* exception.type:*")?.records.len() as u64;
        process.terminate(TIMEOUT).map_err(io::Error::other)?;
        if errors == records.div_ceil(ERROR_EVERY) {
            Ok(stored)
        } else {
            Err(io::Error::other(format!("{form:?}: {errors} errors were found among {records} records")))
        }
    };
    let fields = measure(Form::Fields)?;
    let line = measure(Form::Line)?;
    run.put("stdout_fields_cpu_s_per_million", format!("{:.3}", fields.cpu_per_million));
    run.put("stdout_line_cpu_s_per_million", format!("{:.3}", line.cpu_per_million));
    run.put("stdout_cpu_over_fields", format!("{:.2}", line.cpu_per_million / fields.cpu_per_million));
    run.put("stdout_bytes_over_fields", format!("{:.2}", line.size.over(fields.size)));
    run.end(0)
}

impl Day for Records {
    const SIGNAL: Signal = Signal::Logs;
    const PATH: &'static str = "/v1/logs";

    fn start(&self) -> Timestamp {
        self.start
    }

    fn records(&self) -> u64 {
        self.records
    }

    fn batches(&self) -> u64 {
        self.records.div_ceil(BATCH_RECORDS)
    }

    fn batch(&self, number: u64) -> Vec<Vec<u8>> {
        let mut resource = Vec::new();
        let mut scope = Vec::new();
        let mut logs = Vec::new();
        let mut request = Vec::new();
        put_message(&mut resource, 1, &attribute("service.name", &text(&format!("service-{}", number % SERVICES))));
        for record in number * BATCH_RECORDS..self.records.min((number + 1) * BATCH_RECORDS) {
            put_message(&mut scope, 2, &self.record(record));
        }
        put_message(&mut logs, 1, &resource);
        put_message(&mut logs, 2, &scope);
        put_message(&mut request, 1, &logs);
        vec![request]
    }
}

impl Records {
    fn record(&self, number: u64) -> Vec<u8> {
        // Whole milliseconds, as most loggers write them.
        let nanos = self.start.0.cast_unsigned() + number * SPAN.as_secs() * 1_000 / self.records * 1_000_000;
        let trace = u128::from_be_bytes(Random::new(number / 4).bytes16());
        let span = Random::new(!number).next();
        let order = span % 10_000_000;
        let took = span / 7 % 900;
        let user = format!("u-{}", span / 11 % 50_000);
        let is_error = number.is_multiple_of(ERROR_EVERY);
        let message = match number % 3 {
            _ if is_error => format!("payment for order {order} failed"),
            0 => format!("order {order} accepted with {} articles", took % 9),
            1 => format!("stock reserved for order {order}"),
            _ => "request completed".to_owned(),
        };
        let level = if is_error { "ERROR" } else { "INFO" };
        let thread = format!("worker-{}", span % 16);
        let mut out = Vec::new();
        put_fixed64(&mut out, 1, nanos);
        put_fixed64(&mut out, 11, nanos);
        if self.form == Form::Line {
            let stack = if is_error { format!(r#","stack_trace":"{}""#, STACK.join(r"\n\t")) } else { String::new() };
            let line = format!(
                r#"{{"@timestamp":"{}","level":"{level}","message":"{message}","logger":"shop.Orders","thread":"{thread}","user":"{user}","took_ms":{took},"trace_id":"{trace:032x}","span_id":"{span:016x}"{stack}}}"#,
                Timestamp(nanos.cast_signed())
            );
            put_message(&mut out, 5, &text(&line));
            return out;
        }
        put_number(&mut out, 2, if is_error { 17 } else { 9 });
        put_text(&mut out, 3, level);
        put_message(&mut out, 5, &text(&message));
        let mut attributes = vec![
            ("logger", text("shop.Orders")),
            ("thread", text(&thread)),
            ("user", text(&user)),
            ("took_ms", int(took)),
        ];
        if is_error {
            attributes.push(("exception.type", text("java.net.SocketTimeoutException")));
            attributes.push(("exception.message", text("Read timed out")));
            attributes.push(("exception.stacktrace", text(&STACK.join("\n\t"))));
        }
        for (key, value) in &attributes {
            put_message(&mut out, 6, &attribute(key, value));
        }
        put_bytes(&mut out, 9, &trace.to_be_bytes());
        put_bytes(&mut out, 10, &span.to_be_bytes());
        out
    }
}
