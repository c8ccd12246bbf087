//! The bodies of the session routes, and their entries in the OpenAPI document.

use crate::holder::Identity;
use crate::limits::{CLAIM_BYTES_MAX, COOKIE_TEXT_BYTES_MAX};
use crate::paths::{CALLBACK_PATH, LOGIN_PATH, SESSION_PATH};
use crate::rights::Rights;
use crate::store::Ending;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Secret;
use service::openapi::Operation;

/// The current session and the available sign-in methods.
#[derive(Serialize, JsonSchema)]
pub(super) struct SessionState {
    /// Whether sign-in with a token is available.
    pub(super) takes_tokens: bool,
    /// The name of the identity provider, if there is one.
    pub(super) provider: Option<String>,
    pub(super) signed_in: Option<SignedIn>,
    /// Why the session of this request's cookie ended.
    pub(super) ended: Option<Ending>,
    /// Why the last sign-in at the provider failed. It is reported once.
    pub(super) failure: Option<SignInFailure>,
}

/// The signed-in user.
#[derive(Serialize, JsonSchema)]
pub(super) struct SignedIn {
    /// The name of the token, or the user's email address or user name.
    name: String,
    /// The tenants that may be searched. The first is the default.
    tenants: Vec<String>,
    /// Whether every other tenant may be searched too, except `_self`.
    any_tenant: bool,
}

impl SignedIn {
    pub(super) fn from_rights(rights: &Rights) -> SignedIn {
        let tenants = rights.searchable_tenants().iter().map(|tenant| tenant.as_str().to_owned()).collect();
        SignedIn { name: rights.name.to_string(), tenants, any_tenant: rights.may_search_any_tenant() }
    }
}

/// Why a sign-in at the provider failed.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(tag = "reason", rename_all = "snake_case")]
pub(super) enum SignInFailure {
    /// This browser did not begin the sign-in, or began it too long ago.
    NotBegunHere,
    /// The provider refused, or its response could not be used.
    Provider { message: String },
    /// No role with the scope `query` applies to the user.
    NoRole {
        name: String,
        /// The groups that the provider reported; the list may be truncated.
        groups: Vec<String>,
        /// The number of groups omitted from `groups`.
        more_groups: usize,
    },
}

impl SignInFailure {
    pub(super) fn no_role(Identity { name, mut groups, .. }: Identity) -> SignInFailure {
        let count = groups.len();
        let mut bytes = 3 * CLAIM_BYTES_MAX;
        groups.retain(|group| {
            bytes += serde_json::json!(group).to_string().len() + 1;
            bytes <= COOKIE_TEXT_BYTES_MAX
        });
        SignInFailure::NoRole { name, more_groups: count - groups.len(), groups }
    }
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct TokenSignIn {
    /// A token with the scope `query`.
    pub(super) token: Secret<String>,
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct LoginRequest {
    /// The address below `/ui/` to show after the sign-in.
    pub(super) return_to: String,
    /// Asks the provider to show its login form even if the user is already signed in there.
    #[serde(default)]
    pub(super) other_account: bool,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct LoginPage {
    /// The URL to redirect to.
    pub(super) url: String,
}

/// Lists the operations that [`SignIn::respond`](crate::SignIn::answer) serves.
pub fn operations() -> Vec<Operation> {
    const FOR_THE_PAGE: &str =
        "For the collector's web UI only: `Origin` must match. Other clients send a token instead.";
    let operations = [
        Operation::get(SESSION_PATH, "The current session and the available sign-in methods")
            .named("session", "get_session")
            .json::<SessionState>(200, "The session of the request's cookie."),
        Operation::post(SESSION_PATH, "Signs in with a token")
            .named("session", "sign_in_with_token")
            .description(FOR_THE_PAGE)
            .body::<TokenSignIn>()
            .json::<SignedIn>(200, "The session has begun, and its cookie is set.")
            .errors(&[400, 401, 403]),
        Operation::delete(SESSION_PATH, "Signs out")
            .named("session", "sign_out")
            .description(FOR_THE_PAGE)
            .empty(204, "The session has ended on the server.")
            .errors(&[403, 503]),
        Operation::post(LOGIN_PATH, "Begins a sign-in at the identity provider")
            .named("session", "begin_oidc_sign_in")
            .description(FOR_THE_PAGE)
            .body::<LoginRequest>()
            .json::<LoginPage>(200, "The provider's login page, or the web UI at its public URL.")
            .errors(&[400, 403, 404, 503]),
        Operation::get(CALLBACK_PATH, "The OpenID Connect callback")
            .named("session", "finish_oidc_sign_in")
            .query_parameter("code", "The authorization code.")
            .query_parameter("state", "The state of the sign-in.")
            .empty(303, "Redirects to the URL where the sign-in began.")
            .errors(&[404]),
    ];
    operations.map(Operation::open).into()
}
