//! How the client commands reach a collector and authenticate.
//!
//! Options take precedence over the environment, and an empty variable counts as unset. An option that cannot apply is
//! refused; a variable is not, since it may be meant for other calls.

use crate::config::OutriggerConfig;
use crate::failure::Failure;
use crate::zone;
use collector::client::Zone;
use service::tls::{ClientTlsFiles, IdentityFiles, TlsError};
use std::ffi::OsString;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

/// The default URL of a collector's HTTP API.
pub(crate) const URL_DEFAULT: &str = "http://127.0.0.1:7070";

/// The heading of the connection options in a command's help.
pub(crate) const HEADING: &str = "Connection options";

const URL_VARIABLE: &str = "OUTRIGGER_URL";
const OTLP_VARIABLE: &str = "OUTRIGGER_OTLP_URL";
const TOKEN_VARIABLE: &str = "OUTRIGGER_TOKEN_FILE";
const TENANT_VARIABLE: &str = "OUTRIGGER_TENANT";
const ENVIRONMENT_VARIABLE: &str = "OUTRIGGER_ENVIRONMENT";
const CA_VARIABLE: &str = "OUTRIGGER_CA_FILE";
const CERTIFICATE_VARIABLE: &str = "OUTRIGGER_CERTIFICATE_FILE";
const KEY_VARIABLE: &str = "OUTRIGGER_KEY_FILE";

/// The options of every command that talks to a server.
#[derive(Debug, Clone, Default, clap::Args)]
pub(crate) struct ConnectionArgs {
    /// URL of the collector's HTTP API [default: http://127.0.0.1:7070] [env: OUTRIGGER_URL]
    #[arg(long, help_heading = HEADING)]
    pub(crate) url: Option<String>,
    /// File that contains the access token. Queries need the `query` scope; deletes and backups need `admin` [env:
    /// OUTRIGGER_TOKEN_FILE]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(crate) token_file: Option<PathBuf>,
    /// Tenant to use, if you have access to several; `_self` holds Outrigger's own telemetry [env: OUTRIGGER_TENANT]
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    pub(crate) tenant: Option<String>,
    /// Query only this deployment environment; `none` selects senders without one [env: OUTRIGGER_ENVIRONMENT]
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    pub(crate) environment: Option<String>,
    /// PEM file with the CA certificates to trust instead of the system's [env: OUTRIGGER_CA_FILE]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(crate) ca_file: Option<PathBuf>,
    /// PEM file with the client certificate, for mutual TLS [env: OUTRIGGER_CERTIFICATE_FILE]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(crate) certificate_file: Option<PathBuf>,
    /// PEM file with the client certificate's private key [env: OUTRIGGER_KEY_FILE]
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    pub(crate) key_file: Option<PathBuf>,
    /// Time zone for reading and printing times, such as Asia/Seoul or +09:00 [default: UTC] [env: OUTRIGGER_TZ]
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true, value_parser = zone::parse, help_heading = zone::HEADING)]
    pub(crate) tz: Option<Zone>,
}

/// The option of the commands that send telemetry.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct OtlpArgs {
    /// URL of a separate OTLP/HTTP endpoint to send to [default: the URL of the collector]
    #[arg(long, value_name = "URL", env = OTLP_VARIABLE, hide_env_values = true)]
    otlp: Option<String>,
}

/// The address of a collector, and the credentials for it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Connection {
    pub(crate) url: String,
    pub(crate) token_file: Option<PathBuf>,
    pub(crate) tenant: Option<String>,
    pub(crate) environment: Option<String>,
    pub(crate) ca_file: Option<PathBuf>,
    pub(crate) certificate_file: Option<PathBuf>,
    pub(crate) key_file: Option<PathBuf>,
    /// An option that was given and applies only to TLS.
    pub(crate) typed_for_tls: Option<&'static str>,
}

impl ConnectionArgs {
    /// Fills in missing options from the environment.
    pub(crate) fn resolve(&self) -> Connection {
        self.resolve_with(|variable| std::env::var_os(variable))
    }

    /// Like [`ConnectionArgs::resolve`], but the default URL is that of the collector with this configuration.
    pub(crate) fn resolve_for(&self, config: &OutriggerConfig) -> Connection {
        let is_named = self.url.is_some() || std::env::var_os(URL_VARIABLE).is_some_and(|url| !url.is_empty());
        let connection = self.resolve();
        match url_from_config(config) {
            Some(url) if !is_named => Connection { url, ..connection },
            Some(_) | None => connection,
        }
    }

    /// Like [`ConnectionArgs::resolve`], for a bridge, whose URL has a variable and a default of its own.
    pub(crate) fn resolve_for_bridge(&self, url_variable: &str, url_default: &str) -> Connection {
        self.resolve_for_bridge_with(url_variable, url_default, |variable| std::env::var_os(variable))
    }

    fn resolve_for_bridge_with(
        &self,
        url_variable: &str,
        url_default: &str,
        environment: impl Fn(&str) -> Option<OsString>,
    ) -> Connection {
        let mut connection = self.resolve_with(&environment);
        if self.url.is_some() {
            return connection;
        }
        if let Some(url) = environment(url_variable).filter(|url| !url.is_empty()) {
            connection.url = url.to_string_lossy().into_owned();
            return connection;
        }
        // The token in the environment is meant for the collector there, and not for whatever listens on this machine.
        if !connection.is_plain_loopback() {
            connection.token_file.clone_from(&self.token_file);
        }
        connection.url = url_default.to_owned();
        connection
    }

    /// The connection to a separate OTLP endpoint; `None` if telemetry goes to the collector's own URL.
    pub(crate) fn resolve_otlp(&self, otlp: &OtlpArgs) -> Option<Connection> {
        let url = otlp.otlp.clone()?;
        let is_from_environment = std::env::var(OTLP_VARIABLE).is_ok_and(|value| value == url);
        if url.is_empty() || is_from_environment && self.url.is_some() {
            return None;
        }
        // The API may use TLS where this address does not.
        Some(Connection { url, typed_for_tls: None, ..self.resolve() })
    }

    fn resolve_with(&self, environment: impl Fn(&str) -> Option<OsString>) -> Connection {
        let value_of = |variable: &str| environment(variable).filter(|value| !value.is_empty());
        let file =
            |typed: &Option<PathBuf>, variable: &str| typed.clone().or_else(|| value_of(variable).map(PathBuf::from));
        let text = |variable: &str| value_of(variable).map(|text| text.to_string_lossy().into_owned());
        let for_tls = [
            ("--ca-file", &self.ca_file),
            ("--certificate-file", &self.certificate_file),
            ("--key-file", &self.key_file),
        ];
        Connection {
            url: self.url.clone().or_else(|| text(URL_VARIABLE)).unwrap_or_else(|| URL_DEFAULT.to_owned()),
            tenant: self.tenant.clone().or_else(|| text(TENANT_VARIABLE)),
            environment: self.environment.clone().or_else(|| text(ENVIRONMENT_VARIABLE)),
            token_file: file(&self.token_file, TOKEN_VARIABLE),
            ca_file: file(&self.ca_file, CA_VARIABLE),
            certificate_file: file(&self.certificate_file, CERTIFICATE_VARIABLE),
            key_file: file(&self.key_file, KEY_VARIABLE),
            typed_for_tls: for_tls.into_iter().find(|(_, file)| file.is_some()).map(|(name, _)| name),
        }
    }
}

impl Connection {
    /// The full URL. An address with a port but no scheme, as in a configuration file, means HTTP.
    pub(crate) fn whole_url(&self) -> String {
        let url = self.url.trim_end_matches('/');
        let port = url.rsplit_once(':').map_or("", |(_, port)| port);
        let is_address = !url.contains("//") && port.parse::<u16>().is_ok();
        if is_address { format!("http://{url}") } else { url.to_owned() }
    }

    /// True for an `http://` URL of this machine.
    fn is_plain_loopback(&self) -> bool {
        self.is_loopback() && self.whole_url().starts_with("http://")
    }

    /// True for a URL of this machine.
    pub(crate) fn is_loopback(&self) -> bool {
        let Ok(url) = self.whole_url().parse::<http::Uri>() else { return false };
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
    }

    /// The TLS configuration from the given files.
    pub(crate) fn tls(&self) -> Result<rustls::ClientConfig, Failure> {
        let identity = match (&self.certificate_file, &self.key_file) {
            (None, None) => None,
            (Some(certificate), Some(key)) => {
                Some(IdentityFiles { certificate: certificate.clone(), key: key.clone() })
            }
            (Some(_), None) => return Err(lacks("a certificate", "its key", "--key-file", KEY_VARIABLE)),
            (None, Some(_)) => {
                return Err(lacks("a key", "its certificate", "--certificate-file", CERTIFICATE_VARIABLE));
            }
        };
        let files = ClientTlsFiles { ca: self.ca_file.clone(), identity };
        service::tls::client_config(&files).map_err(|error| match error {
            TlsError::NoAuthorities => Failure::usage(format!("{error}: --ca-file FILE, or {CA_VARIABLE}")),
            TlsError::File { .. } | TlsError::Unusable { .. } => Failure::usage(error.to_string()),
        })
    }

    /// Fails if a TLS option was given for a plain connection.
    pub(crate) fn refuse_tls_options(&self) -> Result<(), Failure> {
        match self.typed_for_tls {
            None => Ok(()),
            Some(option) => Err(Failure::usage(format!(
                "{option} requires an https:// URL, but the URL is {}",
                service::secret::shown(&self.url)
            ))),
        }
    }
}

/// Replaces the help of the connection options, which is written for the collector.
pub(crate) fn describe_for_bridge(arg: clap::Arg, url_help: String, scope: &str) -> clap::Arg {
    match arg.get_id().as_str() {
        "url" => arg.help(url_help),
        "token_file" => {
            arg.help(format!("File that contains an access token with the `{scope}` scope [env: {TOKEN_VARIABLE}]"))
        }
        "environment" => arg.hide(true),
        _ => arg,
    }
}

/// Where this machine reaches the HTTP API of a configuration; `None` if the system chooses the port.
fn url_from_config(config: &OutriggerConfig) -> Option<String> {
    let listen = &config.collector.http.listen;
    let scheme = if config.tls.certificate_file.is_some() { "https" } else { "http" };
    let address = match listen.to_string().parse::<SocketAddr>() {
        Ok(SocketAddr::V4(any)) if any.ip().is_unspecified() => format!("127.0.0.1:{}", any.port()),
        Ok(SocketAddr::V6(any)) if any.ip().is_unspecified() => format!("[::1]:{}", any.port()),
        Ok(_) | Err(_) => listen.to_string(),
    };
    (listen.port() != 0).then(|| format!("{scheme}://{address}"))
}

fn lacks(given: &str, missing: &str, option: &str, variable: &str) -> Failure {
    Failure::usage(format!("{given} was given without {missing}: {option} FILE, or {variable}"))
}

#[cfg(test)]
mod tests;
