use super::*;
use basics::Timestamp;
use model::{Present, Signal};

fn ours(query: &str) -> Filter {
    crate::parse(query, Present { signal: Signal::Spans, ..Present::from(Timestamp(0)) }).unwrap()
}

/// The selector is the filter that our own query makes.
#[track_caller]
fn check(selector: &str, query: &str) {
    assert_eq!(parse(selector).unwrap().spanset, Spanset::matching(ours(query)), "{selector}");
}

#[track_caller]
fn check_refused(query: &str, location: &str, part: &str) {
    let error = parse(query).unwrap_err();
    assert_eq!(&query[error.span.clone()], location, "{error}");
    assert!(error.message.contains(part), "{error}");
}

#[test]
fn selectors_are_the_filters_of_our_own_search() {
    check("{}", "");
    check("{ true } with (most_recent=true) // newest", "");
    check(r#"{resource.service.name="cart"&&name=`GET /a`}"#, r#"service=cart name="GET /a""#);
    check("{ name = \"a\" || kind = server && span:duration >= 1.5s }", "(name=a OR kind=server) duration>=1.5s");
    check("{ !(.http.status_code < 500) && -1.5 < .x }", "NOT http.status_code<500 x>-1.5");
    check("{ duration > .5s && -.25 < .x && .5xx = .5 }", r#"duration>0.5s x>-0.25 "5xx"=0.5"#);
    check("{ kind != client && kind = unspecified }", "NOT kind=client NOT kind:*");
    check(r#"{ ."my \"key\"".b = "a\\b" }"#, r#""my \"key\".b"="a\\b""#);
    check("{ .a != 1 } | { .b = nil } | { .c/d != nil }", "a:* NOT a=1 NOT b:* c/d:*");
    check(r#"{ .url =~ "a\\.b|c\d" }"#, r"url:/^(?s:a\.b|c\d)$/");
    check(r#"{ .url !~ "a" }"#, "url:* NOT url:/^(?s:a)$/");
    check(r#"{ .service.name =~ "a\\.b|c" }"#, r"service:/^(?s:a\.b|c)$/ OR service in (a.b, c)");
    check(
        "{ .size > 10*1024 * 2^2 && duration < 2 * 50ms && .n = 7/2 -1 && .x < 1e-3 }",
        "size>40960 duration<100ms n=2 x<0.001",
    );
    check("{ .cached && nestedSetParent<0 }", "cached=true NOT parent_span_id:*");
    check(
        r#"{ span:id = "AB" && event:name = "x" && event.k = 1 }"#,
        "span_id=00000000000000ab events.name=x events.attributes.k=1",
    );
}

#[test]
fn compared_and_selected_attributes_are_listed_once() {
    let query = parse("{ span.a = 1 || span.a = 2 } | select(resource.service.name, span:status, event.b)").unwrap();
    assert_eq!(
        query.attributes.iter().map(|attribute| &*attribute.key).collect::<Vec<_>>(),
        ["a", "service.name", "status", "b"]
    );
}

#[test]
fn what_is_not_understood_leads_to_our_own_search() {
    for (query, location) in [
        ("{} | compare({ status = error })", "compare"),
        ("{} | rate() | sum()", "sum"),
        ("{ parent.a = 1 }", "parent.a"),
        ("{ event:timeSinceStart > 1s }", "event:timeSinceStart"),
        ("{ nestedSetLeft > 1 }", "nestedSetLeft"),
        ("{} | by(nestedSetParent)", "nestedSetParent"),
    ] {
        check_refused(query, location, "outrigger traces");
    }
}

#[test]
fn an_error_has_its_place() {
    check_refused("{ .a = }", "}", "expected an attribute or a value");
    check_refused("{ .a = 1", "{ .a = 1", "end of query; expected `}`");
    check_refused(r#"{ .a = "b }"#, r#""b }"#, "unclosed quote");
    check_refused(r#"{ .a =~ "a)|(b" }"#, r#""a)|(b""#, "invalid regular expression");
    check_refused("{ !.a = 1 }", "!.a", "write !(…)");
    check_refused("{ .a + 1 }", ".a + 1", "expected a comparison");
    check_refused("{ .a =~ .b }", ".b", "quoted regular expression");
    check_refused("{} | count()", "count()", "such as count() > 5");
    check_refused("{} | quantile_over_time(duration, 95)", "95", "from 0 to 1");
    check_refused("{ status = server }", "server", "unset, ok, error");
    check_refused(r#"{ duration > "1s" }"#, r#""1s""#, "100ms");
}

#[test]
fn hostile_queries_are_refused() {
    let message = |query: String| parse(&query).unwrap_err().message;
    assert!(message("(".repeat(9_000)).contains("nested"));
    assert!(message(format!("{{{}", "!".repeat(9_000))).contains("nested"));
    assert!(message("{}|".repeat(2_000)).contains("conditions"));
    assert!(message("{}>".repeat(500)).contains("operators"));
    assert!(message(" ".repeat(20_000)).contains("bytes"));
    assert!(message(r#"{.a=~"\\w{999}{999}"}"#.into()).contains("too large"));
}

#[test]
fn no_seed_or_neighbour_breaks_the_parser() {
    testkit::fuzz_corpus::replay("traceql", testkit::fuzz_corpus::Effort::default(), crate::fuzz::traceql);
}
