//! `bench metrics --scrape`: Outrigger and Prometheus scrape the same 100 targets of 1,000 series, one after the other.
//!
//! - `scrape_cpu_ratio_prom`: our CPU time over that of Prometheus, from the start of the process;
//! - `scrape_memory_ratio_prom`: the same for the peak of resident memory.
//!
//! Pages are compressed, as those of Go's exporters are. The run fails unless each side has stored every series.

use super::series::{Day, JOBS};
use super::sides::{Side, Sides};
use super::{MANY_SERIES, wait_counted};
use crate::day::mib;
use crate::process::{process_cpu, process_peak_memory_kib};
use crate::report::{Report, scratch_dir};
use codecs::inflate::Coding;
use std::fmt::Write as _;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

const TARGETS: usize = 100;
const PAGE_SERIES: usize = MANY_SERIES / TARGETS;
const FAMILY_SERIES: usize = 20;
/// Pages of a target that each side gets.
const SCRAPES: usize = 40;
const INTERVAL: Duration = Duration::from_secs(3);

/// Measures, and prints each figure once.
pub fn run() -> io::Result<()> {
    let dir = scratch_dir()?;
    let mut report = Report::begin("metrics-scrape", dir.path());
    report.line(&format!("{TARGETS} targets of {PAGE_SERIES} series, {SCRAPES} scrapes of each, {INTERVAL:?} apart"));
    let mut sides = Sides::start(dir.path())?;
    let pages = Arc::new(pages());
    let mut measure = |side: Side| -> io::Result<[f64; 2]> {
        let served = Arc::new(AtomicUsize::new(0));
        sides.prometheus_yml = config(serve(pages.clone(), served.clone())?);
        sides.only(side)?;
        // Prometheus begins five seconds after its start.
        for _ in 0..20 * SCRAPES {
            if served.load(Ordering::Relaxed) < TARGETS * SCRAPES {
                thread::sleep(INTERVAL / 10);
            }
        }
        let id = sides.process(side);
        let samples = served.load(Ordering::Relaxed) * PAGE_SERIES;
        let cpu_us = process_cpu(id)?.as_secs_f64() * 1e6 / samples as f64;
        let memory = mib(process_peak_memory_kib(id)?);
        wait_counted(sides.address(side))?;
        report.line(&format!("{}: {samples} samples, {cpu_us:.3} us CPU each, {memory:.0} MiB at most", side.name()));
        Ok([cpu_us, memory])
    };
    let ours = measure(Side::Outrigger)?;
    let theirs = measure(Side::Prometheus)?;
    let ratio = |statistic: usize| format!("{:.3}", ours[statistic] / theirs[statistic]);
    report.end(&[("scrape_cpu_ratio_prom", ratio(0)), ("scrape_memory_ratio_prom", ratio(1))], 0)
}

fn config(exporter: SocketAddr) -> String {
    let targets: Vec<String> = (0..TARGETS).map(|number| {
        let job = number % JOBS;
        let location = format!("cluster: eu-1, namespace: shop, pod: service-{job}-{:x}", number * 7_919);
        format!(
            "{{ targets: ['{exporter}'], labels: {{ job: service-{job}, instance: '10.0.0.{number}:9090', {location} }} }}"
        )
    }).collect();
    let job = format!("job_name: all, scrape_interval: {INTERVAL:?}, static_configs: [{}]", targets.join(", "));
    format!("scrape_configs: [{{ {job} }}]\n")
}

/// The responses for one scrape after the other.
fn pages() -> Vec<Vec<u8>> {
    // Every tenth series of a day, which has all kinds of values.
    let mut day = Day::new(10 * PAGE_SERIES);
    let mut page = || {
        let mut text = String::new();
        for (number, value) in day.values().step_by(10).enumerate() {
            let name = format!("bench_metric_{}", number / FAMILY_SERIES);
            if number % FAMILY_SERIES == 0 {
                text += &format!("# HELP {name} What the benchmark counts.\n# TYPE {name} gauge\n");
            }
            let method = ["GET", "POST"][number % 2];
            let route = number % FAMILY_SERIES;
            let status = 200 + number % 3;
            writeln!(
                text,
                "{name}{{method=\"{method}\",route=\"/api/v1/things/{route}\",status=\"{status}\"}} {value}"
            )
            .expect("a string takes any text");
        }
        let body = codecs::deflate::deflate(Coding::Gzip, text.as_bytes()).expect("gzip is a coding");
        let headers = "content-type: text/plain; version=0.0.4\r\ncontent-encoding: gzip";
        [format!("HTTP/1.1 200 OK\r\n{headers}\r\ncontent-length: {}\r\n\r\n", body.len()).into_bytes(), body].concat()
    };
    (0..SCRAPES).map(|_| page()).collect()
}

/// Starts an exporter that runs until the benchmark ends.
fn serve(pages: Arc<Vec<Vec<u8>>>, served: Arc<AtomicUsize>) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let pages = pages.clone();
            let served = served.clone();
            thread::spawn(move || respond(&stream, &pages, &served));
        }
    });
    Ok(address)
}

fn respond(mut stream: &TcpStream, pages: &[Vec<u8>], served: &AtomicUsize) -> io::Result<()> {
    for line in BufReader::new(stream).lines() {
        if line?.is_empty() {
            stream.write_all(&pages[served.fetch_add(1, Ordering::Relaxed) / TARGETS % pages.len()])?;
        }
    }
    Ok(())
}
