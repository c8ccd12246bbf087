//! Starts the programs that are compared, each with a port and a folder of its own.

use crate::harness::OURS;
use crate::harness::server::{Readiness, Server, service_command};
use crate::harness::victoria::VICTORIA_METRICS;
use crate::harness::waiting::TIMEOUT;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};
use testkit::http_client::{self, HttpConnection};
use testkit::{real_input_dir, reserve_address};

pub(super) const NO_SCRAPING: &str = "scrape_configs: []";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Side {
    Outrigger,
    VictoriaMetrics,
    Prometheus,
}

impl Side {
    pub(super) const ALL: [Side; 3] = [Side::Outrigger, Side::VictoriaMetrics, Side::Prometheus];

    pub(super) fn name(self) -> &'static str {
        match self {
            Side::Outrigger => OURS,
            Side::VictoriaMetrics => VICTORIA_METRICS.name,
            Side::Prometheus => "Prometheus",
        }
    }

    /// Starts the program in its folder below `dir`. Outrigger and Prometheus scrape what `prometheus_yml` says.
    pub(super) fn start(self, dir: &Path, prometheus_yml: &str) -> io::Result<Server> {
        let folder = dir.join(self.name());
        fs::create_dir_all(&folder)?;
        fs::write(folder.join("prometheus.yml"), prometheus_yml)?;
        let address = reserve_address()?;
        match self {
            Side::Outrigger => {
                let config = format!(
                    "collector:
  scrape: {{ files: [prometheus.yml] }}
  http: {{ listen: '{address}' }}
  otlp: {{ grpc: {{ listen: '127.0.0.1:0' }}, http: {{ listen: '127.0.0.1:0' }} }}
"
                );
                let mut command = service_command("collector", &config, &folder)?;
                Server::start(&mut command, &folder, address, Readiness::Path("/readyz"))
            }
            Side::VictoriaMetrics => VICTORIA_METRICS.start(&folder, 31),
            Side::Prometheus => {
                // The suite `discovery` builds Prometheus 3. Debian's cannot discover pods.
                let mut command = Command::new(real_input_dir().join("discovery/prometheus"));
                command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
                command.args(["--web.enable-remote-write-receiver", &format!("--web.listen-address={address}")]);
                Server::start(&mut command, &folder, address, Readiness::Path("/-/ready"))
            }
        }
    }

    /// The directory of its stored samples. That of Outrigger has no write-ahead log.
    pub(super) fn store(self, dir: &Path) -> PathBuf {
        let data = dir.join(self.name()).join("data");
        if self == Side::Outrigger { data.join("metrics") } else { data }
    }

    /// Makes the server write the samples that are in memory to its store.
    pub(super) fn flush(self, server: &Server) -> io::Result<()> {
        let response = match self {
            // A backup seals all heads.
            Side::Outrigger => {
                HttpConnection::connect(server.address, TIMEOUT)?.request("POST", "/api/v1/backup", &[], &[])?
            }
            Side::VictoriaMetrics => http_client::get(server.address, "/internal/force_flush", TIMEOUT)?,
            Side::Prometheus => return Ok(()),
        };
        if response.status != 200 {
            return Err(io::Error::other(format!("{} did not flush: {}", self.name(), response.text())));
        }
        Ok(())
    }
}
