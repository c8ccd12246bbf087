//! What is left of addresses.

use super::*;

#[track_caller]
fn check(text: &str, want: &str) {
    assert_eq!(shown(text), want, "of {text}");
}

#[test]
fn of_an_address_only_scheme_and_host_are_shown() {
    check("http://user:AMSECRET@127.0.0.1:9", "http://…@127.0.0.1:9");
    check("redis://:p@ss/w?rd@host:6379/2", "redis://…");
    check("redis://:p@ss@host:6379/2", "redis://…@host:6379/…");
    check("https://hooks.example/KEY@KEY/in", "https://…");
    check("amqp://user:AMSECRET", "amqp://…");
    check("hooks.example/KEY", "hooks.example/…");
    check("https://hooks.example/services/T0/KEY", "https://hooks.example/…");
    check("https://hooks.example?token=KEY", "https://hooks.example?…");
    check("user:AMSECRET@host:1", "…@host:1");
    check("https//hooks.example/KEY", "https//hooks.example/…");
    check("https:/hooks.example/KEY", "https:/hooks.example/…");
    check("hooks.example?token=KEY", "hooks.example?…");
}

#[test]
fn what_has_no_secret_is_shown_whole() {
    for text in
        ["https://host:1", "http://host", "/var/lib//data", "data/x", "[::1]:80", "127.0.0.1:80", "plain words", ""]
    {
        check(text, text);
    }
}

#[test]
fn addresses_in_messages_are_cut_too() {
    let message = r#""amqp://guest:guest@broker/%2f" and https://a.example/x?key=1, (http://b.example) are wrong: why"#;
    let want = r#""amqp://…@broker/…" and https://a.example/…, (http://b.example) are wrong: why"#;
    assert_eq!(shown_within(message), want);
}

#[test]
fn a_value_is_cut_where_a_secret_may_begin() {
    for (text, want) in [
        ("5s password AMSECRET", "5s…"),
        ("password=AMSECRET", "password=…"),
        ("amqp://user:12 AMSECRET@host", "amqp://…"),
        ("5s password AM@SECRET", "…"),
        ("wJalrXUtnFEMI7K7MDENGbPxRfiCY", "…"),
    ] {
        assert_eq!(shown_value(text), want);
    }
    for text in ["10 parsecs", "4XB", "[::1]:99999", "https://host:1", "rules.d/a.yml", "my_shop!"] {
        assert_eq!(shown_value(text), text);
    }
}

#[test]
fn a_secret_in_place_of_its_file_is_not_shown() {
    for text in ["hunter2", "otr_a.b", "/k3+Jd9=", "https://hooks.example/KEY", "-----BEGIN KEY-----\nMII.E"] {
        assert_eq!(shown_file(Path::new(text)), "…");
    }
    for text in ["/run/secrets/token", "./token", "shop.token", "certs/key.pem", "src"] {
        assert_eq!(shown_file(Path::new(text)), text);
    }
}
