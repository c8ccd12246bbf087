//! Reads a measurement from all its sources, as one timeline for each object.
//!
//! Plain metrics are read from the store sample by sample, because PromQL would repeat the last sample of a deleted object for
//! five minutes. Computed ones are evaluated in steps.
//!
//! Start at [`Reader::read`].

use crate::limits::{HOUR_MS, MINUTE_MS, SECOND_MS, SERIES_CHARGE_BYTES};
use crate::object::{HostNames, Key, Name, ObjectId, first_value, without_port};
use crate::timeline::{Run, Stretch, Timeline};
use measurements::{Area, Form, Measurement, Role, Source};
use model::{FoundSeries, LabelSet, NAME_LABEL, QueryWatch, SeriesError, SeriesSelection, SeriesSource};
use promql::{Engine, PromqlError, Query, Settings, Steps};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::rc::Rc;

/// A computed value outlasts its samples by at most this long. Hosts are scraped at least every two minutes.
const EXPRESSION_LOOKBACK_MS: i64 = 150 * SECOND_MS;
/// A later source replaces a preferred one whose samples have ended this much earlier.
const OUTLASTS_MS: i64 = 3 * MINUTE_MS;

/// Chooses series by their object and their labels, before their samples are read.
pub(crate) type Choice<'c> = &'c dyn Fn(&Key, &Source, &LabelSet) -> bool;

/// Chooses all series.
pub(crate) const ALL: Choice<'static> = &|_, _, _| true;

/// Where the series of a tenant are.
#[derive(Clone, Copy)]
pub struct Metrics<'a> {
    /// The store.
    pub source: &'a dyn SeriesSource,
    /// Ends an inspection that takes too long or holds too much.
    pub watch: &'a dyn QueryWatch,
    /// Each lookup is a statement for a database.
    pub is_remote: bool,
}

/// The timelines of one measurement.
#[derive(Debug, Default)]
pub(crate) struct Readings(pub(crate) BTreeMap<Key, Timeline>);

/// The series of one selector in one time.
struct FoundSet {
    selection: SeriesSelection,
    series: Vec<FoundSeries>,
}

pub(crate) struct Reader<'a> {
    metrics: Metrics<'a>,
    hosts: HostNames,
    /// The metrics of the table that the store has. `None` if each is simply looked up.
    present: Option<HashSet<Name>>,
    /// By selector and time. Several measurements come from one metric, and some are read for few objects at a time.
    found: RefCell<HashMap<(String, i64), Rc<FoundSet>>>,
    /// From the first to the last sample that was read, by role and cluster.
    heard: RefCell<HashMap<(Role, Name), Stretch>>,
}

impl std::fmt::Debug for Metrics<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Metrics").field("is_remote", &self.is_remote).finish_non_exhaustive()
    }
}

impl Readings {
    /// The timelines of one host, pod or workload.
    pub(crate) fn of<'r>(&'r self, object: &'r ObjectId) -> impl Iterator<Item = (&'r Key, &'r Timeline)> {
        self.0.range(Key::from(object.clone())..).take_while(move |(key, _)| key.object == *object)
    }

    /// The timelines of one container.
    pub(crate) fn of_container<'r>(&'r self, container: &'r Key) -> impl Iterator<Item = (&'r Key, &'r Timeline)> {
        self.of(&container.object).filter(move |(key, _)| key.container == container.container)
    }

    /// The only timeline of an object.
    pub(crate) fn get(&self, object: &ObjectId) -> Option<&Timeline> {
        self.0.get(&Key::from(object.clone()))
    }
}

impl<'a> Reader<'a> {
    /// Reads what names the hosts in `time`. No later read may end after it.
    pub(crate) fn new(metrics: Metrics<'a>, time: Stretch) -> Result<Reader<'a>, SeriesError> {
        let mut reader = Reader {
            metrics,
            hosts: HostNames::default(),
            present: None,
            found: RefCell::default(),
            heard: RefCell::default(),
        };
        if metrics.is_remote {
            reader.present = Some(reader.find_present(time)?);
        }
        reader.hosts = reader.find_host_names(time)?;
        Ok(reader)
    }

    /// Reads the chosen series of a measurement.
    pub(crate) fn read(
        &self,
        measurement: Measurement,
        time: Stretch,
        choice: Choice<'_>,
    ) -> Result<Readings, SeriesError> {
        let mut readings = Readings::default();
        for source in self.sources(measurement) {
            let series = match source.form {
                Form::Limit | Form::ShareOf(_) | Form::Expression(_) => self.evaluate(source, time, choice)?,
                Form::Gauge | Form::Rate(_) | Form::Code(_) => self.read_samples(source, time, choice)?,
            };
            // The collector itself records `target_info`, at its own time and for minutes after a sender has fallen silent.
            if source.metric != "target_info" {
                self.note_heard(source, &series);
            }
            let joined = join(series);
            if readings.0.is_empty() {
                readings.0 = BTreeMap::from_iter(joined);
                continue;
            }
            for (key, timeline) in joined {
                let is_preferred = |known: &Timeline| known.last().last_ms + OUTLASTS_MS >= timeline.last().last_ms;
                if !readings.0.get(&key).is_some_and(is_preferred) {
                    readings.0.insert(key, timeline);
                }
            }
        }
        Ok(readings)
    }

    /// Reads the series of some objects, and nothing if there are none.
    pub(crate) fn read_of(
        &self,
        measurement: Measurement,
        time: Stretch,
        objects: &HashSet<ObjectId>,
    ) -> Result<Readings, SeriesError> {
        if objects.is_empty() {
            return Ok(Readings::default());
        }
        self.read(measurement, time, &|key, _, _| objects.contains(&key.object))
    }

    /// Lists the series of a measurement without reading their samples. Some may have none in `time`.
    pub(crate) fn list(&self, measurement: Measurement, time: Stretch) -> Result<Vec<(Key, LabelSet)>, SeriesError> {
        let mut listed = Vec::new();
        for source in self.sources(measurement) {
            for series in &self.find(source.selector(&[]), time)?.series {
                listed.extend(Key::new(source, &series.labels, &self.hosts).map(|key| (key, series.labels.clone())));
            }
        }
        Ok(listed)
    }

    /// The time in which the sender of a timeline, or one that stands in for it, has reported anything that was read.
    pub(crate) fn heard(&self, object: &ObjectId, timeline: &Timeline) -> Stretch {
        let heard = self.heard.borrow();
        heard.get(&(timeline.source.sender().role, object.cluster.clone())).copied().unwrap_or(timeline.extent())
    }

    /// Whether a series goes on, as far as is known.
    pub(crate) fn is_current(&self, object: &ObjectId, timeline: &Timeline) -> bool {
        let tolerance_ms = match timeline.source.sender().role {
            Role::State if timeline.is_closed => timeline.interval_ms / 2,
            Role::State => 2 * timeline.interval_ms + 15 * SECOND_MS,
            // Each machine has a sender of its own, which may be restarting.
            Role::Host | Role::Usage | Role::Process => (2 * timeline.interval_ms).max(2 * MINUTE_MS),
        };
        timeline.last().last_ms + tolerance_ms >= self.heard(object, timeline).last_ms
    }

    /// Whether a stretch of a series has not ended.
    pub(crate) fn is_ongoing(&self, object: &ObjectId, timeline: &Timeline, stretch: Stretch) -> bool {
        stretch.last_ms >= timeline.last().last_ms && self.is_current(object, timeline)
    }

    /// The last value of a series that goes on.
    pub(crate) fn current_value(&self, object: &ObjectId, timeline: &Timeline) -> Option<f64> {
        self.is_current(object, timeline).then(|| timeline.last().value)
    }

    /// The time of the newest sample that was read from the senders of these roles in a cluster.
    pub(crate) fn last_heard_ms(&self, roles: &[Role], cluster: &Name) -> Option<i64> {
        let heard = self.heard.borrow();
        roles.iter().filter_map(|role| Some(heard.get(&(*role, cluster.clone()))?.last_ms)).max()
    }

    fn sources(&self, measurement: Measurement) -> impl Iterator<Item = &'static Source> {
        measurement.sources().filter(|source| self.present.as_ref().is_none_or(|names| names.contains(source.metric)))
    }

    /// Asks once which senders there are, so that a fleet without them costs a database one statement.
    fn find_present(&self, time: Stretch) -> Result<HashSet<Name>, SeriesError> {
        use Measurement::{
            ContainerMemory, DesiredPods, DiskBytes, HostCpu, HostMemory, NodeCondition, Restarts, VolumeBytes,
        };
        let signs =
            [HostCpu, HostMemory, DiskBytes, NodeCondition, DesiredPods, Restarts, ContainerMemory, VolumeBytes];
        let sources: Vec<&Source> = signs.into_iter().flat_map(Measurement::sources).collect();
        let names: BTreeSet<&str> = sources.iter().map(|source| source.metric).collect();
        let selector = format!("{{{NAME_LABEL}=~\"{}\"}}", Vec::from_iter(names).join("|"));
        let found = self.find(selector, time)?;
        let seen: HashSet<&str> = found.series.iter().map(|series| series.labels.get(NAME_LABEL)).collect();
        let senders: Vec<_> =
            sources.iter().filter(|source| seen.contains(source.metric)).map(|source| source.sender()).collect();
        let all = Area::Infrastructure.sources().iter();
        Ok(all.filter(|source| senders.contains(&source.sender())).map(|source| source.metric.into()).collect())
    }

    fn find_host_names(&self, time: Stretch) -> Result<HostNames, SeriesError> {
        let mut hosts = HostNames::default();
        let mut clusters: HashMap<Name, BTreeSet<Name>> = HashMap::new();
        for (key, _) in self.list(Measurement::NodeCondition, time)? {
            clusters.entry(key.object.name).or_default().insert(key.object.cluster);
        }
        for (node, mut found_in) in clusters {
            hosts.nodes.insert(node.clone(), node.clone());
            if found_in.len() == 1 {
                hosts.clusters.extend(found_in.pop_first().map(|cluster| (node, cluster)));
            }
        }
        // An address is given to another node soon after its own was removed. The newest series decides.
        let mut addresses = Vec::from_iter(self.read(Measurement::NodeAddress, time, ALL)?.0);
        addresses.sort_by_key(|(_, timeline)| timeline.last().last_ms);
        for (key, timeline) in addresses {
            hosts.nodes.extend(timeline.labels.value("internal_ip").map(|address| (address.clone(), key.object.name)));
        }
        let mut by_name: HashMap<Name, BTreeSet<Name>> = HashMap::new();
        for (_, labels) in self.list(Measurement::HostName, time)? {
            by_name.entry(first_value(&labels, &["nodename"])).or_default().insert(first_value(&labels, &["instance"]));
        }
        for (name, instances) in by_name {
            // Machines that were cloned from one image may all be called `localhost`.
            let machines: HashSet<&str> = instances.iter().map(|instance| without_port(instance)).collect();
            if !name.is_empty() && (machines.len() == 1 || hosts.nodes.contains_key(&name)) {
                hosts.instances.extend(instances.iter().map(|instance| (instance.clone(), name.clone())));
            }
        }
        Ok(hosts)
    }

    fn find(&self, selector: String, time: Stretch) -> Result<Rc<FoundSet>, SeriesError> {
        let key = (selector, time.first_ms);
        if let Some(found) = self.found.borrow().get(&key) {
            return Ok(found.clone());
        }
        let watch = self.metrics.watch;
        let matchers = promql::matchers([key.0.as_str()].into_iter(), watch).map_err(to_series_error)?.concat();
        let selection = SeriesSelection { matchers, first_ms: time.first_ms, last_ms: time.last_ms };
        let series = self.metrics.source.find(&selection, watch)?;
        let found = Rc::new(FoundSet { selection, series });
        self.found.borrow_mut().insert(key, found.clone());
        Ok(found)
    }

    fn read_samples(
        &self,
        source: &'static Source,
        time: Stretch,
        choice: Choice<'_>,
    ) -> Result<Vec<(Key, Timeline)>, SeriesError> {
        let found = self.find(source.selector(&[]), time)?;
        let mut keys = Vec::new();
        let mut chosen = Vec::new();
        for series in &found.series {
            if let Some(key) = Key::new(source, &series.labels, &self.hosts)
                && choice(&key, source, &series.labels)
            {
                keys.push(Some(key));
                chosen.push(series.clone());
            }
        }
        let mut timelines = Vec::with_capacity(chosen.len());
        if chosen.is_empty() {
            return Ok(timelines);
        }
        self.metrics.source.read(&found.selection, &chosen, self.metrics.watch, &mut |index, samples| {
            let timeline = Timeline::new(source, &chosen[index].labels, samples);
            let Some((key, timeline)) = keys[index].take().zip(timeline) else { return Ok(()) };
            self.charge(&timeline)?;
            timelines.push((key, timeline));
            Ok(())
        })?;
        Ok(timelines)
    }

    fn evaluate(
        &self,
        source: &'static Source,
        time: Stretch,
        choice: Choice<'_>,
    ) -> Result<Vec<(Key, Timeline)>, SeriesError> {
        let Metrics { source: store, watch, .. } = self.metrics;
        let settings = Settings { lookback_ms: EXPRESSION_LOOKBACK_MS, ..Settings::default() };
        let engine = Engine { source: store, watch, workers: &promql::Alone, settings: &settings };
        let query = Query::parse_under(&source.query(&[]), watch).map_err(to_series_error)?;
        let step_ms = if time.length_ms() <= HOUR_MS { 30 * SECOND_MS } else { 2 * MINUTE_MS };
        // The last step is at the end of the time, so that the newest sample counts.
        let first_ms = time.last_ms - time.length_ms() / step_ms * step_ms;
        let output =
            engine.range(&query, Steps { first_ms, last_ms: time.last_ms, step_ms }).map_err(to_series_error)?;
        let promql::Value::Matrix(all) = output.value else { return Ok(Vec::new()) };
        let mut timelines = Vec::new();
        for series in all {
            if let Some(key) = Key::new(source, &series.labels, &self.hosts)
                && choice(&key, source, &series.labels)
                && let Some(timeline) = Timeline::new(source, &series.labels, &series.samples)
            {
                self.charge(&timeline)?;
                timelines.push((key, timeline));
            }
        }
        Ok(timelines)
    }

    fn charge(&self, timeline: &Timeline) -> Result<(), SeriesError> {
        let bytes = SERIES_CHARGE_BYTES + timeline.runs.capacity() * size_of::<Run>();
        self.metrics.watch.holds(isize::try_from(bytes).unwrap_or(isize::MAX))
    }

    fn note_heard(&self, source: &Source, series: &[(Key, Timeline)]) {
        let mut heard = self.heard.borrow_mut();
        for cluster in series.chunk_by(|(left, _), (right, _)| left.object.cluster == right.object.cluster) {
            let (key, timeline) = &cluster[0];
            let known = heard.entry((source.sender().role, key.object.cluster.clone())).or_insert(timeline.extent());
            for (_, timeline) in cluster {
                known.first_ms = known.first_ms.min(timeline.extent().first_ms);
                known.last_ms = known.last_ms.max(timeline.extent().last_ms);
            }
        }
    }
}

/// Makes one timeline of the series of each key, and sorts them by their keys.
fn join(mut series: Vec<(Key, Timeline)>) -> Vec<(Key, Timeline)> {
    series.sort_by(|(left, ours), (right, others)| {
        left.cmp(right).then(ours.runs[0].first_ms.cmp(&others.runs[0].first_ms))
    });
    let mut joined: Vec<(Key, Timeline)> = Vec::with_capacity(series.len());
    for (key, timeline) in series {
        match joined.last_mut() {
            Some((known_key, known)) if *known_key == key => known.continue_with(timeline),
            _ => joined.push((key, timeline)),
        }
    }
    joined
}

fn to_series_error(error: PromqlError) -> SeriesError {
    SeriesError::Stopped(error.to_string())
}
