//! Exporters of all three signals that remember every yes, and the check that a collector shows each record once.

use crate::bucket::RECORDS_PER_REQUEST;
use serde_json::Value;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::api_client::search_all;
use testkit::http_client::{get, percent_encoded};
use tests::oracle::check_kept;
use tests::sample_load::{METRIC, as_records};
use tests::senders::exporters::{Balancer, ExportedData};
use tests::senders::{History, LoadPlan, Outcome, Senders, SentRequest};

/// Running exporters, in the order of [`ExportedData::ALL`].
pub(super) struct Load {
    name: String,
    senders: [(Senders, History); 3],
}

/// Requests that have all been acknowledged.
#[derive(Default)]
pub(super) struct Witness {
    /// The names of their sources begin with this, and no others do.
    name: String,
    sent: [Vec<SentRequest>; 3],
    pub(super) repeat_count: usize,
}

impl Load {
    pub(super) fn start(number: usize, balancer: &Balancer) -> Load {
        let name = format!("load{number:04}");
        let pause = Duration::from_millis(100);
        let records_per_request = RECORDS_PER_REQUEST;
        let plan = LoadPlan { name: name.clone(), senders: 3, records_per_request, requests_max: u64::MAX, pause };
        let start = |what| {
            let history = History::default();
            (Senders::start_exporters(balancer, what, &plan, &history), history)
        };
        Load { name, senders: ExportedData::ALL.map(start) }
    }

    /// For each signal, the requests that were acknowledged so far.
    pub(super) fn yeses(&self) -> [usize; 3] {
        self.senders.each_ref().map(|(_, history)| history.acknowledged_count())
    }

    /// For each signal, the requests that were repeated so far.
    pub(super) fn repeats(&self) -> [usize; 3] {
        self.senders.each_ref().map(|(_, history)| history.repeat_count())
    }

    #[track_caller]
    pub(super) fn stop(self) -> Witness {
        let repeat_count = self.repeats().iter().sum();
        let sent = self.senders.map(|(senders, history)| {
            senders.stop();
            history.so_far()
        });
        let failed = sent.iter().flatten().find(|sent| sent.outcome != Outcome::Acknowledged);
        assert_eq!(failed, None, "an exporter has had to drop a request");
        Witness { name: self.name, sent, repeat_count }
    }
}

impl Witness {
    pub(super) fn add(&mut self, other: Witness) {
        for (all, more) in self.sent.iter_mut().zip(other.sent) {
            all.extend(more);
        }
        self.repeat_count += other.repeat_count;
    }

    pub(super) fn record_counts(&self) -> [u64; 3] {
        self.sent.each_ref().map(|sent| sent.iter().map(|request| request.record_count).sum())
    }

    /// Says what is wrong, unless the process shows each record once, and calls its responses complete.
    pub(super) fn check(&self, web: SocketAddr) -> Result<(), String> {
        let mut faults = Vec::new();
        for (what, sent) in ExportedData::ALL.into_iter().zip(&self.sent) {
            let (found, lack) = self.find(what, web).map_err(|error| format!("{what:?}: {error}"))?;
            let kept = check_kept(sent, &found);
            if !kept.is_whole() || !lack.is_null() {
                faults.push(format!("{what:?}, cut short by {lack}: {kept}"));
            }
        }
        if faults.is_empty() { Ok(()) } else { Err(faults.join("\n")) }
    }

    /// The records of one signal, and what the response says that it lacks.
    fn find(&self, what: ExportedData, web: SocketAddr) -> io::Result<(Vec<Value>, Value)> {
        let query = format!("load.id:{}*", self.name);
        match what {
            ExportedData::Logs => search_all(web, &query).map(|found| (found.records, found.cut_short.into())),
            ExportedData::Spans => {
                let target = format!("/api/v1/spans/export?since=30d&q={}", percent_encoded(&query));
                let text = get(web, &target, DEADLINE)?.text();
                let mut spans = text.lines().map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()?;
                let end = spans.pop().unwrap_or_default();
                Ok((spans, if end["summary"].is_object() { end["summary"]["cut_short"].clone() } else { text.into() }))
            }
            ExportedData::Samples => {
                let query = percent_encoded(&format!("{METRIC}{{source=~\"{}.*\"}}[1d]", self.name));
                let response = get(web, &format!("/api/v1/query?query={query}"), DEADLINE)?.json()?;
                let lack = response.get("error").or(response.get("warnings")).cloned().unwrap_or_default();
                Ok((as_records(&response), lack))
            }
        }
    }
}
