use super::*;
use service::config::{Config, parse};

#[derive(Debug, Deserialize, JsonSchema)]
struct File {
    collector: Section,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct Section {
    sign_in: SignInConfig,
}

impl Config for File {
    fn check(&self, check: &mut Check<'_>) {
        self.collector.sign_in.check(check);
    }
}

/// Checks which keys of the section `oidc` are reported.
#[track_caller]
fn check(oidc: &str, want: &[&str]) {
    let text = format!("collector: {{ sign_in: {{ oidc: {{ {oidc} }} }} }}");
    let errors = parse::<File>("test", &text, &|_| None).err();
    let listed = errors.iter().flat_map(|errors| errors.list());
    let mut keys: Vec<&str> = listed.map(|error| &error.key[KEY.len() + 1..]).collect();
    keys.sort_unstable();
    assert_eq!(keys, want, "{errors:?}");
}

#[test]
fn four_keys_are_enough_and_each_is_requested() {
    let roles = "roles: [{ groups: [a], scopes: [query] }]";
    check(&format!("issuer: 'http://localhost:1/x', client_id: c, public_url: 'https://o.example/', {roles}"), &[]);
    check("", &["client_id", "issuer", "public_url", "roles"]);
}

#[test]
fn all_errors_are_reported_at_once() {
    check(
        "issuer: 'http://login.example', client_id: c, client_secret_file: /does/not/exist, recheck: 0s, \
         public_url: 'https://o.example/ui', request_scopes: [email], request_parameters: { state: x, hd: y }, \
         roles: [{ scopes: [query] }, { groups: ['*'], emails: [example.com], scopes: [query], tenants: [Shop] }]",
        &[
            "client_secret_file",
            "issuer",
            "public_url",
            "recheck",
            "request_parameters.state",
            "request_scopes",
            "roles[0]",
            "roles[1].emails[0]",
            "roles[1].groups[0]",
            "roles[1].tenants[0]",
        ],
    );
    check(
        "issuer: 'https://login.example', ca_file: /does/not/exist, client_id: c, public_url: 'http://o', \
         roles: [{ groups: [a], scopes: [cache] }]",
        &["ca_file", "roles"],
    );
}

#[test]
fn the_public_url_is_written_as_browsers_write_an_origin() {
    let config = OidcConfig { public_url: "https://Outrigger.Example:443/".to_owned(), ..OidcConfig::default() };
    assert_eq!(config.redirect_uri(), "https://outrigger.example/api/v1/session/callback");
}
