use super::*;

#[track_caller]
fn check(variables: &str, url: &str, want: &str) {
    let value_of = |name: &str| variables.split(' ').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let proxies = Proxies::read(&|name| value_of(name).map(str::to_owned));
    let proxy = proxies.for_url(&url.parse().unwrap());
    let got = proxy.map_or("direct", |proxy| proxy.url.as_ref().map_or("invalid", Url::as_str));
    assert_eq!(got, want, "{variables} {url}");
}

#[test]
fn the_scheme_selects_the_variable_in_either_case() {
    check("", "https://example.com", "direct");
    check("HTTPS_PROXY=a:1", "http://example.com", "direct");
    check("HTTPS_PROXY=a:1 https_proxy=b:1 ALL_PROXY=c:1", "https://example.com", "http://a:1/");
    check("HTTP_PROXY= http_proxy=b:1 ALL_PROXY=c:1", "http://example.com", "http://b:1/");
    check("HTTP_PROXY=a:1 all_proxy=http://me:p%2F@c:1", "https://example.com", "http://me:p%2F@c:1/");
}

#[test]
fn no_proxy_takes_domains_networks_and_a_wildcard() {
    let variables = "ALL_PROXY=a:1 NO_PROXY=example.com no_proxy=10.0.0.0/8";
    for url in ["https://example.com", "http://www.EXAMPLE.com:81", "http://10.1.2.3"] {
        check(variables, url, "direct");
    }
    for url in ["https://notexample.com", "http://11.1.2.3", "http://[2606:4700::1]"] {
        check(variables, url, "http://a:1/");
        check("ALL_PROXY=a:1 NO_PROXY=*", url, "direct");
    }
}

#[test]
fn loopback_and_credential_endpoints_are_reached_directly() {
    let loopback = ["localhost", "127.0.0.2", "[::1]", "[::ffff:127.0.0.1]", "0.0.0.0", "[::]"];
    for host in loopback.into_iter().chain(["169.254.169.254", "169.254.170.2", "[fd00:ec2::23]"]) {
        check("ALL_PROXY=a:1", &format!("http://{host}:81"), "direct");
    }
}

#[test]
fn an_invalid_proxy_does_not_mean_a_direct_connection() {
    for value in ["socks5://a:1", "https://a:1", "http://a:port", "http://me:12/34@a:1", "http://me:12#34@a:1"] {
        check(&format!("ALL_PROXY={value}"), "https://example.com", "invalid");
    }
}
