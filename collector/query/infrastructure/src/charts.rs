//! Writes the PromQL for the charts of a host, a workload or some pods, under the names and labels that their series have.

use crate::object::{container_labels, label_in, name_labels, namespace_labels, quoted, scope_matchers};
use crate::timeline::Timeline;
use measurements::{Detail, Measurement, Source, Subject};
use std::collections::BTreeSet;

/// The charts, each with its unit and its measurements.
const CHARTS: [(&str, &str, &[Measurement]); 10] = [
    ("cpu", "ratio", &[Measurement::HostCpu]),
    ("memory", "ratio", &[Measurement::HostMemory]),
    ("disk", "ratio", &[Measurement::DiskBytes]),
    ("load", "count", &[Measurement::HostLoad]),
    ("network", "bytes_per_second", &[Measurement::NetworkReceived, Measurement::NetworkSent]),
    ("replicas", "count", &[Measurement::ReadyPods, Measurement::DesiredPods]),
    ("cpu", "cores", &[Measurement::ContainerCpu, Measurement::ContainerCpuLimit]),
    ("memory", "bytes", &[Measurement::ContainerMemory, Measurement::ContainerMemoryLimit]),
    ("restarts", "count", &[Measurement::Restarts]),
    ("volume", "ratio", &[Measurement::VolumeBytes]),
];

/// A chart with data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chart {
    /// What it shows, such as `cpu`.
    pub name: &'static str,
    /// `ratio`, `cores`, `bytes`, `bytes_per_second` or `count`.
    pub unit: &'static str,
    /// Its lines.
    pub queries: Vec<ChartQuery>,
}

/// Some lines of a chart.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChartQuery {
    /// What they show.
    pub measurement: Measurement,
    /// PromQL.
    pub query: String,
    /// The same for a panel or an alert. It also selects the pods that are not charted, and those of later rollouts.
    pub lasting_query: String,
    /// The namespace of its series; empty for those of a host.
    pub namespace: String,
    /// The labels of its result, which name the lines.
    pub legend: Vec<&'static str>,
}

/// Series that one query can select.
struct Group {
    source: &'static Source,
    scope: Vec<String>,
    namespace: String,
    name_label: Option<&'static str>,
    legend: Vec<&'static str>,
    names: BTreeSet<String>,
}

/// The charts that show these series. `successors` is a pattern for the pods that they stand for, if they stand for any.
pub(crate) fn charts(timelines: &[&Timeline], successors: Option<&str>) -> Vec<Chart> {
    let mut charts = Vec::new();
    for (name, unit, measurements) in CHARTS {
        let mut groups: Vec<Group> = Vec::new();
        for measurement in measurements {
            for timeline in timelines.iter().filter(|timeline| timeline.source.measurement == *measurement) {
                add(&mut groups, timeline);
            }
        }
        if !groups.is_empty() {
            let queries = groups.into_iter().map(|group| group.into_query(successors)).collect();
            charts.push(Chart { name, unit, queries });
        }
    }
    charts
}

fn add(groups: &mut Vec<Group>, timeline: &Timeline) {
    let Timeline { source, labels, .. } = timeline;
    let vocabulary = source.sender().vocabulary;
    let scope = scope_matchers(source, labels);
    let name_label = label_in(labels, name_labels(source.subject, vocabulary));
    let name = name_label.map(|label| labels.get(label).to_owned());
    let is_its_group = |group: &&mut Group| {
        std::ptr::eq(group.source, *source) && group.scope == scope && group.name_label == name_label
    };
    if let Some(group) = groups.iter_mut().find(is_its_group) {
        group.names.extend(name);
        return;
    }
    let legend = match (source.subject, source.detail) {
        (Subject::Container, _) => {
            name_label.into_iter().chain(label_in(labels, container_labels(vocabulary))).collect()
        }
        (Subject::Claim, _) => Vec::from_iter(name_label),
        (_, Detail::Label(label)) => vec![label],
        _ => Vec::new(),
    };
    let namespace = label_in(labels, namespace_labels(vocabulary)).map_or("", |label| labels.get(label));
    let is_of_host = matches!(source.subject, Subject::Host | Subject::Node);
    let namespace = if is_of_host { String::new() } else { namespace.to_owned() };
    groups.push(Group { source, scope, namespace, name_label, legend, names: BTreeSet::from_iter(name) });
}

impl Group {
    fn into_query(self, successors: Option<&str>) -> ChartQuery {
        let mut matchers = Vec::new();
        match (self.name_label, self.names.first()) {
            (Some(label), Some(only)) if self.names.len() == 1 => matchers.push(format!("{label}={}", quoted(only))),
            (Some(label), _) => {
                let patterns: Vec<String> = self.names.iter().map(|name| escape(name)).collect();
                matchers.push(format!("{label}=~{}", quoted(&patterns.join("|"))));
            }
            // This is the host without a name.
            (None, _) => matchers.extend(["instance=\"\"".to_owned(), "k8s_node_name=\"\"".to_owned()]),
        }
        let query = self.query(&matchers);
        let lasting_query = match (self.source.subject, self.name_label, successors) {
            (Subject::Pod | Subject::Container, Some(label), Some(pattern)) => {
                self.query(&[format!("{label}=~{}", quoted(pattern))])
            }
            _ => query.clone(),
        };
        let Group { source, namespace, legend, .. } = self;
        ChartQuery { measurement: source.measurement, query, lasting_query, namespace, legend }
    }

    /// The PromQL for the series in its scope that have these matchers.
    fn query(&self, matchers: &[String]) -> String {
        // Copies of a series, and the runs of one container, are one line.
        let grouping =
            if self.legend.is_empty() { String::new() } else { format!(" by ({}) ", self.legend.join(", ")) };
        format!("max{grouping}({})", self.source.query(&[self.scope.as_slice(), matchers].concat()))
    }
}

/// A regular expression for exactly this name.
pub(crate) fn escape(name: &str) -> String {
    let mut pattern = String::new();
    for character in name.chars() {
        if r"\.+*?()|[]{}^$".contains(character) {
            pattern.push('\\');
        }
        pattern.push(character);
    }
    pattern
}
