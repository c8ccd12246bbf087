use super::NOW;
use basics::ErrorClass;

/// `query` marks the error's location with `«»`.
#[track_caller]
fn check(query: &str, message: &str, suggestion: Option<&str>) {
    let plain = query.replace(['«', '»'], "");
    let error = crate::parse(&plain, NOW).expect_err(&format!("{plain} is mistaken"));
    let (before, rest) = plain.split_at(error.span.start);
    let (inside, behind) = rest.split_at(error.span.len());
    assert_eq!(format!("{before}«{inside}»{behind}"), query, "{error}");
    assert!(error.message.contains(message), "{:?} says {message:?}", error.message);
    assert_eq!(error.suggestion.as_deref(), suggestion, "{error}");
    assert_eq!(error.class(), ErrorClass::Invalid);
}

#[test]
fn an_unknown_level_is_answered_with_the_levels() {
    check("level>=«wran»", "trace, debug, info, warn, error, fatal", Some("warn"));
    check("a level:«eror» b", "trace, debug", Some("error"));
    check("level:(warn OR «loud»)", "trace, debug", None);
    check("level>«17»", "trace, debug", None);
    check("level=«\"\"»", "trace, debug", None);
}

#[test]
fn a_selector_of_another_language_is_not_read_as_words() {
    check("«{level=\"error\"}»", "LogQL or TraceQL", None);
    check(" «{service_name=~\"cart.*\"}» |= \"timeout\"", "LogQL or TraceQL", None);
    check("«{ span.http.status_code >= 500 }»", "LogQL or TraceQL", None);
    check("sum by (level) (rate(«{app!=`a`}»[5m])) > 10", "LogQL or TraceQL", None);
    for text in ["{user=anna}", "/carts/{id}", "{id}", "\"{level = error}\""] {
        assert!(crate::parse(text, NOW).is_ok(), "{text}");
    }
}

#[test]
fn what_is_opened_must_be_closed() {
    check("a «\"disk full»", "unclosed quote", Some("\"disk full\""));
    check("a «(b OR c»", "unclosed parenthesis", Some("(b OR c)"));
    check("a «(»", "unclosed parenthesis", Some("\"(\""));
    check("«(a (b OR c)»", "unclosed parenthesis", Some("(a (b OR c))"));
    check("a b«)»", "unmatched closing parenthesis", Some("\")\""));
    check("main«()»", "empty parentheses", Some("\"()\""));
    check("code:«[400 TO 499»", "invalid range", Some("\"[400 TO 499\""));
    check("tag:«[error]»", "invalid range", Some("\"[error\""));
}

#[test]
fn an_operator_needs_something_on_both_sides() {
    check("a «OR»", "expected a condition after OR", Some("\"OR\""));
    check("a «AND» OR b", "expected a condition after AND", Some("\"AND\""));
    check("«OR» a", "expected a condition before OR", Some("\"OR\""));
    check("a («AND» b)", "expected a condition before AND", Some("\"AND\""));
    check("«NOT»", "expected a condition after NOT", Some("\"NOT\""));
    check("a «NOT» OR b", "expected a condition after NOT", Some("\"NOT\""));
    check("«>=» b", "expected a field name before >=", Some("\">=\""));
    check("«||» b", "expected a condition before ||", Some("\"||\""));
}

#[test]
fn a_field_needs_a_value() {
    check("«error:» disk full", "error:* to find records that have the field", Some("\"error:\""));
    check("(«error:»)", "expected a value", Some("\"error:\""));
    check("«code>=»", "expected a value", Some("\"code>=\""));
    check("«abc==»", "expected a value", Some("\"abc==\""));
    check("user:«\"\"»", "empty quotes", None);
    check("«\"\"»", "empty quotes", None);
}

#[test]
fn stars_are_no_whole_values() {
    check("user=«anna*»", "match exact values", Some("\"anna*\""));
    check("user=«a*a»", "match exact values", Some("\"a*a\""));
    check("«a*b*c*d*e*f*g*h*i*j*k*l*m*n*o*p*q*r»", "at most 16 wildcards", None);
    check("code>«5*»", "wildcards are not allowed in a comparison", Some("\"5*\""));
    check("size>«2.5M»", "unknown unit", Some("2.5MB"));
    check("took>«1sec»", "unknown unit", Some("1s"));
    check("time:«2026*»", "invalid time", None);
}

#[test]
fn a_regular_expression_says_where_it_is_invalid() {
    check(r"a /x«(»y/", "unclosed group", Some("\"/x(y/\""));
    check(r"path:/a\/b«(»/", "unclosed group", Some("\"/a/b(/\""));
    check(r"/a«{3,1}»/", "range", Some("\"/a{3,1}/\""));
    check(r"/«\p{Nothing}»x/", "Unicode property", Some("\"/\\\\p{Nothing}x/\""));
    check(r"«/\w{900}/»", "is too large", None);
    check(&format!("«/{}/»", "x".repeat(1025)), "at most 1024 bytes", None);
    check("time:«/x/»", "time cannot be matched with a regular expression", None);
    check(&format!("{}«/x/»", "/x/ ".repeat(16)), "at most 16 regular expressions", None);
    let nested = |depth: usize| format!("/{}x{}/", "(".repeat(depth), ")".repeat(depth));
    assert!(crate::parse(&nested(49), NOW).is_ok());
    assert!(crate::parse(&nested(60), NOW).is_err_and(|error| error.message.contains("nested parentheses")));
}

#[test]
fn single_quotes_are_closed() {
    check("a «'Timeout»", "unclosed quote", Some("\"'Timeout\""));
    check("user:«''»", "empty quotes", None);
}

#[test]
fn lists_have_commas_and_whole_values() {
    check("user in «()»", "expected a list", Some("user \"in\""));
    check("user in «(a b»)", "expected a list", Some("user \"in\""));
    check("user in «(a,»", "expected a list", Some("user \"in\""));
    check("user in «(a,)»", "expected a list", Some("user \"in\""));
    check("user in (a, «b*»)", "match exact values", Some("\"b*\""));
    check("level in (warn, «eror»)", "trace, debug", Some("error"));
    check("time in («now»)", "time needs a comparison", None);
    check("trace_id in («4bf9»)", "32 hexadecimal digits", Some("4bf9*"));
    let many = |count: usize| vec!["a"; count].join(",");
    assert!(crate::parse(&format!("x in ({})", many(4096)), NOW).is_ok());
    check(&format!("x in ({},«a»)", many(4096)), "at most 4096 values", None);
}

#[test]
fn addresses_are_checked() {
    check("ip:«10.0.0.0/33»", "0 to 32", Some("10.0.0.0/32"));
    check("ip:«2001:db8::/129»", "0 to 128", Some("2001:db8::/128"));
    check("ip:«[10.0.0.9 TO 10.0.0.1]»", "empty range", Some("[10.0.0.1 TO 10.0.0.9]"));
    check("ip:«[10.0.0.9 TO ::1]»", "cannot mix IPv4 and IPv6", None);
    check("ip:«{255.255.255.255 TO *]»", "empty range", Some("\"255.255.255.255\""));
}

#[test]
fn a_path_has_not_too_many_names() {
    let path = |names: usize| format!("body.{}", vec!["a"; names].join("."));
    assert!(crate::parse(&format!("{}:x", path(16)), NOW).is_ok());
    check(&format!("«{}:»x", path(17)), "at most 16 segments", None);
}

#[test]
fn times_and_ids_are_checked() {
    check("time>=«tomorrow»", "invalid time", None);
    check("time:«-1h»", "time>=-1h", None);
    check("trace_id:«4bf9»", "32 hexadecimal digits", Some("4bf9*"));
    check("span_id=«xyz»", "16 hexadecimal digits", None);
}

#[test]
fn what_is_not_in_the_language_is_said_so() {
    check("path«=~»\"a.*\"", "write a regular expression as path:/a.*b/", Some("path:/a.*b/"));
    check("path«!~»\"a.*\"", "as NOT path:/a.*b/", Some("NOT path:/a.*b/"));
    check("code:«[400 TO abc]»", "cannot mix a number and text", None);
}

#[test]
fn pipes_in_a_search_are_sent_to_the_query() {
    let message = "pipes are not supported here";
    check("error «| stats» count()", message, None);
    check("«|top» 5 by user", message, None);
    check("(a «|  where» b)", message, None);
    check("a -b «| patterns»", message, None);
    for text in ["a | b", "a || where", "a|stats", "a \"|\" stats", "a | statistics", "a | sort-by", "a stats |"] {
        assert_eq!(crate::parse(text, NOW).err(), None, "{text}");
    }
}

#[test]
fn a_query_has_limits() {
    let deep = |depth: usize| format!("{}a{}", "(".repeat(depth), ")".repeat(depth));
    assert!(crate::parse(&deep(64), NOW).is_ok());
    let too_deep = crate::parse(&deep(65), NOW).expect_err("65 deep");
    assert_eq!((too_deep.span, &*too_deep.message), (64..65, "parentheses can be nested at most 64 levels deep"));
    assert!(crate::parse(&"a ".repeat(1024), NOW).is_ok());
    let too_many = crate::parse(&"a ".repeat(1025), NOW).expect_err("1025 words");
    assert_eq!((too_many.span.clone(), too_many.class()), (2048..2049, ErrorClass::Invalid));
    assert!(crate::parse(&"é".repeat(8192), NOW).is_ok());
    let too_long = crate::parse(&format!("a{}", "é".repeat(8192)), NOW).expect_err("16,385 bytes");
    assert_eq!((too_long.span.clone(), too_long.class()), (16_383..16_385, ErrorClass::TooLarge));
}

#[test]
fn long_chains_are_answered_at_once() {
    assert!(crate::parse(&format!("{}a", "NOT ".repeat(4095)), NOW).is_ok());
    assert!(crate::parse(&"NOT ".repeat(4096), NOW).is_err());
    assert!(crate::parse(&"NOT ".repeat(20_000), NOW).is_err());
    assert!(crate::parse(&"(".repeat(16 * 1024), NOW).is_err());
    assert!(crate::parse(&format!("{}a", "-(".repeat(64)), NOW).is_err());
    for part in [
        "\"",
        "\\\"",
        "a:",
        "*",
        "a:[",
        "<",
        "a OR ",
        "- ",
        "x:(",
        "\"a\" ",
        "=",
        "a\u{3000}",
        "'",
        "/",
        "/ ",
        "/a",
        "\\/",
        "x in (",
        "a*",
        "body.",
        "| ",
        "|",
        "a | where b ",
        "a:/b/ ",
    ] {
        crate::fuzz::search_lang(part.repeat(16 * 1024 / part.len()).as_bytes());
    }
}

#[test]
fn an_error_reads_as_one_sentence() {
    let error = crate::parse("level>=wran", NOW).expect_err("no such level");
    let want = "unknown level: expected one of trace, debug, info, warn, error, fatal; did you mean `warn`?";
    assert_eq!(error.to_string(), want);
}

#[test]
fn large_classes_that_ignore_case_have_a_limit_for_the_whole_query() {
    let parse = |text: &str| crate::parse(text, basics::Timestamp(0));
    assert!(parse(&r"/(?i)[\w.]+@[\w.]+\.[a-z]+/ ".repeat(16)).is_ok());
    let error = parse(&r"/(?i)a[\s\S]b/ ".repeat(16)).unwrap_err();
    assert!(error.message.contains("too many large character classes"), "{}", error.message);
}
