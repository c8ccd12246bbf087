//! Database statements, with their figures, their callers and their searches.

use super::scene::*;
use super::*;
use insights::{Statement, StatementsRequest, statements};
use model::TimeRange;

fn run(id: u8, start: i64, took: i64, text: &str) -> Record {
    with(with(query("shop", id, (start, took)), "db.namespace", "shop"), "db.statement", text)
}

fn listed(scene: &Scene) -> Vec<Statement> {
    let range = TimeRange { start: scene.time(0), end: NOW };
    let request = StatementsRequest { range, service: None, database: None, limit: 10 };
    let found = statements(&scene.spans, &request, &unlimited_guard()).unwrap().statements;
    for statement in &found {
        assert_eq!(
            matches(&scene.spans, &statement.query, range).len() as u64,
            statement.stats.requests,
            "{}",
            statement.query
        );
    }
    found
}

#[test]
fn statements_are_ranked_by_their_total_time_and_each_search_finds_their_calls() {
    let scene = Scene::new(100, |second| {
        let ids = vec!["7"; 1 + usize::try_from(second).unwrap() % 3].join(", ");
        vec![
            request("shop", "GET /books", 90),
            failed_if(
                second < 5,
                run(2, 1, 20, &format!("SELECT a/b FROM books WHERE isbn = 'x''{second}' /* {second} */")),
            ),
            run(3, 22, 3, &format!("SELECT a/b FROM books WHERE isbn = '{second}' AND id IN ({ids})")),
            run(4, 26, 1, "SELECT a.\"x\" FROM a\n WHERE b = %s"),
            with(
                with(timed(SpanKind::Client, "shop", "GET", 5, 1, 30, 50), "db.system", "redis"),
                "db.statement",
                "GET ?",
            ),
        ]
    });
    let shown = |statement: &Statement| {
        format!(
            "{} {} {}ms {} {}",
            statement.database,
            statement.text,
            statement.total_nanos / 1_000_000,
            statement.stats.requests,
            statement.stats.errors
        )
    };
    let expected = [
        "mysql/shop SELECT a/b FROM books WHERE isbn = ? 2000ms 100 5",
        "mysql/shop SELECT a/b FROM books WHERE isbn = ? AND id IN (?) 300ms 100 0",
        "mysql/shop SELECT a.\"x\" FROM a WHERE b = ? 100ms 100 0",
    ];
    assert_eq!(listed(&scene).iter().map(shown).collect::<Vec<_>>(), expected);
}

#[test]
fn statements_that_differ_in_a_number_within_a_quoted_name_stay_apart() {
    let of_table = |id: u8, second| run(id, id.into(), 1, &format!("SELECT a FROM \"shard {id}\" WHERE b = {second}"));
    let scene =
        Scene::new(10, |second| vec![request("shop", "GET /books", 90), of_table(2, second), of_table(3, second)]);
    assert_eq!(listed(&scene).iter().map(|statement| statement.stats.requests).collect::<Vec<_>>(), [10, 10]);
}

#[test]
fn a_query_in_a_loop_is_marked_at_its_operation_although_it_has_always_been_there() {
    let scene = Scene::new(60, |_| {
        let find = |id: u8| run(id, id.into(), 1, &format!("SELECT name FROM authors WHERE id = {id}"));
        let mut all = vec![request("shop", "GET /authors", 90)];
        // Each query is within a span of the mapper.
        for id in (2..42).step_by(2) {
            all.push(timed(SpanKind::Internal, "shop", "Session.find", id, 1, id.into(), 2));
            all.push(Record {
                span: find(id + 1).span.map(|span| model::Span { parent_span_id: model::SpanId::new([id; 8]), ..span }),
                ..find(id + 1)
            });
        }
        // A service that is called many times in one trace runs no loop.
        let calls = (10..30).step_by(2).flat_map(|id| {
            [timed(SpanKind::Server, "shop", "GET /author", id, 1, 0, 5), {
                let span = find(id + 1);
                Record {
                    span: span.span.map(|span| model::Span { parent_span_id: model::SpanId::new([id; 8]), ..span }),
                    ..span
                }
            }]
        });
        all.extend(in_trace(2, calls));
        all
    });
    let [statement] = &listed(&scene)[..] else { panic!("one statement") };
    let callers: Vec<_> = statement
        .callers
        .iter()
        .map(|caller| (&*caller.operation, caller.requests, caller.calls_p50, caller.is_n_plus_one()))
        .collect();
    assert_eq!(callers, [("GET /authors", 60, 20, true), ("GET /author", 600, 1, false)]);
}

#[test]
fn a_new_loop_of_quick_queries_is_found_within_a_minute() {
    let scene = Scene::new(BEGINS + 60, |second| {
        let queries: u8 = if second < BEGINS { 1 } else { 24 };
        let all = (0..queries).map(|number| query("shop", 2 + number, (1 + i64::from(number), 1)));
        all.chain([request("shop", "GET /authors", 9 + i64::from(queries))]).collect()
    });
    let result = scene.detect();
    assert_eq!(
        result.faults.iter().map(|fault| fault.detail.as_ref().unwrap().kind).collect::<Vec<_>>(),
        [DetailKind::Repeats]
    );
}

#[test]
fn neither_a_statement_nor_its_search_shows_a_value() {
    let columns = Vec::from_iter((0..150).map(|number| format!("column_{number}"))).join(", ");
    let texts = [
        r"UPDATE a SET dir = 'C:\tmp\' WHERE token = 'hunter2'".to_owned(),
        r"UPDATE b SET dir = 'C:\', token = ' hunter2'".to_owned(),
        r#"SELECT /*+ hint */ c FROM c WHERE token = "hunter2""#.to_owned(),
        "SELECT d FROM d WHERE token IN ($x$hunter2$x$, q'[it's hunter2]')".to_owned(),
        format!("SELECT {columns} FROM e WHERE token = 'hunter2' AND a = 1"),
        format!("SELECT {columns} FROM f WHERE token = 'hunter2' AND a = 1"),
    ];
    let scene = Scene::new(3, |_| (2..).zip(&texts).map(|(id, text)| run(id, 1, 1, text)).collect());
    let found = listed(&scene);
    assert_eq!(found.len(), texts.len());
    for statement in found {
        assert!(
            !statement.text.contains("hunter2") && !statement.query.contains("hunter2"),
            "{}\n{}",
            statement.text,
            statement.query
        );
    }
}
