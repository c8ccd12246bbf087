use super::*;

#[track_caller]
fn check(address: &str, by_default: bool, with_private: bool) {
    let ip = address.parse().unwrap();
    assert_eq!((is_allowed(ip, false), is_allowed(ip, true)), (by_default, with_private), "{address}");
}

#[test]
fn webhooks_lead_to_public_addresses_and_to_private_ones_when_that_is_set() {
    for public in ["1.1.1.1", "93.184.216.34", "2606:4700::1111"] {
        check(public, true, true);
    }
    for private in ["127.0.0.1", "10.1.2.3", "172.16.0.1", "192.168.1.1", "100.64.0.1", "::1", "fd00::1"] {
        check(private, false, true);
    }
}

#[test]
fn credentials_of_a_cloud_are_out_of_reach_however_their_address_is_written() {
    for special in [
        "169.254.169.254",
        "::ffff:169.254.169.254",
        "::169.254.169.254",
        "::ffff:0:169.254.169.254",
        "64:ff9b::a9fe:a9fe",
        "64:ff9b:1::a9fe:a9fe",
        "2002:a9fe:a9fe::1",
        "2001:0:a9fe:a9fe::1",
        "2a00::5efe:a9fe:a9fe",
        "fe80::1",
        "168.63.129.16",
        "::ffff:168.63.129.16",
        "100.100.100.200",
        "fd00:ec2::254",
        "fd20:ce::254",
    ] {
        check(special, false, false);
    }
    for special in [
        "0.0.0.0",
        "255.255.255.255",
        "224.0.0.1",
        "192.0.0.1",
        "198.18.0.1",
        "::",
        "ff02::1",
        "fec0::1",
        "100::1",
        "2001:db8::1",
    ] {
        check(special, false, false);
    }
    for private in ["::ffff:10.0.0.1", "::127.0.0.1", "64:ff9b::7f00:1"] {
        check(private, false, true);
    }
}

#[test]
fn an_address_in_a_url_is_checked_as_the_client_reads_it() {
    for host in ["2130706433", "0x7f.1", "0177.0.0.1", "127.0.0.1.", "0xa9fea9fe"] {
        assert!(!crate::webhook::may_lead_to(&format!("http://{host}/").parse().unwrap(), false), "{host}");
    }
}

#[test]
fn a_proxy_gets_a_checked_address_or_a_name_that_tls_verifies() {
    let target = |url: &str, addresses: [&str; 2]| {
        let addresses = addresses.map(|address| SocketAddr::new(address.parse().unwrap(), 0));
        GuardedResolver { allow_private: false }.proxy_target(&url.parse().unwrap(), &addresses).map(String::from)
    };
    let public = ["2606:4700::1111", "1.1.1.1"];
    assert_eq!(target("http://hook.test:81/a?b", public).unwrap(), "http://1.1.1.1:81/a?b");
    assert_eq!(target("https://hook.test/a", public).unwrap(), "https://hook.test/a");
    assert_eq!(target("https://hook.test/a", ["1.1.1.1", "10.0.0.1"]), None);
}
