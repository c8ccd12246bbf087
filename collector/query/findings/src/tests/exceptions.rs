//! Groups of exceptions, and the findings about new ones.

use super::scene::*;
use super::*;
use insights::{ExceptionGroup, ExceptionsRequest, exceptions};
use model::{AddedAttribute, TimeRange};

fn traceback(function: &str, line: i64) -> String {
    format!(
        "Traceback (most recent call last):\n  File \"/app/{line}/views.py\", line {line}, in {function}\n    run()\n  \
         File \"/venv/site-packages/orm.py\", line 9, in get\n    raise Missing(key)\nMissing: {line}"
    )
}

fn logged(kind: &str, stack: &str) -> Record {
    with(with(line("shop", 1, 17, "Internal Server Error"), "exception.type", kind), "exception.stacktrace", stack)
}

fn thrown(mut span: Record, kind: &str, stack: &str) -> Record {
    let map =
        |entries: Vec<(&str, Value)>| Value::Map(entries.into_iter().map(|(key, value)| (key.into(), value)).collect());
    let text = |text: &str| Value::Str(text.into());
    let attributes = map(vec![("exception.type", text(kind)), ("exception.stacktrace", text(stack))]);
    let event = map(vec![("name", text("exception")), ("attributes", attributes)]);
    span.attributes.push((AddedAttribute::Events.key().into(), Value::Array(vec![event])));
    if let Some(fields) = &mut span.span {
        fields.added = fields.added.with(AddedAttribute::Events);
    }
    failed(span)
}

fn groups(scene: &Scene) -> Vec<ExceptionGroup> {
    let request = ExceptionsRequest { range: TimeRange { start: scene.time(0), end: NOW }, service: None };
    exceptions([&scene.logs, &scene.spans], &request, &unlimited_guard()).unwrap().groups
}

#[test]
fn an_exception_counts_once_whoever_reports_it_and_wherever_its_line_moves() {
    let scene = Scene::new(20, |second| {
        let version = if second < 10 { "1.9" } else { "1.10" };
        let stack = traceback("price", 7 + second / 10);
        let inner = timed(SpanKind::Internal, "shop", "render", 2, 1, 1, 5);
        let spans = [request("shop", "GET /", 9), inner].map(|span| thrown(span, "orm.Missing", &stack));
        let in_library =
            thrown(query("shop", 3, (1, 2)), "orm.Missing", "  File \"/site-packages/orm.py\", line 9, in get");
        spans
            .into_iter()
            .chain([logged("Missing", &stack), in_library])
            .map(|record| with_version(version, record))
            .collect()
    });
    let [group] = &groups(&scene)[..] else { panic!("{:#?}", groups(&scene)) };
    assert_eq!((group.title(), &*group.kind), ("Missing in price (views.py)".to_owned(), "orm.Missing"));
    assert_eq!((group.occurrences.len(), group.is_new, group.versions.join(" ")), (20, false, "1.9 1.10".to_owned()));
    assert_eq!(group.frame.as_ref().map(|frame| (frame.line, frame.stack_line)), Some((Some(8), 1)));
    assert_eq!(matches(&scene.logs, group.logs_query.as_ref().unwrap(), TimeRange::ALL).len(), 20);
    assert_eq!(matches(&scene.spans, group.spans_query.as_ref().unwrap(), TimeRange::ALL).len(), 40);
}

#[test]
fn exceptions_without_a_stack_trace_are_grouped_by_their_words() {
    let scene = Scene::new(10, |second| {
        let message = if second < 3 { "disk full".to_owned() } else { format!("order {second} not found") };
        vec![with(
            with(line("shop", 1, 17, "failed"), "exception.type", "*errors.errorString"),
            "exception.message",
            &message,
        )]
    });
    let found = |group: &ExceptionGroup| matches(&scene.logs, group.logs_query.as_ref().unwrap(), TimeRange::ALL).len();
    assert_eq!(
        groups(&scene).iter().map(|group| (group.occurrences.len(), found(group))).collect::<Vec<_>>(),
        [(7, 7), (3, 3)]
    );
}

/// One request in five throws in `price`. From [`BEGINS`] on, a few throw the same type in `review`.
fn with_new_position(report: impl Fn(Record, &str) -> Vec<Record>) -> Scene {
    Scene::new(ENDS, |second| match (request("shop", "GET /", 9), second % 30) {
        (span, 1) if second >= BEGINS => report(span, &traceback("review", 7)),
        (span, _) if second % 5 == 0 => report(span, &traceback("price", 7)),
        (span, _) => vec![span],
    })
}

#[test]
fn a_known_type_from_a_new_place_is_a_finding() {
    let scene = with_new_position(|span, stack| vec![thrown(span, "Missing", stack)]);
    scene.check("shop: Missing in review (views.py) — 3.4% errors in GET /");
    assert_eq!(groups(&scene).iter().map(|group| group.is_new).collect::<Vec<_>>(), [false, true]);
}

#[test]
fn a_new_exception_that_is_logged_with_an_old_message_is_a_finding() {
    let headlines = with_new_position(|span, stack| vec![span, logged("Missing", stack)]).headlines().concat();
    assert!(matches!(&headlines[..], [only] if only.contains("Missing in review (views.py)")), "{headlines:?}");
}

#[test]
fn a_rare_exception_is_not_new_because_it_came_late() {
    let rare = |second: i64| [900, 1_500, 1_900].contains(&second).then(|| logged("Missing", &traceback("price", 7)));
    let scene = Scene::new(ENDS, |second| rare(second).into_iter().chain([request("shop", "GET /", 9)]).collect());
    scene.check_calm();
    assert!(!groups(&scene)[0].is_new);
}

#[test]
fn the_search_of_a_group_finds_no_exception_of_another_group() {
    // Each call chain names the thrower last. Messages and source lines name other functions.
    let chains = [&["view"][..], &["view", "price"], &["job", "price"], &["view", "price", "price_list"], &["job"]];
    let python = |chain: &[&str], line: i64| {
        let frame = |name: &&str| format!("  File \"/app/views.py\", line {line}, in {name}\n    job(price)\n");
        format!("Traceback (most recent call last):\n{}Missing: view", String::from_iter(chain.iter().map(frame)))
    };
    let java = |chain: &[&str], line: i64| {
        let frame = |name: &&str| format!("\tat shop.Cart.{name}(Cart.java:{line})\n");
        format!("Missing: shop.Cart.view\n{}", String::from_iter(chain.iter().rev().map(frame)))
    };
    let node = |chain: &[&str], line: i64| {
        let frame = |name: &&str| format!("    at {name} (/app/cart.js:{line}:3)\n");
        format!("Missing: job\n{}", String::from_iter(chain.iter().rev().map(frame)))
    };
    let go = |chain: &[&str], line: i64| {
        let frame = |name: &&str| format!("main.{name}(0x1)\n\t/app/cart.go:{line} +0x1d\n");
        format!("goroutine 1 [running]:\n{}", String::from_iter(chain.iter().rev().map(frame)))
    };
    let scene = Scene::new(5, |second| {
        let chain = chains[usize::try_from(second).unwrap()];
        let stacks = [python(chain, second), java(chain, second), node(chain, second), go(chain, second)];
        let mut all = vec![thrown(request("shop", "GET /", 9), "Other", &stacks[0])];
        all.extend(stacks.iter().map(|stack| logged("Missing", stack)));
        all.push(logged("", &stacks[1]));
        for message in ["disk full", "disk full again"] {
            let typed = with(line("shop", 1, 17, "failed"), "exception.type", "Missing");
            all.extend(in_trace(2, [with(typed, "exception.message", message)]));
        }
        all.push(with(logged("Missing", &python(&["save"], 1)), "exception.message", "disk full"));
        all
    });
    let groups = groups(&scene);
    assert_eq!(groups.len(), 6 * 4 + 3);
    for group in groups {
        let (snapshot, query) = match &group.logs_query {
            Some(query) => (&scene.logs, query),
            None => (&scene.spans, group.spans_query.as_ref().unwrap()),
        };
        assert_eq!(matches(snapshot, query, TimeRange::ALL).len(), group.occurrences.len(), "{query}");
    }
}

#[test]
fn exceptions_that_only_the_span_of_a_handler_records_are_named_and_told_apart() {
    let scene = Scene::new(ENDS, |second| {
        let handler = timed(SpanKind::Internal, "shop", "request handler", 2, 1, 1, 5);
        let route = request("shop", "GET /pay", 9);
        match second - BEGINS {
            -60..35 => vec![failed(route), thrown(handler, "RangeError", "")],
            75.. => vec![failed(route), thrown(handler, "23", "TimeoutError: too late")],
            _ => vec![route, handler],
        }
    });
    assert_eq!(
        scene.headlines(),
        [["shop: TimeoutError — 100% errors in GET /pay"], ["shop: RangeError — 100% errors in GET /pay"]]
    );
}
