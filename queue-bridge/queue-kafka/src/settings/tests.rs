#![allow(clippy::unwrap_used)]

use super::*;

fn parse(url: &str, ca_file: Option<&str>, properties: &[(&str, &str)]) -> Result<KafkaSettings, String> {
    let properties = properties.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    KafkaSettings::parse(url, ca_file.map(Path::new), &properties).map_err(|error| error.to_string())
}

#[test]
fn a_url_lists_brokers_and_a_user_and_an_authority_imply_sasl_over_tls() {
    let settings = parse("kafka://shop:p%40ss@one,two:9093,[::1]", Some("ca.pem"), &[]).unwrap();
    let wanted = [
        ("bootstrap.servers", "one:9092,two:9093,[::1]:9092"),
        ("sasl.mechanism", "SCRAM-SHA-512"),
        ("sasl.password", "p@ss"),
        ("sasl.username", "shop"),
        ("security.protocol", "sasl_ssl"),
        ("ssl.ca.location", "ca.pem"),
    ];
    assert_eq!(Vec::from_iter(settings.properties.iter().map(|(name, value)| (name.as_str(), value.as_str()))), wanted);
}

#[test]
fn properties_win_over_what_the_url_implies_but_cannot_weaken_the_guarantees() {
    let settings =
        parse("kafka://u:p@one", None, &[("security.protocol", "sasl_ssl"), ("sasl.mechanism", "PLAIN")]).unwrap();
    assert_eq!(
        (&*settings.properties["security.protocol"], &*settings.properties["sasl.mechanism"]),
        ("sasl_ssl", "PLAIN")
    );
    assert_eq!(
        parse("kafka://one", None, &[("acks", "1")]).err().unwrap(),
        "the property acks is set by the queue-bridge"
    );
}

#[test]
fn an_invalid_url_is_refused_without_showing_its_password() {
    for url in
        ["kafka://", "kafka://u:hunter2@one:x", "kafka://u:hunter2@one/topic", "kafka://hunter2@one", "kafka://a,"]
    {
        let error = parse(url, None, &[]).err().unwrap();
        assert!(!error.contains("hunter2"), "{url}: {error}");
    }
}
