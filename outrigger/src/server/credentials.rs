//! Loads tokens, certificates and the listeners' access checks from the configuration, and reloads changed files.

use crate::config::{ClientCertificateConfig, OutriggerConfig, parse_tenant};
use crate::failure::Failure;
use service::auth::{Auth, CertificateRule, TokenFile};
use service::config::ValidationErrors;
use service::reload::Settling;
use service::tls::{Tls, TlsError, TlsFiles};
use service::{Guard, Shutdown, Tenants};
use std::sync::Arc;

/// What all listeners of the process share.
#[derive(Debug, Clone)]
pub(crate) struct Credentials {
    pub(crate) auth: Arc<Auth>,
    pub(crate) guard: Guard,
    pub(crate) tls: Option<Arc<Tls>>,
    tokens: Option<Arc<TokenFile>>,
}

impl Credentials {
    /// Reads the files that the configuration names.
    pub(crate) fn open(config: &OutriggerConfig) -> Result<Credentials, Failure> {
        let security = &config.security;
        let tokens = match &security.token_file {
            None => None,
            Some(path) => {
                let file = TokenFile::open(path).map_err(|errors| Failure::from_errors("the token file", &errors))?;
                Some(Arc::new(file))
            }
        };
        let tls = match (&config.tls.certificate_file, &config.tls.key_file) {
            (Some(certificate), Some(key)) => {
                let client_authority = config.tls.client_authority_file.clone();
                let files = TlsFiles { certificate: certificate.clone(), key: key.clone(), client_authority };
                Some(Tls::open(files).map_err(|error| Failure::new(error.class(), &error))?)
            }
            (None, _) | (_, None) => None,
        };
        let certificates = security.client_certificates.iter().map(certificate_rule).collect();
        Ok(Credentials {
            auth: Arc::new(Auth::new(tokens.clone(), certificates)),
            guard: Guard::new(&security.allowed_hosts, &security.allowed_origins),
            tls,
            tokens,
        })
    }

    /// How many tokens are known; `None` without a token file.
    pub(crate) fn token_count(&self) -> Option<usize> {
        self.tokens.as_ref().map(|file| file.count())
    }

    /// Whether files with secrets have been read.
    pub(crate) fn has_secrets(&self) -> bool {
        self.tls.is_some() || self.tokens.is_some()
    }

    /// Reads changed files again, until the process stops.
    pub(crate) async fn watch(self, shutdown: Shutdown) {
        if !self.has_secrets() {
            return;
        }
        service::reload::poll(move || self.reload_if_changed(), shutdown).await;
    }

    fn reload_if_changed(&self) {
        if let Some(tokens) = &self.tokens {
            log_token_reload(tokens, tokens.reload_if_changed(Settling::CREDENTIALS));
        }
        if let Some(tls) = &self.tls {
            log_certificate_reload(tls.reload_if_changed(Settling::CREDENTIALS));
        }
    }
}

fn log_token_reload(tokens: &TokenFile, reloaded: Result<bool, ValidationErrors>) {
    let file = tokens.path().display().to_string();
    let file = file.as_str();
    match reloaded {
        Ok(false) => {}
        Ok(true) => tracing::info!(file, tokens = tokens.count(), "token file reloaded"),
        Err(errors) => {
            let errors = errors.to_string();
            tracing::error!(
                file,
                errors = errors.as_str(),
                "cannot reload the token file; the old tokens stay in effect"
            );
        }
    }
}

fn log_certificate_reload(reloaded: Result<bool, TlsError>) {
    match reloaded {
        Ok(false) => {}
        Ok(true) => tracing::info!("TLS files reloaded"),
        Err(error) => {
            tracing::error!(
                error = error.to_string().as_str(),
                "cannot reload the TLS files; the old ones stay in effect"
            );
        }
    }
}

fn certificate_rule(rule: &ClientCertificateConfig) -> CertificateRule {
    let is_any = rule.tenants.iter().any(|tenant| tenant == "*");
    let listed = rule.tenants.iter().filter_map(|tenant| parse_tenant(tenant)).flatten();
    CertificateRule {
        subject: rule.subject.clone(),
        scopes: rule.scopes.iter().map(|scope| scope.scope()).collect(),
        tenants: if is_any { Tenants::Any } else { Tenants::Listed(listed.collect()) },
    }
}
