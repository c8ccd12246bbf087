//! Turns credentials into a [`Caller`].
//!
//! Always true:
//! - the tenant comes from the credential; a header only chooses among the credential's tenants;
//! - only the SHA-256 of a token is stored, and all hashes are compared, so timing reveals nothing;
//! - without configured credentials every caller is the local one, which the bind rule permits on loopback only.
//!
//! Start at [`Auth::authenticate`].

mod failures;
mod tokens;

use std::borrow::Cow;
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use basics::TenantName;
use http::{HeaderMap, HeaderName, header};

use crate::caller::{Caller, CredentialCheck, Proof, Revocable, Tenants};
use crate::connection_info::ConnectionInfo;
use crate::limits::CREDENTIAL_BYTES_MAX;
use crate::refusal::Refusal;
use crate::scope::{Scope, Scopes};
use crate::secret::Secret;

pub use tokens::{NewToken, ScopeWord, TokenFile, TokenRequest, new_token, parse_tenants};

use failures::Failures;
use tokens::{Digest, digest, is_same};

/// What a verified client certificate may do.
#[derive(Debug, Clone)]
pub struct CertificateRule {
    /// A subject alternative name as text: `dns:gateway.example`, `uri:spiffe://fleet/gateway`, `email:…` or `ip:…`.
    pub subject: String,
    /// What it may do.
    pub scopes: Scopes,
    /// The tenants it may act for.
    pub tenants: Tenants,
}

/// Limits a caller to the listed scopes for one request. A process that calls another on behalf of someone sends their
/// scopes, because its own token, or a server without credentials, would allow more.
pub const SCOPES_HEADER: &str = "x-outrigger-scopes";

/// What a token may do.
#[derive(Debug, Clone)]
pub struct TokenRights {
    /// The name of its holder.
    pub name: Arc<str>,
    /// Its scopes.
    pub scopes: Scopes,
    /// The tenants it may act for.
    pub tenants: Tenants,
}

/// A presented token, kept so that it can be checked again.
struct HeldToken {
    file: Arc<TokenFile>,
    digest: Digest,
}

impl Revocable for HeldToken {
    fn permits(&self, scope: Scope, tenant: &TenantName) -> bool {
        let found = self.file.find(&self.digest);
        found.is_some_and(|entry| entry.scopes.has(scope) && entry.tenants.choose(Some(tenant)).is_some())
    }
}

impl fmt::Debug for HeldToken {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("HeldToken(secret)")
    }
}

/// The credentials a process knows.
#[derive(Debug)]
pub struct Auth {
    tokens: Option<Arc<TokenFile>>,
    certificates: Vec<CertificateRule>,
    own: Secret<String>,
    own_digest: Digest,
    failures: Failures,
}

impl Auth {
    /// Takes a token file and certificate rules; with neither, every caller is local.
    pub fn new(tokens: Option<Arc<TokenFile>>, certificates: Vec<CertificateRule>) -> Auth {
        let token = tokens::random_token();
        let own_digest = digest(token.expose());
        Auth { tokens, certificates, own: token, own_digest, failures: Failures::default() }
    }

    /// Tells whether callers need a credential.
    pub fn is_configured(&self) -> bool {
        self.tokens.is_some() || !self.certificates.is_empty()
    }

    /// Tells whether there is a token file.
    pub fn has_tokens(&self) -> bool {
        self.tokens.is_some()
    }

    /// Looks a token up in the token file as it is now. The caller must [`Auth::punish`] a wrong guess.
    pub fn rights(&self, token: &str) -> Option<TokenRights> {
        let entry = self.tokens.as_ref()?.find(&digest(token))?;
        Some(TokenRights { name: entry.name, scopes: entry.scopes, tenants: entry.tenants })
    }

    /// The names and tenants of the tokens and certificates that have this scope.
    pub fn holders(&self, scope: Scope) -> Vec<(Arc<str>, Tenants)> {
        let mut holders = self.tokens.as_ref().map(|file| file.holders(scope)).unwrap_or_default();
        let certificates = self.certificates.iter().filter(|rule| rule.scopes.has(scope));
        holders.extend(certificates.map(|rule| (rule.subject.as_str().into(), rule.tenants.clone())));
        holders
    }

    /// Tells whether any sender can send telemetry as this tenant. The process itself sends as its own.
    pub fn has_sender_for(&self, tenant: &TenantName) -> bool {
        *tenant == TenantName::self_tenant()
            || (!self.is_configured() && *tenant == TenantName::default_tenant())
            || self.tokens.as_ref().is_some_and(|file| file.any_permits(Scope::Ingest, tenant))
            || self.certificates.iter().any(|rule: &CertificateRule| {
                rule.scopes.has(Scope::Ingest) && rule.tenants.choose(Some(tenant)).is_some()
            })
    }

    /// The token with which this process sends telemetry to itself: as its own tenant or, for spans in callers' traces,
    /// as theirs. It is valid as long as the process runs.
    pub fn own_token(&self) -> &Secret<String> {
        &self.own
    }

    /// Identifies the sender of a request.
    ///
    /// # Errors
    /// `NoCredential`, `UnknownCredential`, `UnmappedCertificate`, or `Tenant` when the request names a tenant it may
    /// not use.
    pub fn authenticate(&self, headers: &HeaderMap, connection: &ConnectionInfo) -> Result<Caller, Refusal> {
        let caller = self.identify(headers, connection)?;
        Ok(Caller { scopes: narrowed(caller.scopes, headers), ..caller })
    }

    fn identify(&self, headers: &HeaderMap, connection: &ConnectionInfo) -> Result<Caller, Refusal> {
        let named = named_tenant(headers)?;
        let Some(token) = token_in(headers) else { return self.without_token(named.as_ref(), connection) };
        let presented = digest(&token);
        if is_same(&presented, &self.own_digest) {
            return Ok(Caller {
                tenant: named.unwrap_or_else(TenantName::self_tenant),
                name: "outrigger".into(),
                scopes: [Scope::Ingest].into_iter().collect(),
                proof: Proof::Own,
                peer: connection.peer,
                standing: CredentialCheck::default(),
            });
        }
        if !self.is_configured() {
            return local(named.as_ref(), connection);
        }
        let file = self.tokens.as_ref().ok_or(Refusal::UnknownCredential)?;
        let entry = file.find(&presented).ok_or(Refusal::UnknownCredential)?;
        let tenant = entry.tenants.choose(named.as_ref()).ok_or(Refusal::Tenant)?;
        let standing = CredentialCheck::from_credential(HeldToken { file: Arc::clone(file), digest: presented });
        let name = Arc::clone(&entry.name);
        let peer = connection.peer;
        Ok(Caller { tenant, name, scopes: entry.scopes, proof: Proof::Token, peer, standing })
    }

    /// Delays the response to a wrong credential if its peer has sent many.
    pub async fn punish(&self, peer: IpAddr, refusal: &Refusal) {
        match refusal {
            Refusal::UnknownCredential | Refusal::UnmappedCertificate => self.failures.delay(peer).await,
            Refusal::Path
            | Refusal::Host
            | Refusal::Origin
            | Refusal::HeaderTooLarge
            | Refusal::NoCredential
            | Refusal::SessionEnded(_)
            | Refusal::ProviderUnreachable
            | Refusal::Scope(_)
            | Refusal::Tenant
            | Refusal::Closed
            | Refusal::Internal => {}
        }
    }

    fn without_token(&self, named: Option<&TenantName>, connection: &ConnectionInfo) -> Result<Caller, Refusal> {
        if let Some(certificate) = &connection.client_certificate {
            return self.by_certificate(certificate, named, connection);
        }
        if self.is_configured() { Err(Refusal::NoCredential) } else { local(named, connection) }
    }

    fn by_certificate(
        &self,
        certificate: &[u8],
        named: Option<&TenantName>,
        connection: &ConnectionInfo,
    ) -> Result<Caller, Refusal> {
        let subjects = subject_names(certificate);
        let rule = self.certificates.iter().find(|rule| subjects.contains(&rule.subject));
        let rule = rule.ok_or(Refusal::UnmappedCertificate)?;
        let tenant = rule.tenants.choose(named).ok_or(Refusal::Tenant)?;
        let name = rule.subject.as_str().into();
        let proof = Proof::Certificate;
        let peer = connection.peer;
        let standing = CredentialCheck::default();
        Ok(Caller { tenant, name, scopes: rule.scopes, proof, peer, standing })
    }
}

/// The local caller: tenant `default`, or our own tenant for reading.
fn local(named: Option<&TenantName>, connection: &ConnectionInfo) -> Result<Caller, Refusal> {
    // Loki calls its only tenant `fake`, and some of its clients, such as APISIX, always name one.
    let named = named.filter(|tenant| tenant.as_str() != "fake");
    let allowed = Tenants::Listed(vec![TenantName::default_tenant(), TenantName::self_tenant()]);
    let tenant = allowed.choose(named).ok_or(Refusal::Tenant)?;
    Ok(Caller { tenant, ..Caller::local(connection.peer) })
}

/// Applies [`SCOPES_HEADER`], which can only take scopes away.
fn narrowed(scopes: Scopes, headers: &HeaderMap) -> Scopes {
    let Some(value) = headers.get(SCOPES_HEADER) else { return scopes };
    let listed = value.to_str().unwrap_or_default();
    scopes.iter().filter(|scope| listed.split(',').any(|name| name.trim() == scope.name())).collect()
}

/// The tenant a request names, as Loki and Mimir clients do it.
///
/// # Errors
/// [`Refusal::Tenant`] when the header holds no tenant name.
pub fn named_tenant(headers: &HeaderMap) -> Result<Option<TenantName>, Refusal> {
    let Some(value) = headers.get("x-scope-orgid") else { return Ok(None) };
    let text = value.to_str().map_err(|_| Refusal::Tenant)?;
    parse_tenant(text).map(Some).ok_or(Refusal::Tenant)
}

/// The header in which AWS's SDKs send their session token.
pub(crate) const AWS_TOKEN_HEADER: HeaderName = HeaderName::from_static("x-amz-security-token");

/// Parses a tenant name, including our own.
pub fn parse_tenant(text: &str) -> Option<TenantName> {
    let self_tenant = TenantName::self_tenant();
    if text == self_tenant.as_str() { Some(self_tenant) } else { text.parse().ok() }
}

/// The token in `authorization`; a header of another kind, or one too long, is an unknown token.
///
/// Clients of Loki and Elasticsearch send it as the password of any user, or as an API key with any id or none.
/// AWS's SDKs send it as their session token. Their signature cannot be verified, since only hashes of tokens are kept.
fn token_in(headers: &HeaderMap) -> Option<Cow<'_, str>> {
    let value = headers.get(header::AUTHORIZATION)?;
    let text = value.to_str().ok().filter(|text| text.len() <= CREDENTIAL_BYTES_MAX).unwrap_or_default();
    // SDKs percent-encode the contents of OTEL_EXPORTER_OTLP_HEADERS, and some do not decode them again.
    let (scheme, credential) = text.split_once(' ').or_else(|| text.split_once("%20")).unwrap_or((text, ""));
    Some(match scheme.to_ascii_lowercase().as_str() {
        "bearer" => credential.trim().into(),
        "basic" => decode_password(credential).unwrap_or_default(),
        "apikey" => decode_password(credential).unwrap_or(credential.trim().into()),
        "aws4-hmac-sha256" => headers.get(AWS_TOKEN_HEADER)?.to_str().unwrap_or_default().into(),
        _ => Cow::default(),
    })
}

/// Extracts the password from a Base64-encoded `user:password`.
fn decode_password(credential: &str) -> Option<Cow<'_, str>> {
    let pair = String::from_utf8(STANDARD.decode(credential.trim()).ok()?).ok()?;
    Some(Cow::Owned(pair.split_once(':')?.1.to_owned()))
}

/// The subject alternative names of a certificate, written as rules write them.
fn subject_names(certificate: &[u8]) -> Vec<String> {
    use x509_parser::extensions::GeneralName;
    let Ok((_, parsed)) = x509_parser::parse_x509_certificate(certificate) else { return Vec::new() };
    let Ok(Some(names)) = parsed.subject_alternative_name() else { return Vec::new() };
    let written = names.value.general_names.iter().filter_map(|name| match name {
        GeneralName::DNSName(name) => Some(format!("dns:{name}")),
        GeneralName::URI(uri) => Some(format!("uri:{uri}")),
        GeneralName::RFC822Name(name) => Some(format!("email:{name}")),
        GeneralName::IPAddress(bytes) => ip_from_bytes(bytes).map(|ip| format!("ip:{ip}")),
        _ => None,
    });
    written.collect()
}

fn ip_from_bytes(bytes: &[u8]) -> Option<IpAddr> {
    if let Ok(four) = <[u8; 4]>::try_from(bytes) {
        return Some(IpAddr::from(four));
    }
    <[u8; 16]>::try_from(bytes).ok().map(IpAddr::from)
}

#[cfg(test)]
mod tests;
