//! Service, level, host, route and user of every record, from which the response to any query about them can be counted.
//!
//! A record takes 16 bytes here: its time, its user, and the number of its cell. A cell is one combination of service,
//! instance, route and level; there are few, so that counts of a range are made in one pass over plain numbers.
//!
//! Start at [`KnownFields::from_fleet`], then [`KnownFields::within`].

use super::on_all_cores;
use crate::fleet::{Fleet, FleetRecord, INSTANCES, ROUTES, SERVICES};
use model::TimeRange;
use std::collections::BTreeMap;

/// Levels by their severity: each has four numbers of OTLP, from 1.
const LEVELS: [&str; 6] = ["trace", "debug", "info", "warn", "error", "fatal"];
const CELLS: usize = SERVICES * INSTANCES * ROUTES * LEVELS.len();

/// How many records have each combination of values.
pub(in crate::logs) type Groups = BTreeMap<Vec<String>, u64>;

/// A field with few values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::logs) enum Field {
    Service,
    Level,
    Host,
    Route,
}

/// All records of a fleet, by their times.
pub(in crate::logs) struct KnownFields<'f> {
    fleet: &'f Fleet,
    rows: Vec<Row>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    time: i64,
    user: u32,
    cell: u32,
}

/// The records of a range.
pub(in crate::logs) struct Within<'k> {
    fleet: &'k Fleet,
    rows: &'k [Row],
    cells: Vec<u64>,
}

struct Cell {
    service: usize,
    instance: usize,
    route: usize,
    level: usize,
}

impl Field {
    /// As a query names it.
    pub(in crate::logs) fn name(self) -> &'static str {
        match self {
            Field::Service => "service",
            Field::Level => "level",
            Field::Host => "host.name",
            Field::Route => "http.route",
        }
    }
}

impl<'f> KnownFields<'f> {
    /// Goes through the whole fleet, on all cores.
    pub(in crate::logs) fn from_fleet(fleet: &'f Fleet) -> KnownFields<'f> {
        let parts =
            on_all_cores(fleet, Vec::new, |rows, request| rows.extend(request.records.iter().map(Row::from_record)));
        let mut rows = parts.concat();
        rows.sort_unstable();
        KnownFields { fleet, rows }
    }

    /// The records from the start of a range to before its end.
    pub(in crate::logs) fn within(&self, range: TimeRange) -> Within<'_> {
        let index = |time: i64| self.rows.partition_point(|row| row.time < time);
        let rows = &self.rows[index(range.start.0)..index(range.end.0)];
        let mut cells = vec![0; CELLS];
        for row in rows {
            cells[row.cell as usize] += 1;
        }
        Within { fleet: self.fleet, rows, cells }
    }

    /// The users of `count` records at even distances: those that many records are about stand here more often.
    pub(in crate::logs) fn ordinary_users(&self, count: usize) -> impl Iterator<Item = usize> {
        (0..count).map(move |number| self.rows[(2 * number + 1) * self.rows.len() / (2 * count)].user as usize)
    }
}

impl Row {
    fn from_record(record: &FleetRecord) -> Row {
        let level = usize::try_from(record.severity.saturating_sub(1) / 4).unwrap_or(LEVELS.len() - 1);
        let cell = Cell { service: record.service, instance: record.instance, route: record.route, level };
        let small = |number| u32::try_from(number).expect("there are few users and cells");
        Row { time: record.time.0, user: small(record.user), cell: small(cell.number()) }
    }
}

impl Within<'_> {
    /// Records about a user.
    pub(in crate::logs) fn for_user(&self, user: usize) -> u64 {
        self.rows.iter().filter(|row| row.user as usize == user).count() as u64
    }

    /// Records with a value in a field.
    pub(in crate::logs) fn with(&self, field: Field, value: &str) -> u64 {
        self.by(&[field]).get([value.to_owned()].as_slice()).copied().unwrap_or(0)
    }

    /// Records of each combination of the values of these fields that there is.
    pub(in crate::logs) fn by(&self, fields: &[Field]) -> Groups {
        let mut groups = Groups::new();
        for (number, count) in self.cells.iter().enumerate().filter(|(_, count)| **count > 0) {
            let cell = Cell::from_number(number);
            let values = fields.iter().map(|field| cell.value(*field, self.fleet)).collect();
            *groups.entry(values).or_default() += count;
        }
        groups
    }

    /// The times of the newest, newest first.
    pub(in crate::logs) fn newest(&self, count: usize) -> Vec<i64> {
        self.rows.iter().rev().take(count).map(|row| row.time).collect()
    }
}

impl Cell {
    fn number(&self) -> usize {
        ((self.service * INSTANCES + self.instance) * ROUTES + self.route) * LEVELS.len() + self.level
    }

    fn from_number(number: usize) -> Cell {
        let rest = number / LEVELS.len();
        let level = number % LEVELS.len();
        let route = rest % ROUTES;
        let rest = rest / ROUTES;
        Cell { service: rest / INSTANCES, instance: rest % INSTANCES, route, level }
    }

    fn value(&self, field: Field, fleet: &Fleet) -> String {
        match field {
            Field::Service => fleet.service_name(self.service).to_owned(),
            Field::Level => LEVELS[self.level].to_owned(),
            Field::Host => fleet.host_name(self.service, self.instance),
            Field::Route => fleet.route_name(self.service, self.route).to_owned(),
        }
    }
}

#[cfg(test)]
mod tests;
