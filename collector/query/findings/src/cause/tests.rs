use super::*;

fn event(kind: &str, stack: &str) -> String {
    format!(r#"{{"attributes":{{"exception.stacktrace":"{stack}","exception.type":"{kind}"}}}}"#)
}

fn key(events: &[String]) -> Box<str> {
    Cause::from_events(&format!("[{}]", events.join(","))).unwrap().key()
}

#[test]
fn a_nested_class_is_one_cause_whether_it_is_wrapped_or_not() {
    assert_eq!(key(&[event("a.Outer.Inner", "")]), key(&[event("a.Wrapper", r"a.Wrapper\nCaused by: a.Outer$Inner")]));
}

#[test]
fn only_the_last_exception_of_a_span_is_its_cause() {
    assert_eq!(&*key(&[event("a.Wrapper", r"a.Wrapper\nCaused by: a.Timeout"), event("a.Null", "")]), "a.Null");
}
