//! The section `collector.gateways`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;

/// A header with one of these in its name holds a credential.
const SECRET_WORDS: [&str; 8] = ["authorization", "cookie", "key", "token", "secret", "password", "session", "jwt"];

/// How the requests of API gateways are read.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct GatewaysConfig {
    /// The request header that names a client, such as `x-client-id`. It counts where the gateway names no consumer. Without either,
    /// the client is its address. The gateway must put the header into its spans or its access log.
    pub client_header: Option<String>,
}

impl GatewaysConfig {
    /// Reports a name that is no header, or that of a credential.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        let Some(header) = &self.client_header else { return };
        let name = header.to_ascii_lowercase();
        let problem =
            if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
                "is not the name of a header"
            } else if SECRET_WORDS.iter().any(|word| name.contains(word)) {
                "holds a credential, which must not be stored as the name of a client"
            } else {
                return;
            };
        check.refuse(
            &["collector.gateways.client_header"],
            format!("{header:?} {problem}"),
            "a header such as x-client-id",
        );
    }
}
