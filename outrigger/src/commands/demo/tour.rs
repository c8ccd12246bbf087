//! The text printed after the last hour is sent: where to see each incident, in the web UI and in the terminal.

use super::shop::incident::{Incident, Incidents, MINUTE};
use crate::client::api::encoded;
use crate::output::follow_up::FollowUp;
use crate::output::times::second;
use basics::Timestamp;
use service::json::Time;
use std::time::Duration;

/// The inputs of the text.
pub(super) struct Tour<'a> {
    /// When the shop opened.
    pub(super) opened: Timestamp,
    /// The URL of the web UI.
    pub(super) url: &'a str,
}

/// What one incident looks like.
struct TourStop {
    title: &'static str,
    /// A query for its spans.
    spans: &'static str,
    /// A query for its log records.
    records: &'static str,
}

/// The time before an incident that is shown with it. The previous incident has ended by then.
const BEFORE: Duration = Duration::from_secs(300);

fn stop_at(incident: Incident) -> TourStop {
    match incident {
        Incident::SlowDatabase => TourStop {
            title: "Pages load slowly",
            spans: "service:stock duration>500ms db.system.name:postgresql",
            records: "service:stock level:warn took",
        },
        Incident::FailingRelease => TourStop {
            title: "Orders fail",
            spans: "service:payment status:error kind:server",
            records: "service:payment level:error charge",
        },
        Incident::RetryStorm => TourStop {
            title: "Carts fail to load",
            spans: "service:gateway name=\"GET /cart\" status:error",
            records: "service:cart level:error",
        },
        Incident::SlowTenant => TourStop {
            title: "Invoices are slow for one customer",
            spans: "service:checkout name=\"GET /invoices\" duration>1s",
            records: "service:checkout level:warn \"slow query\"",
        },
        Incident::MemoryLeak => TourStop {
            title: "Product pages fail every few minutes",
            spans: "service:gateway server.address=thumbs status:error",
            records: "service:gateway level:error thumbnail",
        },
        Incident::PoisonMessage => TourStop {
            title: "One confirmation is never sent",
            spans: "service:mail status:error",
            records: "service:mail level:error",
        },
    }
}

impl Tour<'_> {
    /// A few lines for each incident.
    pub(super) fn text(&self, incidents: Incidents) -> String {
        let url = self.url.trim_end_matches('/');
        let mut text = String::new();
        for incident in incidents.iter() {
            let TourStop { title, spans, records } = stop_at(incident);
            let times = incident.times();
            let start = self.minute_at(times.start).saturating_sub(BEFORE);
            let mut page = format!("start={}", encoded(&start.to_string()));
            let end = (!incident.lasts()).then(|| self.minute_at(times.end + MINUTE));
            if let Some(end) = end {
                page.push_str(&format!("&end={}", encoded(&end.to_string())));
            }
            let findings = command("findings", start, end);
            let traces = command("traces", start, end).argument(spans);
            let logs = command("logs", start, end).argument(records);
            text.push_str(&format!(
                "\n{title}\n  {url}/ui/services?{page}\n  {url}/ui/logs?q={}&{page}\n  {findings}\n  {traces}\n  {logs}\n",
                encoded(records),
            ));
        }
        text
    }

    /// Converts nanoseconds since the shop opened to the start of that minute.
    fn minute_at(&self, since_opened: i64) -> Timestamp {
        Timestamp(self.opened.0.saturating_add(since_opened) / MINUTE * MINUTE)
    }
}

fn command(name: &str, start: Timestamp, end: Option<Timestamp>) -> FollowUp {
    let command = FollowUp::new(name).option("start", second(Time::new(start)));
    match end {
        Some(end) => command.option("end", second(Time::new(end))),
        None => command,
    }
}

#[cfg(test)]
mod tests;
