//! `bench gateway`: the CPU time for a gateway's access log beside that for other lines, and for its page beside the Services page.
//!
//! The other lines are the same, with names for their fields that no gateway has. Routes and clients are drawn evenly, so nearly
//! each request is a new pair of both.
//!
//! Start at [`measure`].

use crate::harness::client::{QueryClient, same};
use crate::harness::load::{OTLP_LOGS, send_all};
use crate::harness::process::{process_cpu, read_metric, with_cpu};
use crate::harness::server::start_collector;
use crate::harness::stats::{millis, seconds_per_million};
use crate::harness::time::now;
use crate::harness::waiting::{wait_idle, wait_until};
use crate::harness::{OURS, Run};
use crate::workloads::random::Random;
use crate::workloads::requests::otlp_of_lines;
use basics::Timestamp;
use clap::{Parser, value_parser};
use std::path::Path;
use std::time::Duration;
use std::{fs, io};
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

const ROUNDS: u32 = 3;
const ROUTES: usize = 500;
const CLIENTS: usize = 50_000;
const REQUEST_LINES: u64 = 1_000;
const PERIOD: Duration = Duration::from_hours(1);
const CONFIG: &str = "  logs: { head_age: 30s }\n  traces: { head_age: 30s }\n  query: { timeout: 2m }\n";

/// The settings of a run.
#[derive(Debug, Parser)]
pub(crate) struct GatewaySettings {
    /// Lines that each side gets in a round.
    #[arg(long, default_value_t = 1_000_000, value_parser = value_parser!(u64).range(100..))]
    records: u64,
}

/// A sender of lines.
struct Sender {
    service: &'static str,
    /// The start of the names of the fields that tell a gateway.
    prefix: &'static str,
    /// The signals that its lines are stored as.
    signals: &'static [&'static str],
}

const GATEWAY: Sender = Sender { service: "edge", prefix: "upstream", signals: &["logs", "spans"] };
const OTHER: Sender = Sender { service: "shop", prefix: "supplier", signals: &["logs"] };

pub(crate) fn measure(settings: &GatewaySettings, run: &mut Run) -> io::Result<()> {
    let records = run.size(settings.records);
    let start = now().saturating_sub(PERIOD);
    for round in 0..run.rounds(ROUNDS) {
        let gateway = GATEWAY.load(records, start, &run.dir().join(format!("gateway-{round}")))?;
        let gateway_cpu = process_cpu(gateway.id())?;
        let other = OTHER.load(records, start, &run.dir().join(format!("other-{round}")))?;
        let table = run.table("CPU s per million lines");
        table.add("ingestion", "access log", seconds_per_million(gateway_cpu, records));
        table.add("ingestion", "other lines", seconds_per_million(process_cpu(other.id())?, records));
        measure_pages(&gateway, records, start, run)?;
    }
    Ok(())
}

fn measure_pages(process: &OutriggerProcess, records: u64, start: Timestamp, run: &mut Run) -> io::Result<()> {
    let mut client = QueryClient::connect(process.web)?;
    let range = format!("start={}", percent_encoded(&start.saturating_sub(PERIOD).to_string()));
    let (routes, routes_cpu) = with_cpu(process.id(), || {
        client.ask("routes", &format!("/api/v1/services/routes?service={}&{range}", GATEWAY.service))
    })?;
    let counts = routes["routes"].as_array().into_iter().flatten().filter_map(|route| route["requests"].as_u64());
    same("routes", &counts.sum(), &records)?;
    let (_, services_cpu) = with_cpu(process.id(), || {
        client.ask("services", &format!("/api/v1/services?{range}"))?;
        client.ask("graph", &format!("/api/v1/services/graph?{range}"))
    })?;
    let table = run.table("CPU ms");
    table.add("routes and clients", OURS, millis(routes_cpu));
    table.add("services and graph", OURS, millis(services_cpu));
    Ok(())
}

impl Sender {
    /// Starts a collector, sends the lines, and waits until it has flushed and merged them.
    fn load(&self, records: u64, start: Timestamp, dir: &Path) -> io::Result<OutriggerProcess> {
        fs::create_dir(dir)?;
        let plan = ProcessPlan { collector_yaml: CONFIG.to_owned(), ..ProcessPlan::in_dir(dir) };
        let process = start_collector(&plan)?;
        send_all(process.otlp_http, records.div_ceil(REQUEST_LINES), |sender, request| {
            let mut random = Random::new(request);
            let mut lines = Vec::new();
            for number in request * REQUEST_LINES..records.min((request + 1) * REQUEST_LINES) {
                let time = start.saturating_add(PERIOD.mul_f64(number as f64 / records as f64));
                lines.push((time, self.line(time, &mut random)));
            }
            sender.send(OTLP_LOGS, &otlp_of_lines(self.service, lines.into_iter()))
        })?;
        for signal in self.signals {
            wait_until(&format!("the last part of {signal}"), || {
                Ok(read_metric(&process, &format!("outrigger_part_records{{signal=\"{signal}\"}}"))? >= records)
            })?;
        }
        wait_idle(process.id(), &plan.data_dir)?;
        Ok(process)
    }

    /// A line of nginx in JSON.
    fn line(&self, time: Timestamp, random: &mut Random) -> String {
        let route = random.pick(ROUTES);
        let client = random.pick(CLIENTS);
        let status = match random.pick(100) {
            0 => 502,
            1..3 => 429,
            _ => 200,
        };
        let seconds = random.log_normal(0.02);
        let request = format!(r#""route":"route-{route}","path":"/items/{}","status":{status}"#, random.pick(100_000));
        let address = format!(r#""remote_addr":"10.0.{}.{}""#, client / 256, client % 256);
        let prefix = self.prefix;
        let upstream = format!(r#""{prefix}_addr":"pool-{}:80","{prefix}_response_time":"{seconds:.3}""#, route % 20);
        format!(
            r#"{{"time":"{time}",{address},"method":"GET",{request},"request_time":{:.3},{upstream}}}"#,
            seconds + 0.001
        )
    }
}
