use super::*;

fn request(line: &str) -> OwnedRequest {
    OwnedRequest::from_arguments(line.split(' ').map(str::as_bytes))
}

#[track_caller]
fn check(line: &str, want: &str) {
    let owned = request(line);
    let command = Command::find(owned.borrow().arg(0));
    let told = Prefix::new("shop:").put_on(command, &owned.borrow());
    let words = told.as_ref().map_or_else(|| owned.borrow(), |prefixed| prefixed.request.borrow());
    let told: Vec<String> = words.from(0).map(|word| String::from_utf8_lossy(word).into_owned()).collect();
    assert_eq!(told.join(" "), want);
}

#[test]
fn every_key_and_channel_of_a_request_gets_the_prefix() {
    for (line, want) in [
        ("get a", "get shop:a"),
        ("mset a 1 b 2", "mset shop:a 1 shop:b 2"),
        ("blpop a b 0", "blpop shop:a shop:b 0"),
        ("lmpop 2 a b left", "lmpop 2 shop:a shop:b left"),
        ("zunionstore d 2 a b weights 1 2", "zunionstore shop:d 2 shop:a shop:b weights 1 2"),
        ("xread block 0 streams a b 0 0", "xread block 0 streams shop:a shop:b 0 0"),
        ("eval x 1 a arg", "eval x 1 shop:a arg"),
        ("object encoding a", "object encoding shop:a"),
        ("sort a limit 0 1 store b", "sort shop:a limit 0 1 store shop:b"),
        ("keys u*", "keys shop:u*"),
        ("scan 0", "scan 0 MATCH shop:*"),
        ("scan 0 count 9 match u* type hash", "scan 0 count 9 match shop:u* type hash"),
        ("hscan a 0 match f*", "hscan shop:a 0 match f*"),
        ("watch a b", "watch shop:a shop:b"),
        ("publish news x", "publish shop:news x"),
        ("subscribe news __redis__:invalidate", "subscribe shop:news __redis__:invalidate"),
        ("psubscribe n*", "psubscribe shop:n*"),
        ("ssubscribe news", "ssubscribe shop:news"),
        ("client tracking on", "client tracking on"),
        ("client tracking on bcast", "client tracking on bcast PREFIX shop:"),
        ("client tracking on prefix u bcast prefix v", "client tracking on prefix shop:u bcast prefix shop:v"),
        ("client setname prefix", "client setname prefix"),
        ("ping a", "ping a"),
    ] {
        check(line, want);
    }
}

#[test]
fn what_could_tell_of_keys_of_others_is_refused() {
    for line in ["sort a by b*", "sort_ro a get #", "psubscribe __key*__:*", "client trackinginfo"] {
        let owned = request(line);
        let command = Command::find(owned.borrow().arg(0));
        assert!(Prefix::check(command, &owned.borrow()).is_err_and(|text| text.starts_with("NOPERM")), "{line}");
    }
}

/// Writes a list of texts as a server does; `/` begins a list in it.
fn reply(text: &str) -> String {
    let words = |words: &str| -> Vec<String> {
        words.split(' ').filter(|word| !word.is_empty()).map(|word| format!("${}\r\n{word}\r\n", word.len())).collect()
    };
    let (outer, inner) = text.split_once(" /").map_or((text, None), |(outer, inner)| (outer, Some(words(inner))));
    let outer = words(outer);
    let count = outer.len() + usize::from(inner.is_some());
    let inner = inner.map(|inner| format!("*{}\r\n{}", inner.len(), inner.concat())).unwrap_or_default();
    format!("*{count}\r\n{}{inner}", outer.concat())
}

#[test]
fn keys_in_replies_lose_the_prefix_and_values_stay_as_they_are() {
    let check = |keys: KeysIn, sent: &str, want: &str| {
        let told = Prefix::new("shop:").take_off(&keys, reply(sent).as_bytes());
        assert_eq!(String::from_utf8(told).unwrap(), reply(want), "{keys:?}");
    };
    check(KeysIn::Each, "shop:a shop:b", "a b");
    check(KeysIn::First, "shop:a shop:value", "a shop:value");
    check(KeysIn::BehindCursor, "17 /shop:a shop:b", "17 /a b");
    check(KeysIn::Message, "message shop:news shop:text", "message news shop:text");
    check(KeysIn::Message, "pmessage shop:n* shop:news shop:x", "pmessage n* news shop:x");
    check(KeysIn::Message, "subscribe shop:news 1", "subscribe news 1");
    check(KeysIn::Message, "invalidate /shop:a shop:b", "invalidate /a b");
    check(KeysIn::Message, "message __redis__:invalidate /shop:a", "message __redis__:invalidate /a");
    check(KeysIn::Message, "pong shop:x", "pong shop:x");
}

#[test]
fn replies_of_both_protocols_and_those_of_a_transaction_are_read() {
    let prefix = Prefix::new("p:");
    let check = |keys: KeysIn, sent: &str, want: &str| {
        assert_eq!(String::from_utf8(prefix.take_off(&keys, sent.as_bytes())).unwrap(), want, "{keys:?}");
    };
    let pair = "*1\r\n*2\r\n$3\r\np:s\r\n*1\r\n$3\r\np:x\r\n";
    check(KeysIn::Streams, pair, &pair.replacen("$3\r\np:s", "$1\r\ns", 1));
    check(KeysIn::Streams, "%1\r\n$3\r\np:s\r\n$3\r\np:x\r\n", "%1\r\n$1\r\ns\r\n$3\r\np:x\r\n");
    check(KeysIn::Message, ">2\r\n$10\r\ninvalidate\r\n_\r\n", ">2\r\n$10\r\ninvalidate\r\n_\r\n");
    let replies = KeysIn::Replies(vec![KeysIn::Nowhere, KeysIn::Each]);
    check(replies, "*2\r\n$3\r\np:x\r\n*1\r\n$3\r\np:k\r\n", "*2\r\n$3\r\np:x\r\n*1\r\n$1\r\nk\r\n");
    for same in ["*-1\r\n", "$-1\r\n", "_\r\n", "-ERR p:x\r\n", "*0\r\n", "*2\r\n$3\r\nab"] {
        check(KeysIn::Each, same, same);
        check(KeysIn::First, same, same);
    }
    check(
        KeysIn::Message,
        &(reply("subscribe p:a 1") + &reply("subscribe p:b 2")),
        &(reply("subscribe a 1") + &reply("subscribe b 2")),
    );
}
