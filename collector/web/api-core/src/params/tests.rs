use super::*;
use axum::response::IntoResponse;

#[test]
fn numbers_and_flags_are_read_within_their_bounds() {
    assert_eq!(number("n", None, 1..=5, 3).unwrap(), 3);
    assert_eq!(number("n", Some("5"), 1..=5, 3).unwrap(), 5);
    for wrong in ["0", "6", "-1", "x", ""] {
        assert!(number("n", Some(wrong), 1..=5, 3).is_err(), "{wrong}");
    }
    assert!(flag("f", Some("true")).unwrap() && !flag("f", Some("false")).unwrap() && !flag("f", None).unwrap());
    assert!(flag("f", Some("1")).is_err());
}

#[test]
fn a_field_is_read_as_a_query_names_it() {
    assert_eq!(field("field", Some("user"), model::Signal::Logs).unwrap(), Field::Attribute("user".into()));
    assert_eq!(field("field", Some("\"my key\""), model::Signal::Logs).unwrap(), Field::Attribute("my key".into()));
    assert_eq!(field("field", Some("level"), model::Signal::Logs).unwrap(), Field::Level);
    for wrong in [None, Some(""), Some("a b"), Some("a,b"), Some("user | limit 1"), Some("\"open")] {
        assert!(field("field", wrong, model::Signal::Logs).is_err(), "{wrong:?}");
    }
}

#[test]
fn a_range_without_an_end_ends_now() {
    let now = Timestamp(50);
    let open = TimeRange { start: Timestamp(10), end: Timestamp::MAX };
    assert_eq!(closed(open, false, now), TimeRange { start: Timestamp(10), end: Timestamp(51) });
    let ended = TimeRange { start: Timestamp(10), end: Timestamp(20) };
    assert_eq!(closed(ended, true, now), ended);
}

#[test]
fn an_unknown_parameter_is_named_with_those_that_there_are() {
    #[derive(Debug, serde::Deserialize)]
    #[serde(deny_unknown_fields)]
    #[expect(dead_code, reason = "only its names are asked for")]
    struct Two {
        q: Option<String>,
        limit: Option<String>,
    }
    let refusal = Query::<Two>::try_from_uri(&http::Uri::from_static("/search?query=x")).unwrap_err();
    assert_eq!(error_in(&refusal.body_text()), "unknown parameter `query`; allowed: `q` or `limit`");
}

#[test]
fn shared_parameters_are_as_strict_as_those_of_the_route() {
    #[derive(Debug, Deserialize, JsonSchema)]
    #[serde(deny_unknown_fields)]
    struct Own {
        #[serde(flatten)]
        ctx: FilterParams,
        limit: Option<String>,
    }
    let read =
        |uri| given::<Own>(Query::try_from_uri(&http::Uri::from_static(uri))).map_err(|error| error.into_parts().1);
    let parsed = read("/?q=disk&end=5&explain=true&limit=3").unwrap();
    assert_eq!((&*parsed.ctx.q, parsed.ctx.end.as_deref(), parsed.limit.as_deref()), ("disk", Some("5"), Some("3")));
    assert!(parsed.ctx.is_explained().unwrap());
    let want = "unknown parameter `query`; allowed: `end`, `explain`, `limit`, `q`, `since`, `start`, `tz`";
    assert_eq!(read("/?q=a&query=x").unwrap_err(), want);
    assert_eq!(read("/?q=a&q=b").unwrap_err(), "duplicate field `q`");
}

/// What is refused about a range.
fn range_refused(since: Option<&str>, start: Option<&str>) -> String {
    let refused = parse_range(since, start, None, Timestamp::from_seconds(1_700_000_000).into()).unwrap_err();
    refused.into_parts().1
}

#[test]
fn a_time_that_is_none_is_reported_as_it_was_typed_with_what_is_allowed() {
    let allowed =
        "is not a duration; allowed: numbers, each with a unit of ns us ms s m h d w y, such as 15m, 1h30m or 7d";
    for since in ["15", "", "15x", "-15", "1h30", "2026-11-24", "m"] {
        assert_eq!(range_refused(Some(since), None), format!("{since:?} {allowed}"));
    }
    assert!(range_refused(None, Some("15 o'clock")).starts_with("\"15 o'clock\" is not a time; allowed: 15m"));
}

#[test]
fn a_length_of_time_reaches_back_with_and_without_a_minus() {
    let now = Timestamp::from_seconds(1_700_000_000);
    for since in ["15m", "-15m", " 15m ", "10m300s"] {
        let range = parse_range(Some(since), None, None, now.into()).unwrap();
        assert_eq!(range.start, Timestamp::from_seconds(1_700_000_000 - 900), "{since}");
    }
}

#[track_caller]
fn check(query: &str, status: u16) {
    let refused = parse_filter(query, Timestamp::from_seconds(1_700_000_000).into()).unwrap_err();
    assert_eq!(refused.into_response().status().as_u16(), status, "{} bytes", query.len());
}

#[test]
fn a_query_that_is_too_long_is_told_apart_from_one_that_is_wrong() {
    check(&"x".repeat(64 * 1024), 413);
    check("level:eror", 400);
}
