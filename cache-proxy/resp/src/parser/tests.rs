use super::*;

#[track_caller]
fn check(input: &[u8], want: &str) {
    let mut parser = Parser::default();
    let mut rest = input;
    let mut got = Vec::new();
    let end = loop {
        match parser.parse(rest, Trust::Known) {
            Ok(ParseOutcome::Complete { length }) => {
                let request = parser.request(rest);
                let words: Vec<_> = request.from(0).map(|word| word.escape_ascii().to_string()).collect();
                got.push(words.join("|"));
                rest = &rest[length..];
            }
            Ok(ParseOutcome::Incomplete { .. }) if rest.is_empty() => break "end".to_owned(),
            Ok(ParseOutcome::Incomplete { .. }) => break "more".to_owned(),
            Err(error) => break error.to_string(),
        }
    };
    got.push(end);
    assert_eq!(got.join(" ; "), want, "input: {}", input.escape_ascii());
}

#[test]
fn a_request_is_a_list_of_arguments_of_any_bytes() {
    check(b"*2\r\n$3\r\nGET\r\n$3\r\na\r\n\r\n", "GET|a\\r\\n ; end");
    check(b"*1\r\n$0\r\n\r\n*1\r\n$4\r\nPING\r\n", " ; PING ; end");
}

#[test]
fn a_count_of_zero_or_less_is_an_empty_request() {
    check(b"*0\r\n*-10\r\n*1\r\n$4\r\nPING\r\n", " ;  ; PING ; end");
}

#[test]
fn a_person_may_type_a_request() {
    check(b"PING\r\n\r\nSET a 'b c'\n", "PING ;  ; SET|a|b c ; end");
    check(b"SET \"a\\x41\\n\" ''\r\n", "SET|aA\\n| ; end");
    check(b"SET \"a b\"c d\r\n", "Protocol error: unbalanced quotes in request");
    check(b"SET 'a\r\n", "Protocol error: unbalanced quotes in request");
}

#[test]
fn what_cannot_be_a_request_is_named_as_redis_names_it() {
    check(b"*x\r\n", "Protocol error: invalid multibulk length");
    check(b"*2147483648\r\n", "Protocol error: invalid multibulk length");
    check(b"*99999999999999999999\r\n", "Protocol error: invalid multibulk length");
    check(b"*1\r\nfoo\r\n", "Protocol error: expected '$', got 'f'");
    check(b"*1\r\n$-10\r\n", "Protocol error: invalid bulk length");
    check(b"*1\r\n$2000000000\r\n", "Protocol error: invalid bulk length");
    check(b"*1\r\n$\r\n", "Protocol error: invalid bulk length");
}

#[test]
fn a_line_without_an_end_is_refused_before_it_fills_the_memory() {
    let long = vec![b'1'; limits::LINE_BYTES_MAX + 2];
    check(&[b"*", long.as_slice()].concat(), "Protocol error: too big mbulk count string");
    check(&[b"*1\r\n$", long.as_slice()].concat(), "Protocol error: too big bulk count string");
    check(&long, "Protocol error: too big inline request");
}

#[test]
fn an_anonymous_client_may_send_only_little() {
    let refused = |input: &[u8]| Parser::default().parse(input, Trust::Anonymous).unwrap_err();
    assert_eq!(refused(b"*11\r\n"), ProtocolError::AnonymousCount);
    assert_eq!(refused(b"*2\r\n$16385\r\n"), ProtocolError::AnonymousLength);
}

#[test]
fn a_length_that_lies_allocates_nothing() {
    let mut parser = Parser::default();
    let parsed = parser.parse(b"*2147483647\r\n$3\r\nabc\r\n", Trust::Known).unwrap();
    assert!(matches!(parsed, ParseOutcome::Incomplete { .. }));
    assert!(parser.spans.capacity() < 16);
}
