//! Queries about fields, and their expected results.
//!
//! Start at [`KINDS`], the list of all kinds of queries.

use super::expected::Right;
use crate::logs::known::fields::{Field, KnownFields, Within};
use model::TimeRange;
use std::time::Duration;
use testkit::http_client::percent_encoded;

/// Queries of a kind.
const QUERIES: usize = 20;
/// Values of a field that are asked for.
const TOP: usize = 10;
/// Records that the Logs page shows first.
const PAGE: usize = 200;
/// The first query of a kind is about all records; the second begins so much later,
const SECOND_BEGINS: Duration = Duration::from_secs(7 * 60);
/// and each further one so much later than the one before.
const STEP: Duration = Duration::from_secs(3 * 60);
/// The requests of one query begin so far apart.
const BETWEEN: Duration = Duration::from_secs(13);
const HOUR: Duration = Duration::from_secs(3_600);

/// Queries that one figure is about.
pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) measure: Measure,
    pub(super) cases: fn(&KnownFields<'_>, TimeRange) -> Vec<QueryCase>,
}

/// What is made of the times that answers took.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Measure {
    /// How many times as long the older build takes, by the medians.
    Speedup,
    /// How many milliseconds 95 of 100 answers of this build took at most.
    Millis,
    /// Both builds are told about, and there is no figure.
    Told,
}

/// All of them, in the order in which they run.
pub(super) const KINDS: [Kind; 8] = [
    Kind { name: "q_service_speedup", measure: Measure::Speedup, cases: services },
    Kind { name: "q_level_speedup", measure: Measure::Speedup, cases: levels },
    Kind { name: "q_value_speedup", measure: Measure::Speedup, cases: values },
    Kind { name: "q_top_few_speedup", measure: Measure::Speedup, cases: top_routes },
    Kind { name: "q_group3_speedup", measure: Measure::Speedup, cases: groups_of_three },
    Kind { name: "q_first_page_ms", measure: Measure::Millis, cases: pages_of_the_day },
    Kind { name: "first page of the last 6 hours", measure: Measure::Told, cases: pages_of_six_hours },
    Kind { name: "first page of the last hour", measure: Measure::Told, cases: pages_of_an_hour },
];

/// One or more requests that are judged by the time they take together.
#[derive(Debug)]
pub(super) struct QueryCase {
    pub(super) requests: Vec<Request>,
    pub(super) manner: Manner,
}

/// How the requests of a query are sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Manner {
    /// Each when the one before is answered.
    InTurn,
    /// All at the same time, each over a connection of its own, as a browser does.
    AtOnce,
}

/// One request.
#[derive(Debug)]
pub(super) struct Request {
    /// What it is called.
    pub(super) query: String,
    pub(super) target: String,
    pub(super) right: Right,
}

impl Request {
    fn new(page: &str, query: &str, range: TimeRange, more: &str, right: Right) -> Request {
        let [start, end] = [range.start, range.end].map(|time| percent_encoded(&time.to_string()));
        let target = format!("/api/v1/logs/{page}?q={}&start={start}&end={end}&tz=UTC&{more}", percent_encoded(query));
        Request { query: format!("{page} {query}"), target, right }
    }

    /// Asks for a table.
    fn table(query: &str, range: TimeRange, right: Right) -> Request {
        Request::new("query", query, range, "limit=5000", right)
    }
}

/// Counts the records of a service in two ways, as people see them: as a number, and in a chart.
fn services(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    let names: Vec<String> = known.within(range).by(&[Field::Service]).into_keys().flatten().collect();
    in_turn(names.iter().cycle(), |number, name| {
        let query = format!("service:{name}");
        let [first, other] = [0, 1].map(|nth| later(range, number, nth));
        let count = |range| known.within(range).with(Field::Service, name);
        vec![
            Request::table(&format!("{query} | stats count()"), first, Right::count(count(first))),
            Request::new("histogram", &query, other, "interval=15m", Right::Matched(count(other))),
        ]
    })
}

fn levels(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    let names: Vec<String> = known.within(range).by(&[Field::Level]).into_keys().flatten().collect();
    in_turn(names.iter().cycle(), |number, name| {
        let range = later(range, number, 0);
        let count = known.within(range).with(Field::Level, name);
        vec![Request::table(&format!("level:{name} | stats count()"), range, Right::count(count))]
    })
}

/// Counts the records of two users, one found as people write it, the other as a click on a value writes it.
fn values(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    let users: Vec<usize> = known.ordinary_users(2 * QUERIES).collect();
    in_turn(users.chunks(2), |number, users| {
        let queries = users.iter().zip([":", "="]).enumerate().map(|(nth, (user, sign))| {
            let range = later(range, number, nth);
            let query = format!("user.id{sign}{} | stats count()", crate::fleet::user_name(*user));
            Request::table(&query, range, Right::count(known.within(range).for_user(*user)))
        });
        queries.collect()
    })
}

fn top_routes(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    in_turn(0.., |number, _| {
        let range = later(range, number, 0);
        let right = Right::Top { count: TOP, of: known.within(range).by(&[Field::Route]) };
        vec![Request::table(&format!("| top {TOP} by {}", Field::Route.name()), range, right)]
    })
}

fn groups_of_three(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    let fields = [Field::Service, Field::Level, Field::Host];
    let query = format!("| stats count() by {}", fields.map(Field::name).join(", "));
    in_turn(0.., |number, _| {
        let range = later(range, number, 0);
        vec![Request::table(&query, range, Right::Groups(known.within(range).by(&fields)))]
    })
}

fn pages_of_the_day(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    first_pages(known, range, "15m")
}

fn pages_of_six_hours(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    first_pages(known, TimeRange { start: range.end.saturating_sub(6 * HOUR), ..range }, "3m")
}

fn pages_of_an_hour(known: &KnownFields<'_>, range: TimeRange) -> Vec<QueryCase> {
    let start = range.end.saturating_sub(2 * HOUR);
    // Ranges that begin later end later, so that each has the whole hour.
    measure_first_pages(known, "30s", |number| {
        let start = later(TimeRange { start, ..range }, number, 0).start;
        TimeRange { start, end: start.saturating_add(HOUR) }
    })
}

fn first_pages(known: &KnownFields<'_>, range: TimeRange, interval: &str) -> Vec<QueryCase> {
    measure_first_pages(known, interval, |number| later(range, number, 0))
}

/// What the Logs page asks when it is opened without a query: records, the chart, and the values beside them.
fn measure_first_pages(known: &KnownFields<'_>, interval: &str, range: impl Fn(usize) -> TimeRange) -> Vec<QueryCase> {
    (0..QUERIES)
        .map(|number| {
            let range = range(number);
            let within = known.within(range);
            let newest = Right::Newest(within.newest(PAGE));
            let levels = Right::Levels(within.by(&[Field::Level]));
            let requests = vec![
                Request::new("search", "", range, &format!("limit={PAGE}&why=true"), newest),
                Request::new("histogram", "", range, &format!("interval={interval}"), levels),
                facet(&within, range, Field::Level),
                facet(&within, range, Field::Service),
            ];
            QueryCase { requests, manner: Manner::AtOnce }
        })
        .collect()
}

/// The values of a field with the levels in each.
fn facet(within: &Within<'_>, range: TimeRange, field: Field) -> Request {
    let query = format!(r#" | stats count() as n by {} as "value", level as "of level""#, field.name());
    Request::table(&query, range, Right::Groups(within.by(&[field, Field::Level])))
}

fn in_turn<T>(about: impl IntoIterator<Item = T>, requests: impl Fn(usize, T) -> Vec<Request>) -> Vec<QueryCase> {
    let queries = about.into_iter().take(QUERIES).enumerate();
    queries.map(|(number, about)| QueryCase { requests: requests(number, about), manner: Manner::InTurn }).collect()
}

/// The range of a query's request: no two of a kind begin at the same time, but for the first, which begin with the data.
fn later(range: TimeRange, number: usize, nth: usize) -> TimeRange {
    if number == 0 {
        return range;
    }
    let steps = |step: Duration, count: usize| step * u32::try_from(count).expect("there are few queries");
    let by = SECOND_BEGINS + steps(STEP, number - 1) + steps(BETWEEN, nth);
    TimeRange { start: range.start.saturating_add(by), ..range }
}

#[cfg(test)]
mod tests;
