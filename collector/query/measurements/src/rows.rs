//! The rows of the catalogue, by area.

mod infrastructure;
mod processes;
mod queues;
mod saturation;

use crate::measurement::Measurement;
use crate::source::Source;

/// The measurements that one page shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Area {
    /// Hosts, and the objects of Kubernetes. docs/reference/infrastructure.md is generated from its rows.
    Infrastructure,
    /// The runtimes, pools and circuit breakers of services and gateways. docs/reference/runtimes.md lists its metrics.
    Processes,
    /// Further usage and limits, and scraped targets. docs/reference/findings.md lists its metrics.
    Saturation,
    /// Queues. docs/reference/findings.md lists its metrics.
    Queues,
}

impl Area {
    /// All of them.
    pub const ALL: [Area; 4] = [Area::Infrastructure, Area::Processes, Area::Saturation, Area::Queues];

    /// Its rows.
    pub fn sources(self) -> &'static [Source] {
        match self {
            Area::Infrastructure => infrastructure::SOURCES,
            Area::Processes => processes::SOURCES,
            Area::Saturation => saturation::SOURCES,
            Area::Queues => queues::SOURCES,
        }
    }

    /// Its measurements, in the order of the rows.
    pub fn measurements(self) -> Vec<Measurement> {
        let mut all: Vec<Measurement> = self.sources().iter().map(|source| source.measurement).collect();
        all.dedup();
        all
    }
}

impl Measurement {
    /// Its rows. For each subject, the first that has current data counts.
    pub fn sources(self) -> impl Iterator<Item = &'static Source> {
        Area::ALL.into_iter().flat_map(Area::sources).filter(move |source| source.measurement == self)
    }
}
