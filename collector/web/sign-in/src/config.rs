//! The section `collector.sign_in` of the configuration.

use crate::limits::{CLAIM_BYTES_MAX, PROVIDER_DEADLINE};
use crate::paths::CALLBACK_PATH;
use basics::error_chain;
use http::Uri;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Secret;
use service::auth::{ScopeWord, parse_tenant};
use service::config::{Check, ConfigDuration};
use service::http_client::HttpClient;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

const KEY: &str = "collector.sign_in.oidc";
/// Parameters of the authorization request that the protocol needs as we set them.
const OWN_PARAMETERS: [&str; 9] = [
    "client_id",
    "code_challenge",
    "code_challenge_method",
    "nonce",
    "redirect_uri",
    "response_mode",
    "response_type",
    "scope",
    "state",
];

/// Sign-in to the web UI. Any token with the scope `query` can sign in without further configuration.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SignInConfig {
    /// The maximum lifetime of a session.
    #[schemars(extend("x-least" = "1s", "x-most" = "365d"))]
    pub max_age: ConfigDuration,
    /// An OpenID Connect provider. If set, the web UI and the API always require authentication.
    pub oidc: Option<OidcConfig>,
}

/// An OpenID Connect provider, and the roles of its users.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OidcConfig {
    /// The provider's name on the button: "Sign in with NAME". By default the host of the issuer.
    #[schemars(length(max = 64))]
    pub name: String,
    /// The issuer URL, exactly as the provider reports it: https://login.example/realms/fleet.
    pub issuer: String,
    /// The client id registered with the provider.
    pub client_id: String,
    /// A file that contains the client secret, read at start-up. Omit for a public client.
    pub client_secret_file: Option<PathBuf>,
    /// A PEM file with the CA certificates to trust for the provider. Defaults to the system's certificates.
    pub ca_file: Option<PathBuf>,
    /// The public URL of this collector: https://outrigger.example. The provider must allow the redirect URI
    /// PUBLIC_URL/api/v1/session/callback.
    pub public_url: String,
    /// The scopes to request from the provider. Some providers need `groups`, or `offline_access` for a refresh token.
    pub request_scopes: Vec<String>,
    /// Additional parameters for the provider's login page, such as `access_type: offline`.
    pub request_parameters: BTreeMap<String, String>,
    /// The claim that lists a user's groups: a name, or a path such as realm_access.roles.
    #[schemars(length(min = 1))]
    pub groups_claim: String,
    /// Maps users to scopes. In each tenant, a user has the scopes of all matching roles.
    #[schemars(length(max = 256))]
    pub roles: Vec<RoleConfig>,
    /// How often to verify a signed-in user's account and groups with the provider.
    #[schemars(extend("x-least" = "1s", "x-most" = "1d"))]
    pub recheck: ConfigDuration,
    /// How long sessions stay valid after a recheck is due while the provider is unavailable.
    #[schemars(extend("x-least" = "1s", "x-most" = "7d"))]
    pub grace: ConfigDuration,
}

/// A role, which grants scopes to users.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleConfig {
    /// Members of any of these groups have the role.
    #[serde(default)]
    pub groups: Vec<String>,
    /// Users with these email addresses have the role: kim@example.com, or @example.com for a whole domain. The
    /// provider must have verified the address.
    #[serde(default)]
    pub emails: Vec<String>,
    /// The scopes that the role grants. The web UI requires `query`.
    #[schemars(length(min = 1))]
    pub scopes: Vec<ScopeWord>,
    /// The tenants that the role applies to. `"*"` means all tenants.
    #[serde(default = "default_tenants")]
    #[schemars(length(min = 1))]
    pub tenants: Vec<String>,
}

fn default_tenants() -> Vec<String> {
    vec!["default".to_owned()]
}

impl Default for SignInConfig {
    fn default() -> Self {
        SignInConfig { max_age: ConfigDuration(Duration::from_secs(7 * 24 * 3_600)), oidc: None }
    }
}

impl Default for OidcConfig {
    fn default() -> Self {
        OidcConfig {
            name: String::new(),
            issuer: String::new(),
            client_id: String::new(),
            client_secret_file: None,
            ca_file: None,
            public_url: String::new(),
            request_scopes: ["openid", "email", "profile"].map(str::to_owned).into(),
            request_parameters: BTreeMap::new(),
            groups_claim: "groups".to_owned(),
            roles: Vec::new(),
            recheck: ConfigDuration(Duration::from_secs(5 * 60)),
            grace: ConfigDuration(Duration::from_secs(3_600)),
        }
    }
}

impl SignInConfig {
    /// Reports the errors that the schema cannot express. The provider is not asked.
    pub fn check(&self, check: &mut Check<'_>) {
        let Some(oidc) = &self.oidc else { return };
        let mut refuse = |key: &str, message: String, allowed: &str| {
            check.refuse(&[&format!("{KEY}.{key}")], message, allowed);
        };
        oidc.check_client(&mut refuse);
        oidc.check_request(&mut refuse);
        oidc.check_roles(&mut refuse);
    }
}

/// Takes a key below `oidc`, what is wrong with it, and what is allowed.
type Refuse<'a> = &'a mut dyn FnMut(&str, String, &str);

impl OidcConfig {
    /// The provider's name for people.
    pub fn shown_name(&self) -> String {
        if !self.name.is_empty() {
            return self.name.clone();
        }
        web_url(&self.issuer).and_then(|uri| uri.host().map(str::to_owned)).unwrap_or_default()
    }

    /// The address that the provider sends people back to.
    pub fn redirect_uri(&self) -> String {
        format!("{}{}{CALLBACK_PATH}", self.public_origin(), self.base_path())
    }

    /// The host name of the public URL.
    pub fn public_host(&self) -> Option<String> {
        web_url(&self.public_url)?.host().map(str::to_owned)
    }

    /// The path of the public URL, without a slash at its end. A reverse proxy removes it from each request.
    pub fn base_path(&self) -> String {
        web_url(&self.public_url).map_or_else(String::new, |url| url.path().trim_end_matches('/').to_owned())
    }

    /// The public URL as browsers write it in `Origin`.
    pub fn public_origin(&self) -> String {
        let url = self.public_url.trim_end_matches('/');
        let url = url.strip_suffix(&self.base_path()).unwrap_or(url).to_ascii_lowercase();
        let default_port = if url.starts_with("https://") { ":443" } else { ":80" };
        url.strip_suffix(default_port).unwrap_or(&url).to_owned()
    }

    fn check_client(&self, refuse: Refuse<'_>) {
        if !is_protected(&self.issuer) || self.issuer.contains('?') || self.issuer.len() > CLAIM_BYTES_MAX {
            refuse(
                "issuer",
                describe_invalid_url(&self.issuer),
                "the provider's https:// address; http:// only for localhost",
            );
        } else if let Some((issuer, _)) = self.issuer.split_once("/.well-known/") {
            refuse("issuer", "this is the URL of the discovery document, not of the issuer".to_owned(), issuer);
        } else if self.ca_file.is_some() && !self.issuer.starts_with("https://") {
            refuse("ca_file", "the issuer does not use TLS".to_owned(), "together with an https:// issuer");
        } else if let Err(error) = HttpClient::for_url(&self.issuer, self.ca_file.clone(), PROVIDER_DEADLINE) {
            refuse("ca_file", error_chain(&error), "a readable file with certificates in PEM");
        }
        if self.client_id.is_empty() || self.client_id.len() > CLAIM_BYTES_MAX {
            refuse(
                "client_id",
                "the id is missing or too long".to_owned(),
                "the client id registered with the provider",
            );
        }
        if let Some(path) = &self.client_secret_file {
            let allowed = "a readable file that contains the client secret";
            match Secret::read(path) {
                Ok(secret) if !secret.expose().is_empty() => {}
                Ok(_) => refuse("client_secret_file", format!("{} is empty", path.display()), allowed),
                Err(error) => refuse("client_secret_file", format!("cannot read {}: {error}", path.display()), allowed),
            }
        }
        if web_url(&self.public_url).is_none_or(|uri| uri.query().is_some() || !is_base_path(uri.path())) {
            let allowed = "the public URL of the collector without /ui, such as https://outrigger.example or \
                           https://tools.example/outrigger";
            refuse("public_url", describe_invalid_url(&self.public_url), allowed);
        }
    }

    fn check_request(&self, refuse: Refuse<'_>) {
        if !self.request_scopes.iter().any(|scope| scope == "openid") {
            refuse("request_scopes", "`openid` is missing".to_owned(), "a list such as [openid, email, profile]");
        }
        for name in self.request_parameters.keys().filter(|name| OWN_PARAMETERS.contains(&name.as_str())) {
            let message = "the collector sets this parameter itself".to_owned();
            refuse(&format!("request_parameters.{name}"), message, "other parameters, such as prompt or access_type");
        }
    }

    fn check_roles(&self, refuse: Refuse<'_>) {
        if !self.roles.iter().any(|role| role.scopes.contains(&ScopeWord::Query)) {
            let message = "no role has the scope `query`, so no one could sign in".to_owned();
            refuse("roles", message, "a list such as [{ groups: [on-call], scopes: [query] }]");
        }
        for (index, role) in self.roles.iter().enumerate() {
            if role.groups.is_empty() && role.emails.is_empty() {
                refuse(
                    &format!("roles[{index}]"),
                    "the role applies to no one".to_owned(),
                    "`groups`, `emails` or both",
                );
            }
            for (at, group) in role.groups.iter().enumerate() {
                if group.is_empty() || group == "*" || group.len() > CLAIM_BYTES_MAX {
                    let allowed = "the full group name, as the provider reports it";
                    refuse(
                        &format!("roles[{index}].groups[{at}]"),
                        format!("{group:?} is not a valid group name"),
                        allowed,
                    );
                }
            }
            for (at, email) in role.emails.iter().enumerate() {
                let has_domain = email.rsplit_once('@').is_some_and(|(_, domain)| !domain.is_empty());
                if !has_domain || email.contains(['*', ' ', ',']) {
                    let allowed = "kim@example.com, or \"@example.com\" for a whole domain";
                    refuse(
                        &format!("roles[{index}].emails[{at}]"),
                        format!("{email:?} is not an email address"),
                        allowed,
                    );
                }
            }
            for (at, tenant) in role.tenants.iter().enumerate() {
                if tenant != "*" && parse_tenant(tenant).is_none() {
                    let message = format!("{tenant:?} is not a valid tenant name");
                    let allowed = "1 to 64 of a-z, 0-9, _ and -, or \"*\" for every tenant";
                    refuse(&format!("roles[{index}].tenants[{at}]"), message, allowed);
                }
            }
        }
    }
}

/// Says whether a refused URL is missing or malformed.
fn describe_invalid_url(url: &str) -> String {
    match url {
        "" => "the key is missing".to_owned(),
        url => format!("{url:?} is not a valid address"),
    }
}

fn is_base_path(path: &str) -> bool {
    let is_plain = path.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-_".contains(&byte));
    is_plain && !path.contains("//") && !path.trim_end_matches('/').ends_with("/ui")
}

/// Parses an `http://` or `https://` URL without a user or a fragment.
fn web_url(url: &str) -> Option<Uri> {
    let uri: Uri = url.parse().ok()?;
    let is_web = url.starts_with("http://") || url.starts_with("https://");
    (is_web && !url.contains('#') && !uri.authority()?.as_str().contains('@')).then_some(uri)
}

/// Tells whether secrets sent to this URL are encrypted or stay on this machine.
pub(crate) fn is_protected(url: &str) -> bool {
    let Some(uri) = web_url(url) else { return false };
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    url.starts_with("https://") || host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

#[cfg(test)]
mod tests;
