use super::*;
use resp::OwnedRequest;

fn summary(line: &str) -> RequestSummary {
    let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
    let request = request.borrow();
    RequestSummary::new(Command::find(request.arg(0)), &request, Instant::now())
}

#[test]
fn a_namespace_is_a_group_of_keys_and_no_single_thing() {
    assert_eq!(summary("get session:7").namespace(), Some("session"));
    for key in ["7f3a9:session", "plain", ":a", "\u{fc}ber:1"] {
        assert_eq!(summary(&format!("get {key}")).namespace(), None, "{key}");
    }
}

#[test]
fn names_of_keys_are_shown_and_no_passwords() {
    for (line, key) in [
        ("blmpop 0 2 a b left", "a"),
        ("object encoding k", "k"),
        ("auth secret", ""),
        ("hello 3 auth default secret", ""),
        ("config set requirepass secret", ""),
        ("json.get doc", "doc"),
    ] {
        assert_eq!(summary(line).key(), key.as_bytes(), "{line}");
    }
    let long = "k".repeat(500);
    assert_eq!(summary(&format!("get {long}")).key(), &long.as_bytes()[..SHOWN_KEY_BYTES]);
}

#[test]
fn the_beginning_of_a_reply_says_what_came_of_a_command() {
    let check = |line: &str, reply: &str, want: &str| {
        assert_eq!(Outcome::new(summary(line).command, reply.as_bytes()).name(), want, "{line}: {reply}");
    };
    check("get a", "$1\r\n1\r\n", "hit");
    check("get a", "$-1\r\n", "miss");
    check("get a", "_\r\n", "miss");
    check("set a 1", "+OK\r\n", "ok");
    check("set a 1 nx", "$-1\r\n", "ok");
    check("get a", "-WRONGTYPE Operation against a key\r\n", "WRONGTYPE");
    check("eval x 0", "-user 7 has no such thing\r\n", "ERR");
}
