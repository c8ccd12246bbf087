//! Reads the operations of one service from summaries, and applies a filter to their classes.

use super::UNUSABLE_SUMMARY;
use executor::QueryGuard;
use executor::scanning::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Stop, SummarizedPiece, scan_all};
use model::gateway::{OUTCOME_KEY, ROUTE_KEY};
use model::{
    AddedAttribute, Environment, Field, Filter, PEER_KEYS, PROXY_KEYS, PROXY_ROLE_KEY, Peer, RecordField, Signal,
    TimeRange,
};
use record_store::RecordStore;
use record_store::Snapshot;
use record_store::traffic::{Classes, KEY_TEXT_BYTES_MAX, Table, Total, Totals};
use std::collections::BTreeSet;

/// A filter, and its verdict on each class so far.
#[derive(Debug)]
pub struct OperationTables {
    filter: Filter,
    environment: Option<Environment>,
    verdicts: Vec<bool>,
}

impl OperationTables {
    /// The filter selects spans of one service in a snapshot.
    pub fn new(filter: Filter, snapshot: &Snapshot) -> OperationTables {
        OperationTables { filter, environment: snapshot.environment().cloned(), verdicts: Vec::new() }
    }

    /// Whether summaries can answer the filter at all.
    pub fn can_respond(&self) -> bool {
        is_about_classes(&self.filter)
    }

    /// The totals of the matching classes of a piece; `None` when its spans must be read instead. `service` is the label
    /// that the filter asks for, and `classes` is the same in every call.
    pub fn read(
        &mut self,
        piece: &SummarizedPiece,
        service: &str,
        classes: &mut Classes,
        guard: &QueryGuard,
    ) -> Result<Option<Vec<(u32, Total)>>, Stop> {
        if !self.can_respond() || service.len() >= KEY_TEXT_BYTES_MAX - 3 {
            return Ok(None);
        }
        // A label is a name, which may have dots itself, followed by namespaces.
        let names = service.match_indices('.').map(|(at, _)| &service[..at]).chain([service]);
        let mut totals = Totals::default();
        for number in names.map(|name| Table::Operations(name).number()).collect::<BTreeSet<usize>>() {
            let Some(table) = piece.table_of_all_environments(number, guard)? else { return Ok(None) };
            totals.absorb_table(&table.bytes, classes).ok_or(UNUSABLE_SUMMARY)?;
        }
        let ignores_names =
            uses_only(&self.filter, &|field| !matches!(field, Field::Body | Field::Record(RecordField::Name)));
        let lacks_names = totals.iter().map(|(class, _)| &classes[class]).any(|class| {
            let is_named = class.name.is_some() || (class.route.is_some() && ignores_names);
            !is_named && (*class.service.name == *service || class.service.has_qualified_name(service))
        });
        if lacks_names || (piece.is_mixed() && totals.iter().any(|(class, _)| classes[class].environment.is_none())) {
            return Ok(None);
        }
        self.evaluate(classes, guard)?;
        let is_wanted = |class: u32| self.verdicts[class as usize] && classes[class].is_in(self.environment.as_ref());
        Ok(Some(totals.into_totals().filter(|(class, _)| is_wanted(*class)).collect()))
    }

    /// Applies the filter to the classes that are new.
    fn evaluate(&mut self, classes: &Classes, guard: &QueryGuard) -> Result<(), Stop> {
        if self.verdicts.len() == classes.len() {
            return Ok(());
        }
        let spans = RecordStore::snapshot_from_records(Signal::Spans, classes.as_spans(self.verdicts.len()));
        let scan = scan_all(&spans, &self.filter, TimeRange::ALL, guard, || Ok(MatchingTimes::default()));
        // The scan of the stored spans has compiled this filter, so only a cancellation is left.
        let scan = scan.map_err(|_| Stop::Cancelled)?;
        scan.cut_short.map_or(Ok(()), |reason| Err(Stop::CutShort(reason)))?;
        self.verdicts.resize(classes.len(), false);
        for time in scan.outputs.into_iter().flatten() {
            self.verdicts[usize::try_from(time - 1).expect("the time of a class is its number plus one")] = true;
        }
        Ok(())
    }
}

/// True when a filter has the same verdict on all spans of a class. Only calls have their peers in their class, and only
/// proxies their facts.
fn is_about_classes(filter: &Filter) -> bool {
    let conditions = if let Filter::And(all) = filter { &all[..] } else { std::slice::from_ref(filter) };
    let is_call =
        requires_value(conditions, Field::Record(RecordField::Kind), |kind| matches!(kind, "client" | "producer"));
    let is_proxy = requires_value(conditions, Field::Attribute(PROXY_ROLE_KEY.into()), |_| true);
    uses_only(filter, &|field| match field {
        Field::Service | Field::Body | Field::Record(RecordField::Kind | RecordField::Name) => true,
        Field::Attribute(key) if [ROUTE_KEY, OUTCOME_KEY].contains(&&**key) => true,
        Field::Attribute(key) if PEER_KEYS.contains(&&**key) => is_call && !Peer::is_particular(key),
        Field::Attribute(key) if **key == *AddedAttribute::Uncounted.key() => is_call,
        Field::Attribute(key) => **key == *PROXY_ROLE_KEY || (is_proxy && PROXY_KEYS.contains(&&**key)),
        _ => false,
    })
}

/// Whether some condition requires the field to equal a value that passes the test.
fn requires_value(conditions: &[Filter], wanted: Field, test: fn(&str) -> bool) -> bool {
    conditions
        .iter()
        .any(|condition| matches!(condition, Filter::Equals { field, value } if *field == wanted && test(value)))
}

fn uses_only(filter: &Filter, is_known: &dyn Fn(&Field) -> bool) -> bool {
    match filter {
        Filter::All => true,
        Filter::And(all) | Filter::Or(all) => all.iter().all(|filter| uses_only(filter, is_known)),
        Filter::Not(filter) => uses_only(filter, is_known),
        Filter::Equals { field, .. } | Filter::OneOf { field, .. } | Filter::Exists(field) => is_known(field),
        _ => false,
    }
}

#[derive(Default)]
struct MatchingTimes(Vec<i64>);

impl ParallelAccumulator for MatchingTimes {
    type Output = Vec<i64>;

    fn finish(self) -> Vec<i64> {
        self.0
    }
}

impl Accumulator for MatchingTimes {
    fn add(&mut self, matches: &Matches<'_>, _held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        let times = matches.columns().times()?;
        self.0.extend(matches.rows().map(|row| times[row]));
        Ok(())
    }
}
