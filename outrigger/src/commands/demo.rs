//! `outrigger demo`: sends the telemetry of a small simulated shop to a server, with incidents to find.
//!
//! The last hour is sent at once, then the shop runs until it is stopped. The data is generated in [`shop`]; nothing
//! here knows a store, and the server knows nothing of the demo.

mod otlp;
mod sender;
mod shop;
mod tour;

use crate::client::connection::{ConnectionArgs, OtlpArgs};
use crate::client::otlp::otlp_endpoint;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::signals::Signals;
use crate::terminal::note;
use basics::Timestamp;
use sender::{Body, Counts, Path, Sender};
use shop::incident::{HOUR, Incident, Incidents, MINUTE};
use shop::{Emitted, Shop};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tour::Tour;

/// Spans, and records, in one request: about a megabyte.
const BATCH: usize = 2_000;
/// How often the running shop sends its telemetry.
const INTERVAL: Duration = Duration::from_secs(1);
/// How long a demo that is stopped tries to send its last record.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Send the telemetry of a small demo shop: an hour of traces, logs and metrics with incidents to find, then more
/// until Ctrl-C.
#[derive(Debug, clap::Args)]
pub(crate) struct DemoArgs {
    #[command(flatten)]
    otlp: OtlpArgs,
    /// Incident to simulate; can be repeated [default: the first three]
    #[arg(long = "incident", value_name = "NAME")]
    incidents: Vec<Incident>,
    /// Simulate normal traffic, without incidents
    #[arg(long, conflicts_with = "incidents")]
    calm: bool,
    /// Deploy a new build of every service (2.9.1-b1 and so on) at this interval, to try `outrigger gate`; in minutes,
    /// or a duration such as 1h
    #[arg(long, value_name = "INTERVAL", value_parser = whole_minutes)]
    deploy_every: Option<i64>,
    /// Send one hour of history and exit
    #[arg(long)]
    once: bool,
    /// Random seed, to generate the same data on every run apart from timestamps
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Simulated requests per second; each produces about seven spans and three log records
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..=200))]
    rate: u32,
    #[command(flatten)]
    connection: ConnectionArgs,
}

fn whole_minutes(text: &str) -> Result<i64, &'static str> {
    let ms = basics::quantity::parse_duration_ms::<i64>(text).ok().filter(|ms| ms % 60_000 == 0);
    let minutes = ms.map(|ms| ms / 60_000).or_else(|| text.parse().ok());
    minutes.filter(|minutes| (1..=1_440).contains(minutes)).ok_or("expected whole minutes from 1m to 1d")
}

/// `outrigger demo`
pub(crate) async fn run(args: DemoArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    let sender = Sender(otlp_endpoint(&args.connection, &args.otlp).await?);
    let opened = Timestamp(now()?.0.saturating_sub(HOUR));
    let incidents = if args.calm { Incidents::NONE } else { Incidents::new(&args.incidents) };
    let mut live = Live {
        shop: Shop::new(args.seed.unwrap_or_else(|| fastrand::u64(..)), args.rate).with(incidents),
        emitted: Emitted::default(),
        opened,
        build_lifetime: args.deploy_every.map(|minutes| minutes * MINUTE),
        sender,
        spans: Counts::default(),
        records: Counts::default(),
        samples: Counts::default(),
    };
    live.send_until(HOUR).await?;
    if args.once {
        live.mark_shutdown().await?;
    }
    let tour = Tour { opened, url: &connection.url };
    crate::terminal::print(&format!("{}\n{}", live.account(), tour.text(incidents)))?;
    if args.once {
        return Ok(());
    }
    let mut signals = Signals::listen()?;
    let add = FollowUp::new("slo add").argument("checkout").argument("99.9");
    note(&format!("to see what the incidents cost in error budget, run `{add}` and open the SLOs page"));
    note("sending live traffic; press Ctrl-C to stop");
    let mut tick = tokio::time::interval(INTERVAL);
    loop {
        let send = async {
            tick.tick().await;
            live.send_until(now()?.0.saturating_sub(opened.0)).await
        };
        // A signal also ends a request that waits for the server.
        tokio::select! {
            _ = signals.next() => break,
            sent = send => sent?,
        }
    }
    // The server may be the reason why the demo is stopped.
    if !matches!(tokio::time::timeout(SHUTDOWN_TIMEOUT, live.mark_shutdown()).await, Ok(Ok(()))) {
        note("the server was not told that the shop has closed, and may open an incident");
    }
    note(&live.account());
    Ok(())
}

fn now() -> Result<Timestamp, Failure> {
    let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH);
    let nanos = since_1970.ok().and_then(|since| i64::try_from(since.as_nanos()).ok());
    nanos.map(Timestamp).ok_or_else(|| Failure::usage("the system clock is not set".to_owned()))
}

/// A running shop and its sender.
struct Live {
    shop: Shop,
    /// Telemetry that is generated but has not ended yet.
    emitted: Emitted,
    opened: Timestamp,
    build_lifetime: Option<i64>,
    sender: Sender,
    spans: Counts,
    records: Counts,
    samples: Counts,
}

impl Live {
    /// Sends everything that has ended by `moment`, in batches.
    async fn send_until(&mut self, moment: i64) -> Result<(), Failure> {
        while self.shop.open_until(moment, &mut self.emitted) {
            if self.emitted.spans.len() >= BATCH {
                self.send(moment).await?;
            }
        }
        self.send(moment).await
    }

    async fn send(&mut self, moment: i64) -> Result<(), Failure> {
        let mut known = self.emitted.take_known(moment);
        if let Some(lifetime) = self.build_lifetime {
            known.number_builds(lifetime);
        }
        for spans in known.spans.chunks(BATCH) {
            let sent =
                self.sender.send(Path::Traces, Body::protobuf(otlp::spans(spans, self.opened)), spans.len()).await?;
            self.spans.add(sent);
        }
        for records in known.records.chunks(BATCH) {
            let sent = self
                .sender
                .send(Path::Logs, Body::protobuf(otlp::records(records, self.opened)), records.len())
                .await?;
            self.records.add(sent);
        }
        let events = otlp::events(&known.events, self.opened);
        self.records.add(self.sender.send(Path::Logs, Body::json(&events), known.events.len()).await?);
        let (body, count) = otlp::metrics(&known, self.opened);
        self.samples.add(self.sender.send(Path::Metrics, Body::json(&body), count).await?);
        Ok(())
    }

    /// Says that the shop closes on purpose, so that its silence opens no incident.
    async fn mark_shutdown(&mut self) -> Result<(), Failure> {
        let sent = self.sender.send(Path::Logs, Body::json(&otlp::shutdown(now()?)), 1).await?;
        self.records.add(sent);
        Ok(())
    }

    /// A summary of what was sent and what was refused.
    fn account(&self) -> String {
        let spans = self.spans;
        let records = self.records;
        let sent = format!("{} requests: {} spans, {} log records", self.shop.requests(), spans.taken, records.taken);
        match spans.refused + records.refused + self.samples.refused {
            0 => sent,
            _ if self.samples.refused > 0 => format!(
                "{sent}; the server refused {} spans, {} log records and {} samples, see /api/v1/ingest",
                spans.refused, records.refused, self.samples.refused
            ),
            _ => format!(
                "{sent}; the server refused {} spans and {} log records, see /api/v1/ingest",
                spans.refused, records.refused
            ),
        }
    }
}

impl Counts {
    fn add(&mut self, more: Counts) {
        self.taken += more.taken;
        self.refused += more.refused;
    }
}
