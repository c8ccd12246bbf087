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

/// The headlines at a second, after a decision about the group that is thrown in `function`.
fn headlines_after(scene: &Scene, function: &str, decision: Decision, decided: i64, second: i64) -> Vec<String> {
    let all = groups(scene);
    let group = all.iter().find(|group| group.title().contains(function)).unwrap();
    let (by, service, title) = Default::default();
    let triage = [Triage { group: group.id, decision, time: scene.time(decided), by, service, title }];
    let sources = FindingsSources { triage: &triage, ..FindingsSources::new(&scene.logs, &scene.spans) };
    let range = TimeRange { start: scene.time(second - 15 * 60), end: scene.time(second) };
    let result = findings(sources, &FindingsRequest { range, limit: 10 }, &unlimited_guard()).unwrap();
    scene.check_numbers(&result);
    let found = result.incidents.iter().flat_map(|incident| result.findings(incident));
    found.map(|finding| finding.headline()).collect()
}

fn resolution(old_versions: &[&str], returned: Option<Timestamp>) -> Decision {
    Decision::Resolved { old_versions: old_versions.iter().map(|version| Box::from(*version)).collect(), returned }
}

const IS_BACK: &str = "shop: resolved exception is back: Missing in price (views.py)";

/// An exception in the first ten minutes, and again at these seconds. The version changes at second 1,900.
fn with_returns(seconds: &[i64], report: fn(Record, &str) -> Vec<Record>) -> Scene {
    Scene::new(ENDS, |second| {
        let span = request("shop", "GET /", 9);
        let throws = (second < 600 && second % 20 == 0) || seconds.contains(&second);
        let records = if throws { report(span, &traceback("price", 7 + second / 600)) } else { vec![span] };
        records.into_iter().map(|record| with_version(if second < 1_900 { "1" } else { "2" }, record)).collect()
    })
}

#[test]
fn one_occurrence_of_a_resolved_exception_is_a_finding_whoever_reports_it() {
    let reports: [fn(Record, &str) -> Vec<Record>; 3] = [
        |span, stack| vec![span, logged("Missing", stack)],
        |span, stack| vec![thrown(span, "Missing", stack)],
        |span, stack| vec![thrown(span, "Missing", stack), logged("Missing", stack)],
    ];
    for report in reports {
        let scene = with_returns(&[ENDS - 40], report);
        scene.check_calm();
        assert_eq!(headlines_after(&scene, "price", resolution(&[], None), 700, ENDS), [IS_BACK]);
        assert_eq!(headlines_after(&scene, "price", resolution(&[], None), ENDS - 20, ENDS), [""; 0]);
        // Its return was reported long ago, so it is unresolved like any other.
        let reported = resolution(&[], Some(scene.time(580)));
        assert_eq!(headlines_after(&scene, "price", reported, 500, ENDS), [""; 0]);
    }
}

#[test]
fn a_fix_that_is_not_deployed_yet_fails_only_in_a_new_version() {
    let report = |span, stack: &str| vec![span, logged("Missing", stack)];
    let in_old_version = with_returns(&[1_800, 1_890], report);
    assert_eq!(headlines_after(&in_old_version, "price", resolution(&["1"], None), 700, ENDS), [""; 0]);
    let in_new_version = with_returns(&[1_800, ENDS - 40], report);
    assert_eq!(headlines_after(&in_new_version, "price", resolution(&["1"], None), 700, ENDS), [IS_BACK]);
}

#[test]
fn a_flood_of_a_resolved_exception_is_one_finding() {
    let flood: Vec<i64> = (ENDS - 200..ENDS).collect();
    let scene = with_returns(&flood, |span, stack| vec![span, logged("Missing", stack)]);
    assert_eq!(headlines_after(&scene, "price", resolution(&[], None), 700, ENDS), [IS_BACK]);
}

#[test]
fn an_ignored_exception_is_no_finding_until_that_expires_and_hides_no_other() {
    let is_new = |second: i64| second >= BEGINS && second % 3 == 0;
    let scene = Scene::new(ENDS, |second| {
        let noise = is_new(second).then(|| logged("Missing", &traceback("price", 7)));
        let other = is_new(second + 1).then(|| line("shop", 1, 17, "disk is full"));
        [request("shop", "GET /", 9)].into_iter().chain(noise).chain(other).collect()
    });
    let ignored = headlines_after(&scene, "price", Decision::Ignored { until: None }, 0, ENDS);
    assert_eq!(ignored, ["shop: new error: disk is full"]);
    let expired = headlines_after(&scene, "price", Decision::Ignored { until: Some(scene.time(60)) }, 0, ENDS);
    assert_eq!(expired.len(), 2, "{expired:?}");
}

#[test]
fn the_id_of_a_group_is_the_one_that_decisions_are_stored_by() {
    let scene = Scene::new(1, |_| vec![logged("orm.Missing", &traceback("price", 7))]);
    assert_eq!(format!("{:016x}", groups(&scene)[0].id), "b4f599ded2a754d3");
}

/// The same decision about all groups of a scene.
fn decide_all(scene: &Scene, decision: &Decision, second: i64) -> Vec<Triage> {
    let decide = |group: ExceptionGroup| {
        let (by, service, title) = Default::default();
        Triage { group: group.id, decision: decision.clone(), time: scene.time(second), by, service, title }
    };
    groups(scene).into_iter().map(decide).collect()
}

/// The incidents after a watcher has looked at these seconds.
fn watch(scene: &Scene, triage: &[Triage], seconds: &[i64]) -> Vec<TrackedIncident> {
    watch_on(Vec::new(), scene, triage, seconds)
}

fn watch_on(
    mut tracked: Vec<TrackedIncident>,
    scene: &Scene,
    triage: &[Triage],
    seconds: &[i64],
) -> Vec<TrackedIncident> {
    let mut watcher = Watcher::default();
    for &second in seconds {
        let sources = FindingsSources::new(&scene.logs, &scene.spans);
        let sources = FindingsSources { triage, tracked: &tracked, watch: Some(Watch { is_live: true }), ..sources };
        let range = TimeRange { start: scene.time(second - 15 * 60), end: scene.time(second) };
        let result = findings(sources, &FindingsRequest { range, limit: 10 }, &unlimited_guard()).unwrap();
        tracked = watcher.advance(&tracked, &result, scene.time(second));
    }
    tracked
}

#[test]
fn a_return_opens_an_incident_even_if_the_watcher_looks_minutes_later() {
    let scene = with_returns(&[ENDS - 600], |span, stack| vec![span, logged("Missing", stack)]);
    let tracked = watch(&scene, &decide_all(&scene, &resolution(&[], None), 700), &[ENDS - 200, ENDS]);
    let headlines: Vec<String> = tracked.iter().map(|incident| incident.findings[0].headline()).collect();
    assert_eq!(headlines, [IS_BACK]);
}

#[test]
fn a_return_that_joins_an_open_incident_is_notified_once() {
    let scene = Scene::new(ENDS, |second| {
        let span = request("shop", "GET /", 9);
        vec![if second >= ENDS - 280 { thrown(failed(span), "Missing", &traceback("price", 7)) } else { span }]
    });
    let notice_count = |all: &[TrackedIncident]| all.iter().map(|one| 1 + one.earlier_notices.len()).sum::<usize>();
    let opened = watch(&scene, &[], &[ENDS - 160, ENDS - 140]);
    assert_eq!(notice_count(&opened), 1);
    let triage = decide_all(&scene, &resolution(&[], None), ENDS - 100);
    assert_eq!(notice_count(&watch_on(opened, &scene, &triage, &[ENDS - 40, ENDS - 20, ENDS])), 2);
}

#[test]
fn ignored_exceptions_that_share_a_line_open_no_incident() {
    let scene = Scene::new(ENDS, |second| {
        let function = if second % 2 == 0 { "price" } else { "review" };
        let noise = (second >= BEGINS).then(|| logged("Missing", &traceback(function, 7)));
        [request("shop", "GET /", 9)].into_iter().chain(noise).collect()
    });
    let looks = [ENDS - 20, ENDS];
    assert_eq!(watch(&scene, &[], &looks).len(), 1);
    assert_eq!(watch(&scene, &decide_all(&scene, &Decision::Ignored { until: None }, 0), &looks), []);
}

#[test]
fn an_exception_that_returned_long_ago_can_be_new_again() {
    let scene = with_new_position(|span, stack| vec![span, logged("Missing", stack)]);
    let headlines = headlines_after(&scene, "review", resolution(&[], Some(scene.time(-900))), -1_000, ENDS);
    assert!(matches!(&headlines[..], [only] if only.contains("new error: Missing in review")), "{headlines:?}");
}
