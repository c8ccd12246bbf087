//! Reads the metrics of a service from all sources of the table, and sorts the series by the process that they are about.
//!
//! One lookup first tells which metrics the service has, so the other rows of the table cost no query.
//!
//! Start at [`Reader::read_service`].

use crate::grid::{Grid, Values};
use crate::limits::{ENTRY_CHARGE_BYTES, LASTING_WINDOW_S, LOOKBACK_MS, MINUTE_MS, NAMED_TARGETS_MAX, SECOND_MS};
use crate::process::{Identity, Process, Reading};
use crate::queries;
use infrastructure::{Pod, successors_pattern};
use measurements::{Area, Measurement, Source, find_present};
use model::{LabelSet, QueryWatch, SeriesError, SeriesSource};
use promql::{Engine, PromqlError, Query, Settings, Steps};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What the labels of a series say about its process. Each text is empty if they do not say it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Target {
    pub(crate) instance: String,
    pub(crate) k8s_namespace: String,
    pub(crate) pod: String,
    pub(crate) host: String,
}

/// The metrics of a service.
#[derive(Debug, Default)]
pub(crate) struct Measured {
    pub(crate) readings: BTreeMap<Target, Vec<Reading>>,
    /// The resources of the processes that send by OTLP, by their label `instance`.
    pub(crate) identities: BTreeMap<String, Identity>,
    /// The language of the first library whose metrics were found.
    pub(crate) language: Option<&'static str>,
}

pub(crate) struct Reader<'a> {
    pub(crate) source: &'a dyn SeriesSource,
    pub(crate) watch: &'a dyn QueryWatch,
    pub(crate) grid: Grid,
}

/// Selects series of a service.
struct Scope {
    /// For the processes of the range.
    matchers: String,
    /// For a panel or an alert, which must also find the processes of later rollouts.
    lasting_matchers: String,
    /// What follows a query with those matchers, if they select too much.
    lasting_filter: String,
    /// It selects pods, which may have other programs too, such as an exporter.
    is_of_pods: bool,
}

impl Reader<'_> {
    /// Reads the series that have the job of a service, or one of its pods.
    pub(crate) fn read_service(
        &self,
        service: &str,
        processes: &[Process],
        pods: &[Pod],
    ) -> Result<Measured, SeriesError> {
        let languages = distinct(processes, |identity| identity.language.clone());
        let sources = Area::Processes.sources();
        let mut measured = Measured::default();
        for scope in scopes(service, processes, pods) {
            let time_ms = self.grid.first_ms - LOOKBACK_MS..=self.grid.last_ms;
            let present = find_present(self.source, self.watch, sources.iter(), &scope.matchers, time_ms)?;
            for (index, source) in sources.iter().enumerate() {
                let is_in_scope = !scope.is_of_pods || is_of_program(source, &languages);
                if is_in_scope && present.contains(source.metric) {
                    // The figures that Kubernetes reports for a pod have the rank 0.
                    self.read_source(source, index + 1, &scope, &mut measured)?;
                }
            }
            if !scope.is_of_pods && !present.is_empty() {
                self.read_identities(&scope.matchers, &mut measured)?;
            }
        }
        Ok(measured)
    }

    /// Evaluates a query at the times of the grid.
    pub(crate) fn evaluate(&self, text: &str) -> Result<Vec<(LabelSet, Values)>, SeriesError> {
        let Reader { source, watch, grid } = *self;
        let settings = Settings::default();
        let engine = Engine { source, watch, workers: &promql::Alone, settings: &settings };
        let query = Query::parse_under(text, watch).map_err(to_series_error)?;
        let steps = Steps { first_ms: grid.first_ms, last_ms: grid.last_ms, step_ms: grid.step_ms };
        let output = engine.range(&query, steps).map_err(to_series_error)?;
        let promql::Value::Matrix(all) = output.value else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        for series in all {
            let values = grid.place(&series.samples);
            let bytes = ENTRY_CHARGE_BYTES + size_of_val(values.as_slice()) as u64;
            watch.holds(isize::try_from(bytes).unwrap_or(isize::MAX))?;
            if values.iter().any(Option::is_some) {
                found.push((series.labels, values));
            }
        }
        Ok(found)
    }

    fn read_source(
        &self,
        source: &'static Source,
        rank: usize,
        scope: &Scope,
        measured: &mut Measured,
    ) -> Result<(), SeriesError> {
        let matchers = &scope.matchers;
        let lasting = queries::values(source, &scope.lasting_matchers, LASTING_WINDOW_S) + &scope.lasting_filter;
        let lasting: Arc<str> = lasting.into();
        let window_s = self.grid.step_ms.max(MINUTE_MS) / SECOND_MS;
        let mut queries = vec![(source.measurement, queries::values(source, matchers, window_s))];
        match source.measurement {
            Measurement::Cpu => queries.push((Measurement::CpuTime, queries::samples(source, matchers))),
            Measurement::Heap | Measurement::Threads | Measurement::Memory
                if !source.metric.starts_with("container_") =>
            {
                queries.push((Measurement::SampleTime, queries::sample_times(source, matchers)));
            }
            _ => {}
        }
        for (measurement, query) in queries {
            for (labels, values) in self.evaluate(&query)? {
                let pool = labels.get(source.detail_label()).to_owned();
                let readings = measured.readings.entry(Target::new(&labels)).or_default();
                // A series may be in two scopes.
                if !readings
                    .iter()
                    .any(|known| (known.measurement, known.rank, &known.pool) == (measurement, rank, &pool))
                {
                    readings.push(Reading { measurement, rank, query: lasting.clone(), pool, values });
                }
                measured.language = measured.language.or(only_language(source));
            }
        }
        Ok(())
    }

    fn read_identities(&self, matchers: &str, measured: &mut Measured) -> Result<(), SeriesError> {
        let labels = "instance, k8s_namespace_name, k8s_pod_name, host_name, process_pid, service_version, \
                      telemetry_sdk_language";
        let mut all = self.evaluate(&format!("max by ({labels}) (target_info{{{matchers}}})"))?;
        // A process that keeps its id through a release has two resources, of which the newer counts.
        all.sort_by_key(|(_, values)| values.iter().position(Option::is_some));
        for (labels, _) in all {
            let identity = Identity {
                id: labels.get("instance").to_owned(),
                k8s_namespace: labels.get("k8s_namespace_name").to_owned(),
                pod: labels.get("k8s_pod_name").to_owned(),
                host: labels.get("host_name").to_owned(),
                pid: labels.get("process_pid").to_owned(),
                version: labels.get("service_version").to_owned(),
                language: labels.get("telemetry_sdk_language").to_owned(),
                ..Identity::default()
            };
            measured.identities.insert(identity.id.clone(), identity);
        }
        Ok(())
    }
}

impl Target {
    fn new(labels: &LabelSet) -> Target {
        Target {
            instance: labels.get("instance").to_owned(),
            k8s_namespace: first_label(labels, ["k8s_namespace_name", "namespace"]),
            pod: first_label(labels, ["k8s_pod_name", "pod"]),
            host: labels.get("host_name").to_owned(),
        }
    }
}

fn first_label(labels: &LabelSet, names: [&str; 2]) -> String {
    names.into_iter().map(|name| labels.get(name)).find(|value| !value.is_empty()).unwrap_or("").to_owned()
}

/// The matcher for the `job` of a service, which begins with its namespace: `cart` and `cart.shop` both match `shop/cart`.
pub(crate) fn job_matcher(service: &str) -> String {
    let mut pattern = format!("(.+/)?{}", escape(service));
    if let Some((name, namespace)) = service.rsplit_once('.') {
        pattern.push_str(&format!("|{}/{}", escape(namespace), escape(name)));
    }
    format!("job=~{}", quoted(&pattern))
}

fn scopes(service: &str, processes: &[Process], known_pods: &[Pod]) -> Vec<Scope> {
    let job = job_matcher(service);
    let mut scopes =
        vec![Scope { matchers: job.clone(), lasting_matchers: job, lasting_filter: String::new(), is_of_pods: false }];
    let namespaces = distinct(processes, |identity| identity.k8s_namespace.clone());
    // The job of `cart.shop` is just `cart` if only Kubernetes names the namespace. Other namespaces have that job too.
    if let Some((name, namespace)) = service.rsplit_once('.')
        && namespaces == [namespace]
    {
        let job = format!("job={}", quoted(name));
        let instances = any_of(&distinct(processes, Identity::instance_label));
        scopes.push(Scope {
            matchers: format!("{job}, instance=~{instances}"),
            lasting_filter: format!(
                " and on (instance) target_info{{{job}, k8s_namespace_name={}}}",
                quoted(namespace)
            ),
            lasting_matchers: job,
            is_of_pods: false,
        });
    }
    let pods = distinct(processes, |identity| identity.pod.clone());
    if !pods.is_empty() {
        let mut in_namespaces = String::new();
        if !namespaces.is_empty() {
            let or_none = [namespaces, vec![String::new()]].concat();
            in_namespaces = format!(", namespace=~{}", any_of(&or_none));
        }
        let workloads: BTreeMap<&str, &str> =
            known_pods.iter().map(|pod| (&*pod.id.name, &*pod.workload.name)).collect();
        let successors =
            successors_pattern(pods.iter().map(|pod| (pod.as_str(), workloads.get(pod.as_str()).copied())));
        scopes.push(Scope {
            matchers: format!("pod=~{}{in_namespaces}", any_of(&pods)),
            lasting_matchers: format!("pod=~{}{in_namespaces}", quoted(&successors)),
            lasting_filter: String::new(),
            is_of_pods: true,
        });
    }
    scopes
}

/// The texts that the newest processes have for something, without the empty one.
fn distinct(processes: &[Process], text: impl Fn(&Identity) -> String) -> Vec<String> {
    let mut texts = BTreeSet::new();
    for process in processes.iter().rev() {
        if texts.len() == NAMED_TARGETS_MAX {
            break;
        }
        texts.insert(text(&process.identity));
    }
    texts.into_iter().filter(|text| !text.is_empty()).collect()
}

/// Whether a program in one of these languages may send a metric. No language stands for any.
fn is_of_program(source: &Source, languages: &[String]) -> bool {
    let mut senders = source.senders.iter();
    senders.any(|sender| {
        languages.is_empty() || sender.language.is_empty() || languages.iter().any(|known| known == sender.language)
    }) || source.metric.starts_with("db_client_")
}

fn only_language(source: &Source) -> Option<&'static str> {
    let language = source.senders.first()?.language;
    (!language.is_empty() && source.senders.iter().all(|sender| sender.language == language)).then_some(language)
}

/// A quoted regular expression for exactly these texts.
fn any_of(texts: &[String]) -> String {
    let patterns: Vec<String> = texts.iter().map(|text| escape(text)).collect();
    quoted(&patterns.join("|"))
}

fn escape(text: &str) -> String {
    let mut pattern = String::new();
    for character in text.chars() {
        if r"\.+*?()|[]{}^$".contains(character) {
            pattern.push('\\');
        }
        pattern.push(character);
    }
    pattern
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
}

fn to_series_error(error: PromqlError) -> SeriesError {
    SeriesError::Stopped(error.to_string())
}
