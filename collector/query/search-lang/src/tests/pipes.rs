use super::NOW;
use super::render::render_pipeline;

/// A pipeline in the form in which it is written everywhere.
#[track_caller]
fn check(query: &str, want: &str) {
    let (filter, pipes) = crate::parse_pipeline(query, NOW).unwrap_or_else(|error| panic!("{query}: {error}"));
    assert_eq!(render_pipeline(&filter, &pipes).unwrap(), want, "query: {query}");
}

/// `query` marks the error's location with `«»`.
#[track_caller]
fn refuse(query: &str, message: &str, suggestion: Option<&str>) {
    let plain = query.replace(['«', '»'], "");
    let error = crate::parse_pipeline(&plain, NOW).expect_err(&format!("{plain} is mistaken"));
    let (before, rest) = plain.split_at(error.span.start);
    let (inside, behind) = rest.split_at(error.span.len());
    assert_eq!(format!("{before}«{inside}»{behind}"), query, "{error}");
    assert!(error.message.contains(message), "{:?} says {message:?}", error.message);
    assert_eq!(error.suggestion.as_deref(), suggestion, "{error}");
}

#[test]
fn figures_are_made_over_groups() {
    check("| stats count()", "* | stats count()");
    check(
        "error | stats count() as n, sum(bytes), p95(body.took) as slow by service, 1m",
        r#"error | stats count() as "n", sum("bytes"), quantile(0.95, body.took) as "slow" by service, 60s"#,
    );
    check(
        "* | stats median(x),p50(x),p99(x),quantile(0.123,x),count(x),count_distinct(x),avg(x),min(x),max(x),rate() by 1h30m",
        r#"* | stats quantile(0.5, "x"), quantile(0.5, "x"), quantile(0.99, "x"), quantile(0.123, "x"), count("x"), count_distinct("x"), avg("x"), min("x"), max("x"), rate() by 1h1800s"#,
    );
    refuse("* | stats «cuont»()", "expected an aggregation such as count()", Some("count"));
    refuse("* | stats «count»", "expected parentheses after count", Some("count()"));
    refuse("* | stats sum(«)»", "expected a field name", None);
    refuse("* | stats sum(a «b»)", "expected a closing parenthesis", None);
    refuse("* | stats quantile(«95», a)", "a number from 0 to 1", None);
    refuse("* | stats count() as «level»", "a built-in field", Some("\"level\""));
    refuse("* | stats count() by «1x»", "expected an interval", Some("1m"));
    refuse("* | stats count() by 1m, «5m»", "more than one interval", None);
    refuse("* | stats count() by 1m «x»", "unexpected text after the stats pipe", None);
    refuse(&format!("* | stats {}«count»()", "count(), ".repeat(64)), "at most 64 items", None);
}

#[test]
fn the_other_pipes_have_short_forms() {
    check("a | top 10 by user", r#"a | top 10 by "user""#);
    check("a | top 10 body.user.id", r#"a | top 10 by body.user.id"#);
    check("a | patterns | patterns 20", r#"a | patterns  | patterns 20"#);
    check("a | fields user, -trace_id, \"my key\"", r#"a | fields "user", -trace_id, "my key""#);
    check("a | sort by count desc, user asc, time", r#"a | sort by "count" desc, "user", time"#);
    check("a | sort user", r#"a | sort by "user""#);
    check("a | limit 5", r#"a | limit 5"#);
    check(
        "a | context 5 | context before 2 after 10 | context after 1",
        r#"a | context 5 | context before 2 after 10 | context after 1"#,
    );
    check("a | parse json | parse logfmt from msg", r#"a | parse json | parse logfmt from "msg""#);
    check(
        r"a | parse regex /u=(?P<user>[a-z]+)\/|x/ from body",
        r#"a | parse regex /u=(?P<user>[a-z]+)\/|x/ from body"#,
    );
    check("a | where count>5 OR b c|d |limit 1", r#"a | where count>5 OR (b "c|d") | limit 1"#);
    refuse("a | top «by» user", "as in | top 10", None);
    refuse("a | top «0» by x", "from 1 to 10000", None);
    refuse("a | limit «1000001»", "from 1 to 1000000", Some("1000000"));
    refuse("a | context «lots»", "as in | context 5", None);
    refuse("a | fields «,»", "expected field names, as in | fields", None);
    refuse("a | sort by «|» limit 5", "expected field names, as in | sort", None);
    refuse("a | parse «jsn»", "expected json, logfmt or regex", Some("json"));
    refuse("a | parse regex «x»", "between slashes", None);
    refuse("a | parse regex «/x/»", "needs a named group", None);
    refuse("a | parse regex /x«(»?P<y>a/", "unclosed group", None);
    refuse("a | «stat» count()", "unknown pipe", Some("stats"));
    refuse("a «|»", "expected a pipe name", None);
    refuse("a | wher«e»", "expected a filter", None);
}

#[test]
fn a_bar_within_a_word_or_quotes_is_text_and_one_at_its_beginning_is_a_pipe() {
    check("a|b \"|\" /a|b/ x || y", r#"("a|b" "|" /a|b/ x) OR y"#);
    refuse("(a «|» limit 5)", "cannot be inside parentheses", Some("\"|\""));
    refuse("a «OR» | limit 5", "expected a condition after OR", Some("\"OR\""));
    refuse("a -(«|» x)", "expected a condition before this pipe", Some("\"|\""));
    refuse("a | limit 5«)»", "unexpected text after the limit pipe", None);
    refuse("a | where b«)»", "unmatched closing parenthesis", Some("\")\""));
    refuse(&format!("a{} «|» limit 1", " | limit 1".repeat(16)), "at most 16 pipes", None);
    assert!(crate::parse("a | b", NOW).is_ok(), "where no pipe can follow, a bar is a word");
}

/// docs/reference/query-language.md, where `executor` holds that they mean what the page says.
#[test]
fn the_examples_of_the_page_are_parsed() {
    let page = include_str!("../../../../../docs/reference/query-language.md");
    let blocks = page.split("```pipes\n").skip(1).filter_map(|behind| behind.split_once("```"));
    let lines: Vec<&str> = blocks.flat_map(|(block, _)| block.lines()).filter(|line| !line.starts_with(' ')).collect();
    assert!(lines.len() > 10, "{lines:?}");
    for line in lines {
        let parsed = crate::parse_pipeline(line, NOW);
        assert!(parsed.as_ref().is_ok_and(|(_, pipes)| !pipes.is_empty()), "{line}: {parsed:?}");
    }
}
