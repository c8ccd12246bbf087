use super::*;
use resp::OwnedRequest;

fn rules(keys: &[&str], commands: &[&str], commands_per_second: Option<u32>) -> Rules {
    let texts = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    Rules::new(&ServiceConfig {
        name: "shop".to_owned(),
        keys: texts(keys),
        prefix: None,
        commands: texts(commands),
        scripts: Vec::new(),
        commands_per_second,
        connections: Some(1),
        timeout: None,
    })
}

fn admits(rules: &Rules, line: &str) -> bool {
    let request = OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes));
    let request = request.borrow();
    rules.admit(Command::find(request.arg(0)), &request, Instant::now()).is_ok()
}

#[track_caller]
fn check(rules: &Rules, allowed: &[&str], refused: &[&str]) {
    for line in allowed {
        assert!(admits(rules, line), "{line}");
    }
    for line in refused {
        assert!(!admits(rules, line), "{line}");
    }
}

#[test]
fn a_service_that_is_kept_to_some_keys_reaches_no_others() {
    let allowed = [
        "get shop:1",
        "mset shop:1 a shop:2 b",
        "scan 0 match shop:*",
        "keys shop:*",
        "publish shop:news x",
        "ping",
        "multi",
        "exec",
        "client setname a",
        "subscribe shop:news",
        "psubscribe shop:*",
        "hello 3",
        "client tracking on",
        "client tracking on bcast prefix shop:",
        "sort shop:1",
        "object encoding shop:1",
    ];
    let refused = [
        "get user:1",
        "mset shop:1 a user:2 b",
        "scan 0",
        "scan 0 match *",
        "scan 0 match shop:* match *",
        "keys *",
        "keys [s]hop:*",
        "randomkey",
        "flushall",
        "flushdb",
        "swapdb 0 1",
        "dbsize",
        "eval x 0",
        "eval x 1 shop:1",
        "fcall f 0",
        "monitor",
        "client list",
        "client kill type normal",
        "client tracking on bcast",
        "config get *",
        "subscribe __keyspace@0__:user:1",
        "psubscribe *",
        "publish news x",
        "copy shop:1 user:1",
        "sort shop:1 get user:*",
        "sort shop:1 by user:*",
        "json.get shop:1",
        "migrate h 1 shop:1 0 1",
        "debug object a",
        "client tracking on prefix shop: bcast prefix user:",
        "zunionstore shop:1 1 user:1",
        "sort shop:1 store user:1",
    ];
    check(&rules(&["shop:"], &[], None), &allowed, &refused);
    check(&rules(&["shop:"], &["read", "write", "eval"], None), &["eval x 1 shop:1", "get shop:1"], &["evalsha x 0"]);
}

#[test]
fn a_service_with_a_prefix_runs_what_can_be_kept_within_it() {
    let with_prefix = Rules { prefix: Some(Arc::new(Prefix::new("shop:"))), ..rules(&[], &[], None) };
    let allowed =
        ["get a", "keys *", "scan 0", "subscribe news", "client tracking on bcast", "multi", "info", "hello 3"];
    let refused = [
        "randomkey",
        "flushall",
        "dbsize",
        "eval x 1 a",
        "monitor",
        "client list",
        "json.get a",
        "sort a by b*",
        "pubsub channels",
        "psubscribe __keyspace*",
        "debug object a",
        "client trackinginfo",
    ];
    check(&with_prefix, &allowed, &refused);
}

#[test]
fn a_service_may_run_the_commands_that_are_allowed() {
    check(
        &rules(&[], &["read", "incr"], None),
        &["get a", "incr a", "ping", "multi", "info", "client setinfo lib-name x", "cluster shards"],
        &["set a 1", "eval x 0", "x.y a", "client list", "cluster reset"],
    );
    check(&rules(&[], &[], None), &["flushall", "json.get a"], &[]);
}

#[test]
fn a_service_has_a_quota_of_commands_and_connections() {
    let rules = Arc::new(rules(&[], &[], Some(10)));
    assert_eq!((0..100).filter(|_| admits(&rules, "get a")).count(), 10);
    assert!(admits(&rules, "ping"), "it can still say that it is there");
    let first = rules.connect();
    assert!(first.is_some() && rules.connect().is_none());
    drop(first);
    assert!(rules.connect().is_some());
}
